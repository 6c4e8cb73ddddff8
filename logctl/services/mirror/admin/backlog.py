"""Counts the committed records that a mirror has not copied.

The difference of two offsets also counts transaction markers, aborted records and gaps left by compaction. So the
batches between the offsets are fetched, and the counts in their headers are added up, within a limit of bytes and time.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Final, NamedTuple

from logctl.client.consuming.fetch_session import FetchOptions
from logctl.client.consuming.span_reader import Portion, PositionMoved, SpanReader
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.errors import Cancelled, LogctlError
from logctl.wire.errors import WireError
from logctl.wire.records import iter_records, read_header

MAX_COUNTED_BYTES: Final = 16 << 20
"""Beyond these bytes or `_MAX_COUNT_S`, the count of uncopied records is only an upper limit."""
_MAX_COUNT_S: Final = 3.0
_FETCH: Final = FetchOptions(max_bytes=4 << 20, partition_bytes=1100 << 10, committed=True)

Spans = Mapping[TopicPartition, tuple[int, int]]
"""By partition, the first offset and the end. The end must not be above the last stable offset."""


class MirrorBacklog(NamedTuple):
    """`records` is an upper limit unless `is_exact`. `oldest_ms`: the timestamp of the first record, if it was read."""

    records: int
    is_exact: bool
    oldest_ms: int | None = None


class _BacklogReader(SpanReader):
    """`done`: up to where the records are counted. A partition that cannot be read stays where the error occurred."""

    def __init__(self, cluster: Cluster, spans: Spans, timeout_s: float) -> None:
        super().__init__(cluster, _FETCH, timeout_s, skips_unreadable=True)
        self.add(spans)
        self.done = {partition: first for partition, (first, _) in spans.items()}
        self.counts = dict.fromkeys(spans, 0)
        self.oldest_ms: dict[TopicPartition, int] = {}
        self.size_bytes = 0

    def count(self) -> Iterator[None]:
        """Yields after each event."""
        for event in self.events():
            if isinstance(event, PositionMoved):
                self.drop([event.place])
            elif isinstance(event, Portion):
                self.size_bytes += sum(len(batch) for batch, _, _ in event.walked)
                for batch in event.batches:
                    count, first_ms = _count_batch(batch, event.since, event.until)
                    self.counts[event.partition] += count
                    if count and first_ms >= 0:
                        self.oldest_ms.setdefault(event.partition, first_ms)
                self.done[event.partition] = event.until
            yield


def _count_batch(batch: memoryview, first: int, end: int) -> tuple[int, int]:
    """The number of records from `first` to `end`, and the timestamp of the first of them, or -1."""
    header = read_header(batch)
    if header.base_offset >= first and header.last_offset < end and header.delete_horizon_ms is None:
        return header.count, header.max_timestamp if header.has_log_append_time else header.base_timestamp
    try:
        timestamps = [record.timestamp for record in iter_records(batch) if first <= record.offset < end]
    except WireError:
        return header.count, -1
    return len(timestamps), timestamps[0] if timestamps else -1


def count_backlog(
    source: Cluster, spans: Spans, deadline: Deadline, max_bytes: int = MAX_COUNTED_BYTES
) -> dict[TopicPartition, MirrorBacklog]:
    """Offsets that were not read, for whatever reason, count as records. The metadata of the topics must be present."""
    limit = deadline.at_most(min(_MAX_COUNT_S, deadline.left_s / 2))
    reader = _BacklogReader(source, spans, limit.timeout_s)

    def check_limits() -> None:
        if limit.expired or reader.size_bytes >= max_bytes:
            raise Cancelled("reached the time or size limit for counting the records that the mirror has not copied")

    reader.on_turn = check_limits
    with suppress(LogctlError):  # the result marks the counts that are incomplete
        for _ in reader.count():
            pass
    unread = {partition: end - reader.done[partition] for partition, (_, end) in spans.items()}
    return {
        partition: MirrorBacklog(count + unread[partition], unread[partition] == 0, reader.oldest_ms.get(partition))
        for partition, count in reader.counts.items()
    }


def first_with_records(source: Cluster, spans: Spans, deadline: Deadline) -> TopicPartition | None:
    """A partition whose span has a committed record or cannot be read; None if there is no such partition."""
    reader = _BacklogReader(source, spans, deadline.left_s)
    for _ in reader.count():
        if deadline.expired or any(reader.counts.values()):
            break
    with_records = (partition for partition, count in reader.counts.items() if count)
    unread = (partition for partition, (_, end) in spans.items() if reader.done[partition] < end)
    return next(with_records, None) or next(unread, None)
