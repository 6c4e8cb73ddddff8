"""DescribeReplicatedOffset (20006), version 0: the offset below which all replicas of a partition have every record.

An API between logctl's nodes; Apache Kafka has no such request. A follower asks the leader when it compacts its log,
and keeps the tombstones and transaction markers from that offset on. Replicas that are not in sync count too.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.request import Request
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.describe_replicated_offset import (
    DescribeReplicatedOffsetRequest,
    DescribeReplicatedOffsetResponse,
)

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 20006
VERSIONS = (0, 0)


def handle(
    broker: Broker, request: Request[DescribeReplicatedOffsetRequest], now_ms: int
) -> DescribeReplicatedOffsetResponse:
    body = request.body
    replica = broker.replicas.get_by_id(body.topic_id, body.partition_index)
    if replica is None:
        raise WireError(errors.NOT_LEADER_OR_FOLLOWER)
    replica.check_serving(body.current_leader_epoch)
    return DescribeReplicatedOffsetResponse(offset=replica.replicated_offset)
