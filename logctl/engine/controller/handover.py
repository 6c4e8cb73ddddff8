"""Taking partitions from a broker whose disk has stalled (`broker/partitions/stall_watch.py`).

Unlike fencing, a handover leaves the broker the partitions that would be no better off without its replica.
"""

from __future__ import annotations

from collections.abc import Set

from logctl.engine.controller.decision import Controller
from logctl.engine.controller.election_rules import ElectionRules
from logctl.engine.controller.image import NO_LEADER
from logctl.engine.controller.partition_change_builder import change, places_of
from logctl.wire.stored.partition_change_record import PartitionChangeRecord


def hand_over(controller: Controller, broker_id: int, successors: Set[int]) -> list[PartitionChangeRecord]:
    """Remove the broker from each in-sync set that has a successor, if successors hold min.insync.replicas replicas."""
    rules, records = ElectionRules(controller), []
    for topic, number, partition in places_of(rules.image, broker_id):
        if broker_id not in partition.isr or partition.leader == NO_LEADER:
            continue
        working = [node for node in partition.replicas if node in successors and rules.may_lead(partition, node)]
        in_sync = [node for node in working if node in partition.isr]
        if in_sync and len(working) >= rules.min_isr(topic, partition.replicas):
            isr = tuple(node for node in partition.isr if node != broker_id)
            leader = in_sync[0] if partition.leader == broker_id else partition.leader
            records.append(change(rules, topic, number, partition._replace(isr=isr, leader=leader)))
    return [record for record in records if record is not None]
