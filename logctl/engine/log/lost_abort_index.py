"""Restoring the abort index of a segment, before its offset index is rebuilt.

A segment without aborted transactions has no `.txnindex`. Apache Kafka therefore rebuilds that file only if `.index` is
missing, and would serve aborted records from a segment that has got back its `.index` alone.
"""

from __future__ import annotations

from collections.abc import Iterator

from logctl.engine.log import producer_snapshot, transaction_index
from logctl.engine.log.abort_replay import AbortReplay, is_abort_marker, open_transactions
from logctl.engine.log.disk import Disk, File
from logctl.engine.log.gaps import segment_bases
from logctl.engine.log.scan import Header, Scanner, next_sound_batch


def restore_abort_index(disk: Disk, directory: str, base: int, file: File, end_offset: int) -> bool:
    """Add the entries that the abort index of the segment in `file` lacks for its markers below `end_offset`, durably.
    Returns whether it lacked any. Raises DiskFault."""
    markers = {header[0] for at, header in _batches(file, base) if is_abort_marker(file, at, header)}
    if not markers:
        return False
    path = f"{directory}/{base:020d}.txnindex"
    stored = transaction_index.load(disk, path)
    missing = {offset for offset in markers if offset < end_offset} - {entry.last_offset for entry in stored}
    if not missing:
        return False
    bases, opened = _replay_start(disk, directory, base)
    replay = AbortReplay(bases[0], opened)
    for each in bases:
        replay.begin_segment(())
        segment_file = disk.open(f"{directory}/{each:020d}.log")
        for at, header in _batches(segment_file, each):
            replay.add(segment_file, at, header)
    added = [entry for entry in replay.entries if entry.last_offset in missing]
    if added:
        transaction_index.rewrite(disk, path, sorted(stored + added, key=lambda entry: entry.last_offset))
    return bool(added)


def _replay_start(disk: Disk, directory: str, base: int) -> tuple[list[int], dict[int, int] | None]:
    """The segments to replay, which end with the segment at `base`, and the transactions that are open before them.

    A snapshot does not count if compaction has run behind it: the marker of an open transaction may be gone.
    """
    bases = sorted(each for each in segment_bases(disk.listdir(directory)) if each <= base)
    for at in reversed(range(len(bases))):
        path = f"{directory}/{bases[at]:020d}"
        end_offset = _end_if_uncompacted(disk.open(f"{path}.log"), bases[at])
        if end_offset is None or (bases[at] != base and end_offset != bases[at + 1]):
            break
        try:
            if disk.exists(f"{path}.snapshot"):
                return bases[at:], open_transactions(producer_snapshot.decode(disk.read_file(f"{path}.snapshot")))
        except ValueError:
            continue
    return bases, None


def _end_if_uncompacted(file: File, base: int) -> int | None:
    end_offset = base
    for _, header in _batches(file, base):
        if header[0] != end_offset or header[12] <= header[6]:
            return None
        end_offset += header[6] + 1
    return end_offset


def _batches(file: File, base: int) -> Iterator[tuple[int, Header]]:
    """The headers of a segment, also behind a damaged header if the next batch can be found."""
    size = file.size()
    start: tuple[int, int] | None = 0, base
    while start is not None:
        scanner = Scanner(file, start[0], size, next_offset=start[1], check=False)
        yield from scanner
        start = next_sound_batch(file, scanner.position, size) if scanner.damage else None
