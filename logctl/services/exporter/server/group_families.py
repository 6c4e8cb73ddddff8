"""The metrics of groups and their lag."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from typing import Final

from logctl.admin.groups.lag.unread import UnreadRecords
from logctl.admin.groups.markers import Position
from logctl.client.admin.group_kinds import Group
from logctl.common.metrics.exposition import Family
from logctl.common.metrics.partition_lines import PartitionLines
from logctl.services.exporter.model.names import family
from logctl.services.exporter.server.group_offsets import GroupLags, TopicLag

MOST_CLIENT_IDS: Final = 10
OTHER_CLIENTS: Final = "(other)"
_NOTHING_READ: Final = UnreadRecords({}, frozenset(), 0, {})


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


def lag_families(lags: GroupLags, unread: UnreadRecords | None, lines: PartitionLines) -> list[Family]:
    """A sum is absent if one of its values is."""
    offsets = family("kafka_consumergroup_current_offset")
    offset_sums = family("kafka_consumergroup_current_offset_sum")
    records, sums = family("kafka_consumergroup_lag"), family("kafka_consumergroup_lag_sum")
    held_back = family("logctl_consumergroup_held_back_records")
    for group, topics in lags.by_group.items():
        for topic, lag in topics.items():
            values = without_markers(lag, unread)
            if lag.held_back.count(0) != len(values):
                pairs = zip(values, lag.held_back, strict=True)
                values = [None if stable is None or held is None else stable + held for stable, held in pairs]
            lines.add(offsets, (group, topic), lag.partitions, lag.offsets)
            lines.add(records, (group, topic), lag.partitions, values)
            offset_sums.add(sum(lag.offsets), group, topic)
            if None not in values:
                sums.add(sum(filter(None, values)), group, topic)
                held_back.add(sum(filter(None, lag.held_back)), group, topic)
    return [offsets, offset_sums, records, sums, held_back]


def time_lag_families(
    lags: GroupLags, unread: UnreadRecords | None, now_ms: int, lines: PartitionLines
) -> list[Family]:
    """The largest age of a group is absent if one of its ages is."""
    unread = unread or _NOTHING_READ
    known_s: dict[Position | None, float] = {
        position: max(0, now_ms - record.timestamp_ms) / 1000
        for position, record in unread.records.items()
        if record.timestamp_ms is not None
    }
    measured, undated = {topic for topic, _, _ in unread.records}, unread.records.keys() - known_s.keys()
    ages, largest = family("logctl_consumergroup_lag_seconds"), family("logctl_consumergroup_max_lag_seconds")
    without_timestamp = family("logctl_consumergroup_partitions_without_timestamp")
    for group, topics in lags.by_group.items():
        of_group: list[float | None] = []
        for topic, lag in topics.items():
            values = without_markers(lag, unread)
            if topic in measured or 0 in values:
                pairs = zip(values, lag.positions, strict=True)
                ages_s = [0 if records == 0 else known_s.get(position) for records, position in pairs]
                lines.add(ages, (group, topic), lag.partitions, ages_s)
                of_group += ages_s
            else:
                of_group.append(None)
            if undated:
                without_timestamp.add(len(undated.intersection(lag.positions)) or None, group, topic)
        if of_group and None not in of_group:
            largest.add(max(filter(None, of_group), default=0), group)
    return [ages, largest, without_timestamp]


def without_markers(lag: TopicLag, unread: UnreadRecords | None) -> list[int | None]:
    """Return the lags, with 0 where only transaction markers and aborted records are unread."""
    if unread is None or lag.is_reported or not unread.empty or unread.empty.isdisjoint(lag.positions):
        return lag.lags
    pairs = zip(lag.lags, lag.positions, strict=True)
    return [0 if position in unread.empty else records for records, position in pairs]
