"""The segments of a log in order, and lookups in them.

Theory of operation. An offset is found in three steps: the segment whose base does not exceed it, the index entry that
does not lie behind it, then batch headers from there, a few kilobytes at most; unless the next index entry is the batch
itself, as for a consumer that reads on. Consumers fetch from the offset behind their last batch, and most of them at
the end of the log: the ends of reads and writes are kept in two small generations of hints, so neither needs the disk.

Only headers are read into Python: `read` returns a file, a position and a length.
"""

from __future__ import annotations

import math
from bisect import bisect_right
from collections.abc import Sequence
from typing import Final, NamedTuple

from logctl.engine.log.disk import File
from logctl.engine.log.epochs import EpochRange
from logctl.engine.log.scan import Scanner
from logctl.engine.log.segment import Segment
from logctl.engine.log.transaction_index import AbortedTransaction
from logctl.wire import records
from logctl.wire.errors import WireError

_HINTS: Final = 128
_HEADERS_CHUNK_BYTES: Final = 8192
_LENGTH_BYTES: Final = 12


class Slice(NamedTuple):
    """Whole batches (the last one may be cut off) in a file. Keeping it keeps the file open and readable."""

    file: File | None
    position: int
    length: int
    first_offset: int


class Stamp(NamedTuple):
    offset: int
    timestamp: int
    leader_epoch: int


