"""Indexes and producer snapshots for kafka-dump-log, each index compared with the log that it belongs to."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterable, Iterator, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Final

from logctl.cli.apache.failures import ScriptFailure
from logctl.cli.apache.options import GivenOptions
from logctl.common.errors import UsageError

if TYPE_CHECKING:
    from logctl.admin.records.log_files import IndexEntry, TimeEntry

_INT_MAX: Final = 2**31 - 1
_CORRUPT: Final = "org.apache.kafka.storage.internals.log.CorruptIndexException"


def optional_long(value: int | None) -> str:
    """As Java writes a number that may be missing."""
    return "OptionalLong.empty" if value is None else f"OptionalLong[{value}]"


class Mismatches:
    """What differs between indexes and logs, by file, reported at the end."""

    def __init__(self) -> None:
        self.offsets: dict[Path, dict[int, int]] = {}
        self.timestamps: dict[Path, list[tuple[int, int]]] = {}
        self.disorder: dict[Path, list[tuple[int, int]]] = {}
        self.absent: dict[Path, list[tuple[int, int]]] = {}

    def report(self) -> None:
        for path, offsets in self.offsets.items():
            _complain(f"Mismatches in :{path.absolute()}", "  Index offset: {}, log offset: {}", offsets.items())
        for path, pairs in self.timestamps.items():
            line = "  Index timestamp: {}, log timestamp: {}"
            _complain(f"Found timestamp mismatch in :{path.absolute()}", line, pairs)
        for path, pairs in self.disorder.items():
            line = "  Index timestamp: {}, Previously indexed timestamp: {}"
            _complain(f"Found out of order timestamp in :{path.absolute()}", line, pairs)
        for path, pairs in self.absent.items():
            line = "Indexed offset: {}, found log offset: {}"
            _complain(f"The following indexed offsets are not found in :{path.absolute()}", line, pairs)


def _complain(title: str, line: str, pairs: Iterable[tuple[int, int]]) -> None:
    print("\n".join([title, *(line.format(*pair) for pair in pairs)]), file=sys.stderr)


def dump(path: Path, given: GivenOptions, found: Mismatches) -> None:
    """Print a file whose suffix is one of `KINDS`."""
    KINDS[path.suffix](path, given, found)


def _offset_index(path: Path, given: GivenOptions, found: Mismatches) -> None:
    from logctl.admin.records.log_files import base_offset, read_batches, read_index

    entries = read_index(path)
    if not entries:
        print(f"{path} is empty.")
        return
    base = base_offset(path)
    if "index-sanity-check" in given:
        if entries[-1].offset <= base:
            last = entries[-1].offset
            raise _corrupt(path, f"the last offset is {last} which is no greater than the base offset {base}")
        _passed(path, 8)
        return
    batches = read_batches(path.with_suffix(".log"))
    batch = next(batches, None)
    for entry in _written(entries, base):
        while batch is not None and batch.position < entry.position:
            batch = next(batches, None)
        last = -1 if batch is None or batch.position != entry.position else batch.header.last_offset
        if last != entry.offset:
            found.offsets.setdefault(path, {})[entry.offset] = last
        if "verify-index-only" not in given:
            print(f"offset: {entry.offset} position: {entry.position}")


def _written[Entry: (IndexEntry, TimeEntry)](entries: Iterable[Entry], base: int) -> Iterator[Entry]:
    """Up to the zeros that a crash leaves at the end of an index."""
    for number, entry in enumerate(entries):
        if number and entry.offset == base:
            return
        yield entry


def _time_index(path: Path, given: GivenOptions, found: Mismatches) -> None:
    from logctl.admin.records.log_files import base_offset, read_batches, read_time_index

    entries, base = read_time_index(path), base_offset(path)
    if "index-sanity-check" in given:
        _check_order(path, entries, base)
        _passed(path, 12)
        return
    batches = read_batches(path.with_suffix(".log"))
    batch = next(batches, None)
    before = -1
    for entry in _written(entries, base):
        while batch is not None and batch.header.last_offset < entry.offset:
            batch = next(batches, None)
        if batch is None or batch.header.last_offset != entry.offset:
            last = -1 if batch is None else batch.header.last_offset
            found.absent.setdefault(path, []).append((entry.offset, last))
        else:
            newest = max((record.timestamp for record in batch.records()), default=-1)
            if newest != entry.timestamp:
                found.timestamps.setdefault(path, []).append((entry.timestamp, newest))
            if before >= entry.timestamp:
                found.disorder.setdefault(path, []).append((entry.timestamp, before))
        if "verify-index-only" not in given:
            print(f"timestamp: {entry.timestamp} offset: {entry.offset}")
        before = entry.timestamp


def _check_order(path: Path, entries: Sequence[TimeEntry], base: int) -> None:
    """Raises ScriptFailure when the last entry does not lie behind the first, or before the log's first offset."""
    if entries and entries[-1].timestamp < entries[0].timestamp:
        last, first = entries[-1].timestamp, entries[0].timestamp
        raise _corrupt(path, f"the last timestamp is {last} which is less than the first timestamp {first}")
    if entries and entries[-1].offset < base:
        raise _corrupt(path, f"the last offset is {entries[-1].offset} which is less than the first offset {base}")


def _corrupt(path: Path, what: str) -> ScriptFailure:
    return ScriptFailure(f"Corrupt index found, index file ({path.absolute()}) has non-zero size but {what}", _CORRUPT)


def _passed(path: Path, entry_bytes: int) -> None:
    """Raises ScriptFailure for a file that ends inside an entry."""
    size = path.stat().st_size
    if size % entry_bytes:
        raise ScriptFailure(
            f"Index file {path.absolute()} is corrupt, found {size} bytes which is neither positive nor a multiple of "
            f"{entry_bytes}",
            _CORRUPT,
        )
    print(f"{path} passed sanity check.")


def _aborted(path: Path, given: GivenOptions, found: Mismatches) -> None:
    from logctl.admin.records.log_files import read_aborted

    for one in read_aborted(path):
        print(
            f"version: {one.version} producerId: {one.producer_id} firstOffset: {one.first_offset} "
            f"lastOffset: {one.last_offset} lastStableOffset: {one.last_stable_offset}"
        )


def _producers(path: Path, given: GivenOptions, found: Mismatches) -> None:
    from logctl.admin.records.log_files import read_producers

    try:
        entries = read_producers(path)
    except UsageError as damaged:
        print(damaged.message, file=sys.stderr)
        return
    for one in entries:
        start = None if one.current_txn_first_offset < 0 else one.current_txn_first_offset
        line = (
            f"producerId: {one.producer_id} producerEpoch: {one.epoch} coordinatorEpoch: {one.coordinator_epoch} "
            f"currentTxnFirstOffset: {optional_long(start)} lastTimestamp: {one.timestamp}"
        )
        if one.last_offset >= 0:
            first = (one.last_sequence - one.offset_delta) & _INT_MAX
            line += (
                f" firstSequence: {first} lastSequence: {one.last_sequence} lastOffset: {one.last_offset} "
                f"offsetDelta: {one.offset_delta} timestamp: {one.timestamp}"
            )
        print(line)


KINDS: Final[dict[str, Callable[[Path, GivenOptions, Mismatches], None]]] = {
    ".index": _offset_index,
    ".timeindex": _time_index,
    ".snapshot": _producers,
    ".txnindex": _aborted,
}
"""By suffix."""
