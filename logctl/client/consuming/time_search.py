"""Finds records by their timestamps: the first committed record at or after a time, and the newest record.

Theory of operation
-------------------
ListOffsets treats transaction markers and aborted records as records. A marker has the time at which it was written, so
among older records, as in a mirror's copy, the first marker answers every search for a time before it. The broker's
answer is never too late, and each search therefore starts there and reads on to the first committed record that fits.

Timestamps need not ascend, so no batch can be left out. Only the headers are read, except in the batch that has the
record. The first Fetch is small, and settles every partition whose broker named a committed record. After that the
fetches grow, and all partitions are searched at once. A search has no time limit while it makes progress.

A record of an open transaction may still be committed. It counts as a record, unless the caller reads only up to the
last stable offset.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.client.admin.partition_offsets import OffsetAndTimestamp, OffsetsAndTimestamps, spots_at
from logctl.client.consuming.aborted import batches_read
from logctl.client.consuming.fetch_session import FetchCursor, FetchOptions
from logctl.client.consuming.span_reader import PartitionUnreadable, SpanReader, WalkedBatch, header_of
from logctl.client.deadline import Deadline
from logctl.client.positions import Position, PositionKind, Range, TopicPartition, list_offsets
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, Cancelled, LogctlError
from logctl.wire.errors import WireError
from logctl.wire.records import BatchHeader, iter_records, lacks_max_timestamp
from logctl.wire.special_timestamps import MAX_TIMESTAMP

if TYPE_CHECKING:
    from logctl.wire.messages.fetch import PartitionData

NO_RECORD: Final = OffsetAndTimestamp(-1, -1, -1)

_FIRST_BYTES: Final = 64 << 10
_MAX_PARTITION_BYTES: Final = 4 << 20
_FETCH: Final = FetchOptions(32 << 20, _FIRST_BYTES, max_wait_ms=100)
_GROWTH: Final = 8
_LAST_OFFSETS: Final = 8
_TOPICS_NAMED: Final = 3

Spans = Mapping[TopicPartition, tuple[int, int | None]]
"""The first offset and the end; None is the present end of the log."""
Visitor = Callable[[TopicPartition, int, memoryview, BatchHeader], bool]
"""Gets a partition, the read position, and a batch that is neither a marker nor aborted. True ends that partition."""


def resolve(
    cluster: Cluster, position: Position, held: Mapping[TopicPartition, Range], committed: bool, deadline: Deadline
) -> dict[TopicPartition, int]:
    """Return the offset at which a reader finds `position` in each partition of `held`. A time is searched from the
    first offset of `held` on. Other offsets before the first or behind the end are returned unchanged; the caller
    handles them. BEFORE_END counts offsets here; a consumer counts records."""
    if position.kind is PositionKind.TIME:
        answers = list_offsets(cluster, dict.fromkeys(held, position.value), committed, deadline)
        floors = {partition: span.first for partition, span in held.items()}
        offsets = _first_records(cluster, answers, floors, position.value, committed, deadline).offsets(answers)
        return {partition: held[partition].end if offset < 0 else offset for partition, offset in offsets.items()}
    choose: dict[PositionKind, Callable[[Range], int]] = {
        PositionKind.BEGINNING: lambda span: span.first,
        PositionKind.END: lambda span: span.end,
        PositionKind.OFFSET: lambda span: position.value,
        PositionKind.BEFORE_END: lambda span: max(span.first, span.end - position.value),
    }
    return {partition: choose[position.kind](span) for partition, span in held.items()}


def offsets_at_time(
    cluster: Cluster, partitions: Iterable[TopicPartition], time_ms: int, deadline: Deadline
) -> dict[TopicPartition, int]:
    """Return the offset of the first record at or after the time in each partition, or -1. Without the Read right the
    broker's answer is returned with a warning. Raises the error of a partition that cannot be searched."""
    answers = list_offsets(cluster, dict.fromkeys(partitions, time_ms), False, deadline)
    corrections = _first_records(cluster, answers, {}, time_ms, False, deadline)
    corrections.warn_unchecked(cluster, "can be too early")
    return corrections.offsets(answers)


def records_at_time(
    cluster: Cluster, partitions: Iterable[TopicPartition], time_ms: int, deadline: Deadline
) -> OffsetsAndTimestamps:
    """As `offsets_at_time`, with the records' timestamps, and with the errors by partition."""
    answers = spots_at(cluster, partitions, time_ms, False, deadline)
    offsets = {partition: answer.offset for partition, answer in answers.found.items()}
    corrections = _first_records(cluster, offsets, {}, time_ms, False, deadline)
    corrections.warn_unchecked(cluster, "can be too early")
    return corrections.applied_to(answers)


