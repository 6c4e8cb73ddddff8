"""The rates and the trend of a consumer, and the backlogs that the consumer has worked off.

Clients work through one partition's fetch at a time, so these figures are those of the whole consumer.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from itertools import pairwise
from operator import itemgetter
from typing import Final, NamedTuple

from logctl.admin.lag.evidence import LagEvidence
from logctl.admin.lag.trend import LagPoint, latest_until
from logctl.admin.timeline.timeline import UNKNOWN, OffsetSample, Timeline

RATES_S: Final = 30.0
_DRIFT: Final = 0.05


class Pace(NamedTuple):
    """A consumer's progress. `reads`, `writes`: the samples between which the rates are taken. `gain`: the records a
    second by which the lag shrinks."""

    reads: tuple[OffsetSample, OffsetSample]
    reads_s: float
    writes: tuple[OffsetSample, OffsetSample]
    lag: int
    gain: float
    write_rate: float
    gain_error: float
    """By how much the times of the samples may overstate the gain; 0 once the lag has visibly fallen."""
    partitions: int


def lag_points(samples: Sequence[OffsetSample], indexes: Sequence[int], since_s: float) -> list[LagPoint]:
    """Return the sums over these partitions, since a time or since an offset was last unknown or went back."""
    points: list[LagPoint] = []
    pick = itemgetter(*indexes) if len(indexes) > 1 else itemgetter(slice(indexes[0], indexes[0] + 1))
    for sample in reversed(samples):
        committed, ends = pick(sample.committed), pick(sample.ends)
        point = LagPoint(sample.at_s, sum(committed), sum(ends))
        if UNKNOWN in committed + ends or (points and point.committed > points[-1].committed):
            break
        points.append(point)
        if sample.at_s <= since_s:
            break
    return points[::-1]


def pace_of(evidence: LagEvidence, indexes: Sequence[int], interval_s: float, allowance_s: float) -> Pace | None:
    """Return the pace of the consumer of these partitions. Commits come in steps, so their rate is taken from one
    commit to another where the samples show two."""
    samples = evidence.samples
    from_s = samples[-1].at_s - max(RATES_S, interval_s)
    points = lag_points(samples, indexes, min(max(evidence.gap_s, from_s - 2 * allowance_s), samples[-2:][0].at_s))
    first, last = latest_until(points, from_s), points[-1]
    if first.at_s == last.at_s:
        return None
    moves = [later for earlier, later in pairwise(points) if later.committed > earlier.committed]
    begin, end = first, last
    if moves and last.at_s - moves[-1].at_s > allowance_s:
        begin = moves[-1]
    elif len(moves) > 1:
        begin, end = latest_until(moves, moves[-1].at_s - RATES_S), moves[-1]
    reads_s = max(end.at_s - begin.at_s, evidence.logged_interval_s)  # a commit holds the work of an interval
    write_rate = (last.end - first.end) / (last.at_s - first.at_s)
    reads = latest_until(samples, begin.at_s), latest_until(samples, end.at_s)
    gain = (end.committed - begin.committed) / reads_s - write_rate
    is_level = max(point.lag for point in points) - last.lag <= 1.5 * interval_s * write_rate + last.lag / 20
    writes = latest_until(samples, first.at_s), samples[-1]
    return Pace(reads, reads_s, writes, last.lag, gain, write_rate, is_level * write_rate / 2, len(indexes))


def lag_growths(samples: Sequence[OffsetSample]) -> list[bool]:
    """Return for each of the three previous samples whether the group's lag has grown since, by more than the timing
    of commits and samples explains."""
    last = samples[-1]
    known = [column for column, pair in enumerate(zip(last.committed, last.ends, strict=True)) if UNKNOWN not in pair]
    points = lag_points(samples[-4:], known, -math.inf) if known else []
    return [points[-1].lag - one.lag > _DRIFT * (points[-1].end - one.end) for one in points[:-1]]


class Commit(NamedTuple):
    """A commit between two samples. `arrival_s`: of the oldest record that the commit covered."""

    after_s: float
    at_s: float
    arrival_s: float


def commits_in(timeline: Timeline, indexes: Sequence[int]) -> Iterator[Commit]:
    """Yield the commits that the samples show in these partitions."""
    for before, sample in pairwise(timeline.samples):
        moved = (index for index in indexes if max(0, before.committed[index]) < sample.committed[index])
        if arrivals_s := [timeline.reached_s(index, max(0, before.committed[index])) for index in moved]:
            yield Commit(before.at_s, sample.at_s, min(arrivals_s))
