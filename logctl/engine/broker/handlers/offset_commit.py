"""OffsetCommit (8), versions 2 to 10: committed offsets of a group.

Versions 2 to 4 may say how long the offsets are kept, version 6 adds leader epochs, 7 static members, 9 is for members
of consumer groups too (KIP-848), 10 names topics by id. Topics and partitions that do not exist get their own errors;
the rest is committed all or nothing, except that metadata that is too large fails for its partition alone. The answer
leaves when the offsets are on disk.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from logctl.engine.broker.coordinators.delayed_reply import Later, caller_of
from logctl.engine.broker.partition_lookup import topic_name
from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.engine.controller.image import Image
from logctl.security.acl import AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.offset_commit import (
    OffsetCommitRequest,
    OffsetCommitRequestTopic,
    OffsetCommitResponse,
    OffsetCommitResponsePartition,
    OffsetCommitResponseTopic,
)

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 8
VERSIONS = (2, 10)


def handle(broker: Broker, request: Request[OffsetCommitRequest], now_ms: int) -> Answer:
    body = request.body
    broker.require(request, AclOperation.READ, AclResource.GROUP, body.group_id)
    body.topics, failed = known_topics(broker, request, body.topics)
    if not body.topics:
        return OffsetCommitResponse(topics=failed)
    caller = caller_of(broker, request)
    reply = Later(broker, request, lambda response: merged(response, failed))
    broker.groups.run(body.group_id, now_ms, reply, lambda shard, result: shard.commit(result, caller, body))
    return PARKED


def known_topics(
    broker: Broker, request: Request[Any], topics: list[OffsetCommitRequestTopic]
) -> tuple[list[OffsetCommitRequestTopic], list[OffsetCommitResponseTopic]]:
    """The partitions that exist and that the sender may read, and the responses for the others."""
    known: list[OffsetCommitRequestTopic] = []
    failed: list[OffsetCommitResponseTopic] = []
    for topic in topics:
        try:
            known.append(_known(broker, request, broker.metadata.image, topic, failed))
        except WireError as error:
            failed.append(failed_topic(topic, error.code))
    return [topic for topic in known if topic.partitions], failed


def _known(
    broker: Broker,
    request: Request[Any],
    image: Image,
    asked: OffsetCommitRequestTopic,
    failed: list[OffsetCommitResponseTopic],
) -> OffsetCommitRequestTopic:
    """The topic by name and id with the partitions it has; the others go to `failed`. Raises WireError."""
    name = topic_name(image, asked.name, asked.topic_id)
    broker.require(request, AclOperation.READ, AclResource.TOPIC, name)
    topic = image.topics.get(name)
    if topic is None:
        raise WireError(errors.UNKNOWN_TOPIC_OR_PARTITION)
    known = [one for one in asked.partitions if one.partition_index in topic.partitions]
    if len(known) < len(asked.partitions):
        missing = [one for one in asked.partitions if one.partition_index not in topic.partitions]
        failed.append(
            failed_topic(OffsetCommitRequestTopic(name, topic.topic_id, missing), errors.UNKNOWN_TOPIC_OR_PARTITION)
        )
    return OffsetCommitRequestTopic(name, topic.topic_id, known)


def failed_topic(topic: OffsetCommitRequestTopic, code: int) -> OffsetCommitResponseTopic:
    """Every partition of the topic gets the error."""
    results = [OffsetCommitResponsePartition(one.partition_index, code) for one in topic.partitions]
    return OffsetCommitResponseTopic(topic.name, topic.topic_id, results)


def merged(response: OffsetCommitResponse, failed: list[OffsetCommitResponseTopic]) -> OffsetCommitResponse:
    """One entry for each topic, also for one of which only some partitions exist."""
    topics = {(topic.name, topic.topic_id): topic for topic in response.topics}
    for topic in failed:
        place = topics.setdefault((topic.name, topic.topic_id), topic)
        if place is not topic:
            place.partitions += topic.partitions
    response.topics = list(topics.values())
    return response


def refused(request: Request[OffsetCommitRequest], error: WireError) -> OffsetCommitResponse:
    """The whole request was refused: every partition says so."""
    return OffsetCommitResponse(topics=[failed_topic(topic, error.code) for topic in request.body.topics])
