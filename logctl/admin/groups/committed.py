"""A group's committed offsets as plans name them."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from logctl.client.admin.group_kinds import SHARE, Group
from logctl.client.positions import TopicPartition


def key(place: TopicPartition) -> str:
    """Return a partition's key in a group's state: 'orders-0'."""
    return f"{place[0]}-{place[1]}"


def place(name: str) -> TopicPartition:
    """Parse a partition's key in a group's state."""
    topic, _, number = name.rpartition("-")
    return topic, int(number)


def offsets_by_key(group: Group, topics: Mapping[str, Iterable[Any]]) -> dict[str, int]:
    """Return the group's offsets by partition key. `topics`: the group's part of `positions_of`."""
    offsets = {
        key((topic, entry.partition_index)): entry.start_offset if group.kind == SHARE else entry.committed_offset
        for topic, entries in topics.items()
        for entry in entries
    }
    return {name: offset for name, offset in sorted(offsets.items()) if offset >= 0}
