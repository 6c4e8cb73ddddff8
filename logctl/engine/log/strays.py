"""Stray folders: `TOPIC-N.ID-stray` holds records that are no longer part of a log, until an operator removes it.

A stray folder is either a whole log that was set aside, or the end of a log that a truncation has removed. In the
second case it has ordinary segment files, and the file `truncation-checkpoint` with the offsets.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, NamedTuple

from logctl.engine.log.checkpoints import format_lines, parse_lines
from logctl.engine.log.disk import Disk

_SUFFIX: Final = "-stray"
_TRUNCATION_FILE: Final = "truncation-checkpoint"
_NAME_MAX_LENGTH: Final = 255


class Truncation(NamedTuple):
    """The records from `offset` up to `end_offset` were removed. `is_loss`: there is evidence that they include
    committed records."""

    offset: int
    end_offset: int
    is_loss: bool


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
    disk.write_file(f"{path}/{_TRUNCATION_FILE}", format_lines([" ".join(str(int(value)) for value in truncation)]))


def list_strays(disk: Disk, log_dir: str) -> Iterator[tuple[str, Truncation | None]]:
    """Yield the path of each stray folder, and the truncation that made it, if any. Raises DiskFault."""
    for name in disk.listdir(log_dir):
        if name.endswith(_SUFFIX):
            yield f"{log_dir}/{name}", _read_truncation(disk, f"{log_dir}/{name}/{_TRUNCATION_FILE}")


def _read_truncation(disk: Disk, path: str) -> Truncation | None:
    if not disk.exists(path):
        return None
    try:
        ((offset, end_offset, is_loss),) = parse_lines(disk.read_file(path), 3)
        return Truncation(int(offset), int(end_offset), is_loss == "1")
    except ValueError:
        return None
