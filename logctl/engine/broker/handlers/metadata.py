"""Metadata (3), versions 0 to 13: brokers, topics, partitions and their leaders.

All topics: an empty list in version 0, null later. From version 10 on topics may be asked for by id, which Apache
answers from version 12 on only. If one is, names are ignored: Java sends an empty name with each id. Auto-creation: in
version 4 and later when the request allows it, before always, and only when `auto.create.topics.enable` is set. Where
Apache answers UNKNOWN_TOPIC_OR_PARTITION and lets the client ask again, this node answers when the topic exists, which
saves the client a request.

`offline_replicas` names replicas on fenced brokers, but not replicas in failed directories of live brokers.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Any

from logctl.engine.broker.auto_creation import create_missing
from logctl.engine.broker.endpoints import controller_shown, endpoint_for
from logctl.engine.broker.portions import LOOKUP_US, Work, in_portions
from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.engine.controller.image import Image, PartitionRegistration, TopicImage
from logctl.engine.controller.names import INTERNAL_TOPICS, why_absent
from logctl.security.acl import CLUSTER_NAME, AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.messages.metadata import (
    MetadataRequest,
    MetadataRequestTopic,
    MetadataResponse,
    MetadataResponseBroker,
    MetadataResponsePartition,
    MetadataResponseTopic,
)
from logctl.wire.primitives import ZERO_UUID

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 3
VERSIONS = (0, 13)

NO_LEADER = -1


def handle(broker: Broker, request: Request[MetadataRequest], now_ms: int) -> Answer:
    if broker.stall_watch.is_metadata_outdated:
        return None  # the client asks another broker
    asked = request.body.topics
    if asked is None or (request.version == 0 and not asked):
        return in_portions(broker, request, _respond(broker, request, _every_topic(broker, request)), now_ms)
    objection = _objection(asked, request.version)
    if objection:
        return _refused(broker, asked, objection)
    asked = _by_id_if_any_is(asked)
    absent = _to_create(broker, request, asked)
    missing = [name for name in absent if broker.may_with_topic(request, AclOperation.CREATE, name)]
    forbidden = dict.fromkeys(set(absent) - set(missing), errors.TOPIC_AUTHORIZATION_FAILED)
    if not missing:
        topics = _asked_topics(broker, request, asked, forbidden)
        return in_portions(broker, request, _respond(broker, request, topics), now_ms)

    def created(failures: dict[str, int]) -> None:
        broker.reply(request, _response(broker, request, _asked_topics(broker, request, asked, failures | forbidden)))

    create_missing(broker, missing, created)
    return PARKED


def _respond(broker: Broker, request: Request[MetadataRequest], topics: Iterator[MetadataResponseTopic]) -> Work:
    """Build the response. Its brokers and all its topics are from the image of the first tick."""
    response = _response(broker, request, ())
    for topic in topics:
        response.topics.append(topic)
        yield LOOKUP_US + len(topic.partitions)
    return response


def _objection(asked: list[MetadataRequestTopic], version: int) -> int:
    """Ids are in the request since version 10 but are meant since 12; a nameless topic needs one."""
    for topic in asked:
        if version < 12 and (topic.name is None or topic.topic_id != ZERO_UUID):
            return errors.INVALID_REQUEST
        if topic.name is None and topic.topic_id == ZERO_UUID:
            return errors.INVALID_REQUEST
    return errors.NONE


def _by_id_if_any_is(asked: list[MetadataRequestTopic]) -> list[MetadataRequestTopic]:
    by_id = [MetadataRequestTopic(topic_id=one.topic_id, name=None) for one in asked if one.topic_id != ZERO_UUID]
    return by_id or asked


def _refused(broker: Broker, asked: list[MetadataRequestTopic], code: int) -> MetadataResponse:
    topics = [MetadataResponseTopic(error_code=code, name=t.name or "", topic_id=t.topic_id) for t in asked]
    return MetadataResponse(topics=topics, cluster_id=broker.cluster_id, controller_id=controller_shown(broker))


def _to_create(broker: Broker, request: Request[MetadataRequest], asked: list[MetadataRequestTopic]) -> list[str]:
    if not broker.settings.flag("auto.create.topics.enable"):
        return []
    if request.version >= 4 and not request.body.allow_auto_topic_creation:
        return []
    topics = broker.metadata.image.topics
    absent = {topic.name: None for topic in asked if topic.name is not None and topic.name not in topics}
    return [name for name in absent if broker.shows(request, AclResource.TOPIC, name)]


def _every_topic(broker: Broker, request: Request[MetadataRequest]) -> Iterator[MetadataResponseTopic]:
    image = broker.metadata.image
    found = (topic for topic in image.topics.values() if broker.shows(request, AclResource.TOPIC, topic.name))
    return (_described(broker, request, image, topic) for topic in found)


def _may_describe(broker: Broker, request: Request[Any], name: str) -> bool:
    return broker.may(request, AclOperation.DESCRIBE, AclResource.TOPIC, name)


def _asked_topics(
    broker: Broker, request: Request[MetadataRequest], asked: list[MetadataRequestTopic], failures: dict[str, int]
) -> Iterator[MetadataResponseTopic]:
    image = broker.metadata.image
    unique = {(one.topic_id if one.name is None else one.name): one for one in asked}
    return (_asked_topic(broker, request, image, one, failures) for one in unique.values())


def _asked_topic(
    broker: Broker,
    request: Request[MetadataRequest],
    image: Image,
    asked: MetadataRequestTopic,
    failures: dict[str, int],
) -> MetadataResponseTopic:
    name = asked.name
    if name is None:
        topic = image.topic_by_id(asked.topic_id)
        if topic is None or not _may_describe(broker, request, topic.name):
            code = errors.UNKNOWN_TOPIC_ID if topic is None else errors.TOPIC_AUTHORIZATION_FAILED
            return MetadataResponseTopic(error_code=code, name=None, topic_id=asked.topic_id)
        return _described(broker, request, image, topic)
    if not _may_describe(broker, request, name):
        return MetadataResponseTopic(error_code=errors.TOPIC_AUTHORIZATION_FAILED, name=name)
    topic = image.topics.get(name)
    if topic is None:
        code = failures.get(name, why_absent(name))
        absent = MetadataResponseTopic(error_code=code, name=name, is_internal=name in INTERNAL_TOPICS)
        return _with_operations(broker, request, absent, name)
    return _described(broker, request, image, topic)


def _described(
    broker: Broker, request: Request[MetadataRequest], image: Image, topic: TopicImage
) -> MetadataResponseTopic:
    alive = {one.broker_id for one in image.brokers.values() if not one.fenced}
    described = MetadataResponseTopic(
        errors.NONE,
        topic.name,
        topic.topic_id,
        topic.name in INTERNAL_TOPICS,
        [_partition(number, partition, alive) for number, partition in topic.partitions.items()],
    )
    return _with_operations(broker, request, described, topic.name)


def _with_operations(
    broker: Broker, request: Request[MetadataRequest], topic: MetadataResponseTopic, name: str
) -> MetadataResponseTopic:
    if request.version >= 8 and request.body.include_topic_authorized_operations:
        topic.topic_authorized_operations = broker.operations(request, AclResource.TOPIC, name)
    return topic


def _partition(number: int, partition: PartitionRegistration, alive: set[int]) -> MetadataResponsePartition:
    leader = partition.leader if partition.leader in alive else NO_LEADER
    return MetadataResponsePartition(
        errors.NONE if leader != NO_LEADER else errors.LEADER_NOT_AVAILABLE,
        number,
        leader,
        partition.leader_epoch,
        partition.replicas,
        partition.isr,
        [replica for replica in partition.replicas if replica not in alive],
    )


def _response(
    broker: Broker, request: Request[MetadataRequest], topics: Iterable[MetadataResponseTopic]
) -> MetadataResponse:
    response = MetadataResponse(
        brokers=_brokers(broker, request.peer.listener),
        cluster_id=broker.cluster_id,
        controller_id=controller_shown(broker),
        topics=list(topics),
    )
    if 8 <= request.version <= 10 and request.body.include_cluster_authorized_operations:
        response.cluster_authorized_operations = broker.operations(request, AclResource.CLUSTER, CLUSTER_NAME)
    return response


def _brokers(broker: Broker, listener: str) -> list[MetadataResponseBroker]:
    shown = []
    for one in broker.metadata.image.brokers.values():
        endpoint = endpoint_for(one, listener)
        if endpoint is not None and not one.fenced:
            shown.append(MetadataResponseBroker(one.broker_id, endpoint.host, endpoint.port, one.rack))
    return shown
