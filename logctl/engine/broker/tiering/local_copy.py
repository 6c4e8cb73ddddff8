"""The batches that one replica has of a remote segment, for a job that compares or uploads them.

Replicas close their segments at different offsets, so these batches can lie in several files, and the earlier ones may
be removed already. A `LocalCopy` is made on the broker's thread, and holds the files open for the job.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from errno import EIO, ENOENT
from functools import partial
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.engine.log import producer_snapshot
from logctl.engine.log.disk import DiskFault
from logctl.engine.log.epochs import LeaderEpochs
from logctl.engine.log.replay import replay_producers
from logctl.engine.log.scan import Header, Scannable, Scanner, segment_offsets
from logctl.engine.log.segment import Segment
from logctl.engine.log.transaction_index import encode as encode_aborted
from logctl.tier.objects import IndexKind
from logctl.wire.records import LENGTH_PREFIX_BYTES

if TYPE_CHECKING:
    from logctl.engine.broker.jobs import Rest
    from logctl.engine.log.disk import File
    from logctl.engine.log.log import Log
    from logctl.tier.segment import RemoteSegment

_INDEX_INTERVAL_BYTES: Final = 64 << 10
_PART_BYTES: Final = 2 << 20


class _Span(NamedTuple):
    file: File
    start: int
    end: int


class JoinedBatches:
    """Ranges of files, read as one file."""

    def __init__(self, spans: Sequence[_Span]) -> None:
        self._spans = spans
        self.size_bytes = sum(end - start for _, start, end in spans)

    def pread_into(self, buffer: bytearray | memoryview, position: int) -> int:
        view, count = memoryview(buffer), 0
        for file, start, end in self._spans:
            if (wanted := min(end - start - position, len(view) - count)) > 0:
                count += (got := file.pread_into(view[count : count + wanted], start + position))
                if got < wanted:
                    break
            position = max(position - (end - start), 0)
        return count

    def parts(self, rest: Rest) -> Iterator[bytes]:
        """Raises DiskFault."""
        for file, start, end in self._spans:
            for position in range(start, end, _PART_BYTES):
                rest(length := min(_PART_BYTES, end - position))
                if len(part := file.pread(length, position)) < length:
                    raise DiskFault("Reading", file.path, EIO, reason="the file was truncated meanwhile")
                yield part


class SoundBatches:
    """The position and header of each batch of a copy of a remote segment, up to the first damaged batch. `damage`
    then says what is wrong. The segment's metadata vouches for the fields that no checksum covers."""

    def __init__(self, file: Scannable, size_bytes: int, segment: RemoteSegment, rest: Rest) -> None:
        self.damage = ""
        self._scanner = Scanner(
            file, 0, size_bytes, next_offset=segment.start_offset, offsets=segment_offsets(segment.start_offset)
        )
        self._segment = segment
        self._rest = rest

    def __iter__(self) -> Iterator[tuple[int, Header]]:
        """A batch comes once the next one has shown that its base offset is not too high."""
        scanner, epochs = self._scanner, LeaderEpochs(self._segment.epochs)
        held: tuple[int, Header] | None = None
        for position, header in scanner.resting(self._rest):
            epoch = epochs.at(header[0])  # unknown for records that were trimmed before the upload
            if header[0] + header[6] >= self._segment.end_offset or (epoch >= 0 and header[2] not in (-1, epoch)):
                self.damage = f"a record batch has a wrong offset or leader epoch at position {position}"
                return
            if held is not None:
                yield held
            held = position, header
        if scanner.damage:
            self.damage = f"{scanner.damage} at position {scanner.position}"
        elif held is not None:
            yield held


