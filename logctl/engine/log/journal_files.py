"""The files of a flush journal (`flush_journal.py`): their format, and their replay after an unclean stop.

A file is a sequence of frames. Each frame begins at a multiple of 4 KiB, so no write touches an earlier frame.

    frame   CRC-32C of the rest (4 bytes), format version (2), lap (8), token (8), size of the entries (4), entries
    entry   size of the name (2), position (8), size of the data (4), name, data

An entry with data holds bytes of the segment file that it names, such as `orders-0/00000000000000000000.log`. An entry
without data names a log's folder, and cancels that log's earlier entries. An entry without data that is named
`FOLDER:ID` gives the log's topic id in hex, before a segment's first entry in each lap. Release 0.5.0 writes no ids,
and takes such an entry for the cancellation of an unknown log.

A file is overwritten in each *lap*. The lap's frames end at the first frame with another lap, another token or a wrong
checksum. The token is random, so no record of an earlier lap can pass as a frame.
"""

from __future__ import annotations

import errno
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field
from struct import Struct
from typing import Final

from logctl.engine.log.checkpoints import remove_clean_shutdown
from logctl.engine.log.directory import read_topic_id
from logctl.engine.log.disk import BLOCK_BYTES, Disk, DiskFault, File, sync_volume
from logctl.engine.log.scan import Scanner
from logctl.engine.log.strays import keep_journal_batches
from logctl.wire.checksum import crc32c
from logctl.wire.records import iter_batches

FOLDER: Final = "flush-journal.needs-logctl"
"""Apache Kafka refuses a log directory with this folder, and so cannot start without the journal's records."""
FILE_NAMES: Final = ("a.journal", "b.journal")
MANY_SEGMENTS: Final = 256
"""More segments are synced with their whole file system."""
_VERSION: Final = 1
_CRC_BYTES: Final = 4
_FRAME: Final = Struct(">HQ8sI")
_ENTRY: Final = Struct(">HQI")
_HEADER_BYTES: Final = _CRC_BYTES + _FRAME.size

_Ranges = list[tuple[int, bytearray]]
"""Positions in one segment file, with the bytes that belong there."""


@dataclass(slots=True)
class _LogEntries:
    """The journal's content for one log. `segments`: by the file's path."""

    topic_id: bytes | None = None
    segments: dict[str, _Ranges] = field(default_factory=dict)


def encode_entry(name: str, position: int = 0, data: bytes = b"") -> bytes:
    encoded = name.encode()
    return _ENTRY.pack(len(encoded), position, len(data)) + encoded + data


def encode_topic_id(folder: str, topic_id: bytes) -> bytes:
    return encode_entry(f"{folder}:{topic_id.hex()}")


def encode_frame(lap: int, token: bytes, entries: bytes) -> bytes:
    checked = _FRAME.pack(_VERSION, lap, token, len(entries)) + entries
    padding = bytes(-(_CRC_BYTES + len(checked)) % BLOCK_BYTES)
    return b"".join((crc32c(checked).to_bytes(_CRC_BYTES), checked, padding))


def replay_journal(disk: Disk, log_dir: str) -> list[str]:
    """Write the journal's batches to their segments, flush the segments, and remove the journal. The batches of a
    deleted topic are left out, also if a new topic has its name.

    Returns sentences for the node's log. Does nothing without a journal. Raises DiskFault, and can be repeated then.
    """
    if not disk.exists(f"{log_dir}/{FOLDER}"):
        return []
    remove_clean_shutdown(disk, log_dir)  # from a release that has ignored the journal
    notes: list[str] = []
    segments: dict[str, _Ranges] = {}
    for folder, log in _read_logs(disk, log_dir).items():
        if log.topic_id is None or read_topic_id(disk, f"{log_dir}/{folder}", notes) in (None, log.topic_id):
            segments.update((path, ranges) for path, ranges in log.segments.items() if disk.exists(path))
    if restored := sum(_restore(disk, disk.open(path), ranges, notes) for path, ranges in segments.items()):
        notes.append(f"The last batches of {restored} segment(s) in {log_dir} were restored from the flush journal")
    if len(segments) <= MANY_SEGMENTS or not sync_volume(disk, log_dir):
        for path in segments:
            disk.open(path).sync()
    remove_journal(disk, log_dir)
    return notes


