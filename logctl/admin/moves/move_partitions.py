"""Moving partitions to brokers that the operator names, as `kafka-reassign-partitions --execute` does."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from logctl.admin.changes.operation import Operation, Plan, SimpleOperation, Unresolved
from logctl.admin.changes.snapshot import Snapshot, SnapshotRequest
from logctl.admin.listings.wording import counted
from logctl.admin.moves.continuation import ContinuableMoves
from logctl.admin.moves.held import chosen_partitions, first_names
from logctl.admin.moves.limits import MoveLimits
from logctl.admin.moves.reassignments import TargetReplicas
from logctl.admin.moves.schedule import resources_for, schedule, with_wave_arguments
from logctl.admin.partitions.dashed_names import for_partitions
from logctl.admin.partitions.partitions import parse_places, place_text
from logctl.client.positions import by_topic
from logctl.common.errors import UsageError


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
        if len(set(self.brokers)) != len(self.brokers):
            raise UsageError(f"a broker is named twice in the replica list: {','.join(map(str, self.brokers))}")
        if not self.listed and not (self.places and self.brokers):
            raise UsageError("the partitions to move and their target brokers (--to) must both be given")

    def wants(self) -> SnapshotRequest:
        topics = tuple(dict.fromkeys([*self.places, *(one.place[0] for one in self.listed)]))
        return SnapshotRequest(topics, near=True, resources=resources_for(self.pace), hidden=True)

    def plan(self, snapshot: Snapshot) -> Plan:
        snapshot.raise_any_failure()
        chosen = chosen_partitions(snapshot, self.places or by_topic(one.place for one in self.listed))
        targets = self.listed or [TargetReplicas(one.place, _turned(self.brokers, at)) for at, one in enumerate(chosen)]
        title = f"move {counted(len(targets), 'partition')}"
        if not self.listed:
            brokers = f"broker{'s' * (len(self.brokers) > 1)} {first_names(map(str, self.brokers))}"
            title += f" of {first_names(self.places)} to {brokers}"
        plan = schedule(targets, snapshot, self.pace).plan(title)
        note = f"{first_names(place_text(one.place) for one in chosen)}: the replicas are already on the target brokers"
        return plan if plan.steps else plan._replace(notes=(note,))


def handed_over(moves: MovePartitions) -> Operation:
    """Return the operation for a command that exits once the moves have begun, and so elects no leader.
    Raises UsageError."""

    def plan(snapshot: Snapshot) -> Plan:
        planned = moves.plan(snapshot)
        return planned._replace(steps=with_wave_arguments(planned.steps, hands_over=True, elects=False))

    moves.check()
    return SimpleOperation(moves.wants(), plan)


def move_to_brokers(partitions: tuple[str, ...], to: str | None, pace: MoveLimits) -> Operation | Unresolved:
    """Return the operation for the arguments of a command. Raises UsageError."""
    if not partitions:
        raise UsageError("no partition was named", "name the partitions to move, such as orders:0")
    if to is None:
        raise UsageError("no target brokers were named for the partition move: add --to, such as --to 2,3,1")
    brokers = parse_brokers(to)
    return for_partitions(
        partitions, lambda words: ContinuableMoves(MovePartitions(parse_places(words), brokers, pace=pace))
    )


def _turned(brokers: tuple[int, ...], by: int) -> tuple[int, ...]:
    """Rotate the brokers: (1, 2, 3) turned by 1 is (2, 3, 1)."""
    start = by % len(brokers)
    return brokers[start:] + brokers[:start]


def parse_brokers(text: str) -> tuple[int, ...]:
    """Return the broker ids of a list such as '2,3,1'. Raises UsageError."""
    parts = [part.strip() for part in text.split(",")]
    if not all(part.isascii() and part.isdigit() for part in parts):
        raise UsageError(f"{text!r} is not a list of broker ids", "separate the broker ids with commas: 2,3,1")
    return tuple(map(int, parts))
