"""Gives a broker its share of the replicas: one that was added holds none, and gets only what is created later.

Each replica that moves takes the place of one on another broker, so that the order of preferred leaders stays, and with
it the new broker's share of leaders. It comes from the broker of the partition that holds the most. Replicas in
different racks stay in different racks. The same snapshot gives the same answer.
"""

from __future__ import annotations

from collections import Counter
from typing import NamedTuple

from logctl.admin.changes.operation import Plan
from logctl.admin.changes.snapshot import Snapshot, Wants
from logctl.admin.moves.held import HeldPartition, every_partition, refuse_unknown
from logctl.admin.moves.limits import MoveLimits
from logctl.admin.moves.move_partitions import MovePartitions
from logctl.admin.moves.reassignments import MOVES, TargetReplicas
from logctl.admin.moves.schedule import looks_for


class FillNode(NamedTuple):
    """Move replicas to the broker until it holds as many as the others do on average."""

    node_id: int
    pace: MoveLimits = MoveLimits()

    def check(self) -> None:
        """Raises UsageError."""
        self.pace.check()

    def wants(self) -> Wants:
        return Wants(None, looks=looks_for(self.pace))

    def plan(self, snapshot: Snapshot) -> Plan:
        refuse_unknown(self.node_id, snapshot)
        title = f"give broker {self.node_id} its share of the replicas"
        wanted = shares(self.node_id, snapshot)
        if not wanted:
            return Plan(
                title,
                notes=(f"broker {self.node_id} already has its share of the replicas",),
                cluster_id=snapshot.cluster_id,
            )
        return MovePartitions({}, listed=tuple(wanted), pace=self.pace).plan(snapshot)._replace(title=title)


def shares(node: int, snapshot: Snapshot) -> list[TargetReplicas]:
    """The partitions that get a replica on the broker, and where they shall be."""
    partitions = every_partition(snapshot, snapshot.states.get(MOVES) or {})
    load = Counter(dict.fromkeys(snapshot.brokers, 0))
    load.update(broker for one in partitions for broker in one.target)
    share = load.total() // len(snapshot.brokers)
    racks = {one.node_id: one.rack for one in snapshot.brokers.values()}
    found = []
    # The first partition of every topic, then the second: the broker gets a part of each topic.
    for one in sorted(partitions, key=lambda one: (one.place[1], one.place[0])):
        if load[node] >= share:
            break
        if node in one.target or one.partition.leader is None:
            continue
        givers = [broker for broker in one.target if load[broker] > load[node] + 1]
        givers = [broker for broker in givers if _may_replace(node, broker, one, racks)]
        if givers:
            giver = max(givers, key=lambda broker: (load[broker], broker))
            load[giver] -= 1
            load[node] += 1
            found.append(TargetReplicas(one.place, tuple(node if broker == giver else broker for broker in one.target)))
    return found


def _may_replace(node: int, giver: int, one: HeldPartition, racks: dict[int, str | None]) -> bool:
    """Not where two replicas would then be in one rack that were not before."""
    others = {racks.get(broker) for broker in one.target if broker != giver} - {None}
    return racks.get(node) not in others or racks.get(giver) in others
