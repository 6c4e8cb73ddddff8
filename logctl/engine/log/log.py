"""One partition's log as the broker uses it.

Theory of operation. Three offsets follow each other:

    flushed_end   <=   written_end   <=   end_offset
      fdatasync          in the file        given out
      returned

`appender.py` moves the last two: `stage` and `write`. Here the first one moves: `flush_targets` names what must be
synced for everything written to be durable; the owner runs that in another thread and reports back with `flushed`. A
leader epoch reaches its checkpoint file as part of the same flush, so that file always covers what lies below the
recovery point. A log counts its truncations, and a flush that was begun before one of them is ignored. Small
appends can also become durable in the journal of the log directory (`flush_journal.py`), which moves no recovery point.

A log has the state that its parts share, and each part changes it for one job: `appender`, `truncation`, `retention`,
`tiering`, and `checks`, which rebuilds derived files. `segments.py` reads, `recovery.py` opens a log after a stop or a
crash, and `compaction/` decides what a compacted log loses; the log's owner then calls `retention.replace_segments`.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any
from weakref import proxy

from logctl.common.segment_size import roll_size_bytes
from logctl.engine.log.appender import Appended, Appender
from logctl.engine.log.checks import LogChecks
from logctl.engine.log.config import LogConfig
from logctl.engine.log.directory import METADATA_FILE, prepare, retire_directory
from logctl.engine.log.disk import Disk, DiskFault
from logctl.engine.log.epochs import FILE_NAME as EPOCHS_FILE
from logctl.engine.log.epochs import LeaderEpochs
from logctl.engine.log.first_copy import FirstCopy, write_mark
from logctl.engine.log.flush import NO_PATHS, Flush, Unflushed
from logctl.engine.log.producer_snapshot import encode as encode_producers
from logctl.engine.log.producers import ProducerStates
from logctl.engine.log.recovery import RecoveredLog, Recovery
from logctl.engine.log.segment import OpenFiles, Segment
from logctl.engine.log.segment_retention import SegmentRetention
from logctl.engine.log.segments import Slice, Stamp
from logctl.engine.log.tiering import LogTiering
from logctl.engine.log.transaction_index import AbortedTransaction
from logctl.engine.log.truncation import LogTruncation
from logctl.engine.log.validation import CLIENT, COORDINATOR, REPLICATION, RecordsRefused
from logctl.wire.errors import OFFSET_MOVED_TO_TIERED_STORAGE, OFFSET_OUT_OF_RANGE, WireError

__all__ = [
    "CLIENT",
    "COORDINATOR",
    "REPLICATION",
    "AbortedTransaction",
    "Appended",
    "DiskFault",
    "Flush",
    "Log",
    "LogConfig",
    "OpenFiles",
    "RecordsRefused",
    "Slice",
    "Stamp",
]


class Log:
    """Open it with `Log.open`. Everything but `Flush.run` belongs to one thread."""

    __slots__ = (
        "__dict__",  # made only where a test replaces a method
        "__weakref__",
        "_checkpoint_end",
        "_config",
        "_flushing",
        "_new_directory",
        "_recovery_point",
        "active",
        "appender",
        "checks",
        "cut_count",
        "disk",
        "end_offset",
        "epochs",
        "failed",
        "first_copy",
        "flushed_end",
        "has_grown",
        "has_saved_epochs",
        "history",
        "is_bare",
        "notes",
        "on_fenced",
        "open_files",
        "partition",
        "path",
        "producers",
        "retention",
        "secured_base",
        "securing_base",
        "snapshots",
        "start_offset",
        "tiering",
        "topic",
        "topic_id",
        "truncation",
        "unflushed",
        "written_end",
    )

    def __init__(
        self,
        open_files: OpenFiles,
        path: str,
        found: RecoveredLog,
        config: LogConfig,
        *,
        notes: list[str],
        topic: str,
        partition: int,
        topic_id: bytes,
    ) -> None:
        self.topic = topic
        self.topic_id = topic_id
        self.partition = partition
        self.path = path
        self.notes = notes
        """Sentences for the node's log. The owner may read and clear them."""
        self.failed: DiskFault | None = None
        """The fault that has fenced the log, if it is."""
        self.on_fenced: Callable[[Any], object] | None = None
        self.producers: ProducerStates = found.producers
        self.epochs: LeaderEpochs = found.epochs
        self.start_offset = found.start_offset
        self.end_offset = found.end_offset
        """The next offset to be assigned."""
        self.written_end = found.end_offset
        """Behind the last batch in the file."""
        self.flushed_end = found.end_offset
        """Everything below is durable."""
        self.cut_count = 0
        """The number of truncations since the log was opened."""
        self.first_copy = found.first_copy

        # For the parts.
        self.open_files = open_files
        self.disk = open_files.disk
        self.history = found.history
        self.snapshots = found.snapshots
        self.active = found.history.active
        self.unflushed = Unflushed()
        if found.index_paths:
            self.unflushed.add(*found.index_paths)
        self.has_grown = False
        self.is_bare = found.is_bare
        self.has_saved_epochs = False
        """A flush has written the file of the leader epochs. The file that recovery has found can lack epochs."""
        self.securing_base = self.secured_base = -1
        """The next flush makes, or a flush has made, durable what must outlive the segments below this base."""

        self._recovery_point = self._checkpoint_end = found.recovery_point
        self._flushing: Flush | None = None
        self._new_directory = False
        self.appender = Appender(self)
        self.truncation = LogTruncation(self, found)
        self.retention = SegmentRetention(self)
        self.tiering = LogTiering(self, has_remote_mark=found.has_remote_mark)
        self.checks = LogChecks(self)
        self.config = config

    @classmethod
    def open(
        cls,
        disk: Disk,
        path: str,
        *,
        topic: str,
        partition: int,
        topic_id: bytes,
        config: LogConfig,
        now_ms: int,
        clean: bool,
        recovery_point: int = 0,
        log_start_offset: int | None = None,
        is_synced: bool = False,
        takes_back: bool = False,
        is_prepared: bool = False,
        files: OpenFiles | None = None,
    ) -> Log:
        """The log in `path` (its own directory, made if missing), recovered if the last stop was not `clean`.

        `topic_id`: 16 bytes. `is_synced`: whatever lies there is durable, even if unclean. `takes_back`: segments that
        were set aside return if they fit, which is for the leader alone. `is_prepared`: the caller ran `prepare`.
        `files`: shared by all logs of a node, so that their descriptors are bounded together.
        `notes` of the result says what recovery did. Raises DiskFault, and WireError INCONSISTENT_TOPIC_ID when the
        directory belongs to another topic.
        """
        files = OpenFiles(disk) if files is None else files
        files.leave_journal(path)
        notes: list[str] = []
        if not is_prepared:
            prepare(disk, path, topic_id, notes)
        recovery = Recovery(files, path, config, now_ms, notes)
        found = recovery.run(
            clean=clean,
            recovery_point=recovery_point,
            log_start_offset=log_start_offset,
            is_synced=is_synced,
            takes_back=takes_back,
        )
        log = cls(files, path, found, config, notes=notes, topic=topic, partition=partition, topic_id=topic_id)
        # Recovery syncs no name for an empty segment, whose file may be as new as the crash.
        log._new_directory = found.new or not (clean or is_synced or log.active.size)
        log.has_grown = not (clean or found.new) or bool(notes)
        if log_start_offset is not None and log_start_offset > log.end_offset:
            notes.append(
                f"{path} ends at offset {log.end_offset}, before its start offset {log_start_offset}: "
                "the log was reset to empty"
            )
            log.truncation.truncate_fully_at(log_start_offset, now_ms)
        log._replace_lost_snapshot()
        return log

    def _replace_lost_snapshot(self) -> None:
        """A crash can cost the snapshot of a sealed segment, which must outlive that segment's batches."""
        if len(self.producers) and max(self.snapshots.offsets, default=0) < self.active.base:
            try:
                self._save_producers(durable=True)
                self.notes.append(f"The newest producer snapshot in {self.path} was missing and was rebuilt")
            except DiskFault as fault:
                self.notes.append(f"A missing producer snapshot could not be rewritten: {fault.message}")

    @property
    def config(self) -> LogConfig:
        return self._config

    @config.setter
    def config(self, config: LogConfig) -> None:
        self._config = config
        self.appender.configure(config)

    def roll_size_bytes(self) -> int:
        """Return the size limit of a segment. The volume is measured each time, because it can be enlarged."""
        try:
            volume_bytes, _ = self.disk.space(self.path)
        except DiskFault:  # the next write reports the fault
            volume_bytes = 0
        return roll_size_bytes(self._config.segment_bytes, volume_bytes)

    @property
    def name(self) -> str:
        return f"{self.topic}-{self.partition}"

    @property
    def leader_epoch(self) -> int:
        """The epoch of the last batch; -1 without any."""
        return self.epochs.latest

    @property
    def recovery_point(self) -> int:
        """The offset for the recovery point checkpoint: everything below is durable, with its indexes.

        It moves when a flush begun after `checkpoint` has been reported.
        """
        return self._recovery_point

    @property
    def size_bytes(self) -> int:
        return sum(segment.staged_size for segment in self.history.segments)

    @property
    def segments(self) -> list[Segment]:
        """Oldest first; to look at, not to change."""
        return self.history.segments

    @property
    def local_start_offset(self) -> int:
        return max(self.start_offset, self.history.bases[0])

    @property
    def has_remote_part(self) -> bool:
        return self.start_offset < self.history.bases[0]

    def new_segment(self, base: int, now_ms: int) -> Segment:
        segment = Segment(self.open_files, self.path, base, now_ms, interval_bytes=self._config.index_interval_bytes)
        segment.begin()
        return segment

    # ---- durability ----

    def flush_targets(self) -> Flush:
        """What must reach the disk for everything written so far to be durable. Hand it to `flushed` afterwards.

        What an earlier flush that was not reported yet covers is covered again: it may still fail.
        """
        self.unflushed.seal(self.notes)
        if self._new_directory:  # without its topic id, a later topic of this name would take the folder for its own
            self.unflushed.paths |= {f"{self.path}/{METADATA_FILE}"}
        before = self._flushing
        parent = self.path.rpartition("/")[0]
        new_names = [self.path] * (self.unflushed.has_new_names or self._new_directory) + [parent] * self._new_directory
        flush = self._flushing = Flush(
            disk=self.disk,
            files={**(before.files if before else {}), **self.unflushed.files},
            paths=self.unflushed.paths.union(before.paths if before else ()),
            replacement=self._epochs_to_replace(before),
            directories=list(dict.fromkeys([*(before.directories if before else ()), *new_names])),
            end_offset=self.written_end,
            recovery_point=self.unflushed.unsealed[0].base if self.unflushed.unsealed else self._checkpoint_end,
            cut_count=self.cut_count,
            secured_base=self.securing_base,
            has_closed_files=self.unflushed.has_closed_files or (before is not None and before.has_closed_files),
        )
        self.unflushed.files, self.unflushed.paths = {}, NO_PATHS
        self.unflushed.has_new_names = self.unflushed.has_closed_files = False
        self._new_directory = self.epochs.dirty = False
        return flush

    def _epochs_to_replace(self, before: Flush | None) -> tuple[str, bytes] | None:
        if self.epochs.dirty or (before is not None and before.replacement is not None):
            return f"{self.path}/{EPOCHS_FILE}", self.epochs.encode()
        return None

    @property
    def is_flushing(self) -> bool:
        return self._flushing is not None

    def flushed(self, flush: Flush) -> None:
        """`flush.run()` returned: what it covers is durable, unless the log was cut or fenced meanwhile."""
        if self._flushing is flush:
            self._flushing = None
        if not self.note_durable(flush.end_offset, flush.cut_count):
            return
        if flush.is_replacement_postponed:
            self.epochs.dirty = True
            return
        if flush.secured_base == self.securing_base:  # a background flush may end after a later flush
            self.secured_base = flush.secured_base
        self.has_saved_epochs |= flush.replacement is not None
        self._recovery_point = max(self._recovery_point, min(flush.recovery_point, self.flushed_end))

    def note_durable(self, end_offset: int, cut_count: int) -> bool:
        """Raise the flushed end. Returns False, without a change, if the log was cut or fenced since that count."""
        if self.failed is not None or cut_count != self.cut_count:
            return False
        if end_offset > self.flushed_end:
            self.flushed_end = end_offset
        return True

    @property
    def has_unflushed_metadata(self) -> bool:
        """Whether the next flush must cover more than appends to segment files that exist durably."""
        unflushed = self.unflushed
        return bool(
            unflushed.paths
            or unflushed.has_new_names
            or unflushed.unsealed
            or self.epochs.dirty
            or self._new_directory
            or self.securing_base != self.secured_base
        )

    def journalable_bytes(self) -> int:
        """Return how many bytes at the end of the active segment are not durable, or 0 if a flush must cover more."""
        segment, position = self.history.hinted(self.flushed_end) or (None, 0)
        if segment is not self.active or not position or self.has_unflushed_metadata:
            return 0
        return self.active.size - position

    def flush(self) -> None:
        """Flush here and now, in this thread. Raises DiskFault; the log is fenced then."""
        flush = self.flush_targets()
        try:
            flush.run()
        except DiskFault as fault:
            self.fence(fault)
            raise
        self.flushed(flush)

    def fence(self, fault: DiskFault) -> None:
        """The disk cannot be trusted with this log any more (a flush failed): appends answer KAFKA_STORAGE_ERROR."""
        if self.failed is None:
            self.failed = fault.detached()
            if self.on_fenced is not None:
                self.on_fenced(self)

    def note_cut(self, end_offset: int) -> None:
        """The log ends at this offset now: no offset stays above it, and a flush that has begun does not count."""
        self.cut_count += 1
        self.securing_base = self.secured_base = -1
        self.has_grown, self.is_bare = True, False
        self.end_offset = self.written_end = end_offset
        self.flushed_end = min(self.flushed_end, end_offset)
        self._recovery_point = min(self._recovery_point, end_offset)
        self._checkpoint_end = min(self._checkpoint_end, end_offset)
        self.start_offset = min(self.start_offset, end_offset)

    def checkpoint(self) -> None:
        """Write what shortens the next recovery. Flush then, and write down the `recovery_point`.

        Raises DiskFault; nothing is lost by that but time.
        """
        if not self.appender.is_staging and self.has_grown and self._checkpoint_end != self.written_end:
            if not self._is_small():
                self.is_bare = False
                self.active.write_index()
                self.unflushed.add(*self.active.index_paths())
                self._save_producers(durable=False)
            self._checkpoint_end = self.written_end

    def _is_small(self) -> bool:
        """Whether index files and a snapshot would save nothing: the log's only segment has no index entry yet."""
        index = self.active.growing
        return self.is_bare and not self.active.base and index is not None and not index.offsets

    def _save_producers(self, *, durable: bool) -> None:
        if self.end_offset not in self.snapshots.offsets:
            self.snapshots.write(self.end_offset, encode_producers(self.producers), durable=durable)
        self.snapshots.prune(self.history.bases)

    def settle(self, *, is_one_of_many: bool = False) -> None:
        """Write everything for an orderly stop, but leave syncing to `close`, or to the caller that syncs many logs at
        once. Nothing may be appended in between. Raises DiskFault.

        `is_one_of_many`: a small log gets no index files and no snapshot, whose creation would take most of the stop.
        Apache Kafka rebuilds both when it misses the index, but logs an error for that.
        """
        self.appender.write()
        if self.has_grown and self.active not in self.unflushed.unsealed and not (is_one_of_many and self._is_small()):
            self.is_bare = False
            self.unflushed.unsealed.append(self.active)
            self._save_producers(durable=False)
            self.unflushed.add(self.snapshots.path(self.end_offset))
        for segment in self.unflushed.unsealed:
            segment.seal()
        self._checkpoint_end = self.end_offset
        if self.epochs.dirty:
            path = f"{self.path}/{EPOCHS_FILE}"
            self.disk.write_file(path, self.epochs.encode(), durable=False)
            self.unflushed.add(path)
            self.epochs.dirty = False

    def close(self, clean: bool, *, is_synced: bool = False) -> None:
        """Close the files; before that, when `clean`, write and flush everything.

        `is_synced`: `settle` has run, and all is durable. Raises DiskFault, also when the log was fenced before; the
        stop was not clean then.
        """
        if clean and self.failed is not None:
            raise self.failed
        if clean and is_synced:
            self.flushed_end = self._recovery_point = self._checkpoint_end
        elif clean:
            self.settle()
            if self.has_grown or self.unflushed.paths:
                self.flush()
        for segment in self.history.segments:
            segment.release()
        self.unflushed.files = {}
        # Without cycles the log is freed with its last reference, even if the garbage collector is off or frozen.
        weak_log = proxy(self)
        for part in (self.appender, self.truncation, self.retention, self.tiering, self.checks):
            part.log = weak_log

    # ---- reading ----

    def read(self, offset: int, max_bytes: int, up_to_offset: int, minimum_one_batch: bool = True) -> Slice:
        """Where the batches from `offset` on lie, below `up_to_offset`, at most `max_bytes` of them.

        An empty slice (length 0) when there is nothing yet, or, without `minimum_one_batch`, no descriptor to spare.
        Raises DiskFault, and WireError OFFSET_OUT_OF_RANGE or OFFSET_MOVED_TO_TIERED_STORAGE.
        """
        if not self.start_offset <= offset <= self.written_end:
            message = f"Offset {offset} is outside the log of {self.name} ({self.start_offset} to {self.written_end})"
            raise WireError(OFFSET_OUT_OF_RANGE, message)
        if offset < self.history.bases[0]:
            raise WireError(OFFSET_MOVED_TO_TIERED_STORAGE)
        return self.history.read(offset, max_bytes, min(up_to_offset, self.written_end), minimum_one_batch)

    def aborted_transactions(
        self, from_offset: int, up_to_offset: int, length_bytes: int | None = None
    ) -> list[AbortedTransaction]:
        """The aborted transactions with records in this range, or in its first `length_bytes`, as a read_committed
        Fetch response lists them. Unless `is_checked_from`, the whole log is read first. Raises DiskFault."""
        if not self.checks.is_checked_from(from_offset):
            self.checks.check()
        return self.history.aborted(from_offset, up_to_offset, length_bytes)

    def offset_for_timestamp(self, timestamp: int, up_to_offset: int) -> Stamp | None:
        """(offset, timestamp, leader epoch) of the first record not older than `timestamp` (ms)."""
        return self.history.find_timestamp(timestamp, self.start_offset, min(up_to_offset, self.written_end))

    def max_timestamp(self) -> Stamp | None:
        """(offset, timestamp, leader epoch) of the first record with the largest timestamp (ListOffsets -3)."""
        return self.history.latest_timestamp(self.written_end)

    def end_offset_for_epoch(self, epoch: int) -> tuple[int, int]:
        """(epoch, end offset) as OffsetForLeaderEpoch answers: of the largest known epoch not above `epoch`."""
        return self.epochs.end_offset_for(epoch, self.end_offset)

    def epoch_at(self, offset: int) -> int:
        """The leader epoch an offset was written in, -1 if unknown."""
        return self.epochs.at(offset)

    # ---- other changes ----

    def begin_epoch(self, leader_epoch: int) -> None:
        """Later records belong to this epoch. Also without any, a follower that asks for the end of an earlier epoch
        gets this offset (KIP-101)."""
        self.epochs.assign(leader_epoch, self.end_offset)
        self.appender.take_latest_epoch()

    def take_epochs(self, other: Log) -> None:
        """Take the leader epochs of another copy of this log: also those in which nothing was written."""
        self.epochs.entries = list(other.epochs.entries)
        self.epochs.dirty, self.has_saved_epochs = True, False
        self.appender.take_latest_epoch()

    def mark_first_copy(self, copy: FirstCopy | None) -> None:
        """See `first_copy.py`. Raises DiskFault."""
        if copy != self.first_copy:
            write_mark(self.disk, self.path, copy)
            self.first_copy = copy

    def take_producers(self, other: Log) -> None:
        """Take the producers of a copy that ends at the same offset: also those whose batches were removed."""
        self.producers, self.is_bare = other.producers, False
        self.snapshots.remove_behind(self.end_offset - 1)

    def delete_before(self, offset: int) -> None:
        """The log begins at `offset` now (DeleteRecords; not above the high watermark). Segments go with retention.

        Write the log start offset checkpoint down before acknowledging.
        """
        if offset > self.start_offset:
            self.start_offset = min(offset, self.end_offset)
            self.epochs.truncate_from_start(self.start_offset)

    def expire_producers(self, now_ms: int) -> int:
        """Remove producers idle for producer.id.expiration.ms; returns how many."""
        return len(self.producers.expire(now_ms, self._config.producer_id_expiration_ms))

    def retire(self, fresh_id: str) -> str:
        """The topic is deleted: close, and rename the directory so that it is no longer a log.

        Returns the new path; remove it with `directory.remove_tree` when file.delete.delay.ms has passed. Raises
        DiskFault.
        """
        self.appender.discard_staged()
        self.close(clean=False)
        return retire_directory(self.disk, self.path, fresh_id)
