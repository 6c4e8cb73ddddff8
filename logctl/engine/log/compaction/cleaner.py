"""One round of cleaning a log: of each key only the newest record stays, and tombstones go when their time has come.

Theory of operation
-------------------
A round has a *dirty* part, from the first offset that was not cleaned before to a bound that the caller has chosen, and
a clean part in front of it. Three steps:

1. The last offset of every key in the dirty part is noted (`offset_map.py`). When the map is full the round covers what
   was read by then, and another one goes on from there.
2. Neighbouring segments are put into groups that fit into one segment (`group_segments`).
3. Each group is read again and written to one new segment, with what stays (`_Filter`). In the dirty part the offset
   alone decides that, and batches of which nothing stays are not unpacked. The new files end in `.cleaned` and are
   flushed. `advance` then answers the group: its owner puts the new segment in place of the old ones
   (`SegmentRetention.replace_segments`), and calls `advance` again.

What stays, as in Apache Kafka's cleaner: records that no later one with the same key replaces; tombstones and markers
of transactions whose delete horizon has not passed; the last batch of each active producer and of the round, if need be
without records. Unlike there, tombstones and markers also stay while a replica lacks them.
What lies behind the noted part is copied as it is. Batches that lose nothing are copied as bytes.

Everything here may run in another process than the log's: segments that are sealed do not change, and nothing of the
log in memory is touched. Each call of `advance` reads some MiB, whose batches are worked on together.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Generator, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

import numpy as np

from logctl.engine.log import transaction_index
from logctl.engine.log.compaction import batch_filter
from logctl.engine.log.compaction.batch_filter import Buffer, FoundBatch, read_together
from logctl.engine.log.compaction.offset_map import FURTHEST, OffsetMap, hash_keys
from logctl.engine.log.compaction.plan import CleanedGroup, CleaningPlan, CleaningStats, DamagedSegment, SegmentRange
from logctl.engine.log.compaction.transactions import CleanedTransactions
from logctl.engine.log.disk import CLEANED, Disk, File
from logctl.engine.log.scan import MAX_RELATIVE_OFFSET, Header, Scanner, segment_offsets
from logctl.engine.log.scrub import Suspicion
from logctl.engine.log.segment import Segment
from logctl.wire import records
from logctl.wire.errors import INVALID_CONFIG, WireError
from logctl.wire.record_columns import Columns, Flags, Numbers
from logctl.wire.records import LENGTH_PREFIX_BYTES, BatchHeader

_WRITTEN_AT_ONCE_BYTES: Final = 1 << 20
_READ_TOGETHER_BYTES: Final = 4 << 20
_LAST_HORIZON_MS: Final = 1 << 62
"""Never reached. Timestamps are stored relative to the horizon, and that difference must fit into 64 bits too."""
_OF_TRANSACTIONS: Final = records.TRANSACTIONAL | records.CONTROL
"""Attributes of batches that take more than a look at their records. Most have none of them, and are recognised
by that alone: properties and calls for each batch would take a quarter of a round."""
_new_tuple: Final = tuple.__new__
"""Makes a named tuple in a third of the time that its constructor takes."""


@dataclass(slots=True)
class _Writer:
    """The new segment of a group, whose index grows with it."""

    disk: Disk
    segment: Segment
    file: File
    waiting: list[Buffer] = field(default_factory=list)
    waiting_bytes: int = 0

    def add(self, batch: Buffer) -> None:
        header = records.HEADER.unpack_from(batch)
        last_offset, max_timestamp = header[0] + header[6], header[8]
        segment = self.segment
        position = segment.size + self.waiting_bytes
        if not position:
            segment.first_timestamp = max_timestamp
        segment.note(last_offset, position, len(batch), max_timestamp)
        if records.lacks_max_timestamp(header[5], header[7], max_timestamp):
            segment.note_unstamped()
        self.waiting.append(batch)
        self.waiting_bytes += len(batch)

    def write(self, at_least: int = 0) -> int:
        """Write what is waiting, if it is so much; how much was written. Raises DiskFault."""
        if self.waiting_bytes < at_least:
            return 0
        written, self.waiting_bytes = self.waiting_bytes, 0
        if self.waiting:
            self.file.pwritev(self.waiting, self.segment.size)
            self.waiting = []
            self.segment.size += written
            self.segment.staged_size = self.segment.size
        return written


class Cleaning:
    """A round in this process (`plan.Round`)."""

    def __init__(self, plan: CleaningPlan) -> None:
        self.plan = plan
        self.stats = CleaningStats()
        self.end_offset = plan.first_dirty_offset
        self._written: list[str] = []
        self._steps: Generator[int | CleanedGroup] = self._run()

    def advance(self) -> int | CleanedGroup | None:
        return next(self._steps, None)

    def abandon(self) -> None:
        self._steps.close()
        for path in self._written:
            self.plan.disk.remove(path)
        self._written = []

    def _run(self) -> Generator[int | CleanedGroup]:
        plan = self.plan
        keys = OffsetMap(plan.dirty_records, plan.dedupe_buffer_bytes, plan.load_factor)
        keys.latest = plan.first_dirty_offset - 1
        yield from self._note_keys(keys)
        self.end_offset = keys.latest + 1
        within = [one for one in plan.segments if one.base < self.end_offset]
        what_stays = _Filter(plan, keys, CleanedTransactions(plan.aborted))
        index_bytes = _index_sizes(plan.disk, within)
        for group in group_segments(within, plan.segment_bytes, plan.segment_index_bytes, index_bytes):
            yield from self._clean(group, what_stays)
            plan.disk.sync_dir(plan.directory)

    def _note_keys(self, keys: OffsetMap) -> Iterator[int]:
        """Read the dirty part up to its end, or until the map is full."""
        first, transactions = self.plan.first_dirty_offset, CleanedTransactions(self.plan.aborted)
        for segment in self.plan.segments:
            if segment.end_offset <= first:
                continue
            for found in self._read(segment):
                with_keys = []
                for one in found:
                    header = one.header
                    if header.base_offset < first and header.last_offset < first:
                        continue
                    if not header.attributes & _OF_TRANSACTIONS:
                        if header.count:
                            with_keys.append(one)
                    elif header.is_control:
                        transactions.ends_nothing(header, one.data)
                    elif header.count and not transactions.is_aborted(header):
                        with_keys.append(one)
                if with_keys and not _note(keys, with_keys, first):
                    return
                yield sum(one.header.length for one in found)
            keys.latest = segment.end_offset - 1

    def _read(self, segment: SegmentRange) -> Iterator[list[FoundBatch]]:
        """The batches of a segment, checked, many at a time. Raises DiskFault, and WireError for damage."""
        file = self.plan.disk.open(segment.path)
        try:
            scanner = Scanner(file, 0, segment.size, next_offset=segment.base, offsets=segment_offsets(segment.base))
            wanted = _READ_TOGETHER_BYTES
            while scanner.position < segment.size and not scanner.damage:
                start = scanner.position
                data = memoryview(file.pread(min(wanted, segment.size - start), start))
                found = [
                    _found_batch(data, position - start, header) for position, header in scanner.batches_in(data, start)
                ]
                if found:
                    yield found
                elif len(data) < min(wanted, segment.size - start):
                    scanner.damage = "a record batch is cut off"
                else:
                    wanted *= 2  # a batch that is larger
            if scanner.damage:
                suspicion = Suspicion(segment.base, scanner.position, scanner.next_offset)
                raise DamagedSegment(scanner.damage, segment.path, suspicion)
        finally:
            file.close()

    def _clean(self, group: Sequence[SegmentRange], what_stays: _Filter) -> Iterator[int | CleanedGroup]:
        writer = self._begin(group[0].segment)
        for segment in group:
            for found in self._read(segment):
                for batch in what_stays.apply(found):
                    writer.add(batch)
                yield sum(one.header.length for one in found) + writer.write(_WRITTEN_AT_ONCE_BYTES)
        yield writer.write()
        self._finish(writer, what_stays.transactions.take_kept())
        self.stats.before_bytes += sum(segment.size for segment in group)
        self.stats.after_bytes += writer.segment.size
        yield CleanedGroup([one.segment for one in group], writer.segment)
        self._written = []

    def _begin(self, first: Segment) -> _Writer:
        """A new segment that begins where the first one of its group does."""
        segment = first.successor(self.plan.interval_bytes)
        self._written = [segment.path(suffix) + CLEANED for suffix in (".log", ".index", ".timeindex", ".txnindex")]
        for path in self._written:
            self.plan.disk.remove(path)
        return _Writer(self.plan.disk, segment, self.plan.disk.open(self._written[0], create=True))

    def _finish(self, writer: _Writer, aborted: list[transaction_index.AbortedTransaction]) -> None:
        """Everything of the new segment is durable then, but the names of its files."""
        disk, segment = self.plan.disk, writer.segment
        writer.file.sync()
        writer.file.close()
        _, index_path, time_path, transactions_path = self._written
        segment.seal_as(index_path, time_path)
        if aborted:
            transaction_index.rewrite(disk, transactions_path, aborted)
            segment.add_aborted(aborted)


class _Filter:
    """Decides about each batch of a round, in the order of the log."""

    def __init__(self, plan: CleaningPlan, keys: OffsetMap, transactions: CleanedTransactions) -> None:
        self.transactions = transactions
        self._plan = plan
        self._keys = keys
        self._newest = keys.newest()
        self._newest_bytes = memoryview(b"") if self._newest is None else self._newest.data

    def apply(self, found: Sequence[FoundBatch]) -> list[Buffer]:
        """What stays of some batches. Raises WireError."""
        stays: list[Buffer | None] = []
        undecided: list[int] = []
        latest = self._keys.latest
        for number, (header, data) in enumerate(found):
            if not header.attributes & _OF_TRANSACTIONS and header.base_offset + header.last_offset_delta <= latest:
                stays.append(None)
                if header.count and self._may_hold_newest(header):
                    undecided.append(number)
                continue
            may_go = self._belongs_to_nothing(header, data)
            if header.last_offset > latest:
                stays.append(data)
                continue
            stays.append(None)
            if not header.count or (may_go and (not header.is_control or self._horizon_has_passed(header))):
                continue
            if header.is_control and (not may_go or header.attributes & records.DELETE_HORIZON):
                stays[number] = data
            else:
                undecided.append(number)
        for number, left in zip(undecided, self._by_record([found[at] for at in undecided]), strict=True):
            stays[number] = left
        for number, (header, data) in enumerate(found):
            if stays[number] is None and self._must_be_known(header):
                stays[number] = data if not header.count else batch_filter.without_records(header)
        return [data for data in stays if data is not None]

    def _may_hold_newest(self, header: BatchHeader) -> bool:
        """False when later records replace every one of the batch: it need not be unpacked."""
        begin = header.base_offset - self._keys.first
        if self._newest is None or begin < 0:
            return True
        return 1 in self._newest_bytes[begin : begin + header.last_offset_delta + 1].tobytes()

    def _are_newest(self, columns: Columns, offsets: Numbers) -> Flags:
        """Of which records the key has no later one."""
        if self._newest is not None and offsets[0] >= self._keys.first:
            return self._newest[offsets - self._keys.first]
        return (columns.key_length >= 0) & (offsets >= self._keys.get(hash_keys(columns)))

    def _belongs_to_nothing(self, header: BatchHeader, batch: memoryview) -> bool:
        """Data of an aborted transaction, or the marker of one without batches."""
        if header.is_control:
            return self.transactions.ends_nothing(header, batch)
        return self.transactions.is_aborted(header)

    def _by_record(self, found: Sequence[FoundBatch]) -> Iterator[Buffer | None]:
        """What stays of batches of data, and of markers that decide nothing any more: these get a delete horizon."""
        horizon_ms = min(self._plan.now_ms + self._plan.delete_retention_ms, _LAST_HORIZON_MS)
        for batches, columns in read_together(found):
            headers = [header for header, _ in batches]
            offsets = columns.of_batches([header.base_offset for header in headers]) + columns.delta
            kept = self._are_newest(columns, offsets)
            attributes = columns.of_batches([header.attributes for header in headers])
            if (attributes & records.DELETE_HORIZON).any():
                tombstones_go = columns.of_batches([self._horizon_has_passed(header) for header in headers]) != 0
                kept &= columns.has_value | ~tombstones_go
            kept |= (attributes & records.CONTROL) != 0
            yield from batch_filter.filtered(batches, columns, kept, horizon_ms)

    def _horizon_has_passed(self, header: BatchHeader) -> bool:
        """Whether the tombstones of a batch, or its marker, may go."""
        has_passed = bool(header.attributes & records.DELETE_HORIZON) and header.base_timestamp <= self._plan.now_ms
        return has_passed and header.last_offset < self._plan.replicated_offset

    def _must_be_known(self, header: BatchHeader) -> bool:
        """Whether a batch without records stays: as a producer's last one, or as the end of what is cleaned."""
        if header.last_offset + 1 == self._plan.end_offset:
            return True
        producer = self._plan.producers.get(header.producer_id)
        if producer is None or header.producer_id < 0:
            return False
        if producer.last_offset >= 0:
            return producer.last_offset == header.last_offset
        return header.is_control and producer.epoch == header.producer_epoch