def remove_journal(disk: Disk, log_dir: str) -> None:
    """Remove a journal whose batches are durable in their segments. Raises DiskFault."""
    folder = f"{log_dir}/{FOLDER}"
    if disk.exists(folder):
        for path in _paths_by_lap(disk, log_dir):  # the later lap may cancel entries of the earlier lap
            disk.remove(path)
            disk.sync_dir(folder)
        for name in disk.listdir(folder):
            disk.remove(f"{folder}/{name}")
        disk.remove_dir(folder)
        disk.sync_dir(log_dir)


def _paths_by_lap(disk: Disk, log_dir: str) -> list[str]:
    paths = filter(disk.exists, (f"{log_dir}/{FOLDER}/{name}" for name in FILE_NAMES))
    return sorted(paths, key=lambda path: next((lap for lap, _ in _frames(disk.open(path))), 0))


def _frames(file: File) -> Iterator[tuple[int, bytes]]:
    """Yield the lap and the entries of each frame of the file's latest lap."""
    position, end, first = 0, file.size(), None
    while position + _HEADER_BYTES <= end:
        header = file.pread(_HEADER_BYTES, position)
        version, lap, token, size = _FRAME.unpack_from(header, _CRC_BYTES)
        first = first or (lap, token)
        if (lap, token) != first or not 0 < size <= end - position:
            return
        checked = file.pread(_FRAME.size + size, position + _CRC_BYTES)
        if crc32c(checked) != int.from_bytes(header[:_CRC_BYTES]):
            return
        if version != _VERSION:
            hint = "Start and stop the node once with the logctl that ran it last"
            raise DiskFault("Reading", file.path, errno.EINVAL, hint, "a newer logctl has written the flush journal")
        yield lap, checked[_FRAME.size :]
        position += _HEADER_BYTES + size
        position += -position % BLOCK_BYTES


def _entries(frame: bytes) -> Iterator[tuple[str, int, bytes]]:
    start = 0
    while start < len(frame):
        name_bytes, position, data_bytes = _ENTRY.unpack_from(frame, start)
        name_end = start + _ENTRY.size + name_bytes
        start = name_end + data_bytes
        yield frame[name_end - name_bytes : name_end].decode(), position, frame[name_end:start]


def _read_logs(disk: Disk, log_dir: str) -> dict[str, _LogEntries]:
    """Return the entries that were not cancelled, by the name of their log's folder, with adjacent entries joined."""
    logs: dict[str, _LogEntries] = defaultdict(_LogEntries)
    frames = (frame for path in _paths_by_lap(disk, log_dir) for _, frame in _frames(disk.open(path)))
    for name, position, data in (entry for frame in frames for entry in _entries(frame)):
        if data:
            ranges = logs[name.partition("/")[0]].segments.setdefault(f"{log_dir}/{name}", [])
            if ranges and ranges[-1][0] + len(ranges[-1][1]) == position:
                ranges[-1][1].extend(data)
            else:
                ranges.append((position, bytearray(data)))
        elif ":" in name:
            folder, _, topic_id = name.partition(":")
            logs[folder].topic_id = bytes.fromhex(topic_id)
        else:
            logs.pop(name, None)
    return logs


def _restore(disk: Disk, file: File, ranges: _Ranges, notes: list[str]) -> bool:
    """Write the ranges as far as they fit, and return whether the file has gained any. Bytes that seem to be there are
    written too, because after a failed flush they may be only in the page cache."""
    was_incomplete = False
    for position, data in ranges:
        present = file.pread(len(data), position)
        if position > file.size() or _has_other_batches(file, position, present, data):
            kept = keep_journal_batches(disk, file.path.rpartition("/")[0], _missing_batches(file, ranges))
            notes.append(f"The batches in the flush journal do not continue {file.path}, and were set aside in {kept}")
            break
        was_incomplete |= present != data
        file.pwritev([data], position)
    return was_incomplete


def _missing_batches(file: File, ranges: _Ranges) -> list[memoryview]:
    """Return the batches that the file does not have at their positions. Ranges may overlap."""
    missing = {}
    for start, data in ranges:
        position = start
        for batch in iter_batches(data):
            if file.pread(len(batch), position) != batch:
                missing[position] = batch
            position += len(batch)
    return list(missing.values())


def _has_other_batches(file: File, position: int, present: bytes, data: bytearray) -> bool:
    """Return whether `data` would overwrite intact batches. A power failure leaves zeros or garbage instead."""
    if data.startswith(present.rstrip(b"\0")):
        return False
    differs_at = next((index for index, byte in enumerate(present) if byte and byte != data[index]), None)
    if differs_at is None:
        return False
    scanner = Scanner(file, 0, file.size(), next_offset=0)
    for _ in scanner.chunks():
        pass
    return scanner.position > position + differs_at
