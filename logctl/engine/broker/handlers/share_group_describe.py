"""ShareGroupDescribe (77), version 1: share groups, their members and assignments (KIP-932).

A group that does not exist, or is of another kind, is GROUP_ID_NOT_FOUND. An assigned topic that the sender may not
describe hides the whole group.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

from logctl.engine.broker.coordinators.delayed_reply import Later, answer_when_durable
from logctl.engine.broker.coordinators.partition import CoordinatorPartition
from logctl.engine.broker.groups.listing import described_partitions
from logctl.engine.broker.groups.share.feature import require_share_groups
from logctl.engine.broker.groups.share.group import ShareGroup
from logctl.engine.broker.groups.share.rules import ShareGroupRules
from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.security.acl import AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.share_group_describe import (
    DescribedGroup,
    Member,
    ShareGroupDescribeRequest,
    ShareGroupDescribeResponse,
)

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.groups.shard import Shard

API_KEY = 77
VERSIONS = (1, 1)


def handle(broker: Broker, request: Request[ShareGroupDescribeRequest], now_ms: int) -> Answer:
    require_share_groups(broker.image)
    coordinators: list[CoordinatorPartition[Shard]] = []
    groups = [_group(broker, request, group_id, coordinators) for group_id in request.body.group_ids]
    answer_when_durable(coordinators, Later(broker, request), ShareGroupDescribeResponse(groups=groups), now_ms)
    return PARKED


def _group(
    broker: Broker,
    request: Request[ShareGroupDescribeRequest],
    group_id: str,
    coordinators: list[CoordinatorPartition[Shard]],
) -> DescribedGroup:
    try:
        broker.require(request, AclOperation.DESCRIBE, AclResource.GROUP, group_id)
        if not group_id:
            raise WireError(errors.INVALID_GROUP_ID)
        coordinator = broker.groups.coordinator(group_id)
        coordinators.append(coordinator)
        group = _described(coordinator.shard.rules(ShareGroupRules).group(group_id), broker.image.topic_names)
        topics = {topic.topic_name for member in group.members for topic in member.assignment.topic_partitions}
        if not all(broker.may(request, AclOperation.DESCRIBE, AclResource.TOPIC, name) for name in sorted(topics)):
            message = "The group reads topics that the client may not describe."
            raise WireError(errors.TOPIC_AUTHORIZATION_FAILED, message)
    except WireError as error:
        return _refused_group(group_id, error)
    if request.body.include_authorized_operations:
        group.authorized_operations = broker.operations(request, AclResource.GROUP, group_id)
    return group


def _described(group: ShareGroup, names: Mapping[bytes, str]) -> DescribedGroup:
    return DescribedGroup(
        group_id=group.group_id,
        group_state=group.state,
        group_epoch=group.epoch,
        assignment_epoch=group.assignment_epoch,
        assignor_name="simple",
        members=[
            Member(
                member_id=member.member_id,
                rack_id=member.rack_id,
                member_epoch=member.epoch,
                client_id=member.client_id,
                client_host=member.client_host,
                subscribed_topic_names=list(member.topics),
                assignment=described_partitions(member.assigned, names),
            )
            for member in group.members.values()
        ],
    )


def _refused_group(group_id: str, error: WireError) -> DescribedGroup:
    return DescribedGroup(error_code=error.code, error_message=error.message, group_id=group_id)


def refused(request: Request[ShareGroupDescribeRequest], error: WireError) -> ShareGroupDescribeResponse:
    """The whole request was refused: every group says so."""
    return ShareGroupDescribeResponse(groups=[_refused_group(name, error) for name in request.body.group_ids])
