"""The log directories of a node: what lies in them, their checkpoints, and what happens when one fails.

A directory is read once, at the start: the checkpoints say from where each log must be recovered, the mark of an
orderly stop says that none must. Names of folders are Apache Kafka's: `orders-0`, and for what is on its way out
`orders-0.<32 hex digits>-delete`, on its way in from another directory `...-future` or, set aside because the cluster
knows nothing of it, `...-stray`.

Checkpoints name a log by topic and partition, without the topic's id. So a line that no longer holds (`forget`,
`lower`) must leave the files (`save_corrections`) before another folder gets that name, or the log grows again.

A directory whose disk failed is closed: its replicas answer KAFKA_STORAGE_ERROR, and nothing more is written to it
until the node reopens (`directory_watch.py`).
"""

from __future__ import annotations

import errno
import json
import re
from collections.abc import Iterable, Iterator, Mapping
from sys import intern
from typing import Final, NamedTuple

from logctl.engine.broker.partitions.disk_space import DiskSpace
from logctl.engine.log import checkpoints
from logctl.engine.log.checkpoints import COMPACTED, HIGH_WATERMARKS, LOG_START_OFFSETS, RECOVERY_POINTS
from logctl.engine.log.directory import is_retired
from logctl.engine.log.disk import Disk, DiskFault
from logctl.engine.log.journal_files import replay_journal

_FOLDER: Final = re.compile(r"(?P<topic>[a-zA-Z0-9._-]{1,249})-(?P<partition>\d+)")
_FUTURE: Final = re.compile(rf"{_FOLDER.pattern}\.[^.]+-future")
_FILES: Final = (LOG_START_OFFSETS, COMPACTED, HIGH_WATERMARKS, RECOVERY_POINTS)
_IDENTITY_FILE: Final = "meta.properties"
METADATA_FOLDER: Final = "__cluster_metadata-0"


class LogPosition(NamedTuple):
    """A log's name in the checkpoints and on disk."""

    topic: str
    partition: int

    @property
    def folder(self) -> str:
        return f"{self.topic}-{self.partition}"


class Bounds(NamedTuple):
    """What a directory has to say about its logs when it is checkpointed."""

    place: tuple[str, int]
    start_offset: int
    recovery_point: int
    high_watermark: int