class LocalCopy:
    """`is_whole`: the log has the segment from its first offset on. `knows_producers`: it also has the state of the
    producers as of that offset, without which its indexes may lack an aborted transaction. Raises DiskFault."""

    def __init__(self, log: Log, segment: RemoteSegment) -> None:
        self.segment = segment
        self.is_whole = log.segments[0].base <= segment.start_offset and segment.end_offset <= log.written_end
        offset, producers = (
            log.tiering.producers_before(segment.start_offset) if self.is_whole else (segment.start_offset, b"")
        )
        self._snapshot = offset, producers
        self.knows_producers = not log.has_remote_part or offset >= log.segments[0].base
        self._history: list[tuple[File, int]] = []
        self._bounds: list[tuple[File, int, int | None, int | None]] = []
        """Of each file its size, and where to look for the segment's first and last batch if these lie within it."""
        for local, end_offset in log.tiering.segments_between(offset, segment.end_offset):
            if _is_missing(local):
                self.knows_producers = False
                continue
            self._history.append((local.file(), local.size))
            if end_offset > segment.start_offset:
                first = local.position_for(segment.start_offset) if local.base < segment.start_offset else None
                last = local.position_for(segment.end_offset) if end_offset > segment.end_offset else None
                self._bounds.append((local.file(), local.size, first, last))
        self._epochs = LeaderEpochs(log.epochs.below(segment.end_offset) or segment.epochs).encode()
        place = log.segments[0].open_files, log.path, segment.start_offset, 0
        self._new_indexer = partial(Segment, *place, interval_bytes=_INDEX_INTERVAL_BYTES)

    def batches(self, rest: Rest) -> JoinedBatches:
        """Raises DiskFault."""
        spans = []
        for file, size, first, last in self._bounds:
            start = 0 if first is None else _position_of(self.segment.start_offset, file, first, size, rest)
            end = size if last is None else _position_of(self.segment.end_offset, file, last, size, rest)
            spans.append(_Span(file, start, max(start, end)))
        return JoinedBatches(spans)

    def indexes(self, rest: Rest) -> dict[IndexKind, bytes] | None:
        """The segment's indexes, built from the batches. None unless these are complete and undamaged, and fit the
        segment's metadata. Raises DiskFault."""
        segment, batches, indexer = self.segment, self.batches(rest), self._new_indexer()
        if not self.is_whole or batches.size_bytes != segment.size_bytes:
            return None
        indexer.begin()
        sound, is_stamped = SoundBatches(batches, batches.size_bytes, segment, rest), bool(batches.size_bytes)
        for position, header in sound:
            indexer.note(header[0] + header[6], position, header[1] + LENGTH_PREFIX_BYTES, header[8])
            is_stamped &= header[8] >= max(header[7], 0)
        if sound.damage or (is_stamped and indexer.max_timestamp != segment.max_timestamp_ms):
            return None
        offset, producers = self._snapshot[0], producer_snapshot.decode(self._snapshot[1])
        aborted = [
            entry
            for file, size in self._history
            for entry in replay_producers(file, size, offset, producers, rest, segment.end_offset)
            if entry.last_offset >= segment.start_offset
        ]
        offsets, timestamps = indexer.sealed_index()
        return {
            IndexKind.OFFSET: offsets,
            IndexKind.TIMESTAMP: timestamps,
            IndexKind.PRODUCER_SNAPSHOT: producer_snapshot.encode(producers),
            IndexKind.LEADER_EPOCH: self._epochs,
            **({IndexKind.TRANSACTION: encode_aborted(aborted)} if aborted else {}),
        }


def _is_missing(local: Segment) -> bool:
    """Whether the segment's file was removed while it was not open. Raises DiskFault."""
    try:
        local.file()
    except DiskFault as fault:
        if fault.code != ENOENT:
            raise
        return True
    return False


def _position_of(offset: int, file: File, position: int, size: int, rest: Rest) -> int:
    """Of the first batch from `position` on that has this offset or a later one, or else of the damage before it."""
    scanner = Scanner(file, position, size, next_offset=0, check=False)
    found = next((at for at, header in scanner.resting(rest) if header[0] + header[6] >= offset), None)
    return scanner.position if found is None else found
