"""kafka-consumer-groups: --reset-offsets, --delete-offsets and --delete."""

from __future__ import annotations

import sys
from collections.abc import Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final

from logctl.cli.apache.failures import ScriptFailure, java_class, sentence
from logctl.cli.apache.options import GivenOptions, Misused
from logctl.cli.apache.session import carry_out, change, consumer_groups, show_consequences
from logctl.cli.apache.tables import row
from logctl.common.errors import LogctlError
from logctl.common.times import parse_time_ms

if TYPE_CHECKING:
    from logctl.admin.changes.snapshot import State
    from logctl.admin.contexts.session import Session
    from logctl.admin.groups.reset import ResetGroups
    from logctl.client.positions import TopicPartition

RESET_TARGETS: Final = (
    "shift-by", "to-offset", "to-earliest", "to-current", "to-latest", "by-duration", "to-datetime", "from-file"
)  # fmt: skip
_NO_ACTION: Final = (
    "WARN: No action will be performed as the --execute option is missing. In version 5.0, this command will require "
    "either --dry-run or --execute to be specified. You should add the --dry-run option explicitly if you are "
    "scripting this command and want to keep the current default behavior without prompting."
)
_STILL_READ: Final = (
    "Error: org.apache.kafka.common.errors.GroupSubscribedToTopicException: Deleting offsets of a topic is forbidden "
    "while the consumer group is actively subscribed to it."
)
_NOT_HOSTED: Final = "Error: This server does not host this topic-partition."
_NO_TOPIC: Final = "org.apache.kafka.common.errors.UnknownTopicOrPartitionException"


def run(session: Session, given: GivenOptions) -> None:
    """Raises Misused, and what the cluster refuses."""
    if "reset-offsets" in given:
        reset_offsets(session, given)
    elif "delete-offsets" in given:
        _delete_offsets(session, given)
    else:
        _delete(session, given)


def chosen_groups(session: Session, given: GivenOptions) -> tuple[str, ...]:
    if "all-groups" in given:
        return tuple(one.name for one in consumer_groups(session))
    return tuple(dict.fromkeys(given.texts("group")))


# -- resetting ---------------------------------------------------------------------------------------------------------


def reset_offsets(session: Session, given: GivenOptions) -> None:
    from logctl.admin.runner import plan_change

    _check_reset(given)
    moved: dict[str, dict[TopicPartition, int]] = {}
    for name in chosen_groups(session, given):
        state = _state_of(session, name)
        if _is_live(state):
            print(
                f"\nError: Assignments can only be reset if the group '{name}' is inactive, but the current state is "
                f"{state['state'] if state else ''}."
            )
            moved[name] = {}
            continue
        if "all-topics" in given and state is None:
            moved[name] = {}
            continue
        reset = _request(session, given, name)
        moved[name] = reset.wanted(name, state)[0]
        for topic, number in sorted(place for place in moved[name] if reset.times.get(place, 0) < 0):
            print(f"\nWarn: Partition {number} from topic {topic} is empty. Falling back to latest known offset.")
        if "execute" in given:
            carry_out(session, reset, "logctl group reset")
        else:
            with suppress(LogctlError):  # Apache Kafka's dry run also shows offsets that a reset would refuse
                show_consequences(plan_change(session, reset))
    if "export" in given:
        _export(moved)
    else:
        _print(moved)


def _check_reset(given: GivenOptions) -> None:
    if "execute" not in given and "dry-run" not in given:
        print(_NO_ACTION, file=sys.stderr)
    if "execute" in given and "dry-run" in given:
        raise Misused("Option [reset-offsets] only accepts one of [execute], [dry-run]")
    targets = given.one_of(RESET_TARGETS)
    if not targets:
        known = ", ".join(f"[{one}]" for one in RESET_TARGETS)
        raise Misused(f"Option '[reset-offsets]' requires one of the following scenarios: [{known}]")
    for target in targets:
        given.refuse(target, [other for other in RESET_TARGETS if other != target])
    if not given.one_of(("all-topics", "topic", "from-file")):
        raise Misused("One of the reset scopes should be defined: --all-topics, --topic.")


def _state_of(session: Session, name: str) -> State:
    from logctl.admin.groups.changes import observe_groups

    seen = observe_groups(session, (name,))
    for failure in seen.failures.values():
        raise failure
    return seen.states.get(name)


def _is_live(state: State) -> bool:
    return state is not None and state["state"].lower() not in ("empty", "dead")


def _request(session: Session, given: GivenOptions, name: str) -> ResetGroups:
    """Look up the offsets meant. Raises ScriptFailure for times and partitions that there are not."""
    from logctl.admin.changes.registry import find
    from logctl.admin.groups.reset import UnknownPartition

    request: Any = find("group", "reset").operation(_arguments(given, name))
    request.check()
    try:
        found: ResetGroups = request.resolve(session)
    except UnknownPartition as error:
        partitions = ", ".join(text.replace(":", "-") for text in given.texts("topic"))
        raise ScriptFailure(f'The partitions "{partitions}" do not exist', _NO_TOPIC) from error
    return found


