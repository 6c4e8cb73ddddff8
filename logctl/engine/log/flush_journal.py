"""The flush journal of a log directory: one sync makes the small appends to all its logs durable.

Batches are always written to their segments. A round of the flusher then copies the new bytes of each log into one
frame of the journal, and syncs only that frame (`add`, `commit`). The journal's files are filled when they are created,
so this sync changes no metadata, and does not wait for the file system's own journal. After an unclean stop, the frames
are written to the segments again before any log is opened (`journal_files.py`).

Two files take turns. When a *lap* in one file ends, a background thread syncs the segments of that lap, and then
empties the file. If the other file fills up meanwhile, logs are flushed directly, as logs with large appends are.

The rule for all other code: **before the bytes under a segment's name change other than by an append, call
`OpenFiles.leave_journal`.** Otherwise a replay would write old batches into the changed file. Removals need no call.

A journal is created only once it would have saved many syncs, and an orderly stop removes it. Everything but
`JournalTask.run` belongs to the broker's thread.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.engine.log.disk import BLOCK_BYTES, Disk, DiskFault, File, RealDisk, Volume
from logctl.engine.log.journal_files import (
    FILE_NAMES,
    FOLDER,
    MANY_SEGMENTS,
    encode_entry,
    encode_frame,
    encode_topic_id,
    remove_journal,
)

if TYPE_CHECKING:
    from logctl.engine.log.log import Log

_APPEND_MAX_BYTES: Final = 64 << 10
"""For more bytes of one log in one round, a sync of its segment is cheaper than a second write."""
_FILL_BYTES: Final = 1 << 20
_FREE_SPACE_SHARE: Final = 64
_SMALLEST_SHARE: Final = 8


class JournalLimits(NamedTuple):
    """`saved_syncs`: the journal is created when it would have saved this many. `lap_ms`: the longest lap, which bounds
    how long removed segments stay open."""

    file_bytes: int = 32 << 20
    saved_syncs: int = 1000
    lap_ms: int = 30_000


@dataclass(slots=True)
class JournalTask:
    """`run` may be called in any thread, and raises DiskFault. If it returns, `finish` is called in the broker's
    thread, and returns the logs whose flushed end has moved."""

    log_dir: str
    run: Callable[[], None]
    finish: Callable[[], list[Log]]


@dataclass(slots=True)
class _Lap:
    """`segments`: the files that have entries in this lap, by the paths of their log and of the file."""

    number: int
    file: File
    position: int = 0
    ends_ms: int | None = None
    segments: dict[str, dict[str, File]] = field(default_factory=dict)

    def files(self) -> list[File]:
        return [file for of_log in self.segments.values() for file in of_log.values()]


class FlushJournal:
    """`new_id` returns random bytes."""

    def __init__(self, disk: Disk, log_dir: str, new_id: Callable[[], bytes]) -> None:
        self.limits = JournalLimits()
        self._disk, self._log_dir, self._new_id = disk, log_dir, new_id
        self._name_start = len(log_dir) + 1
        self._token = b""
        self._files: list[File] = []
        self._file_bytes = 0
        self._volume: Volume | None = None
        self._lap: _Lap | None = None
        self._ended_lap: _Lap | None = None
        self._entries: deque[bytes] = deque()
        self._added: list[tuple[Log, int, int]] = []
        """The logs of the next commit, each with its written end and its count of truncations."""
        self._write_lock = disk.thread_lock()
        self._fault: DiskFault | None = None
        self._offered = self._saved_syncs = 0

    @property
    def is_open(self) -> bool:
        return self._lap is not None

    def add(self, log: Log) -> bool:
        """Take the log's unflushed batches into the next commit. Returns False if the log needs its own flush."""
        size, lap = log.journalable_bytes(), self._lap
        if not 0 < size <= _APPEND_MAX_BYTES:
            return False
        if lap is None or lap.position >= self._file_bytes:
            self._offered += 1
            return False
        position = log.active.size - size
        try:
            file = log.active.file()
            data = log.open_files.kept_append(log.active, position, size) or file.pread(size, position)
        except DiskFault:
            return False
        if len(data) < size:
            return False
        if file.path not in lap.segments.get(log.path, ()):  # only the first descriptor sees every write error
            if not log.open_files.may_hold(file):
                return False
            lap.segments.setdefault(log.path, {})[file.path] = file
            self._entries.append(encode_topic_id(log.path[self._name_start :], log.topic_id))
        self._entries.append(encode_entry(file.path[self._name_start :], position, data))
        self._added.append((log, log.written_end, log.cut_count))
        return True

    def commit(self) -> JournalTask | None:
        """Return the task that makes the added batches durable, if there are any."""
        if self._offered:
            self._saved_syncs, self._offered = self._saved_syncs + self._offered - 1, 0
        if not self._added:
            return None
        added, self._added = self._added, []
        return JournalTask(self._log_dir, self._write_entries, partial(_note_durable, added))

    def _write_entries(self) -> None:
        """Write and sync a frame. The lock orders a commit and a `leave` that meet."""
        with self._write_lock:
            if self._fault is not None:
                raise self._fault.detached()
            lap, entries = self._lap, [self._entries.popleft() for _ in range(len(self._entries))]
            if lap is None or not entries:
                return
            frame = encode_frame(lap.number, self._token, b"".join(entries))
            try:
                lap.file.pwritev([frame], lap.position)
                lap.file.sync()
            except DiskFault as fault:
                self._fault = fault.detached()
                raise
            lap.position += len(frame)

    def leave(self, log_path: str) -> None:
        """Sync the log's segments, and cancel its entries. Durable on return. Raises DiskFault."""
        laps = [lap for lap in (self._ended_lap, self._lap) if lap is not None and log_path in lap.segments]
        if not laps:
            return
        for file in dict.fromkeys(file for lap in laps for file in lap.segments[log_path].values()):
            file.sync()
        self._entries.append(encode_entry(log_path[self._name_start :]))
        self._write_entries()
        for lap in laps:
            del lap.segments[log_path]

    def upkeep(self, now_ms: int) -> JournalTask | None:
        """Return the background task that is due, if any. Call this only while no task of this journal runs."""
        lap = self._lap
        if lap is None:
            if self._saved_syncs < self.limits.saved_syncs:
                return None
            self._token = self._new_id()[:8]
            return JournalTask(self._log_dir, self._create_files, self._begin)
        if not lap.position or self._ended_lap is not None or self._fault is not None:
            return None
        lap.ends_ms = lap.ends_ms or now_ms + self.limits.lap_ms
        if lap.position < self._file_bytes and now_ms < lap.ends_ms:
            return None
        self._ended_lap, self._lap = lap, _Lap(lap.number + 1, self._files[lap.number % 2])
        return JournalTask(self._log_dir, partial(self._empty, lap.file, lap.files()), self._forget_ended_lap)

    def _create_files(self) -> None:
        """Create both files if the volume has room. After a failure, logs are flushed directly as before."""
        disk, folder = self._disk, f"{self._log_dir}/{FOLDER}"
        try:
            self._file_bytes = min(self.limits.file_bytes, disk.space(self._log_dir)[1] // _FREE_SPACE_SHARE)
            if self._file_bytes < self.limits.file_bytes // _SMALLEST_SHARE:
                return
            disk.mkdirs(folder)
            files = [disk.open(f"{folder}/{name}", create=True) for name in FILE_NAMES]
            for file in files:
                for position in range(0, self._file_bytes, _FILL_BYTES):
                    file.pwritev([bytes(min(_FILL_BYTES, self._file_bytes - position))], position)
                file.sync()
                file.drop_cache()  # the kernel would keep large pages, which make small writes slow
            disk.sync_dir(folder)
            disk.sync_dir(self._log_dir)
            self._volume = Volume(self._log_dir) if isinstance(disk, RealDisk) else None
            self._files = [disk.open_direct(file.path) for file in files]
        except DiskFault:
            with suppress(DiskFault):
                remove_journal(disk, self._log_dir)

    def _begin(self) -> list[Log]:
        self._saved_syncs = 0
        if self._files:
            self._lap = _Lap(1, self._files[0])
        return []

    def _empty(self, file: File, segments: list[File]) -> None:
        self._sync(segments)
        file.pwritev([bytes(BLOCK_BYTES)], 0)
        file.sync()

    def _sync(self, segments: list[File]) -> None:
        if len(segments) <= MANY_SEGMENTS or self._volume is None or not self._volume.sync():
            for segment in segments:
                segment.sync()

    def _forget_ended_lap(self) -> list[Log]:
        self._ended_lap = None
        return []

    def remove(self) -> None:
        """Sync the segments and remove the journal, in an orderly stop. Raises DiskFault."""
        self._sync([file for lap in (self._ended_lap, self._lap) if lap is not None for file in lap.files()])
        remove_journal(self._disk, self._log_dir)

    def close(self) -> None:
        """Close all files. What is left of the journal is replayed at the next start."""
        if self._volume is not None:
            self._volume.close()
        self._files, self._volume, self._lap, self._ended_lap = [], None, None, None


def _note_durable(added: list[tuple[Log, int, int]]) -> list[Log]:
    return [log for log, end_offset, cut_count in added if log.note_durable(end_offset, cut_count)]
