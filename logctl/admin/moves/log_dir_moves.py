"""Moves replicas between the log directories of their broker (AlterReplicaLogDirs, KIP-113).

A replica is looked at as `replica-dir orders:3@1`, with the directory that serves it; a copy in the making does not
count.
"""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Collection, Generator, Iterable, Mapping, Sequence
from typing import Any, NamedTuple, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.consequence_classes import allowed_kinds
from logctl.admin.changes.effect import always
from logctl.admin.changes.events import Event, ItemFailed, Outcomes, Progressed, RunningAction
from logctl.admin.changes.operation import Change, Plan, Risk, Step, Undo, merge_plans
from logctl.admin.changes.snapshot import IN_PROGRESS, ObservedStates, Resource, Snapshot, SnapshotRequest
from logctl.admin.contexts.session import Session
from logctl.admin.listings.units import size_text
from logctl.admin.moves.balance.layout import BalanceGoal, PlacedPartition
from logctl.admin.moves.balance.planner import balance
from logctl.admin.moves.estimate import CopyHistory
from logctl.admin.moves.facts import DISKS, RESERVE_PERCENT, MoveFacts, facts_of, is_open, room_of
from logctl.admin.moves.held import chosen_partitions, first_names, refuse_unknown
from logctl.admin.moves.leftovers import CLAIMS, UNCLAIMED, claims_in, restoration, unclaimed_settings
from logctl.admin.moves.owned_throttles import claim_of, throttled
from logctl.admin.moves.reassignments import TargetReplicas, deleted_partitions
from logctl.admin.moves.throttles import LOG_DIR_RATE
from logctl.admin.partitions.partitions import parse_place, place_text
from logctl.client.admin.log_dirs import BrokerLogDir, describe_log_dirs, move_replicas
from logctl.client.capabilities import need
from logctl.client.deadline import Backoff, Deadline
from logctl.client.positions import TopicPartition, by_topic
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import DeadlineExceeded, OperationFailed, Unreachable, UsageError

Paths = Mapping[TopicPartition, str]


class LogDirArguments(TypedDict):
    broker: int
    replicas: list[list[Any]]  # [topic, partition, log directory]


class MoveBetweenLogDirs(NamedTuple):
    """Move the broker's replicas of `places` to the directory `to`; without these, level its directories by bytes."""

    broker: int
    places: Mapping[str, tuple[int, ...] | None]
    to: str | None
    bytes_per_s: int | None
    allowed: Collection[str]

    def check(self) -> None:
        allowed_kinds(self.allowed)
        if bool(self.places) != bool(self.to):
            raise UsageError(
                "the partitions to move and their target log directory (--to) must be given together",
                "to balance the log directories by size, leave out both the partition arguments and --to",
            )

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(
            tuple(self.places), near=True, resources=(DISKS, CLAIMS, *([UNCLAIMED] if self.bytes_per_s else []))
        )

    def plan(self, snapshot: Snapshot) -> Plan:
        refuse_unknown(self.broker, snapshot)
        facts, others = facts_of(snapshot), claims_in(snapshot)
        log_dirs = [one for one in facts.log_dirs if one.broker == self.broker]
        allowed = allowed_kinds(self.allowed)
        wanted = dict.fromkeys(self._held(snapshot), self.to) if self.to else _levelled(log_dirs, "disk" in allowed)
        plan = _plan(self.broker, wanted, facts).allowing(*allowed)
        if self.bytes_per_s is not None and plan.steps:
            claim = claim_of(unclaimed_settings(snapshot), wanted, [self.broker], self.bytes_per_s, [LOG_DIR_RATE])
            plan = throttled(plan, claim, replaces=bool(others))
        title = f"move replicas between the log directories of broker {self.broker}"
        plan = merge_plans(title, (restoration(one for one in others if one.is_left_over), plan))
        note = f"no replica of broker {self.broker} has to move to another log directory"
        return plan if plan.steps else plan._replace(notes=(note,))

    def _held(self, snapshot: Snapshot) -> list[TopicPartition]:
        held = [one.place for one in chosen_partitions(snapshot, self.places) if self.broker in one.partition.replicas]
        if not held:
            raise OperationFailed(
                f"broker {self.broker} has no replica of the selected partitions",
                f"run {Command('logdir describe')} to list the broker's replicas",
            )
        return held