def _arguments(given: GivenOptions, name: str) -> Mapping[str, Any]:
    when, ago = given.text("to-datetime"), given.text("by-duration")
    if when is not None and "T" not in when:
        raise ScriptFailure(
            "java.text.ParseException: Error parsing timestamp. It does not contain a 'T' according to ISO8601 format",
            "java.lang.RuntimeException",
        )
    if ago is not None and not ago.lstrip("+-").upper().startswith("P"):
        raise ScriptFailure("Text cannot be parsed to a Duration", "java.time.format.DateTimeParseException")
    return {
        "groups": [name],
        "topic": given.texts("topic"),
        "all_topics": "all-topics" in given,
        "to_earliest": "to-earliest" in given,
        "to_latest": "to-latest" in given,
        "to_current": "to-current" in given,
        "to_offset": given.number("to-offset"),
        "shift_by": given.number("shift-by"),
        "to_datetime": when and f"{max(0, parse_time_ms(when)):013}",  # Apache's script accepts any time in the future
        "by_duration": ago,
        "from_file": given.text("from-file"),
    }


def _print(moved: Mapping[str, Mapping[TopicPartition, int]]) -> None:
    topics = [topic for offsets in moved.values() for topic, _ in offsets]
    widths = max([15, *map(len, moved)]), max([15, *map(len, topics)]), 10
    print("\n" + row(widths, ("GROUP", "TOPIC", "PARTITION", "NEW-OFFSET")))
    for name, offsets in moved.items():
        for (topic, number), offset in sorted(offsets.items()):
            print(row(widths, (name, topic, number, offset)))


def _export(moved: Mapping[str, Mapping[TopicPartition, int]]) -> None:
    """The group stands in the lines only where there are several."""
    for name, offsets in moved.items():
        for (topic, number), offset in sorted(offsets.items()):
            print(",".join([*([name] if len(moved) > 1 else []), topic, str(number), str(offset)]))
    print()


# -- deleting ----------------------------------------------------------------------------------------------------------


def _delete_offsets(session: Session, given: GivenOptions) -> None:
    from logctl.admin.partitions.partitions import parse_places

    name = given.text("group") or ""
    scope = parse_places(given.texts("topic")).items()
    state = _state_of(session, name)
    if state is None:
        raise ScriptFailure(f"Group {name} not found.", "org.apache.kafka.common.errors.GroupIdNotFoundException")
    found = {one.name: one for one in session.cluster.refresh(session.deadline, [topic for topic, _ in scope]).topics}
    rows: list[tuple[str, object, str]] = []
    for topic, numbers in scope:
        there = sorted(entry.partition_index for entry in found[topic].partitions)
        if numbers is None and not there:
            rows.append((topic, "Not Provided", _NOT_HOSTED))
        for number in there if numbers is None else numbers:
            read = f"{topic}-{number}" in state["reads"]
            rows.append((topic, number, _STILL_READ if read else "Successful" if number in there else _NOT_HOSTED))
    deletable = [f"{topic}:{number}" for topic, number, status in rows if status == "Successful"]
    if deletable:
        change(session, "group delete-offsets", {"group": name, "topic": deletable})
    if len(deletable) == len(rows):
        print(f"Request succeeded for deleting offsets from group {name}.\n")
    else:
        print("\nError: Encountered some partition-level error, see the follow-up details.\n")
    print(f"{'TOPIC':<15} {'PARTITION':<10} {'STATUS':<15}")
    for topic, number, status in rows:
        print(f"{topic:<15} {number:<10} {status:<15}")


def _delete(session: Session, given: GivenOptions) -> None:
    done, refused = [], {}
    for name in chosen_groups(session, given):
        try:
            state = _state_of(session, name)
            if state is None or _is_live(state):
                message = "The group id does not exist." if state is None else "The group is not empty."
                java = "GroupIdNotFoundException" if state is None else "GroupNotEmptyException"
                raise ScriptFailure(message, f"org.apache.kafka.common.errors.{java}")
            change(session, "group delete", {"groups": [name]})
            done.append(name)
        except LogctlError as error:
            refused[name] = error
    names = ", ".join(f"'{name}'" for name in done)
    if not refused:
        print(f"Deletion of requested consumer groups ({names}) was successful.")
        return
    print("\nError: Deletion of some consumer groups failed:")
    for name, reason in refused.items():
        print(f"* Group '{name}' could not be deleted due to: {java_class(reason)}: {sentence(reason)}")
    if done:
        print(f"\nThese consumer groups were deleted successfully: {names}")
