"""One side of a comparison: the committed records of a partition in order, and the evidence of removed records."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, NamedTuple, Protocol

from logctl.client.consuming.read_errors import UnreadableBatch
from logctl.wire.errors import WireError
from logctl.wire.records import HEADER_BYTES, BatchHeader, Record, check_batch, unchecked_records

NO_MORE: Final = 1 << 63
"""The offset of a cursor that has passed its last record."""


class ComparedBatch(NamedTuple):
    """`is_data`: neither a marker nor aborted."""

    batch: memoryview
    header: BatchHeader
    is_data: bool


class LogStart(NamedTuple):
    """Retention has removed the records before this offset."""

    offset: int


class EmptyUntil(NamedTuple):
    """The log has no further batch before this offset, although it has reached the offset."""

    offset: int


LogEvent = ComparedBatch | LogStart | EmptyUntil


class ComparedLog(Protocol):
    def read(self, start: int, end: int | None) -> LogCursor:
        """The records from `start` up to `end`, exclusive; with None up to the present last stable offset."""


class LogCursor:
    """`offset` is that of the next record, or NO_MORE. `place` names the partition in errors.

    Raises UnreadableBatch for a damaged batch."""

    def __init__(self, events: Iterator[LogEvent], start: int, end: int, place: str) -> None:
        self.offset = NO_MORE
        self.first_offset = 0
        self._gaps_end = 0
        self._events = events
        self._start, self._end, self._place = start, end, place
        self._expected = start
        self._whole: ComparedBatch | None = None
        """The next batch, while no record of it is decoded."""
        self._decoded: Iterator[Record] = iter(())
        self._head: Record | None = None
        self._next_batch()

    def may_lack(self, offset: int) -> bool:
        """Whether retention or compaction can have removed this offset, which lies before the cursor's."""
        return offset < self.first_offset or offset < self._gaps_end

    def take(self) -> Record:
        if self._whole is not None:
            self._decoded, self._whole = self._decode(self._whole), None
            self._head = next(self._decoded)
        record = self._head
        assert record is not None
        self._head = head = next(self._decoded, None)
        if head is None:
            self._next_batch()
        else:
            self.offset = head.offset
        return record

    def records(self) -> Iterator[Record]:
        while self.offset != NO_MORE:
            yield self.take()

    def skip_to(self, offset: int) -> int:
        """Pass the records before the offset, and count them."""
        count = 0
        while self.offset < offset:
            if self._whole is not None and self._whole.header.last_offset < offset:
                count += self._whole.header.count
                self._next_batch()
            else:
                self.take()
                count += 1
        return count

    def skip_equal_batch(self, other: LogCursor, most_records: int) -> int:
        """If both cursors are at batches whose records are the same bytes, pass both and return the record count."""
        if self._whole is None or other._whole is None:
            return 0
        (batch, header, _), (other_batch, other_header, _) = self._whole, other._whole
        if header.count > most_records or _reading_rules(header) != _reading_rules(other_header):
            return 0
        if bytes(batch[HEADER_BYTES:]) != bytes(other_batch[HEADER_BYTES:]):
            return 0
        self._next_batch()
        other._next_batch()
        return header.count

    def _next_batch(self) -> None:
        self._whole, self._head, self.offset = None, None, NO_MORE
        for event in self._events:
            if isinstance(event, LogStart):
                self.first_offset = event.offset
                self._expected = max(self._expected, event.offset)
            elif isinstance(event, EmptyUntil):
                self._note_gap_before(event.offset)
            elif self._enter(event):
                return

    def _note_gap_before(self, offset: int) -> None:
        if offset > self._expected:
            self._gaps_end = self._expected = offset

    def _enter(self, stored: ComparedBatch) -> bool:
        """Returns whether the batch has a record for this cursor."""
        header = stored.header
        is_dense = header.count == header.last_offset_delta + 1
        self._note_gap_before(header.base_offset if is_dense else header.last_offset + 1)
        self._expected = max(self._expected, header.last_offset + 1)
        if not stored.is_data or header.base_offset >= self._end:
            return False
        try:
            check_batch(stored.batch)
        except WireError as error:
            raise self._damaged(header, error) from error
        if is_dense and max(self._start, self.first_offset) <= header.base_offset <= header.last_offset < self._end:
            self._whole, self.offset = stored, header.base_offset
            return True
        self._decoded = self._decode(stored)
        self._head = next(self._decoded, None)
        if self._head is not None:
            self.offset = self._head.offset
        return self._head is not None

    def _decode(self, stored: ComparedBatch) -> Iterator[Record]:
        start, end = max(self._start, self.first_offset), self._end
        lowest = stored.header.base_offset
        try:
            for record in unchecked_records(stored.batch, stored.header):
                if not lowest <= record.offset <= stored.header.last_offset:
                    raise self._damaged(stored.header, "record offsets are out of order or outside the batch's range")
                lowest = record.offset + 1
                if start <= record.offset < end:
                    yield record
        except WireError as error:
            raise self._damaged(stored.header, error) from error

    def _damaged(self, header: BatchHeader, reason: object) -> UnreadableBatch:
        return UnreadableBatch(
            f"{self._place}, offset {header.base_offset}: the batch cannot be read: {reason}",
            "list the damaged batches with `record verify` on the cluster that holds them",
        )


def _reading_rules(header: BatchHeader) -> tuple[int, int, int, int, int | None]:
    """The fields of a header that decide which records the bytes behind it stand for."""
    append_time = header.max_timestamp if header.has_log_append_time else None
    return header.length, header.count, header.compression, header.base_timestamp, append_time