def newest_records(
    cluster: Cluster, held: Mapping[TopicPartition, Range], deadline: Deadline, *, is_exhaustive: bool
) -> OffsetsAndTimestamps:
    """Return the first record with the largest timestamp of each partition. Where the broker names a marker or an
    aborted record, or no record because the newest is above the high watermark, the last records are compared, and with
    `is_exhaustive` all that can be newer than those. Without `is_exhaustive`, a partition that cannot be read keeps the
    broker's answer."""
    answers = spots_at(cluster, held, MAX_TIMESTAMP, False, deadline)
    corrections = _Corrections({}, {})
    newest = corrections.records

    def confirm(partition: TopicPartition, position: int, batch: memoryview, header: BatchHeader) -> bool:
        del newest[partition]
        return True

    def compare(partition: TopicPartition, position: int, batch: memoryview, header: BatchHeader) -> bool:
        if _reaches(header, newest[partition].timestamp_ms + 1):
            record = max(
                (record for record in iter_records(batch) if record.offset >= held[partition].first),
                key=lambda record: record.timestamp,
                default=None,
            )
            if record is not None and record.timestamp > newest[partition].timestamp_ms:
                newest[partition] = OffsetAndTimestamp(record.offset, record.timestamp, header.leader_epoch)
        return False

    def scan(spans: Spans, visit: Visitor) -> None:
        newest.update(dict.fromkeys(spans, NO_RECORD))
        corrections.errors.update(_scan(cluster, spans, visit, False, deadline))
        corrections.drop_failed()

    named = {partition: answer.offset for partition, answer in answers.found.items() if answer.offset >= 0}
    trimmed = {partition for partition, offset in named.items() if offset < held[partition].first}
    newest.update(dict.fromkeys(trimmed, NO_RECORD))
    scan({partition: (named[partition], named[partition] + 1) for partition in named.keys() - trimmed}, confirm)
    ends, window = {partition: held[partition].end for partition in newest}, _LAST_OFFSETS
    while lacking := [key for key, record in newest.items() if record == NO_RECORD and ends[key] > held[key].first]:
        spans = {
            partition: (max(held[partition].first, ends[partition] - window), ends[partition]) for partition in lacking
        }
        scan(spans, compare)
        ends, window = ends | {partition: span[0] for partition, span in spans.items()}, window * _GROWTH
    # Only the last offsets, because a broker gives the same answer if no record has a timestamp.
    unnamed = {key: held[key] for key in answers.found.keys() - named.keys() if held[key].first < held[key].end}
    scan({key: (max(first, end - _LAST_OFFSETS), end) for key, (first, end) in unnamed.items()}, compare)
    if is_exhaustive:
        times_ms = {partition: record.timestamp_ms for partition, record in newest.items() if record != NO_RECORD}
        starts = list_offsets(cluster, times_ms, False, deadline) if times_ms else {}
        scan({partition: (start, held[partition].end) for partition, start in starts.items() if start >= 0}, compare)
        corrections.warn_unchecked(cluster, "can be that of a marker")
    else:
        corrections.errors.clear()
    return corrections.applied_to(answers)


class _Corrections(NamedTuple):
    """`records`: where the broker's answer is not the record. `errors`: why partitions could not be searched."""

    records: dict[TopicPartition, OffsetAndTimestamp]
    errors: dict[TopicPartition, LogctlError]

    def drop_failed(self) -> None:
        for partition in self.errors:
            self.records.pop(partition, None)

    @property
    def failures(self) -> dict[TopicPartition, LogctlError]:
        """The errors other than a missing Read right, which leaves the broker's answer standing."""
        return {partition: error for partition, error in self.errors.items() if not isinstance(error, AccessDenied)}

    def offsets(self, answers: Mapping[TopicPartition, int]) -> dict[TopicPartition, int]:
        """Return the corrected offsets. Raises the first failure."""
        for error in self.failures.values():
            raise error
        return {**answers, **{partition: record.offset for partition, record in self.records.items()}}

    def applied_to(self, answers: OffsetsAndTimestamps) -> OffsetsAndTimestamps:
        failures = answers.failures | self.failures
        records = answers.found | self.records
        return OffsetsAndTimestamps({key: record for key, record in records.items() if key not in failures}, failures)

    def warn_unchecked(self, cluster: Cluster, effect: str) -> None:
        if topics := sorted({topic for topic, _ in self.errors.keys() - self.failures.keys()}):
            more = f" and {len(topics) - _TOPICS_NAMED:,} more" if len(topics) > _TOPICS_NAMED else ""
            names = f"topic{'s' * (len(topics) > 1)} {', '.join(topics[:_TOPICS_NAMED])}{more}"
            cluster.warn_operator(
                f"without Read on {names}, the broker's offset for the time was not checked: "
                f"in a topic with transactions, such as a mirror's copy, the offset {effect}"
            )


