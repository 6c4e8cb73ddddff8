"""Compares the committed records of a partition with their copies. No network, and no code of the copier.

Theory of operation
-------------------
The offset map proposes pairs, and is not trusted. Its runs must ascend on both sides, every record of either log must
lie in a run, and the two records of a pair must be equal. Together that proves that both logs hold the same sequence;
a wrong map can only cause a difference, and cannot hide one.

One record of a pair may be absent for two reasons, which the log itself must show: the offset lies before the log's
start, or compaction has left gaps there. Such records are counted as not compared. After compaction the newest record
of every key must also agree (`keys.py`). Keys are tracked only if a gap was met, by a second pass; gaps lie at the
start of a log, so the first pass ends early.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from contextlib import closing
from dataclasses import dataclass
from typing import NamedTuple

from logctl.services.mirror.admin.verify.differences import DifferenceKind, RecordDifference, explain
from logctl.services.mirror.admin.verify.keys import KeyLedger
from logctl.services.mirror.admin.verify.logs import ComparedLog, LogCursor
from logctl.services.mirror.model.progress import OffsetRun


class MappedSpan(NamedTuple):
    """The offsets that the map accounts for: from the `begin` offsets up to the committed position."""

    source_begin: int
    target_begin: int
    source_end: int
    target_end: int


@dataclass
class ComparisonCounts:
    """Counts of records. `expired`, `compacted`: only one side still has the record. `unmapped`: records before the
    map's begin, on the side that has more, so that a record and its copy count once. `different`: unequal pairs,
    records without a partner, and faults of the map."""

    equal: int = 0
    different: int = 0
    expired: int = 0
    expired_on_target: int = 0
    compacted: int = 0
    unmapped: int = 0
    first_difference: RecordDifference | None = None


def compare_partition(
    source: ComparedLog,
    target: ComparedLog,
    runs: Callable[[], Iterable[OffsetRun]],
    span: MappedSpan,
    *,
    has_other_writers: bool = False,
) -> ComparisonCounts:
    """`has_other_writers`: applications write to the target behind the span, as after a failover."""
    try:
        counts = _Comparison(source, target, span, None).run(runs())
    except _CompactionMet:
        with closing(KeyLedger()) as keys:
            counts = _Comparison(source, target, span, keys).run(runs())
            _check_keys(keys, source, target, span, counts, has_other_writers)
    if counts.first_difference is not None:
        counts.first_difference = explain(counts.first_difference, source, target, span.source_end, span.target_end)
    return counts


class _CompactionMet(Exception):
    """The pass must be repeated with a ledger of keys."""


class _Comparison:
    def __init__(self, source: ComparedLog, target: ComparedLog, span: MappedSpan, keys: KeyLedger | None) -> None:
        self._source = source.read(0, span.source_end)
        self._target = target.read(0, span.target_end)
        self._span = span
        self._keys = keys
        self._counts = ComparisonCounts()

    def run(self, runs: Iterable[OffsetRun]) -> ComparisonCounts:
        span = self._span
        self._counts.unmapped = max(self._source.skip_to(span.source_begin), self._target.skip_to(span.target_begin))
        for run in self._ascending(runs):
            self._pass_unpaired(run.source_offset, run.target_offset)
            self._compare_run(run)
        self._pass_unpaired(span.source_end, span.target_end)
        return self._counts

    def _ascending(self, runs: Iterable[OffsetRun]) -> Iterator[OffsetRun]:
        """The runs up to the committed position. A run that goes backwards is a fault of the map, and is left out."""
        source_next, target_next, source_end, target_end = self._span
        for run in runs:
            length = min(run.length, source_end - run.source_offset, target_end - run.target_offset)
            if run.source_offset >= source_end and run.target_offset >= target_end:
                return
            if run.source_offset < source_next or run.target_offset < target_next or length <= 0:
                self._differ("offset_map", run.source_offset, run.target_offset)
                continue
            yield run._replace(length=length)
            source_next, target_next = run.source_offset + length, run.target_offset + length

    def _pass_unpaired(self, source_offset: int, target_offset: int) -> None:
        """Records before these offsets lie in no run."""
        source, target = self._source, self._target
        while source.offset < source_offset:
            self._differ("missing", source.offset, target.offset)
            source.take()
        while target.offset < target_offset:
            self._differ("extra", source.offset, target.offset)
            target.take()

    def _compare_run(self, run: OffsetRun) -> None:
        source, target, keys = self._source, self._target, self._keys
        source_base, target_base, length = run
        done = 0
        while done < length:
            source_index, target_index = source.offset - source_base, target.offset - target_base
            index = min(source_index, target_index, length)
            if index > done:
                self._check_absent_pair(source_base + index - 1, target_base + index - 1)
                done = index
            elif source_index < target_index:
                self._pass_single(source, target, target_base + index)
                done += 1
            elif target_index < source_index:
                self._pass_single(target, source, source_base + index)
                done += 1
            elif keys is None and (count := source.skip_equal_batch(target, length - done)):
                self._counts.equal += count
                done += count
            else:
                original, copy = source.take(), target.take()
                if original[1:] == copy[1:]:
                    self._counts.equal += 1
                else:
                    self._differ("changed", original.offset, copy.offset)
                if keys is not None:
                    keys.note_pair(original, copy)
                done += 1

    def _check_absent_pair(self, source_offset: int, target_offset: int) -> None:
        if not (self._source.may_lack(source_offset) and self._target.may_lack(target_offset)):
            self._differ("offset_map", source_offset, target_offset)

    def _pass_single(self, holder: LogCursor, other: LogCursor, absent_offset: int) -> None:
        """Only `holder` has its record of a pair."""
        is_source = holder is self._source
        if not other.may_lack(absent_offset):
            self._differ("missing" if is_source else "extra", self._source.offset, self._target.offset)
            holder.take()
        elif absent_offset < other.first_offset:
            self._counts.expired += 1
            self._counts.expired_on_target += is_source
            record = holder.take()
            if self._keys is not None:
                self._keys.settle(record)
        elif self._keys is None:
            raise _CompactionMet
        else:
            self._counts.compacted += 1
            self._keys.note_single(holder.take(), absent_offset, is_source=is_source)

    def _differ(self, kind: DifferenceKind, source_offset: int, target_offset: int) -> None:
        self._counts.different += 1
        if self._counts.first_difference is None:
            self._counts.first_difference = RecordDifference(kind, source_offset, target_offset)


def _check_keys(
    keys: KeyLedger,
    source: ComparedLog,
    target: ComparedLog,
    span: MappedSpan,
    counts: ComparisonCounts,
    has_other_writers: bool,
) -> None:
    """Compaction may have used records behind the span, so those are read for the keys that disagree."""
    if next(keys.disagreements(), None) is None:
        return
    source_tail, target_tail = source.read(span.source_end, None), target.read(span.target_end, None)
    keys.settle_by_later(source_tail.records(), is_source=True)
    keys.settle_by_later(target_tail.records(), is_source=False)
    may_have_deleted = has_other_writers and target_tail.may_lack(span.target_end)
    first = None
    for difference in keys.disagreements():
        if difference.kind == "key_missing" and may_have_deleted:
            continue  # an application's tombstone may have removed the key, and expired since
        counts.different += 1
        counts.compacted -= 1
        if first is None or difference.source_offset < first.source_offset:
            first = difference
    counts.first_difference = counts.first_difference or first
