"""The end of a log, where batches are appended.

Theory of operation. An append has two phases. `stage` checks a batch by its 61 byte header and checksum, assigns its
offset, stamps it in the receive buffer and keeps the view; the disk is not used. `write` puts everything staged since
the last call into the file with one `pwritev`.

Everything `stage` changes can be undone until `write` has succeeded: producers keep the tuples they replaced, and a
mark taken with the first batch of a round has the rest. When a write fails, the file is truncated to its former length
and the mark is restored, so that nothing is acknowledged that is not there, and the next round may try again. If even
the truncation fails, the log is fenced: it can be read, but accepts no appends, and its owner is called.

The entry of an abort marker in the transaction index is part of the write: without its entry an aborted transaction
would be read as committed.

Segments roll while staging, in memory. The files beside a sealed segment (indexes, a producer snapshot) are written
after the batches before them. They only save time: when the disk has no room for them they are written later, or
rebuilt by recovery.
"""

from __future__ import annotations

import struct
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.engine.log import transaction_index as aborted_transactions
from logctl.engine.log.config import FOREVER_MS, LogConfig
from logctl.engine.log.disk import DiskFault, File
from logctl.engine.log.producer_snapshot import encode as encode_producers
from logctl.engine.log.recompression import recompressed, target_codec
from logctl.engine.log.replay import aborted_entry, apply_marker
from logctl.engine.log.scan import MAX_RELATIVE_OFFSET
from logctl.engine.log.segment import Segment
from logctl.engine.log.transaction_index import AbortedTransaction
from logctl.engine.log.validation import (
    CLIENT,
    COORDINATOR,
    REPLICATION,
    admit_from_client,
    check_open,
    check_sequence_of,
    check_size,
    split,
)
from logctl.wire import records
from logctl.wire.checksum import crc32c
from logctl.wire.closed_topics import RESTORE_EPOCH
from logctl.wire.errors import KAFKA_STORAGE_ERROR, WireError
from logctl.wire.records import BatchHeader

if TYPE_CHECKING:
    from logctl.engine.log.log import Log

_RARE: Final = records.CONTROL | records.LOG_APPEND_TIME
_FLUSH_AT_ROLL_MAX_BYTES = 32 << 20
"""More is unflushed with log.flush.policy=os, and flushing that would hold up all requests."""
_NEVER_MS: Final = 1 << 63
_AT_ONCE: Final = -1
_UNMEASURED: Final = -2
"""The roll size until the next batch: measuring the volume is too slow for a change that reaches thousands of logs."""
_STAMP: Final = struct.Struct(">qii")
"""Base offset, length, leader epoch: `records.stamp` in one call, for a batch whose length is known."""
_new_tuple: Final = tuple.__new__
"""Makes a NamedTuple without the Python function that is its constructor, in half the time."""


class Appended(NamedTuple):
    """The result of an append. `log_append_time_ms` is -1 unless the topic keeps the broker's time."""

    base_offset: int
    last_offset: int
    log_append_time_ms: int
    log_start_offset: int
    duplicate: bool


class _Mark(NamedTuple):
    """The state before the first batch of a round was staged."""

    segment: Segment
    size: int
    since_index: int
    offset_entries: int
    time_entries: int
    max_timestamp: int
    max_timestamp_offset: int
    first_timestamp: int
    roll_size: int
    roll_ms: int
    end_offset: int


class _Sealed(NamedTuple):
    """A segment that rolled in this round: its batches not yet written, and the producers as of its end."""

    segment: Segment
    staged: list[memoryview]
    end_offset: int
    producers: bytes


