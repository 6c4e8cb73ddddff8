"""A closed segment on its way to remote storage. It holds its files open, so that another thread can read them.

Local copies are removed after an upload, so damage must not be uploaded: `inspect` checks every batch first. It builds
the indexes anew on the way, with fewer entries than local ones have, because a remote read is large anyway.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import suppress
from errno import EIO
from typing import Final, NamedTuple

from logctl.engine.log.disk import DiskFault, File
from logctl.engine.log.producer_snapshot import encode as encode_producers
from logctl.engine.log.producers import ProducerStates
from logctl.engine.log.replay import replay_producers
from logctl.engine.log.scan import Header, Scanner, segment_offsets
from logctl.engine.log.segment import Segment
from logctl.wire.errors import WireError
from logctl.wire.record_summary import summarize_records
from logctl.wire.records import LENGTH_PREFIX_BYTES, lacks_max_timestamp, read_header

_INDEX_INTERVAL_BYTES: Final = 64 << 10
_PART_BYTES: Final = 1 << 20

Rest = Callable[[int], None]
"""Called between two pieces of work, with the bytes that the next piece transfers."""


class DamagedExport(DiskFault):
    def __init__(self, path: str, start_offset: int, position: int, damage: str) -> None:
        hint = (
            "The broker automatically copies a damaged replica again from an in-sync replica. If no other replica is "
            "in sync, delete the damaged segment's records with `logctl topic trim`"
        )
        super().__init__("Checking", path, EIO, hint, f"{damage} at position {position}")
        self.start_offset = start_offset
        self.position = position


class ExportedIndexes(NamedTuple):
    """The small files of a segment, and the time of its newest record (-1: its records have none)."""

    offsets: bytes
    timestamps: bytes
    producers: bytes
    aborted: bytes
    newest_ms: int


class ProducerHistory(NamedTuple):
    """The producers as of an offset, and the files and sizes of the segments from there on."""

    offset: int
    producers: ProducerStates
    segments: list[tuple[File, int]]


class SegmentExport:
    """`epochs`: those of the whole log up to the segment's end. Raises DiskFault."""

    def __init__(
        self, segment: Segment, end_offset: int, epochs: list[tuple[int, int]], history: ProducerHistory
    ) -> None:
        self.start_offset = segment.base
        self.end_offset = end_offset
        self.size_bytes = segment.size
        self.epochs = epochs
        self._file = segment.file()
        self.modified_ms = segment.modified_ms()
        self._aborted = bytes(segment.aborted or b"")
        self._history = history
        self._indexer = segment.successor(_INDEX_INTERVAL_BYTES)

    def inspect(self, rest: Rest) -> ExportedIndexes:
        """To be called once. Raises DiskFault, DamagedExport."""
        indexer, unstamped_ms = self._indexer, -1
        scanner = Scanner(
            self._file, 0, self.size_bytes, next_offset=self.start_offset, offsets=segment_offsets(self.start_offset)
        )
        for position, header in scanner.resting(rest):
            indexer.note(header[0] + header[6], position, header[1] + LENGTH_PREFIX_BYTES, header[8])
            if header[8] < max(header[7], 0) and header[12] and lacks_max_timestamp(header[5], header[7], header[8]):
                unstamped_ms = max(unstamped_ms, self._newest_record_ms(position, header))
        if scanner.damage or scanner.next_offset > self.end_offset:
            damage = scanner.damage or "the segment's offsets overlap those of the next segment"
            raise DamagedExport(self._file.path, self.start_offset, scanner.position, damage)
        offset, producers, segments = self._history
        for file, size in segments:
            replay_producers(file, size, offset, producers, rest)
        newest_ms = max(indexer.max_timestamp, unstamped_ms)
        return ExportedIndexes(*indexer.sealed_index(), encode_producers(producers), self._aborted, newest_ms)

    def _newest_record_ms(self, position: int, header: Header) -> int:
        batch = self._file.pread(header[1] + LENGTH_PREFIX_BYTES, position)
        with suppress(WireError):  # malformed records have no timestamps
            return summarize_records(batch, read_header(batch)).max_timestamp
        return -1

    def parts(self, rest: Rest) -> Iterator[bytes]:
        """The content of the file. Raises DiskFault."""
        for position in range(0, self.size_bytes, _PART_BYTES):
            length = min(_PART_BYTES, self.size_bytes - position)
            rest(length)
            part = self._file.pread(length, position)
            if len(part) < length:
                raise DiskFault("Reading", self._file.path, EIO, reason="the file was truncated during its upload")
            yield part
