"""StreamsGroupDescribe (89), versions 0 and 1: streams groups with their topologies, members and tasks (KIP-1071).

Version 1 adds the assignor, and the clients' description of the topology, which is never stored here. A group of
another kind is GROUP_ID_NOT_FOUND. Topics of the topology that the sender may not describe hide the whole group.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, Final

from logctl.engine.broker.groups.describing import GroupDescriber
from logctl.engine.broker.groups.epoch_rules import not_found
from logctl.engine.broker.groups.streams.feature import require_streams_groups
from logctl.engine.broker.groups.streams.group import StreamsGroup
from logctl.engine.broker.groups.streams.topology import topics_named
from logctl.engine.broker.groups.streams.views import described
from logctl.engine.broker.request import Answer, Request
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


def _describe(
    broker: Broker, request: Request[StreamsGroupDescribeRequest], shard: Shard, group_id: str
) -> tuple[DescribedGroup, Iterable[str]]:
    group = shard.groups.get(group_id)
    if not isinstance(group, StreamsGroup):
        raise not_found(group, group_id, StreamsGroup.kind)
    description = described(group)
    if request.body.include_topology_description:
        description.topology_description_status = _DESCRIPTION_NOT_STORED
    return description, topics_named(group.topology.as_sent if group.topology else ())


_DESCRIBER = GroupDescriber(StreamsGroupDescribeResponse, DescribedGroup, _describe)
refused = _DESCRIBER.refused


def handle(broker: Broker, request: Request[StreamsGroupDescribeRequest], now_ms: int) -> Answer:
    require_streams_groups(broker)
    return _DESCRIBER.handle(broker, request, now_ms)
