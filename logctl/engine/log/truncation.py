"""Cutting off the end of a log, or all of it. Restored segments (`restored_segments.py`) are set aside, not lost."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Final

from logctl.engine.log import transaction_index as aborted_transactions
from logctl.engine.log.disk import DiskFault
from logctl.engine.log.epochs import FILE_NAME as EPOCHS_FILE
from logctl.engine.log.epochs import LeaderEpochs
from logctl.engine.log.producer_snapshot import encode as encode_producers
from logctl.engine.log.producers import ProducerStates
from logctl.engine.log.recovery import RecoveredLog
from logctl.engine.log.remote_part import RemotePart
from logctl.engine.log.replay import replay
from logctl.engine.log.restored_segments import MARK as TAKEN_BACK
from logctl.engine.log.restored_segments import set_aside_bytes
from logctl.engine.log.segment import Segment
from logctl.engine.log.strays import Truncation, create_for_truncation

if TYPE_CHECKING:
    from logctl.engine.log.log import Log

_TAKEN_BACK_AT_ONCE_BYTES: Final = 1 << 30
"""What can be read within a few seconds, during which the node answers no requests."""


class LogTruncation:
    """`Log.truncation`. Knows which segments were restored, until their records are committed."""

    __slots__ = ("_has_set_aside", "_taken_back_end", "_taken_back_from", "log")

    def __init__(self, log: Log, found: RecoveredLog) -> None:
        self.log = log
        self._taken_back_from = found.taken_back_from
        self._taken_back_end = found.end_offset
        self._has_set_aside = found.has_set_aside

    def prepare_stray(self, stray: str, truncation: Truncation) -> None:
        """Create a stray folder for `truncate_to`, and copy the end of the segment that will be cut into the folder.

        Raises DiskFault, and leaves no folder then if it can.
        """
        log = self.log
        segment = log.history.segments[log.history.index_of(truncation.offset)]
        holder, position = log.history.locate(truncation.offset)
        try:
            create_for_truncation(log.disk, stray, truncation)
            if holder is segment and position < segment.size:
                base_offset = int.from_bytes(segment.file().pread(8, position))
                segment.keep_tail(position, f"{stray}/{base_offset:020d}.log")
        except DiskFault:
            with suppress(DiskFault):
                for name in log.disk.listdir(stray):
                    log.disk.remove(f"{stray}/{name}")
                log.disk.remove_dir(stray)
            raise

    def truncate_to(self, offset: int, stray: str | None = None) -> None:
        """Cut off everything from `offset` on (a follower that diverged). Durable on return. Raises DiskFault.

        Whole segments move to the folder `stray` (see `prepare_stray`), if there is one.

        A cut within the remote part empties the whole log, because the producers at that offset are not known.

        The recovery point may have fallen: write its checkpoint down before appending again.
        """
        log = self.log
        log.appender.discard_staged()
        if offset >= log.end_offset:
            log.epochs.truncate_from_end(offset)
            log.appender.take_latest_epoch()
            return
        log.open_files.leave_journal(log.path)
        if offset < log.history.segments[0].base:
            for segment in reversed(log.history.cut(1) if stray else []):
                self._remove_now(segment, stray)
            self.truncate_fully_at(min(offset, log.start_offset), log.active.created_ms)
            return
        at = log.history.index_of(offset)
        begins_there = at > 0 and log.history.bases[at] == offset and self._was_taken_back(log.history.segments[at])
        for segment in reversed(log.history.cut(at if begins_there else at + 1)):  # a crash must leave no gap
            self._remove_now(segment, stray)
        segment, position = log.history.locate(offset)
        log.active = segment
        if segment in log.unflushed.unsealed:
            log.unflushed.unsealed.remove(segment)
        if self._was_taken_back(segment) and position < segment.size:
            kept = segment.keep_tail(position)
            removed = "Log truncation removed records that had been restored earlier from a *.damaged file"
            log.notes.append(f"{removed}; a copy of these records is in {kept}")
        self._after_cut(segment.cut(offset, position))

    def truncate_fully_at(self, offset: int, now_ms: int = 0) -> None:
        """Drop everything and begin again, empty, at `offset`. Durable on return. Raises DiskFault."""
        log = self.log
        log.appender.discard_staged()
        log.open_files.leave_journal(log.path)
        log.tiering.unmark_remote_part()
        for segment in log.history.cut(0):
            self._remove_now(segment)
        log.active = log.new_segment(offset, now_ms)
        log.history.add(log.active)
        log.active.file().sync()
        log.snapshots.remove(list(log.snapshots.offsets))
        log.epochs.truncate_from_end(0)
        log.start_offset = offset
        self._after_cut(offset)
        log.flushed_end = offset

    def restart_behind(self, part: RemotePart, now_ms: int) -> None:
        """Drop everything, and continue behind this remote part. No flush may be running, since it could replace the
        file of the leader epochs. Durable on return. Raises DiskFault.

        The last step renames the empty segment. A crash before it leaves an empty log at the part's start offset.
        """
        log = self.log
        self.truncate_fully_at(part.start_offset, now_ms)
        epochs = LeaderEpochs(part.epochs)
        epochs.truncate_from_start(part.start_offset)
        log.tiering.mark_remote_part()
        log.disk.write_file(f"{log.path}/{EPOCHS_FILE}", epochs.encode())
        log.snapshots.write(part.end_offset, encode_producers(part.producers), durable=True)
        empty, successor = log.active, log.new_segment(part.end_offset, now_ms)
        empty.release()
        log.disk.rename(empty.path(".log"), successor.path(".log"))
        log.history.replace([empty], successor)
        log.active, log.epochs, successor.exists = successor, epochs, True
        self._after_cut(part.end_offset)
        log.flushed_end = part.end_offset

    def _remove_now(self, segment: Segment, stray: str | None = None) -> None:
        log = self.log
        log.unflushed.forget(segment)
        if self._was_taken_back(segment):
            self._has_set_aside = True
            reason = "The leader lacks this segment, which this node had restored from a *.damaged file"
            segment.set_aside(reason, log.notes)
            return
        segment.release()
        for path in segment.files():
            if stray and path.endswith(".log") and segment.size:
                log.disk.rename(path, f"{stray}/{segment.base:020d}.log")
                log.disk.sync_dir(stray)
            elif not path.endswith(".snapshot"):
                log.disk.remove(path)

    def _after_cut(self, end_offset: int) -> None:
        log = self.log
        log.note_cut(end_offset)
        log.epochs.truncate_from_end(end_offset)
        log.appender.take_latest_epoch()
        log.snapshots.remove_behind(end_offset)
        newest = log.snapshots.newest(end_offset)
        producers_from, log.producers = newest or (log.history.segments[0].base, ProducerStates())
        replay(log.history, producers_from, log.producers, log.epochs, end_offset)
        aborted_transactions.cut(log.disk, log.active.path(".txnindex"), end_offset)
        log.history.forget_aborted_from(end_offset)
        log.disk.sync_dir(log.path)
        log.appender.set_roll_limits()

    # ---- restored segments ----

    def _was_taken_back(self, segment: Segment) -> bool:
        return self._taken_back_from is not None and self._taken_back_from <= segment.base < self._taken_back_end

    @property
    def has_restored_segments(self) -> bool:
        return self._taken_back_from is not None

    def may_take_back(self) -> bool:
        """Whether segments were set aside that may fit now that this node leads. To restore them, open the log again.
        Raises DiskFault."""
        log = self.log
        if not self._has_set_aside:
            return False
        self._has_set_aside = False
        size = set_aside_bytes(log.disk, log.path)
        if size > _TAKEN_BACK_AT_ONCE_BYTES:
            kept = f"The *.damaged segments in {log.path} ({size >> 20} MiB) were not restored to the partition's log"
            log.notes.append(f"{kept}: a newly elected leader restores at most {_TAKEN_BACK_AT_ONCE_BYTES >> 20} MiB")
        return size <= _TAKEN_BACK_AT_ONCE_BYTES

    def note_committed(self, high_watermark: int) -> None:
        """Every in-sync replica has what lies below: restored segments no longer need to be remembered then."""
        if self._taken_back_from is not None and high_watermark >= self._taken_back_end:
            self.log.disk.remove(f"{self.log.path}/{TAKEN_BACK}")
            self._taken_back_from = None
