"""ConsumerGroupHeartbeat (68), versions 0 and 1: joining, assignments and leaving of a member of a consumer group
(KIP-848).

Version 1 has the client make its own member id, and adds subscriptions by pattern. A pattern is matched while the
heartbeat is answered, against all topics, internal ones too, as Apache Kafka does. Racks are stored and not used by the
assignors.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.coordinators.delayed_reply import Later, caller_of
from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.security.acl import AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.consumer_group_heartbeat import ConsumerGroupHeartbeatRequest

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 68
VERSIONS = (0, 1)


def handle(broker: Broker, request: Request[ConsumerGroupHeartbeatRequest], now_ms: int) -> Answer:
    body = request.body
    if "consumer" not in broker.groups.settings.protocols:
        raise WireError(
            errors.UNSUPPORTED_VERSION,
            "The consumer group protocol is disabled: group.coordinator.rebalance.protocols lacks 'consumer'",
        )
    broker.require(request, AclOperation.READ, AclResource.GROUP, body.group_id)
    names = body.subscribed_topic_names or ()
    if not all(broker.may(request, AclOperation.DESCRIBE, AclResource.TOPIC, name) for name in names):
        raise WireError(errors.TOPIC_AUTHORIZATION_FAILED)
    caller = caller_of(broker, request)
    broker.groups.run(
        body.group_id,
        now_ms,
        Later(broker, request),
        lambda shard, result: shard.consumer_heartbeat(result, caller, body),
    )
    return PARKED
