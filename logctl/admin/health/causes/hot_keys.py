"""Looks for one key that makes a partition hot. Keys may be personal data, so a cause only points to a record."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from logctl.admin.health.causes.evidence import Backlog, HotKey
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster

_RECORDS: Final = 100
_PARTITIONS: Final = 10


def hot_keys(cluster: Cluster, backlogs: Iterable[Backlog], deadline: Deadline) -> dict[TopicPartition, HotKey]:
    """Return the key of most of the newest unread records of each hot partition, if the partition can be read."""
    hot = [entry for backlog in backlogs for entry, verdict in backlog.partitions if verdict.hot_share][:_PARTITIONS]
    if not hot:
        return {}
    from logctl.admin.records.key_sample import SampleLimits, hottest_keys, sample_records

    ranges = {row[:2]: range(max(row.aged_offset, row.end - _RECORDS), row.end) for row in hot if row.end}
    sample = sample_records(cluster, ranges, SampleLimits(_RECORDS * _PARTITIONS, slices=1), deadline)
    return {
        one.place: HotKey(key.example.offset, key.share)
        for one in sample.slices
        for key in hottest_keys([one], 1)
        if key.share > 0.5
    }
