"""StreamsGroupDescribe (89), versions 0 and 1: streams groups with their topologies, members and tasks (KIP-1071).

Version 1 adds the assignor, and the clients' description of the topology, which is never stored here. A group of
another kind is GROUP_ID_NOT_FOUND. Topics of the topology that the sender may not describe hide the whole group.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from logctl.engine.broker.coordinators.delayed_reply import Later, answer_when_durable
from logctl.engine.broker.coordinators.partition import CoordinatorPartition
from logctl.engine.broker.groups.epoch_rules import not_found
from logctl.engine.broker.groups.streams.feature import require_streams_groups
from logctl.engine.broker.groups.streams.group import StreamsGroup
from logctl.engine.broker.groups.streams.topology import topics_named
from logctl.engine.broker.groups.streams.views import described
from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.security.acl import AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.streams_group_describe import (
    DescribedGroup,
    StreamsGroupDescribeRequest,
    StreamsGroupDescribeResponse,
)

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.groups.shard import Shard

API_KEY = 89
VERSIONS = (0, 1)

_DESCRIPTION_NOT_STORED: Final = 1


def handle(broker: Broker, request: Request[StreamsGroupDescribeRequest], now_ms: int) -> Answer:
    require_streams_groups(broker)
    coordinators: list[CoordinatorPartition[Shard]] = []
    groups = []
    for group_id in request.body.group_ids:
        try:
            groups.append(_group(broker, request, group_id, coordinators))
        except WireError as error:
            groups.append(_refused_group(group_id, error))
    answer_when_durable(coordinators, Later(broker, request), StreamsGroupDescribeResponse(groups=groups), now_ms)
    return PARKED


def _group(
    broker: Broker,
    request: Request[StreamsGroupDescribeRequest],
    group_id: str,
    coordinators: list[CoordinatorPartition[Shard]],
) -> DescribedGroup:
    broker.require(request, AclOperation.DESCRIBE, AclResource.GROUP, group_id)
    if not group_id:
        raise WireError(errors.INVALID_GROUP_ID)
    coordinators.append(broker.groups.coordinator(group_id))
    group = coordinators[-1].shard.groups.get(group_id)
    if not isinstance(group, StreamsGroup):
        raise not_found(group, group_id, StreamsGroup.kind)
    names = topics_named(group.topology.as_sent if group.topology else ())
    if not all(broker.may(request, AclOperation.DESCRIBE, AclResource.TOPIC, name) for name in names):
        raise WireError(errors.TOPIC_AUTHORIZATION_FAILED, "The group uses topics that the client may not describe.")
    description = described(group)
    if request.body.include_topology_description:
        description.topology_description_status = _DESCRIPTION_NOT_STORED
    if request.body.include_authorized_operations:
        description.authorized_operations = broker.operations(request, AclResource.GROUP, group_id)
    return description


def _refused_group(group_id: str, error: WireError) -> DescribedGroup:
    return DescribedGroup(error_code=error.code, error_message=error.message, group_id=group_id)


def refused(request: Request[StreamsGroupDescribeRequest], error: WireError) -> StreamsGroupDescribeResponse:
    """The whole request was refused: every group says so."""
    return StreamsGroupDescribeResponse(groups=[_refused_group(name, error) for name in request.body.group_ids])
