"""Scrubbing: reading a whole log on disk, to find damage and to compare the derived files with the batches.

Recovery does not read what was flushed before. A `Scrub` reads every batch and computes its checksum, in steps that any
thread may take while the log is in use; what is written after its start is not read. It changes nothing. Its findings
are suspicions only, because the log may have changed meanwhile: `checks.py` confirms them, and repairs.
"""

from __future__ import annotations

import errno
from collections.abc import Callable, Generator, Mapping
from typing import Final, NamedTuple

from logctl.engine.log import index, producer_snapshot, transaction_index
from logctl.engine.log.abort_replay import AbortReplay, open_transactions
from logctl.engine.log.disk import Disk, DiskFault, File
from logctl.engine.log.epoch_check import add_batch
from logctl.engine.log.epochs import FILE_NAME as EPOCHS_FILE
from logctl.engine.log.epochs import EpochRange, LeaderEpochs
from logctl.engine.log.gaps import Gaps, segment_bases
from logctl.engine.log.index import GrowingIndex
from logctl.engine.log.index_check import IndexCheck
from logctl.engine.log.producers import ProducerStates
from logctl.engine.log.replay import replay_producers
from logctl.engine.log.scan import Scanner, next_sound_batch, segment_offsets
from logctl.engine.log.segment import OpenFiles, Segment
from logctl.engine.log.transaction_index import AbortedTransaction

_BATCHES_PER_STEP: Final = 128
_LEAST_BATCH_BYTES: Final = 2048
"""A smaller batch counts as this size, so that a rate in bytes bounds the processor time too."""
_END: Final = 1 << 63


class Suspicion(NamedTuple):
    """Possible damage at `position` of the segment that begins at offset `base`. `offset`: behind the last sound batch
    before it; -1 if that is not known."""

    base: int
    position: int
    offset: int = -1


class ScrubPlan(NamedTuple):
    """The log in `path`. `compacts`: its topic is compacted at present. `end_offset`: the log had everything below.

    Of an open log, by base offset: the `sizes` of its segments, and copies of the indexes that are `in_memory`.
    """

    disk: Disk
    path: str
    compacts: bool
    interval_bytes: int
    end_offset: int = 0
    sizes: Mapping[int, int] | None = None
    in_memory: Mapping[int, GrowingIndex] = {}


class SegmentFindings(NamedTuple):
    """`aborted`: the abort index as the batches give it. `new_index`: to replace wrong indexes. `snapshot`: the
    offset and content of the producer snapshot behind the segment, if that file is lost; the content is empty if it
    cannot be rebuilt."""

    base: int
    suspicions: list[Suspicion]
    aborted: list[AbortedTransaction]
    is_abort_index_right: bool
    new_index: GrowingIndex | None = None
    snapshot: tuple[int, bytes] | None = None

    @property
    def is_sound(self) -> bool:
        return self.is_abort_index_right and not (self.suspicions or self.new_index or self.snapshot)


