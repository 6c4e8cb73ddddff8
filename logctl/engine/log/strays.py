"""Stray folders: `TOPIC-N.ID-stray` holds records that are no longer part of a log, until an operator removes it.

A stray folder is a whole log that was set aside, the end of a log that a truncation has removed, or batches of the
flush journal that did not fit their log. In the last two cases it has ordinary segment files, and the offsets are in
the file `truncation-checkpoint` or `journal-checkpoint`.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from logctl.engine.log.checkpoints import format_lines, parse_lines
from logctl.engine.log.disk import Disk
from logctl.wire.checksum import crc32c
from logctl.wire.records import read_header

_SUFFIX: Final = "-stray"
_TRUNCATION_FILE: Final = "truncation-checkpoint"
_JOURNAL_FILE: Final = "journal-checkpoint"
_NAME_MAX_LENGTH: Final = 255


class Truncation(NamedTuple):
    """The records from `offset` up to `end_offset` were removed. `is_loss`: there is evidence that they include
    committed records. `is_from_journal`: only the flush journal had them."""

    offset: int
    end_offset: int
    is_loss: bool
    is_from_journal: bool = False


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
        return None
    try:
        ((offset, end_offset, is_loss),) = parse_lines(disk.read_file(path), 3)
        return Truncation(int(offset), int(end_offset), is_loss == "1", is_from_journal)
    except ValueError:
        return None