class Appender:
    """`Log.appender`. Has the batches of the present round, and the limits at which the active segment rolls."""

    __slots__ = (
        "_aborted_now",
        "_after_max_ms",
        "_codec",
        "_config",
        "_epochs_before",
        "_header_suffices",
        "_last_epoch",
        "_mark",
        "_max_message_bytes",
        "_own_time",
        "_roll_ms",
        "_roll_size",
        "_sealed",
        "_staged",
        "log",
    )

    def __init__(self, log: Log) -> None:
        self.log = log
        self._staged: list[memoryview] = []
        self._sealed: list[_Sealed] = []
        self._mark: _Mark | None = None
        self._aborted_now: dict[Segment, list[AbortedTransaction]] = {}
        self._epochs_before: tuple[list[tuple[int, int]], bool] | None = None
        self._last_epoch = log.epochs.latest
        self._roll_size = _AT_ONCE
        self._roll_ms = _NEVER_MS

    def configure(self, config: LogConfig) -> None:
        """Derive the limits of `stage` from a new configuration of the log."""
        self._config = config
        self._max_message_bytes = min(config.max_message_bytes, config.segment_bytes)
        self._after_max_ms = config.message_timestamp_after_max_ms
        self._own_time = config.message_timestamp_type != "CreateTime"
        self._codec = target_codec(config)
        self._header_suffices = not (
            self._own_time
            or config.compacts
            or config.is_closed
            or config.message_timestamp_before_max_ms < FOREVER_MS
            or self._codec is not None
        )
        self.log.active.interval_bytes = config.index_interval_bytes
        self.set_roll_limits()

    @property
    def is_staging(self) -> bool:
        return self._mark is not None

    @property
    def unwritten_bytes(self) -> int:
        """The size of the staged batches, also of those in segments that have rolled since the last write."""
        segments = (self.log.active, *(sealed.segment for sealed in self._sealed))
        return sum(segment.staged_size - segment.size for segment in segments)

    def take_latest_epoch(self) -> None:
        """Call after a change of the leader epochs that no append has made."""
        self._last_epoch = self.log.epochs.latest

    # ---- appending ----

    def stage(self, batches: memoryview, leader_epoch: int, now_ms: int, origin: str = CLIENT) -> Appended:
        """Check and stamp batches, and keep them for `write`. `batches` must not change until then.

        The common cases, one valid batch of a producer or of a coordinator, are decided here; everything else in
        `_stage_checked`. Raises WireError with the code that Apache Kafka answers; nothing is changed then.
        """
        log = self.log
        size = len(batches)
        suffices = self._header_suffices if origin is CLIENT else origin is COORDINATOR and not self._own_time
        if size >= 61 and suffices and log.failed is None:
            base, rest, tag, magic, crc, attributes, delta, first_ms, timestamp, producer_id, epoch, sequence, count = (
                records.HEADER.unpack_from(batches)
            )
            if (
                rest + 12 == size <= self._max_message_bytes
                and magic == 2
                and base == 0
                and tag != RESTORE_EPOCH
                and not attributes & _RARE
                and attributes & 7 < 5
                and 0 <= delta == count - 1
                and 0 <= first_ms <= timestamp
                and timestamp - now_ms <= self._after_max_ms
                and crc32c(batches[21:]) == crc
                and (producer_id < 0 or (sequence >= 0 and origin is CLIENT))
            ):
                transactional = attributes & 16 != 0
                if producer_id >= 0:
                    known = log.producers.admit(producer_id, epoch, sequence, delta, transactional)
                    if known is not None:
                        return Appended(known.base_offset, known.last_offset, -1, log.start_offset, True)
                    if tag < -1:
                        log.producers.check_condition(producer_id, tag, log.end_offset)
                base = log.end_offset
                last = base + delta
                self._place(batches, base, last, leader_epoch, timestamp, now_ms)
                if producer_id >= 0:
                    log.producers.record(producer_id, epoch, sequence, delta, last, timestamp, transactional, now_ms)
                return _new_tuple(Appended, (base, last, -1, log.start_offset, False))
        return self._stage_checked(batches, leader_epoch, now_ms, origin)

    def _stage_checked(self, view: memoryview, leader_epoch: int, now_ms: int, origin: str) -> Appended:
        log = self.log
        if log.failed is not None:
            raise WireError(KAFKA_STORAGE_ERROR, f"Partition {log.name} accepts no more writes: {log.failed.message}")
        headers = split(view)
        if origin == CLIENT:
            check_open(headers[0][1], self._config, log.producers)
            headers = [(0, admit_from_client(view, headers, self._config, now_ms))]
        if origin == REPLICATION:
            check_sequence_of(headers, log.end_offset)
        else:
            for _, header in headers:
                if not header.is_control:  # no setting may keep a transaction from ending
                    check_size(header, self._config)
                duplicate = self._check_producer(view, header, origin)
                if duplicate is not None:
                    return duplicate
        if origin == CLIENT and self._codec not in (None, headers[0][1].compression):
            view = self._recompressed(view, headers[0][1])
            headers = split(view)
        base_offset = headers[0][1].base_offset if origin == REPLICATION else log.end_offset
        for position, header in headers:
            self._append(view[position : position + header.length], header, leader_epoch, now_ms, origin)
        time_ms = now_ms if self._own_time and origin != REPLICATION else -1
        return Appended(base_offset, log.end_offset - 1, time_ms, log.start_offset, False)

    def _recompressed(self, view: memoryview, header: BatchHeader) -> memoryview:
        """A producer's batch in the topic's codec, which may make it too large."""
        assert self._codec is not None
        made = recompressed(view[: header.length], header, self._codec, self._config)
        check_size(records.read_header(made), self._config)
        return made

    def _check_producer(self, view: memoryview, header: BatchHeader, origin: str) -> Appended | None:
        """The result for a duplicate; None if the batch may be written."""
        log = self.log
        if header.producer_id < 0:
            return None
        if header.is_control:
            kind, value = records.control_type(view[: header.length])
            if kind in (records.CONTROL_ABORT, records.CONTROL_COMMIT):
                coordinator_epoch = records.end_txn_coordinator_epoch(value)
                log.producers.check_marker(header.producer_id, header.producer_epoch, coordinator_epoch)
            return None
        if origin != CLIENT:
            log.producers.check_epoch(header.producer_id, header.producer_epoch)
            return None
        numbers = (header.producer_id, header.producer_epoch, header.base_sequence)
        known = log.producers.admit(*numbers, header.last_offset_delta, header.is_transactional)
        if known is None:
            log.producers.check_condition(header.producer_id, header.leader_epoch, log.end_offset)
            return None
        time_ms = known.timestamp if self._own_time else -1
        return Appended(known.base_offset, known.last_offset, time_ms, log.start_offset, True)

    def _append(self, batch: memoryview, header: BatchHeader, leader_epoch: int, now_ms: int, origin: str) -> None:
        log = self.log
        timestamp = header.max_timestamp
        base = log.end_offset
        if origin == REPLICATION:
            base, leader_epoch = header.base_offset, header.leader_epoch
        elif self._own_time:
            records.stamp_max_timestamp(batch, now_ms, log_append_time=True)
            timestamp = now_ms
        last = base + header.last_offset_delta
        self._place(batch, base, last, leader_epoch, timestamp, now_ms)
        if origin == REPLICATION and records.lacks_max_timestamp(header.attributes, header.base_timestamp, timestamp):
            log.active.note_unstamped()
        if header.producer_id < 0:
            return
        if header.is_control:
            completed = apply_marker(log.producers, batch, last)
            if completed is not None and completed.aborted:
                self._aborted_now.setdefault(log.active, []).append(aborted_entry(log.producers, completed))
            return
        numbers = (header.producer_id, header.producer_epoch, header.base_sequence, header.last_offset_delta)
        log.producers.record(*numbers, last, timestamp, header.is_transactional, now_ms)

    def _place(self, batch: memoryview, base: int, last: int, leader_epoch: int, timestamp: int, now_ms: int) -> None:
        """Stamp a checked batch, and put it behind the others of this round."""
        log = self.log
        segment = log.active
        position = segment.staged_size
        size = len(batch)
        if self._mark is None:
            self._set_mark(segment)
        if position + size > self._roll_size or timestamp > self._roll_ms or last - segment.base > MAX_RELATIVE_OFFSET:
            if self._roll_size == _UNMEASURED:
                self._roll_size = log.roll_size_bytes()
                self._place(batch, base, last, leader_epoch, timestamp, now_ms)
                return
            if position or last - segment.base > MAX_RELATIVE_OFFSET:
                # Compaction may have left a gap in front of a copied batch: it is to lie within the new segment.
                end = log.end_offset
                self._roll_to(end if last - end <= MAX_RELATIVE_OFFSET else base, now_ms)
                segment = log.active
                position = 0
            if position == 0:
                self._begin_segment(segment, timestamp, now_ms)
        _STAMP.pack_into(batch, 0, base, size - 12, leader_epoch)
        if leader_epoch != self._last_epoch:
            self._assign_epoch(leader_epoch, base)
        self._staged.append(batch)
        segment.staged_size = position + size
        segment.note(last, position, size, timestamp)
        if segment.since_index == size and segment.index_is_full(self._config.segment_index_bytes):
            self._roll_size = _AT_ONCE
        log.end_offset = last + 1

    def _assign_epoch(self, leader_epoch: int, base: int) -> None:
        log = self.log
        if self._epochs_before is None:
            self._epochs_before = (log.epochs.entries.copy(), log.epochs.dirty)
        log.epochs.assign(leader_epoch, base)
        self._last_epoch = leader_epoch

    # ---- rounds: mark, write, discard ----

    def _set_mark(self, segment: Segment) -> None:
        growing = segment.growing
        assert growing is not None
        fields = (
            segment,
            segment.size,
            segment.since_index,
            len(growing.offsets),
            len(growing.times),
            segment.max_timestamp,
            segment.max_timestamp_offset,
            segment.first_timestamp,
            self._roll_size,
            self._roll_ms,
            self.log.end_offset,
        )
        self._mark = _new_tuple(_Mark, fields)

    def write(self) -> None:
        """Put what is staged into the file. On DiskFault nothing of it was appended, and nothing of it is staged."""
        log = self.log
        if self._mark is None:
            return
        segment = log.active
        try:
            for sealed in self._sealed:
                self._write_to(sealed.segment, sealed.staged)
                if self._config.compacts:
                    self._flush_sealed(sealed)
            if self._staged:
                self._write_to(segment, self._staged)
            if self._aborted_now:
                self._write_aborted()
        except DiskFault:
            self._take_back()
            raise
        log.producers.commit()
        log.written_end = log.end_offset
        self._staged = []
        self._mark = self._epochs_before = None
        log.history.hint(log.written_end, segment, segment.size)
        if self._sealed:
            self._write_side_files()

    def _write_to(self, segment: Segment, staged: list[memoryview]) -> None:
        log = self.log
        if not segment.exists:
            log.unflushed.has_new_names = True
        file = segment.file()
        file.pwritev(staged, segment.size)
        size = sum(map(len, staged))
        segment.size += size
        log.open_files.note_append(segment, staged, size)
        log.has_grown = True
        if log.unflushed.files.get(file.path) is file or log.open_files.may_hold(file):
            log.unflushed.files[file.path] = file
        else:
            log.unflushed.paths |= {file.path}
            log.unflushed.has_closed_files = True

    def _flush_sealed(self, sealed: _Sealed) -> None:
        """Flush a compacted log's segment before the next one is created. Raises DiskFault.

        After a power cut, a lost end of the segment would look like a gap from compaction (`gaps.py`).
        """
        log, segment = self.log, sealed.segment
        if sealed.end_offset <= log.flushed_end or not segment.size:
            return
        unflushed_share = min((sealed.end_offset - log.flushed_end) / (sealed.end_offset - segment.base), 1)
        if unflushed_share * segment.size <= _FLUSH_AT_ROLL_MAX_BYTES:
            try:
                segment.file().sync()
            except DiskFault as fault:
                log.fence(fault)
                raise

    def _write_aborted(self) -> None:
        """Append this round's entries to the transaction indexes: all of them, or none. Raises DiskFault."""
        sizes: list[tuple[File, int]] = []
        try:
            for segment, entries in self._aborted_now.items():
                file = self.log.disk.open(segment.path(".txnindex"), create=True)
                sizes.append((file, file.size()))
                self.log.unflushed.add(file.path)
                aborted_transactions.append(file, entries)
        except DiskFault:
            self._undo_aborted(sizes)
            raise
        for segment, entries in self._aborted_now.items():
            segment.add_aborted(entries)
        self._aborted_now = {}

    def _undo_aborted(self, sizes: list[tuple[File, int]]) -> None:
        try:
            for file, size in sizes:
                if not size:
                    self.log.disk.remove(file.path)
                elif file.size() != size:
                    file.truncate(size)
        except DiskFault as fault:
            self.log.fence(fault)

    def discard_staged(self) -> None:
        """Forget what was staged and not written, as if it had never been offered."""
        if self._mark is not None:
            self._take_back()

    def _take_back(self) -> None:
        log = self.log
        mark = self._mark
        assert mark is not None
        segment = log.active = mark.segment
        begun = log.history.cut(log.history.segments.index(segment) + 1)
        segment.size = segment.staged_size = mark.size
        self._restore(mark)
        try:
            self._undo_writes(segment, begun)
        except DiskFault as fault:
            log.fence(fault)

    def _undo_writes(self, segment: Segment, begun: list[Segment]) -> None:
        """Durably, lest batches that were refused come back after a crash."""
        log = self.log
        if segment.exists and segment.file().size() != segment.size:
            segment.truncate_file()
            segment.file().sync()
        for each in begun:
            log.unflushed.files.pop(each.path(".log"), None)
            each.discard_file()
        if any(each.exists for each in begun):
            log.disk.sync_dir(log.path)

    def _restore(self, mark: _Mark) -> None:
        log = self.log
        segment = mark.segment
        assert segment.growing is not None
        segment.growing.cut(mark.offset_entries, mark.time_entries)
        segment.since_index = mark.since_index
        segment.max_timestamp = mark.max_timestamp
        segment.max_timestamp_offset = mark.max_timestamp_offset
        segment.first_timestamp = mark.first_timestamp
        self._roll_size, self._roll_ms = mark.roll_size, mark.roll_ms
        log.end_offset = mark.end_offset
        if self._epochs_before is not None:
            log.epochs.entries, log.epochs.dirty = self._epochs_before
            self._epochs_before = None
            self.take_latest_epoch()
        log.producers.rollback()
        self._staged, self._sealed, self._aborted_now = [], [], {}
        self._mark = None

    # ---- rolling ----

    def set_roll_limits(self) -> None:
        """When the next batch begins a new segment: by size, and by age counted from its first batch's timestamp.

        For an empty segment the limits are such that the first batch comes by and sets them.
        """
        segment, config = self.log.active, self._config
        self._roll_ms = _NEVER_MS
        if segment.staged_size == 0 or segment.index_is_full(config.segment_index_bytes):
            self._roll_size = _AT_ONCE
            return
        self._roll_size = _UNMEASURED
        first = segment.earliest_timestamp()
        if first >= 0:
            self._roll_ms = first + config.longest_segment_ms - self._jitter_ms()

    def _begin_segment(self, segment: Segment, timestamp: int, now_ms: int) -> None:
        segment.first_timestamp = timestamp
        segment.created_ms = now_ms
        self._roll_size = self.log.roll_size_bytes()
        self._roll_ms = _NEVER_MS
        if timestamp >= 0:
            self._roll_ms = timestamp + self._config.longest_segment_ms - self._jitter_ms()

    def _jitter_ms(self) -> int:
        """Spread over partitions and segments, and the same on every run."""
        limit = min(self._config.segment_jitter_ms, self._config.longest_segment_ms)
        if limit <= 0:
            return 0
        jitter: int = crc32c(f"{self.log.name}-{self.log.active.base}".encode()) % limit
        return jitter

    def _roll_to(self, base: int, now_ms: int) -> None:
        """Later batches go into a segment of their own, which begins with offset `base`."""
        log = self.log
        self._sealed.append(_Sealed(log.active, self._staged, base, encode_producers(log.producers)))
        self._staged = []
        log.active = log.new_segment(base, now_ms)
        log.history.add(log.active)

    def roll(self, now_ms: int) -> None:
        """Begin a new segment now, unless the present one is empty. Writes what is staged. Raises DiskFault."""
        log = self.log
        self.write()
        if log.active.size:
            self._set_mark(log.active)
            self._roll_to(log.end_offset, now_ms)
            self.set_roll_limits()
            self.write()

    def roll_if_due(self, now_ms: int) -> None:
        """Roll a segment whose batches carry no timestamps once it is older than segment.ms."""
        segment = self.log.active
        limit_ms = self._config.longest_segment_ms - self._jitter_ms()
        if segment.size and segment.earliest_timestamp() < 0 and now_ms - segment.created_ms > limit_ms:
            self.roll(now_ms)

    def _write_side_files(self) -> None:
        """Write the small files of this round. On a full disk they are postponed; the log does not depend on them."""
        log = self.log
        rolled, self._sealed = self._sealed, []
        log.unflushed.unsealed += [sealed.segment for sealed in rolled]
        log.unflushed.seal(log.notes)
        for sealed in rolled:
            try:
                log.snapshots.write(sealed.end_offset, sealed.producers, durable=False)
            except DiskFault as fault:
                log.notes.append(f"{fault.message}; without this producer snapshot, log recovery will take longer")
