"""Runs a node of `logctl dash --demo`: `python -m logctl.engine` with the wall clock of `clock.py`."""

from __future__ import annotations

import os
import runpy
import time
from collections.abc import Callable
from pathlib import Path

from logctl.engine.network import clock
from logctl.sandbox.demo.clock import CLOCK_VARIABLE, PRESENT, DemoClock


class DemoNodeClock(clock.NodeClock):
    """Only the wall clock differs, so timeouts take their usual time."""

    def __init__(self, log_event: Callable[[str, str], None]) -> None:
        super().__init__(log_event)
        self._demo = DemoClock(Path(os.environ[CLOCK_VARIABLE]))

    def now_ms(self) -> int:
        if (past_ms := self._demo.at_ms) == PRESENT:
            return super().now_ms()
        now_ms = int(time.monotonic() * 1000 + self._origin_ms)
        self.wall.ahead_ms = past_ms - now_ms
        return now_ms


if __name__ == "__main__":
    clock.NodeClock = DemoNodeClock  # type: ignore[misc]
    runpy.run_module("logctl.engine", run_name="__main__")