class Scrub:
    """One pass over a log. `rest(0)` is called within long steps."""

    def __init__(self, plan: ScrubPlan) -> None:
        self.plan = plan
        self.rest: Callable[[int], None] = lambda size_bytes: None
        self.epoch_ranges: list[EpochRange] = []
        self._disk = plan.disk
        self._gaps = Gaps(plan.disk, plan.path, compacts=plan.compacts)
        self._aborts = AbortReplay(0, None)
        self._producers: ProducerStates | None = None
        """As of the current segment's base, if a snapshot has them."""

    def steps(self) -> Generator[int | SegmentFindings]:
        """Yields the bytes that each step has read, and the findings after each segment. Raises DiskFault."""
        sizes = self.plan.sizes
        if sizes is None:
            bases = sorted(segment_bases(self._disk.listdir(self.plan.path)))
            sizes = {base: self._disk.file_size(self._path(base, ".log")) for base in bases}
        if not sizes:
            return  # a replica that is new, or comes back empty
        first, *later = sizes
        self._producers = self._read_snapshot(first)
        self._aborts = AbortReplay(first, None if self.plan.compacts else open_transactions(self._producers))
        for base, following in zip(sizes, [*later, None], strict=True):
            yield (yield from self._segment(base, sizes[base], following))

    def has_right_epochs(self, start_offset: int, leader_epoch: int) -> bool:
        """After the last step, of a log that is not open. Raises DiskFault."""
        path = f"{self.plan.path}/{EPOCHS_FILE}"
        try:
            epochs = LeaderEpochs.decode(self._disk.read_file(path) if self._disk.exists(path) else b"")
        except ValueError:
            epochs = LeaderEpochs()
        return epochs.latest <= leader_epoch and epochs.agrees_with(self.epoch_ranges, start_offset)

    def _segment(self, base: int, size: int, following: int | None) -> Generator[int, None, SegmentFindings]:
        stored = transaction_index.content(self._disk, self._path(base, ".txnindex"))
        self._aborts.begin_segment(transaction_index.decode(stored))
        stored_index = self.plan.in_memory.get(base) or self._read_index(base)
        rebuilt = Segment(OpenFiles(self._disk, 1), self.plan.path, base, 0, interval_bytes=self.plan.interval_bytes)
        rebuilt.begin()
        check = IndexCheck(rebuilt, stored_index)
        suspicions: list[Suspicion] = []
        end = Suspicion(base, 0, base)
        while end.position < size:
            end = yield from self._batches(end, size, following, check)
            if end.position < size:
                suspicions.append(end)
                end = self._behind_damage(end, size, following)
        is_readable = not suspicions
        if is_readable and self._lacks_records(end, following):
            suspicions.append(end)
        # Opening a log rebuilds the index of its last segment, which a small log does not have on disk.
        may_lack_index = following is None and stored_index is None
        return SegmentFindings(
            base,
            suspicions,
            self._aborts.entries,
            stored == transaction_index.encode(self._aborts.entries),
            check.replacement() if size and not suspicions and not may_lack_index else None,
            None if following is None else self._lost_snapshot(base, size, following, is_readable=is_readable),
        )

    def _batches(
        self, start: Suspicion, size: int, following: int | None, check: IndexCheck
    ) -> Generator[int, None, Suspicion]:
        """Read from `start` on; returns the end of the sound batches."""
        base, position, offset = start
        try:
            file = self._disk.open(self._path(base, ".log"))
            scanner = Scanner(file, position, size, next_offset=offset, offsets=segment_offsets(base, following))
            for batches in scanner.chunks(_BATCHES_PER_STEP):
                for at, header in batches:
                    check.add(at, header)
                    self._aborts.add(file, at, header)
                    add_batch(self.epoch_ranges, header[2], header[0], header[0] + header[6])
                read_bytes, position, offset = scanner.position - position, scanner.position, scanner.next_offset
                yield max(read_bytes, len(batches) * _LEAST_BATCH_BYTES)
        except DiskFault as fault:
            if fault.code not in (errno.ENOENT, errno.EIO):
                raise
        return Suspicion(base, position, offset)

    def _behind_damage(self, damage: Suspicion, size: int, following: int | None) -> Suspicion:
        """Where the scrub continues: at the next batch if that is sound, else at the end of the segment."""
        try:
            sound = next_sound_batch(self._open(damage.base), damage.position, size)
        except DiskFault:
            sound = None
        position, offset = sound or (size, _END if following is None else following)
        self._aborts.skip_damage(offset)
        return Suspicion(damage.base, position, offset)

    def _lacks_records(self, end: Suspicion, following: int | None) -> bool:
        if following is None:
            return self.plan.end_offset > end.offset
        return following < end.offset or bool(self._gaps.loss(end.base, end.offset, following))

    def _lost_snapshot(self, base: int, size: int, following: int, *, is_readable: bool) -> tuple[int, bytes] | None:
        """Compaction removes batches that a snapshot has recorded, so only other logs get a new snapshot."""
        before, self._producers = self._producers, self._read_snapshot(following)
        if self._producers is not None:
            return None
        if self.plan.compacts or not is_readable:
            return (following, b"") if self._disk.exists(self._path(following, ".snapshot")) else None
        self._producers = before or ProducerStates()
        if size:
            replay_producers(self._open(base), size, base, self._producers, self.rest)
        return following, producer_snapshot.encode(self._producers)

    def _read_snapshot(self, offset: int) -> ProducerStates | None:
        path = self._path(offset, ".snapshot")
        try:
            return producer_snapshot.decode(self._disk.read_file(path)) if self._disk.exists(path) else None
        except ValueError:
            return None

    def _read_index(self, base: int) -> GrowingIndex | None:
        return index.load(self._disk, self._path(base, ".index"), self._path(base, ".timeindex"), may_be_untimed=True)

    def _open(self, base: int) -> File:
        return self._disk.open(self._path(base, ".log"))

    def _path(self, base: int, suffix: str) -> str:
        return f"{self.plan.path}/{base:020d}{suffix}"
