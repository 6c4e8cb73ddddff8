"""kafka-consumer-groups: list and describe. Changes of groups are in `group_changes`."""

from __future__ import annotations

import re
import sys
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Final

from logctl.cli.apache import group_changes
from logctl.cli.apache.failures import ScriptFailure, java_class, sentence
from logctl.cli.apache.options import GivenOptions, Misused
from logctl.cli.apache.session import PATIENCE_S, connected, consumer_groups
from logctl.cli.apache.tables import row
from logctl.common.errors import LogctlError, OperationFailed

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.groups.lag_figures import GroupLag, PartitionLag
    from logctl.client.admin.group_kinds import Assignment, Group

PURPOSE = "This tool helps to list, describe, delete and manage the offsets of consumer groups."
OPTIONS = """
--all-groups                 Apply the action to every consumer group.
--all-topics                 With --reset-offsets: reset every topic in which the group has offsets.
--bootstrap-server <String>  A broker, as HOST:PORT. Required.
--by-duration <String>       Reset offsets to this long before now, as an ISO 8601 duration such as PT1H.
--command-config <String>    File of client properties.
--delete                     Delete groups.
--delete-offsets             Delete the offsets of a group in some topics.
--describe                   Show offsets and lag, the members, or the state of groups.
--dry-run                    With --reset-offsets: only show the new offsets.
--execute                    With --reset-offsets: commit the new offsets.
--export                     With --reset-offsets: print the new offsets as CSV.
--from-file <String>         Reset a group's offsets to the offsets in this CSV file.
--group <String>             The group's name. May be repeated.
--help                       Show this help.
--list                       List the groups.
--members                    With --describe: show the group's members.
--offsets                    With --describe: show offsets and lag (the default).
--reset-offsets              Set the offsets of groups without members.
--shift-by <Long>            Shift offsets by this number; a negative number shifts back.
--state [String]             With --describe or --list: show group states; a value filters --list by state.
--timeout <Long>             Milliseconds to wait for the cluster; 60000 by default.
--to-current                 Reset to the current committed offsets.
--to-datetime <String>       Reset offsets to this time, such as 2026-01-31T12:00:00.000.
--to-earliest                Reset to the earliest offsets.
--to-latest                  Reset to the latest offsets.
--to-offset <Long>           Reset a group's offsets to this offset.
--topic <String>             A topic, or some of its partitions, such as orders:0,1. May be repeated.
--type [String]              With --list: show group types; a value filters by type.
--validate-regex <String>    Check whether this regular expression is valid.
--verbose                    With --describe: show more columns.
--version                    Show the version.
"""
ACTIONS: Final = ("list", "describe", "delete", "reset-offsets", "delete-offsets", "validate-regex")
STATES: Final = (
    "Reconciling", "Empty", "CompletingRebalance", "Stable", "Assigning", "PreparingRebalance", "Dead"
)  # fmt: skip
_TYPES: Final = ("Classic", "Consumer")


def run(given: GivenOptions) -> int:
    if not given.one_of(ACTIONS):
        raise Misused(f"Command must include exactly one action: {', '.join(f'--{one}' for one in ACTIONS)}")
    if "validate-regex" in given:
        return _validate(given.text("validate-regex") or "")
    check_options(given)
    limit_ms = given.number("timeout")
    timeout_s = PATIENCE_S if limit_ms is None else limit_ms / 1000
    with connected(given, "listGroups" if "list" in given else "describeGroups", timeout_s) as session:
        if "list" in given:
            _list(session, given)
        elif "describe" in given:
            _describe(session, given)
        else:
            group_changes.run(session, given)
    return 0


def failed(error: LogctlError) -> int:
    """The script ends with 0 whatever the cluster answers."""
    message = f"{java_class(error)}: {sentence(error)}" if error.kafka_name else sentence(error)
    print(f"\nError: Executing consumer group command failed due to {message}")
    print(f"{java_class(error)}: {sentence(error)}", file=sys.stderr)
    return 0


def check_options(given: GivenOptions) -> None:
    """Raises Misused."""
    given.need("bootstrap-server")
    chosen = given.one_of(ACTIONS)
    if "group" not in given and "all-groups" not in given:
        for action in ("describe", "delete", "reset-offsets"):
            if action in chosen:
                raise Misused(f"Option [{action}] takes one of these options: [all-groups], [group]")
    if "delete-offsets" in chosen and not ("group" in given and "topic" in given):
        raise Misused("Option [delete-offsets] takes the following options: [topic], [group]")
    if len(chosen) > 1:
        raise Misused(f"Command must include exactly one action: {', '.join(f'--{one}' for one in ACTIONS)}")
    if "describe" in given and len(given.one_of(("members", "offsets", "state"))) > 1:
        raise Misused("Option [describe] takes at most one of these options: [members], [offsets], [state]")
    _check_combinations(given)


