"""OffsetFetch (9), versions 1 to 10: reads committed offsets of groups.

Without a list of topics (from version 2 on) all offsets of the group are returned. Version 7 may ask for stable offsets
only (KIP-447): one that a transaction would change is answered UNSTABLE_OFFSET_COMMIT. Version 8 asks for several
groups, each with its own error; 9 adds the member that asks (KIP-848), 10 names topics by id. A group or an offset that
does not exist is no error: the offset is -1. The answer waits until the offsets in it are on disk.

Consumers also get UNSTABLE_OFFSET_COMMIT for a topic that logctl is restoring, or COORDINATOR_LOAD_IN_PROGRESS before
version 7.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from logctl.engine.broker.coordinators.delayed_reply import Later, answer_when_durable
from logctl.engine.broker.coordinators.partition import CoordinatorPartition
from logctl.engine.broker.partition_lookup import topic_name
from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.security.acl import AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.offset_fetch import (
    OffsetFetchRequest,
    OffsetFetchRequestGroup,
    OffsetFetchRequestTopics,
    OffsetFetchResponse,
    OffsetFetchResponseGroup,
    OffsetFetchResponsePartition,
    OffsetFetchResponsePartitions,
    OffsetFetchResponseTopic,
    OffsetFetchResponseTopics,
)
from logctl.wire.primitives import ZERO_UUID

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.groups.shard import Shard

API_KEY = 9
VERSIONS = (1, 10)

FIRST_VERSION_WITH_ERROR = 2
FIRST_VERSION_WITH_STABLE_OFFSETS = 7
FIRST_VERSION_WITH_GROUPS = 8
FIRST_VERSION_WITH_TOPIC_IDS = 10


def handle(broker: Broker, request: Request[OffsetFetchRequest], now_ms: int) -> Answer:
    coordinators: list[CoordinatorPartition[Shard]] = []
    answers = [_group(broker, request, asked, coordinators) for asked in _asked(request)]
    answer_when_durable(coordinators, Later(broker, request), _formed(request, answers), now_ms)
    return PARKED


def _asked(request: Request[OffsetFetchRequest]) -> list[OffsetFetchRequestGroup]:
    """Every version's request in the form of the newest."""
    body = request.body
    if request.version >= FIRST_VERSION_WITH_GROUPS:
        return body.groups
    if body.topics is None:
        return [OffsetFetchRequestGroup(group_id=body.group_id, topics=None)]
    topics = [OffsetFetchRequestTopics(one.name, ZERO_UUID, one.partition_indexes) for one in body.topics]
    return [OffsetFetchRequestGroup(group_id=body.group_id, topics=topics)]


def _group(
    broker: Broker,
    request: Request[OffsetFetchRequest],
    asked: OffsetFetchRequestGroup,
    coordinators: list[CoordinatorPartition[Shard]],
) -> OffsetFetchResponseGroup:
    """One group's answer; its coordinator is added to `coordinators`."""
    try:
        broker.require(request, AclOperation.DESCRIBE, AclResource.GROUP, asked.group_id)
        coordinator = broker.groups.coordinator(asked.group_id)
        coordinators.append(coordinator)
        failed: list[OffsetFetchResponseTopics] = []
        if asked.topics is not None:
            asked.topics = _known(broker, request, asked.topics, failed)
        answer = coordinator.shard.fetch_offsets(asked, request.body.require_stable)
    except WireError as error:
        return _refused_group(asked, error.code)
    if asked.topics is None:
        answer.topics = [topic for topic in answer.topics if _may_describe(broker, request, topic)]
    answer.topics += failed
    return answer


def _known(
    broker: Broker,
    request: Request[OffsetFetchRequest],
    topics: list[OffsetFetchRequestTopics],
    failed: list[OffsetFetchResponseTopics],
) -> list[OffsetFetchRequestTopics]:
    """Topics by name and id; those without permission, or with an unknown id, go to `failed`."""
    known = []
    for topic in topics:
        try:
            name = topic_name(broker.metadata.image, topic.name, topic.topic_id)
            broker.require(request, AclOperation.DESCRIBE, AclResource.TOPIC, name)
            known.append(OffsetFetchRequestTopics(name, topic.topic_id, topic.partition_indexes))
        except WireError as error:
            failed.append(_failed_topic(topic, error.code))
    return known


def _may_describe(broker: Broker, request: Request[Any], topic: OffsetFetchResponseTopics) -> bool:
    has_id = topic.topic_id != ZERO_UUID or request.version < FIRST_VERSION_WITH_TOPIC_IDS
    return has_id and broker.shows(request, AclResource.TOPIC, topic.name)


def _failed_topic(topic: OffsetFetchRequestTopics, code: int) -> OffsetFetchResponseTopics:
    results = [OffsetFetchResponsePartitions(number, -1, -1, "", code) for number in topic.partition_indexes]
    return OffsetFetchResponseTopics(topic.name, topic.topic_id, results)


def _refused_group(asked: OffsetFetchRequestGroup, code: int) -> OffsetFetchResponseGroup:
    return OffsetFetchResponseGroup(asked.group_id, [], code)


def _formed(request: Request[OffsetFetchRequest], answers: list[OffsetFetchResponseGroup]) -> OffsetFetchResponse:
    """The answers in the form of the request's version. Version 1 has room for errors at partitions only."""
    if request.version >= FIRST_VERSION_WITH_GROUPS:
        return OffsetFetchResponse(groups=answers)
    (answer,) = answers
    topics = answer.topics
    if answer.error_code and request.version < FIRST_VERSION_WITH_ERROR:
        topics = [_failed_topic(topic, answer.error_code) for topic in _asked(request)[0].topics or []]
    return OffsetFetchResponse(
        error_code=answer.error_code,
        topics=[
            OffsetFetchResponseTopic(
                topic.name,
                [
                    OffsetFetchResponsePartition(
                        one.partition_index,
                        one.committed_offset,
                        one.committed_leader_epoch,
                        one.metadata,
                        _known_code(one.error_code, request.version),
                    )
                    for one in topic.partitions
                ],
            )
            for topic in topics
        ],
    )


def _known_code(code: int, version: int) -> int:
    """Return a partition's error code, or a code that clients of this version retry in its place."""
    is_unknown = code == errors.UNSTABLE_OFFSET_COMMIT and version < FIRST_VERSION_WITH_STABLE_OFFSETS
    return errors.COORDINATOR_LOAD_IN_PROGRESS if is_unknown else code


def refused(request: Request[OffsetFetchRequest], error: WireError) -> OffsetFetchResponse:
    """The whole request was refused: every group says so."""
    return _formed(request, [_refused_group(asked, error.code) for asked in _asked(request)])
