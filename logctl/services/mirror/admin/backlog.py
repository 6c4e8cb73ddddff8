"""Counts the committed records that a mirror has not copied.

The difference of two offsets also counts transaction markers, aborted records and gaps left by compaction. So the
batches between the offsets are fetched, and the counts in their headers are added up, within a limit of bytes and time.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final, NamedTuple

from logctl.client.consumer import ConsumeOptions, Consumer, _Cursor, _Portion
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.errors import Cancelled, LogctlError
from logctl.wire.errors import WireError
from logctl.wire.messages.fetch import FetchRequest
from logctl.wire.records import iter_records, read_header

MAX_COUNTED_BYTES: Final = 16 << 20
_MAX_COUNT_S: Final = 3.0
_RESPONSE_BYTES: Final = 4 << 20
_PARTITION_BYTES: Final = 1100 << 10

Spans = Mapping[TopicPartition, tuple[int, int]]
"""By partition, the first offset and the end. The end must not be above the last stable offset."""


class MirrorBacklog(NamedTuple):
    """`records` is an upper limit unless `is_exact`. `oldest_ms`: the timestamp of the first record, if it was read."""

    records: int
    is_exact: bool
    oldest_ms: int | None = None


class _BacklogReader(Consumer):
    """A partition that cannot be read keeps its cursor where the error occurred."""

    def __init__(self, cluster: Cluster, spans: Spans, timeout_s: float) -> None:
        super().__init__(cluster, [topic for topic, _ in spans], ConsumeOptions(committed=True, timeout_s=timeout_s))
        self.is_member = True  # no other partition is read
        self._cursors = {partition: _Cursor(partition, *span) for partition, span in spans.items()}
        self.done = {partition: first for partition, (first, _) in spans.items()}
        self.counts = dict.fromkeys(spans, 0)
        self.oldest_ms: dict[TopicPartition, int] = {}
        self.size_bytes = 0

    def _request(self, partitions: list[TopicPartition]) -> FetchRequest:
        """Partitions without a record so far come first, so that each partition gets its oldest timestamp."""
        request = super()._request(sorted(partitions, key=self.counts.__getitem__))
        request.max_wait_ms, request.max_bytes = 0, _RESPONSE_BYTES
        for topic in request.topics:
            for entry in topic.partitions:
                entry.partition_max_bytes = _PARTITION_BYTES
        return request

    def _absorb_one(self, cursor: _Cursor, answer: Any) -> list[_Portion]:
        self.size_bytes += len(answer.records or b"")
        try:
            return super()._absorb_one(cursor, answer)
        except LogctlError:
            self._find_again(cursor)
            return []

    def _find_again(self, cursor: _Cursor) -> None:
        del self._cursors[cursor.partition]

    def _unpack(self, portion: _Portion) -> Iterator[Any]:
        partition, stop = portion.cursor.partition, portion.cursor.stop
        assert stop is not None
        for batch in portion.batches:
            count, first_ms = _count_batch(batch, portion.since, stop)
            self.counts[partition] += count
            if count and first_ms >= 0:
                self.oldest_ms.setdefault(partition, first_ms)
        self.done[partition] = min(stop, portion.until)
        yield partition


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
    try:
        for _ in reader.read():
            pass
    except LogctlError:
        pass  # the result marks the counts that are incomplete
    unread = {partition: end - reader.done[partition] for partition, (_, end) in spans.items()}
    return {
        partition: MirrorBacklog(count + unread[partition], unread[partition] == 0, reader.oldest_ms.get(partition))
        for partition, count in reader.counts.items()
    }


def first_with_records(source: Cluster, spans: Spans, deadline: Deadline) -> TopicPartition | None:
    """A partition whose span has a committed record or cannot be read; None if there is no such partition."""
    reader = _BacklogReader(source, spans, deadline.left_s)
    for _ in reader.read():
        if deadline.expired or any(reader.counts.values()):
            break
    with_records = (partition for partition, count in reader.counts.items() if count)
    unread = (partition for partition, (_, end) in spans.items() if reader.done[partition] < end)
    return next(with_records, None) or next(unread, None)
