"""StreamsGroupHeartbeat (88), versions 0 and 1: joining, tasks and leaving of a member of a streams group (KIP-1071).

Version 1 adds the status for missing client tags. A member that joins needs DESCRIBE on every topic of its topology,
and missing internal topics are created with its rights. No description of the topology is ever requested.

Differences from Apache Kafka: an assignment is sent again when its response may be lost, and the endpoint table also
changes when a member without active tasks leaves.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.coordinators.delayed_reply import Later, answer_when_durable, caller_of
from logctl.engine.broker.groups.streams.checks import check_request
from logctl.engine.broker.groups.streams.feature import require_streams_groups
from logctl.engine.broker.groups.streams.heartbeat import StreamsRules
from logctl.engine.broker.groups.streams.topology import topics_named
from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.engine.controller.names import INTERNAL_TOPICS, why_absent
from logctl.security.acl import AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.streams_group_heartbeat import StreamsGroupHeartbeatRequest

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 88
VERSIONS = (0, 1)


def handle(broker: Broker, request: Request[StreamsGroupHeartbeatRequest], now_ms: int) -> Answer:
    body = request.body
    require_streams_groups(broker)
    broker.require(request, AclOperation.READ, AclResource.GROUP, body.group_id)
    if body.topology is not None:
        _check_topics(broker, request, topics_named(body.topology.subtopologies))
    check_request(body)
    caller = caller_of(broker, request)
    coordinator, (response, missing_topics) = broker.groups.change(
        body.group_id, now_ms, lambda shard, result: shard.rules(StreamsRules).heartbeat(result, caller, body)
    )
    if missing_topics:
        broker.streams_topics.create(request, missing_topics, response, now_ms)
    answer_when_durable([coordinator], Later(broker, request), response, now_ms)
    return PARKED


def _check_topics(broker: Broker, request: Request[StreamsGroupHeartbeatRequest], names: list[str]) -> None:
    internal = [name for name in names if name in INTERNAL_TOPICS]
    if internal:
        message = f"Use of Kafka internal topics {','.join(internal)} in a Kafka Streams topology is prohibited."
        raise WireError(errors.STREAMS_INVALID_TOPOLOGY, message)
    invalid = [name for name in names if why_absent(name) == errors.INVALID_TOPIC_EXCEPTION]
    if invalid:
        raise WireError(errors.STREAMS_INVALID_TOPOLOGY, f"Topic names {','.join(invalid)} are not valid topic names.")
    for name in names:
        broker.require(request, AclOperation.DESCRIBE, AclResource.TOPIC, name)
