"""AlterPartitionReassignments (45), versions 0 and 1: changes the replicas of partitions, or cancels that (KIP-455).

Null replicas cancel a reassignment. Version 1 can forbid that the number of replicas changes (KIP-860). If cancelling
would leave no replica with all records, the answer is INVALID_REPLICA_ASSIGNMENT.

Not implemented: the timeout: the answer comes when the decision is committed.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.controller_requests import answer_decided
from logctl.engine.broker.request import Answer, Request
from logctl.engine.controller.reassignments import alter_reassignments
from logctl.wire.messages.alter_partition_reassignments import AlterPartitionReassignmentsRequest

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 45
VERSIONS = (0, 1)


def handle(broker: Broker, request: Request[AlterPartitionReassignmentsRequest], now_ms: int) -> Answer:
    return answer_decided(broker, request, lambda controller: alter_reassignments(controller, request.body))
