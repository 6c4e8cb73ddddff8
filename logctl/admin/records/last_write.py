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
    """Return the last write of each topic, with one request to each leader. `offsets`: the edges of all partitions."""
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
    """Return the newest timestamp of each partition, and the failures. Before Apache Kafka 3.0 no request returns that
    timestamp, and the last records are read instead."""
    if not spans:
        return {}, {}
    if default_when(cluster, deadline) == MAX_TIMESTAMP:
        spots = spots_at(cluster, spans, MAX_TIMESTAMP, False, deadline)
        return {partition: spot.timestamp_ms for partition, spot in spots.found.items()}, spots.failures
    from logctl.admin.records.sample import Span, glance

    tails = {at: Span(max(first, end - _LAST_OFFSETS), end, _LAST_OFFSETS) for at, (first, end) in spans.items()}
    samples, failures = glance(cluster, tails, deadline)
    return {
        at: max((record.timestamp for record in tail.records), default=-1) for at, tail in samples.items()
    }, failures
