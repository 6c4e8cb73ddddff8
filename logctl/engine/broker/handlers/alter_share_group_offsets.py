"""AlterShareGroupOffsets (91), version 0: set the start offsets of a share group without members (KIP-932).

A group that does not exist is made. Each partition succeeds or fails on its own, and loses the delivery counts and
acknowledgements behind its former start offset. The response leaves when the new state is durable. A negative
partition is UNKNOWN_TOPIC_OR_PARTITION; Apache Kafka fails the request with UNKNOWN_SERVER_ERROR.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.groups.share.feature import require_share_groups
from logctl.engine.broker.groups.share.state_changes import StateChange, StateReset
from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.security.acl import AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.alter_share_group_offsets import (
    AlterShareGroupOffsetsRequest,
    AlterShareGroupOffsetsRequestTopic,
    AlterShareGroupOffsetsResponse,
    AlterShareGroupOffsetsResponsePartition,
    AlterShareGroupOffsetsResponseTopic,
)
from logctl.wire.primitives import ZERO_UUID

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 91
VERSIONS = (0, 0)


def handle(broker: Broker, request: Request[AlterShareGroupOffsetsRequest], now_ms: int) -> Answer:
    group_id = request.body.group_id
    require_share_groups(broker.image)
    broker.require(request, AclOperation.READ, AclResource.GROUP, group_id)
    if not group_id:
        raise WireError(errors.INVALID_GROUP_ID)
    start_offsets: dict[bytes, dict[int, int]] = {}
    topics = [_topic(broker, request, asked, start_offsets) for asked in request.body.topics]

    def respond(change: StateChange) -> None:
        if change.error is not None:
            broker.refuse(request, change.error)
            return
        for topic in topics:
            for partition in topic.partitions:
                failure = change.failures.get(topic.topic_id, {}).get(partition.partition_index)
                if failure is not None:
                    partition.error_code, partition.error_message = failure.code, failure.message
        broker.reply(request, AlterShareGroupOffsetsResponse(responses=topics))

    broker.share_state_changes.submit(StateReset(group_id, respond, start_offsets))
    return PARKED


def _topic(
    broker: Broker,
    request: Request[AlterShareGroupOffsetsRequest],
    asked: AlterShareGroupOffsetsRequestTopic,
    start_offsets: dict[bytes, dict[int, int]],
) -> AlterShareGroupOffsetsResponseTopic:
    """Return the topic's response with the errors known so far, and add its other partitions to `start_offsets`."""
    is_allowed = broker.may(request, AclOperation.READ, AclResource.TOPIC, asked.topic_name)
    topic = broker.image.topics.get(asked.topic_name) if is_allowed else None
    response = AlterShareGroupOffsetsResponseTopic(asked.topic_name, topic.topic_id if topic else ZERO_UUID, [])
    for partition in asked.partitions:
        answer = AlterShareGroupOffsetsResponsePartition(partition.partition_index)
        if topic is not None and partition.partition_index in topic.partitions:
            start_offsets.setdefault(topic.topic_id, {})[partition.partition_index] = partition.start_offset
        else:
            answer.error_code = errors.UNKNOWN_TOPIC_OR_PARTITION if is_allowed else errors.TOPIC_AUTHORIZATION_FAILED
        response.partitions.append(answer)
    return response
