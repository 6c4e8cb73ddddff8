"""The two clocks of a simulated machine, and the steps of its wall clock."""

from __future__ import annotations

from collections.abc import Callable
from random import Random
from typing import Final

from logctl.engine.broker.wall_clock import WallClock
from logctl.engine.network.event_loop import asyncio

START_MS: Final = 1_700_000_000_000
_ORIGINS_MS: Final = (START_MS // 1000, START_MS * 2)
"""Of the monotonic clock: far from the wall time, so that a time of the wrong clock has effects."""
_ERRORS_MS: Final = (0, 0, 2000, 30_000, 600_000)
"""How wrong the wall clock is after a step, in either direction. Brokers refuse timestamps that are an hour ahead."""
_BETWEEN_STEPS_S: Final = (0.5, 15.0)
_SEEDS_WITH_STEPS: Final = 3
"""One in so many: a clock that was far ahead has expired all records, which leaves little to check."""


class MachineClock:
    """Both clocks run at `pace`. The clock has its own randomness, so that steps change no other event of a seed."""

    def __init__(
        self, loop: asyncio.AbstractEventLoop, seed: int, node_id: int, pace: float = 1.0, skew_ms: int = 0
    ) -> None:
        self._loop = loop
        self._pace = pace
        self._has_steps = seed % _SEEDS_WITH_STEPS == _SEEDS_WITH_STEPS - 1
        self._random = Random(f"clock {seed} {node_id}")
        self._origin_ms = self._random.choice(_ORIGINS_MS)
        self._error_ms = skew_ms
        self.wall = WallClock(START_MS + skew_ms - self._origin_ms)

    def now_ms(self) -> int:
        """The monotonic time."""
        return self._origin_ms + int(self._loop.time() * 1000 * self._pace)

    def wall_ms(self) -> int:
        return self.wall.at(self.now_ms())

    def step(self, by_ms: int) -> None:
        """Set the wall clock forward, or back."""
        self._error_ms += by_ms
        self.wall.ahead_ms += by_ms

    def step_at_random(self, is_over: Callable[[], bool], note: Callable[[str, str], None]) -> None:
        """Set the wall clock now and then, until `is_over`. It stays as wrong as it is then."""

        def step() -> None:
            if not is_over():
                if by_ms := self._random.choice(_ERRORS_MS) * self._random.choice((-1, 1)) - self._error_ms:
                    self.step(by_ms)
                    note("clock set", f"by {by_ms:+} ms")
                self.step_at_random(is_over, note)

        if self._has_steps:
            self._loop.call_later(self._random.uniform(*_BETWEEN_STEPS_S), step)
