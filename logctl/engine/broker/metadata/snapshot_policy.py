"""When the metadata log's snapshots are made, and what may go when they are there.

Snapshots bound the next start. One is due when enough was appended since the last, or anything some time ago; it is
made from the committed image, which never changes, so the shell may run the task in another thread.

The newest two snapshots are always kept, with the log behind the older. Earlier snapshots and their log are the
cluster's history of changes, and stay for the retention. The log can only be replayed from a snapshot, so the history
is shortened from one snapshot to the next; a few snapshots in each period of retention suffice for that.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple

from logctl.engine.broker.metadata.batches import ControlRecord
from logctl.engine.broker.metadata.snapshots import OffsetAndEpoch, encode_snapshot, list_snapshots
from logctl.engine.broker.wall_clock import WallClock
from logctl.engine.controller.image import Image
from logctl.engine.controller.snapshot import image_records
from logctl.engine.controller.versions import record_version
from logctl.engine.log.disk import Disk, DiskFault
from logctl.engine.log.log import Log

_WEEK_MS: Final = 604_800_000
_ALWAYS_KEPT: Final = 2
_STARTS_PER_RETENTION: Final = 7


class Options(NamedTuple):
    """Settings of the metadata log: metadata.log.segment.bytes, metadata.log.max.record.bytes.between.snapshots,
    metadata.log.max.snapshot.interval.ms (0: only the bytes count), and metadata.max.retention.bytes and .ms
    (negative: no limit).
    """

    segment_bytes: int = 1 << 30
    snapshot_interval_bytes: int = 20 << 20
    snapshot_interval_ms: int = 3_600_000
    retention_bytes: int = 100 << 20
    retention_ms: int = _WEEK_MS


class ReplayStart(NamedTuple):
    """A point from which the log can be replayed: a snapshot, or None for offset 0. `log_bytes`: of the log from there
    on."""

    snapshot: OffsetAndEpoch | None
    at_ms: int
    size_bytes: int
    log_bytes: int


def retained(starts: Sequence[ReplayStart], options: Options, now_ms: int) -> list[ReplayStart]:
    """Return the starts to keep. Both lists begin with the newest."""
    kept, earlier = list(starts[:_ALWAYS_KEPT]), starts[_ALWAYS_KEPT:]
    gap_ms = (options.retention_ms if options.retention_ms >= 0 else _WEEK_MS) // _STARTS_PER_RETENTION
    spaced: list[ReplayStart] = []
    for start in reversed(earlier):
        if not spaced or start.at_ms - spaced[-1].at_ms >= gap_ms or _is_large(spaced[-1], start, options):
            spaced.append(start)
    for start in reversed(spaced):
        size_bytes = sum(one.size_bytes for one in kept) + start.size_bytes + start.log_bytes
        if 0 <= options.retention_ms <= now_ms - kept[-1].at_ms or 0 <= options.retention_bytes < size_bytes:
            break
        kept.append(start)
    return kept


def _is_large(older: ReplayStart, newer: ReplayStart, options: Options) -> bool:
    """Return whether the log between two starts takes its share of the retention's bytes."""
    return 0 <= options.retention_bytes <= (older.log_bytes - newer.log_bytes) * _STARTS_PER_RETENTION


@dataclass(slots=True)
class SnapshotTask:
    """Writing one snapshot; `run` may be called in any thread and raises DiskFault."""

    disk: Disk
    directory: str
    snapshot: OffsetAndEpoch
    image: Image
    last_append_ms: int
    now_ms: int
    controls: list[ControlRecord]

    def run(self) -> None:
        level = self.image.metadata_version
        data = encode_snapshot(
            image_records(self.image),
            lambda kind: record_version(kind, level),
            epoch=self.snapshot.epoch,
            last_append_ms=self.last_append_ms,
            now_ms=self.now_ms,
            controls=self.controls,
        )
        self.disk.write_file(f"{self.directory}/{self.snapshot.file_name}", data)


