"""Removing segments from a log: by retention, by compaction, and in favour of their remote copies.

A log begins at `start_offset`. In a tiered log the offsets below `local_start_offset` are only in remote storage
(`remote_part.py`). While it has such a part, its owner applies retention.ms and retention.bytes, which count that part
too, and calls `Log.delete_before`.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from logctl.engine.log import retention
from logctl.engine.log.config import LogConfig
from logctl.engine.log.disk import CLEANED, DiskFault
from logctl.engine.log.interrupted_compaction import SWAP
from logctl.engine.log.segment import SUFFIXES, Segment

if TYPE_CHECKING:
    from logctl.engine.log.log import Log


class SegmentRetention:
    """`Log.retention`. Has the renamed files of removed segments until their delay has passed."""

    __slots__ = ("_trash", "is_being_cleaned", "is_reading_timestamps", "log")

    def __init__(self, log: Log) -> None:
        self.log = log
        self.is_being_cleaned = False
        """Set while a round of compaction reads the log: retention removes no segment then."""
        self.is_reading_timestamps = False
        """The last `apply` has not read enough to find a segment's age: call it again."""
        self._trash: list[tuple[int, str]] = []

    def is_due(self, now_ms: int) -> bool:
        """A quick check; False means that `apply`, `roll_if_due` and `expire_producers` would do nothing."""
        log = self.log
        segment = log.active
        if len(log.history.segments) > 1 or self._trash:
            return True
        if log.producers.has_idle(now_ms, log.config.producer_id_expiration_ms):
            return True
        if not segment.staged_size:
            return False
        return segment.first_timestamp < 0 or retention.is_expired(segment.max_timestamp, log.config, now_ms)

    def apply(self, now_ms: int, up_to: int | None = None) -> list[str]:
        """Remove segments by start offset, age and size, and files whose delay has passed.

        Segments with records at or above `up_to` (the high watermark; the flushed end if not given) are not removed by
        age or size. Returns sentences for the node's log. Raises DiskFault.
        """
        self.is_reading_timestamps = False
        self.purge_deleted(now_ms)
        if self.is_being_cleaned or self.log.has_remote_part:
            return []
        up_to = self.log.flushed_end if up_to is None else up_to
        return [self._drop(count, reason, now_ms) for count, reason in self._expired(up_to, now_ms) if count]

    def _expired(self, up_to: int, now_ms: int) -> list[tuple[int, str]]:
        log = self.log
        facts = self.segment_facts(now_ms, log.config)
        below_start = retention.by_start_offset(facts, log.start_offset)
        facts = facts[below_start:]
        old = retention.by_age(facts, log.config, now_ms, up_to)
        large = retention.by_size(facts[old:], log.config, up_to)
        return [
            (below_start, f"below the start offset {log.start_offset}"),
            (old, f"older than retention.ms ({log.config.retention_ms})"),
            (large, f"beyond retention.bytes ({log.config.retention_bytes})"),
        ]

    def segment_facts(self, now_ms: int, config: LogConfig, *, is_local: bool = False) -> list[retention.SegmentFacts]:
        """Segments behind the first one that retention.ms keeps count as new, and are not read. `is_local`: no record
        is lost with a segment, so one with a timestamp in the future ages by its file's time (KAFKA-20609)."""
        log = self.log
        facts = []
        cutoff_ms = now_ms - config.retention_ms
        may_expire = config.deletes and config.retention_ms >= 0
        for segment, end in zip(log.history.segments, [*log.history.bases[1:], log.end_offset], strict=True):
            latest_ms = now_ms
            if may_expire and (end > log.start_offset or segment is log.active):
                latest_ms = self._latest_ms(segment, cutoff_ms)
                if is_local and latest_ms > now_ms:
                    latest_ms = segment.modified_ms()
                may_expire = latest_ms < cutoff_ms
            facts.append(retention.SegmentFacts(end, segment.staged_size, latest_ms))
        return facts

    def _latest_ms(self, segment: Segment, cutoff_ms: int) -> int:
        if not segment.size:
            return -1
        newest_ms = segment.newest_record_ms(cutoff_ms)
        self.is_reading_timestamps = newest_ms is None
        return segment.modified_ms() if newest_ms is None or newest_ms < 0 else newest_ms

    def _secure_successor(self, segment: Segment) -> None:
        """All segments before this one are about to go. Without a flushed batch, only the name of its file keeps the
        log's offsets from beginning at 0 after a crash; only a snapshot keeps the sequence numbers of producers."""
        log = self.log
        if segment.base == log.secured_base:
            return
        if len(log.producers):
            log.snapshots.sync_from(segment.base)
        if segment.base >= log.flushed_end or len(log.producers):
            segment.file()
            log.disk.sync_dir(log.path)

    def _drop(self, count: int, reason: str, now_ms: int) -> str:
        log = self.log
        if count == len(log.history.segments):
            log.appender.roll(now_ms)
        log.tiering.unmark_remote_part()
        try:
            self.remove_segments(count, now_ms)
        finally:
            log.start_offset = log.local_start_offset
            log.epochs.truncate_from_start(log.start_offset)
        removed = f"{count} segment{'s' * (count != 1)} removed"
        return f"{log.name}: {removed}, {reason}; the log now starts at offset {log.start_offset}"

    def remove_segments(self, count: int, now_ms: int) -> None:
        log = self.log
        self._secure_successor(log.history.segments[count])
        due_ms = now_ms + log.config.file_delete_delay_ms
        for segment in log.history.segments[:count]:
            # A segment whose file keeps its name must stay in the log: it would return before a gap at the next start.
            renamed = segment.retire((".log",))
            log.history.drop(1)
            log.unflushed.forget(segment)
            self._trash += [(due_ms, path) for path in renamed]
            self._trash += [(due_ms, path) for path in segment.retire(SUFFIXES[1:-1])]
        log.snapshots.prune(log.history.bases)

    def replace_segments(self, old: Sequence[Segment], cleaned: Segment, now_ms: int) -> bool:
        """Replace these neighbouring segments by `cleaned`, which is durable under names that end in `.cleaned`.

        Returns False, without a change, when they are no longer part of the log. A crash leaves the old ones or the new
        one (`interrupted_compaction.py`). Raises DiskFault; the log is fenced when the change cannot be undone. Sync
        the directory before the log is reported as clean.
        """
        log = self.log
        at = log.history.index_of(cleaned.base)
        if log.history.segments[at : at + len(old)] != list(old) or old[-1] is log.active or log.failed:
            return False
        names = [cleaned.path(suffix) for suffix in SUFFIXES if log.disk.exists(cleaned.path(suffix) + CLEANED)]
        if len(log.producers):
            log.snapshots.sync_from(log.history.bases[at + len(old)])
        try:
            log.open_files.leave_journal(log.path)
            for name in names:
                log.disk.rename(name + CLEANED, name + SWAP)
            for segment in old:
                log.unflushed.forget(segment)
                gone = segment.retire(SUFFIXES[:-1])
                self._trash += [(now_ms + log.config.file_delete_delay_ms, path) for path in gone]
            for name in names:
                log.disk.rename(name + SWAP, name)
        except DiskFault as fault:
            log.fence(fault)
            raise
        cleaned.exists = True
        log.history.replace(old, cleaned)
        log.snapshots.prune(log.history.bases)
        return True

    @property
    def purge_due_ms(self) -> int | None:
        """When the next renamed file may be removed, if there is one."""
        return self._trash[0][0] if self._trash else None

    def end_delays(self) -> None:
        """Let the next `purge_deleted` remove all renamed files."""
        self._trash = [(0, path) for _, path in self._trash]

    def purge_deleted(self, now_ms: int) -> None:
        """Remove files renamed to `*.deleted` whose file.delete.delay.ms has passed, or began before the clock was set
        back. Raises DiskFault."""
        while self._trash and not 0 < self._trash[0][0] - now_ms <= self.log.config.file_delete_delay_ms:
            self.log.disk.remove(self._trash[0][1])
            self._trash.pop(0)
