"""ConsumerGroupDescribe (69), versions 0 and 1: groups of the consumer protocol and their members (KIP-848).

Version 1 adds the protocol of each member. A group that does not exist, or does not use the consumer protocol, is
GROUP_ID_NOT_FOUND; clients then ask DescribeGroups. Topics that the sender may not describe hide the whole group.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.coordinators.delayed_reply import Later, answer_when_durable
from logctl.engine.broker.coordinators.partition import CoordinatorPartition
from logctl.engine.broker.groups.listing import described_consumer_group
from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.security.acl import AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.consumer_group_describe import (
    ConsumerGroupDescribeRequest,
    ConsumerGroupDescribeResponse,
    DescribedGroup,
)

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.groups.shard import Shard

API_KEY = 69
VERSIONS = (0, 1)


def handle(broker: Broker, request: Request[ConsumerGroupDescribeRequest], now_ms: int) -> Answer:
    coordinators: list[CoordinatorPartition[Shard]] = []
    groups = [_group(broker, request, group_id, coordinators) for group_id in request.body.group_ids]
    answer_when_durable(coordinators, Later(broker, request), ConsumerGroupDescribeResponse(groups=groups), now_ms)
    return PARKED


def _group(
    broker: Broker,
    request: Request[ConsumerGroupDescribeRequest],
    group_id: str,
    coordinators: list[CoordinatorPartition[Shard]],
) -> DescribedGroup:
    try:
        broker.require(request, AclOperation.DESCRIBE, AclResource.GROUP, group_id)
        if not group_id:
            raise WireError(errors.INVALID_GROUP_ID)
        coordinator = broker.groups.coordinator(group_id)
        coordinators.append(coordinator)
        names = broker.metadata.image.topic_names
        default = broker.groups.settings.consumer_assignors[0]
        group = described_consumer_group(coordinator.shard.groups.get(group_id), group_id, names, default)
        _check_topics(broker, request, group)
    except WireError as error:
        return _refused_group(group_id, error)
    if request.body.include_authorized_operations:
        group.authorized_operations = broker.operations(request, AclResource.GROUP, group_id)
    return group


def _check_topics(broker: Broker, request: Request[ConsumerGroupDescribeRequest], group: DescribedGroup) -> None:
    named = {
        topic.topic_name
        for member in group.members
        for held in (member.assignment, member.target_assignment)
        for topic in held.topic_partitions
    } | {name for member in group.members for name in member.subscribed_topic_names}
    if not all(broker.may(request, AclOperation.DESCRIBE, AclResource.TOPIC, name) for name in sorted(named)):
        raise WireError(errors.TOPIC_AUTHORIZATION_FAILED, "The group reads topics that the client may not describe.")


def _refused_group(group_id: str, error: WireError) -> DescribedGroup:
    return DescribedGroup(error_code=error.code, error_message=error.message, group_id=group_id)


def refused(request: Request[ConsumerGroupDescribeRequest], error: WireError) -> ConsumerGroupDescribeResponse:
    """The whole request was refused: every group says so."""
    return ConsumerGroupDescribeResponse(groups=[_refused_group(name, error) for name in request.body.group_ids])
