"""DescribeGroups (15), versions 0 to 6: classic groups and their members.

Assignments are shown while a group is stable. Version 3 adds the authorized operations, version 4 adds static members.
A group that does not exist, or does not use the classic protocol, is Dead, and from version 6 on also
GROUP_ID_NOT_FOUND.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.coordinators.delayed_reply import Later, answer_when_durable
from logctl.engine.broker.coordinators.partition import CoordinatorPartition
from logctl.engine.broker.groups.listing import described
from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.security.acl import AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.describe_groups import DescribedGroup, DescribeGroupsRequest, DescribeGroupsResponse

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.groups.shard import Shard

API_KEY = 15
VERSIONS = (0, 6)

FIRST_VERSION_WITH_NOT_FOUND = 6


def handle(broker: Broker, request: Request[DescribeGroupsRequest], now_ms: int) -> Answer:
    coordinators: list[CoordinatorPartition[Shard]] = []
    groups = [_group(broker, request, group_id, coordinators) for group_id in request.body.groups]
    answer_when_durable(coordinators, Later(broker, request), DescribeGroupsResponse(groups=groups), now_ms)
    return PARKED


def _group(
    broker: Broker,
    request: Request[DescribeGroupsRequest],
    group_id: str,
    coordinators: list[CoordinatorPartition[Shard]],
) -> DescribedGroup:
    try:
        broker.require(request, AclOperation.DESCRIBE, AclResource.GROUP, group_id)
        coordinator = broker.groups.coordinator(group_id)
        coordinators.append(coordinator)
        group = described(coordinator.shard.groups.get(group_id), group_id)
    except WireError as error:
        group = _refused_group(request, group_id, error)
        if group.error_code:
            return group
    if request.body.include_authorized_operations:
        group.authorized_operations = broker.operations(request, AclResource.GROUP, group_id)
    return group


def _refused_group(request: Request[DescribeGroupsRequest], group_id: str, error: WireError) -> DescribedGroup:
    if error.code != errors.GROUP_ID_NOT_FOUND:
        return DescribedGroup(error_code=error.code, group_id=group_id)
    if request.version < FIRST_VERSION_WITH_NOT_FOUND:
        return DescribedGroup(group_id=group_id, group_state="Dead")
    return DescribedGroup(error_code=error.code, error_message=error.message, group_id=group_id, group_state="Dead")


def refused(request: Request[DescribeGroupsRequest], error: WireError) -> DescribeGroupsResponse:
    """The whole request was refused: every group says so."""
    return DescribeGroupsResponse(groups=[_refused_group(request, name, error) for name in request.body.groups])
