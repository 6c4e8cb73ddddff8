"""Copies the output of a JVM to the log of the process that started it, and so to the journal of a service."""

from __future__ import annotations

import threading
from collections import deque
from collections.abc import Callable
from typing import IO, Final

_KEPT_LINES: Final = 1000
_LINE_BYTES: Final = 16 << 10
"""A longer line is split."""
_DRAIN_S: Final = 10.0


class OutputRelay:
    """Reads `output` in a thread until the JVM ends, and passes each line to `write_line`."""

    def __init__(self, output: IO[bytes], write_line: Callable[[str], None]) -> None:
        self._last_lines: deque[str] = deque(maxlen=_KEPT_LINES)
        self._thread = threading.Thread(target=self._copy, args=(output, write_line), name="jvm-output", daemon=True)
        self._thread.start()

    def _copy(self, output: IO[bytes], write_line: Callable[[str], None]) -> None:
        with output:
            while raw := output.readline(_LINE_BYTES):
                if line := raw.decode(errors="replace").rstrip().expandtabs(4):
                    self._last_lines.append(line)
                    write_line(line)

    def drain(self) -> str:
        """After the JVM's end: waits until its output is copied, and returns the last lines."""
        self._thread.join(_DRAIN_S)
        return "\n".join(self._last_lines.copy())
