"""Takes the leadership of everything from a broker, which keeps its replicas: before work on its machine, or when it is
slow.

The broker becomes the last of each partition's replicas, so that no later election of preferred leaders brings the
leadership back. Then the first of them is elected. A partition without another replica in sync stays as it is.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.snapshot import Partition, Snapshot, SnapshotRequest
from logctl.admin.listings.wording import counted
from logctl.admin.moves.held import HeldPartition, every_partition, first_names, refuse_unknown
from logctl.admin.moves.leader_transfer import reordered_and_elected
from logctl.admin.moves.reassignments import MOVES, TargetReplicas
from logctl.admin.partitions.partitions import place_text


class DemoteNode(NamedTuple):
    """Let other brokers lead what this one leads or prefers to lead."""

    node_id: int

    def check(self) -> None:
        """Its id is all there is to it."""

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(None, resources=(MOVES,))

    def plan(self, snapshot: Snapshot) -> Plan:
        refuse_unknown(self.node_id, snapshot)
        title = f"move partition leadership away from broker {self.node_id}"
        mine = [one for one in every_partition(snapshot) if self._is_first(one)]
        stuck = [one for one in mine if not self._others(one.partition)]
        warnings = tuple(self._kept(stuck))
        moved = {one.place: TargetReplicas(one.place, self._order(one)) for one in mine if one not in stuck}
        if not moved:
            note = f"broker {self.node_id} leads no partition that another broker could lead"
            return Plan(title, notes=(note,), consequences=warnings)
        return reordered_and_elected(title, list(moved.values()), snapshot).with_consequences(warnings)

    def _kept(self, stuck: Sequence[HeldPartition]) -> Iterator[Consequence]:
        """Yield the warnings about the partitions that the broker keeps leading. Waiting helps only where a partition
        has other replicas."""
        stays = f"broker {self.node_id} stays the leader of"
        if names := [place_text(one.place) for one in stuck if len(one.target) > 1]:
            message = (
                f"{stays} {counted(len(names), 'partition')}, because no other replica is in sync: {first_names(names)}"
            )
            yield warning("leaders-kept", message, "wait until the other replicas are in sync", partitions=names)
        if names := [place_text(one.place) for one in stuck if len(one.target) == 1]:
            message = f"{stays} {counted(len(names), 'partition')} without another replica: {first_names(names)}"
            yield warning("only-replica", message, partitions=names)

    def _is_first(self, one: HeldPartition) -> bool:
        return self.node_id in one.target and (one.partition.leader == self.node_id or one.target[0] == self.node_id)

    def _others(self, partition: Partition) -> list[int]:
        return [broker for broker in partition.replicas if broker in partition.isr and broker != self.node_id]

    def _order(self, one: HeldPartition) -> tuple[int, ...]:
        """The same brokers: those in sync first, this one last."""
        others = [broker for broker in one.target if broker != self.node_id]
        return (*sorted(others, key=lambda broker: broker not in one.partition.isr), self.node_id)
