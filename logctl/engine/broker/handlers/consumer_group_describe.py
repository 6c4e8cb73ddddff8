"""ConsumerGroupDescribe (69), versions 0 and 1: groups of the consumer protocol and their members (KIP-848).

Version 1 adds the protocol of each member. A group that does not exist, or does not use the consumer protocol, is
GROUP_ID_NOT_FOUND; clients then ask DescribeGroups. Topics that the sender may not describe hide the whole group.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

from logctl.engine.broker.groups.describing import GroupDescriber
from logctl.engine.broker.groups.listing import described_consumer_group
from logctl.engine.broker.request import Request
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


def _describe(
    broker: Broker, request: Request[ConsumerGroupDescribeRequest], shard: Shard, group_id: str
) -> tuple[DescribedGroup, Iterable[str]]:
    default = broker.groups.settings.consumer_assignors[0]
    group = described_consumer_group(shard.groups.get(group_id), group_id, broker.image.topic_names, default)
    assigned = {
        topic.topic_name
        for member in group.members
        for held in (member.assignment, member.target_assignment)
        for topic in held.topic_partitions
    }
    return group, assigned.union(*(member.subscribed_topic_names for member in group.members))


_DESCRIBER = GroupDescriber(ConsumerGroupDescribeResponse, DescribedGroup, _describe)
handle, refused = _DESCRIBER.handle, _DESCRIBER.refused
