"""Changing how many replicas a topic has, with a reassignment of its partitions.

Replicas that stay keep their order, and with it the preferred leader. A new replica goes to a rack that the partition
has no replica in, where there is one, and there to the broker that holds the fewest. Of those that are too many the
ones that are not in sync go first, then the last ones.
"""

from __future__ import annotations

from collections import Counter
from typing import Any, NamedTuple

from logctl.admin.changes.operation import Change, Plan, Risk, Step, Undo
from logctl.admin.changes.snapshot import Snapshot, Wants
from logctl.admin.moves.held import HeldPartition, every_partition, refuse_leaderless
from logctl.admin.moves.reassignments import MOVES, TargetReplicas, arguments_of, held
from logctl.admin.topics.topics import check_name
from logctl.admin.wording import counted
from logctl.errors import Declined, OperationFailed, UsageError


class ChangeReplicationFactor(NamedTuple):
    """Give every partition of a topic `factor` replicas."""

    name: str
    factor: int

    def check(self) -> None:
        """Raises UsageError."""
        check_name(self.name)
        if self.factor < 1:
            raise UsageError(f"a topic cannot have {counted(self.factor, 'replica')}", "--replication-factor 1 or more")

    def wants(self) -> Wants:
        return Wants(None, looks=(MOVES,))

    def plan(self, snapshot: Snapshot) -> Plan:
        for failure in snapshot.failures.values():
            raise failure
        if self.name not in snapshot.topics:
            raise OperationFailed(f"topic {self.name} does not exist", "`logctl topic list` shows those that do")
        if self.factor > len(snapshot.brokers):
            raise Declined(
                f"{counted(self.factor, 'replica')} need as many brokers, and {len(snapshot.brokers)} are running",
                "start more brokers first; `logctl node list` shows them",
            )
        title = f"change the replication factor of topic {self.name} to {self.factor}"
        partitions = every_partition(snapshot, snapshot.states.get(MOVES) or {})
        wrong = [one for one in partitions if one.place[0] == self.name and len(one.target) != self.factor]
        if not wrong:
            note = f"every partition of topic {self.name} has {counted(self.factor, 'replica')}"
            return Plan(title, notes=(note,), cluster_id=snapshot.cluster_id)
        refuse_leaderless(wrong)
        targets = self._targets(wrong, partitions, snapshot)
        changes = tuple(
            Change(held(one.place), {"brokers": sorted(one.settled)}, {"brokers": sorted(target.replicas)})
            for one, target in zip(wrong, targets, strict=True)
        )
        looks = tuple(change.resource for change in changes)
        return Plan(title, changes, (self._step(wrong, targets),), (), (), snapshot.cluster_id, Wants(looks=looks))

    def _targets(
        self, wrong: list[HeldPartition], partitions: list[HeldPartition], snapshot: Snapshot
    ) -> list[TargetReplicas]:
        load = Counter(broker for one in partitions for broker in one.target)
        racks = {broker.node_id: broker.rack for broker in snapshot.brokers.values()}
        found = []
        for one in wrong:
            replicas = list(one.target)
            while len(replicas) < self.factor:
                taken = {racks.get(broker) for broker in replicas} - {None}
                free = snapshot.brokers.keys() - set(replicas)
                _, _, chosen = min((racks[broker] in taken, load[broker], broker) for broker in free)
                load[chosen] += 1
                replicas.append(chosen)
            while len(replicas) > self.factor:
                last = max(range(len(replicas)), key=lambda at: (replicas[at] not in one.partition.isr, at))
                load[replicas.pop(last)] -= 1
            found.append(TargetReplicas(one.place, tuple(replicas)))
        return found

    def _step(self, wrong: list[HeldPartition], targets: list[TargetReplicas]) -> Step:
        what = f"{counted(len(wrong), 'partition')} of topic {self.name}"
        back: dict[str, Any] = arguments_of([TargetReplicas(one.place, one.settled) for one in wrong])
        return Step(
            "replicas.move",
            f"give {what} {counted(self.factor, 'replica')} each",
            arguments_of(targets),
            Risk.DISRUPTIVE,
            tuple(held(one.place) for one in wrong),
            Undo("replicas.move", f"give {what} the replicas of before", back, Risk.DISRUPTIVE),
        )
