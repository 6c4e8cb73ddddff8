"""The values of one figure over time, whether they come from the cluster's past or from the dashboard's own reads."""

from __future__ import annotations

import math
from bisect import bisect_left, bisect_right
from collections.abc import Sequence
from itertools import pairwise
from operator import itemgetter
from typing import NamedTuple


class Series(NamedTuple):
    """Values at ascending times, in seconds since 1970. None is a gap, which reaches to both neighbours."""

    times_s: Sequence[float] = ()
    values: Sequence[float | None] = ()

    @property
    def newest(self) -> float | None:
        return self.values[-1] if self.values else None

    @property
    def is_known(self) -> bool:
        return any(value is not None for value in self.values)

    def at(self, at_s: float) -> float | None:
        """Return the value at a time. Between two values, the line is straight."""
        index = bisect_left(self.times_s, at_s)
        if index < len(self.times_s) and self.times_s[index] == at_s:
            return self.values[index]
        if not 0 < index < len(self.times_s):
            return None
        (from_s, until_s), (before, after) = self.times_s[index - 1 : index + 1], self.values[index - 1 : index + 1]
        if before is None or after is None:
            return None
        return before + (after - before) * (at_s - from_s) / (until_s - from_s)

    def filled_with(self, other: Series) -> Series:
        """Return this series with the values of another in its gaps, and before and after its times."""
        if not (self.times_s and other.times_s):
            return self if self.times_s else other
        samples = [
            (at_s, value) for at_s, value in zip(*self, strict=True) if value is not None or other.at(at_s) is None
        ]
        samples += [(at_s, value) for at_s, value in zip(*other, strict=True) if self.at(at_s) is None]
        samples.sort(key=itemgetter(0))
        return Series([at_s for at_s, _ in samples], [value for _, value in samples])

    def after(self, at_s: float) -> Series:
        start = bisect_right(self.times_s, at_s)
        return Series(self.times_s[start:], self.values[start:])

    def means(self, bounds_s: Sequence[float]) -> tuple[float | None, ...]:
        """Return the mean between each two of these ascending times. A rate holds since the time before its own."""
        times_s, columns = self.times_s, []
        for from_s, until_s in pairwise(bounds_s):
            total = known_s = 0.0
            for index in range(bisect_right(times_s, from_s), min(len(times_s), bisect_left(times_s, until_s) + 1)):
                begin_s = times_s[index - 1] if index else times_s[0] - 1
                length_s = min(until_s, times_s[index]) - max(from_s, begin_s)
                if (value := self.values[index]) is not None and length_s > 0:
                    total, known_s = total + value * length_s, known_s + length_s
            columns.append(total / known_s if known_s else None)
        return tuple(columns)

    def recent_mean(self, span_s: float) -> float | None:
        """Return the mean of the last seconds, or None if the series ends in a gap."""
        return None if self.newest is None else self.means([self.times_s[-1] - span_s, self.times_s[-1]])[0]

    def peaks(self, bounds_s: Sequence[float]) -> tuple[float | None, ...]:
        """Return the highest value between each two of these ascending times."""
        columns: list[float | None] = []
        stop = bisect_right(self.times_s, bounds_s[0])
        for from_s, until_s in pairwise(bounds_s):
            start, stop = stop, bisect_right(self.times_s, until_s, stop)
            known = [value for value in self.values[start:stop] if value is not None]
            columns.append(max(known) if known else self.at((from_s + until_s) / 2))
        return tuple(columns)


def even_bounds_s(newest_s: float, span_s: float, count: int) -> list[float]:
    """Return the bounds of `count` columns that end with a time. The bounds are multiples of their distance, so that a
    line keeps its shape while it moves."""
    step_s = span_s / count
    last = math.ceil(newest_s / step_s)
    return [number * step_s for number in range(last - count, last + 1)]
