"""Heartbeat (12), versions 0 to 4: keeps a member of a classic group alive, and reports whether a rebalance has begun.

Version 3 adds static members. Nothing is written, so the answer leaves at once. While the coordinator loads its groups
heartbeats succeed, as in Apache Kafka.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.coordinators.result import CoordinatorResult
from logctl.engine.broker.request import Request
from logctl.security.acl import AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.heartbeat import HeartbeatRequest, HeartbeatResponse

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 12
VERSIONS = (0, 4)


def handle(broker: Broker, request: Request[HeartbeatRequest], now_ms: int) -> HeartbeatResponse:
    body = request.body
    if not body.group_id:
        raise WireError(errors.INVALID_GROUP_ID)
    broker.require(request, AclOperation.READ, AclResource.GROUP, body.group_id)
    try:
        coordinator = broker.groups.coordinator(body.group_id)
    except WireError as error:
        if error.code == errors.COORDINATOR_LOAD_IN_PROGRESS:
            return HeartbeatResponse()
        raise
    result = CoordinatorResult(now_ms, broker.wall.ahead_ms)
    return HeartbeatResponse(error_code=coordinator.shard.heartbeat(result, body))
