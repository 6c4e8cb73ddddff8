"""Rate and time left of a copy, from looks at its size.

What counts is how fast the remainder shrinks, so records that are written meanwhile are included. A throttle works in
bursts over eleven seconds; the range of an estimate comes from the rates over the whole window and its two halves.
"""

from __future__ import annotations

from collections import deque
from math import isfinite
from operator import sub
from typing import Final, NamedTuple

STUCK_AFTER_S: Final = 25.0
"""More than two windows of a throttle."""
_WINDOW_S: Final = 3 * STUCK_AFTER_S
_SHORTEST_S: Final = 0.5
_THROTTLE_WINDOW_S: Final = 11.0
_SETTLED_S: Final = 5.0
_MARGIN: Final = 0.2


class TimeLeft(NamedTuple):
    likely_s: float
    least_s: float
    most_s: float

    def plus(self, seconds: float) -> TimeLeft:
        """Return the estimate with the time of work that has not begun."""
        least_s, most_s = seconds * (1 - _MARGIN), seconds * (1 + _MARGIN)
        return TimeLeft(self.likely_s + seconds, self.least_s + least_s, self.most_s + most_s)


class _Sizes(NamedTuple):
    at_s: float
    copied_bytes: int
    total_bytes: int


class CopyHistory:
    """The looks of the last 75 s. Rates are in bytes a second, and None while the looks are too close together."""

    def __init__(self) -> None:
        self._looks: deque[_Sizes] = deque()

    def add(self, at_s: float, copied_bytes: int, total_bytes: int) -> None:
        if self._looks and (total_bytes < self._looks[-1].total_bytes or copied_bytes < self._looks[-1].copied_bytes):
            # Retention or compaction has shrunk a log. Shift the older looks, so that only this interval is lost.
            step_s, copied, total = map(sub, (at_s, copied_bytes, total_bytes), self._looks.pop(), strict=False)
            self._looks = deque(
                _Sizes(look.at_s + step_s, look.copied_bytes + copied, look.total_bytes + total) for look in self._looks
            )
        self._looks.append(_Sizes(at_s, copied_bytes, total_bytes))
        while len(self._looks) > 3 and at_s - self._looks[1].at_s >= _WINDOW_S:
            self._looks.popleft()

    @property
    def _span_s(self) -> float:
        return self._looks[-1].at_s - self._looks[0].at_s if self._looks else 0.0

    @property
    def rate(self) -> float | None:
        """None as well if nothing was copied in a sample that may lie between two bursts."""
        if self._span_s < _SHORTEST_S:
            return None
        copied_bytes = max(0, self._looks[-1].copied_bytes - self._looks[0].copied_bytes)
        return copied_bytes / self._span_s if copied_bytes or self._span_s > _THROTTLE_WINDOW_S else None

    @property
    def growth(self) -> float:
        """Of what there is to copy."""
        if self._span_s < _SHORTEST_S:
            return 0.0
        return (self._looks[-1].total_bytes - self._looks[0].total_bytes) / self._span_s

    def time_left(self, by_throttle_s: float | None = None) -> TimeLeft | None:
        """Return the estimate, or None before the first sample. `by_throttle_s`: what the throttle permits; the first
        seconds under it say little."""
        throttled = [by_throttle_s] if by_throttle_s is not None and isfinite(by_throttle_s) else []
        if not self._looks:
            return None
        if throttled and self._span_s < _SETTLED_S:
            return TimeLeft(0, 0, 0).plus(throttled[0])
        first, middle, last = self._looks[0], self._looks[len(self._looks) // 2], self._looks[-1]
        likely = [*self._extrapolated(first, last), *throttled]
        if not likely:
            return None
        every = [*likely, *self._extrapolated(first, middle), *self._extrapolated(middle, last)]
        return TimeLeft(max(likely), min(every) * (1 - _MARGIN), max(every) * (1 + _MARGIN))

    def _extrapolated(self, begin: _Sizes, end: _Sizes) -> list[float]:
        gained, took_s = _remainder(begin) - _remainder(end), end.at_s - begin.at_s
        return [_remainder(self._looks[-1]) * took_s / gained] if gained > 0 and took_s >= _SHORTEST_S else []

    @property
    def stuck(self) -> str:
        """Why there is no end in sight; empty when there is."""
        old = next((one for one in reversed(self._looks) if self._looks[-1].at_s - one.at_s >= STUCK_AFTER_S), None)
        if old is None:
            return ""
        if not _remainder(self._looks[-1]):
            return "" if _remainder(old) else "all records are copied, but the new replicas have not joined the ISR"
        if self._looks[-1].copied_bytes <= old.copied_bytes:
            return f"no data was copied to the new replicas for {STUCK_AFTER_S:g} s"
        return "records are written faster than they are copied to the new replicas" if self._is_outpaced() else ""

    def _is_outpaced(self) -> bool:
        """Return whether the remainder has grown throughout the window. Throttles and producers work in bursts, so
        both the lowest and the highest remainders of the window's thirds are compared."""
        remainders, count = list(map(_remainder, self._looks)), len(self._looks)
        if self._span_s < _WINDOW_S or count < 3:
            return False
        thirds = [remainders[part * count // 3 : (part + 1) * count // 3] for part in range(3)]
        lows, highs = [min(third) for third in thirds], [max(third) for third in thirds]
        return lows == sorted(lows) and highs == sorted(highs) and lows[-1] > 0


def _remainder(sizes: _Sizes) -> int:
    return sizes.total_bytes - sizes.copied_bytes
