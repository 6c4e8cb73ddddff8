"""The documents of a backup, as docs/reference/backup.md describes them."""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator, Mapping
from datetime import UTC, datetime
from typing import Any, NotRequired, TypedDict


class Extent(TypedDict):
    """Whole batches of one partition in a data object. Only the records between the two offsets count."""

    object: str
    position: int
    size_bytes: int
    crc32c: int
    first_offset: int
    end_offset: int
    records: int
    oldest_ms: int
    largest_batch_bytes: int


class SavedPartition(TypedDict):
    """Points with the same `history` have the same record at an offset. `last_crc`: of the source's batch before
    `end_offset`, or -1. `compared_ms`: when a compacted partition was last compared with its log, or read whole."""

    history: str
    end_offset: int
    last_crc: int
    extents: list[Extent]
    compared_ms: NotRequired[int]


class SavedGroup(TypedDict):
    type: str
    offsets: list[tuple[int, int, str]]  # partition, offset, metadata


class SavedTopic(TypedDict):
    """`configs` are set on the topic. `effective` has the settings that decide which records are kept, also where they
    are the brokers' defaults. `service`: why the topic counts as a service's state, or ''. `newest_ms`: no record
    has a later timestamp; absent if a release up to 0.6.0 has saved some of the records."""

    id: str
    replication_factor: int
    configs: dict[str, str]
    effective: dict[str, str]
    service: str
    partitions: list[SavedPartition]
    groups: dict[str, SavedGroup]
    newest_ms: NotRequired[int]


class PointIndex(TypedDict):
    """Everything that a restore of one point needs besides data objects. `extent_lists.py` has the stored form."""

    id: str
    topics: dict[str, SavedTopic]
    acls: NotRequired[list[dict[str, str]]]
    denies_without_acl: NotRequired[bool]
    quotas: NotRequired[list[dict[str, Any]]]
    schemas: NotRequired[dict[str, Any]]


class HeldPartition(TypedDict):
    """A partition that an open transaction ends at `offset`. Its records since `since_ms` are not saved."""

    topic: str
    partition: int
    offset: int
    since_ms: int


class PointGap(TypedDict):
    """Records of a topic that may be in no point. `text` is also among the point's warnings."""

    topic: str
    text: str


class Replacement(TypedDict):
    """Marks a joined point, which has the records of the topic with this id up to `end_offsets`. A restore of any of
    the `sources` into that topic continues with the joined point."""

    topic_id: str
    end_offsets: list[int]
    sources: list[Mapping[str, object]]


class Point(TypedDict):
    """The summary of a run. `topics`: the id of each saved topic. `cluster_topics`: all names in the cluster. `parts`:
    the optional fields of the index. `deletion`: the label of the deletion that the point was made for, or ''.
    `unfinished`: the saved topics that a restore had only partly written. `excluded`: those left out on request.
    `hidden`: the names in `cluster_topics` that come from earlier points, because the user may not describe them."""

    id: str
    cluster_id: str
    topics: dict[str, str]
    cluster_topics: list[str]
    parts: list[str]
    deletion: str
    unfinished: list[str]
    excluded: NotRequired[list[str]]
    hidden: NotRequired[list[str]]
    held_back: NotRequired[list[HeldPartition]]
    gaps: NotRequired[list[PointGap]]
    replacement: NotRequired[Replacement]
    records: int
    size_bytes: int
    added_bytes: int
    warnings: list[str]
    failures: list[str]


def new_point_id(time_ms: int) -> str:
    """Return a unique id that sorts by time."""
    second = datetime.fromtimestamp(time_ms // 1000, UTC)
    return f"{second:%Y%m%dT%H%M%S}.{time_ms % 1000:03}Z-{os.urandom(4).hex()}"


def point_time_ms(point_id: str) -> int:
    return round(datetime.fromisoformat(point_id.partition("-")[0]).timestamp() * 1000)


def extents_of(topics: Iterable[SavedTopic]) -> Iterator[Extent]:
    return (extent for topic in topics for partition in topic["partitions"] for extent in partition["extents"])


def total_bytes(extents: Iterable[Extent]) -> int:
    return sum(extent["size_bytes"] for extent in extents)


def extents_from(extents: Iterable[Extent], offset: int) -> list[Extent]:
    """Return the extents without the records before an offset."""
    return [
        extent
        if extent["first_offset"] >= offset
        else {**extent, "first_offset": offset, "records": min(extent["records"], extent["end_offset"] - offset)}
        for extent in extents
        if extent["end_offset"] > offset
    ]


def inherit_newest_time(topic: SavedTopic, other: SavedTopic) -> None:
    """Make `newest_ms` cover the records that the topic takes from another saved topic."""
    if "newest_ms" in topic and "newest_ms" in other:
        topic["newest_ms"] = max(topic["newest_ms"], other["newest_ms"])
    else:
        topic.pop("newest_ms", None)


def is_compacted(topic: SavedTopic) -> bool:
    return "compact" in topic["effective"].get("cleanup.policy", "")
