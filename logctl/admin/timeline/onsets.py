"""Finds in a history when a group became late, and whether the writes or the reads changed at that time.

`late_periods` is the only search for an onset. The dashboard's marks, the dates of health's causes and the stalls of a
history select from its periods.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from statistics import fmean
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.listings.units import rate_count_text
from logctl.admin.timeline.timeline import UNKNOWN, OffsetSample

if TYPE_CHECKING:
    from logctl.admin.timeline.points import OffsetHistory, Point

_LATE_S: Final = 15.0
_LATE_INTERVALS: Final = 1.5
_LEAST_RECORDS: Final = 60
_LEAST_SHARE: Final = 0.15
_MOST_ONSETS: Final = 3
"""More onsets are the rhythm of a job."""
_COMPARED_POINTS: Final = 6
_CHANGE_FACTOR: Final = 1.25
_LESSER_REASON_SHARE: Final = 0.6


class LagOnset(NamedTuple):
    """`at_ms`: the first point above the earlier lag. `reason` is empty if neither rate has clearly changed."""

    at_ms: int
    reason: str


class LatePeriod(NamedTuple):
    """`numbers`: of the samples whose records waited too long. `first`: the sample at which the lag began to rise.
    Unless `is_exact`, the period may have begun earlier. `is_over`: the group was punctual again."""

    numbers: Sequence[int]
    first: int
    is_exact: bool
    is_over: bool


def allowed_wait_s(commit_interval_ms: int) -> float:
    """Return the time within which a group that keeps up commits a record."""
    return max(_LATE_S, _LATE_INTERVALS * commit_interval_ms / 1000)


def late_periods(samples: Sequence[OffsetSample], indexes: Sequence[int], wait_s: float) -> Iterator[LatePeriod]:
    """Yield each period in which records of these partitions were still not committed after `wait_s`. The samples are
    evenly spaced. A gap does not end a period."""
    steps = math.ceil(wait_s / round(samples[1].at_s - samples[0].at_s, 3))

    def lags_of(sample: OffsetSample, later: OffsetSample) -> list[int]:
        pairs = ((sample.ends[index], later.committed[index]) for index in indexes)
        return [max(0, end - committed) for end, committed in pairs if UNKNOWN not in (end, committed)]

    overdue = list(map(lags_of, samples, samples[steps:], strict=False))
    lags = list(map(lags_of, samples, samples, strict=False)) if steps else overdue
    known = [number for number, counts in enumerate(overdue) if counts]
    for is_late, run in groupby(known, key=lambda number: any(overdue[number])):
        if is_late:
            numbers = list(run)
            first = _first_of_rise(lags, numbers[0])
            is_exact = first > 0 and len(lags[first - 1]) >= len(overdue[numbers[0]])
            yield LatePeriod(numbers, first, is_exact, numbers[-1] < known[-1])


def _first_of_rise(by_partition: Sequence[Sequence[int]], risen: int) -> int:
    """Return the first sample of the steady rise up to `risen` whose lag exceeds the level before the rise."""

    def lag(number: int) -> int:
        return sum(by_partition[number])

    foot = risen
    while foot and by_partition[foot - 1] and lag(foot - 1) < lag(foot):
        foot -= 1
    if not foot and lag(0):
        return 0
    level = max(map(lag, range(max(0, foot - _COMPARED_POINTS), foot + 1)))
    least_step = (max(map(sum, by_partition[risen : risen + 2])) - lag(risen - 1)) / _COMPARED_POINTS
    while risen > foot + 1 and lag(risen - 1) > level and lag(risen - 1) - lag(risen - 2) >= least_step:
        risen -= 1
    return risen


def lag_onsets(history: OffsetHistory) -> list[LagOnset]:
    """Return the beginnings of the late periods with a large lag. A period that began in a long gap is left out."""
    points, timeline, interval_ms = history.points, history.timeline, history.commit_interval_ms
    lags = [0, *(point.lag or 0 for point in points)]  # by sample; the first sample has no point
    least, cycle = max(_LEAST_RECORDS, _LEAST_SHARE * max(lags)), max(1, round(interval_ms / history.step_ms))
    onsets = []
    for period in late_periods(timeline.samples, range(len(timeline.places)), allowed_wait_s(interval_ms)):
        peak = max(range(period.first, period.numbers[-1] + 2), key=lags.__getitem__)
        is_dated = any(point.lag is not None for point in points[: max(0, period.first - 1)][-_COMPARED_POINTS:])
        if is_dated and lags[peak] >= least:
            onsets.append(LagOnset(points[period.first - 1].at_ms, _reason(points, period.first - 1, peak - 1, cycle)))
    return onsets if len(onsets) <= _MOST_ONSETS else []


def _reason(history: Sequence[Point], first: int, peak: int, cycle: int) -> str:
    """Name each rate whose change explains a good part of the rise. `cycle`: the points from one commit to the next."""
    before, rise = history[: first - 1][-_COMPARED_POINTS * cycle :], history[first : peak + 1]
    rise = rise[1:-1][: 2 * _COMPARED_POINTS * cycle] or rise
    wrote, writes = (_mean(point.produce_rate for point in points) for points in (before, rise))
    read, reads = (_mean(point.commit_rate for point in points) for points in (before, rise))
    more = 0.0 if wrote is None or writes is None or writes < _CHANGE_FACTOR * wrote else writes - wrote
    fewer = 0.0 if read is None or reads is None or read < _CHANGE_FACTOR * reads else read - reads
    parts = []
    if more > _LESSER_REASON_SHARE * fewer:
        parts.append(f"writes rose from {rate_count_text(wrote)} to {rate_count_text(writes)}")
    if fewer > _LESSER_REASON_SHARE * more:
        parts.append(f"reads fell from {rate_count_text(read)} to {rate_count_text(reads)}")
    return ", and ".join(parts)


def _mean(rates: Iterable[float | None]) -> float | None:
    known = [rate for rate in rates if rate is not None]
    return fmean(known) if known else None
