"""DescribeShareWindows (20009), version 0: the windows of share groups in the partitions that this node leads.

An API of logctl; Apache Kafka has no such request, and its clients ignore the key. Of each share partition that a
member has in its share session: the records in flight, available again and finished, the limit of the window, and the
record at its front. Other share partitions are left out, because their state may have been reset since the last fetch.
Topics that the sender may not describe are left out, too. The request loads no state and changes nothing.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.broker.request import Request
from logctl.security.acl import AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.messages.describe_share_windows import (
    DescribeShareWindowsRequest,
    DescribeShareWindowsResponse,
    GroupWindows,
    PartitionWindow,
)

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.shares.leader.partition import SharePartition
    from logctl.engine.broker.shares.leader.spans import WindowSnapshot

API_KEY = 20009
VERSIONS = (0, 0)


def handle(broker: Broker, request: Request[DescribeShareWindowsRequest], now_ms: int) -> DescribeShareWindowsResponse:
    leader, groups = broker.share_leader, []
    windows = leader.windows_in_use() if leader else {}
    for group_id in dict.fromkeys(request.body.group_ids):
        if not broker.may(request, AclOperation.DESCRIBE, AclResource.GROUP, group_id):
            groups.append(GroupWindows(group_id, errors.GROUP_AUTHORIZATION_FAILED))
        elif leader and group_id in windows:
            limit = leader.rules_of(group_id).max_locks
            partitions = [
                _described(partition, window, limit)
                for partition, window in windows[group_id]
                if broker.shows(request, AclResource.TOPIC, partition.replica.topic)
            ]
            groups.append(GroupWindows(group_id, errors.NONE, partitions))
    return DescribeShareWindowsResponse(groups=groups)


def _described(partition: SharePartition, window: WindowSnapshot, limit: int) -> PartitionWindow:
    return PartitionWindow(
        topic=partition.replica.topic,
        partition_index=partition.key.partition,
        start_offset=window.start_offset,
        end_offset=window.end_offset,
        record_limit=limit,
        acquired=window.in_flight,
        available=window.available_again,
        archiving=window.archiving,
        redelivered=window.redelivered,
        finished=window.complete,
        deliveries=partition.deliveries,
        redeliveries=partition.redeliveries,
        front_state=-1 if window.head_state is None else window.head_state,
        front_delivery_count=window.head_delivery_count,
        front_member_id=window.head_holder or None,
    )
