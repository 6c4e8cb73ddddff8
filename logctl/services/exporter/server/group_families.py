"""The metrics of groups and their lag."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping
from itertools import groupby
from operator import attrgetter
from typing import Final, NamedTuple

from logctl.admin.groups.lag_figures import GroupLag, PartitionLag
from logctl.admin.lag.listing import waits_without_offset_s
from logctl.admin.lag.model import JudgedGroup
from logctl.client.admin.group_kinds import Group
from logctl.common.metrics.exposition import Family
from logctl.common.metrics.partition_lines import PartitionLines
from logctl.services.exporter.model.names import family

MOST_CLIENT_IDS: Final = 10
OTHER_CLIENTS: Final = "(other)"


class TopicLag(NamedTuple):
    """The partitions of a topic in which a group has an offset. `labels`: the group and the topic."""

    labels: tuple[str, str]
    rows: list[PartitionLag]
    partitions: tuple[int, ...]
    lags: list[int | None]


def topic_lags(lags: Iterable[GroupLag]) -> list[TopicLag]:
    return [
        TopicLag((lag.group.name, topic), rows, tuple([row.partition for row in rows]), [row.lag for row in rows])
        for lag in lags
        for topic, of_topic in groupby(lag.partitions, attrgetter("topic"))
        if (rows := [row for row in of_topic if row.committed is not None])
    ]


def member_families(groups: Mapping[str, Group]) -> list[Family]:
    members, states = family("kafka_consumergroup_members"), family("logctl_consumergroup_state")
    clients = family("logctl_consumergroup_client_members")
    for name, group in sorted(groups.items()):
        members.add(len(group.members), name)
        states.add(1, name, group.kind, group.state)
        if group.members:
            named = sorted({member.client_id for member in group.members})[:MOST_CLIENT_IDS]
            counts = Counter(one.client_id if one.client_id in named else OTHER_CLIENTS for one in group.members)
            clients.rows += [((name, client_id), count) for client_id, count in sorted(counts.items())]
    return [members, states, clients]


def delay_family(delays_s: Mapping[str, float]) -> Family:
    delays = family("logctl_consumergroup_allowed_delay_seconds")
    for name, delay_s in delays_s.items():
        delays.add(delay_s, name)
    return delays


def lag_families(topics: Iterable[TopicLag], lines: PartitionLines) -> list[Family]:
    """A sum is absent if one of its values is."""
    offsets = family("kafka_consumergroup_current_offset")
    offset_sums = family("kafka_consumergroup_current_offset_sum")
    records, sums = family("kafka_consumergroup_lag"), family("kafka_consumergroup_lag_sum")
    held_back = family("logctl_consumergroup_held_back_records")
    for labels, rows, partitions, lags in topics:
        committed = [row.committed or 0 for row in rows]
        held = [row.held_back for row in rows if row.end != row.log_end]
        values = list(map(_uncommitted_lag, rows)) if held else lags
        lines.add(offsets, labels, partitions, committed)
        lines.add(records, labels, partitions, values)
        offset_sums.add(sum(committed), *labels)
        if None not in values:
            sums.add(sum(filter(None, values)), *labels)
            held_back.add(sum(held), *labels)
    return [offsets, offset_sums, records, sums, held_back]


def _uncommitted_lag(row: PartitionLag) -> int | None:
    return row.reported if row.lag is None or row.log_end is None else row.lag + row.held_back


def time_lag_families(
    topics: Iterable[TopicLag], judged: Iterable[JudgedGroup], now_ms: int, lines: PartitionLines
) -> list[Family]:
    """Return the ages. The largest age of a group is absent if one of its ages is. A standstill in a partition without
    an offset counts as an estimated age."""
    ages, largest = family("logctl_consumergroup_lag_seconds"), family("logctl_consumergroup_max_lag_seconds")
    undated = family("logctl_consumergroup_partitions_without_timestamp")
    estimated = family("logctl_consumergroup_partitions_with_estimated_age")
    by_group: dict[str, list[float | None]] = {}
    estimates: Counter[tuple[str, str]] = Counter()
    unmeasured = 0
    for labels, rows, partitions, lags in topics:
        ages_s = [
            0 if lag == 0 else None if row.oldest_ms is None else max(0, now_ms - row.oldest_ms) / 1000
            for row, lag in zip(rows, lags, strict=True)
        ]
        lines.add(ages, labels, partitions, ages_s)
        by_group.setdefault(labels[0], []).extend(ages_s)
        if any(lags):
            estimates[labels] = sum(row.is_age_estimated for row in rows)
            ageless = [row for row in rows if row.oldest_ms is None and row.lag and row.start != row.end]
            undated.add(sum(row.oldest_offset is not None for row in ageless) or None, *labels)
            unmeasured += sum(row.oldest_offset is None for row in ageless)
    for judged_group in judged:
        group = judged_group.found.group.name
        for (topic, _), waited_s in waits_without_offset_s(judged_group).items():
            by_group.setdefault(group, []).append(round(waited_s, 3))
            estimates[group, topic] += 1
    for labels, count in estimates.items():
        estimated.add(count or None, *labels)
    for group, of_group in by_group.items():
        largest.add(None if None in of_group else max(filter(None, of_group), default=0), group)
    return [ages, largest, undated, estimated, family("logctl_exporter_unmeasured_positions").add(unmeasured)]
