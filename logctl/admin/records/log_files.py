"""The files of a partition's directory, read where they lie: segments, snapshots of the metadata log, indexes, producer
snapshots and aborted transactions. Apache Kafka and logctl nodes write the same formats.

    NAME.log, OFFSET-EPOCH.checkpoint   record batches
    NAME.index                          relative offset i | position i
    NAME.timeindex                      timestamp q | relative offset i
    NAME.snapshot                       `logctl.wire.stored.producer_snapshot`
    NAME.txnindex                       version h | producer id q | first, last and last stable offset q

A file may be the one that a node is writing: what is incomplete at its end is counted, not an error.
"""

from __future__ import annotations

import struct
from collections.abc import Iterator
from pathlib import Path
from typing import Final, NamedTuple

from logctl.common.errors import UsageError
from logctl.common.files.sizes import ARTIFACT_MAX_BYTES, check_size, read_file
from logctl.common.stored_fields import StoredFields
from logctl.wire import compression
from logctl.wire.checksum import crc32c
from logctl.wire.errors import WireError
from logctl.wire.records import (
    CRC_START,
    HEADER_BYTES,
    LENGTH_PREFIX_BYTES,
    MAGIC,
    BatchHeader,
    Record,
    read_header,
    unchecked_records,
)  # fmt: skip
from logctl.wire.stored.producer_snapshot import ProducerEntry, ProducerSnapshot

_OFFSET_ENTRY: Final = struct.Struct(">ii")
_TIME_ENTRY: Final = struct.Struct(">qi")
_ABORTED_ENTRY: Final = struct.Struct(">hqqqq")
_SNAPSHOT_PREFIX: Final = struct.Struct(">hI")
_LENGTH: Final = struct.Struct(">i")
_SNAPSHOT_VERSION: Final = 1

type StoredRecord = Record


class StoredBatch(NamedTuple):
    """A batch at its position in a file. `valid`: it matches its checksum."""

    path: Path
    position: int
    header: BatchHeader
    valid: bool
    data: bytes

    @property
    def codec(self) -> str:
        """The name of its compression."""
        number = self.header.compression
        return compression.NAMES[number] if number < len(compression.NAMES) else f"unknown({number})"

    def records(self) -> Iterator[Record]:
        """Also those of a batch that does not match its checksum. Raises UsageError for what cannot be read."""
        try:
            yield from unchecked_records(self.data, self.header)
        except WireError as wrong:
            raise UsageError(f"{self.path}: the batch at position {self.position} cannot be read: {wrong}") from None


class IndexEntry(NamedTuple):
    offset: int
    position: int


class TimeEntry(NamedTuple):
    timestamp: int
    offset: int


class AbortedEntry(NamedTuple):
    version: int
    producer_id: int
    first_offset: int
    last_offset: int
    last_stable_offset: int


def read_batches(path: Path, limit: int | None = None) -> Iterator[StoredBatch]:
    """The complete batches within the first `limit` bytes of the file. Raises UsageError."""
    try:
        with path.open("rb") as file:
            end = path.stat().st_size if limit is None else min(limit, path.stat().st_size)
            position = 0
            while end - position >= HEADER_BYTES:
                file.seek(position)
                head = file.read(HEADER_BYTES)
                size = _checked_size(path, position, head)
                if size > end - position:
                    return
                check_size(size, f"the batch at position {position} of {path}", ARTIFACT_MAX_BYTES)
                file.seek(position)
                data = file.read(size)
                header = read_header(data)
                yield StoredBatch(path, position, header, crc32c(memoryview(data)[CRC_START:]) == header.crc, data)
                position += size
    except OSError as error:
        raise _unreadable(path, error) from None


def _checked_size(path: Path, position: int, head: bytes) -> int:
    """Of the batch that begins so. Raises UsageError for what is no batch of format 2."""
    size = int(_LENGTH.unpack_from(head, 8)[0]) + LENGTH_PREFIX_BYTES
    if head[16] != MAGIC:
        raise UsageError(
            f"{path}: the batch at position {position} has record format {head[16]}; only format {MAGIC} can be read"
        )
    if size < HEADER_BYTES:
        raise UsageError(
            f"{path}: the batch at position {position} is corrupt: its stated size, {size} bytes, is less than a "
            "batch header"
        )
    return size


def read_index(path: Path) -> list[IndexEntry]:
    """Raises UsageError."""
    base = base_offset(path)
    return [IndexEntry(base + relative, position) for relative, position in _entries(path, _OFFSET_ENTRY)]


def read_time_index(path: Path) -> list[TimeEntry]:
    """Raises UsageError."""
    base = base_offset(path)
    return [TimeEntry(timestamp, base + relative) for timestamp, relative in _entries(path, _TIME_ENTRY)]


def read_aborted(path: Path) -> list[AbortedEntry]:
    """Raises UsageError."""
    fields = StoredFields(AbortedEntry, "version producer_id first_offset last_offset last_stable_offset")
    return [fields.read(entry) for entry in _entries(path, _ABORTED_ENTRY)]


def read_producers(path: Path) -> list[ProducerEntry]:
    """Raises UsageError, also for a damaged file."""
    data = _read(path)
    if len(data) < _SNAPSHOT_PREFIX.size:
        raise UsageError(f"{path} is shorter than the header of a producer snapshot")
    version, stored = _SNAPSHOT_PREFIX.unpack_from(data)
    if version != _SNAPSHOT_VERSION:
        raise UsageError(f"Snapshot contained an unknown file version {version}")
    computed = crc32c(memoryview(data)[_SNAPSHOT_PREFIX.size :])
    if stored != computed:
        crcs = f"Stored crc: {stored}. Computed crc: {computed}"
        raise UsageError(f"Snapshot is corrupt (CRC is no longer valid). {crcs}")
    return ProducerSnapshot.decode(data, _SNAPSHOT_VERSION, 2)[0].producer_entries


def base_offset(path: Path) -> int:
    """The offset in the file's name. Raises UsageError."""
    text = path.name.partition(".")[0]
    if not text.isascii() or not text.isdigit():
        raise UsageError(
            f"{path}: the name of a segment file must begin with its base offset, as in 00000000000000000000.log"
        )
    return int(text)


def _entries(path: Path, entry: struct.Struct) -> Iterator[tuple[int, ...]]:
    """The complete ones."""
    data = _read(path)
    return entry.iter_unpack(memoryview(data)[: len(data) // entry.size * entry.size])


def _read(path: Path) -> bytes:
    try:
        return read_file(path, ARTIFACT_MAX_BYTES)
    except OSError as error:
        raise _unreadable(path, error) from None


def _unreadable(path: Path, error: OSError) -> UsageError:
    return UsageError(f"{path} cannot be read: {error.strerror}")
