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
"""More onsets are the rhythm of a job."""
_COMPARED_POINTS: Final = 6
_CHANGE_FACTOR: Final = 1.25
_LESSER_REASON_SHARE: Final = 0.6


class LagOnset(NamedTuple):
    """`at_ms`: the first point above the earlier lag. `reason` is empty if neither rate has clearly changed."""

    at_ms: int
    reason: str


def lag_onsets(history: Sequence[Point], commit_interval_s: float) -> list[LagOnset]:
    """Return each time at which a level lag began a large rise. A rise that began in a gap is left out."""
    points = [point for point in history if point.lag is not None]
    lags = [point.lag or 0 for point in points]
    if len(points) < 2:
        return []
    lowest, writes = min(lags), median(point.produce_rate or 0 for point in points)
    noise = max(_LEAST_RECORDS, _NOISE_SHARE * (max(lags) - lowest), max(_COMMIT_S, commit_interval_s) * writes)
    cycle = max(1, round(commit_interval_s * 1000 / (history[1].at_ms - history[0].at_ms)))
    onsets = []
    for _, run in groupby(range(len(lags)), key=lambda index: lags[index] > lowest + noise):
        indexes = list(run)
        peak = max(indexes, key=lags.__getitem__)
        if lags[peak] < lowest + _LEAST_NOISES * noise or not (first := _first_of_rise(lags, indexes[0])):
            continue
        if history.index(points[first]) - history.index(points[first - 1]) <= _COMPARED_POINTS:
            onsets.append(LagOnset(points[first].at_ms, _reason(points, first, peak, cycle)))
    return onsets if len(onsets) <= _MOST_ONSETS else []


def _first_of_rise(lags: Sequence[int], risen: int) -> int | None:
    """Return the first index of the rise up to `risen`, or None if the lag was rising from the start."""
    foot = risen
    while foot and lags[foot - 1] < lags[foot]:
        foot -= 1
    if not foot:
        return None
    level = max(lags[max(0, foot - _COMPARED_POINTS) : foot + 1])
    least_step = (max(lags[risen : risen + 2]) - lags[risen - 1]) / 6
    while lags[risen - 1] > level and lags[risen - 1] - lags[risen - 2] >= least_step:
        risen -= 1
    return risen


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