def _levelled(log_dirs: Sequence[BrokerLogDir], any_disk: bool) -> Paths:
    """Directories are the planner's brokers here; cordoned ones are drained."""
    usable = dict(enumerate(one for one in log_dirs if one.failure is None))
    if all(one.cordoned for one in usable.values()):
        raise OperationFailed(
            "the broker reports no log directory that accepts new replicas",
            f"run {Command('logdir list')} to find offline or cordoned log directories",
        )
    partitions = [
        PlacedPartition((replica.topic, replica.partition), (number,), replica.size_bytes)
        for number, one in usable.items()
        for replica in one.replicas
        if not replica.is_future
    ]
    room = {number: free for number, one in usable.items() if (free := room_of(one)) is not None and not any_disk}
    cordoned = frozenset(number for number, one in usable.items() if one.cordoned)
    goal = BalanceGoal(dict.fromkeys(usable), "bytes", drain=cordoned, room_bytes=room, has_topics=False)
    found = balance(partitions, goal)
    return {place: usable[number].path for place, (number,) in found.moved.items()}


def moves_in_file(targets: Iterable[TargetReplicas], facts: MoveFacts) -> Plan:
    """Return the steps for the `log_dirs` of a reassignment, once its replicas are on their brokers."""
    wanted: dict[int, dict[TopicPartition, str]] = {}
    for target in targets:
        for broker, path in zip(target.replicas, target.log_dirs, strict=False):
            if path != "any":
                wanted.setdefault(broker, {})[target.place] = path
    return merge_plans("", [_plan(broker, paths, facts) for broker, paths in sorted(wanted.items())], None)


def _plan(broker: int, wanted: Paths, facts: MoveFacts) -> Plan:
    log_dirs = [one for one in facts.log_dirs if one.broker == broker]
    now = _paths(log_dirs)
    wanted = {place: path for place, path in sorted(wanted.items()) if now.get(place) != path}
    if not wanted:
        return Plan("")
    return log_dir_plan(broker, wanted, now).with_consequences(_without_room(broker, wanted, log_dirs, facts))


def log_dir_plan(broker: int, wanted: Paths, now: Paths) -> Plan:
    changes = tuple(
        Change(_resource(place, broker), {"path": now[place]} if place in now else {}, {"path": path})
        for place, path in wanted.items()
    )
    what = f"move {first_names(map(place_text, wanted))} on broker {broker}"
    back: LogDirArguments = {
        "broker": broker,
        "replicas": [[*place, now.get(place, path)] for place, path in wanted.items()],
    }
    step = Step(
        move_to_log_dirs.name,
        f"{what} to {first_names(sorted(set(wanted.values())))}",
        LogDirArguments(broker=broker, replicas=[[*place, path] for place, path in wanted.items()]),
        about=tuple(change.resource for change in changes),
        undo=Undo(move_to_log_dirs.name, f"{what} back", back),
    )
    return Plan("", changes, (step,))


def _without_room(broker: int, wanted: Paths, log_dirs: Sequence[BrokerLogDir], facts: MoveFacts) -> list[Consequence]:
    """Raises OperationFailed for a directory that takes no replicas."""
    room, needed = {one.path: room_of(one) for one in log_dirs if is_open(one)}, Counter[str]()
    for place, path in wanted.items():
        if path not in room:
            hint = f"usable log directories: {', '.join(room) or 'none'}"
            raise OperationFailed(f"{path} is not a usable log directory of broker {broker}", hint)
        needed[path] += facts.sizes.get(place, 0)
    return [
        warning(
            "disk",
            f"with {RESERVE_PERCENT}% of the disk kept free, {path} has no room for {size_text(size)} of replicas",
            "free disk space, or choose another log directory",
            brokers=[broker],
        )
        for path, size in needed.items()
        if (free := room[path]) is not None and size > max(free, 0)
    ]