def group_segments(
    segments: Sequence[SegmentRange], segment_bytes: int, index_bytes: int, indexes: Mapping[int, int] | None = None
) -> list[list[SegmentRange]]:
    """Neighbouring segments that fit into one, by what they hold before they are cleaned. `indexes`: the size of the
    larger index by the segment's base."""
    known = indexes or {}
    groups: list[list[SegmentRange]] = []
    size = index_size = 0
    for segment in segments:
        size += segment.size
        index_size += known.get(segment.base, 0)
        fits = size <= segment_bytes and index_size <= index_bytes
        if not groups or not fits or segment.end_offset - 1 - groups[-1][0].base > MAX_RELATIVE_OFFSET:
            groups.append([])
            size, index_size = segment.size, known.get(segment.base, 0)
        groups[-1].append(segment)
    return groups


def _index_sizes(disk: Disk, segments: Sequence[SegmentRange]) -> dict[int, int]:
    found = {}
    for one in segments:
        paths = [path for path in one.segment.index_paths() if disk.exists(path)]
        found[one.base] = max(map(disk.file_size, paths), default=0)
    return found


def _found_batch(data: memoryview, at: int, header: Header) -> FoundBatch:
    length = header[1] + LENGTH_PREFIX_BYTES
    fields = _new_tuple(BatchHeader, (header[0], length, *header[2:]))
    return _new_tuple(FoundBatch, (fields, data[at : at + length]))


