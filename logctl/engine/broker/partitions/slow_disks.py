"""Finds the log directories whose flushes return, but keep producers waiting.

A directory is slow while its recent slow flushes add up to many seconds. The flushes of the last minute are recent, and
so are the last few of a directory with few writes. One long flush is no slow disk: it is a large flush, or a stall
(`stall_watch.py`).
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Callable
from typing import Final, NamedTuple

_SLOW_FLUSH_S: Final = 0.5
_WINDOW_MS: Final = 60_000
_LAST_FLUSHES: Final = 10
_LAST_FLUSHES_MS: Final = 600_000
"""The last flushes count for this long, so that a directory without writes does not stay slow."""
_BEGINS_AT_S: Final = 10.0
_ENDS_BELOW_S: Final = 5.0
_MOST_COUNTED_S: Final = 2.0
"""A longer flush counts only this much."""


class _SlowFlush(NamedTuple):
    """`number` counts all flushes of the directory."""

    log_dir: str
    number: int
    flush_s: float


class SlowDisks:
    """`flush_ms`: the median of the slow flushes, by the path of each slow directory."""

    def __init__(self, log: Callable[[str], None]) -> None:
        self.flush_ms: dict[str, int] = {}
        self._log = log
        self._counts: defaultdict[str, int] = defaultdict(int)
        self._noted: deque[_SlowFlush] = deque()
        self._recent: list[tuple[int, _SlowFlush]] = []

    def note(self, log_dir: str, flush_s: float) -> None:
        """Note, from any thread, how long a round of flushes has waited for this directory."""
        self._counts[log_dir] += 1
        if flush_s >= _SLOW_FLUSH_S:
            self._noted.append(_SlowFlush(log_dir, self._counts[log_dir], flush_s))

    def judge(self, now_ms: int) -> None:
        """Update `flush_ms`, and log each change. Call this every second."""
        while self._noted:
            self._recent.append((now_ms, self._noted.popleft()))
        self._recent = [(at_ms, flush) for at_ms, flush in self._recent if now_ms - at_ms <= self._counts_for_ms(flush)]
        times_s = defaultdict(list)
        for _, flush in self._recent:
            times_s[flush.log_dir].append(flush.flush_s)
        before, self.flush_ms = self.flush_ms, {}
        for log_dir, own_s in times_s.items():
            waited_s = sum(min(flush_s, _MOST_COUNTED_S) for flush_s in own_s)
            if waited_s >= (_ENDS_BELOW_S if log_dir in before else _BEGINS_AT_S):
                self.flush_ms[log_dir] = round(1000 * sorted(own_s)[len(own_s) // 2])
        for log_dir in self.flush_ms.keys() - before.keys():
            self._log(
                f"The disk of {log_dir} is slow: a flush takes {self.flush_ms[log_dir] / 1000:.1f} s, and writes with "
                "acks=all wait for it. Check the volume's limits and its other load"
            )
        for log_dir in before.keys() - self.flush_ms.keys():
            self._log(f"The disk of {log_dir} no longer delays writes")

    def _counts_for_ms(self, flush: _SlowFlush) -> int:
        return _LAST_FLUSHES_MS if self._counts[flush.log_dir] - flush.number < _LAST_FLUSHES else _WINDOW_MS
