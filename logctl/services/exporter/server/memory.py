"""Keeps the exporter's memory steady, although each scrape makes and frees objects for every partition."""

from __future__ import annotations

import gc
import sys
from typing import Final

from logctl.common.allocation import use_one_arena

_COLLECT_AFTER_OBJECTS: Final = 500_000
"""Most objects of a reading have no cycles; the default threshold would scan them many times."""
_COLLECT_AT_GROWTH: Final = 1.1


def tune_allocation() -> None:
    """Set up the collector and the allocator."""
    gc.set_threshold(_COLLECT_AFTER_OBJECTS)
    use_one_arena()


class CycleCollector:
    """Frees earlier readings. An error refers to its reading through its traceback, which makes a cycle."""

    def __init__(self) -> None:
        self._blocks = 0

    def collect_if_grown(self) -> None:
        if sys.getallocatedblocks() > self._blocks * _COLLECT_AT_GROWTH:
            gc.collect()
            self._blocks = sys.getallocatedblocks()