def _note(keys: OffsetMap, found: Sequence[FoundBatch], first: int) -> bool:
    """Note the keys of these batches from offset `first` on; False when the map is full before their end."""
    for batches, columns in read_together(found):
        hashes = hash_keys(columns)
        offsets = columns.of_batches([header.base_offset for header, _ in batches]) + columns.delta
        has_key = (columns.key_length >= 0) & (offsets >= first)
        bounds = [*columns.first_rows.tolist(), len(offsets)]
        ends = [header.last_offset for header, _ in batches]
        done = 0
        while done < len(batches):
            begin = keys.first if keys.count else batches[done].header.base_offset
            fitting = bisect_right(bounds, bounds[done] + keys.limit - keys.count) - 1
            fitting = min(fitting, bisect_right(ends, begin + FURTHEST))
            if fitting <= done:
                _check_progress(keys, batches[done].header, first)
                return False
            rows: slice | Numbers = slice(bounds[done], bounds[fitting])
            if not has_key[rows].all():
                rows = bounds[done] + np.flatnonzero(has_key[rows])
            keys.put(hashes.at(rows), offsets[rows])
            keys.latest = batches[fitting - 1].header.last_offset
            done = fitting
    return True


def _check_progress(keys: OffsetMap, header: BatchHeader, first: int) -> None:
    """The map is full: that ends the round, unless the very first batch does not fit."""
    if keys.latest < first:
        message = (
            f"The batch at offset {header.base_offset} has {header.count} records, "
            "too many for the log cleaner's deduplication buffer"
        )
        raise WireError(INVALID_CONFIG, f"{message}: raise log.cleaner.dedupe.buffer.size")
