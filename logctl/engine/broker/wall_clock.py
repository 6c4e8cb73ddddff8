"""The wall clock, as an offset from the monotonic clock.

In the broker, `now_ms`, `clock()` and all deadlines are monotonic: they compare only with each other, within one
process. The wall time is for what is stored, compared with a stored or a client's time, or shown.
"""

from __future__ import annotations


class WallClock:
    """Converts between the two clocks. The code around the core keeps `ahead_ms` current."""

    __slots__ = ("ahead_ms",)

    def __init__(self, ahead_ms: int = 0) -> None:
        self.ahead_ms = ahead_ms
        """How far the wall clock is ahead of the monotonic clock."""

    def at(self, now_ms: int) -> int:
        """The wall time, in milliseconds since 1970, of a monotonic time."""
        return now_ms + self.ahead_ms

    def to_monotonic(self, wall_ms: int) -> int:
        """The monotonic time at which the wall clock shows `wall_ms`, unless it is set before."""
        return wall_ms - self.ahead_ms
