"""When and how often groups commit, from the times of their newest commits in `__consumer_offsets`.

No request returns the time of a commit, so the end of the topic is read. That needs the right to read the topic, and
on a busy cluster the end may hold too few commits of a group. Then the group's interval stays unknown.

On a cluster that may place groups otherwise than Apache Kafka, every partition is searched for every group.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from itertools import pairwise
from statistics import median_low
from typing import Final, NamedTuple

from logctl.admin.records.sample import Span, glance
from logctl.client.admin.coordinator_faults import OFFSETS_TOPIC
from logctl.client.admin.partition_offsets import OffsetAndTimestamp, edges, spots_at
from logctl.client.deadline import Deadline, now_ms
from logctl.client.description import Trait, description_of
from logctl.client.positions import TopicPartition
from logctl.client.reading import all_together, together
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError
from logctl.wire.offsets_topic import partition_for
from logctl.wire.primitives import MalformedMessage
from logctl.wire.records import Record
from logctl.wire.stored.offset_commit import OffsetCommitKey

_RECORDS_READ: Final = 1000
_RECENT_MS: Final = 30 * 60_000
_COMMITS_KEPT: Final = 9
_COMMITS_NEEDED: Final = 3
_OFFSET_KEYS: Final = (b"\0\0", b"\0\x01")
_RECORDS_AT_ONCE: Final = 20_000


class LoggedCommit(NamedTuple):
    at_ms: int
    offset: int


class OffsetReset(NamedTuple):
    """A commit that logctl made for an operator."""

    group: str
    topic: str
    partition: int
    offset: int


class RecentCommits(NamedTuple):
    """What the newest records of the topic show of a group. Where they lack an event, its time is that from which the
    topic was read."""

    silent_since_ms: int
    """The time of the group's last commit or change of members."""
    is_recent: bool
    """The records include such an event."""
    interval_s: float | None
    is_self_assigned: bool
    """The group has kept committing since its members last changed."""
    changed_ms: int
    moved_ms: Mapping[TopicPartition, int]

    def unmoved_since_ms(self, place: TopicPartition) -> int:
        """Return when the position last moved, or the members changed."""
        return max(self.changed_ms, self.moved_ms.get(place, 0))


def recent_commits(
    cluster: Cluster, groups: Collection[str], deadline: Deadline, resets: Collection[OffsetReset] = ()
) -> dict[str, RecentCommits]:
    """Return the commits of the last half hour. A group whose partition cannot be read is left out, and so is
    one commit for each of the `resets`."""
    since_ms = now_ms() - _RECENT_MS
    by_group: dict[str, RecentCommits] = {}
    with suppress(LogctlError):
        by_number = _by_partition(cluster, groups, deadline)
        held, spots = _held_and_spots(cluster, by_number, since_ms, deadline)
        begins = {at: held[at][1] if spot.offset < 0 else spot.offset for at, spot in spots.items()}
        spans = {at: Span(max(begins[at], held[at][1] - _RECORDS_READ), held[at][1], _RECORDS_READ) for at in begins}
        samples = glance(cluster, spans, deadline).found
        searched = _searched(by_number, {number for _, number in samples})
        for at, sample in samples.items():
            from_ms = since_ms
            if spans[at].offset > begins[at]:
                from_ms = sample.records[0].timestamp if sample.records else now_ms()
            for group, commits in _commits_in(sample.records, by_number[at[1]] & searched, from_ms, resets).items():
                candidates = commits, by_group.get(group, commits)
                by_group[group] = max(candidates, key=lambda entry: (entry.is_recent, entry.silent_since_ms))
    return by_group


def _commits_in(
    records: Iterable[Record], groups: Collection[str], from_ms: int, resets: Collection[OffsetReset] = ()
) -> dict[str, RecentCommits]:
    commits: dict[str, dict[TopicPartition, list[LoggedCommit]]] = {group: {} for group in groups}
    changed_ms: dict[str, int] = {}
    unmatched = Counter(resets)
    for record in records:
        key = bytes(record.key or b"")
        if (group := _group_of(key)) not in commits:
            continue
        if key[:2] not in _OFFSET_KEYS:
            changed_ms[group] = record.timestamp
        elif record.value is not None:
            with suppress(MalformedMessage):
                decoded = OffsetCommitKey.decode(memoryview(key), 0, 2)[0]
                commit = LoggedCommit(record.timestamp, int.from_bytes(record.value[2:10]))  # in every version
                if unmatched[reset := OffsetReset(group, decoded.topic, decoded.partition, commit.offset)]:
                    unmatched[reset] -= 1
                else:
                    commits[group].setdefault((decoded.topic, decoded.partition), []).append(commit)
    return {group: summary_of(commits[group], changed_ms.get(group), from_ms) for group in groups}


def summary_of(
    commits: Mapping[TopicPartition, Sequence[LoggedCommit]], changed_ms: int | None, from_ms: int
) -> RecentCommits:
    """Sum up a group's commits since `from_ms`. The interval is that of its busiest partition: members commit at
    different moments, and some clients commit only the offsets that have changed."""
    moved_ms, intervals_ms, is_self_assigned = {}, [], False
    for place, logged in commits.items():
        moves = (later for earlier, later in pairwise(logged) if later.offset != earlier.offset)
        moved_ms[place] = max(moves, default=logged[0]).at_ms
        if len(logged) >= _COMMITS_NEEDED:
            gaps_ms = (later.at_ms - earlier.at_ms for earlier, later in pairwise(logged[-_COMMITS_KEPT:]))
            intervals_ms.append(max(0, median_low(gaps_ms)))
            latest = logged[-_COMMITS_NEEDED:]
            is_forward = all(earlier.offset <= later.offset for earlier, later in pairwise(latest))
            is_self_assigned |= is_forward and latest[0].at_ms > (changed_ms or 0)
    last_ms = max([changed_ms or 0, *(logged[-1].at_ms for logged in commits.values())])
    interval_s = min(intervals_ms) / 1000 if intervals_ms else None
    return RecentCommits(
        last_ms or from_ms, bool(last_ms), interval_s, is_self_assigned, changed_ms or from_ms, moved_ms
    )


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


def _held_and_spots(
    cluster: Cluster, numbers: Collection[int], since_ms: int, deadline: Deadline
) -> tuple[dict[TopicPartition, tuple[int, int]], dict[TopicPartition, OffsetAndTimestamp]]:
    """Return the result of `_held`, and the offsets of those partitions at a time. The search is retried while a leader
    fails, so a search that is sent ahead gets only a part of the time."""
    places = [(OFFSETS_TOPIC, number) for number in numbers] if cluster.reading else []
    held, spots = together(
        cluster,
        lambda: _held(cluster, numbers, deadline),
        lambda: spots_at(cluster, places, since_ms, False, deadline.at_most(deadline.left_s / 4)).found,
    )
    spots |= spots_at(cluster, [at for at in held if at not in spots], since_ms, False, deadline).found
    return held, {at: spot for at, spot in spots.items() if at in held}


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
