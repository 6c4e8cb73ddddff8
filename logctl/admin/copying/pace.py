"""Sizes the chunks and the requests of a copy by the rate at which the target acknowledges bytes.

A chunk has the bytes of about one second, and so have the requests in flight. A commit, which shares their connections,
therefore waits a few seconds at any pace. The rate is a mean over ten seconds, because a broker's quota admits about
ten seconds' worth of bytes at once before it delays the producer. The time before the copy counts as idle, so a copy
starts small.
"""

from __future__ import annotations

import math
import time
from collections.abc import Callable
from typing import Final

_MEAN_S: Final = 10.0
_WINDOW_S: Final = 1.0
_SMALLEST_BYTES: Final = 8 << 10
_LARGEST_BYTES: Final = 6 << 20


class CopyPace:
    """The mean of the acknowledged bytes per second, in which a byte's weight falls exponentially with its age."""

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._bytes_per_s, self._measured_s = 0.0, clock()

    @property
    def window_bytes(self) -> int:
        """The limit for the requests in flight, and for a chunk of several records."""
        return min(_LARGEST_BYTES, max(_SMALLEST_BYTES, int(self._rate_at(self._clock()) * _WINDOW_S)))

    def acknowledge(self, size_bytes: int) -> None:
        now_s = self._clock()
        self._bytes_per_s, self._measured_s = self._rate_at(now_s) + size_bytes / _MEAN_S, now_s

    def _rate_at(self, now_s: float) -> float:
        return self._bytes_per_s * math.exp((self._measured_s - now_s) / _MEAN_S)
