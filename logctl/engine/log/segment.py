"""One segment of a log: the file of batches from one offset on, and the small files beside it.

    00000000000000001500.log        batches
    00000000000000001500.index      see index.py
    00000000000000001500.timeindex
    00000000000000001500.txnindex   aborted transactions, only where there were any
    00000000000000001500.snapshot   producers as of this offset, see producer_snapshot.py

Theory of operation. A segment holds no descriptor: it borrows one from `OpenFiles`, which keeps the most recently used
and lets go of the others, so thousands of partitions share a bounded number. `size` is what the file holds; while
batches are staged, `staged_size` is ahead of it. The index of the segment being written is in memory (`growing`); a
sealed segment has it in its files alone.

An *unstamped* batch lacks its max timestamp, so the time index does not know its records. Producers' batches get that
field when they are appended, but earlier versions of logctl stored them as they came: `newest_record_ms` finds these.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from copy import deepcopy
from typing import Final
from weakref import WeakSet

from logctl.engine.log import index
from logctl.engine.log.checkpoints import set_aside
from logctl.engine.log.descriptors import DescriptorBudget
from logctl.engine.log.disk import Disk, File, RealDisk, RealFile
from logctl.engine.log.flush_journal import FlushJournal
from logctl.engine.log.lost_abort_index import restore_abort_index
from logctl.engine.log.scan import Scanner, segment_offsets
from logctl.engine.log.transaction_index import AbortedTransaction, LoadedIndex
from logctl.wire.errors import WireError
from logctl.wire.record_summary import summarize_records
from logctl.wire.records import LENGTH_PREFIX_BYTES, lacks_max_timestamp, read_header

SUFFIXES: Final = (".log", ".index", ".timeindex", ".txnindex", ".snapshot")
UNKNOWN: Final = -2
_COPY_BYTES: Final = 1 << 20
_SEARCHED_AT_ONCE_BYTES: Final = 1 << 20
_KEPT_APPEND_BYTES: Final = 8 << 10
_KEPT_APPENDS: Final = 256


class OpenFiles:
    """The open files of a node's logs, at most `limit` at rest: by default a quarter of the process's limit, and
    fewer while descriptors are scarce (`descriptors.py`). Files in use elsewhere stay open until they are not."""

    def __init__(self, disk: Disk, limit: int | None = None) -> None:
        self.disk = disk
        self._budget = DescriptorBudget.of_process() if isinstance(disk, RealDisk) else DescriptorBudget()
        self._limit = limit or self._budget.limit // 4
        self._files: dict[Segment, File] = {}
        """By segment, because a later log may have the same paths."""
        self._released: WeakSet[RealFile] = WeakSet()
        """The files that have left `_files`, and are still in use elsewhere."""
        self.notes: list[str] = []
        """Sentences for the node's log about index files that a lookup has missed. The owner may clear them."""
        self.journals: dict[str, FlushJournal] = {}
        """By log directory."""
        self._appends: dict[Segment, tuple[int, bytes]] = {}
        """The position and the bytes of the last append of some segments."""

    def note_append(self, segment: Segment, batches: list[memoryview], size: int) -> None:
        """Keep a copy of a small append at the segment's end, which the journal and waiting fetches read next."""
        if size > _KEPT_APPEND_BYTES:
            self._appends.pop(segment, None)
            return
        if len(self._appends) >= _KEPT_APPENDS:
            self._appends.clear()
        self._appends[segment] = segment.size - size, b"".join(batches)

    def kept_append(self, segment: Segment, position: int, size: int) -> bytes | None:
        """Return these bytes of the segment if they are its last append, and a copy was kept."""
        kept_position, data = self._appends.get(segment, (-1, b""))
        return data if kept_position == position and len(data) == size else None

    def leave_journal(self, log_path: str) -> None:
        """Make sure that no replay of a flush journal writes earlier batches into this folder. Raises DiskFault."""
        if (journal := self.journals.get(log_path.rpartition("/")[0])) is not None:
            journal.leave(log_path)

    def get(self, segment: Segment) -> File:
        """The .log file, most recently used from now on. Raises DiskFault."""
        file = self._files.pop(segment, None)
        if file is None:
            file = self.disk.open(segment.path(".log"), not segment.exists)
            is_scarce = isinstance(file, RealFile) and file.fileno() >= self._budget.cached_files_end
            limit = min(self._limit, self._budget.reserve // 2 + 1) if is_scarce else self._limit
            while len(self._files) >= limit:
                self.forget(next(iter(self._files)))
        self._files[segment] = file
        return file

    def may_hold(self, file: File) -> bool:
        """Whether a file may stay open beyond `limit`, for a flush or a response."""
        if not isinstance(file, RealFile) or file.fileno() < self._budget.limit // 2:
            return True
        return len(self._files) < self._limit and file.fileno() < self._budget.held_files_end

    def forget(self, segment: Segment) -> None:
        """Its file is renamed or removed, or not needed any more."""
        self._appends.pop(segment, None)
        if isinstance(file := self._files.pop(segment, None), RealFile):
            self._released.add(file)

    def close_removed(self) -> None:
        """Free the space of removed segments that are still in use, for example by a response to a stalled client."""
        for file in list(self._released):
            if file.is_removed:
                file.revoke()

    def __len__(self) -> int:
        return len(self._files)


class Segment:
    """Batches from `base` on. `max_timestamp` of a sealed segment is UNKNOWN until it is read from disk."""

    __slots__ = (
        "_files",
        "_path",
        "_unstamped_from",
        "_unstamped_ms",
        "aborted",
        "base",
        "created_ms",
        "exists",
        "first_timestamp",
        "growing",
        "interval_bytes",
        "max_timestamp",
        "max_timestamp_offset",
        "since_index",
        "size",
        "staged_size",
    )

    def __init__(
        self, files: OpenFiles, directory: str, base: int, created_ms: int, *, interval_bytes: int, size: int = 0
    ) -> None:
        self._files = files
        self._path = f"{directory}/{base:020d}"
        self.base = base
        self.size = self.staged_size = size
        self.exists = size > 0
        self.created_ms = created_ms
        self.interval_bytes = interval_bytes
        self.growing: index.GrowingIndex | None = None
        self.aborted: LoadedIndex | None = None
        """The entries of the abort index that are known to be right (`checks.py`), if there are any."""
        self.since_index = 0
        self.max_timestamp = self.first_timestamp = UNKNOWN if size else -1
        self.max_timestamp_offset = base
        self._unstamped_from = 0 if size else None
        """The position from which unstamped batches may lie that `_unstamped_ms` does not cover."""
        self._unstamped_ms = -1

    @property
    def open_files(self) -> OpenFiles:
        """The open files that it shares."""
        return self._files

    def path(self, suffix: str) -> str:
        return self._path + suffix

    def index_paths(self) -> tuple[str, str]:
        return self._path + ".index", self._path + ".timeindex"

    def add_aborted(self, entries: Sequence[AbortedTransaction]) -> None:
        """Add entries to the abort index in memory."""
        for entry in entries:
            self.aborted = self.aborted or LoadedIndex(b"")
            self.aborted.add(entry)

    def file(self) -> File:
        """The .log file, created if the segment is new."""
        file = self._files.get(self)
        self.exists = True
        return file

    def modified_ms(self) -> int:
        """When the .log file was last written. Raises DiskFault."""
        return self._files.disk.modified_ms(self.path(".log"))

    def release(self) -> None:
        self._files.forget(self)

    def begin(self) -> None:
        """A segment without batches, about to be written."""
        self.growing = index.GrowingIndex()

    def note(self, last_offset: int, position: int, size: int, max_timestamp: int) -> None:
        """Account for a batch that was put at `position`."""
        if max_timestamp > self.max_timestamp:
            self.max_timestamp = max_timestamp
            self.max_timestamp_offset = last_offset
        if self.since_index > self.interval_bytes:
            base = self.base
            assert self.growing is not None
            self.growing.add(last_offset - base, position, self.max_timestamp, self.max_timestamp_offset - base)
            self.since_index = 0
        self.since_index += size

    def note_unstamped(self) -> None:
        """An unstamped batch is about to be written."""
        if self._unstamped_from is None:
            self._unstamped_from = self.size

    def index_is_full(self, index_bytes: int) -> bool:
        return self.growing is not None and self.growing.is_full(index_bytes)

    # ---- the index files ----

    def write_index(self) -> None:
        """Bring the index files up to date. Raises DiskFault."""
        if self.growing is not None and self.exists:
            self.growing.write(self._files.disk, *self.index_paths())

    def seal(self) -> None:
        """No more batches will come: the last timestamp goes into the time index, and memory is given back.

        Raises DiskFault; the index stays in memory then and the call may be repeated.
        """
        if self.growing is not None:
            if self.max_timestamp >= 0:
                self.growing.add_time(self.max_timestamp, self.max_timestamp_offset - self.base)
            self.write_index()
            self.growing = None

    def load_index(self) -> bool:
        """Read the index files into memory, ready to go on writing; False if they are missing or no use."""
        loaded = index.load(self._files.disk, *self.index_paths())
        if loaded is not None and loaded.positions and loaded.positions[-1] >= self.size:
            return False
        self.growing = loaded
        return loaded is not None

    def scan_from(self, offset: int, *, check: bool = True, check_from: int = 0) -> Scanner:
        """Scan what lies behind the last index entry below `offset`, and index each batch again.

        `growing` must be loaded, or empty to scan everything. Its entries from `offset` on are removed. The entry at
        which the scan begins must match the batch found there, or the index is rebuilt. Stops at damage; `size` is not
        changed. For `check` and `check_from` see `Scanner`.
        """
        assert self.growing is not None
        position = self.growing.forget_from(offset - self.base)
        scanner = self._rescan(position, check, check_from)
        if position and scanner.position == position:
            self.growing.cut(0, 0)
            scanner = self._rescan(0, check, check_from)
        return scanner

    def _rescan(self, position: int, check: bool, check_from: int = 0) -> Scanner:
        growing = self.growing
        assert growing is not None
        self.since_index = 0
        self.max_timestamp, self.max_timestamp_offset = -1, self.base
        if growing.times:
            self.max_timestamp = growing.times[-1]
            self.max_timestamp_offset = self.base + growing.time_offsets[-1]
        file, offsets = self.file(), segment_offsets(self.base)
        scanner = Scanner(
            file, position, self.size, next_offset=self.base, check=check, check_from=check_from, offsets=offsets
        )
        for at, header in scanner:
            if at == position > 0 and header[0] + header[6] - self.base != growing.offsets[-1]:
                scanner.position = position
                break
            if at == 0:
                self.first_timestamp = header[8]
            self.note(header[0] + header[6], at, header[1] + LENGTH_PREFIX_BYTES, header[8])
        return scanner

    def cut(self, offset: int, position: int) -> int:
        """Cut the file at `position`, before the batch that holds `offset`; durable on return. Raises DiskFault.

        Returns the offset behind the last batch. The segment is open for writing afterwards.
        """
        if self.growing is None and not self.load_index():
            self.restore_abort_index(offset)
            self.begin()
        self.size = self.staged_size = position
        if self._unstamped_from is not None:
            self._unstamped_from = min(self._unstamped_from, position)
        if not position:
            self.begin()
            self.first_timestamp = -1
        if not self.exists:
            return self.base
        end_offset = self.scan_from(offset, check=False).next_offset
        self.truncate_file()
        self.write_index()
        self.file().sync()
        return end_offset

    def rebuild_index(self) -> None:
        """Write a sealed segment's index files anew from its batches. Durable on return. Raises DiskFault."""
        self.restore_abort_index()
        self.reindex()
        self.seal_as(*self.index_paths())

    def restore_abort_index(self, end_offset: int = 1 << 63) -> bool:
        """See `lost_abort_index.py`; call it before lost index files are written again. Raises DiskFault."""
        directory = self._path.rpartition("/")[0]
        return self.size > 0 and restore_abort_index(self._files.disk, directory, self.base, self.file(), end_offset)

    def seal_as(self, path: str, time_path: str) -> None:
        """No more batches will come: write the index files as a whole, durably, under these names. Raises DiskFault."""
        assert self.growing is not None
        if self.max_timestamp >= 0:
            self.growing.add_time(self.max_timestamp, self.max_timestamp_offset - self.base)
        self.growing.replace(self._files.disk, path, time_path)
        self.growing = None

    def sealed_index(self) -> tuple[bytes, bytes]:
        """The content that the two index files would have after `seal`."""
        assert self.growing is not None
        if self.max_timestamp >= 0:
            self.growing.add_time(self.max_timestamp, self.max_timestamp_offset - self.base)
        return self.growing.offset_entries(0), self.growing.time_entries(0)

    def index_as_if_sealed(self) -> index.GrowingIndex:
        """A copy of the index in memory, with the last entry that `seal` would add."""
        assert self.growing is not None
        copied = deepcopy(self.growing)
        copied.add_time(self.max_timestamp, self.max_timestamp_offset - self.base)
        return copied

    def replace_index(self) -> None:
        """Write the index files as a whole, durably. Raises DiskFault."""
        assert self.growing is not None
        self.growing.replace(self._files.disk, *self.index_paths())

    def successor(self, interval_bytes: int) -> Segment:
        """An empty segment that begins at the same offset, to be written and then put in the place of this one."""
        directory = self._path.rpartition("/")[0]
        segment = Segment(self._files, directory, self.base, self.created_ms, interval_bytes=interval_bytes)
        segment.begin()
        return segment

    def reindex(self) -> None:
        """Read the batches of the segment being written again and build its index in memory anew."""
        self.begin()
        self._rescan(0, check=False)

    # ---- lookups ----

    def position_for(self, offset: int) -> int:
        """The position of an indexed batch that does not lie behind `offset`: where to begin looking for it."""
        if self.growing is not None:
            return self.growing.position_for(offset - self.base)
        return index.find_position(self._index_file(".index"), offset - self.base)

    def indexed_reaching(self, offset: int) -> int:
        """The position of the first indexed batch whose last offset is not below `offset`; -1 if the index has none."""
        if self.growing is not None:
            return self.growing.reaching(offset - self.base)
        return index.find_reaching(self._index_file(".index"), offset - self.base)

    def boundary_before(self, position: int) -> int:
        """The position of the last indexed batch that begins at or before `position`."""
        if self.growing is not None:
            return self.growing.boundary_before(position)
        return index.find_boundary(self._index_file(".index"), position)

    def offset_before_time(self, timestamp: int) -> int:
        """An offset up to which every timestamp of the segment is earlier than `timestamp`."""
        if self.growing is not None:
            return self.base + self.growing.offset_before_time(timestamp)
        return self.base + index.find_time(self._index_file(".timeindex"), timestamp)

    def largest_timestamp(self) -> int:
        """The latest timestamp of its batches; -1 if none carries one."""
        if self.max_timestamp == UNKNOWN:
            entry = index.last_time(self._index_file(".timeindex"))
            self.max_timestamp, relative = entry or (-1, 0)
            self.max_timestamp_offset = self.base + relative
        return self.max_timestamp

    def newest_record_ms(self, cutoff_ms: int) -> int | None:
        """`largest_timestamp`, to be compared with `cutoff_ms`. Where the time index lies before the cutoff but the
        file was written since, the batches decide: they may be unstamped, or the index damaged. They are searched a
        portion at a time: None means that another call is needed. Raises DiskFault."""
        known_ms = max(self.largest_timestamp(), self._unstamped_ms)
        position = self._unstamped_from
        if position is None or not self.size or known_ms >= cutoff_ms or self.modified_ms() < cutoff_ms:
            return known_ms
        file = self.file()
        for at, header in Scanner(file, position, self.size, next_offset=self.base, check=False):
            if at - position >= _SEARCHED_AT_ONCE_BYTES:
                self._unstamped_from = at
                return None
            self._unstamped_ms = max(self._unstamped_ms, header[8])
            if header[12] > 0 and lacks_max_timestamp(header[5], header[7], header[8]):
                batch = file.pread(header[1] + LENGTH_PREFIX_BYTES, at)
                with suppress(WireError):  # malformed records have no timestamps
                    latest_ms = summarize_records(batch, read_header(batch)).max_timestamp
                    self._unstamped_ms = max(self._unstamped_ms, latest_ms)
        self._unstamped_from = None if self.staged_size == self.size else self.size
        return max(known_ms, self._unstamped_ms)

    def earliest_timestamp(self) -> int:
        """The timestamp that the age of the segment is counted from: its first batch's; -1 if it has none."""
        if self.first_timestamp == UNKNOWN:
            scanner = iter(Scanner(self.file(), 0, self.size, next_offset=self.base, check=False))
            _, header = next(scanner, (0, None))
            self.first_timestamp = header[8] if header else -1
        return self.first_timestamp

    def _index_file(self, suffix: str) -> File:
        disk = self._files.disk
        if not disk.exists(self.path(suffix)):
            self.rebuild_index()
            self._files.notes.append(f"{self.path(suffix)} was missing and was rebuilt")
        return disk.open(self.path(suffix))

    # ---- removal ----

    def files(self) -> list[str]:
        """The paths of this segment that exist."""
        return [self.path(suffix) for suffix in SUFFIXES if self._files.disk.exists(self.path(suffix))]

    def retire(self, suffixes: Sequence[str] = SUFFIXES) -> list[str]:
        """Rename its files to `*.deleted`; returns the new names. Readers that have them open are not disturbed.

        The .log goes first: a crash half way leaves small files without a segment, never a segment without them.
        """
        self.release()
        renamed = []
        for path in [path for path in self.files() if path.endswith(tuple(suffixes))]:
            self._files.disk.rename(path, path + ".deleted")
            renamed.append(path + ".deleted")
        return renamed

    def set_aside(self, reason: str, notes: list[str]) -> None:
        """Rename its files so that they are no part of the log any more, and nothing is lost. `notes` gets one sentence
        for all of them."""
        self.release()
        for path in self.files():
            set_aside(self._files.disk, path, reason, notes if path.endswith(".log") else [])

    def keep_tail(self, position: int, path: str = "") -> str:
        """Copy what is about to be cut off to a file of its own, durably; answers its path. Raises DiskFault."""
        disk, source = self._files.disk, self.file()
        path = path or f"{self.path('.log')}.{position}.damaged"
        copy = disk.open(path, create=True)
        for at in range(position, self.size, _COPY_BYTES):
            copy.pwritev([source.pread(min(_COPY_BYTES, self.size - at), at)], at - position)
        copy.sync()
        copy.close()
        disk.sync_dir(path.rpartition("/")[0])
        return path

    def truncate_file(self) -> None:
        """Cut the file back to `size`: what was written behind it is not part of the log."""
        if self.exists:
            self.file().truncate(self.size)

    def discard_file(self) -> None:
        """Remove a file that was created for batches which were not written after all. Raises DiskFault."""
        self.release()
        if self.exists:
            self._files.disk.remove(self.path(".log"))
