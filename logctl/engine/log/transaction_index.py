"""Aborted transactions of a segment, in Apache Kafka's `.txnindex` format.

An entry, written with the marker that ended the transaction (so in the segment that holds the marker):

    version h = 0 | producer id q | first offset q | last offset q (the marker's) | last stable offset then q

Fetch responses list these for read_committed consumers, which then skip the records.
"""

from __future__ import annotations

import struct
from bisect import bisect_left
from collections.abc import Iterator
from typing import Final, NamedTuple

from logctl.engine.log.disk import Disk, File

_ENTRY: Final = struct.Struct(">hqqqq")


class AbortedTransaction(NamedTuple):
    producer_id: int
    first_offset: int
    last_offset: int
    last_stable_offset: int


class LoadedIndex:
    """The entries of one file in memory, packed as on disk. They are in the order of their markers."""

    __slots__ = ("_data",)

    def __init__(self, data: bytes) -> None:
        self._data = bytearray(data)

    @classmethod
    def of_file(cls, disk: Disk, path: str) -> LoadedIndex:
        """Raises DiskFault."""
        return cls(_whole_entries(disk, path))

    def __len__(self) -> int:
        return len(self._data) // _ENTRY.size

    def __getitem__(self, number: int) -> AbortedTransaction:
        return AbortedTransaction(*_ENTRY.unpack_from(self._data, number * _ENTRY.size)[1:])

    def fits(self, start_offset: int, end_offset: int) -> bool:
        """Whether the entries can be those of a segment with these offsets."""
        before = start_offset - 1
        whole = len(self) * _ENTRY.size
        for version, producer_id, first, last, stable in _ENTRY.iter_unpack(self._data[:whole]):
            is_plausible = not version and min(producer_id, first) >= 0 and max(first, stable - 1) <= last
            if not is_plausible or not before < last < end_offset:
                return False
            before = last
        return whole == len(self._data)

    def add(self, entry: AbortedTransaction) -> None:
        self._data += _ENTRY.pack(0, *entry)

    def ended_from(self, offset: int) -> Iterator[AbortedTransaction]:
        """The entries whose marker is at `offset` or behind it."""
        first = bisect_left(self, offset, key=lambda entry: entry.last_offset)
        return (self[number] for number in range(first, len(self)))


def _whole_entries(disk: Disk, path: str) -> bytes:
    data = disk.read_file(path) if disk.exists(path) else b""
    return data[: len(data) // _ENTRY.size * _ENTRY.size]


def append(file: File, entries: list[AbortedTransaction]) -> None:
    """Write entries behind the last whole entry of the file. Raises DiskFault."""
    whole = file.size() // _ENTRY.size * _ENTRY.size
    file.pwritev([b"".join(_ENTRY.pack(0, *entry) for entry in entries)], whole)


def load(disk: Disk, path: str) -> list[AbortedTransaction]:
    """Every entry in order; none when there is no file. Bytes that do not make an entry are ignored."""
    return [AbortedTransaction(*entry[1:]) for entry in _ENTRY.iter_unpack(_whole_entries(disk, path))]


def rewrite(disk: Disk, path: str, entries: list[AbortedTransaction]) -> None:
    """The file holds exactly these, durably; without entries there is no file. Raises DiskFault."""
    if entries:
        disk.write_file(path, b"".join(_ENTRY.pack(0, *entry) for entry in entries))
    else:
        disk.remove(path)


def cut(disk: Disk, path: str, end_offset: int) -> None:
    """The log ends at `end_offset` now: forget transactions that ended behind it. Raises DiskFault."""
    known = load(disk, path)
    kept = [entry for entry in known if entry.last_offset < end_offset]
    if kept != known:
        rewrite(disk, path, kept)
