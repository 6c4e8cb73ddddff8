"""Adds to a group's lag the partitions that have neither an offset nor a member, such as those of an enlarged topic.

A group's topics are those of its offsets and assignments, and the inputs of a streams group's topology. Share and
streams groups read whole topics, so they get every partition. Other consumers may assign single partitions to
themselves, so their groups get only the partitions that may hold records.

The lag of a partition without an offset is unknown, with two exceptions in which all records count: a streams group has
committed in other partitions of the topic, because Kafka Streams by default begins at the first offset; or a share
group without members is set to begin there.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable
from contextlib import suppress
from operator import attrgetter, itemgetter
from typing import Final

from logctl.admin.groups.groups import FoundGroups
from logctl.admin.groups.lag_figures import GroupLag, PartitionLag, ShareState
from logctl.admin.groups.streams_status import input_topics
from logctl.client.admin.configs import group_values
from logctl.client.admin.group_kinds import SHARE, STREAMS
from logctl.client.admin.groups import describe
from logctl.client.admin.partition_offsets import Edges, edges
from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError

START_SETTING: Final = "share.auto.offset.reset"


def with_whole_topics(
    cluster: Cluster, measured: FoundGroups, deadline: Deadline, topics: Collection[str] | None = None
) -> FoundGroups:
    """Return the answer of `lag_of_groups` with the other partitions of each group's topics, or of `topics` only.
    Leaders are asked only about partitions that a group lacks."""
    lags = _with_topologies(cluster, measured.groups, deadline)
    counts = Counter(map(itemgetter(0), cluster.leaders))
    lacking = [_incomplete_topics(lag, counts, topics) for lag in lags]
    names = sorted({topic for of_group in lacking for topic in of_group})
    if names:
        counts = Counter({topic.name: len(topic.partitions) for topic in cluster.lookup(deadline, names).topics})
    absent = [_absent(lag, of_group, counts) for lag, of_group in zip(lags, lacking, strict=True)]
    wanted: dict[str, set[int]] = {}
    for places in absent:
        for topic, number in places:
            wanted.setdefault(topic, set()).add(number)
    if wanted:
        ends = edges(cluster, wanted, deadline)
        measured.failures.update(ends.failures)
        lags = [_with_rows(lag, places, ends) for lag, places in zip(lags, absent, strict=True)]
    lags = _with_waiting_counted(cluster, lags, deadline)
    return measured._replace(groups=[with_unread_counted(lag) if lag.group.kind == STREAMS else lag for lag in lags])


def with_other_partitions(lag: GroupLag, counts: Counter[str], ends: Edges) -> GroupLag:
    """Do the same without a request, for a caller that has the partition counts and offsets of all topics."""
    lag = _with_rows(lag, _absent(lag, _incomplete_topics(lag, counts, counts), counts), ends)
    return with_unread_counted(lag) if lag.group.kind == STREAMS else lag


def with_unread_counted(lag: GroupLag) -> GroupLag:
    """Return a Kafka Streams application's lag, in which a partition without an offset counts all its records if its
    topic has other offsets."""
    started = {entry.topic for entry in lag.partitions if entry.committed is not None}
    rows = (
        entry._replace(reported=max(0, entry.end - entry.start))
        if entry.committed is None and entry.topic in started and entry.start is not None and entry.end is not None
        else entry
        for entry in lag.partitions
    )
    return lag._replace(partitions=tuple(rows))


def is_unstarted(entry: PartitionLag) -> bool:
    """Return whether the group has no offset in a partition that may hold records."""
    return entry.committed is None and (entry.log_end is None or entry.log_end != entry.start)


def _with_waiting_counted(cluster: Cluster, lags: list[GroupLag], deadline: Deadline) -> list[GroupLag]:
    """Count the records of partitions without a start offset, in the share groups without members that will begin at
    the first offset. Costs one request if a share group without members has such records."""
    stopped = [lag for lag in lags if lag.group.kind == SHARE and not lag.group.members]
    names = [lag.group.name for lag in stopped if any(map(is_unstarted, lag.partitions))]
    starts: dict[str, str] = {}
    with suppress(LogctlError):
        starts = group_values(cluster, names, START_SETTING, deadline)
    return [
        lag._replace(partitions=tuple(map(_all_waiting, lag.partitions)))
        if starts.get(lag.group.name, "").lower() == "earliest"
        else lag
        for lag in lags
    ]


def _all_waiting(entry: PartitionLag) -> PartitionLag:
    if entry.committed is not None or entry.start is None or entry.log_end is None:
        return entry
    return entry._replace(reported=max(0, entry.log_end - entry.start))


def _with_topologies(cluster: Cluster, lags: list[GroupLag], deadline: Deadline) -> list[GroupLag]:
    """Describe the streams groups that were only listed. A group that cannot be described keeps its offsets' topics."""
    names = [lag.group.name for lag in lags if lag.group.kind == STREAMS and lag.group.epoch is None]
    if not names:
        return lags
    described = describe(Coordinators(cluster), dict.fromkeys(names), deadline).groups
    return [
        lag._replace(group=lag.group._replace(subtopologies=described[lag.group.name].subtopologies))
        if lag.group.name in described
        else lag
        for lag in lags
    ]


def _incomplete_topics(lag: GroupLag, counts: Counter[str], topics: Collection[str] | None) -> list[str]:
    listed = Counter(map(attrgetter("topic"), lag.partitions))
    names = [*(topic for topic in listed if listed[topic] < counts[topic]), *(input_topics(lag.group) - listed.keys())]
    return [topic for topic in names if topics is None or topic in topics]


def _absent(lag: GroupLag, topics: Collection[str], counts: Counter[str]) -> list[tuple[str, int]]:
    listed = {(entry.topic, entry.partition) for entry in lag.partitions} if topics else set()
    return [(topic, number) for topic in topics for number in range(counts[topic]) if (topic, number) not in listed]


def _with_rows(lag: GroupLag, places: Iterable[tuple[str, int]], ends: Edges) -> GroupLag:
    kind, rows = lag.group.kind, []
    for topic, number in places:
        start, end, log_end = ends.at(topic, number)
        if kind in (SHARE, STREAMS) or log_end is None or log_end != start:
            share = ShareState(() if kind == SHARE else None)
            rows.append(PartitionLag(topic, number, None, -1, "", start, end, log_end, None, share=share))
    if not rows:
        return lag
    return lag._replace(partitions=tuple(sorted((*lag.partitions, *rows), key=lambda row: (row.topic, row.partition))))
