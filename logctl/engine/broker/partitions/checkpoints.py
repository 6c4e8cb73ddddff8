"""What is noted of the logs of a node, so that the next start need not read them: how far each is on disk, where it
begins, what readers have seen.

Theory of operation. Every log that is open first writes what shortens its recovery (`Log.checkpoint`), a portion of
them at a time, with requests served in between; then each directory's files are written, if changed. A recovery point
moves only once the indexes below it are durable too: what a log writes for that is flushed with the next round, and
noted the next time. Beside a flush journal it is flushed in the background, so that no producer waits for it.
A directory in which a log cannot write is left out of this round.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.engine.broker.partitions.log_dirs import Bounds, LogDir, LogPosition
from logctl.engine.broker.partitions.replica import Replica
from logctl.engine.log.disk import DiskFault

if TYPE_CHECKING:
    from logctl.engine.broker.partitions.directory_faults import DirectoryFaults
    from logctl.engine.broker.partitions.pending_writes import Appends

_PORTION: Final = 16
"""Logs that one tick prepares: each may have to make two or three files, and every request waits for that."""
_LOOKED_AT_AT_ONCE: Final = 2000


class ReplicaLocation(NamedTuple):
    """A replica and its log directory."""

    replica: Replica
    directory: LogDir

    @property
    def place(self) -> LogPosition:
        return LogPosition(self.replica.topic, self.replica.partition)


class LogCheckpoints:
    """`locations` by topic and partition is the node's, and changes."""

    def __init__(
        self,
        directories: Sequence[LogDir],
        locations: Mapping[tuple[str, int], ReplicaLocation],
        appends: Appends,
        faults: DirectoryFaults,
        log_event: Callable[[str, str], None],
    ) -> None:
        self._directories = directories
        self._locations = locations
        self._appends = appends
        self._faults = faults
        self._log_event = log_event
        self._waiting: deque[ReplicaLocation] | None = None
        """Those that this round has not come to; None between two rounds."""
        self._left_out: set[LogDir] = set()
        self._changed: list[ReplicaLocation] = []
        """The logs of this round whose lines in the checkpoints are out of date."""

    @property
    def are_under_way(self) -> bool:
        return self._waiting is not None

    def begin(self) -> None:
        """A round of all logs."""
        self._waiting = deque(location for location in self._locations.values() if location.replica.awake)
        self._left_out, self._changed = set(), []

    def tick(self) -> None:
        """Go on with the round, if one is under way."""
        if self._waiting is None:
            return
        prepared = 0
        for _ in range(min(_LOOKED_AT_AT_ONCE, len(self._waiting))):
            prepared += self._look_at(self._waiting.popleft())
            if prepared == _PORTION:
                break
        if not self._waiting:
            self._waiting = None
            for directory in self._directories:
                if not directory.failed and directory not in self._left_out:
                    self._try(directory, self._write)
            self._changed = []

    def take(self) -> None:
        """A whole round, here and now."""
        self.begin()
        while self.are_under_way:
            self.tick()

    def _look_at(self, location: ReplicaLocation) -> bool:
        """Prepare a log that has grown beyond its recovery point; returns whether that was needed."""
        replica, directory = location
        if not replica.awake:
            return False
        log = replica.log
        point = log.recovery_point
        has_grown = point < log.written_end
        place = replica.topic, replica.partition
        if has_grown or not directory.is_noted(place, log.start_offset, point, replica.high_watermark):
            self._changed.append(location)
        if not has_grown or not self._is_current(location):
            return False
        if directory in self._left_out or directory.failed or log.failed is not None:
            return False
        journal = log.open_files.journals.get(directory.path)
        may_wait = journal is not None and journal.is_open and not (log.has_unflushed_metadata or log.is_flushing)
        self._try(directory, lambda one: log.checkpoint())
        if may_wait:
            self._appends.background.append((log, log.flush_targets()))
        else:
            self._appends.dirty.add(log)
        return True

    def _is_current(self, location: ReplicaLocation) -> bool:
        return self._locations.get((location.replica.topic, location.replica.partition)) is location

    def _write(self, directory: LogDir) -> None:
        if directory.needs_whole_checkpoint:
            directory.checkpoint(self.bounds(directory))
        else:
            changed = (one for one in self._changed if one.directory is directory and self._is_current(one))
            directory.update_checkpoints(_bounds(one.place, one) for one in changed)

    def _try(self, directory: LogDir, act: Callable[[LogDir], None]) -> None:
        def succeeds() -> bool:
            act(directory)
            return True

        if not self._faults.attempt(succeeds):
            self._left_out.add(directory)

    def save_recovery_points(self, cut: Iterable[Replica]) -> list[tuple[Replica, DiskFault]]:
        """Logs were cut: lower their checkpoints at once, before anything is appended to them.

        Answers where the disk refuses: a replica of each such directory.
        """
        refused = []
        cut = list(cut)
        for replica in cut:
            self._directory_of(replica).lower(LogPosition(replica.topic, replica.partition), replica.log.written_end)
        for directory, replica in {self._directory_of(replica): replica for replica in cut}.items():
            try:
                directory.save_start_offsets(self.bounds(directory))
                directory.save_corrections()
            except DiskFault as fault:
                refused.append((replica, fault))
        return refused

    def save_start_offsets(self, moved: Iterable[Replica]) -> None:
        """Note where the logs of these replicas begin, so that a crash does not move it back. Raises DiskFault."""
        for directory in dict.fromkeys(map(self._directory_of, moved)):
            directory.save_start_offsets(self.bounds(directory))

    def lower_to_log_end(self, location: ReplicaLocation) -> None:
        """Lower the checkpoints of a log that a crash or a loss has left shorter than they say."""
        replica, directory = location
        end_offset = replica.log.flushed_end if replica.awake else directory.recovery_point(location.place)
        if directory.lower(location.place, end_offset):
            try:
                directory.save_corrections()
            except DiskFault as fault:
                self._faults.fail_at(location, fault)

    def save_corrections(self) -> None:
        """Write the corrected checkpoints. After a failure, the next folder made in the directory tries again."""
        for directory in self._directories:
            if not directory.failed:
                self._faults.attempt(directory.save_corrections)

    def raise_start_offsets(self, wanted: Mapping[Replica, int]) -> set[Replica]:
        """Let these logs begin at these offsets, once that is on disk. Returns the replicas whose disk has refused;
        these are unchanged."""
        refused: set[Replica] = set()
        for directory in dict.fromkeys(map(self._directory_of, wanted)):
            here = [one for one in wanted if self._directory_of(one) is directory]
            raised = {(one.topic, one.partition): wanted[one] for one in here if wanted[one] > one.log.start_offset}
            try:
                directory.raise_start_offsets(self.bounds(directory), raised)
            except DiskFault as fault:
                self._log_event("disk", f"No records were deleted: {fault.message}. {fault.hint}")
                refused.update(here)
            else:
                for replica in here:
                    replica.log.delete_before(wanted[replica])
        return refused

    def _directory_of(self, replica: Replica) -> LogDir:
        return self._locations[replica.topic, replica.partition].directory

    def bounds(self, directory: LogDir) -> Iterator[Bounds]:
        """Of every log in the directory."""
        return (_bounds(place, one) for place, one in self._locations.items() if one.directory is directory)


def _bounds(place: tuple[str, int], location: ReplicaLocation) -> Bounds:
    replica, directory = location
    if not replica.awake:
        return directory.bounds(place)
    log = replica.log
    return Bounds(place, log.start_offset, log.recovery_point, replica.high_watermark)
