"""DeleteShareGroupOffsets (92), version 0: delete what a share group without members has read of topics (KIP-932).

Each topic succeeds or fails on its own; a topic of which the group has no state is UNKNOWN_TOPIC_OR_PARTITION. A
deletion that failed half-way is completed by repeating the request.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.groups.share.feature import require_share_groups
from logctl.engine.broker.groups.share.state_changes import StateChange, StateDeletion
from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.security.acl import AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.delete_share_group_offsets import (
    DeleteShareGroupOffsetsRequest,
    DeleteShareGroupOffsetsResponse,
    DeleteShareGroupOffsetsResponseTopic,
)
from logctl.wire.primitives import ZERO_UUID

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 92
VERSIONS = (0, 0)


def handle(broker: Broker, request: Request[DeleteShareGroupOffsetsRequest], now_ms: int) -> Answer:
    group_id = request.body.group_id
    require_share_groups(broker.image)
    broker.require(request, AclOperation.DELETE, AclResource.GROUP, group_id)
    if not group_id:
        raise WireError(errors.INVALID_GROUP_ID)
    topics = [
        _topic(broker, request, name) for name in dict.fromkeys(topic.topic_name for topic in request.body.topics)
    ]
    existing = [topic for topic in topics if not topic.error_code]

    def respond(change: StateChange) -> None:
        if change.error is not None:
            broker.refuse(request, change.error)
            return
        for topic in existing:
            if topic.topic_id not in change.work.deletions:
                topic.topic_id, topic.error_code = ZERO_UUID, errors.UNKNOWN_TOPIC_OR_PARTITION
                topic.error_message = f"Share group {group_id} has no offsets of topic {topic.topic_name}."
            elif failure := change.failure_of(topic.topic_id):
                topic.error_code, topic.error_message = failure.code, failure.message
        broker.reply(request, DeleteShareGroupOffsetsResponse(responses=topics))

    topic_ids = frozenset(topic.topic_id for topic in existing)
    broker.share_state_changes.submit(StateDeletion(group_id, respond, topic_ids))
    return PARKED


def _topic(
    broker: Broker, request: Request[DeleteShareGroupOffsetsRequest], name: str
) -> DeleteShareGroupOffsetsResponseTopic:
    if not broker.may(request, AclOperation.READ, AclResource.TOPIC, name):
        return DeleteShareGroupOffsetsResponseTopic(name, ZERO_UUID, errors.TOPIC_AUTHORIZATION_FAILED)
    topic = broker.image.topics.get(name)
    if topic is None:
        return DeleteShareGroupOffsetsResponseTopic(name, ZERO_UUID, errors.UNKNOWN_TOPIC_OR_PARTITION)
    return DeleteShareGroupOffsetsResponseTopic(name, topic.topic_id)
