"""Stray folders: `TOPIC-N.ID-stray` holds records that are no longer part of a log, until an operator removes it.

A stray folder is a whole log that was set aside, the end of a log that a truncation has removed, or batches of the
flush journal that did not fit their log. In the last two cases it has ordinary segment files, and the offsets are in
the file `truncation-checkpoint` or `journal-checkpoint`.

An *orphan* is a whole log with records that the metadata of a recovered quorum did not assign to the node. Its file
`orphan-checkpoint` names the stray folder, so the file takes effect, and loses its effect, with the folder's renaming.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from logctl.engine.log.checkpoints import format_lines, parse_lines
from logctl.engine.log.disk import Disk
from logctl.wire.checksum import crc32c
from logctl.wire.records import read_header

RECOVERED: Final = ".logctl-recovered"
"""A file in a log directory: the quorum was recovered, and the node has not compared its logs with the metadata yet."""
ORPHAN_FILE: Final = "orphan-checkpoint"
_SUFFIX: Final = "-stray"
_TRUNCATION_FILE: Final = "truncation-checkpoint"
_JOURNAL_FILE: Final = "journal-checkpoint"
_NAME_MAX_LENGTH: Final = 255


class Truncation(NamedTuple):
    """The records from `offset` up to `end_offset` were removed. `is_loss`: there is evidence that they include
    committed records. `is_from_journal`: only the flush journal had them. An orphan has the offsets -1."""

    offset: int
    end_offset: int
    is_loss: bool
    is_from_journal: bool = False


class Orphan(NamedTuple):
    """An orphan's stray folder, with the offsets that the checkpoints had for the log."""

    path: str
    partition: int
    start_offset: int
    recovery_point: int


def mark_orphan(disk: Disk, log_path: str, orphan: Orphan) -> None:
    """Mark a log that is about to be renamed to `orphan.path`, unless the log is empty. Raises DiskFault."""
    if any(disk.file_size(f"{log_path}/{name}") for name in disk.listdir(log_path) if name.endswith(".log")):
        line = f"{orphan.path.rpartition('/')[2]} {orphan.partition} {orphan.start_offset} {orphan.recovery_point}"
        disk.write_file(f"{log_path}/{ORPHAN_FILE}", format_lines([line]))


def read_orphan(disk: Disk, folder: str) -> Orphan | None:
    """Return the orphan in a stray folder, or None if the folder has another cause. Raises DiskFault."""
    if not disk.exists(path := f"{folder}/{ORPHAN_FILE}"):
        return None
    try:
        ((name, *numbers),) = parse_lines(disk.read_file(path), 4)
        return Orphan(folder, *map(int, numbers)) if folder.endswith(f"/{name}") else None
    except ValueError:
        return None


def stray_path(log_path: str, unique: bytes) -> str:
    """Return a path for a stray folder beside a log's folder. A very long topic name is shortened."""
    parent, _, name = log_path.rpartition("/")
    topic, _, partition = name.rpartition("-")
    ending = f"-{partition}.{unique.hex()}{_SUFFIX}"
    return f"{parent}/{topic[: _NAME_MAX_LENGTH - len(ending)]}{ending}"


def create_for_truncation(disk: Disk, path: str, truncation: Truncation) -> None:
    """Create the stray folder for the records that a truncation is about to remove. Raises DiskFault."""
    disk.mkdirs(path)
    disk.sync_dir(path.rpartition("/")[0])
    name = _JOURNAL_FILE if truncation.is_from_journal else _TRUNCATION_FILE
    line = f"{truncation.offset} {truncation.end_offset} {truncation.is_loss:d}"
    disk.write_file(f"{path}/{name}", format_lines([line]))


def keep_journal_batches(disk: Disk, log_path: str, batches: Sequence[memoryview]) -> str:
    """Write batches of the flush journal to a stray folder, and return its path. A repeated replay uses the same
    folder. Raises DiskFault."""
    offset, end_offset = read_header(batches[0]).base_offset, read_header(batches[-1]).last_offset + 1
    data = b"".join(batches)
    path = stray_path(log_path, crc32c(data).to_bytes(4) + offset.to_bytes(12))
    create_for_truncation(disk, path, Truncation(offset, end_offset, is_loss=True, is_from_journal=True))
    disk.write_file(f"{path}/{offset:020d}.log", data)
    return path


def list_strays(disk: Disk, log_dir: str) -> Iterator[tuple[str, Truncation | None]]:
    """Yield the path of each stray folder, and the truncation that made it, if any. Raises DiskFault."""
    for name in disk.listdir(log_dir):
        if name.endswith(_SUFFIX):
            yield f"{log_dir}/{name}", _read_truncation(disk, f"{log_dir}/{name}")


def _read_truncation(disk: Disk, folder: str) -> Truncation | None:
    is_from_journal = disk.exists(f"{folder}/{_JOURNAL_FILE}")
    path = f"{folder}/{_JOURNAL_FILE if is_from_journal else _TRUNCATION_FILE}"
    if not disk.exists(path):
        return Truncation(-1, -1, is_loss=True) if read_orphan(disk, folder) else None
    try:
        ((offset, end_offset, is_loss),) = parse_lines(disk.read_file(path), 3)
        return Truncation(int(offset), int(end_offset), is_loss == "1", is_from_journal)
    except ValueError:
        return None