class LogSegments:
    """At least one segment, the last of which is written to."""

    __slots__ = ("_hints", "_notes", "_older_hints", "bases", "checked_from", "had_abort_index", "segments")

    def __init__(self, segments: list[Segment], notes: list[str]) -> None:
        self.segments = segments
        self.bases = [segment.base for segment in segments]
        self.checked_from = 0
        """The aborted transactions whose marker is at this offset or behind it are in memory (`checks.py`)."""
        self.had_abort_index = False
        self._notes = notes
        self._hints: dict[int, tuple[Segment, int]] = {}
        self._older_hints: dict[int, tuple[Segment, int]] = {}

    @property
    def active(self) -> Segment:
        return self.segments[-1]

    def add(self, segment: Segment) -> None:
        self.segments.append(segment)
        self.bases.append(segment.base)

    def cut(self, count: int) -> list[Segment]:
        """Keep the first `count` segments; returns the others."""
        gone = self.segments[count:]
        del self.segments[count:], self.bases[count:]
        self.forget_hints()
        return gone

    def drop(self, count: int) -> list[Segment]:
        """Let go of the first `count` segments and return them."""
        gone = self.segments[:count]
        del self.segments[:count], self.bases[:count]
        self.forget_hints()
        return gone

    def replace(self, old: Sequence[Segment], new: Segment) -> None:
        """`new` takes the place of these neighbours."""
        at = self.segments.index(old[0])
        self.segments[at : at + len(old)] = [new]
        self.bases[at : at + len(old)] = [new.base]
        self.forget_hints()

    def hint(self, offset: int, segment: Segment, position: int) -> None:
        """The batch that begins with `offset` is (or will be) at this position."""
        if len(self._hints) >= _HINTS:
            self._older_hints = self._hints
            self._hints = {}
        self._hints[offset] = (segment, position)

    def hinted(self, offset: int) -> tuple[Segment, int] | None:
        """Return where the batch that begins with `offset` lies, if a recent write or read has ended there."""
        return self._hints.get(offset) or self._older_hints.get(offset)

    def forget_hints(self) -> None:
        self._hints.clear()
        self._older_hints.clear()

    def index_of(self, offset: int) -> int:
        """Which segment holds, or would hold, `offset`."""
        return max(bisect_right(self.bases, offset) - 1, 0)

    def locate(self, offset: int) -> tuple[Segment, int]:
        """Where the first batch whose last offset is not below `offset` lies, or would be appended.

        Raises DiskFault, and CorruptBatch when the file holds no batches where it should.
        """
        known = self._hints.get(offset) or self._older_hints.get(offset)
        if known is not None:
            return known
        at = self.index_of(offset)
        position = self._indexed(self.segments[at], offset)
        if position >= 0:
            return self.segments[at], position
        while True:
            segment = self.segments[at]
            position = self._walk(segment, self._begin(segment, offset), offset)
            if position < segment.size or at + 1 == len(self.segments):
                return segment, position
            at += 1

    def _indexed(self, segment: Segment, offset: int) -> int:
        """The batch that holds `offset` if the index has its position, else -1. Reads end on indexed batches, so
        consumers continue there."""
        position = segment.indexed_reaching(offset) if segment.size else -1
        if not 0 <= position < segment.size:
            return -1
        header = segment.file().pread(records.HEADER_BYTES, position)
        if len(header) < records.HEADER_BYTES:
            return -1
        fields = records.HEADER.unpack(header)
        return position if fields[3] == records.MAGIC and fields[0] <= offset <= fields[0] + fields[6] else -1

    def _begin(self, segment: Segment, offset: int) -> int:
        """A batch at or before `offset`; an index that points anywhere else is rebuilt."""
        if not segment.size:
            return 0
        position = segment.position_for(offset)
        if position == 0:
            return 0
        if segment.size <= position < segment.staged_size:  # the index has staged batches before the file has them
            return segment.size
        header = segment.file().pread(records.HEADER_BYTES, position) if position > 0 else b""
        if len(header) == records.HEADER_BYTES and position < segment.size:
            fields = records.read_header(header)
            if fields.magic == records.MAGIC and segment.base <= fields.base_offset <= offset:
                return position
        self._notes.append(f"{segment.path('.index')} did not match its segment and was rebuilt")
        segment.rebuild_index() if segment.growing is None else segment.reindex()
        return segment.position_for(offset)

    def _walk(self, segment: Segment, position: int, offset: int) -> int:
        size = segment.size
        if position >= size:
            return position
        file = segment.file()
        while position < size:
            chunk = file.pread(min(_HEADERS_CHUNK_BYTES, size - position), position)
            found, ahead = _first_reaching(chunk, offset)
            if found:
                return position + ahead
            if not ahead:
                raise records.CorruptBatch(f"{file.path} holds no record batch at position {position}")
            position += ahead
        return position

    # ---- reading ----

    def read(self, offset: int, max_bytes: int, up_to_offset: int, minimum_one_batch: bool) -> Slice:
        """Batches from the one that holds `offset` up to `up_to_offset` (both written), within one segment.

        Ends on a batch that the index knows, where one lies within `max_bytes`. With `minimum_one_batch` the first
        batch is returned however large it is; without, one that does not fit yields an empty slice.
        """
        if offset >= up_to_offset:
            return Slice(None, 0, 0, offset)
        segment, position = self.locate(offset)
        limit = segment.size
        while position >= limit and segment is not self.segments[-1]:
            segment = self.segments[self.index_of(segment.base) + 1]
            position, limit = 0, segment.size
        following = self._base_after(segment)
        if following is None or up_to_offset < following:
            end_segment, end = self.locate(up_to_offset)
            limit = end if end_segment is segment else limit
        if position >= limit or segment.base >= up_to_offset:  # compaction may have removed all below that offset
            return Slice(None, 0, 0, offset)
        file = segment.file()
        if not minimum_one_batch and not segment.open_files.may_hold(file):
            return Slice(None, 0, 0, offset)
        if limit - position > max_bytes:
            limit = self._fit(segment, file, position, max_bytes, limit, minimum_one_batch)
        if limit == segment.size and following is not None:
            self.hint(following, self.segments[self.index_of(following)], 0)
        return Slice(file, position, limit - position, offset)

    def recent_range(self, offset: int, end_offset: int) -> tuple[int, int]:
        """Return the position and the size of the batches between two offsets in the active segment, if recent writes
        have ended at both. Otherwise the size is not positive."""
        first, end = self._hints.get(offset), self._hints.get(end_offset)
        if first is None or end is None or not first[0] is end[0] is self.segments[-1]:
            return 0, 0
        return first[1], end[1] - first[1]

    def _base_after(self, segment: Segment) -> int | None:
        if segment is self.segments[-1]:
            return None
        return self.segments[self.index_of(segment.base) + 1].base

    def _fit(
        self, segment: Segment, file: File, position: int, max_bytes: int, limit: int, minimum_one_batch: bool
    ) -> int:
        boundary = segment.boundary_before(position + max_bytes)
        if boundary > position:
            return min(boundary, limit)
        prefix = file.pread(_LENGTH_BYTES, position)
        first = position + _LENGTH_BYTES + int.from_bytes(prefix[8:12], "big", signed=True)
        if first <= position + max_bytes:
            return min(position + max_bytes, limit)
        return min(first, limit) if minimum_one_batch else position

    def epoch_range_at(self, offset: int) -> EpochRange | None:
        """Of the batch that holds `offset`, or else of the next batch; None where no header can be read."""
        try:
            segment, position = self.locate(offset)
            if position >= segment.size:
                return None
            header = records.read_header(segment.file().pread(records.HEADER_BYTES, position))
        except WireError:
            return None
        return header.leader_epoch, header.base_offset, header.last_offset

    def end_at(self, segment: Segment, position: int) -> int:
        """The offset behind its last batch before `position`, as the file has it."""
        scanner = Scanner(segment.file(), 0, position, next_offset=segment.base, check=False)
        for _ in scanner.chunks():
            pass
        return scanner.next_offset

    # ---- transactions ----

    def aborted(self, from_offset: int, up_to_offset: int, length_bytes: int | None) -> list[AbortedTransaction]:
        """See `Log.aborted_transactions`."""
        found = []
        for segment in self.segments[self.index_of(from_offset) :]:
            for entry in segment.aborted.ended_from(from_offset) if segment.aborted is not None else ():
                if length_bytes is not None:  # only now, because most logs have no aborted transaction
                    up_to_offset, length_bytes = self._offset_behind(from_offset, length_bytes, up_to_offset), None
                if entry.first_offset < up_to_offset:
                    found.append(entry)
                if entry.last_stable_offset >= up_to_offset:
                    return found
        return found

    def forget_aborted_from(self, end_offset: int) -> None:
        """The log was truncated to this offset."""
        self.checked_from = min(self.checked_from, end_offset)
        if self.active.aborted is not None:
            self.active.aborted.cut(end_offset)

    def _offset_behind(self, offset: int, length_bytes: int, up_to_offset: int) -> int:
        """An offset above all records that a `read` of that length from `offset` has returned."""
        segment, position = self.locate(offset)
        if position >= segment.size:
            return up_to_offset
        end = position + length_bytes
        start = max(position, segment.boundary_before(end))
        for at, header in Scanner(segment.file(), start, segment.size, next_offset=segment.base, check=False):
            if at >= end:
                return min(header[0], up_to_offset)
        return min(self._base_after(segment) or up_to_offset, up_to_offset)

    # ---- timestamps ----

    def find_timestamp(self, timestamp: int, start_offset: int, up_to_offset: int) -> Stamp | None:
        """The first record from `start_offset` on, below `up_to_offset`, whose timestamp is not below `timestamp`."""
        for segment in self.segments[self.index_of(start_offset) :]:
            if segment.base >= up_to_offset:
                return None
            if segment.size and (begin := self._search_from(segment, timestamp)) is not None:
                found = self._find_in_segment(segment, max(begin, start_offset), timestamp, start_offset)
                if found is not None:
                    return found if found.offset < up_to_offset else None
        return None

    def _search_from(self, segment: Segment, timestamp: int) -> int | None:
        """An offset up to which the segment's timestamps are earlier; None if all are. Until the scrub has checked the
        time index, the batches must confirm the entry that is used."""
        largest, is_checked = segment.largest_timestamp(), segment.base >= self.checked_from
        if largest >= timestamp:
            begin = segment.offset_before_time(timestamp)
            is_confirmed = is_checked or begin == segment.base or self._timestamp_at(begin) < timestamp
            return begin if is_confirmed else segment.base
        if is_checked:
            return None
        last_indexed = segment.boundary_before(segment.size - 1)
        tail = Scanner(segment.file(), last_indexed, segment.size, next_offset=segment.base, check=False)
        is_confirmed = largest < 0 or self._timestamp_at(segment.max_timestamp_offset) == largest
        return None if is_confirmed and all(header[8] < timestamp for _, header in tail) else segment.base

    def _timestamp_at(self, offset: int) -> float:
        """The max timestamp of the batch with this offset; infinity if there is none."""
        segment, position = self.locate(max(offset, self.bases[0]))
        batches = Scanner(segment.file(), position, segment.size, next_offset=segment.base, check=False)
        return next((header[8] for _, header in batches), math.inf)

    def _find_in_segment(self, segment: Segment, begin: int, timestamp: int, start_offset: int) -> Stamp | None:
        position = self._begin(segment, begin)
        file = segment.file()
        for at, header in Scanner(file, position, segment.size, next_offset=segment.base, check=False):
            if header[8] >= timestamp and header[0] + header[6] >= start_offset:
                found = find_in_batch(file.pread(header[1] + _LENGTH_BYTES, at), timestamp, start_offset)
                if found is not None:
                    return found
        return None

    def latest_timestamp(self, written_end: int) -> Stamp | None:
        """The first record that carries the largest timestamp of all; None if no record carries one. For a batch that
        is only staged, and so not in the file, the offset is that of its last record."""
        best: Segment | None = None
        for segment in self.segments:
            largest = segment.largest_timestamp() if segment.staged_size else -1
            if largest >= 0 and (best is None or largest > best.max_timestamp):
                best = segment
        if best is None:
            return None
        if best.max_timestamp_offset >= written_end:
            return Stamp(best.max_timestamp_offset, best.max_timestamp, -1)
        position = self._walk(best, self._begin(best, best.max_timestamp_offset), best.max_timestamp_offset)
        header = records.read_header(best.file().pread(records.HEADER_BYTES, position))
        return find_in_batch(best.file().pread(header.length, position), header.max_timestamp, 0)


def _first_reaching(chunk: bytes, offset: int) -> tuple[bool, int]:
    """Over the batches in a chunk: (found, position of the batch that reaches `offset`) or (not, where to go on)."""
    unpack, last = records.HEADER.unpack_from, len(chunk) - records.HEADER_BYTES
    at = 0
    while at <= last:
        header = unpack(chunk, at)
        if header[3] != records.MAGIC or header[1] < records.HEADER_BYTES - _LENGTH_BYTES:
            return False, 0
        if header[0] + header[6] >= offset:
            return True, at
        at += header[1] + _LENGTH_BYTES
    return False, at


def find_in_batch(batch: bytes | memoryview, timestamp: int, start_offset: int) -> Stamp | None:
    """The first record from `start_offset` on whose timestamp is not below `timestamp`."""
    header = records.read_header(batch)
    try:
        for record in records.iter_records(batch):
            if record.timestamp >= timestamp and record.offset >= start_offset:
                return Stamp(record.offset, record.timestamp, header.leader_epoch)
    except WireError:
        # A batch that its producer filled with nonsense was accepted unread; its header still answers.
        return Stamp(max(header.base_offset, start_offset), header.max_timestamp, header.leader_epoch)
    return None
