"""Retention of all logs of a node, a portion of them in each tick, and the delayed removal of segment files.

A log that is not open is opened only when its summary (`log/summary.py`) shows that something may have expired,
or that files of deleted records are left.

In a full log directory no record arrives that would roll an active segment. Retention rolls the large ones there, so
that they can be compacted, uploaded, or deleted, and those whose records are all below the log start offset.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Final

from logctl.engine.log.disk import DiskFault
from logctl.engine.log.summary import LogSummary, summarize
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.broker.partitions.checkpoints import ReplicaLocation
    from logctl.engine.broker.partitions.log_loader import LogLoader
    from logctl.engine.broker.partitions.purgatory import DelayedOperationPurgatory
    from logctl.engine.broker.partitions.replica import Replica
    from logctl.engine.broker.wall_clock import WallClock
    from logctl.engine.log.log import Log

_PORTION: Final = 64
"""Logs whose files one tick uses: a few milliseconds."""
_LOOKED_AT_AT_ONCE: Final = 2000
_LARGE_BYTES: Final = 1 << 20
_MOST_LARGE_SEGMENTS: Final = 1000
"""On one volume. Each roll takes a few blocks for the files beside the segment."""


class LogRetention:
    """`locations` by topic and partition is the node's, and changes."""

    def __init__(
        self,
        locations: Mapping[tuple[str, int], ReplicaLocation],
        loader: LogLoader,
        waiting: DelayedOperationPurgatory,
        wall: WallClock,
        log_event: Callable[[str, str], None],
    ) -> None:
        self._locations = locations
        self._loader = loader
        self._waiting = waiting
        self._wall = wall
        self._log_event = log_event
        self._unchecked: deque[Replica] = deque()
        self._with_deleted_files: dict[Log, None] = {}

    def begin(self) -> None:
        """Check every log in the next ticks."""
        self._unchecked = deque(location.replica for location in self._locations.values())

    def hasten(self) -> None:
        """Check every log now, and remove deleted files without their delay, because a volume is full."""
        if not self._unchecked:
            self.begin()
        for log in self._with_deleted_files:
            log.retention.end_delays()

    def purge_later(self, log: Log) -> None:
        """Remove the log's `*.deleted` files once `file.delete.delay.ms` has passed."""
        if log.retention.purge_due_ms is not None:
            self._with_deleted_files[log] = None

    def forget(self, log: Log) -> None:
        """The log's folder is removed as a whole."""
        self._with_deleted_files.pop(log, None)

    def deadlines_ms(self) -> list[int]:
        if self._unchecked:
            return [0]
        return [self._wall.to_monotonic(log.retention.purge_due_ms or 0) for log in self._with_deleted_files]

    def tick(self, now_ms: int) -> None:
        used, wall_ms = 0, self._wall.at(now_ms)
        for _ in range(min(_LOOKED_AT_AT_ONCE, len(self._unchecked))):
            replica = self._unchecked.popleft()
            must_roll = self._must_roll(replica)
            if not must_roll and self._is_known_to_stay(replica, wall_ms):
                continue
            if (must_roll or self._needs_its_log(replica, wall_ms)) and not self._apply(replica, wall_ms):
                self._unchecked.append(replica)
                break
            used += 1
            if used == _PORTION:
                break
        if self._with_deleted_files:
            self._purge(wall_ms)

    def _must_roll(self, replica: Replica) -> bool:
        """Return whether the active segment keeps space of a full directory from being freed."""
        if replica.removed or not replica.awake:
            return False
        directory, log = self._locations[replica.topic, replica.partition].directory, replica.log
        if not directory.is_full or not log.active.size or replica.staging:
            return False
        large_bytes = max(_LARGE_BYTES, directory.space.size_bytes // _MOST_LARGE_SEGMENTS)
        return log.active.size >= large_bytes or log.start_offset == log.end_offset

    def _is_known_to_stay(self, replica: Replica, wall_ms: int) -> bool:
        """Whether memory alone shows that retention would change nothing."""
        if replica.removed:
            return True
        if replica.awake:
            log = replica.log
            return not log.notes and not log.truncation.has_restored_segments and not log.retention.is_due(wall_ms)
        if replica.summary is None:
            return not self.may_have_records(replica) and not self._was_emptied(replica)
        return not self._needs_its_log(replica, wall_ms)

    def _needs_its_log(self, replica: Replica, wall_ms: int) -> bool:
        if not self.may_have_records(replica):
            return self._was_emptied(replica) and not self.summary(replica).is_blank
        return replica.awake or self.summary(replica).may_expire(self._loader.config(replica.topic), wall_ms)

    def _was_emptied(self, replica: Replica) -> bool:
        """Return whether a log without records has had records, so that its folder may still hold their files."""
        if replica.removed or replica.fenced:
            return False
        location = self._locations[replica.topic, replica.partition]
        return bool(location.directory.start_offset(location.place))

    def summary(self, replica: Replica) -> LogSummary:
        """Of a log that is not open."""
        if replica.summary is None:
            location = self._locations[replica.topic, replica.partition]
            directory, place = location.directory, location.place
            start_offset = directory.start_offset(place) or 0
            try:
                replica.summary = summarize(directory.disk, directory.path_of(place), start_offset)
            except DiskFault:
                return LogSummary(0)  # retention opens the log, which reports the fault
        return replica.summary

    def may_have_records(self, replica: Replica) -> bool:
        """A log that is not open and is known to be empty stays closed."""
        if replica.removed or replica.fenced:
            return False
        place = replica.topic, replica.partition
        return replica.awake or self._locations[place].directory.has_records(place)

    def _apply(self, replica: Replica, wall_ms: int) -> bool:
        """Returns False when the log needs another tick."""
        try:
            log = replica.log
        except WireError:
            return True  # the failure to open the log is in the node's log already
        start_offset = log.start_offset
        try:
            if self._must_roll(replica):
                log.appender.roll(wall_ms)
            log.appender.roll_if_due(wall_ms)
            log.truncation.note_committed(replica.high_watermark)
            for message in log.retention.apply(wall_ms, replica.high_watermark):
                self._log_event("retention", message)
            log.expire_producers(wall_ms)
            is_done = not log.retention.is_reading_timestamps
        except DiskFault as fault:
            self._log_event("disk", f"{fault.message}. {fault.hint}")
            is_done = True
        if log.start_offset != start_offset:
            self._waiting.stir(replica)
        self._loader.log_notes(log)
        self.purge_later(log)
        return is_done

    def _purge(self, wall_ms: int) -> None:
        logs, self._with_deleted_files = self._with_deleted_files, {}
        for log in logs:
            try:
                log.retention.purge_deleted(wall_ms)
            except DiskFault as fault:
                self._log_event("disk", f"{fault.message}. {fault.hint}")
            else:
                self.purge_later(log)
