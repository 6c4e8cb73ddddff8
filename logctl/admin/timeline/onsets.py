"""Finds in a history when the lag began to grow, and whether the writes or the reads changed at that time."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from itertools import groupby
from statistics import fmean, median
from typing import Final, NamedTuple

from logctl.admin.listings.units import rate_count_text
from logctl.admin.timeline.points import Point

_LEAST_RECORDS: Final = 20
_COMMIT_S: Final = 7.0
"""A group that keeps up lags by the writes since its last commit."""
_NOISE_SHARE: Final = 0.05
_LEAST_NOISES: Final = 3
_MOST_ONSETS: Final = 3
"""More onsets are the rhythm of a job, or of rare commits."""
_COMPARED_POINTS: Final = 6
_CHANGE_FACTOR: Final = 1.25


class LagOnset(NamedTuple):
    """`at_ms`: the first point above the earlier lag. `reason` is empty if neither rate has clearly changed."""

    at_ms: int
    reason: str


def lag_onsets(history: Sequence[Point]) -> list[LagOnset]:
    """Return each time at which a level lag began a large rise. A rise that began in a gap is left out."""
    points = [point for point in history if point.lag is not None]
    lags = [point.lag or 0 for point in points]
    if not points:
        return []
    lowest, writes = min(lags), median(point.produce_rate or 0 for point in points)
    noise = max(_LEAST_RECORDS, _NOISE_SHARE * (max(lags) - lowest), _COMMIT_S * writes)
    onsets = []
    for _, run in groupby(range(len(lags)), key=lambda index: lags[index] > lowest + noise):
        indexes = list(run)
        peak = max(indexes, key=lags.__getitem__)
        if lags[peak] < lowest + _LEAST_NOISES * noise or not (first := _first_of_rise(lags, indexes[0])):
            continue
        if history.index(points[first]) - history.index(points[first - 1]) <= _COMPARED_POINTS:
            onsets.append(LagOnset(points[first].at_ms, _reason(points, first, peak)))
    return onsets if len(onsets) <= _MOST_ONSETS else []


def _first_of_rise(lags: Sequence[int], risen: int) -> int | None:
    """Return the first index of the rise up to `risen`, or None if the lag was rising from the start."""
    foot = risen
    while foot and lags[foot - 1] < lags[foot]:
        foot -= 1
    if not foot:
        return None
    level = max(lags[max(0, foot - _COMPARED_POINTS) : foot + 1])
    least_step = (lags[risen] - lags[risen - 1]) / 4
    steep = (n for n in range(foot + 1, risen) if lags[n] > level and lags[n] - lags[n - 1] >= least_step)
    return next(steep, risen)


def _reason(history: Sequence[Point], first: int, peak: int) -> str:
    """Compare the rates during the rise with the rates before. Reads come in commits, and need several points."""
    before, rise = history[: first - 1][-_COMPARED_POINTS:], history[first : peak + 1][: 2 * _COMPARED_POINTS]
    rise = rise[1:-1] or rise
    wrote, writes = (_mean(point.produce_rate for point in points) for points in (before, rise))
    read, reads = (_mean(point.commit_rate for point in points) for points in (before, rise))
    parts = []
    if wrote is not None and writes is not None and writes > _CHANGE_FACTOR * wrote:
        parts.append(f"writes rose from {rate_count_text(wrote)} to {rate_count_text(writes)}")
    if read is not None and reads is not None and _CHANGE_FACTOR * reads < read and (len(rise) > 2 or not parts):
        parts.append(f"reads fell from {rate_count_text(read)} to {rate_count_text(reads)}")
    return ", and ".join(parts)


def _mean(rates: Iterable[float | None]) -> float | None:
    known = [rate for rate in rates if rate is not None]
    return fmean(known) if known else None
