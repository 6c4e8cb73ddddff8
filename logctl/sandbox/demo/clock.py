"""The wall clock of `logctl dash --demo` while its past is played: a time in a file that the demo's nodes map."""

from __future__ import annotations

import mmap
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final

CLOCK_VARIABLE: Final = "DEMO_CLOCK_FILE"
"""Names the file for `node.py`."""
PRESENT: Final = 0
_SIZE_BYTES: Final = 8


class DemoClock:
    """`at_ms` stands still until it is set again. With the value `PRESENT`, the machine's clock applies."""

    def __init__(self, path: Path) -> None:
        with open(path, "a+b") as file:
            file.truncate(_SIZE_BYTES)
            self._shared = memoryview(mmap.mmap(file.fileno(), _SIZE_BYTES)).cast("q")

    @property
    def at_ms(self) -> int:
        return self._shared[0]

    def set(self, at_ms: int) -> None:
        self._shared[0] = at_ms

    @contextmanager
    def dating_changes(self) -> Iterator[None]:
        """Replace `time.time` in this process, so that the journal's entries get the time of this clock."""
        machine_time, time.time = time.time, lambda: self.at_ms / 1000
        try:
            yield
        finally:
            time.time = machine_time