def _check_combinations(given: GivenOptions) -> None:
    for name in group_changes.RESET_TARGETS:
        if len(given.texts(name)) > 1:
            raise Misused(f"Option --{name} can only be used with one value")
    for name in ("shift-by", "to-offset"):
        given.number(name)
    for text in given.texts("topic"):
        for number in text.partition(":")[2].split(","):
            if number and not number.strip().isdecimal():
                raise Misused(f"Invalid partition '{number}' specified in topic arg '{text}'")
    if "describe" in given and given.text("state") is not None:
        raise Misused("Option [describe] does not take a value for [state]")
    given.refuse("group", ("all-groups",))
    given.only_with(("topic",), "reset-offsets", "delete-offsets")
    given.only_with(("dry-run",), "reset-offsets", "list", "describe")
    given.only_with(("members", "offsets", "verbose"), "describe")
    given.only_with(("state",), "list", "describe")
    given.only_with(("type",), "list")
    if "reset-offsets" in given and "all-topics" in given and "topic" in given:
        raise Misused("Option --all-topics can only be used without --topic")
    given.warn_without((*group_changes.RESET_TARGETS, "dry-run", "execute", "export", "all-topics"), "reset-offsets")
    given.warn_without(("group",), "describe", "delete", "reset-offsets", "delete-offsets")


def _validate(expression: str) -> int:
    try:
        re.compile(expression)
    except re.error as wrong:
        print(f"The regular expression `{expression}` is invalid: {wrong}.")
    else:
        print(f"The regular expression `{expression}` is valid.")
    return 0


def column_width(texts: Iterable[str | None], least: int = 15) -> int:
    return max([least, *(len(text or "") for text in texts)])


# -- listing -----------------------------------------------------------------------------------------------------------


def _list(session: Session, given: GivenOptions) -> None:
    states = known_names(given.text("state"), STATES, "state")
    types = known_names(given.text("type"), _TYPES, "types")
    groups = [
        one for one in consumer_groups(session)
        if (not states or one.state.lower() in states) and (not types or one.kind.lower() in types)
    ]  # fmt: skip
    titles = [title for title, option in (("TYPE", "type"), ("STATE", "state")) if option in given]
    if not titles:
        print("\n".join(one.name for one in groups))
        return
    first = column_width(one.name for one in groups) + 10
    print(f"{'GROUP':<{first}} " + " ".join(f"{title:<20}" for title in titles))
    for one in groups:
        cells = {"TYPE": one.kind.capitalize(), "STATE": one.state}
        print(f"{one.name:<{first}} " + " ".join(f"{cells[title]:<20}" for title in titles))


def known_names(text: str | None, names: Sequence[str], what: str) -> set[str]:
    """The names, in lower case. Raises Misused for one that there is not."""
    wanted = {one.strip().lower() for one in (text or "").split(",") if one.strip()}
    if wanted - {name.lower() for name in names}:
        raise Misused(f"Invalid {what} list '{text}'. Valid {what.rstrip('s')}s are: {', '.join(names)}")
    return wanted


# -- describing --------------------------------------------------------------------------------------------------------


def _describe(session: Session, given: GivenOptions) -> None:
    from logctl.admin.groups.groups import GroupSelection
    from logctl.admin.groups.lag_figures import AgePrecision
    from logctl.admin.groups.lag_reading import lag_of_groups

    names = group_changes.chosen_groups(session, given)
    if not names:
        return
    try:
        found = lag_of_groups(session.cluster, GroupSelection(names), session.deadline, times=AgePrecision.NONE)
    except OperationFailed as error:
        raise _unknown(error) from error
    verbose = "verbose" in given
    for lag in found.groups:
        _print_idle_or_moving(lag.group)
        if "members" in given:
            _print_members(lag.group, verbose)
        elif "state" in given:
            _print_state(lag.group, verbose)
        elif lag.partitions:
            _print_offsets(lag, verbose)
    for failure in found.failures.values():
        raise _unknown(failure)


def _unknown(error: LogctlError) -> LogctlError:
    """Return Apache's error for a group that does not exist, and any other error as it is."""
    from logctl.admin.groups.groups import UnknownGroup

    if not isinstance(error, UnknownGroup):
        return error
    java = "org.apache.kafka.common.errors.GroupIdNotFoundException"
    return ScriptFailure(f"{java}: Group {error.group} not found.", java)


