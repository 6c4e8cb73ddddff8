"""The trace of a simulation: one line per event, in fixed columns.

time in s  starts  source       event            details
   1.4820      3  acks1        written          orders-1 17..19
"""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple


class Line(NamedTuple):
    """`starts`: how many processes have been started."""

    time_s: float
    starts: int
    source: str
    event: str
    details: str

    def __str__(self) -> str:
        return f"{self.time_s:10.4f} {self.starts:4d}  {self.source:<11} {self.event:<16} {self.details}".rstrip()


class Trace:
    def __init__(self, time: Callable[[], float]) -> None:
        self.lines: list[Line] = []
        self.listener: Callable[[Line], object] | None = None
        """Called with each new line."""
        self.starts = 0
        self._time = time

    def note(self, source: str, event: str, details: str = "") -> None:
        line = Line(self._time(), self.starts, source, event, details)
        self.lines.append(line)
        if self.listener is not None:
            self.listener(line)

    def last(self, count: int) -> str:
        return "\n".join(map(str, self.lines[-count:]))
