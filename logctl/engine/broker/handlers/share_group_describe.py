"""ShareGroupDescribe (77), version 1: share groups, their members and assignments (KIP-932).

A group that does not exist, or is of another kind, is GROUP_ID_NOT_FOUND. An assigned topic that the sender may not
describe hides the whole group.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING

from logctl.engine.broker.groups.describing import GroupDescriber
from logctl.engine.broker.groups.listing import described_partitions
from logctl.engine.broker.groups.share.feature import require_share_groups
from logctl.engine.broker.groups.share.group import ShareGroup
from logctl.engine.broker.groups.share.rules import ShareGroupRules
from logctl.engine.broker.request import Answer, Request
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


def _describe(
    broker: Broker, request: Request[ShareGroupDescribeRequest], shard: Shard, group_id: str
) -> tuple[DescribedGroup, Iterable[str]]:
    group = _described(shard.rules(ShareGroupRules).group(group_id), broker.image.topic_names)
    return group, {topic.topic_name for member in group.members for topic in member.assignment.topic_partitions}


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


_DESCRIBER = GroupDescriber(ShareGroupDescribeResponse, DescribedGroup, _describe)
refused = _DESCRIBER.refused


def handle(broker: Broker, request: Request[ShareGroupDescribeRequest], now_ms: int) -> Answer:
    require_share_groups(broker.image)
    return _DESCRIBER.handle(broker, request, now_ms)