def _print_idle_or_moving(group: Group) -> None:
    if group.idle:
        print(f"\nConsumer group '{group.name}' has no active members.", file=sys.stderr)
    elif group.is_rebalancing:
        print(f"\nWarning: Consumer group '{group.name}' is rebalancing.", file=sys.stderr)


def _print_offsets(lag: GroupLag, verbose: bool) -> None:
    name = lag.group.name
    members = [one.member for one in lag.partitions if one.member is not None]
    member_widths = column_width(one.member_id for one in members), column_width(one.host for one in members)
    epochs = (15,) if verbose else ()
    widths = (
        column_width([name]),
        column_width(one.topic for one in lag.partitions),
        10,
        *epochs,
        15,
        15,
        15,
        *member_widths,
    )
    titles = ("CURRENT-OFFSET", "LOG-END-OFFSET", "LAG", "CONSUMER-ID", "HOST", "CLIENT-ID")
    epoch_title = ("LEADER-EPOCH",) if verbose else ()
    print("\n" + row(widths, ("GROUP", "TOPIC", "PARTITION", *epoch_title, *titles)))
    for one in sorted(lag.partitions, key=lambda one: (one.member is None, one.topic, one.partition)):
        epoch = (one.leader_epoch if one.leader_epoch >= 0 else None,) if verbose else ()
        print(row(widths, (name, one.topic, one.partition, *epoch, *_position(one), *_reader(one))))


def _position(one: PartitionLag) -> tuple[int | None, int | None, int | None]:
    """Offset, end and lag as read_uncommitted consumers see them."""
    known = one.committed is not None and one.log_end is not None
    return one.committed, one.log_end, one.log_end - one.committed if known else None  # type: ignore[operator]


def _reader(one: PartitionLag) -> tuple[str | None, str | None, str | None]:
    if one.member is None:
        return None, None, None
    return one.member.member_id, one.member.host, one.member.client_id


def _print_members(group: Group, verbose: bool) -> None:
    members = group.members
    named = any(one.instance_id for one in members)
    widths = [column_width([group.name]), column_width(one.member_id for one in members)]
    titles = ["GROUP", "CONSUMER-ID"]
    if named:
        widths.append(column_width((one.instance_id for one in members), 17))
        titles.append("GROUP-INSTANCE-ID")
    widths += [column_width(one.host for one in members), column_width(one.client_id for one in members), 15]
    titles += ["HOST", "CLIENT-ID", "#PARTITIONS"]
    if verbose:
        widths += [15, 20, 15, 20]
        titles += ["CURRENT-EPOCH", "CURRENT-ASSIGNMENT", "TARGET-EPOCH", "TARGET-ASSIGNMENT"]
    end = "" if verbose else " "
    print("\n" + " ".join(title.ljust(width) for title, width in zip(titles, widths, strict=True)) + end)
    for one in members:
        held = one.assignment or {}
        cells = [group.name, one.member_id, *([one.instance_id or "-"] if named else []), one.host, one.client_id]
        cells.append(str(sum(map(len, held.values()))))
        if verbose:
            epoch = "-" if one.epoch is None else str(one.epoch)
            target = "-" if group.assignment_epoch is None else str(group.assignment_epoch)
            cells += [epoch, assignment_text(held), target, assignment_text(one.target)]
        print(" ".join(cell.ljust(width) for cell, width in zip(cells, widths, strict=True)) + end)


def assignment_text(held: Assignment | None) -> str:
    """'orders:0,1;payments:2'."""
    return ";".join(f"{topic}:{','.join(map(str, numbers))}" for topic, numbers in sorted((held or {}).items())) or "-"


def _print_state(group: Group, verbose: bool) -> None:
    widths, titles = (
        [column_width([group.name]), 25, 20, 20],
        ["GROUP", "COORDINATOR (ID)", "ASSIGNMENT-STRATEGY", "STATE"],
    )
    address = group.coordinator.address
    cells: list[object] = [
        group.name, f"{address.host}:{address.port}  ({group.coordinator.node_id})", group.assignor or "-", group.state
    ]  # fmt: skip
    if verbose:
        widths += [15, 25]
        titles += ["GROUP-EPOCH", "TARGET-ASSIGNMENT-EPOCH"]
        cells += [group.epoch, group.assignment_epoch]
    print("\n" + row(widths, (*titles, "#MEMBERS")))
    print(row(widths, (*cells, len(group.members))))
