"""What a mirror has announced to write behind a position, and how far a position advances by what was written."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import islice
from typing import NamedTuple

from logctl.client.positions import Range
from logctl.client.producing.batch_sender import SEQUENCE_MASK
from logctl.client.producing.batches import OutgoingBatch, SourceRun
from logctl.client.producing.intents import Intent, WrittenRecords
from logctl.services.mirror.model.progress import CopyPosition, OffsetRun, offset_runs
from logctl.services.mirror.model.run_tree import decode_varints, encode_varints


class AnnouncedBatch(NamedTuple):
    """An OutgoingBatch without its records."""

    source_runs: Sequence[SourceRun]
    source_epoch: int
    source_checksum: int
    max_timestamp_ms: int

    @classmethod
    def of(cls, batch: OutgoingBatch) -> AnnouncedBatch:
        return cls(batch.source_runs, batch.source_epoch, batch.source_checksum, batch.max_timestamp_ms)

    @property
    def records(self) -> int:
        return sum(length for _, length in self.source_runs)


def split_runs(runs: Sequence[SourceRun], count: int) -> tuple[list[SourceRun], list[SourceRun]]:
    """Return the runs of the first `count` records, and those of the others."""
    for index, (first, length) in enumerate(runs):
        if count < length:
            head = [(first, count)] if count else []
            return [*runs[:index], *head], [(first + count, length - count), *runs[index + 1 :]]
        count -= length
    return list(runs), []


def split_batches(batches: Sequence[AnnouncedBatch], count: int) -> tuple[list[AnnouncedBatch], list[AnnouncedBatch]]:
    """Return the batches of the first `count` records, and those of the others. The source's epoch and checksum are
    known only for the last record of a batch."""
    for index, batch in enumerate(batches):
        if count < (records := batch.records):
            head, tail = split_runs(batch.source_runs, count)
            cut = [AnnouncedBatch(head, -1, -1, batch.max_timestamp_ms)] if head else []
            return [*batches[:index], *cut], [batch._replace(source_runs=tail), *batches[index + 1 :]]
        count -= records
    return list(batches), []


def source_offsets(batches: Iterable[AnnouncedBatch | OutgoingBatch]) -> Iterator[int]:
    return (first + step for batch in batches for first, length in batch.source_runs for step in range(length))


class CopyIntent(NamedTuple):
    """`batches` follow the position, under this producer and from this sequence number on. `producer_id` is -1 before
    the first batch. The target has no record from the position up to `offset`.

    `gaps`: offsets between copied records at which another producer may have written, until they are read or an
    operator accepts them. `replaced`: the intent of an earlier epoch, whose records the source no longer has, until a
    batch of this epoch has fenced its writer."""

    producer_id: int
    epoch: int
    sequence: int
    offset: int
    batches: Sequence[AnnouncedBatch] = ()
    gaps: Sequence[Range] = ()
    replaced: CopyIntent | None = None

    def to_search(self) -> Intent:
        return Intent(*self[:4], sum(batch.records for batch in self.batches))

    def settled(
        self, position: CopyPosition, written: WrittenRecords
    ) -> tuple[CopyPosition, list[OffsetRun], CopyIntent]:
        """Return the position behind the written records, their runs, and the intent for the other records. At least
        one record must be written."""
        done, left = split_batches(self.batches, written.count)
        unplaced = [run for batch in done for run in batch.source_runs]
        runs, gaps, offset = list[OffsetRun](), list(self.gaps), self.offset
        for first, end in written.spans:
            placed, unplaced = split_runs(unplaced, end - first)
            runs += offset_runs(placed, first)
            gaps += [Range(offset, first)] if offset < first else []
            offset = end
        last, sequence = done[-1], (self.sequence + written.count) & SEQUENCE_MASK
        position = position._replace(
            source_offset=sum(last.source_runs[-1]),
            target_offset=offset,
            source_epoch=last.source_epoch,
            source_checksum=last.source_checksum,
            timestamp_ms=last.max_timestamp_ms,
        )
        return position, runs, self._replace(sequence=sequence, offset=offset, batches=left, gaps=gaps, replaced=None)

    def encode(self) -> bytes:
        """Return varints: the first four fields, the gaps, and each batch with its runs. A list follows its length.
        Numbers that can be -1 are stored plus 1, a timestamp modulo 2^64, and a run's offset as its distance.
        A replaced intent follows in the same form."""
        numbers = [self.producer_id + 1, self.epoch + 1, self.sequence, self.offset, len(self.gaps)]
        numbers += (offset for gap in self.gaps for offset in gap)
        numbers.append(len(self.batches))
        end = 0
        for runs, epoch, checksum, timestamp_ms in self.batches:
            numbers += max(-1, epoch) + 1, checksum + 1, timestamp_ms % (1 << 64), len(runs)
            for first, length in runs:
                numbers += first - end, length
                end = first + length
        return encode_varints(numbers) + (self.replaced.encode() if self.replaced else b"")

    @classmethod
    def decode(cls, encoded: bytes) -> CopyIntent:
        """Raises ValueError."""
        numbers = iter(decode_varints(encoded))
        intent, rest = cls._read(numbers), list(numbers)
        return intent._replace(replaced=cls._read(iter(rest))) if rest else intent

    @classmethod
    def _read(cls, numbers: Iterator[int]) -> CopyIntent:
        def take(count: int) -> list[int]:
            if len(taken := list(islice(numbers, count))) < count:
                raise ValueError("the mirror's stored intent is truncated")
            return taken

        producer_id, epoch, sequence, offset, count = take(5)
        gaps, batches, end = [Range(*take(2)) for _ in range(count)], [], 0
        for _ in range(*take(1)):
            source_epoch, checksum, timestamp_ms, count = take(4)
            runs = []
            for distance, length in (take(2) for _ in range(count)):
                runs.append((end + distance, length))
                end += distance + length
            batches.append(
                AnnouncedBatch(runs, source_epoch - 1, checksum - 1, timestamp_ms - (timestamp_ms >> 63 << 64))
            )
        return cls(producer_id - 1, epoch - 1, sequence, offset, batches, gaps)
