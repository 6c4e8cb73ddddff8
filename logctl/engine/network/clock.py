"""The clocks of a node's process: a monotonic clock for durations, and the wall clock as an offset from it."""

from __future__ import annotations

from collections.abc import Callable
from time import monotonic, time
from typing import Final

from logctl.engine.broker.wall_clock import WallClock

_COMPARE_EVERY_MS: Final = 10
_EXACT_MS: Final = 0.2
"""A comparison of the clocks that takes longer was interrupted, and is not used."""
_LOGGED_STEP_MS: Final = 1000


def wall_ms() -> int:
    """Milliseconds since 1970."""
    return int(time() * 1000)


class NodeClock:
    """The monotonic clock begins at the wall time, so `wall.ahead_ms` is the sum of the steps since the start."""

    def __init__(self, log_event: Callable[[str, str], None]) -> None:
        self.wall = WallClock()
        self._log_event = log_event
        self._origin_ms = (time() - monotonic()) * 1000
        self._compare_ms = 0

    def now_ms(self) -> int:
        """Read the monotonic clock, and bring `wall` up to date if it has not been for some milliseconds."""
        now_ms = int(monotonic() * 1000 + self._origin_ms)
        if now_ms >= self._compare_ms:
            self._compare(now_ms)
        return now_ms

    def _compare(self, now_ms: int) -> None:
        before_s, wall_s, after_s = monotonic(), time(), monotonic()
        if (after_s - before_s) * 1000 > _EXACT_MS:
            return
        self._compare_ms = now_ms + _COMPARE_EVERY_MS
        step_ms = round((wall_s - before_s) * 1000 - self._origin_ms) - self.wall.ahead_ms
        self.wall.ahead_ms += step_ms
        if abs(step_ms) >= _LOGGED_STEP_MS:
            how = "set back" if step_ms < 0 else "set forward, or the machine was suspended,"
            self._log_event(
                "clock",
                f"The wall clock was {how} by {abs(step_ms) / 1000:.0f} s. "
                "Timestamps and retention follow the wall clock; timeouts are not affected",
            )
