"""When and how often groups commit, from the times of their newest commits in `__consumer_offsets`.

No request returns the time of a commit, so the end of the topic is read. That needs the right to read the topic, and
on a busy cluster the end may hold too few commits of a group. Then the group's interval stays unknown.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable
from contextlib import suppress
from itertools import islice, pairwise
from statistics import median_high
from typing import Final, NamedTuple

from logctl.admin.records.sample import Span, glance
from logctl.client.admin.coordinator_faults import OFFSETS_TOPIC
from logctl.client.admin.partition_offsets import edges, spots_at
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError
from logctl.wire.offsets_topic import partition_for
from logctl.wire.primitives import MalformedMessage
from logctl.wire.records import Record
from logctl.wire.stored.offset_commit import OffsetCommitKey

_RECORDS_READ: Final = 1000
_PARTITIONS_PER_LOOK: Final = 8
_READ_AGAIN_S: Final = 300.0
_TIMEOUT_S: Final = 2.0
_COMMITS_KEPT: Final = 9
_COMMITS_NEEDED: Final = 4
_OFFSET_KEY: Final = b"\0\x01"
_OFFSET_KEYS: Final = (b"\0\0", _OFFSET_KEY)
_RECORDS_SEARCHED: Final = 20_000


class CommitTimes:
    """Reads a few partitions of the topic at a time, and each partition at most every five minutes."""

    def __init__(self, clock: Callable[[], float]) -> None:
        self._clock = clock
        self._partition_count = 0
        self._next_read_s: dict[int, float] = {}

    def intervals_s(self, cluster: Cluster, groups: Collection[str], deadline: Deadline) -> dict[str, float]:
        """Return the intervals that this call has learnt: of these groups, and of others in their partitions."""
        if self._due(groups):
            with suppress(LogctlError):
                return self._read(cluster, groups, deadline.at_most(min(_TIMEOUT_S, deadline.left_s / 2)))
        return {}

    def _due(self, groups: Iterable[str]) -> list[int]:
        """Return the groups' partitions of the offsets topic that are due to be read. While the number of partitions is
        unknown, all groups count as in partition 0."""
        now_s = self._clock()
        numbers = dict.fromkeys(partition_for(group, self._partition_count or 1) for group in groups)
        due = (number for number in numbers if self._next_read_s.get(number, now_s) <= now_s)
        return list(islice(due, _PARTITIONS_PER_LOOK))

    def _read(self, cluster: Cluster, groups: Collection[str], deadline: Deadline) -> dict[str, float]:
        topics = cluster.refresh(deadline, [OFFSETS_TOPIC]).topics
        self._partition_count = sum(len(topic.partitions) for topic in topics)
        numbers = self._due(groups)
        self._next_read_s.update(dict.fromkeys(numbers, self._clock() + _READ_AGAIN_S))
        held = _held(cluster, numbers, deadline)
        spans = {at: Span(max(first, end - _RECORDS_READ), end, _RECORDS_READ) for at, (first, end) in held.items()}
        samples = glance(cluster, spans, deadline).found.values()
        return commit_intervals_s(record for sample in samples for record in sample.records)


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
    with suppress(LogctlError):
        count = sum(len(topic.partitions) for topic in cluster.refresh(deadline, [OFFSETS_TOPIC]).topics)
        by_number: dict[int, set[str]] = {}
        for group in groups if count else ():
            by_number.setdefault(partition_for(group, count), set()).add(group)
        held = _held(cluster, by_number, deadline)
        spots = {} if since_ms is None else spots_at(cluster, held, since_ms, False, deadline).found
        for at, (first, end) in held.items():
            span = Span(max(first, end - _RECORDS_READ), end, _RECORDS_READ)
            if at in spots:
                span = Span(end if spots[at].offset < 0 else spots[at].offset, end, _RECORDS_SEARCHED)
            if sample := glance(cluster, {at: span}, deadline).found.get(at):
                _add_activity(activity, sample.records, by_number[at[1]])
                if at in spots and len(sample.records) < span.limit:
                    activity.searched.update(by_number[at[1]])
    return activity


def _add_activity(activity: GroupActivity, records: Iterable[Record], groups: Collection[str]) -> None:
    """Add the groups' commits and membership changes in these records to `activity`. Every key of the topic begins with
    its type and the group's name."""
    for record in records:
        if record.key is None or record.value is None:
            continue
        key = bytes(record.key)
        group = key[4 : 4 + int.from_bytes(key[2:4])].decode(errors="replace")
        if group in groups and key[:2] in _OFFSET_KEYS:
            with suppress(MalformedMessage):
                activity.commits_ms[group, OffsetCommitKey.decode(memoryview(key), 0, 2)[0].topic] = record.timestamp
        elif group in groups:
            activity.changed.add(group)


def commit_intervals_s(records: Iterable[Record]) -> dict[str, float]:
    """Return each group's usual time between two commits of one partition. Members commit at different moments, so
    the time between any two commits of a group would be too short."""
    times_ms: dict[bytes, list[int]] = {}
    for record in records:
        if record.key is not None and record.value is not None and record.key[:2] == _OFFSET_KEY:
            times_ms.setdefault(bytes(record.key), []).append(record.timestamp)
    gaps_ms: dict[str, list[int]] = {}
    for key, commits_ms in times_ms.items():
        if len(commits_ms) >= _COMMITS_NEEDED:
            with suppress(MalformedMessage):
                gaps = (later - earlier for earlier, later in pairwise(commits_ms[-_COMMITS_KEPT:]))
                gaps_ms.setdefault(OffsetCommitKey.decode(memoryview(key), 0, 2)[0].group, []).extend(gaps)
    return {group: max(0, median_high(gaps)) / 1000 for group, gaps in gaps_ms.items()}
