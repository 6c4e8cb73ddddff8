"""ReportStalledDisks (20012), version 0: a node that waits for a disk asks whether the other nodes can take over.

An API between logctl's nodes. The receiver probes its own disks, and answers whether they work. If the sender's disk
has stalled, the voters replace the sender as the controller, and the controller gives the sender's partitions to the
nodes whose disks work.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.controller_requests import answer_decided
from logctl.engine.broker.request import Answer, Request
from logctl.engine.controller.brokers import check_broker
from logctl.engine.controller.decision import Controller, Decision
from logctl.engine.controller.handover import hand_over
from logctl.engine.controller.partition_change_builder import places_of
from logctl.engine.quorum.majority import majority
from logctl.wire.messages.report_stalled_disks import ReportStalledDisksRequest, ReportStalledDisksResponse

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 20012
VERSIONS = (0, 0)


def handle(broker: Broker, request: Request[ReportStalledDisksRequest], now_ms: int) -> Answer:
    report, metadata = request.body, broker.metadata
    broker.stall_reports.add(report, now_ms, is_own=report.node_id == broker.node_id)
    broker.stall_watch.probe_soon()
    response = ReportStalledDisksResponse(can_take_over=broker.stall_watch.can_take_over)
    successors = set(report.successors) - {report.node_id}
    if not report.log_dirs or report.is_on_probation or not successors:
        return response
    if len(successors.intersection(metadata.raft.voters)) >= majority(len(metadata.raft.voters)):
        if report.node_id == broker.node_id:
            metadata.resign()
        else:
            metadata.leader_is_gone(report.node_id)
    if not metadata.is_leader or metadata.waits_for_disk or report.broker_epoch < 0:
        return response

    def decide(controller: Controller) -> Decision[ReportStalledDisksResponse]:
        check_broker(controller.image, report.node_id, report.broker_epoch)
        if records := hand_over(controller, report.node_id, successors):
            leaves = f"leaves the in-sync replicas of {len(records)} partition(s)"
            broker.log_event("controller", f"Broker {report.node_id} has a stalled disk, and {leaves}")
        partitions = (partition for _, _, partition in places_of(controller.image, report.node_id))
        if records or any(report.node_id not in partition.isr for partition in partitions):
            response.handover_offset = controller.next_offset + len(records)
        return Decision(records, response)

    return answer_decided(broker, request, decide)
