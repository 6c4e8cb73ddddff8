"""The time of each topic's last write, as far as the timestamps of its records show it."""

from __future__ import annotations

import time
from collections.abc import Mapping
from typing import Final, NamedTuple

from logctl.admin.records.offsets import default_when
from logctl.client.admin.partition_offsets import Edges, spots_at
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.durations import record_age_ms
from logctl.common.errors import LogctlError
from logctl.wire.special_timestamps import MAX_TIMESTAMP

_LAST_OFFSETS: Final = 4
"""A transaction marker may follow the last record."""
_BUSY_MS: Final = 2000
_EARLIEST_MS: Final = 946_684_800_000
"""The year 2000. A time in seconds, taken for milliseconds, is in 1970."""


class LastWrite(NamedTuple):
    """`at_ms`: the newest timestamp. Without a timestamp, `doubt` says why; a topic that was never written has neither.
    `error`: the failure behind the doubt, if a request failed."""

    at_ms: int | None = None
    doubt: str = ""
    error: LogctlError | None = None


def last_writes(
    cluster: Cluster, partition_counts: Mapping[str, int], offsets: Edges, deadline: Deadline
) -> dict[str, LastWrite]:
    """Return the last write of each topic. `offsets`: the edges of all partitions."""
    writes: dict[str, LastWrite] = {}
    held: dict[str, dict[TopicPartition, tuple[int, int]]] = {}
    for topic, count in partition_counts.items():
        spans = offsets.spans(topic).values()
        if len(spans) < count:
            writes[topic] = LastWrite(doubt="a partition did not report its offsets")
        elif filled := {(topic, number): span for number, span in enumerate(spans) if span[0] < span[1]}:
            held[topic] = filled
        else:
            writes[topic] = LastWrite(doubt="all records were deleted" if any(end for _, end in spans) else "")
    times_ms, failures = newest_timestamps(
        cluster, {at: span for spans in held.values() for at, span in spans.items()}, deadline
    )
    now_ms = int(time.time() * 1000)
    for topic, partitions in held.items():
        newest_ms = [times_ms.get(partition, -1) for partition in partitions]
        if error := next(filter(None, map(failures.get, partitions)), None):
            writes[topic] = LastWrite(doubt="a partition did not report its newest timestamp", error=error)
        elif min(newest_ms) < 0:
            writes[topic] = LastWrite(doubt="records have no timestamp")
        elif min(newest_ms) < _EARLIEST_MS:
            writes[topic] = LastWrite(doubt="timestamps are before the year 2000, perhaps in seconds")
        elif record_age_ms(max(newest_ms), now_ms) is None:
            writes[topic] = LastWrite(doubt="a record's timestamp is in the future")
        else:
            writes[topic] = LastWrite(min(now_ms, max(newest_ms)))
    return writes


def newest_timestamps(
    cluster: Cluster, spans: Mapping[TopicPartition, tuple[int, int]], deadline: Deadline
) -> tuple[dict[TopicPartition, int], dict[TopicPartition, LogctlError]]:
    """Return the newest timestamp of each partition, and the failures.

    A broker gives no timestamp while the newest record is above the high watermark, as is usual in a busy partition. A
    record of the last seconds then counts as the newest. Without such a record, and before Apache Kafka 3.0, the last
    records are read, which needs the right to read."""
    times_ms: dict[TopicPartition, int] = {}
    failures: dict[TopicPartition, LogctlError] = {}
    left = list(spans)
    if left and default_when(cluster, deadline) == MAX_TIMESTAMP:
        for when in (MAX_TIMESTAMP, int(time.time() * 1000) - _BUSY_MS):
            spots = spots_at(cluster, left, when, False, deadline)
            times_ms |= {at: spot.timestamp_ms for at, spot in spots.found.items()}
            failures |= spots.failures
            left = [at for at, spot in spots.found.items() if spot.offset < 0]
    if left:
        from logctl.admin.records.sample import Span, glance

        tails = {at: Span(max(spans[at][0], spans[at][1] - _LAST_OFFSETS), spans[at][1], _LAST_OFFSETS) for at in left}
        samples, unread = glance(cluster, tails, deadline)
        times_ms |= {at: max((record.timestamp for record in tail.records), default=-1) for at, tail in samples.items()}
        failures |= unread
    return {at: at_ms for at, at_ms in times_ms.items() if at not in failures}, failures