def _resource(place: TopicPartition, broker: int) -> Resource:
    return Resource("replica-dir", f"{place_text(place)}@{broker}")


def _paths(log_dirs: Iterable[BrokerLogDir], *, future: bool = False) -> Paths:
    every = ((replica, one.path) for one in log_dirs for replica in one.replicas)
    return {(replica.topic, replica.partition): path for replica, path in every if replica.is_future == future}


def observe_replica_dirs(session: Session, names: tuple[str, ...]) -> ObservedStates:
    by_broker: dict[int, list[TopicPartition]] = {}
    for partition, _, broker_id in (name.rpartition("@") for name in names):
        by_broker.setdefault(int(broker_id), []).append(parse_place(partition))
    seen = ObservedStates({}, {})
    for broker, places in by_broker.items():
        log_dirs = describe_log_dirs(session.cluster, session.deadline, [broker], by_topic(places)).found
        now, copies = _paths(log_dirs), _paths(log_dirs, future=True)
        deleted = deleted_partitions(session.cluster, {*places} - now.keys(), session.deadline)
        for place in {*places} - deleted:
            seen.states[_resource(place, broker).name] = {"path": now.get(place), IN_PROGRESS: place in copies}
    return seen


@action(
    "replica-dir.move",
    always(Risk.DISRUPTIVE),
    apis=("AlterReplicaLogDirs",),
    words="move replicas between log directories",
)
def move_to_log_dirs(session: Session, arguments: LogDirArguments, dry: bool) -> Outcomes | RunningAction:
    """Move replicas between a broker's log directories. Kafka has no dry run for this request."""
    need(session.cluster, "AlterReplicaLogDirs", session.deadline)
    wanted = {(str(topic), int(number)): str(path) for topic, number, path in arguments["replicas"]}
    return {} if dry else _moving(session.cluster, int(arguments["broker"]), wanted, session.deadline)


def _moving(cluster: Cluster, broker: int, wanted: Paths, deadline: Deadline) -> RunningAction:
    refused = move_replicas(cluster, broker, wanted, deadline)
    deleted = deleted_partitions(cluster, refused, deadline)
    refused = {place: error for place, error in refused.items() if place not in deleted}
    yield from (ItemFailed(_resource(place, broker), error) for place, error in refused.items())
    yield from _wait(cluster, broker, {place: wanted[place] for place in wanted if place not in refused}, deadline)
    return {_resource(place, broker): refused.get(place) for place in wanted}


def _wait(cluster: Cluster, broker: int, wanted: Paths, deadline: Deadline) -> Generator[Event]:
    """Wait until the replicas are in their directories. The deadline counts while no byte arrives."""
    backoff, history, last = Backoff(), CopyHistory(), Progressed("replica", 0, len(wanted))
    while last.done < len(wanted):
        backoff.pause(deadline)
        if deadline.expired:
            raise DeadlineExceeded(
                f"the move between log directories made no progress for {deadline.timeout_s:g} s",
                f"run {Command('logdir describe')} to see which log directory holds each replica",
            )
        try:
            found = describe_log_dirs(cluster, deadline, [broker], by_topic(wanted))
            deleted = deleted_partitions(cluster, wanted.keys() - _paths(found.found).keys(), deadline)
        except Unreachable, DeadlineExceeded:
            continue
        there = [one for log_dir, one in found.replicas() if wanted.get((one.topic, one.partition)) == log_dir.path]
        done, copied = len(deleted) + sum(not one.is_future for one in there), sum(one.size_bytes for one in there)
        total = sum(one.size_bytes for _, one in found.replicas() if not one.is_future)
        if (done, copied) != (last.done, last.done_bytes):
            deadline.renew()
        history.add(time.monotonic(), copied, total)
        left = history.time_left()
        last = Progressed("replica", done, len(wanted), copied, total, left.likely_s if left else None)
        yield last._replace(stuck=history.stuck)
