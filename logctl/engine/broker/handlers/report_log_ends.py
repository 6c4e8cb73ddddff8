"""ReportLogEnds (20010), version 0: a broker describes its logs of the partitions that have no leader.

An API between logctl's nodes, served on the controller listener only. The controller compares the leader epochs and end
offsets of the replicas before it elects a leader. A replica that is reported as incomplete stops being eligible.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.controller_requests import answer_decided
from logctl.engine.broker.request import Answer, Request
from logctl.engine.controller.decision import Controller, Decision
from logctl.wire.messages.report_log_ends import ReportLogEndsRequest, ReportLogEndsResponse

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 20010
VERSIONS = (0, 0)


def handle(broker: Broker, request: Request[ReportLogEndsRequest], now_ms: int) -> Answer:
    def decide(controller: Controller) -> Decision[ReportLogEndsResponse]:
        records = broker.controller_tasks.log_elections.reports.add(controller, request.body, now_ms)
        return Decision(records, ReportLogEndsResponse())

    return answer_decided(broker, request, decide)
