"""The part of a tiered log that is only in remote storage: the offsets from its start to its first local segment.

The checkpoint of a log directory can be older than the last retention, so a start offset below the first segment does
not prove that such a part exists. The file `remote-log-start-offset` does: it is written, with the start offset of that
moment, before a segment is removed in favour of its remote copy. It is removed when the log is all local again.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from logctl.engine.log.checkpoints import format_lines, parse_lines
from logctl.engine.log.disk import Disk
from logctl.engine.log.producers import ProducerStates
from logctl.engine.log.segment import Segment

MARK: Final = "remote-log-start-offset"


class RemotePart(NamedTuple):
    """What a log needs in place of the records between the two offsets: their leader epochs, and the producers as of
    the end."""

    start_offset: int
    end_offset: int
    epochs: list[tuple[int, int]]
    producers: ProducerStates


def write_mark(disk: Disk, directory: str, start_offset: int, *, durable: bool) -> None:
    """Raises DiskFault."""
    disk.write_file(f"{directory}/{MARK}", format_lines([str(start_offset)]), durable)


def marked_start_offset(disk: Disk, directory: str) -> int | None:
    """None for a file that a power failure has torn. Raises DiskFault."""
    try:
        return int(parse_lines(disk.read_file(f"{directory}/{MARK}"), 1)[0][0])
    except ValueError, IndexError:
        return None


def remove_mark(disk: Disk, directory: str) -> None:
    """Durable on return. Raises DiskFault."""
    disk.remove(f"{directory}/{MARK}")
    disk.sync_dir(directory)


def set_aside_segments(segments: Sequence[Segment], fresh_id: bytes) -> str:
    """Move the batches of a log that is about to restart into a `*-stray` folder beside it. Returns that folder, or an
    empty text for a log without batches. A crash leaves the log shorter, without a gap. Raises DiskFault."""
    filled = [segment for segment in segments if segment.size]
    if not filled:
        return ""
    disk, directory = filled[0].open_files.disk, filled[0].path(".log").rpartition("/")[0]
    target = f"{directory}.{fresh_id.hex()}-stray"
    disk.mkdirs(target)
    disk.sync_dir(directory.rpartition("/")[0])
    for segment in reversed(segments):
        segment.release()
        if disk.exists(path := segment.path(".log")):
            disk.rename(path, path.replace(directory, target, 1))
    disk.sync_dir(target)
    return target