class LogDir:
    """One directory. `notes` collects sentences for the node's log."""

    def __init__(self, disk: Disk, path: str, directory_id: bytes) -> None:
        self.disk = disk
        self.path = path
        self.directory_id = directory_id
        self.failed = False
        """It is closed."""
        self.fault: DiskFault | None = None
        """Why it is closed, or refuses writes."""
        self.obstacle: DiskFault | None = None
        """Why the last probe since that fault has failed."""
        self.space = DiskSpace(self)
        self.cordoned = False
        """It gets no new partitions (`cordoned.log.dirs`)."""
        self.is_synced = False
        """What an unclean stop left in it is known to be durable."""
        self.intact: set[LogPosition] = set()
        """The logs that an unclean stop has left as an orderly stop would have."""
        self.held = 0
        """Replicas that live in it."""
        try:
            self.notes = replay_journal(disk, path)
        except DiskFault as fault:
            self.notes = [f"{path} is offline until its flush journal can be replayed: {fault.message}. {fault.hint}"]
            self.close(fault)
        identity_path = f"{path}/{_IDENTITY_FILE}"
        self._identity = disk.open(identity_path) if disk.exists(identity_path) else None
        """Stays open, so that no other file gets its inode."""
        self.ignores_case = disk.exists(f"{path}/{_IDENTITY_FILE.upper()}")
        """`orders-0` and `Orders-0` are the same folder here, as on the default volume of macOS."""
        self.broker_epoch = _epoch_of_the_last_stop(disk, path)
        self.clean = checkpoints.was_clean_shutdown(disk, path)
        self._files = {name: checkpoints.read_offsets(disk, f"{path}/{name}", self.notes) for name in _FILES}
        """The lines of each checkpoint file; for the files in `_outdated`, the lines that are still to be written."""
        if self.clean and any(self._files.values()):
            self.notes += [f"{path}/{name} is missing or empty, and is rebuilt" for name in _lost_files(disk, path)]
        self._outdated: set[str] = set()
        self.needs_whole_checkpoint = True
        """Logs have come or gone since the last `checkpoint`, so `update_checkpoints` does not suffice."""
        self._recovery_points = dict(self._files[RECOVERY_POINTS])
        self._marks = dict(self._files[HIGH_WATERMARKS])
        self._compacted = dict(self._files[COMPACTED])

    def begin(self) -> None:
        """The directory will be written to: what said that it was left in order goes. Raises DiskFault."""
        if self.clean:
            checkpoints.remove_clean_shutdown(self.disk, self.path)

    def close(self, fault: DiskFault) -> None:
        self.failed, self.fault, self.obstacle = True, fault.detached(), None

    @property
    def is_full(self) -> bool:
        """Whether the directory is open, but refuses producers' records."""
        return self.space.is_full and not self.failed

    def outlasts(self, fault: DiskFault, *, is_only_broker: bool) -> bool:
        """Return whether the directory can stay open after a write has failed. While some of the reserve file is
        left, only a large write fails for lack of space."""
        has_reserve = fault.is_full and self.space.reserved_bytes > 0
        return has_reserve or fault.lacks_descriptors or (fault.is_refusal and is_only_broker)

    def check_mounted(self) -> None:
        """Raises DiskFault if the directory was deleted, replaced or unmounted. Writes to its open files still succeed
        then, but no restart would find them."""
        if self._identity is not None and not self._identity.is_at_path():
            hint = "Mount the volume or move the directory back; to use another directory there, restart the node"
            reason = "the log directory was deleted, replaced or unmounted"
            raise DiskFault("Reading", self._identity.path, errno.ENOENT, hint, reason)

    def path_of(self, place: LogPosition) -> str:
        return f"{self.path}/{place.folder}"

    def recovery_point(self, place: LogPosition) -> int:
        return self._recovery_points.get(place, 0)

    def start_offset(self, place: LogPosition) -> int | None:
        return self._files[LOG_START_OFFSETS].get(place)

    def high_watermark(self, place: LogPosition) -> int:
        """As it was noted last; 0 when it never was."""
        return self._marks.get(place, 0)

    def knows(self, place: LogPosition) -> bool:
        """Whether the checkpoint tells how far this log is on disk."""
        return place in self._recovery_points

    def has_records(self, place: tuple[str, int]) -> bool:
        """Of a log that has not been opened since the start."""
        end = self._recovery_points.get(place, 0)
        return end > 0 and self._files[LOG_START_OFFSETS].get(place, 0) < end

    def is_noted(self, place: tuple[str, int], start_offset: int, recovery_point: int, high_watermark: int) -> bool:
        """Whether the checkpoints have these offsets."""
        files = self._files
        return (
            files[RECOVERY_POINTS].get(place) == recovery_point
            and files[HIGH_WATERMARKS].get(place) == high_watermark
            and files[LOG_START_OFFSETS].get(place, 0) == start_offset
        )

    def is_cut_short(self, place: LogPosition, end_offset: int) -> bool:
        """Whether a log lacks something that an orderly stop had left, or that it still had at the start."""
        return (self.clean or place in self.intact) and end_offset < self.recovery_point(place)

    def forget(self, place: LogPosition, *, is_lost: bool = False) -> None:
        """The log is gone. `is_lost`: its recovery point and high watermark stay in the files, so that a start before
        the controller knows of the loss finds the loss again."""
        self.needs_whole_checkpoint = True
        self.intact.discard(place)
        for offsets in (self._recovery_points, self._marks, self._compacted):
            offsets.pop(place, None)
        for name in (LOG_START_OFFSETS, COMPACTED) if is_lost else _FILES:
            if self._files[name].pop(place, None) is not None:
                self._outdated.add(name)

    def lower(self, place: LogPosition, end_offset: int) -> bool:
        """The log ends at this offset; returns whether a file has a higher offset for it."""
        for offsets in (self._recovery_points, self._marks, self._compacted):
            if offsets.get(place, 0) > end_offset:
                offsets[place] = end_offset
        too_high = [name for name, offsets in self._files.items() if offsets.get(place, 0) > end_offset]
        for name in too_high:
            self._files[name][place] = end_offset
        self._outdated.update(too_high)
        return bool(too_high)

    def expect(self, place: LogPosition, start_offset: int) -> None:
        """A log is about to arrive from another directory: note durably where it begins. Raises DiskFault."""
        self.forget(place)
        if start_offset:
            self._write(LOG_START_OFFSETS, {**self._files[LOG_START_OFFSETS], place: start_offset})
        self.save_corrections()

    def save_corrections(self) -> None:
        """Write the files that `forget` and `lower` have changed. Raises DiskFault."""
        for name in _FILES:
            if name in self._outdated:
                self._write(name, self._files[name])

    def compacted_to(self, place: LogPosition) -> int:
        """Up to which offset a log was cleaned, here or by Apache Kafka."""
        return self._compacted.get(place, 0)

    def note_compacted(self, place: LogPosition, offset: int) -> None:
        """The log was cleaned up to this offset. The next checkpoint says so; losing it costs a round."""
        self._compacted[place] = offset

    def bounds(self, place: tuple[str, int]) -> Bounds:
        """Of a log that has not been opened since the start. What an orderly stop left is on disk to its end."""
        end = self._recovery_points.get(place, 0)
        return Bounds(place, self._files[LOG_START_OFFSETS].get(place, 0), end, min(self._marks.get(place, 0), end))

    def logs(self) -> Iterator[LogPosition]:
        """The logs that lie in the directory, without the metadata log."""
        for name in self.disk.listdir(self.path):
            found = _FOLDER.fullmatch(name)
            if found and name != METADATA_FOLDER:
                yield LogPosition(intern(found["topic"]), int(found["partition"]))

    def futures(self) -> Iterator[tuple[LogPosition, str]]:
        """(place, path) of copies that were to replace a log elsewhere when the node stopped."""
        for name in self.disk.listdir(self.path):
            found = _FUTURE.fullmatch(name)
            if found:
                yield LogPosition(found["topic"], int(found["partition"])), f"{self.path}/{name}"

    def leaving(self) -> list[str]:
        """Folders whose deletion was begun before the last stop."""
        return [f"{self.path}/{name}" for name in self.disk.listdir(self.path) if is_retired(name)]

    def checkpoint(self, logs: Iterable[Bounds]) -> None:
        """Note how far each log is on disk, where it begins and what readers have seen. Raises DiskFault."""
        self._checkpoint(logs, {name: {} for name in _FILES})
        self.needs_whole_checkpoint = False

    def update_checkpoints(self, changed: Iterable[Bounds]) -> None:
        """The same for some logs; the lines of the others stay. Raises DiskFault."""
        self._checkpoint(changed, self._files)

    def _checkpoint(self, logs: Iterable[Bounds], kept: Mapping[str, checkpoints.Offsets]) -> None:
        points, starts, marks = (dict(kept[name]) for name in (RECOVERY_POINTS, LOG_START_OFFSETS, HIGH_WATERMARKS))
        for place, start_offset, recovery_point, high_watermark in logs:
            points[place], starts[place], marks[place] = recovery_point, start_offset, high_watermark
        self._write(RECOVERY_POINTS, points)
        self._write(LOG_START_OFFSETS, {place: offset for place, offset in starts.items() if offset})
        self._write(HIGH_WATERMARKS, marks)
        self._write(COMPACTED, {place: offset for place, offset in self._compacted.items() if offset})

    def save_start_offsets(self, logs: Iterable[Bounds]) -> None:
        """Note where each log begins. Raises DiskFault."""
        self._write(LOG_START_OFFSETS, {log.place: log.start_offset for log in logs if log.start_offset})

    def raise_start_offsets(self, logs: Iterable[Bounds], raised: Mapping[tuple[str, int], int]) -> None:
        """Note where each log begins, and where some are about to begin. Raises DiskFault; none is raised then."""
        present = {log.place: log.start_offset for log in logs if log.start_offset}
        try:
            self._write(LOG_START_OFFSETS, {**present, **raised})
        except DiskFault:
            self._files[LOG_START_OFFSETS] = present
            raise

    def save_high_watermarks(self, logs: Iterable[Bounds]) -> None:
        """Of a closed directory, so that its reopening notices lost logs. Raises DiskFault."""
        marks = {log.place: log.high_watermark for log in logs if log.high_watermark}
        self._write(HIGH_WATERMARKS, {**self._files[HIGH_WATERMARKS], **marks})

    def _write(self, name: str, offsets: checkpoints.Offsets) -> None:
        path = f"{self.path}/{name}"
        if name in self._outdated or offsets != self._files[name] or not self.disk.exists(path):
            self._files[name] = offsets
            self._outdated.add(name)
            self.check_mounted()
            checkpoints.write_offsets(self.disk, path, offsets)
            self._outdated.remove(name)

    def mark_clean(self, broker_epoch: int) -> None:
        """Say that every log in it was closed in order. Raises DiskFault."""
        checkpoints.mark_clean_shutdown(self.disk, self.path, broker_epoch)


def _lost_files(disk: Disk, path: str) -> list[str]:
    """The checkpoints that an orderly stop always leaves with content, and that have none."""
    names = RECOVERY_POINTS, HIGH_WATERMARKS, LOG_START_OFFSETS
    return [name for name in names if not (disk.exists(f"{path}/{name}") and disk.file_size(f"{path}/{name}"))]


def _epoch_of_the_last_stop(disk: Disk, path: str) -> int:
    """The broker epoch that an orderly stop wrote down; -1 when there was none, or it cannot be read."""
    mark = f"{path}/{checkpoints.CLEAN_SHUTDOWN}"
    try:
        return int(json.loads(disk.read_file(mark))["brokerEpoch"]) if disk.exists(mark) else -1
    except ValueError, KeyError, TypeError:
        return -1
