"""The timer for the broker's deadlines, and how often the server asks the broker's components for them.

Asking all components for their messages and deadlines costs as much as a small request. *Routine* work gives them next
to nothing to do: produce requests, fetches, and the flushes and copies of their batches. So a busy node asks after
only the first few routine ticks of each period, and once more at the period's end.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from logctl.engine.network.event_loop import asyncio

_PERIOD_MS: Final = 50
_FULL_TICKS: Final = 3
_STEADY_TICKS: Final = 15
"""After a period with more routine ticks, the next period is longer and defers all its ticks."""
_STEADY_PERIOD_MS: Final = 200


class BrokerTimer:
    """Calls `ring` at the earliest time that it was set to since the last call."""

    def __init__(self, loop: asyncio.AbstractEventLoop, clock: Callable[[], int], ring: Callable[[], None]) -> None:
        self._loop, self._clock, self._ring = loop, clock, ring
        self._handle: asyncio.TimerHandle | None = None
        self._due_ms = self._period_end_ms = self._routine_ticks = 0

    def ring_by(self, due_ms: int | None) -> None:
        if due_ms is not None and (self._handle is None or due_ms < self._due_ms):
            self.cancel()
            self._due_ms = due_ms
            self._handle = self._loop.call_later(max(due_ms - self._clock(), 1) / 1000, self._ring)

    def cancel(self) -> None:
        if self._handle is not None:
            self._handle.cancel()
            self._handle = None

    def defers(self, now_ms: int) -> bool:
        """Count a routine tick, and return whether the components are asked only at the end of the period."""
        if now_ms >= self._period_end_ms:
            is_steady = self._routine_ticks > _STEADY_TICKS and now_ms < self._period_end_ms + _PERIOD_MS
            self._period_end_ms = now_ms + (_STEADY_PERIOD_MS if is_steady else _PERIOD_MS)
            self._routine_ticks = _FULL_TICKS if is_steady else 0
        self._routine_ticks += 1
        if self._routine_ticks <= _FULL_TICKS:
            return False
        self.ring_by(self._period_end_ms)
        return True
