"""DescribeShareWindows (20009), versions 0 and 1: the windows of share groups, and their first unfinished records.

An API of logctl; Apache Kafka has no such request, and its clients ignore the key. Of each share partition that a
member has in its share session: the records in flight, available again and finished, the limit of the window, and the
record at its front. Other share partitions are left out, because their state may have been reset since the last fetch.
Of each share partition whose share coordinator this node is: the first unfinished record in the stored state, whose
start offset is one acknowledgement late. Topics that the sender may not describe are left out. The request
loads no state and changes nothing. Version 1 adds the records that this node has given up at the delivery limit.
"""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from logctl.engine.broker.request import Request
from logctl.security.acl import AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.describe_share_windows import (
    DescribeShareWindowsRequest,
    DescribeShareWindowsResponse,
    GroupWindows,
    PartitionFront,
    PartitionGivenUp,
    PartitionWindow,
)

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.shares.leader.partition import SharePartition
    from logctl.engine.broker.shares.leader.spans import WindowSnapshot

API_KEY = 20009
VERSIONS = (0, 1)


def handle(broker: Broker, request: Request[DescribeShareWindowsRequest], now_ms: int) -> DescribeShareWindowsResponse:
    leader, groups = broker.share_leader, []
    windows = leader.windows_in_use() if leader else {}
    fronts = _stored_fronts(broker, request)
    for group_id in dict.fromkeys(request.body.group_ids):
        if not broker.may(request, AclOperation.DESCRIBE, AclResource.GROUP, group_id):
            groups.append(GroupWindows(group_id, errors.GROUP_AUTHORIZATION_FAILED))
            continue
        partitions = []
        if leader and group_id in windows:
            limit = leader.rules_of(group_id).max_locks
            partitions = [
                _described(partition, window, limit)
                for partition, window in windows[group_id]
                if broker.shows(request, AclResource.TOPIC, partition.replica.topic)
            ]
        if partitions or group_id in fronts:
            groups.append(GroupWindows(group_id, errors.NONE, partitions, fronts.get(group_id, [])))
    return DescribeShareWindowsResponse(groups=groups, given_up=_given_up(broker, request, groups, now_ms))


def _given_up(
    broker: Broker, request: Request[DescribeShareWindowsRequest], groups: list[GroupWindows], now_ms: int
) -> list[PartitionGivenUp]:
    """Return the counts of the requested groups, except those that `groups` refuses."""
    allowed = set(request.body.group_ids) - {group.group_id for group in groups if group.error_code}
    counts = broker.share_leader.given_up.counts if broker.share_leader else {}
    return [
        PartitionGivenUp(key.group_id, topic, key.partition, records, offset, max(0, now_ms - latest_ms))
        for key, (records, offset, latest_ms) in counts.items()
        if key.group_id in allowed and (topic := broker.image.topic_names.get(key.topic_id))
        if broker.shows(request, AclResource.TOPIC, topic)
    ]


def _stored_fronts(broker: Broker, request: Request[DescribeShareWindowsRequest]) -> dict[str, list[PartitionFront]]:
    """Return the fronts by group; none while the share coordinator is loading."""
    wanted = set(request.body.group_ids)
    fronts: dict[str, list[PartitionFront]] = {}
    with suppress(WireError):
        for coordinator in broker.share_coordinator.coordinators() if broker.share_coordinator else ():
            for key, state in coordinator.shard.states.items():
                topic = broker.image.topic_names.get(key.topic_id) if key.group_id in wanted else None
                if topic and state.start_offset >= 0 and broker.shows(request, AclResource.TOPIC, topic):
                    front = PartitionFront(topic, key.partition, state.start_offset, *state.front())
                    fronts.setdefault(key.group_id, []).append(front)
    return fronts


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
