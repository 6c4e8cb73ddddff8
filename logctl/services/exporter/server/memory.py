"""Keeps the exporter's memory steady, although each scrape makes and frees objects for every partition."""

from __future__ import annotations

import gc
import sys
from contextlib import suppress
from typing import Final

_COLLECT_AFTER_OBJECTS: Final = 500_000
"""Most objects of a reading have no cycles; the default threshold would scan them many times."""
_COLLECT_AT_GROWTH: Final = 1.1
_M_MMAP_THRESHOLD: Final = -3
_M_ARENA_MAX: Final = -8


def tune_allocation() -> None:
    """Set up the collector, and glibc, which would keep a freed scrape in the arena of each thread."""
    gc.set_threshold(_COLLECT_AFTER_OBJECTS)
    with suppress(ImportError, OSError, AttributeError):  # another C library
        import ctypes

        mallopt = ctypes.CDLL(None).mallopt
        mallopt(_M_ARENA_MAX, 1)
        mallopt(_M_MMAP_THRESHOLD, 4 << 20)


class CycleCollector:
    """Frees earlier readings. An error refers to its reading through its traceback, which makes a cycle."""

    def __init__(self) -> None:
        self._blocks = 0

    def collect_if_grown(self) -> None:
        if sys.getallocatedblocks() > self._blocks * _COLLECT_AT_GROWTH:
            gc.collect()
            self._blocks = sys.getallocatedblocks()