def _first_records(
    cluster: Cluster,
    answers: Mapping[TopicPartition, int],
    floors: Mapping[TopicPartition, int],
    time_ms: int,
    committed: bool,
    deadline: Deadline,
) -> _Corrections:
    """Go on from the brokers' `answers`, or from the `floors` where those are later, to the first records that fit."""
    spans = {key: (max(offset, floors.get(key, 0)), None) for key, offset in answers.items() if offset >= 0}
    records = dict.fromkeys(spans, NO_RECORD)

    def visit(partition: TopicPartition, position: int, batch: memoryview, header: BatchHeader) -> bool:
        if header.count and header.base_offset <= position == answers[partition]:
            del records[partition]
            return True
        for record in iter_records(batch) if _reaches(header, time_ms) else ():
            if record.offset >= position and record.timestamp >= time_ms:
                records[partition] = OffsetAndTimestamp(record.offset, record.timestamp, header.leader_epoch)
                return True
        return False

    corrections = _Corrections(records, _scan(cluster, spans, visit, committed, deadline))
    corrections.drop_failed()
    return corrections


def _reaches(header: BatchHeader, time_ms: int) -> bool:
    """Whether the batch can have a record at or after the time."""
    return header.max_timestamp >= time_ms or lacks_max_timestamp(
        header.attributes, header.base_timestamp, header.max_timestamp
    )


def _scan(
    cluster: Cluster, spans: Spans, visit: Visitor, committed: bool, deadline: Deadline
) -> dict[TopicPartition, LogctlError]:
    """Visit the batches of the spans, and return the errors. The time taken does not count against the deadline."""
    errors: dict[TopicPartition, LogctlError] = {}
    began_s = deadline.elapsed_s
    for is_stable in (True,) if committed else (True, False):
        if not spans:
            break
        scanner = _BatchScanner(cluster, visit, is_stable, deadline)
        scanner.add(spans)
        errors |= scanner.run()
        spans = {partition: span for partition, span in scanner.unstable.items() if partition not in errors}
    deadline.extend(deadline.elapsed_s - began_s)
    return errors


class _BatchScanner(SpanReader):
    """Shows batches to a visitor as they arrive, so that a partition which the visitor ends is not fetched again.

    `unstable`: the parts of the spans from the last stable offset on, which a committed scan cannot read."""

    def __init__(self, cluster: Cluster, visit: Visitor, committed: bool, deadline: Deadline) -> None:
        super().__init__(cluster, _FETCH._replace(committed=committed), deadline.timeout_s, skips_unreadable=True)
        self.unstable: dict[TopicPartition, tuple[int, int | None]] = {}
        self._visit, self._deadline = visit, deadline
        self._begun: set[TopicPartition] = set()
        self._read_bytes = 0

    def run(self) -> dict[TopicPartition, LogctlError]:
        """Scan all partitions, and return their errors. Raises Cancelled."""
        with self._cluster.progress() as show:
            self.on_turn = lambda: self._report(show)
            return {event.place: event.error for event in self.events() if isinstance(event, PartitionUnreadable)}

    def _report(self, show: Callable[[str], None]) -> None:
        if self._deadline.cancelled:
            raise Cancelled("the search by time was stopped")
        if self._read_bytes:
            left = sum(max(0, (cursor.stop or 0) - cursor.offset) for cursor in self._cursors.values())
            show(f"searching by time: {self._read_bytes >> 20:,} MiB read, at most {left:,} records left")

    def _walk(self, cursor: FetchCursor, answer: PartitionData) -> tuple[list[memoryview], list[WalkedBatch]]:
        if cursor.partition not in self._begun:
            self._begin(cursor, answer.high_watermark)
        self._read_bytes += len(answer.records or b"")
        cursor.max_bytes = min(_MAX_PARTITION_BYTES, (cursor.max_bytes or _FIRST_BYTES) * _GROWTH)
        partition, stop = cursor.partition, cursor.stop or 0
        try:
            for batch, header, is_read in batches_read(answer, header_of):
                if cursor.finished or header.base_offset >= stop:
                    cursor.stop = cursor.offset
                    break
                if header.last_offset < cursor.offset:
                    continue
                if is_read and self._visit(partition, cursor.offset, batch, header):
                    self.unstable.pop(partition, None)
                    cursor.stop = cursor.offset
                    break
                cursor.offset, cursor.epoch = header.last_offset + 1, header.leader_epoch
        except WireError as error:
            raise self._unreadable(partition, cursor.offset, error) from error
        return [], []

    def _begin(self, cursor: FetchCursor, high_watermark: int) -> None:
        """Fix the cursor's end by the first response, so that a scan does not follow a growing log."""
        self._begun.add(cursor.partition)
        end = high_watermark if cursor.stop is None else min(cursor.stop, high_watermark)
        readable = self.end_offsets[cursor.partition]
        cursor.stop = min(end, readable) if readable >= 0 else end
        if (rest := max(cursor.offset, cursor.stop)) < end:
            self.unstable[cursor.partition] = rest, end
