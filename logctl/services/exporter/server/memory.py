"""Keeps the exporter's memory steady, although each scrape makes and frees objects for every partition."""

from __future__ import annotations

import gc
from typing import Final

from logctl.common.allocation import use_one_arena

_COLLECT_AFTER_OBJECTS: Final = 500_000
"""Most objects of a reading have no cycles; the default threshold would scan them many times."""


def tune_allocation() -> None:
    """Set up the collector and the allocator."""
    gc.set_threshold(_COLLECT_AFTER_OBJECTS)
    use_one_arena()
