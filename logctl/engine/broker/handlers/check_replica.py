"""CheckReplica (20007), version 0: whether a recent scrub has found this node's replica of a partition undamaged.

An API between logctl's nodes; Apache Kafka has no such request. A broker with a damaged replica asks the other in-sync
replicas before it sets its own aside. The first request starts a scrub of the log at full speed, and the broker asks
again until the answer is yes. The answer is no while the scrub runs, and for a replica that is damaged or not in sync.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.request import Request
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.check_replica import CheckReplicaRequest, CheckReplicaResponse

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 20007
VERSIONS = (0, 0)


def handle(broker: Broker, request: Request[CheckReplicaRequest], now_ms: int) -> CheckReplicaResponse:
    body, clock_ms = request.body, broker.clock()
    replica = broker.replicas.get_by_id(body.topic_id, body.partition_index)
    if replica is None:
        raise WireError(errors.NOT_LEADER_OR_FOLLOWER)
    since_ms = body.since_ms if 0 <= body.since_ms <= clock_ms else clock_ms
    is_candidate = broker.node_id in replica.isr and not replica.fenced and not broker.replicas.damages.has(replica)
    is_sound = is_candidate and broker.scrubber.ensure_scrubbed_since(replica, since_ms)
    return CheckReplicaResponse(since_ms=since_ms, is_sound=is_sound)
