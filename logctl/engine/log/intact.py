"""Whether a crash has left a log as an orderly stop would have, so that its recovery can wait for its first use.

The check reads the batch headers that recovery would read, the indexes of the last segment and the newest snapshot. It
changes nothing, and leaves everything unusual to recovery. An intact log is still recovered when it is opened. But the
node may stop in order before that, so nothing may be missing that such a stop writes, or Apache Kafka would trust an
incomplete time index.

The leader epochs are a check of their own, because only replication uses them while the log is not open.
"""

from __future__ import annotations

from typing import Final

from logctl.engine.log import index, producer_snapshot
from logctl.engine.log.disk import Disk, File
from logctl.engine.log.epochs import FILE_NAME as EPOCHS_FILE
from logctl.engine.log.epochs import LeaderEpochs
from logctl.engine.log.gaps import segment_bases
from logctl.engine.log.recovery import OF_A_BARE_LOG
from logctl.engine.log.scan import Header, Scanner
from logctl.engine.log.summary import ORDINARY_FILE
from logctl.wire.records import HEADER_BYTES

_OF_A_SEGMENT: Final = (".index", ".timeindex", ".txnindex")
_FIRST_SEGMENT: Final = f"{0:020d}.log"
_LONGEST_INTERVAL_BYTES: Final = 64 << 10

Batches = list[tuple[int, Header]]


def intact_tail(
    disk: Disk, path: str, names: list[str], start_offset: int, end_offset: int, interval_bytes: int
) -> Batches:
    """The last batches of the log with the files `names`; none unless it ends exactly at `end_offset`, its recovery
    point, and needs no repair. `interval_bytes`: its index.interval.bytes. Raises DiskFault."""
    if start_offset > end_offset:
        return []
    if set(names) == OF_A_BARE_LOG:
        return _tail(disk.open(f"{path}/{_FIRST_SEGMENT}"), 0, 0, end_offset, interval_bytes)
    if _has_expected_files(names, start_offset, end_offset) and _has_snapshot(disk, path, end_offset):
        return _indexed_tail(disk, path, max(segment_bases(names)), end_offset, interval_bytes)
    return []


def has_epochs_of(disk: Disk, path: str, tail: Batches, start_offset: int) -> bool:
    """Whether the leader epoch checkpoint agrees with the last batches, and has no later epoch. Raises DiskFault."""
    try:
        epochs = LeaderEpochs.decode(disk.read_file(f"{path}/{EPOCHS_FILE}"))
    except ValueError:
        return False
    ranges = [(header[2], header[0], header[0] + header[6]) for _, header in tail]
    return epochs.latest == ranges[-1][0] and epochs.agrees_with(ranges, start_offset)


def _tail(file: File, base: int, position: int, end_offset: int, interval_bytes: int) -> Batches:
    """The batches from the last index entry, at `position`, on; none unless the file ends with the offset before
    `end_offset`, and no batch begins where the index would need another entry."""
    wanted_bytes = min(interval_bytes, _LONGEST_INTERVAL_BYTES) + HEADER_BYTES
    chunk = file.pread(wanted_bytes, position)
    size = position + len(chunk) if 0 < len(chunk) < wanted_bytes else file.size()
    scanner = Scanner(file, position, size, next_offset=base, check=False)
    batches = scanner.batches_in(memoryview(chunk), position)
    return batches if scanner.position == size and scanner.next_offset == end_offset else []


def _indexed_tail(disk: Disk, path: str, base: int, end_offset: int, interval_bytes: int) -> Batches:
    """The same for a segment with index files; none unless these are complete."""
    stem = f"{path}/{base:020d}"
    entries = index.load(disk, f"{stem}.index", f"{stem}.timeindex")
    if entries is None or not entries.times or base + entries.time_offsets[-1] >= end_offset:
        return []
    position = entries.positions[-1] if entries.positions else 0
    batches = _tail(disk.open(f"{stem}.log"), base, position, end_offset, interval_bytes)
    if not batches or any(header[8] > entries.times[-1] for _, header in batches):
        return []
    _, first = batches[0]
    return batches if not entries.offsets or first[0] + first[6] == base + entries.offsets[-1] else []


def _has_expected_files(names: list[str], start_offset: int, end_offset: int) -> bool:
    """Whether the segments reach back to the start, the newest snapshot is at the end, no file is left over, and the
    last segment has no abort index, which recovery compares with the markers."""
    present, bases = set(names), segment_bases(names)
    newest_snapshot = max((name for name in names if name.endswith(".snapshot")), default="")
    return (
        min(bases, default=end_offset + 1) <= start_offset
        and EPOCHS_FILE in present
        and newest_snapshot == f"{end_offset:020d}.snapshot"
        and f"{max(bases):020d}.txnindex" not in present
        and all(map(ORDINARY_FILE.fullmatch, names))
        and all(f"{name[:20]}.log" in present for name in names if name.endswith(_OF_A_SEGMENT))
    )


def _has_snapshot(disk: Disk, path: str, offset: int) -> bool:
    """Whether the producer snapshot at this offset can be read."""
    try:
        producer_snapshot.decode(disk.read_file(f"{path}/{offset:020d}.snapshot"))
    except ValueError:
        return False
    return True
