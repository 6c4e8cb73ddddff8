"""When this process appended or copied the records of a log, on its monotonic clock.

A record's timestamp comes from the clock of the node that wrote the record. A node that takes over a transaction needs
the transaction's age by its own clock, and an in-sync replica has copied the first record just after it was written.
"""

from __future__ import annotations

from bisect import bisect_right
from typing import Final

_GRAIN_MS: Final = 250
_MAX_RUNS: Final = 1024


class ArrivalTimes:
    """Runs of records, each with its last arrival. Old runs are merged, so a time may be late, never early."""

    __slots__ = ("_offsets", "_run_ends_ms", "_times_ms")

    def __init__(self) -> None:
        self._offsets: list[int] = []
        self._times_ms: list[int] = []
        self._run_ends_ms = 0

    def note(self, offset: int, now_ms: int) -> None:
        """The records from `offset` on arrive now. After a truncation they replace earlier ones."""
        offsets, times_ms = self._offsets, self._times_ms
        while offsets and offsets[-1] >= offset:
            del offsets[-1], times_ms[-1]
            self._run_ends_ms = 0
        if now_ms < self._run_ends_ms:
            times_ms[-1] = now_ms
            return
        if len(offsets) == _MAX_RUNS:
            del offsets[1::2], times_ms[::2]
        offsets.append(offset)
        times_ms.append(now_ms)
        self._run_ends_ms = now_ms + _GRAIN_MS

    def time_of(self, offset: int) -> int | None:
        """The latest time at which the record can have arrived; None if it was in the log when the process started."""
        run = bisect_right(self._offsets, offset)
        return self._times_ms[run - 1] if run else None
