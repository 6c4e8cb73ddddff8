"""A group's committed offsets as plans name them, and the request that sets them."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from logctl.client.admin.group_kinds import SHARE, Group
from logctl.client.coordinators import commit_request
from logctl.client.positions import TopicPartition, by_topic
from logctl.client.routing import Cluster


def key(place: TopicPartition) -> str:
    """How a state names a partition: 'orders-0'."""
    return f"{place[0]}-{place[1]}"


def place(name: str) -> TopicPartition:
    """The partition that a state names so."""
    topic, _, number = name.rpartition("-")
    return topic, int(number)


def offsets_by_key(group: Group, topics: Mapping[str, Iterable[Any]]) -> dict[str, int]:
    """`topics`: the group's part of `positions_of`."""
    offsets = {
        key((topic, entry.partition_index)): entry.start_offset if group.kind == SHARE else entry.committed_offset
        for topic, entries in topics.items()
        for entry in entries
    }
    return {name: offset for name, offset in sorted(offsets.items()) if offset >= 0}


def offsets_request(cluster: Cluster, group: str, kind: str | None, offsets: Mapping[TopicPartition, int]) -> Any:
    """Sets offsets without being a member, which the coordinator allows while the group is empty."""
    return _alter_share_request(group, offsets) if kind == SHARE else commit_request(cluster, group, offsets)


def _alter_share_request(group: str, offsets: Mapping[TopicPartition, int]) -> Any:
    from logctl.wire.messages.alter_share_group_offsets import (
        AlterShareGroupOffsetsRequest,
        AlterShareGroupOffsetsRequestPartition,
        AlterShareGroupOffsetsRequestTopic,
    )

    topics = [
        AlterShareGroupOffsetsRequestTopic(
            topic, [AlterShareGroupOffsetsRequestPartition(number, offsets[topic, number]) for number in numbers]
        )
        for topic, numbers in by_topic(offsets).items()
    ]
    return AlterShareGroupOffsetsRequest(group_id=group, topics=topics)
