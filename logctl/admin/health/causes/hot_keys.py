"""Looks for one key that makes a partition hot. Keys may be personal data, so a cause only points to a record."""

from __future__ import annotations

from collections import Counter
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
    from logctl.admin.records.sample import Span, glance

    spans = {row[:2]: Span(max(row.aged_offset, row.end - _RECORDS), row.end, _RECORDS) for row in hot if row.end}
    found = {}
    for place, sample in glance(cluster, spans, deadline).found.items():
        for key, count in Counter(record.key for record in sample.records).most_common(1):
            if key is not None and 2 * count > len(sample.records):
                offset = next(record.offset for record in sample.records if record.key == key)
                found[place] = HotKey(offset, count / len(sample.records))
    return found
