"""What a client has used lately, and how long it must pause for its rate to be within its limit again.

Theory of operation
-------------------
As in Apache Kafka (KIP-13), the rate is measured over the last `samples` samples of `sample_ms` each, the newest of
which is not complete. Time before the first sample counts as time without use, so a client that was quiet may send
`allowance` at once. Above its limit a client has to pause for X ms, so that what it has used, divided by the window and
X, is the limit.
"""

from __future__ import annotations

from collections import deque
from typing import Final

_PAUSE_MAX_MS: Final = 2**31 - 1
"""What a response can say."""


class QuotaUsage:
    """The use of one client, or of all clients that share a limit. `limit` is per second, times are in ms."""

    __slots__ = ("_count", "_newest", "_pause", "_sample_ms", "_samples", "allowance", "limit", "per_sample", "total")

    def __init__(self, limit: float, samples: int, sample_ms: int) -> None:
        self._samples: deque[list[float]] = deque()
        self._newest: list[float] = [-sample_ms, 0]
        self._count = samples
        self._sample_ms = sample_ms
        self._pause = (0, 0.0)
        """The end of the last pause, and the rate at its start."""
        self.total = 0.0
        self.change_limit(limit)

    def change_limit(self, limit: float) -> None:
        """Another limit holds from now on, also for what was used before."""
        self.limit = limit
        self.allowance = limit * max(self._count - 1, 1) * self._sample_ms / 1000
        """What can be used in one window without a pause."""
        self.per_sample = limit * self._sample_ms / 1000

    def record(self, amount: float, now_ms: int) -> int:
        """Count `amount`; how long the client must pause now, in ms."""
        newest = self._newest
        if now_ms - newest[0] >= self._sample_ms:
            newest = self._begin_sample(now_ms)
        newest[1] += amount
        self.total += amount
        return 0 if self.total <= self.allowance else self.pause_ms(now_ms)

    def pause_ms(self, now_ms: int, more: float = 0) -> int:
        """How long the client must pause if it has used `more`, which is not counted."""
        self._forget(now_ms)
        pause_ms = round((self.total + more) * 1000 / self.limit) - self._window_ms(now_ms)
        return min(max(0, pause_ms), _PAUSE_MAX_MS)

    def note_pause(self, pause_ms: int, now_ms: int) -> None:
        """Record a pause that a client was given, for reports: a long pause outlasts the samples that caused it."""
        if pause_ms:
            self._pause = now_ms + pause_ms, self._sampled_rate(now_ms)

    def pause_left_ms(self, now_ms: int) -> int:
        """Return the rest of the present pause, or else the pause that a request would get now."""
        return max(0, self._pause[0] - now_ms) or self.pause_ms(now_ms)

    def per_second(self, now_ms: int) -> float:
        """Return the rate that is compared with the limit; during a pause, at least the rate that caused the pause."""
        end_ms, rate = self._pause
        return max(self._sampled_rate(now_ms), rate if now_ms < end_ms else 0.0)

    def _sampled_rate(self, now_ms: int) -> float:
        self._forget(now_ms)
        return self.total * 1000 / self._window_ms(now_ms)

    def is_idle(self, now_ms: int) -> bool:
        """Whether nothing is counted any more, so that a new object would say the same."""
        self._forget(now_ms)
        return not self._samples

    def _window_ms(self, now_ms: int) -> int:
        elapsed_ms = now_ms - int(self._samples[0][0]) if self._samples else 0
        missing = max(self._count - 1, 1) - elapsed_ms // self._sample_ms
        return elapsed_ms + max(0, missing) * self._sample_ms

    def _begin_sample(self, now_ms: int) -> list[float]:
        self._forget(now_ms)
        self._newest = [now_ms, 0]
        self._samples.append(self._newest)
        return self._newest

    def _forget(self, now_ms: int) -> None:
        kept_ms = self._count * self._sample_ms
        while self._samples and now_ms - self._samples[0][0] >= kept_ms:
            self.total -= self._samples.popleft()[1]
        if not self._samples:
            self.total = 0.0
