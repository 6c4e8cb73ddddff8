"""When and how often groups commit, from the times of their newest commits in `__consumer_offsets`.

No request returns the time of a commit, so the end of the topic is read. That needs the right to read the topic, and
on a busy cluster the end may hold too few commits of a group. Then the group's interval stays unknown.

On a cluster that may place groups otherwise than Apache Kafka, every partition is searched for every group.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from contextlib import suppress
from functools import partial
from typing import Final, NamedTuple

from logctl.admin.records.sample import Span, glance
from logctl.client.admin.coordinator_faults import OFFSETS_TOPIC
from logctl.client.admin.partition_offsets import edges, spots_at
from logctl.client.deadline import Deadline
from logctl.client.description import Trait, description_of
from logctl.client.positions import TopicPartition
from logctl.client.reading import all_together
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError
from logctl.wire.offsets_topic import partition_for
from logctl.wire.primitives import MalformedMessage
from logctl.wire.records import Record
from logctl.wire.stored.offset_commit import OffsetCommitKey

_RECORDS_READ: Final = 1000
_OFFSET_KEYS: Final = (b"\0\0", b"\0\x01")
_RECORDS_AT_ONCE: Final = 20_000


def _by_partition(cluster: Cluster, groups: Collection[str], deadline: Deadline) -> dict[int, set[str]]:
    """Return the groups that each partition may hold."""
    count = sum(len(topic.partitions) for topic in cluster.lookup(deadline, [OFFSETS_TOPIC]).topics)
    if count and not description_of(cluster, deadline).fact(Trait.GROUP_HASH).is_offered:
        stores_commits = any(end for _, end in _held(cluster, range(count), deadline).values())
        return {number: set(groups) for number in range(count) if stores_commits}
    by_number: dict[int, set[str]] = {}
    for group in groups if count else ():
        by_number.setdefault(partition_for(group, count), set()).add(group)
    return by_number


def _searched(by_number: Mapping[int, set[str]], read: Collection[int]) -> set[str]:
    """Return the groups of which every possible partition was read."""
    unread = (groups for number, groups in by_number.items() if number not in read)
    return {group for number in read for group in by_number[number]}.difference(*unread)


def _held(cluster: Cluster, numbers: Collection[int], deadline: Deadline) -> dict[TopicPartition, tuple[int, int]]:
    """Return the first and last stable offsets of those partitions that report them."""
    offsets = edges(cluster, {OFFSETS_TOPIC: list(numbers)}, deadline)
    pairs = enumerate(zip(offsets.first.of(OFFSETS_TOPIC), offsets.stable.of(OFFSETS_TOPIC), strict=False))
    return {(OFFSETS_TOPIC, n): (first, end) for n, (first, end) in pairs if first is not None and end is not None}


class GroupActivity(NamedTuple):
    """What the offsets topic shows of the recent activity of groups. `commits_ms`: the newest commit that was found, by
    group and topic. `changed`: the groups with a record of their members. `searched`: the groups of which every record
    in the wanted time was read."""

    commits_ms: dict[tuple[str, str], int]
    changed: set[str]
    searched: set[str]


def group_activity(
    cluster: Cluster, groups: Collection[str], deadline: Deadline, since_ms: int | None = None
) -> GroupActivity:
    """Return what these groups did since `since_ms`, or else in the topic's newest records. Failures leave gaps."""
    activity = GroupActivity({}, set(), set())
    if not groups:
        return activity
    by_number: dict[int, set[str]] = {}
    read: list[int] = []
    with suppress(LogctlError):
        by_number = _by_partition(cluster, groups, deadline)
        held = _held(cluster, by_number, deadline)
        spots = {} if since_ms is None else spots_at(cluster, held, since_ms, False, deadline).found
        spans = {at: Span(max(first, end - _RECORDS_READ), end, _RECORDS_READ) for at, (first, end) in held.items()}
        for at, spot in spots.items():
            spans[at] = Span(held[at][1] if spot.offset < 0 else spot.offset, held[at][1], _RECORDS_AT_ONCE)

        def search(at: TopicPartition, span: Span) -> None:
            while sample := glance(cluster, {at: span}, deadline).found.get(at):
                _add_activity(activity, sample.records, by_number[at[1]])
                if len(sample.records) < span.limit:
                    read.extend([at[1]] if at in spots else [])
                    break
                span = span._replace(offset=sample.records[-1].offset + 1)

        shortest_first = sorted(spans.items(), key=lambda item: item[1].end - item[1].offset)
        all_together(cluster, (partial(search, at, span) for at, span in shortest_first))
    return activity._replace(searched=_searched(by_number, read))


def _add_activity(activity: GroupActivity, records: Iterable[Record], groups: Collection[str]) -> None:
    """Add the groups' commits and membership changes in these records to `activity`."""
    for record in records:
        if record.key is None or record.value is None:
            continue
        key = bytes(record.key)
        group = _group_of(key)
        if group in groups and key[:2] in _OFFSET_KEYS:
            with suppress(MalformedMessage):
                activity.commits_ms[group, OffsetCommitKey.decode(memoryview(key), 0, 2)[0].topic] = record.timestamp
        elif group in groups:
            activity.changed.add(group)


def _group_of(key: bytes) -> str:
    """Return the group's name, which follows the type in every key of the topic."""
    return key[4 : 4 + int.from_bytes(key[2:4])].decode(errors="replace")
