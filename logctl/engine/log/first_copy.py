"""The mark of a compacted log that is being copied from empty, and has not caught up yet.

A leader keeps the tombstones and markers that such a replica lacks. The other replicas may have removed them before the
copy began, together with the records that they apply to. So the copy cannot continue from another leader: it might keep
a record from the first leader, and never get its tombstone or its abort marker.

A replica that a reassignment is adding counts as such a copy even without the mark. Its log may be left from an earlier
assignment whose end the broker missed, and no tombstone was kept for it in between. The removal of a replica begins a
leader epoch, so a log that was appended to in the current epoch belongs to the current assignment.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from logctl.engine.log.checkpoints import format_lines, parse_lines
from logctl.engine.log.disk import Disk

MARK: Final = "first-copy"


class FirstCopy(NamedTuple):
    """The copy began in this leader epoch, and is complete at `end_offset`: the high watermark at that time."""

    leader_epoch: int
    end_offset: int


def read_mark(disk: Disk, directory: str) -> FirstCopy:
    """A damaged mark matches no leader epoch. Raises DiskFault."""
    try:
        [[leader_epoch, end_offset]] = parse_lines(disk.read_file(f"{directory}/{MARK}"), 2)
        return FirstCopy(int(leader_epoch), int(end_offset))
    except ValueError:
        return FirstCopy(-1, 1 << 63)


def write_mark(disk: Disk, directory: str, copy: FirstCopy | None) -> None:
    """Write the mark durably, or remove it. Raises DiskFault."""
    if copy is None:
        disk.remove(f"{directory}/{MARK}")
    else:
        disk.write_file(f"{directory}/{MARK}", format_lines([f"{copy.leader_epoch} {copy.end_offset}"]))
