"""Keeps peers from filling the node's log: entries that they can cause at will are written a few times, then
counted."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

AT_MOST: Final = 20
WINDOW_MS: Final = 10_000


@dataclass(slots=True)
class _Window:
    begun_ms: int
    written: int = 0
    counted: int = 0


class LogRateLimit:
    """`log_event(kind, message)` writes to the node's log; of each kind at most `AT_MOST` messages come through per
    `WINDOW_MS`."""

    def __init__(self, log_event: Callable[[str, str], None]) -> None:
        self._log_event = log_event
        self._windows: dict[str, _Window] = {}

    def log_event(self, kind: str, message: str, now_ms: int) -> None:
        """Write the message, or count it."""
        window = self._windows.get(kind)
        if window is None:
            window = self._windows[kind] = _Window(now_ms)
        if window.written < AT_MOST:
            window.written += 1
            self._log_event(kind, message)
        else:
            window.counted += 1

    def tick(self, now_ms: int) -> None:
        """Begin new windows where the old are over, and log how many messages were left out."""
        for kind, window in list(self._windows.items()):
            if now_ms - window.begun_ms >= WINDOW_MS:
                del self._windows[kind]
                if window.counted:
                    self._log_event(
                        kind,
                        f"{window.counted} more '{kind}' log entries were left out within {WINDOW_MS // 1000} seconds",
                    )
