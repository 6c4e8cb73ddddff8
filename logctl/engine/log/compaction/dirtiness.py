"""How much of a log is dirty, what of it may be cleaned now, and the plan of a round.

The bounds are those of Apache Kafka's LogCleanerManager: the segment being written is never cleaned, nor anything at or
above the last stable offset, nor a segment with a record younger than min.compaction.lag.ms. A log is due when the
dirty share of what may be cleaned exceeds min.cleanable.dirty.ratio, or when its oldest dirty record has waited for
longer than max.compaction.lag.ms.
"""

from __future__ import annotations

from itertools import pairwise
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.engine.log.compaction.plan import CleaningPlan, ProducerEnd, SegmentRange
from logctl.engine.log.config import FOREVER_MS

if TYPE_CHECKING:
    from logctl.engine.log.disk import Disk
    from logctl.engine.log.log import Log
    from logctl.engine.log.segment import Segment

NOTHING: Final = 0
ACTIVE_SEGMENT: Final = 1
STABLE_OFFSET: Final = 2
MIN_LAG: Final = 3


class Dirtiness(NamedTuple):
    """Of one log. Bytes are those of segments. What lies between `bound` and the log's end may not be cleaned yet, for
    the reason `held_by`. `overdue_ms`: for how long the oldest dirty record has waited beyond max.compaction.lag.ms."""

    first_dirty_offset: int
    bound: int
    clean_bytes: int
    dirty_bytes: int
    held_bytes: int
    held_by: int
    overdue_ms: int

    @property
    def ratio(self) -> float:
        """The dirty share of what may be cleaned."""
        total = self.clean_bytes + self.dirty_bytes
        return self.dirty_bytes / total if total else 0.0

    def is_due(self, min_ratio: float) -> bool:
        return self.dirty_bytes > 0 and (self.overdue_ms > 0 or self.ratio > min_ratio)


def measure(log: Log, cleaned_to: int, stable_offset: int, now_ms: int, active_offset: int | None = None) -> Dirtiness:
    """`cleaned_to`: what cleaner-offset-checkpoint says of the log; 0 when it says nothing. `active_offset`: the
    segments from this offset on count as being written. Raises DiskFault."""
    segments, config = log.segments, log.config
    ends = [*(segment.base for segment in segments[1:]), log.end_offset]
    first_dirty = cleaned_to if log.start_offset <= cleaned_to <= log.end_offset else log.start_offset
    bound, held_by, oldest_ms = segments[0].base, ACTIVE_SEGMENT, FOREVER_MS
    clean_bytes = dirty_bytes = 0
    for segment, end in zip(segments[:-1], ends[:-1], strict=True):
        is_dirty = end > first_dirty
        if is_dirty and active_offset is not None and segment.base >= active_offset:
            break
        if end > stable_offset or segment.growing is not None:
            held_by = STABLE_OFFSET
            break
        if is_dirty and config.min_compaction_lag_ms > 0 and is_young(segment, now_ms - config.min_compaction_lag_ms):
            held_by = MIN_LAG
            break
        if is_dirty:
            dirty_bytes += segment.size
            if config.max_compaction_lag_ms < FOREVER_MS and (first_ms := segment.earliest_timestamp()) > 0:
                oldest_ms = min(oldest_ms, first_ms)
        else:
            clean_bytes += segment.size
        bound = end
    held_bytes = log.size_bytes - clean_bytes - dirty_bytes
    return Dirtiness(
        first_dirty,
        bound,
        clean_bytes,
        dirty_bytes,
        held_bytes,
        held_by if held_bytes else NOTHING,
        max(now_ms - config.max_compaction_lag_ms - oldest_ms, 0),
    )


def is_young(segment: Segment, cutoff_ms: int) -> bool:
    newest_ms = segment.newest_record_ms(cutoff_ms)
    return newest_ms is None or newest_ms > cutoff_ms


def plan_round(
    disk: Disk, log: Log, found: Dirtiness, now_ms: int, *, dedupe_buffer_bytes: int, load_factor: float
) -> CleaningPlan | None:
    """The round that cleans the log up to the bound; None where no segment lies below it. Reads the whole log first
    unless it `is_checked`. Raises DiskFault."""
    segments, config = log.segments, log.config
    ranges = [
        SegmentRange(segment, segment.path(".log"), segment.size, following.base)
        for segment, following in pairwise(segments)
        if following.base <= found.bound
    ]
    if not ranges:
        return None
    return CleaningPlan(
        disk=disk,
        directory=log.path,
        segments=ranges,
        first_dirty_offset=found.first_dirty_offset,
        producers={
            producer_id: ProducerEnd(state.batches[-1].last_offset if state.batches else -1, state.epoch)
            for producer_id, state in log.producers.items()
        },
        aborted=log.aborted_transactions(segments[0].base, found.bound),
        segment_bytes=log.roll_size_bytes(),
        segment_index_bytes=config.segment_index_bytes,
        interval_bytes=config.index_interval_bytes,
        delete_retention_ms=config.delete_retention_ms,
        now_ms=now_ms,
        dedupe_buffer_bytes=dedupe_buffer_bytes,
        load_factor=load_factor,
    )
