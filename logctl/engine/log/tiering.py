"""What tiered storage needs of a log: its segments for uploads, local retention, and the mark of its remote part."""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.log import remote_part, retention
from logctl.engine.log.producer_snapshot import encode as encode_producers
from logctl.engine.log.producers import ProducerStates
from logctl.engine.log.remote_part import MARK as REMOTE_MARK
from logctl.engine.log.remote_part import RemotePart
from logctl.engine.log.replay import replay_producers
from logctl.engine.log.segment import Segment
from logctl.engine.log.segment_export import ProducerHistory, SegmentExport

if TYPE_CHECKING:
    from logctl.engine.log.log import Log


class LogTiering:
    """`Log.tiering`."""

    __slots__ = ("has_remote_mark", "log")

    def __init__(self, log: Log, *, has_remote_mark: bool) -> None:
        self.log = log
        self.has_remote_mark = has_remote_mark
        """Segments were certainly removed in favour of their remote copies."""

    # ---- uploads ----

    def closed_segment_at(self, offset: int) -> tuple[Segment, int] | None:
        """The local segment that holds this offset, and its end offset; None when that is the active segment."""
        log = self.log
        at = log.history.index_of(offset)
        return (log.segments[at], log.history.bases[at + 1]) if at + 1 < len(log.segments) else None

    def export(self, segment: Segment, end_offset: int) -> SegmentExport:
        """Reads the whole log first unless it `is_checked`. Raises DiskFault."""
        log = self.log
        log.checks.check()
        offset, producers = log.snapshots.newest(end_offset) or (0, ProducerStates())
        behind = log.segments[log.history.index_of(offset) : log.history.index_of(segment.base) + 1]
        history = ProducerHistory(offset, producers, [(one.file(), one.size) for one in behind])
        return SegmentExport(segment, end_offset, log.epochs.below(end_offset), history)

    def segments_between(self, start_offset: int, end_offset: int) -> list[tuple[Segment, int]]:
        """The local segments with batches in this range, each with its end offset."""
        history = self.log.history
        numbers = range(history.index_of(start_offset), history.index_of(end_offset - 1) + 1)
        found = [
            (history.segments[at], (history.bases[at + 1 : at + 2] or [self.log.written_end])[0]) for at in numbers
        ]
        return [(one, end) for one, end in found if one.size and one.base < end_offset and end > start_offset]

    def producers_before(self, offset: int) -> tuple[int, bytes]:
        """The offset and the content of the newest producer snapshot that is not above this offset. Raises
        DiskFault."""
        found, producers = self.log.snapshots.newest(offset) or (0, ProducerStates())
        return found, encode_producers(producers)

    # ---- local retention ----

    def locally_expired_end(self, now_ms: int, up_to: int) -> int:
        """The end of the closed segments below `up_to` that local.retention.ms and local.retention.bytes do not keep.

        An active segment that is too old is closed, so that it can be uploaded. Raises DiskFault.
        """
        log = self.log
        config = log.config.local
        facts = log.retention.segment_facts(now_ms, config, is_local=True)
        if retention.by_age(facts, config, now_ms, log.end_offset) == len(facts):
            log.appender.roll(now_ms)
            facts = log.retention.segment_facts(now_ms, config, is_local=True)
        count = max(retention.by_age(facts, config, now_ms, up_to), retention.by_size(facts, config, up_to))
        return log.history.bases[min(count, len(facts) - 1)]

    @property
    def is_preparing_removal(self) -> bool:
        """The flush that `prepare_removal` has asked for is not complete."""
        return self.log.secured_base != self.log.securing_base

    def prepare_removal(self, end_offset: int) -> bool:
        """Whether all that must outlive the segments below this offset is durable, as `remove_uploaded` needs: leader
        epochs, producers, and the mark of the remote part. If not, the next flush makes it so, which keeps the wait for
        the disk off this thread. Raises DiskFault."""
        log = self.log
        successor = log.segments[log.history.index_of(end_offset)]
        if log.secured_base == successor.base <= log.flushed_end and log.has_saved_epochs:
            return True
        log.epochs.dirty |= not log.has_saved_epochs
        self.mark_remote_part(durable=False)
        successor.file()
        log.unflushed.add(f"{log.path}/{REMOTE_MARK}", *log.snapshots.needed_from(successor.base))
        log.secured_base, log.securing_base = -1, successor.base
        return False

    def remove_uploaded(self, end_offset: int, now_ms: int) -> str:
        """Remove the segments below this offset, which have durable remote copies; the start offset stays.
        `prepare_removal` must have returned True. Returns a sentence for the node's log, or an empty text. Raises
        DiskFault."""
        log = self.log
        count = log.history.index_of(min(end_offset, log.flushed_end))
        if not count or log.retention.is_being_cleaned:
            return ""
        if log.start_offset < log.history.bases[count]:
            self._restore_snapshot(count)
            self.mark_remote_part()
        log.retention.remove_segments(count, now_ms)
        removed = f"local files of {count} uploaded segment{'s' * (count != 1)} removed"
        return f"{log.name}: {removed}; the local log now starts at offset {log.local_start_offset}"

    def _restore_snapshot(self, count: int) -> None:
        """The producers as of the new local start are needed for uploads and for copies of the log. Their snapshot was
        written without a flush, so a power failure or a full disk may have lost it."""
        log = self.log
        base = log.history.bases[count]
        offset, producers = log.snapshots.newest(base) or (0, ProducerStates())
        if offset < base:
            for segment in log.history.segments[log.history.index_of(offset) : count]:
                replay_producers(segment.file(), segment.size, offset, producers, lambda size_bytes: None)
            log.snapshots.write(base, encode_producers(producers), durable=True)

    # ---- the remote part ----

    def remote_part(self) -> RemotePart:
        """Of a log that has one. Raises DiskFault."""
        log = self.log
        base = log.history.bases[0]
        _, producers = log.snapshots.newest(base) or (base, ProducerStates())
        return RemotePart(log.start_offset, base, log.epochs.below(base), producers)

    def mark_remote_part(self, *, durable: bool = True) -> None:
        """Raises DiskFault."""
        log = self.log
        if not self.has_remote_mark:
            remote_part.write_mark(log.disk, log.path, log.start_offset, durable=durable)
            self.has_remote_mark = True

    def unmark_remote_part(self) -> None:
        if self.has_remote_mark:
            remote_part.remove_mark(self.log.disk, self.log.path)
            self.has_remote_mark = False

    def take_remote_mark(self, other: Log) -> None:
        """Take the mark of another copy of this log, which may have removed uploaded segments since this one began.
        Raises DiskFault."""
        self.unmark_remote_part()
        if other.tiering.has_remote_mark:
            self.log.start_offset = other.start_offset
            self.mark_remote_part()
