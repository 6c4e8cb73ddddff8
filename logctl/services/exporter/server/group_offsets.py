"""The selected groups with their committed offsets, and their lag by topic."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Mapping, Sequence
from operator import attrgetter
from types import MappingProxyType
from typing import Final, NamedTuple

from logctl.admin.changes.snapshot import Topic
from logctl.admin.groups.dead_letters import DeadLetterTopic, dead_letter_topics
from logctl.admin.groups.groups import GroupSelection, meant, unknown_group
from logctl.admin.groups.lag.measure import GroupLag, PartitionLag
from logctl.admin.groups.lag.reading import describe_listed
from logctl.admin.groups.lag.shares import share_lag
from logctl.admin.groups.markers import Position
from logctl.admin.groups.stored_offsets import StoredOffset, StoredOffsets, positions_of
from logctl.admin.groups.streams_status import TopologyStatus, read_statuses
from logctl.client.admin.group_kinds import SHARE, Group, topics_read
from logctl.client.admin.partition_offsets import Edges
from logctl.client.admin.share_windows import NO_REPORT, ShareReport, share_reports
from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError
from logctl.services.exporter.model.scope import NameFilter


class GroupCommits(NamedTuple):
    """`offsets` lacks the groups whose offsets could not be read."""

    groups: Mapping[str, Group]
    offsets: Mapping[str, StoredOffsets]
    failures: Mapping[str, LogctlError]
    reports: Mapping[str, ShareReport] = MappingProxyType({})
    dead_letter_topics: Mapping[str, DeadLetterTopic] = MappingProxyType({})
    statuses: Mapping[str, Sequence[TopologyStatus]] = MappingProxyType({})


class TopicLag(NamedTuple):
    """The partitions of a topic in which a group has an offset, as columns: an object for each partition would cost
    more than all requests. `lags` and `held_back` are those of `PartitionLag`; None where an end is unknown.
    `positions`: where the unread records begin; None without such records. `is_reported`: the cluster has counted the
    lag, as for a share group."""

    partitions: tuple[int, ...]
    offsets: list[int]
    lags: list[int | None]
    held_back: list[int | None]
    positions: list[Position | None]
    is_reported: bool


class GroupLags(NamedTuple):
    """`by_group`: group -> topic -> lag. `ends`: the last stable offset behind each position. `shares`: the
    share groups again, with their windows and the partitions without a start offset."""

    by_group: dict[str, dict[str, TopicLag]]
    ends: dict[Position, int]
    shares: Sequence[GroupLag] = ()

    @property
    def lacks_ends(self) -> bool:
        """Whether a group has an offset in a partition whose end is unknown."""
        return any(None in lag.lags for topics in self.by_group.values() for lag in topics.values())


_Column = list[int | None]
_NUMBER: Final = attrgetter("partition")


def read_commits(cluster: Cluster, names: NameFilter, deadline: Deadline) -> GroupCommits:
    """Raises when no broker lists its groups."""
    coordinators = Coordinators(cluster)
    listed, failures = meant(coordinators, GroupSelection(), deadline)
    wanted = {name: group for name, group in listed.items() if names.accepts(name)}
    described = describe_listed(coordinators, wanted, deadline)
    failures.update(described.failures)
    if described.unknown:  # deleted since the listing, which is no failure, or of a type that cannot be described
        again, _ = meant(coordinators, GroupSelection(), deadline)
        existing = {name: group for name, group in again.items() if group is not None}
        failures.update((name, unknown_group(name, existing)) for name in described.unknown if name in existing)
    groups = described.groups
    offsets = positions_of(coordinators, groups, failures, deadline)
    shares = [name for name in offsets if groups[name].kind == SHARE]
    reports, statuses = share_reports(cluster, shares, deadline), read_statuses(cluster, groups, deadline)
    return GroupCommits(groups, offsets, failures, reports, dead_letter_topics(cluster, shares, deadline), statuses)


def lags_of(
    commits: GroupCommits, topics: Mapping[str, Topic], ends: Edges, subscribed_only: bool = False
) -> GroupLags:
    """Offsets of other topics than `topics`, and of partitions that no longer exist, are left out. `subscribed_only`:
    as `ExportScope` has it."""
    shares: list[GroupLag] = []
    found = GroupLags({}, {}, shares)
    edges_of: dict[str, list[_Column]] = {}
    for name, offsets in sorted(commits.offsets.items()):
        of_group = found.by_group[name] = {}
        group = commits.groups[name]
        is_share = group.kind == SHARE
        subscribed = topics_read(group) if subscribed_only and group.members else None
        chosen = sorted(topic for topic in offsets if topic in topics and (subscribed is None or topic in subscribed))
        rows: dict[str, dict[int, PartitionLag]] = {}
        if is_share:
            report = commits.reports.get(name, NO_REPORT)
            shares.append(share_lag(group, {topic: offsets[topic] for topic in chosen}, report, ends))
            for row in shares[-1].partitions:
                rows.setdefault(row.topic, {})[row.partition] = row
        for topic in chosen:
            count = len(topics[topic].partitions)
            if topic not in edges_of:
                edges_of[topic] = [(edge.of(topic) + [None] * count)[:count] for edge in ends[:3]]
            entries = sorted(offsets[topic], key=_NUMBER)
            del entries[bisect_left(entries, count, key=_NUMBER) :]
            if not is_share and entries:
                of_group[topic] = _topic_lag(topic, entries, edges_of[topic], found.ends)
            elif started := [rows[topic][entry.partition] for entry in entries if entry.offset >= 0]:
                of_group[topic] = _share_topic_lag(started, found.ends)
    return found


def _share_topic_lag(rows: list[PartitionLag], ends: dict[Position, int]) -> TopicLag:
    """Adds the positions to `ends`."""
    positions: list[Position | None] = []
    for row in rows:
        position = None
        if row.lag and row.end is not None and row.aged_offset < row.end:
            position = row.topic, row.partition, row.aged_offset
            ends[position] = row.end
        positions.append(position)
    return TopicLag(
        tuple(row.partition for row in rows),
        [row.committed or 0 for row in rows],
        [row.lag for row in rows],
        [row.held_back for row in rows],
        positions,
        all(row.reported is not None for row in rows),
    )


def _topic_lag(topic: str, entries: list[StoredOffset], edges: list[_Column], ends: dict[Position, int]) -> TopicLag:
    """Adds the positions to `ends`."""
    numbers = tuple(map(_NUMBER, entries))
    offsets = list(map(attrgetter("offset"), entries))
    firsts, stables, log_ends = edges if len(numbers) == len(edges[0]) else ([e[n] for n in numbers] for e in edges)
    lags: _Column = []
    positions: list[Position | None] = []
    for number, offset, first, stable in zip(numbers, offsets, firsts, stables, strict=True):
        position = None
        if stable is None:
            lags.append(None)
        elif stable <= offset:
            lags.append(0)
        else:
            lags.append(stable - offset)
            if first is not None and first < stable:
                position = topic, number, offset if offset > first else first  # noqa: FURB136 - `max` is slow
                ends[position] = stable
        positions.append(position)
    held_back: _Column = [0] * len(numbers)
    if stables != log_ends:
        held_back = [
            None if stable is None or log_end is None else max(0, log_end - max(stable, offset))
            for offset, stable, log_end in zip(offsets, stables, log_ends, strict=True)
        ]
    return TopicLag(numbers, offsets, lags, held_back, positions, False)
