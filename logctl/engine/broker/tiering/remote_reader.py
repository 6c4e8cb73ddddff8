"""Serving fetches from remote storage.

A read never waits. What is not in the cache is fetched by a job; the request is parked meanwhile, and tried again
whenever a job has ended (`TieredStorage.progress`). Once a consumer has read to the end of a block, the following
blocks are read ahead, also across segments.

A store that is away gives KAFKA_STORAGE_ERROR, which clients retry. A missing or damaged object gives CORRUPT_MESSAGE,
which they report: no offset is ever skipped.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable
from functools import partial
from itertools import islice
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.common.errors import LogctlError
from logctl.engine.broker.tiering import blocks
from logctl.engine.broker.tiering.blocks import Block, SegmentLayout
from logctl.engine.broker.tiering.faults import ReadPending
from logctl.engine.broker.tiering.read_cache import ReadCache
from logctl.tier.store import ObjectDamaged
from logctl.wire import errors
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.broker.jobs import Rest
    from logctl.engine.broker.partitions.file_range import FileRange
    from logctl.engine.broker.partitions.replica import Replica
    from logctl.engine.broker.tiering.partition import TieredPartition
    from logctl.engine.broker.tiering.remote_log import RemotePiece
    from logctl.engine.broker.tiering.tiered_storage import TieredStorage
    from logctl.engine.log.transaction_index import AbortedTransaction
    from logctl.tier.segment import RemoteSegment

_AHEAD_BLOCKS: Final = 8
_LAYOUTS_BYTES: Final = 16 << 20
_ERROR_BYTES: Final = 1024


class FetchRange(NamedTuple):
    """What a fetch may return of one partition. `is_committed`: it needs the aborted transactions."""

    offset: int
    max_bytes: int
    up_to: int
    minimum_one_batch: bool
    is_committed: bool


class RemoteRead(NamedTuple):
    records: FileRange | None
    aborted: list[AbortedTransaction]


class RemoteReader:
    def __init__(self, tier: TieredStorage) -> None:
        settings = tier.broker.settings
        self.blocks: ReadCache[Block] = ReadCache(lambda: settings.integer("remote.log.fetch.cache.bytes"))
        self.layouts: ReadCache[SegmentLayout] = ReadCache(lambda: _LAYOUTS_BYTES)
        self._tier = tier
        self._clock = tier.broker.clock

    def read(self, replica: Replica, wanted: FetchRange) -> RemoteRead | None:
        """Of an offset in the remote part of the log. None: try again later. Raises WireError, DiskFault."""
        partition = self._tier.partition_of(replica)
        try:
            self.require_loaded(partition)
            found, end_offset = self._batches(partition, wanted)
            needs_aborted = found is not None and wanted.is_committed
            return RemoteRead(found, self._aborted(partition, wanted.offset, end_offset) if needs_aborted else [])
        except ReadPending:
            return None

    def require_loaded(self, partition: TieredPartition) -> None:
        """Raises ReadPending until the remote log is known, and WireError while it cannot be."""
        if partition.refresh() is not None:
            return
        if self._tier.metadata_fault.message:
            raise WireError(errors.KAFKA_STORAGE_ERROR, self._tier.metadata_fault.message)
        raise ReadPending

    def segment_of(self, partition: TieredPartition, piece: RemotePiece) -> RemoteSegment:
        """Raises WireError for a hole. A follower may only have an outdated start offset."""
        if piece.segment is None:
            code = errors.CORRUPT_MESSAGE if partition.replica.is_leader else errors.OFFSET_NOT_AVAILABLE
            raise WireError(code, partition.hole_error(piece).message)
        return piece.segment

    def _batches(self, partition: TieredPartition, wanted: FetchRange) -> tuple[FileRange | None, int]:
        """With the offset behind them. Offsets that compaction removed before the topic was tiered are passed over."""
        log = partition.replica.log
        if wanted.offset < log.start_offset:
            raise WireError(errors.OFFSET_OUT_OF_RANGE)
        for piece in partition.remote.pieces(wanted.offset, min(wanted.up_to, log.local_start_offset)):
            segment = self.segment_of(partition, piece)
            if not segment.size_bytes:
                continue
            layout, number, block = self._locate(partition, segment, piece.start_offset)
            found, end_offset = block.read(
                piece.start_offset, wanted.max_bytes, piece.end_offset, wanted.minimum_one_batch
            )
            if end_offset >= min(block.end_offset, piece.end_offset):
                self.blocks.note_consumed((segment.segment_id, block.position))
                self._read_ahead(partition, layout, number, piece.end_offset)
            if found is not None or end_offset < piece.end_offset:
                return found, end_offset
        offset = max(wanted.offset, log.local_start_offset)
        return partition.replica.read(offset, wanted.max_bytes, wanted.up_to, wanted.minimum_one_batch), wanted.up_to

    def _locate(
        self, partition: TieredPartition, segment: RemoteSegment, offset: int
    ) -> tuple[SegmentLayout, int, Block]:
        layout = self._layout(partition, segment)
        while True:
            number = layout.block_of(offset)
            key = segment.segment_id, layout.positions[number]
            block = self._cached(self.blocks, key)
            if block is None:
                self._load_block(partition, layout, number, is_ahead=False)
                raise ReadPending
            if not layout.correct(number, block):
                error = blocks.damaged_at(self._tier.store, segment, block.position, "a batch has invalid offsets")
                self.blocks.fill(key, error, _ERROR_BYTES, self._clock())
                self.note_failure(partition, segment, error, key)
                raise as_wire_error(error)
            if layout.block_of(offset) == number:
                return layout, number, block
            self.blocks.note_consumed(key)

    def _layout(self, partition: TieredPartition, segment: RemoteSegment) -> SegmentLayout:
        layout = self._cached(self.layouts, segment.segment_id)
        if layout is None:
            self._load_layout(partition, segment)
            raise ReadPending
        return layout

    def _cached[Cached: (Block, SegmentLayout)](self, cache: ReadCache[Cached], key: Hashable) -> Cached | None:
        """None if it is not being read. Raises ReadPending, WireError."""
        entry = cache.use(key, self._clock())
        if entry is not None and entry.error is not None:
            raise as_wire_error(entry.error)
        if entry is not None and entry.value is None:
            raise ReadPending
        return entry.value if entry else None

    def _aborted(self, partition: TieredPartition, offset: int, end_offset: int) -> list[AbortedTransaction]:
        """The aborted transactions with records in this range. Their markers can be in any later segment."""
        log, found = partition.replica.log, []
        hole = next((hole for hole in partition.remote.holes if hole.end_offset > offset), None)
        remote_end = log.local_start_offset if hole is None else hole.start_offset
        for piece in partition.remote.pieces_with_aborted(offset, remote_end):
            index = self._layout(partition, self.segment_of(partition, piece)).aborted
            for entry in index.ended_from(piece.start_offset):
                if entry.last_offset >= piece.end_offset:
                    break
                if entry.first_offset < end_offset:
                    found.append(entry)
                if entry.last_stable_offset >= end_offset:
                    return found
        if hole is not None:
            self.segment_of(partition, hole)
        if not log.checks.is_checked:
            if end_offset <= log.local_start_offset and not log.checks.may_abort_remote_records():
                return found
            if not self._tier.broker.scrubber.ensure_checked(partition.replica):
                raise ReadPending
        return found + log.aborted_transactions(log.local_start_offset, end_offset)

    # ---- jobs ----

    def _read_ahead(self, partition: TieredPartition, layout: SegmentLayout, number: int, piece_end: int) -> None:
        ahead = [(layout, later) for later in range(number + 1, len(layout.positions))[:_AHEAD_BLOCKS]]
        following = partition.remote.pieces(piece_end, partition.replica.log.local_start_offset)
        for piece in islice(following, _AHEAD_BLOCKS - len(ahead)):
            if piece.segment is None or len(ahead) >= _AHEAD_BLOCKS:
                break
            entry = self.layouts.peek(piece.segment.segment_id)
            if entry is None:
                self._load_layout(partition, piece.segment)
            if entry is not None and entry.value is not None and piece.segment.size_bytes:
                first = entry.value.block_of(piece.start_offset)
                ahead += [(entry.value, later) for later in range(first, len(entry.value.positions))[:_AHEAD_BLOCKS]]
            elif piece.segment.size_bytes > blocks.BLOCK_BYTES:
                break
        for later_layout, later in ahead[:_AHEAD_BLOCKS]:
            if self.blocks.peek((later_layout.segment.segment_id, later_layout.positions[later])) is None:
                self._load_block(partition, later_layout, later, is_ahead=True)

    @property
    def is_busy(self) -> bool:
        """No more jobs are accepted for now."""
        return self._tier.reads.queued >= self._tier.broker.settings.integer("remote.log.reader.max.pending.tasks")

    def _load_layout(self, partition: TieredPartition, segment: RemoteSegment) -> None:
        """A layout is read even without room: one request may need many at once."""
        if not self.is_busy:
            self.layouts.make_room(0, self._clock())
            self.layouts.reserve(segment.segment_id, 0, self._clock(), is_ahead=False)
            work = partial(blocks.read_layout, self._tier.store, segment)
            self._submit(partition, segment, self.layouts, segment.segment_id, work)

    def _load_block(self, partition: TieredPartition, layout: SegmentLayout, number: int, *, is_ahead: bool) -> None:
        start, end = layout.range_of(number)
        size_bytes, key = min(end - start, 2 * blocks.BLOCK_BYTES), (layout.segment.segment_id, start)
        if self.is_busy or (is_ahead and self._tier.reads.queued):
            return
        if self.blocks.make_room(size_bytes, self._clock(), is_ahead=is_ahead):
            self.blocks.reserve(key, size_bytes, self._clock(), is_ahead=is_ahead)
            lowest_offset = layout.lowest_offset(number)
            work = partial(blocks.read_block, self._tier.store, layout.segment, start, end, lowest_offset)
            self._submit(partition, layout.segment, self.blocks, key, work)

    def _submit[Cached: (Block, SegmentLayout)](
        self,
        partition: TieredPartition,
        segment: RemoteSegment,
        cache: ReadCache[Cached],
        key: Hashable,
        work: Callable[[Rest], Cached],
    ) -> None:
        def done(value: Cached) -> None:
            cache.fill(key, value, value.memory_bytes, self._clock())
            self._tier.totals.fetched_bytes += value.positions[-1] if isinstance(value, Block) else 0
            self.note_success(partition, _repaired(partition, segment, value) or key)

        def failed(error: LogctlError) -> None:
            cache.fill(key, error, _ERROR_BYTES, self._clock())
            self.note_failure(partition, segment, error, key)

        self._tier.reads.submit(work, done, failed)

    def note_success(self, partition: TieredPartition, key: Hashable = None) -> None:
        if partition.unreadable is None or partition.unreadable[1] == key:
            partition.unreadable = None
            partition.read_fault.succeeded()
        self._tier.stir()

    def note_failure(
        self, partition: TieredPartition, segment: RemoteSegment, error: LogctlError, key: Hashable = None
    ) -> None:
        """Damage stays the partition's error until the same read succeeds, or retention removes the segment."""
        self._tier.stir()
        if segment.end_offset <= partition.remote.start_offset:
            return
        self._tier.totals.read_errors += 1
        if isinstance(error, ObjectDamaged):
            partition.unreadable = segment, key
        if isinstance(error, ObjectDamaged) or partition.unreadable is None:
            partition.read_fault.failed(error, self._clock())


def _repaired(partition: TieredPartition, segment: RemoteSegment, value: Block | SegmentLayout) -> Hashable:
    """The key of the partition's unreadable block, if this block includes it: after a repair the two are one."""
    damaged, key = partition.unreadable or (None, None)
    if damaged == segment and isinstance(key, tuple) and isinstance(value, Block):
        return key if value.position <= key[1] < value.end_position else None
    return None


def as_wire_error(error: LogctlError) -> WireError:
    code = errors.CORRUPT_MESSAGE if isinstance(error, ObjectDamaged) else errors.KAFKA_STORAGE_ERROR
    return WireError(code, error.message)
