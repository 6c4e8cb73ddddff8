"""A limit on the bytes or records sent per second."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import Final

_BURST_S: Final = 0.1


class RateLimit:
    """A token bucket that may go into debt: a batch above the burst is sent whole, and delays the next batch.

    `per_s`: None is no limit."""

    def __init__(self, per_s: float | None, clock: Callable[[], float] = time.monotonic) -> None:
        self._per_s = per_s
        self._clock = clock
        self._paid_until_s = clock()

    @property
    def wait_s(self) -> float:
        """The time until the next batch may be sent."""
        return max(0.0, self._paid_until_s - self._clock()) if self._per_s else 0.0

    def charge(self, amount: int) -> None:
        if self._per_s:
            self._paid_until_s = max(self._paid_until_s, self._clock() - _BURST_S) + amount / self._per_s
