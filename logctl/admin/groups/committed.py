"""A group's committed offsets as plans name them."""

from __future__ import annotations

from logctl.admin.groups.stored_offsets import StoredOffsets
from logctl.client.positions import TopicPartition


def key(place: TopicPartition) -> str:
    """Return a partition's key in a group's state: 'orders-0'."""
    return f"{place[0]}-{place[1]}"


def place(name: str) -> TopicPartition:
    """Parse a partition's key in a group's state."""
    topic, _, number = name.rpartition("-")
    return topic, int(number)


def offsets_by_key(topics: StoredOffsets) -> dict[str, int]:
    """Return a group's offsets by partition key."""
    offsets = {key((topic, entry.partition)): entry.offset for topic, entries in topics.items() for entry in entries}
    return {name: offset for name, offset in sorted(offsets.items()) if offset >= 0}
