"""Whether the lag of a consumer grows for longer than a burst of records explains.

Between two commits the lag rises by itself, so only its low points are compared: the samples that first show a commit,
and those without lag.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise, takewhile
from operator import lt
from typing import Final, Literal, NamedTuple, Protocol

TREND_S: Final = 75.0
"""How long a lag must grow, or stay, to be a fault."""
HISTORY_S: Final = 600.0
SLACK_S: Final = 10.0
"""How long a consumer that keeps up may take from a record's arrival to the end of its processing."""
_LONG_TREND_S: Final = 240.0
"""Over this time a lag counts as growing even if records arrive in bursts."""
_STEPS: Final = 4
_SAMPLES_KEPT: Final = 48
_CALM_SAMPLES_KEPT: Final = 16
_LONG_STEP_S: Final = 12.0
_FEWEST_RECORDS: Final = 10
"""A queue of fewer records can form by chance."""
_UNEVEN: Final = 3
_LEVEL: Final = 0.8
_CHANCE: Final = {False: 0.02, True: 0.1}
"""The share of the new records by which a level lag can fall by chance, before and after a verdict."""

SlowWord = Literal["falling-behind", "behind"]


class _Timed(Protocol):
    @property
    def at_s(self) -> float: ...


class LagPoint(NamedTuple):
    """The sums of a consumer's committed offsets and end offsets in one sample."""

    at_s: float
    committed: int
    end: int

    @property
    def lag(self) -> int:
        return max(0, self.end - self.committed)


def thin[Sample: _Timed](samples: list[Sample], span_s: float, *, is_calm: bool = False) -> None:
    """Drop the samples that are older than the span, and more if there are too many. Recent samples stay dense.
    `is_calm`: the group keeps up. With the long steps of a large cluster, few samples then cover its trend."""
    now_s = samples[-1].at_s
    while len(samples) > _STEPS and now_s - samples[1].at_s >= span_s:
        del samples[0]
    is_sparse = is_calm and now_s - samples[-1 - _STEPS :][0].at_s >= _STEPS * _LONG_STEP_S
    while len(samples) > (_CALM_SAMPLES_KEPT if is_sparse else _SAMPLES_KEPT):
        times_s = [sample.at_s for sample in samples]
        pairs = zip(times_s, times_s[2:-1], strict=False)
        gaps = [(after_s - before_s) / (now_s - before_s + TREND_S) for before_s, after_s in pairs]
        del samples[1 + gaps.index(min(gaps))]


def latest_until[Sample: _Timed](samples: Sequence[Sample], at_s: float) -> Sample:
    """Return the latest sample up to that time, or else the first sample."""
    for sample in reversed(samples):
        if sample.at_s <= at_s:
            return sample
    return samples[0]


def slow_word(points: Sequence[LagPoint], span_s: float, was_slow: bool) -> SlowWord | None:
    """Return the verdict on a consumer whose lag has grown or stayed for `span_s`, or else None. A consumer that
    `was_slow` keeps its verdict until the lag falls over the whole span, so that an alert does not come and go."""
    pairs = [
        (before, point) for before, point in pairwise(points) if point.committed > before.committed or not point.lag
    ]
    backlogged = [low for _, low in takewhile(lambda pair: _left_backlog(points, *pair), reversed(pairs))][::-1]
    if not backlogged:
        return None
    lows = [point for _, point in pairs]
    last, steps = lows[-1], _steps(lows, span_s)
    if steps and (was_slow or _is_written_steadily(points, span_s)):
        lags = [step.lag for step in steps]
        growth, written = last.lag - lags[0], last.end - steps[0].end
        rises = all(map(lt, lags, lags[1:], strict=False)) and lags[-2] - lags[0] >= growth / 10  # not by one pause
        if growth >= _FEWEST_RECORDS and (was_slow or rises):
            return "falling-behind"
        if growth < -_CHANCE[True] * written:
            return None
        if was_slow or (growth >= -_CHANCE[False] * written and min(lags) >= _LEVEL * max(lags)):
            return "behind"
    chance = _CHANCE[was_slow] * (last.end - backlogged[0].end) / 2
    growth = min(_floor_growth(backlogged), last.lag - latest_until(lows, last.at_s - _LONG_TREND_S).lag)
    if last.at_s - backlogged[0].at_s < _LONG_TREND_S or growth < -chance:
        return None
    return "falling-behind" if growth >= max(chance, _FEWEST_RECORDS) else "behind"


def _left_backlog(points: Sequence[LagPoint], before: LagPoint, low: LagPoint) -> bool:
    """Return whether the commit between the two samples left records unread that had been waiting."""
    earlier = latest_until(points, before.at_s - SLACK_S)
    newest = (before.end - earlier.end) * SLACK_S / max(SLACK_S, before.at_s - earlier.at_s)
    return low.lag >= _FEWEST_RECORDS and low.committed < before.end - newest


def _steps(lows: Sequence[LagPoint], span_s: float) -> list[LagPoint]:
    """Return at least three spaced points that cover the span up to the last point; nothing if there are too few."""
    steps = [lows[-1]]
    for low in reversed(lows):
        if steps[-1].at_s - low.at_s >= span_s / _STEPS:
            steps.append(low)
            if len(steps) > 2 and steps[0].at_s - low.at_s >= span_s:
                return steps[::-1]
    return []


def _is_written_steadily(points: Sequence[LagPoint], span_s: float) -> bool:
    """Return whether no part of the span has far fewer new records than the others."""
    steps = pairwise(_steps(points, span_s))
    rates = [(later.end - earlier.end) / (later.at_s - earlier.at_s) for earlier, later in steps]
    return min(rates, default=0) * _UNEVEN > max(rates, default=0)


def _floor_growth(lows: Sequence[LagPoint]) -> int:
    """Return by how much the least lag in the second half of the time exceeds that in the first half."""
    middle_s = (lows[0].at_s + lows[-1].at_s) / 2
    earlier = min(low.lag for low in lows if low.at_s <= middle_s)
    return min(low.lag for low in lows if low.at_s >= middle_s) - earlier
