"""Segments that were set aside as `*.damaged`, though they were intact, are restored to their log.

Recovery sets aside what lies behind a gap that it takes for a loss. Where the gap turns out to be from compaction, the
segments fit again, provided that nothing was appended since (new records have a newer leader epoch). Behind new
records, old ones would become the latest values of their keys, and consumers would get them a second time. Segments
that do not fit stay set aside, and the node's log has the reason.

Crashes. The small files of a segment get their names back first, then its batches, one segment after the other: what
was restored before a crash is part of the log, and the next start restores the rest.

Replicas. The leader restores, and the others copy from it. Until all in-sync replicas have everything, the file
`taken-back-checkpoint` has the offset at which the restored segments begin: if another replica becomes leader, and this
one is truncated to that one's log, they are set aside again and not removed.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

from logctl.engine.log.checkpoints import format_lines, parse_lines
from logctl.engine.log.disk import Disk
from logctl.engine.log.gaps import Gaps
from logctl.engine.log.scan import Scanner
from logctl.engine.log.segment import SUFFIXES, Segment
from logctl.wire.records import HEADER, HEADER_BYTES

MARK: Final = "taken-back-checkpoint"
_SET_ASIDE: Final = re.compile(r"(\d{20})\.log\.damaged")


def set_aside_bases(names: Sequence[str]) -> list[int]:
    """The offsets that the set-aside segments among the files of a log begin at."""
    return sorted(int(found[1]) for name in names if (found := _SET_ASIDE.fullmatch(name)))


def set_aside_bytes(disk: Disk, path: str) -> int:
    """The size of all set-aside segments. Raises DiskFault."""
    return sum(disk.file_size(f"{path}/{base:020d}.log.damaged") for base in set_aside_bases(disk.listdir(path)))


def fitting(
    disk: Disk, path: str, gaps: Gaps, segments: Sequence[Segment], end_offset: int, notes: list[str]
) -> list[int]:
    """Where the set-aside segments begin that go on where the log ends. `notes` gets a sentence about the others.
    Raises DiskFault."""
    names = disk.listdir(path)
    bases = set_aside_bases(names)
    if not bases:
        return []
    last = next((segment for segment in reversed(segments) if segment.size), segments[-1])
    reason = ""
    if bases[0] < end_offset:
        reason = f"their offsets overlap those of the log, which now ends at offset {end_offset}"
    elif any(re.fullmatch(rf"{last.base:020d}\.log\.\d+\.damaged", name) for name in names):
        reason = f"the end of the preceding segment, {last.path('.log')}, is damaged"
    else:
        reason = gaps.loss(last.base, end_offset, bases[0])
    count, epoch = 0, _last_epoch(last)
    while not reason and count < len(bases):
        following = _first_epoch(disk, f"{path}/{bases[count]:020d}.log.damaged")
        if following < epoch:
            reason = f"newer records have been appended to the log in leader epoch {epoch}"
        else:
            count, epoch = count + 1, following
    if reason:
        notes.append(
            f"The segments in {path} that this node had set aside as *.damaged files (count: {len(bases) - count}, "
            f"first offset: {bases[count]}) were not restored to the partition's log: {reason}"
        )
    return bases[:count]


def _last_epoch(segment: Segment) -> int:
    """The leader epoch of the last batch; -1 without any."""
    epoch = -1
    if not segment.size:
        return epoch
    for _, header in Scanner(segment.file(), 0, segment.size, next_offset=segment.base, check=False):
        epoch = header[2]
    return epoch


def _first_epoch(disk: Disk, path: str) -> int:
    file = disk.open(path)
    try:
        header = file.pread(HEADER_BYTES, 0)
        return HEADER.unpack(header)[2] if len(header) == HEADER_BYTES else -1
    finally:
        file.close()


def put_back(disk: Disk, path: str, bases: Sequence[int]) -> None:
    """Give these segments their names again, durably. Raises DiskFault."""
    if not disk.exists(f"{path}/{MARK}"):
        disk.write_file(f"{path}/{MARK}", format_lines([str(bases[0])]))
    for base in bases:
        for suffix in (*SUFFIXES[1:], SUFFIXES[0]):
            name = f"{path}/{base:020d}{suffix}"
            if disk.exists(f"{name}.damaged") and not disk.exists(name):
                disk.rename(f"{name}.damaged", name)
    disk.sync_dir(path)


def marked_offset(disk: Disk, path: str) -> int | None:
    """Where the segments begin that were taken back and may not be on other replicas yet. Raises DiskFault."""
    try:
        return int(parse_lines(disk.read_file(f"{path}/{MARK}"), 1)[0][0])
    except ValueError, IndexError:
        return None
