"""kafka-reassign-partitions."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

from logctl.admin.contexts.session import Session
from logctl.admin.moves.limits import GATES, pace_of
from logctl.admin.moves.reassignments import TargetReplicas, held
from logctl.cli.apache import replica_directories
from logctl.cli.apache.delete_records import text_of
from logctl.cli.apache.failures import ScriptFailure, java_class, log_failure, sentence
from logctl.cli.apache.options import GivenOptions, Misused
from logctl.cli.apache.session import carry_out, connected
from logctl.client.admin.log_dirs import describe_log_dirs
from logctl.client.admin.partitions import under_way
from logctl.client.positions import TopicPartition, by_topic
from logctl.common.errors import LogctlError, UsageError
from logctl.common.files.json_text import parse

PURPOSE = "This tool helps to move topic partitions between replicas."
OPTIONS = """
--additional                               With --execute: start even while other partitions are moving.
--bootstrap-controller <String>            Not supported: name a broker with --bootstrap-server.
--bootstrap-server <String>                A broker, as HOST:PORT. Required.
--broker-list <String>                     With --generate: ids of the brokers for the replicas, such as 1,2,3.
--cancel                                   Cancel the reassignments listed in --reassignment-json-file.
--command-config <String>                  File of client properties.
--disable-rack-aware                       With --generate: ignore racks.
--disallow-replication-factor-change       With --execute: refuse to change the replication factor.
--execute                                  Start the reassignments listed in --reassignment-json-file.
--generate                                 Propose a reassignment of topics.
--help                                     Show this help.
--list                                     List the partitions that are moving.
--preserve-throttles                       With --verify and --cancel: leave throttles as they are.
--reassignment-json-file <String>          JSON file of partitions and their target replicas.
--replica-alter-log-dirs-throttle <Long>   With --execute: limit for moves between log directories, in bytes/s.
--throttle <Long>                          With --execute: replication limit of each broker, in bytes/s.
--timeout <Long>                           Milliseconds to wait for log directory moves to start; 10000 by default.
--topics-to-move-json-file <String>        With --generate: JSON file of the topics to move.
--verify                                   Show progress of --reassignment-json-file; remove throttles when done.
--version                                  Show the version.
"""
_ACTIONS: Final = ("generate", "execute", "verify", "cancel", "list")
_NEEDED: Final = {
    "generate": ("topics-to-move-json-file", "broker-list"), "execute": ("reassignment-json-file",),
    "verify": ("reassignment-json-file",), "cancel": ("reassignment-json-file",), "list": (),
}  # fmt: skip
_OPTIONAL: Final = {
    "generate": ("disable-rack-aware",),
    "execute": (
        "additional", "throttle", "replica-alter-log-dirs-throttle", "timeout", "disallow-replication-factor-change"
    ),
    "verify": ("preserve-throttles",), "cancel": ("preserve-throttles", "timeout"), "list": (),
}  # fmt: skip
_TERSE: Final = "org.apache.kafka.tools.TerseException"
_BUSY: Final = (
    "Cannot execute because there is an existing partition assignment.  Use --additional to override this and create a "
    "new partition assignment in addition to the existing one. The --additional flag can also be used to change the "
    "throttle by resubmitting the current reassignment."
)
_REFUSED: Final = "org.apache.kafka.tools.AdminCommandFailedException"


def run(given: GivenOptions) -> int:
    actions = given.one_of(_ACTIONS)
    if len(actions) != 1:
        raise Misused(f"Command must include exactly one action: {', '.join(f'--{one}' for one in _ACTIONS)}")
    if "bootstrap-server" not in given:
        raise Misused("Please specify --bootstrap-server")
    given.need(*_NEEDED[actions[0]])
    permitted = (*actions, "bootstrap-server", "command-config", *_NEEDED[actions[0]], *_OPTIONAL[actions[0]])
    for name, _ in given.pairs:
        if name not in permitted:
            raise Misused(f'Option "[{name}]" can\'t be used with action "[{actions[0]}]"')
    with connected(given, "describeTopics") as session:
        _RUN[actions[0]](session, given)
    return 0


def failed(error: LogctlError) -> int:
    if java_class(error) == _TERSE:
        print(error.message)
        return 1
    message = f"{java_class(error)}: {sentence(error)}" if error.kafka_name else sentence(error)
    print(f"Error: {message}")
    log_failure(error, "org.apache.kafka.tools.reassign.ReassignPartitionsCommand")
    return 1


def _targets(given: GivenOptions) -> tuple[TargetReplicas, ...]:
    from logctl.admin.moves.reassignment_files import read_targets

    path = given.text("reassignment-json-file") or ""
    try:
        return read_targets(text_of(path), path)
    except UsageError as wrong:
        raise ScriptFailure(wrong.message, "org.apache.kafka.tools.AdminOperationException") from None


def _dashed(place: TopicPartition) -> str:
    return f"{place[0]}-{place[1]}"


# -- proposing ---------------------------------------------------------------------------------------------------------


def _generate(session: Session, given: GivenOptions) -> None:
    from logctl.admin.topics.spread import spread

    names = _topics_in(given.text("topics-to-move-json-file") or "")
    current = _replicas(session, names)
    missing = [name for name in names if name not in {topic for topic, _ in current}]
    if missing:
        raise _no_topic(missing[0])
    racks = _racks(session, given)
    proposed: dict[TopicPartition, tuple[int, ...]] = {}
    for name in names:
        places = sorted(place for place in current if place[0] == name)
        proposed.update(zip(places, spread(len(places), len(current[places[0]]), racks), strict=True))
    print(f"Current partition replica assignment\n{_document(current, _directories(session, current))}\n")
    print(f"Proposed partition reassignment configuration\n{_document(proposed, {})}")


def _topics_in(path: str) -> list[str]:
    """The names in {"topics": [{"topic": "orders"}], "version": 1}. Raises ScriptFailure."""
    form = '{"topics": [{"topic": "orders"}], "version": 1}'
    document = parse(text_of(path), path, form)
    try:
        names = [entry["topic"] for entry in document["topics"]]
    except KeyError, TypeError:
        raise ScriptFailure(f"{path}: the file must hold a list of topics, such as {form}", _REFUSED) from None
    for index, name in enumerate(names):
        if not isinstance(name, str):
            raise ScriptFailure(f"{path}, topics[{index}]: `topic` is not a string; put the name in quotes", _REFUSED)
    return list(dict.fromkeys(names))


def _racks(session: Session, given: GivenOptions) -> dict[int, str | None]:
    """The running brokers of --broker-list, each with its rack where racks count. Raises ScriptFailure."""
    from logctl.admin.moves.move_partitions import parse_brokers

    named, running = parse_brokers((given.text("broker-list") or "").rstrip(",")), session.cluster.brokers
    if len(set(named)) < len(named):
        raise ScriptFailure("Broker list contains duplicate entries", _REFUSED)
    stopped = [broker for broker in named if broker not in running]
    given.warnings += [f"broker {broker} is not running, and is left out of the reassignment" for broker in stopped]
    racks = {broker: running[broker].rack for broker in named if broker in running}
    if "disable-rack-aware" in given:
        return dict.fromkeys(racks)
    if None in racks.values() and any(racks.values()):
        raise ScriptFailure(
            "Not all brokers have rack information. Add --disable-rack-aware in command line to make replica "
            "assignment without rack information.",
            _REFUSED,
        )
    return racks


def _no_topic(name: str) -> ScriptFailure:
    java = "org.apache.kafka.common.errors.UnknownTopicOrPartitionException"
    return ScriptFailure(f"{java}: Topic {name} not found.", java)


def _replicas(session: Session, names: Iterable[str]) -> dict[TopicPartition, tuple[int, ...]]:
    """Of every partition of these topics, in order."""
    seen = session.cluster.refresh(session.deadline, dict.fromkeys(names)).topics
    found = {(topic.name, one.partition_index): tuple(one.replica_nodes) for topic in seen for one in topic.partitions}
    return dict(sorted(found.items()))


def _directories(
    session: Session, placed: Mapping[TopicPartition, Sequence[int]]
) -> dict[tuple[TopicPartition, int], str]:
    """The log directory of each replica; brokers that do not report it are left out."""
    try:
        found = describe_log_dirs(session.cluster, session.deadline, (), by_topic(placed))
    except LogctlError:
        return {}
    return {((one.topic, one.partition), log_dir.broker): log_dir.path for log_dir, one in found.replicas()}


def _document(
    placed: Mapping[TopicPartition, Sequence[int]], directories: Mapping[tuple[TopicPartition, int], str]
) -> str:
    partitions = [
        {
            "topic": place[0],
            "partition": place[1],
            "replicas": list(replicas),
            "log_dirs": [directories.get((place, broker), "any") for broker in replicas],
        }
        for place, replicas in placed.items()
    ]
    return json.dumps({"version": 1, "partitions": partitions}, separators=(",", ":"), ensure_ascii=False)


# -- carrying out ------------------------------------------------------------------------------------------------------


def _execute(session: Session, given: GivenOptions) -> None:
    """Waits until the cluster has accepted the reassignment; --verify reports how it went on."""
    targets, timeout_ms = _targets(given), given.number("timeout")
    if not targets:
        raise ScriptFailure("Partition reassignment list cannot be empty", _REFUSED)
    throttle, directory_throttle = _rate(given, "throttle"), _rate(given, "replica-alter-log-dirs-throttle")
    every = _replicas(session, [one.place[0] for one in targets])
    for one in targets:
        if one.place not in every:
            raise _no_topic(one.place[0])
        for broker in one.replicas:
            if broker not in session.cluster.brokers:
                raise ScriptFailure(f"Unknown broker id {broker}", _REFUSED)
    if "additional" not in given and under_way(session.cluster, None, session.deadline):
        raise ScriptFailure(_BUSY, _TERSE)
    current = {one.place: every[one.place] for one in targets}
    print(f"Current partition replica assignment\n\n{_document(current, _directories(session, current))}\n")
    print("Save this to use as the --reassignment-json-file option during rollback")
    if throttle or directory_throttle:
        print(
            "Warning: You must run --verify periodically, until the reassignment completes, to ensure the throttle is "
            "removed."
        )
    if throttle:
        print(f"The inter-broker throttle limit was set to {throttle} B/s")
    refused = {
        one.place: f"The replication factor is changed from {len(current[one.place])} to {len(one.replicas)}"
        for one in targets
        if len(one.replicas) != len(current[one.place]) and "disallow-replication-factor-change" in given
    }
    if accepted := [one for one in targets if one.place not in refused]:
        refused |= _begin(session, accepted, throttle)
    if refused:
        lines = "".join(f"\n{_dashed(partition)}: {reason}" for partition, reason in sorted(refused.items()))
        raise ScriptFailure(f"Error reassigning partition(s):{lines}", _TERSE)
    if directory_throttle:
        replica_directories.throttle(session, targets, directory_throttle)
    print(f"Successfully started partition reassignment{'s' * (len(targets) > 1)} for {_joined(current)}")
    replica_directories.start(session, targets, 10.0 if timeout_ms is None else timeout_ms / 1000)


def _rate(given: GivenOptions, name: str) -> int | None:
    """A negative rate means no throttle. Raises ScriptFailure for 0."""
    rate = given.number(name)
    if rate == 0:
        raise ScriptFailure(f"--{name} 0 would stop all copying of replicas; use -1 for no throttle", _REFUSED)
    return None if rate is None or rate < 0 else rate


def _joined(partitions: Iterable[TopicPartition]) -> str:
    return ",".join(map(_dashed, sorted(partitions)))


def _begin(session: Session, targets: Sequence[TargetReplicas], throttle: int | None) -> dict[TopicPartition, str]:
    """Returns the cluster's reason for each partition that it refused. Apache's script has no gates, and one wave."""
    from logctl.admin.moves.move_partitions import MovePartitions, handed_over
    from logctl.admin.runner import Confirmation, Origin, plan_change

    pace = pace_of(None if throttle is None else str(throttle), None, allowed=GATES)
    listed = tuple(target._replace(origin=()) for target in targets)
    moves = handed_over(MovePartitions({}, listed=listed, pace=pace))
    made = plan_change(session, moves, Origin("logctl reassign execute"))
    made.allow_all()
    refused = made.start(Confirmation(yes=True)) if made.plan.steps else {}
    reasons = {one.place: sentence(refused.pop(held(one.place))) for one in targets if held(one.place) in refused}
    for error in refused.values():
        raise error
    return reasons


def _verify(session: Session, given: GivenOptions) -> None:
    targets = _targets(given)
    current = _replicas(session, [one.place[0] for one in targets])
    moving = under_way(session.cluster, None, session.deadline)
    print("Status of partition reassignment:")
    for one in targets:
        there = current.get(one.place, ())
        if one.place in moving:
            print(f"Reassignment of partition {_dashed(one.place)} is still in progress.")
        elif there == one.replicas:
            print(f"Reassignment of partition {_dashed(one.place)} is completed.")
        else:
            print(
                f"There is no active reassignment of partition {_dashed(one.place)}, but replica set is "
                f"{','.join(map(str, there))} rather than {','.join(map(str, one.replicas))}."
            )
    is_copying = replica_directories.verify(session, targets)
    if not moving and not is_copying and "preserve-throttles" not in given:
        _clear_throttles(session, targets)


def _clear_throttles(session: Session, targets: Sequence[TargetReplicas]) -> None:
    from logctl.admin.moves.throttle_changes import RemoveThrottles

    brokers = sorted(session.cluster.brokers)
    topics = sorted({one.place[0] for one in targets})
    print(f"Clearing broker-level throttles on broker{'s' * (len(brokers) > 1)} {','.join(map(str, brokers))}")
    print(f"Clearing topic-level throttles on topic{'s' * (len(topics) > 1)} {','.join(topics)}")
    carry_out(session, RemoveThrottles(tuple(topics)), "logctl reassign throttle clear")


def _cancel(session: Session, given: GivenOptions) -> None:
    targets = _targets(given)
    moving = under_way(session.cluster, None, session.deadline)
    active = [one.place for one in targets if one.place in moving]
    if active:
        from logctl.admin.moves.cancel import CancelMoves

        carry_out(session, CancelMoves(by_topic(active), GATES, keeps_throttles=True), "logctl reassign cancel")
        print(f"Successfully cancelled partition reassignment{'s' * (len(active) > 1)} for: {_joined(active)}")
    else:
        print("None of the specified partition reassignments are active.")
    if not replica_directories.cancel(session, targets):
        print("None of the specified partition moves are active.", end="")
    if "preserve-throttles" in given:
        print()
    else:
        _clear_throttles(session, targets)


def _list(session: Session, given: GivenOptions) -> None:
    moving = under_way(session.cluster, None, session.deadline)
    if not moving:
        print("No partition reassignments found.")
        return
    current = _replicas(session, [topic for topic, _ in moving])
    print("Current partition reassignments:")
    for place, (adding, removing, _) in sorted(moving.items()):
        line = f"{_dashed(place)}: replicas: {','.join(map(str, current.get(place, ())))}."
        for title, brokers in (("adding", adding), ("removing", removing)):
            line += f" {title}: {','.join(map(str, sorted(brokers)))}." if brokers else ""
        print(line)


_RUN: Final[Mapping[str, Any]] = {
    "generate": _generate, "execute": _execute, "verify": _verify, "cancel": _cancel, "list": _list
}  # fmt: skip
