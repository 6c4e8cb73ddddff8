"""AlterPartition (56), versions 2 and 3: a partition's leader proposes an in-sync set (KIP-497).

Served on the controller listener only. Version 3 names the members with the epochs of their brokers
(KIP-903). The answer has the resulting state of each partition. FENCED_LEADER_EPOCH, INVALID_UPDATE_VERSION and
NOT_CONTROLLER: the leader's or this controller's state is old. INELIGIBLE_REPLICA: a member is fenced, stopping, or was
restarted, or a new member's disk has stalled. NEW_LEADER_ELECTED: the change completed a reassignment that removes the
leader, or the leader has proposed a set without itself, as it does on a full disk. Apache Kafka refuses such a set.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.controller_requests import answer_decided
from logctl.engine.broker.request import Answer, Request
from logctl.engine.controller.isr import Barred, alter_partition
from logctl.wire.messages.alter_partition import AlterPartitionRequest

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 56
VERSIONS = (2, 3)


def handle(broker: Broker, request: Request[AlterPartitionRequest], now_ms: int) -> Answer:
    barred = Barred(broker.stall_reports.stalled(now_ms), broker.stall_reports.on_probation(now_ms))
    return answer_decided(
        broker, request, lambda controller: alter_partition(controller, request.body, request.version, barred)
    )
