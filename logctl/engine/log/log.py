"""One partition's log as the broker uses it.

Theory of operation. Three offsets follow each other:

    flushed_end   <=   written_end   <=   end_offset
      fdatasync          in the file        given out
      returned

`appender.py` moves the last two: `stage` and `write`. Here the first one moves: `flush_targets` names what must be
synced for everything written to be durable; the owner runs that in another thread and reports back with `flushed`. A
leader epoch reaches its checkpoint file as part of the same flush, so that file always covers what lies below the
recovery point. A log counts its truncations, and a flush that was begun before one of them is ignored.

`segments.py` reads, `segment_retention.py` removes old segments, `checks.py` rebuilds derived files, `recovery.py`
opens a log after a stop or a crash, and `compaction/` decides what a compacted log loses; the owner of the log then
calls `replace_segments`.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from logctl.engine.log import transaction_index as aborted_transactions
from logctl.engine.log.appender import NO_PATHS, Appended
from logctl.engine.log.checks import CheckedLog
from logctl.engine.log.config import LogConfig
from logctl.engine.log.directory import METADATA_FILE, prepare, retire_directory
from logctl.engine.log.disk import Disk, DiskFault
from logctl.engine.log.epochs import FILE_NAME as EPOCHS_FILE
from logctl.engine.log.epochs import LeaderEpochs
from logctl.engine.log.first_copy import FirstCopy, write_mark
from logctl.engine.log.flush import Flush
from logctl.engine.log.interrupted_compaction import CLEANED, SWAP
from logctl.engine.log.producer_snapshot import encode as encode_producers
from logctl.engine.log.producers import ProducerStates
from logctl.engine.log.recovery import RecoveredLog, Recovery
from logctl.engine.log.remote_part import MARK as REMOTE_MARK
from logctl.engine.log.remote_part import RemotePart
from logctl.engine.log.replay import replay
from logctl.engine.log.restored_segments import MARK as TAKEN_BACK
from logctl.engine.log.restored_segments import set_aside_bytes
from logctl.engine.log.segment import SUFFIXES, OpenFiles, Segment
from logctl.engine.log.segment_export import ProducerHistory, SegmentExport
from logctl.engine.log.segments import Slice, Stamp
from logctl.engine.log.transaction_index import AbortedTransaction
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


_TAKEN_BACK_AT_ONCE_BYTES: Final = 1 << 30
"""What can be read within a few seconds, during which the node answers no requests."""


class Log(CheckedLog):
    """Open it with `Log.open`. Everything but `Flush.run` belongs to one thread."""

    __slots__ = (
        "_checkpoint_end",
        "_flushing",
        "_has_saved_epochs",
        "_has_set_aside",
        "_is_bare",
        "_new_directory",
        "_recovery_point",
        "_securing_base",
        "_taken_back_end",
        "_taken_back_from",
        "cut_count",
        "first_copy",
    )

    def __init__(
        self,
        files: OpenFiles,
        path: str,
        found: RecoveredLog,
        config: LogConfig,
        notes: list[str],
        topic: str,
        partition: int,
    ) -> None:
        super().__init__(files, path, found, config, notes, topic, partition)
        self._recovery_point = found.recovery_point
        self._checkpoint_end = found.recovery_point
        self.cut_count = 0
        """The number of truncations since the log was opened."""
        self._flushing: Flush | None = None
        if found.index_paths:
            self._flush_too(*found.index_paths)
        self._new_directory = False
        self._securing_base = -1
        self._has_saved_epochs = False
        """A flush has written the file of the leader epochs. The file that recovery has found can lack epochs."""
        self._taken_back_from = found.taken_back_from
        self._taken_back_end = found.end_offset
        self._has_set_aside = found.has_set_aside
        self._is_bare = found.is_bare
        self.first_copy = found.first_copy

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
        log = cls(files, path, found, config, notes, topic, partition)
        # Recovery syncs no name for an empty segment, whose file may be as new as the crash.
        log._new_directory = found.new or not (clean or is_synced or log._active.size)
        log._grown = not (clean or found.new) or bool(notes)
        if log_start_offset is not None and log_start_offset > log.end_offset:
            notes.append(
                f"{path} ends at offset {log.end_offset}, before its start offset {log_start_offset}: "
                "the log was reset to empty"
            )
            log.truncate_fully_at(log_start_offset, now_ms)
        log._replace_lost_snapshot()
        return log

    def _replace_lost_snapshot(self) -> None:
        """A crash can cost the snapshot of a sealed segment, which must outlive that segment's batches."""
        if len(self.producers) and max(self._snapshots.offsets, default=0) < self._active.base:
            try:
                self._save_producers(durable=True)
                self.notes.append(f"The newest producer snapshot in {self.path} was missing and was rebuilt")
            except DiskFault as fault:
                self.notes.append(f"A missing producer snapshot could not be rewritten: {fault.message}")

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
        return sum(segment.staged_size for segment in self._history.segments)

    @property
    def segments(self) -> list[Segment]:
        """Oldest first; to look at, not to change."""
        return self._history.segments

    # ---- durability ----

    def flush_targets(self) -> Flush:
        """What must reach the disk for everything written so far to be durable. Hand it to `flushed` afterwards.

        What an earlier flush that was not reported yet covers is covered again: it may still fail.
        """
        self._seal()
        if self._new_directory:  # without its topic id, a later topic of this name would take the folder for its own
            self._unflushed_paths |= {f"{self.path}/{METADATA_FILE}"}
        before = self._flushing
        parent = self.path.rpartition("/")[0]
        new_names = [self.path] * (self._new_names or self._new_directory) + [parent] * self._new_directory
        flush = self._flushing = Flush(
            disk=self._disk,
            files={**(before.files if before else {}), **self._unflushed},
            paths=self._unflushed_paths.union(before.paths if before else ()),
            replacement=self._epochs_to_replace(before),
            directories=list(dict.fromkeys([*(before.directories if before else ()), *new_names])),
            end_offset=self.written_end,
            recovery_point=self._unsealed[0].base if self._unsealed else self._checkpoint_end,
            cut_count=self.cut_count,
            secured_base=self._securing_base,
            has_closed_files=self._has_closed_files or (before is not None and before.has_closed_files),
        )
        self._unflushed = {}
        self._unflushed_paths = NO_PATHS
        self._new_names = self._new_directory = self._has_closed_files = self.epochs.dirty = False
        return flush

    def _epochs_to_replace(self, before: Flush | None) -> tuple[str, bytes] | None:
        if self.epochs.dirty or (before is not None and before.replacement is not None):
            return f"{self.path}/{EPOCHS_FILE}", self.epochs.encode()
        return None

    def flushed(self, flush: Flush) -> None:
        """`flush.run()` returned: what it covers is durable, unless the log was cut or fenced meanwhile."""
        if self._flushing is flush:
            self._flushing = None
        if self.failed is not None or flush.cut_count != self.cut_count:
            return
        self.flushed_end = max(self.flushed_end, flush.end_offset)
        if flush.is_replacement_postponed:
            self.epochs.dirty = True
            return
        self._secured_base = flush.secured_base
        self._has_saved_epochs |= flush.replacement is not None
        self._recovery_point = max(self._recovery_point, min(flush.recovery_point, self.flushed_end))

    def flush(self) -> None:
        """Flush here and now, in this thread. Raises DiskFault; the log is fenced then."""
        flush = self.flush_targets()
        try:
            flush.run()
        except DiskFault as fault:
            self.fence(fault)
            raise
        self.flushed(flush)

    def checkpoint(self) -> None:
        """Write what shortens the next recovery. Flush then, and write down the `recovery_point`.

        Raises DiskFault; nothing is lost by that but time.
        """
        if self._mark is None and self._grown and self._checkpoint_end != self.written_end:
            if not self._is_small():
                self._is_bare = False
                self._active.write_index()
                self._flush_too(*self._active.index_paths())
                self._save_producers(durable=False)
            self._checkpoint_end = self.written_end

    def _is_small(self) -> bool:
        """Whether index files and a snapshot would save nothing: the log's only segment has no index entry yet."""
        index = self._active.growing
        return self._is_bare and not self._active.base and index is not None and not index.offsets

    def _save_producers(self, *, durable: bool) -> None:
        if self.end_offset not in self._snapshots.offsets:
            self._snapshots.write(self.end_offset, encode_producers(self.producers), durable=durable)
        self._snapshots.prune(self._history.bases)

    def settle(self, *, is_one_of_many: bool = False) -> None:
        """Write everything for an orderly stop, but leave syncing to `close`, or to the caller that syncs many logs at
        once. Nothing may be appended in between. Raises DiskFault.

        `is_one_of_many`: a small log gets no index files and no snapshot, whose creation would take most of the stop.
        Apache Kafka rebuilds both when it misses the index, but logs an error for that.
        """
        self.write()
        if self._grown and self._active not in self._unsealed and not (is_one_of_many and self._is_small()):
            self._is_bare = False
            self._unsealed.append(self._active)
            self._save_producers(durable=False)
            self._flush_too(self._snapshots.path(self.end_offset))
        for segment in self._unsealed:
            segment.seal()
        self._checkpoint_end = self.end_offset
        if self.epochs.dirty:
            path = f"{self.path}/{EPOCHS_FILE}"
            self._disk.write_file(path, self.epochs.encode(), durable=False)
            self._flush_too(path)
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
            if self._grown or self._unflushed_paths:
                self.flush()
        for segment in self._history.segments:
            segment.release()
        self._unflushed = {}

    # ---- reading ----

    def read(self, offset: int, max_bytes: int, up_to_offset: int, minimum_one_batch: bool = True) -> Slice:
        """Where the batches from `offset` on lie, below `up_to_offset`, at most `max_bytes` of them.

        An empty slice (length 0) when there is nothing yet, or, without `minimum_one_batch`, no descriptor to spare.
        Raises DiskFault, and WireError OFFSET_OUT_OF_RANGE or OFFSET_MOVED_TO_TIERED_STORAGE.
        """
        if not self.start_offset <= offset <= self.written_end:
            message = f"Offset {offset} is outside the log of {self.name} ({self.start_offset} to {self.written_end})"
            raise WireError(OFFSET_OUT_OF_RANGE, message)
        if offset < self._history.bases[0]:
            raise WireError(OFFSET_MOVED_TO_TIERED_STORAGE)
        return self._history.read(offset, max_bytes, min(up_to_offset, self.written_end), minimum_one_batch)

    def offset_for_timestamp(self, timestamp: int, up_to_offset: int) -> Stamp | None:
        """(offset, timestamp, leader epoch) of the first record not older than `timestamp` (ms)."""
        return self._history.find_timestamp(timestamp, self.start_offset, min(up_to_offset, self.written_end))

    def max_timestamp(self) -> Stamp | None:
        """(offset, timestamp, leader epoch) of the first record with the largest timestamp (ListOffsets -3)."""
        return self._history.latest_timestamp()

    def end_offset_for_epoch(self, epoch: int) -> tuple[int, int]:
        """(epoch, end offset) as OffsetForLeaderEpoch answers: of the largest known epoch not above `epoch`."""
        return self.epochs.end_offset_for(epoch, self.end_offset)

    def epoch_at(self, offset: int) -> int:
        """The leader epoch an offset was written in, -1 if unknown."""
        return self.epochs.at(offset)

    def begin_epoch(self, leader_epoch: int) -> None:
        """Later records belong to this epoch. Also without any, a follower that asks for the end of an earlier epoch
        gets this offset (KIP-101)."""
        self.epochs.assign(leader_epoch, self.end_offset)
        self._last_epoch = self.epochs.latest

    def take_epochs(self, other: Log) -> None:
        """Take the leader epochs of another copy of this log: also those in which nothing was written."""
        self.epochs.entries = list(other.epochs.entries)
        self.epochs.dirty, self._has_saved_epochs = True, False
        self._last_epoch = self.epochs.latest

    def take_remote_mark(self, other: Log) -> None:
        """Of another copy of this log, which may have removed uploaded segments since this one began. Raises
        DiskFault."""
        self._unmark_remote_part()
        if other.has_remote_mark:
            self.start_offset = other.start_offset
            self.mark_remote_part()

    def mark_first_copy(self, copy: FirstCopy | None) -> None:
        """See `first_copy.py`. Raises DiskFault."""
        if copy != self.first_copy:
            write_mark(self._disk, self.path, copy)
            self.first_copy = copy

    def take_producers(self, other: Log) -> None:
        """Take the producers of a copy that ends at the same offset: also those whose batches were removed."""
        self.producers, self._is_bare = other.producers, False
        self._snapshots.remove_behind(self.end_offset - 1)

    # ---- cutting ----

    def truncate_to(self, offset: int) -> None:
        """Cut off everything from `offset` on (a follower that diverged). Durable on return. Raises DiskFault.

        A cut within the remote part empties the whole log, because the producers at that offset are not known.

        The recovery point may have fallen: write its checkpoint down before appending again.
        """
        self.discard_staged()
        if offset >= self.end_offset:
            self.epochs.truncate_from_end(offset)
            self._last_epoch = self.epochs.latest
            return
        if offset < self._history.segments[0].base:
            self.truncate_fully_at(min(offset, self.start_offset), self._active.created_ms)
            return
        at = self._history.index_of(offset)
        begins_there = at > 0 and self._history.bases[at] == offset and self._was_taken_back(self._history.segments[at])
        for segment in reversed(self._history.cut(at if begins_there else at + 1)):  # a crash must leave no gap
            self._remove_now(segment)
        segment, position = self._history.locate(offset)
        self._active = segment
        if segment in self._unsealed:
            self._unsealed.remove(segment)
        if self._was_taken_back(segment) and position < segment.size:
            kept = segment.keep_tail(position)
            removed = "Log truncation removed records that had been restored earlier from a *.damaged file"
            self.notes.append(f"{removed}; a copy of these records is in {kept}")
        self._after_cut(segment.cut(offset, position))

    def truncate_fully_at(self, offset: int, now_ms: int = 0) -> None:
        """Drop everything and begin again, empty, at `offset`. Durable on return. Raises DiskFault."""
        self.discard_staged()
        self._unmark_remote_part()
        for segment in self._history.cut(0):
            self._remove_now(segment)
        self._active = self._new_segment(offset, now_ms)
        self._history.add(self._active)
        self._active.file().sync()
        self._snapshots.remove(list(self._snapshots.offsets))
        self.epochs.truncate_from_end(0)
        self.start_offset = offset
        self._after_cut(offset)
        self.flushed_end = offset

    def _was_taken_back(self, segment: Segment) -> bool:
        return self._taken_back_from is not None and self._taken_back_from <= segment.base < self._taken_back_end

    @property
    def has_restored_segments(self) -> bool:
        return self._taken_back_from is not None

    def may_take_back(self) -> bool:
        """Whether segments were set aside that may fit now that this node leads. To restore them, open the log again.
        Raises DiskFault."""
        if not self._has_set_aside:
            return False
        self._has_set_aside = False
        size = set_aside_bytes(self._disk, self.path)
        if size > _TAKEN_BACK_AT_ONCE_BYTES:
            kept = f"The *.damaged segments in {self.path} ({size >> 20} MiB) were not restored to the partition's log"
            self.notes.append(f"{kept}: a newly elected leader restores at most {_TAKEN_BACK_AT_ONCE_BYTES >> 20} MiB")
        return size <= _TAKEN_BACK_AT_ONCE_BYTES

    def note_committed(self, high_watermark: int) -> None:
        """Every in-sync replica has what lies below: restored segments no longer need to be remembered then."""
        if self._taken_back_from is not None and high_watermark >= self._taken_back_end:
            self._disk.remove(f"{self.path}/{TAKEN_BACK}")
            self._taken_back_from = None

    def _remove_now(self, segment: Segment) -> None:
        self._forget(segment)
        if self._was_taken_back(segment):
            self._has_set_aside = True
            reason = "The leader lacks this segment, which this node had restored from a *.damaged file"
            segment.set_aside(reason, self.notes)
            return
        segment.release()
        for path in segment.files():
            if not path.endswith(".snapshot"):
                self._disk.remove(path)

    def _after_cut(self, end_offset: int) -> None:
        self.cut_count += 1
        self._securing_base = self._secured_base = -1
        self._grown, self._is_bare = True, False
        self.end_offset = self.written_end = end_offset
        self.flushed_end = min(self.flushed_end, end_offset)
        self._recovery_point = min(self._recovery_point, end_offset)
        self._checkpoint_end = min(self._checkpoint_end, end_offset)
        self.start_offset = min(self.start_offset, end_offset)
        self.epochs.truncate_from_end(end_offset)
        self._last_epoch = self.epochs.latest
        self._snapshots.remove_behind(end_offset)
        newest = self._snapshots.newest(end_offset)
        producers_from, self.producers = newest or (self._history.segments[0].base, ProducerStates())
        replay(self._history, producers_from, self.producers, self.epochs, end_offset)
        aborted_transactions.cut(self._disk, self._active.path(".txnindex"), end_offset)
        self._history.forget_aborted_from(end_offset)
        self._disk.sync_dir(self.path)
        self._set_roll_limits()

    # ---- tiered storage ----

    @property
    def is_flushing(self) -> bool:
        return self._flushing is not None

    @property
    def is_preparing_removal(self) -> bool:
        """The flush that `prepare_removal` has asked for is not complete."""
        return self._secured_base != self._securing_base

    def prepare_removal(self, end_offset: int) -> bool:
        """Whether all that must outlive the segments below this offset is durable, as `remove_uploaded` needs: leader
        epochs, producers, and the mark of the remote part. If not, the next flush makes it so, which keeps the wait for
        the disk off this thread. Raises DiskFault."""
        successor = self.segments[self._history.index_of(end_offset)]
        if self._secured_base == successor.base <= self.flushed_end and self._has_saved_epochs:
            return True
        self.epochs.dirty |= not self._has_saved_epochs
        self.mark_remote_part(durable=False)
        successor.file()
        self._flush_too(f"{self.path}/{REMOTE_MARK}", *self._snapshots.needed_from(successor.base))
        self._secured_base, self._securing_base = -1, successor.base
        return False

    def closed_segment_at(self, offset: int) -> tuple[Segment, int] | None:
        """The local segment that holds this offset, and its end offset; None when that is the active segment."""
        at = self._history.index_of(offset)
        return (self.segments[at], self._history.bases[at + 1]) if at + 1 < len(self.segments) else None

    def export(self, segment: Segment, end_offset: int) -> SegmentExport:
        """Reads the whole log first unless it `is_checked`. Raises DiskFault."""
        self.check()
        offset, producers = self._snapshots.newest(end_offset) or (0, ProducerStates())
        behind = self.segments[self._history.index_of(offset) : self._history.index_of(segment.base) + 1]
        history = ProducerHistory(offset, producers, [(one.file(), one.size) for one in behind])
        return SegmentExport(segment, end_offset, self.epochs.below(end_offset), history)

    def remote_part(self) -> RemotePart:
        """Of a log that has one. Raises DiskFault."""
        base = self._history.bases[0]
        _, producers = self._snapshots.newest(base) or (base, ProducerStates())
        return RemotePart(self.start_offset, base, self.epochs.below(base), producers)

    def restart_behind(self, part: RemotePart, now_ms: int) -> None:
        """Drop everything, and continue behind this remote part. No flush may be running, since it could replace the
        file of the leader epochs. Durable on return. Raises DiskFault.

        The last step renames the empty segment. A crash before it leaves an empty log at the part's start offset.
        """
        self.truncate_fully_at(part.start_offset, now_ms)
        epochs = LeaderEpochs(part.epochs)
        epochs.truncate_from_start(part.start_offset)
        self.mark_remote_part()
        self._disk.write_file(f"{self.path}/{EPOCHS_FILE}", epochs.encode())
        self._snapshots.write(part.end_offset, encode_producers(part.producers), durable=True)
        empty, successor = self._active, self._new_segment(part.end_offset, now_ms)
        empty.release()
        self._disk.rename(empty.path(".log"), successor.path(".log"))
        self._history.replace([empty], successor)
        self._active, self.epochs, successor.exists = successor, epochs, True
        self._after_cut(part.end_offset)
        self.flushed_end = part.end_offset

    # ---- compaction and removal ----

    def replace_segments(self, old: Sequence[Segment], cleaned: Segment, now_ms: int) -> bool:
        """Replace these neighbouring segments by `cleaned`, which is durable under names that end in `.cleaned`.

        Returns False, without a change, when they are no longer part of the log. A crash leaves the old ones or the new
        one (`interrupted_compaction.py`). Raises DiskFault; the log is fenced when the change cannot be undone. Sync
        the directory before the log is reported as clean.
        """
        at = self._history.index_of(cleaned.base)
        if self._history.segments[at : at + len(old)] != list(old) or old[-1] is self._active or self.failed:
            return False
        names = [cleaned.path(suffix) for suffix in SUFFIXES if self._disk.exists(cleaned.path(suffix) + CLEANED)]
        if len(self.producers):
            self._snapshots.sync_from(self._history.bases[at + len(old)])
        try:
            for name in names:
                self._disk.rename(name + CLEANED, name + SWAP)
            for segment in old:
                self._forget(segment)
                gone = segment.retire(SUFFIXES[:-1])
                self._trash += [(now_ms + self._config.file_delete_delay_ms, path) for path in gone]
            for name in names:
                self._disk.rename(name + SWAP, name)
        except DiskFault as fault:
            self.fence(fault)
            raise
        cleaned.exists = True
        self._history.replace(old, cleaned)
        self._snapshots.prune(self._history.bases)
        return True

    def expire_producers(self, now_ms: int) -> int:
        """Remove producers idle for producer.id.expiration.ms; returns how many."""
        return len(self.producers.expire(now_ms, self._config.producer_id_expiration_ms))

    def retire(self, fresh_id: str) -> str:
        """The topic is deleted: close, and rename the directory so that it is no longer a log.

        Returns the new path; remove it with `directory.remove_tree` when file.delete.delay.ms has passed. Raises
        DiskFault.
        """
        self.discard_staged()
        self.close(clean=False)
        return retire_directory(self._disk, self.path, fresh_id)
