"""A history: a timeline of the past, and the points and gaps that follow from it."""

from __future__ import annotations

from array import array
from bisect import bisect_left
from collections import Counter
from collections.abc import Mapping, Sequence
from itertools import groupby
from types import MappingProxyType
from typing import NamedTuple

from logctl.admin.timeline.events import GroupEvent, commit_interval_ms, group_events, rewinds
from logctl.admin.timeline.group_log import GroupLog
from logctl.admin.timeline.past_commits import Offsets
from logctl.admin.timeline.timeline import UNKNOWN, OffsetSample, Timeline
from logctl.admin.timeline.words import GapReason
from logctl.common.errors import LogctlError


class Point(NamedTuple):
    """Sums over the partitions. Rates are records a second since the point before. `gaps`: why a figure is None.
    `lag_is_minimum`: the lag leaves out a partition that had records but no commit."""

    at_ms: int
    produce_rate: float | None
    commit_rate: float | None
    lag: int | None
    gaps: tuple[GapReason, ...]
    lag_is_minimum: bool = False


class Gap(NamedTuple):
    """The first and the last of consecutive points that lack a figure for one reason."""

    from_ms: int
    until_ms: int
    reason: GapReason


class OffsetHistory(NamedTuple):
    """`timeline` has each partition's offsets, at seconds since 1970, from one step before the first point on."""

    timeline: Timeline
    points: Sequence[Point]
    events: Sequence[GroupEvent]
    notes: Sequence[str] = ()
    failures: Mapping[str, LogctlError] = MappingProxyType({})
    commit_interval_ms: int = 0

    @property
    def step_ms(self) -> int:
        return self.points[1].at_ms - self.points[0].at_ms

    @property
    def gaps(self) -> list[Gap]:
        gaps = []
        for reason in {reason for point in self.points for reason in point.gaps}:
            for is_missing, same in groupby(self.points, key=lambda point: reason in point.gaps):
                times_ms = [point.at_ms for point in same]
                gaps += [Gap(times_ms[0], times_ms[-1], reason)] if is_missing else []
        return sorted(gaps)


def history_of(times_ms: Sequence[int], ends: Offsets, committed: Offsets, log: GroupLog | None) -> OffsetHistory:
    """Return the history of these offsets. `committed` is empty for a topic."""
    timeline, places = Timeline(), list(ends)
    for index, at_ms in enumerate(times_ms):
        positions = array("q", (known(committed[place][index]) if committed else UNKNOWN for place in places))
        written = array("q", (known(ends[place][index]) for place in places))
        timeline.add(places, OffsetSample(at_ms / 1000, positions, written, written))
    end_gaps, commit_gaps = _reasons(ends), _reasons(committed)
    rewound: Counter[int] = Counter()
    for rewind in rewinds(log, places) if log else ():
        rewound[bisect_left(times_ms, rewind.at_ms)] += rewind.extent
    samples, points = timeline.samples, []
    for index, sample in enumerate(samples[1:], 1):
        gaps = end_gaps[index - 1] | end_gaps[index]
        produce_rate = commit_rate = lag = None
        if not gaps:
            produce_rate = _rate(samples[index - 1].ends, sample.ends, times_ms[index] - times_ms[index - 1])
        if committed:
            start = next((n for n in range(index - 1, 0, -1) if commit_gaps[n] != {"read-limit"}), 0)
            unknown = commit_gaps[index] or (commit_gaps[index - 1] if commit_gaps[start] else set())
            if not unknown and _unstarted(samples[start]) - _unstarted(sample):
                unknown = {"first-commit"}
            if not unknown:
                before = [max(0, offset) for offset in samples[start].committed]  # an empty partition is read from 0
                again = sum(rewound[n] for n in range(start + 1, index + 1))
                commit_rate = _rate(before, sample.committed, times_ms[index] - times_ms[start], again)
            if not (commit_gaps[index] or end_gaps[index]):
                lag = sum(max(0, e - c) for c, e in zip(sample.committed, sample.ends, strict=True) if c != UNKNOWN)
            gaps |= unknown
        is_minimum = lag is not None and bool(_unstarted(sample))
        points.append(Point(times_ms[index], produce_rate, commit_rate, lag, tuple(sorted(gaps)), is_minimum))
    if log is None:
        return OffsetHistory(timeline, points, ())
    return OffsetHistory(timeline, points, group_events(log, timeline), commit_interval_ms=commit_interval_ms(log))


def known(offset: int | GapReason) -> int:
    """Return the offset, or UNKNOWN for a gap."""
    return offset if isinstance(offset, int) else UNKNOWN


def _unstarted(sample: OffsetSample) -> set[int]:
    """Return the indexes of the partitions that had been written, but had no commit."""
    return {index for index, offset in enumerate(sample.committed) if offset == UNKNOWN and sample.ends[index]}


def _reasons(offsets: Offsets) -> list[set[GapReason]]:
    """Return for each time why there is no sum. As in `group lag`, a sum leaves out the partitions without a commit."""
    by_time = []
    for column in zip(*offsets.values(), strict=True):
        reasons: set[GapReason] = {offset for offset in column if not isinstance(offset, int)}
        by_time.append(reasons if set(column) == {"no-offset"} else reasons - {"no-offset"})
    return by_time


def _rate(before: Sequence[int], after: Sequence[int], elapsed_ms: int, rewound: int = 0) -> float:
    moved = sum(b - a for a, b in zip(before, after, strict=True) if UNKNOWN not in (a, b))
    return max(0, moved + rewound) * 1000 / elapsed_ms
