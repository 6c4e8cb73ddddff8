"""Moves replicas so that every broker has its share of the cluster's bytes, or of its replicas."""

from __future__ import annotations

from collections.abc import Mapping
from fnmatch import fnmatchcase
from typing import Final, NamedTuple

from logctl.admin.balance.planner import BalancedReplicas, BalanceGoal, PlacedPartition, balance
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.snapshot import ObservedStates, Resource, Snapshot, Wants
from logctl.admin.cluster.deadline import Deadline
from logctl.admin.cluster.routing import Cluster
from logctl.admin.listings.units import size_text
from logctl.admin.moves.held import HeldPartition, every_partition
from logctl.admin.moves.move_partitions import MovePartitions
from logctl.admin.moves.owned_throttles import THROTTLES, MoveLimits
from logctl.admin.moves.reassignments import MOVES, TargetReplicas
from logctl.admin.topics.logdirs import describe_log_dirs
from logctl.admin.topics.partitions import place_text
from logctl.admin.wording import counted
from logctl.errors import UsageError

SIZES: Final = Resource("sizes", "all")


class BalancePartitions(NamedTuple):
    """`exclude`: names and shell patterns of topics whose replicas stay where they are."""

    by_size: bool = True
    tolerance_percent: int = 5
    exclude: tuple[str, ...] = ()
    pace: MoveLimits = MoveLimits()

    def check(self) -> None:
        """Raises UsageError."""
        self.pace.check()
        if not 0 <= self.tolerance_percent <= 100:
            raise UsageError("the tolerance is a percentage from 0 to 100", "--tolerance 5")

    def wants(self) -> Wants:
        limited = (THROTTLES,) if self.pace.bytes_per_s is not None else ()
        return Wants(None, looks=(MOVES, SIZES, *limited))

    def plan(self, snapshot: Snapshot) -> Plan:
        for failure in snapshot.failures.values():
            raise failure
        partitions = every_partition(snapshot, snapshot.states.get(MOVES) or {})
        sizes = snapshot.states.get(SIZES) or {}
        racks = {one.node_id: one.rack for one in snapshot.brokers.values()}
        found = balance(
            (self._placed(one, sizes) for one in partitions), BalanceGoal(racks, self.by_size, self.tolerance_percent)
        )
        title = f"balance the {'bytes' if self.by_size else 'replicas'} of {counted(len(racks), 'broker')}"
        if not found.moved:
            return Plan(title, notes=(self._settled(found),), cluster_id=snapshot.cluster_id)
        listed = tuple(TargetReplicas(place, replicas) for place, replicas in found.moved.items())
        moves = MovePartitions({}, listed=listed, pace=self.pace).plan(snapshot)
        return moves._replace(title=title, summary=tuple(self._summary(found)))

    def _placed(self, one: HeldPartition, sizes: Mapping[str, int]) -> PlacedPartition:
        pinned = one.partition.leader is None or any(fnmatchcase(one.place[0], pattern) for pattern in self.exclude)
        return PlacedPartition(one.place, one.target, sizes.get(place_text(one.place), 0), pinned)

    def _settled(self, found: BalancedReplicas) -> str:
        least, most = min(found.before.values()), max(found.before.values())
        held = f"brokers hold between {self._amount(least)} and {self._amount(most)}"
        return f"{held}, and no move of a replica brings them nearer to each other"

    def _summary(self, found: BalancedReplicas) -> list[str]:
        copied, least = size_text(found.copied_bytes), size_text(found.least_bytes)
        return [
            f"{copied} are copied for {counted(len(found.moved), 'partition')}; no plan can copy less than {least}",
            *(
                f"  broker {broker}: {self._amount(before)} -> {self._amount(found.after[broker])}"
                for broker, before in found.before.items()
            ),
        ]

    def _amount(self, held: int) -> str:
        return size_text(held) if self.by_size else counted(held, "replica")


def observe_sizes(cluster: Cluster, names: tuple[str, ...], deadline: Deadline) -> ObservedStates:
    """The size of a replica of each partition, as {"orders:3": bytes}: of the largest, where they differ."""
    directories = describe_log_dirs(cluster, deadline)
    sizes: dict[str, int] = {}
    for _, replica in directories.replicas():
        if not replica.is_future:
            place = place_text((replica.topic, replica.partition))
            sizes[place] = max(sizes.get(place, 0), replica.size_bytes)
    return ObservedStates(dict.fromkeys(names, sizes), directories.failures)
