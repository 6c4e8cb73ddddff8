"""The beginning of a log, where segments are removed.

A log begins at `start_offset`. In a tiered log the offsets below `local_start_offset` are only in remote storage
(`remote_part.py`). While it has such a part, its owner applies retention.ms and retention.bytes, which count that part
too, and calls `delete_before`.
"""

from __future__ import annotations

from logctl.engine.log import remote_part, retention
from logctl.engine.log.appender import Appender
from logctl.engine.log.config import LogConfig
from logctl.engine.log.producer_snapshot import encode as encode_producers
from logctl.engine.log.producers import ProducerStates
from logctl.engine.log.recovery import RecoveredLog
from logctl.engine.log.replay import replay_producers
from logctl.engine.log.segment import SUFFIXES, OpenFiles, Segment


class RetainedLog(Appender):
    """The part of `Log` that applies retention. Use `Log.open`."""

    __slots__ = (
        "_secured_base",
        "_trash",
        "flushed_end",
        "has_remote_mark",
        "is_being_cleaned",
        "is_reading_timestamps",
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
        self.flushed_end = found.end_offset
        """Everything below is durable."""
        self.is_being_cleaned = False
        """Set while a round of compaction reads the log: retention removes no segment then."""
        self.is_reading_timestamps = False
        """The last `apply_retention` has not read enough to find a segment's age: call it again."""
        self.has_remote_mark = found.has_remote_mark
        """Segments were certainly removed in favour of their remote copies."""
        self._secured_base = -1
        """A flush has done for the segment with this base what `_secure_successor` does."""
        self._trash: list[tuple[int, str]] = []

    @property
    def local_start_offset(self) -> int:
        return max(self.start_offset, self._history.bases[0])

    @property
    def has_remote_part(self) -> bool:
        return self.start_offset < self._history.bases[0]

    def delete_before(self, offset: int) -> None:
        """The log begins at `offset` now (DeleteRecords; not above the high watermark). Segments go with retention.

        Write the log start offset checkpoint down before acknowledging.
        """
        if offset > self.start_offset:
            self.start_offset = min(offset, self.end_offset)
            self.epochs.truncate_from_start(self.start_offset)

    def is_retention_due(self, now_ms: int) -> bool:
        """A quick check; False means that `roll_if_due`, `apply_retention` and `expire_producers` would do nothing."""
        segment = self._active
        if len(self._history.segments) > 1 or self._trash:
            return True
        if self.producers.has_idle(now_ms, self._config.producer_id_expiration_ms):
            return True
        if not segment.staged_size:
            return False
        return segment.first_timestamp < 0 or retention.is_expired(segment.max_timestamp, self._config, now_ms)

    def apply_retention(self, now_ms: int, up_to: int | None = None) -> list[str]:
        """Remove segments by start offset, age and size, and files whose delay has passed.

        Segments with records at or above `up_to` (the high watermark; the flushed end if not given) are not removed by
        age or size. Returns sentences for the node's log. Raises DiskFault.
        """
        self.is_reading_timestamps = False
        self.purge_deleted(now_ms)
        if self.is_being_cleaned or self.has_remote_part:
            return []
        up_to = self.flushed_end if up_to is None else up_to
        return [self._drop(count, reason, now_ms) for count, reason in self._expired(up_to, now_ms) if count]

    def _expired(self, up_to: int, now_ms: int) -> list[tuple[int, str]]:
        facts = self._facts(now_ms, self._config)
        below_start = retention.by_start_offset(facts, self.start_offset)
        facts = facts[below_start:]
        old = retention.by_age(facts, self._config, now_ms, up_to)
        large = retention.by_size(facts[old:], self._config, up_to)
        return [
            (below_start, f"below the start offset {self.start_offset}"),
            (old, f"older than retention.ms ({self._config.retention_ms})"),
            (large, f"beyond retention.bytes ({self._config.retention_bytes})"),
        ]

    def _facts(self, now_ms: int, config: LogConfig, *, is_local: bool = False) -> list[retention.SegmentFacts]:
        """Segments behind the first one that retention.ms keeps count as new, and are not read. `is_local`: no record
        is lost with a segment, so one with a timestamp in the future ages by its file's time (KAFKA-20609)."""
        facts = []
        cutoff_ms = now_ms - config.retention_ms
        may_expire = config.deletes and config.retention_ms >= 0
        for segment, end in zip(self._history.segments, [*self._history.bases[1:], self.end_offset], strict=True):
            latest_ms = now_ms
            if may_expire and (end > self.start_offset or segment is self._active):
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
        if segment.base == self._secured_base:
            return
        if len(self.producers):
            self._snapshots.sync_from(segment.base)
        if segment.base >= self.flushed_end or len(self.producers):
            segment.file()
            self._disk.sync_dir(self.path)

    def _drop(self, count: int, reason: str, now_ms: int) -> str:
        if count == len(self._history.segments):
            self.roll(now_ms)
        self._unmark_remote_part()
        try:
            self._remove_segments(count, now_ms)
        finally:
            self.start_offset = self.local_start_offset
            self.epochs.truncate_from_start(self.start_offset)
        removed = f"{count} segment{'s' * (count != 1)} removed"
        return f"{self.name}: {removed}, {reason}; the log now starts at offset {self.start_offset}"

    def _remove_segments(self, count: int, now_ms: int) -> None:
        self._secure_successor(self._history.segments[count])
        due_ms = now_ms + self._config.file_delete_delay_ms
        for segment in self._history.segments[:count]:
            # A segment whose file keeps its name must stay in the log: it would return before a gap at the next start.
            renamed = segment.retire((".log",))
            self._history.drop(1)
            self._forget(segment)
            self._trash += [(due_ms, path) for path in renamed]
            self._trash += [(due_ms, path) for path in segment.retire(SUFFIXES[1:-1])]
        self._snapshots.prune(self._history.bases)

    @property
    def purge_due_ms(self) -> int | None:
        """When the next renamed file may be removed, if there is one."""
        return self._trash[0][0] if self._trash else None

    def purge_deleted(self, now_ms: int) -> None:
        """Remove files renamed to `*.deleted` whose file.delete.delay.ms has passed, or began before the clock was set
        back. Raises DiskFault."""
        while self._trash and not 0 < self._trash[0][0] - now_ms <= self._config.file_delete_delay_ms:
            self._disk.remove(self._trash[0][1])
            self._trash.pop(0)

    def _forget(self, segment: Segment) -> None:
        """A segment goes: nothing remains to be flushed or sealed of it."""
        self._unflushed.pop(segment.path(".log"), None)
        self._unflushed_paths -= {*segment.index_paths(), segment.path(".txnindex")}
        if segment in self._unsealed:
            self._unsealed.remove(segment)

    # ---- local retention of a tiered log ----

    def locally_expired_end(self, now_ms: int, up_to: int) -> int:
        """The end of the closed segments below `up_to` that local.retention.ms and local.retention.bytes do not keep.

        An active segment that is too old is closed, so that it can be uploaded. Raises DiskFault.
        """
        config = self._config.local
        facts = self._facts(now_ms, config, is_local=True)
        if retention.by_age(facts, config, now_ms, self.end_offset) == len(facts):
            self.roll(now_ms)
            facts = self._facts(now_ms, config, is_local=True)
        count = max(retention.by_age(facts, config, now_ms, up_to), retention.by_size(facts, config, up_to))
        return self._history.bases[min(count, len(facts) - 1)]

    def remove_uploaded(self, end_offset: int, now_ms: int) -> str:
        """Remove the segments below this offset, which have durable remote copies; the start offset stays.
        `prepare_removal` must have returned True. Returns a sentence for the node's log, or an empty text. Raises
        DiskFault."""
        count = self._history.index_of(min(end_offset, self.flushed_end))
        if not count or self.is_being_cleaned:
            return ""
        if self.start_offset < self._history.bases[count]:
            self._restore_snapshot(count)
            self.mark_remote_part()
        self._remove_segments(count, now_ms)
        removed = f"local files of {count} uploaded segment{'s' * (count != 1)} removed"
        return f"{self.name}: {removed}; the local log now starts at offset {self.local_start_offset}"

    def segments_between(self, start_offset: int, end_offset: int) -> list[tuple[Segment, int]]:
        """The local segments with batches in this range, each with its end offset."""
        history = self._history
        numbers = range(history.index_of(start_offset), history.index_of(end_offset - 1) + 1)
        found = [(history.segments[at], (history.bases[at + 1 : at + 2] or [self.written_end])[0]) for at in numbers]
        return [(one, end) for one, end in found if one.size and one.base < end_offset and end > start_offset]

    def producers_before(self, offset: int) -> tuple[int, bytes]:
        """The offset and the content of the newest producer snapshot that is not above this offset. Raises
        DiskFault."""
        found, producers = self._snapshots.newest(offset) or (0, ProducerStates())
        return found, encode_producers(producers)

    def _restore_snapshot(self, count: int) -> None:
        """The producers as of the new local start are needed for uploads and for copies of the log. Their snapshot was
        written without a flush, so a power failure or a full disk may have lost it."""
        base = self._history.bases[count]
        offset, producers = self._snapshots.newest(base) or (0, ProducerStates())
        if offset < base:
            for segment in self._history.segments[self._history.index_of(offset) : count]:
                replay_producers(segment.file(), segment.size, offset, producers, lambda size_bytes: None)
            self._snapshots.write(base, encode_producers(producers), durable=True)

    def mark_remote_part(self, *, durable: bool = True) -> None:
        """Raises DiskFault."""
        if not self.has_remote_mark:
            remote_part.write_mark(self._disk, self.path, self.start_offset, durable=durable)
            self.has_remote_mark = True

    def _unmark_remote_part(self) -> None:
        if self.has_remote_mark:
            remote_part.remove_mark(self._disk, self.path)
            self.has_remote_mark = False
