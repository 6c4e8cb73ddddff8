"""Aborted transactions of a segment, in Apache Kafka's `.txnindex` format.

An entry, written with the marker that ended the transaction (so in the segment that holds the marker):

    version h = 0 | producer id q | first offset q | last offset q (the marker's) | last stable offset then q

Fetch responses list these for read_committed consumers, which then skip the records.
"""

from __future__ import annotations

import struct
from bisect import bisect_left
from collections.abc import Iterable, Iterator
from typing import Final, NamedTuple

from logctl.engine.log.disk import Disk, File

_ENTRY: Final = struct.Struct(">hqqqq")


class AbortedTransaction(NamedTuple):
    producer_id: int
    first_offset: int
    last_offset: int
    last_stable_offset: int

    @property
    def is_plausible(self) -> bool:
        return min(self) >= 0 and max(self.first_offset, self.last_stable_offset - 1) <= self.last_offset


def _entry(producer_id: int, first: int, last: int, stable: int) -> AbortedTransaction:
    return AbortedTransaction(producer_id=producer_id, first_offset=first, last_offset=last, last_stable_offset=stable)


def _packed(entry: AbortedTransaction) -> bytes:
    return _ENTRY.pack(0, entry.producer_id, entry.first_offset, entry.last_offset, entry.last_stable_offset)


class LoadedIndex:
    """The entries of one file in memory, packed as on disk. They are in the order of their markers."""

    __slots__ = ("_data",)

    def __init__(self, data: bytes) -> None:
        self._data = bytearray(data)

    def __bytes__(self) -> bytes:
        return bytes(self._data)

    def __len__(self) -> int:
        return len(self._data) // _ENTRY.size

    def __getitem__(self, number: int) -> AbortedTransaction:
        return _entry(*_ENTRY.unpack_from(self._data, number * _ENTRY.size)[1:])

    def fits(self, start_offset: int, end_offset: int) -> bool:
        """Whether the entries can be those of a segment with these offsets."""
        before = start_offset - 1
        whole = len(self) * _ENTRY.size
        for version, *fields in _ENTRY.iter_unpack(self._data[:whole]):
            entry = _entry(*fields)
            if version or not entry.is_plausible or not before < entry.last_offset < end_offset:
                return False
            before = entry.last_offset
        return whole == len(self._data)

    def add(self, entry: AbortedTransaction) -> None:
        self._data += _packed(entry)

    def cut(self, end_offset: int) -> None:
        """Remove the entries whose marker is at `end_offset` or behind it."""
        del self._data[bisect_left(self, end_offset, key=lambda entry: entry.last_offset) * _ENTRY.size :]

    def ended_from(self, offset: int) -> Iterator[AbortedTransaction]:
        """The entries whose marker is at `offset` or behind it."""
        first = bisect_left(self, offset, key=lambda entry: entry.last_offset)
        return (self[number] for number in range(first, len(self)))


def content(disk: Disk, path: str) -> bytes:
    """The bytes of the file; none if it does not exist. Raises DiskFault."""
    return disk.read_file(path) if disk.exists(path) else b""


def encode(entries: Iterable[AbortedTransaction]) -> bytes:
    return b"".join(_packed(entry) for entry in entries)


def decode(data: bytes) -> list[AbortedTransaction]:
    """Bytes that do not make an entry are ignored."""
    whole = data[: len(data) // _ENTRY.size * _ENTRY.size]
    return [_entry(*entry[1:]) for entry in _ENTRY.iter_unpack(whole)]


def append(file: File, entries: list[AbortedTransaction]) -> None:
    """Write entries behind the last whole entry of the file. Raises DiskFault."""
    whole = file.size() // _ENTRY.size * _ENTRY.size
    file.pwritev([encode(entries)], whole)


def load(disk: Disk, path: str) -> list[AbortedTransaction]:
    """Every entry in order; none when there is no file."""
    return decode(content(disk, path))


def rewrite(disk: Disk, path: str, entries: list[AbortedTransaction]) -> None:
    """The file holds exactly these, durably; without entries there is no file. Raises DiskFault."""
    if entries:
        disk.write_file(path, encode(entries))
    else:
        disk.remove(path)


def cut(disk: Disk, path: str, end_offset: int) -> None:
    """The log ends at `end_offset` now: forget transactions that ended behind it. Raises DiskFault."""
    known = load(disk, path)
    kept = [entry for entry in known if entry.last_offset < end_offset]
    if kept != known:
        rewrite(disk, path, kept)