class SnapshotKeeper:
    """The snapshots of one metadata log. `notes` are sentences for the node's log."""

    def __init__(
        self,
        disk: Disk,
        path: str,
        log: Log,
        options: Options,
        clock: Callable[[], int],
        wall: WallClock,
        notes: list[str],
        since_bytes: int,
    ) -> None:
        self.run: Callable[[SnapshotTask], None] = self._run_here
        """Runs a task and calls `written` or `failed`; a shell may use a thread."""
        self.since_bytes = since_bytes
        """What was appended since the newest snapshot."""
        self._disk = disk
        self._path = path
        self._log = log
        self._options = options
        self._clock = clock
        self._wall = wall
        self._notes = notes
        self._last_append_ms = self._last_snapshot_ms = clock()
        self._runs = False

    def appended(self, size_bytes: int) -> None:
        self.since_bytes += size_bytes
        self._last_append_ms = self._clock()

    @property
    def are_many_bytes_behind(self) -> bool:
        return self.since_bytes >= self._options.snapshot_interval_bytes

    @property
    def is_worthwhile_at_stop(self) -> bool:
        """Whether writing a snapshot at the stop is quicker than replaying the log at the next start."""
        return self.since_bytes >= 256 << 10

    def due_ms(self) -> int | None:
        """By the clock; None when there is nothing new, or the clock does not count."""
        interval_ms = self._options.snapshot_interval_ms
        if not interval_ms or not self.since_bytes or self._runs or self._log.failed is not None:
            return None
        return self._last_snapshot_ms + interval_ms

    def begin(self, image: Image, applied_offset: int, controls: list[ControlRecord]) -> None:
        """Snapshot the committed image, one at a time."""
        if self._runs or not applied_offset:
            return
        snapshot = OffsetAndEpoch(applied_offset, max(self._log.epoch_at(applied_offset - 1), 0))
        self._runs = True
        self.since_bytes = 0
        self._last_snapshot_ms = self._clock()
        appended_ms, created_ms = self._wall.at(self._last_append_ms), self._wall.at(self._last_snapshot_ms)
        self.run(SnapshotTask(self._disk, self._path, snapshot, image, appended_ms, created_ms, controls))

    def _run_here(self, task: SnapshotTask) -> None:
        try:
            task.run()
        except DiskFault as fault:
            self.failed(task, fault)
        else:
            self.written(task)

    def failed(self, task: SnapshotTask, fault: DiskFault) -> None:
        """The log still holds everything; it is tried again when as much again was written."""
        self._runs = False
        self._notes.append(f"The metadata snapshot {task.snapshot.file_name} could not be written: {fault.message}")

    def written(self, task: SnapshotTask) -> None:
        """It is on disk: snapshots beyond the retention go, and the log that they alone needed."""
        self._runs = False
        now_ms = self._clock()
        try:
            self._forget_older(now_ms)
        except DiskFault as fault:
            self._notes.append(f"Old metadata snapshots or segments could not be removed yet: {fault.message}")

    def _forget_older(self, now_ms: int) -> None:
        snapshots = list_snapshots(self._disk, self._path)
        self._log.appender.roll(now_ms)
        starts = [self._start_at(snapshot) for snapshot in snapshots[:_ALWAYS_KEPT]]
        starts += map(self._start_at, filter(self._has_log, snapshots[_ALWAYS_KEPT:]))
        if not self._log.start_offset and len(snapshots) > 1:
            starts.append(ReplayStart(None, 0, 0, self._log.size_bytes))
        kept = [start.snapshot for start in retained(starts, self._options, self._wall.at(now_ms))]
        for snapshot in snapshots:
            if snapshot not in kept:
                self._disk.remove(f"{self._path}/{snapshot.file_name}")
        if len(kept) > 1 and kept[-1]:
            self._log.delete_before(kept[-1].end_offset)
            self._notes += self._log.retention.apply(now_ms)
            self._log.retention.purge_deleted(now_ms)

    def _start_at(self, snapshot: OffsetAndEpoch) -> ReplayStart:
        file = f"{self._path}/{snapshot.file_name}"
        log_bytes = sum(segment.size for segment in self._log.segments if segment.base >= snapshot.end_offset)
        return ReplayStart(snapshot, self._disk.modified_ms(file), self._disk.file_size(file), log_bytes)

    def _has_log(self, snapshot: OffsetAndEpoch) -> bool:
        return snapshot.end_offset >= self._log.start_offset

    def oldest(self) -> OffsetAndEpoch | None:
        """Return the snapshot from which the log reaches furthest back; None if the log is whole. Raises DiskFault."""
        if not self._log.start_offset:
            return None
        return min(filter(self._has_log, list_snapshots(self._disk, self._path)), default=None)
