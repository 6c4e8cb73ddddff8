"""Another leader without copying: another order of replicas, then a preferred election."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from logctl.admin.changes.operation import Plan, merge_plans
from logctl.admin.changes.snapshot import Snapshot, SnapshotRequest
from logctl.admin.moves.held import chosen_partitions, first_names, refuse_unknown
from logctl.admin.moves.limits import MoveLimits
from logctl.admin.moves.reassignments import MOVES, TargetReplicas
from logctl.admin.moves.schedule import schedule
from logctl.admin.partitions.elections import Elect, ElectionType
from logctl.admin.partitions.partitions import place_text
from logctl.client.positions import TopicPartition, by_topic
from logctl.common.advice import Command
from logctl.common.errors import Declined


class TransferLeader(NamedTuple):
    """`places`: partitions by topic, None for all of a topic."""

    places: Mapping[str, tuple[int, ...] | None]
    broker: int

    def check(self) -> None:
        """Do nothing, because the partitions were checked when they were parsed."""

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(tuple(self.places), near=True, resources=(MOVES,))

    def plan(self, snapshot: Snapshot) -> Plan:
        refuse_unknown(self.broker, snapshot)
        chosen = chosen_partitions(snapshot, self.places)
        if unfit := [
            place_text(one.place) for one in chosen if self.broker not in {*one.partition.isr} & {*one.target}
        ]:
            hint = f"run {Command('reassign move')} to place a replica on the broker"
            partitions = f"partition{'s' * (len(unfit) > 1)} {first_names(unfit)}"
            raise Declined(f"broker {self.broker} has no in-sync replica of {partitions}", hint)
        targets = [TargetReplicas(one.place, tuple(sorted(one.target, key=self.broker.__ne__))) for one in chosen]
        plan = reordered_and_elected(f"transfer partition leadership to broker {self.broker}", targets, snapshot)
        return (
            plan
            if plan.steps
            else plan._replace(notes=(f"broker {self.broker} already leads the selected partitions",))
        )


def reordered_and_elected(title: str, targets: Sequence[TargetReplicas], snapshot: Snapshot) -> Plan:
    """Return the plan that reorders the replicas and elects the leaders. The election is planned for the order that the
    replicas will have by then."""
    orders = {target.place: target.replicas for target in targets}
    places = {name: tuple(numbers) for name, numbers in by_topic(orders).items()}
    election = Elect(ElectionType.PREFERRED, places).plan(with_replicas(snapshot, orders))._replace(notes=())
    return merge_plans(title, (schedule(targets, snapshot, MoveLimits()).plan(title, elects=False), election))


def with_replicas(snapshot: Snapshot, targets: Mapping[TopicPartition, tuple[int, ...]]) -> Snapshot:
    """Return the snapshot in which the partitions have these replicas."""
    topics = dict(snapshot.topics)
    for name in by_topic(targets).keys() & topics.keys():
        then = (one._replace(replicas=targets.get((name, one.number), one.replicas)) for one in topics[name].partitions)
        topics[name] = topics[name]._replace(partitions=tuple(then))
    return snapshot._replace(topics=topics)
