"""Moving partitions to brokers that the operator names, as `kafka-reassign-partitions --execute` does."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from logctl.admin.changes.operation import Change, Plan, Risk, Step, Undo
from logctl.admin.changes.snapshot import Snapshot, Wants
from logctl.admin.cluster.positions import Place
from logctl.admin.moves.held import HeldPartition, every_partition, refuse_leaderless
from logctl.admin.moves.owned_throttles import THROTTLES, Copied, MoveLimits, throttled
from logctl.admin.moves.reassignments import MOVES, TargetReplicas, arguments_of, held
from logctl.admin.topics.partition_files import read_partition_file
from logctl.admin.topics.partitions import place_text
from logctl.admin.topics.topics import unknown_topics
from logctl.admin.wording import counted
from logctl.errors import OperationFailed, UsageError

_FORM: Final = '{"partitions": [{"topic": "orders", "partition": 0, "replicas": [1, 2]}]}'
_NAMED_AT_MOST: Final = 3

Moved = list[tuple[HeldPartition, TargetReplicas]]


class MovePartitions(NamedTuple):
    """Give partitions the replicas `brokers`, the preferred leader first. `places`: partitions by topic, None for all
    of a topic. Of several partitions the first is led by the first broker, the second by the second, and so on.
    `listed`: partitions with replicas of their own, in place of both."""

    places: Mapping[str, tuple[int, ...] | None]
    brokers: tuple[int, ...] = ()
    listed: tuple[TargetReplicas, ...] = ()
    pace: MoveLimits = MoveLimits()

    def check(self) -> None:
        """Raises UsageError."""
        self.pace.check()
        for replicas in (self.brokers, *(one.replicas for one in self.listed)):
            if len(set(replicas)) != len(replicas):
                raise UsageError(f"a broker is named twice: {','.join(map(str, replicas))}")
        if not self.listed and not (self.places and self.brokers):
            raise UsageError("say which partitions are to move, and to which brokers")

    def wants(self) -> Wants:
        topics = tuple(dict.fromkeys([*self.places, *(one.place[0] for one in self.listed)]))
        looks = (MOVES, THROTTLES) if self.pace.bytes_per_s is not None else (MOVES,)
        return Wants(topics, near=True, looks=looks)

    def plan(self, snapshot: Snapshot) -> Plan:
        for failure in snapshot.failures.values():
            raise failure
        wanted = self._targets(snapshot)
        self._refuse_unknown_brokers(wanted.values(), snapshot)
        partitions = {one.place: one for one in every_partition(snapshot, snapshot.states.get(MOVES) or {})}
        moved = [(partitions[place], target) for place, target in wanted.items()]
        moved = [(one, target) for one, target in moved if one.target != target.replicas]
        title = f"move {counted(len(wanted), 'partition')}"
        if not moved:
            note = f"{_named(list(wanted))}: the replicas are on these brokers already"
            return Plan(title, notes=(note,), cluster_id=snapshot.cluster_id)
        refuse_leaderless([one for one, _ in moved])
        changes = tuple(
            Change(held(one.place), {"brokers": sorted(one.settled)}, {"brokers": sorted(target.replicas)})
            for one, target in moved
        )
        steps = [_step(list(lot)) for lot in self.pace.lots(moved)]
        if self.pace.bytes_per_s is not None:
            copied = [Copied(target, one.settled) for one, target in moved]
            kept, steps = throttled(steps, copied, self.pace.bytes_per_s, snapshot.states[THROTTLES])
            changes = (*changes, kept)
        looks = tuple(change.resource for change in changes)
        return Plan(title, changes, tuple(steps), (), self.pace.warnings(), snapshot.cluster_id, Wants(looks=looks))

    def _targets(self, snapshot: Snapshot) -> dict[Place, TargetReplicas]:
        """Raises OperationFailed for a partition that does not exist."""
        places: list[Place] = [one.place for one in self.listed]
        for name, numbers in self.places.items():
            there = snapshot.topics[name].partitions if name in snapshot.topics else ()
            places += [(name, number) for number in (numbers or [one.number for one in there])]
        missing = [name for name in dict.fromkeys(name for name, _ in places) if name not in snapshot.topics]
        missing += [name for name in self.places if name not in snapshot.topics and name not in missing]
        if missing:
            raise unknown_topics(missing, snapshot.names)
        for name, number in places:
            count = len(snapshot.topics[name].partitions)
            if number >= count:
                raise OperationFailed(f"topic {name} has no partition {number}", f"it has {count}, counted from 0")
        if self.listed:
            return {one.place: one for one in self.listed}
        return {place: TargetReplicas(place, _turned(self.brokers, index)) for index, place in enumerate(places)}

    def _refuse_unknown_brokers(self, targets: Any, snapshot: Snapshot) -> None:
        unknown = sorted({broker for target in targets for broker in target.replicas} - snapshot.brokers.keys())
        if unknown:
            there = ", ".join(map(str, sorted(snapshot.brokers)))
            raise OperationFailed(f"no broker {unknown[0]} is running", f"there are {there}")


def _turned(brokers: tuple[int, ...], by: int) -> tuple[int, ...]:
    """(1, 2, 3) turned by 1 -> (2, 3, 1)."""
    start = by % len(brokers)
    return brokers[start:] + brokers[:start]


def _named(places: list[Place]) -> str:
    names = ", ".join(map(place_text, places[:_NAMED_AT_MOST]))
    more = len(places) - _NAMED_AT_MOST
    return f"{names} and {more} more" if more > 0 else names


def _step(moved: Moved) -> Step:
    what = _named([one.place for one, _ in moved])
    brokers = sorted({broker for _, target in moved for broker in target.replicas})
    back = [TargetReplicas(one.place, one.settled) for one, _ in moved]
    return Step(
        "replicas.move",
        f"move {what} to {'broker' if len(brokers) == 1 else 'brokers'} {', '.join(map(str, brokers))}",
        arguments_of(target for _, target in moved),
        Risk.DISRUPTIVE,
        tuple(held(one.place) for one, _ in moved),
        Undo("replicas.move", f"move {what} back", arguments_of(back), Risk.DISRUPTIVE),
    )


def parse_brokers(text: str) -> tuple[int, ...]:
    """'2,3,1' -> (2, 3, 1). Raises UsageError."""
    parts = [part.strip() for part in text.split(",")]
    if not all(part.isascii() and part.isdigit() for part in parts):
        raise UsageError(f"{text!r} does not name brokers", "write their ids joined by commas: 2,3,1")
    return tuple(map(int, parts))


def read_targets(text: str, path: str) -> tuple[TargetReplicas, ...]:
    """The partitions with their replicas in a file's text, as kafka-reassign-partitions takes it. Raises UsageError."""
    found = []
    for entry in read_partition_file(text, path, _FORM).entries:
        replicas = entry.fields.get("replicas")
        if not isinstance(replicas, list) or not replicas or not all(type(one) is int and one >= 0 for one in replicas):
            raise UsageError(f"{entry.where}: `replicas` is missing or is not a list of broker ids", _FORM)
        found.append(TargetReplicas(entry.place, tuple(replicas)))
    return tuple(found)
