"""Decides when Python's garbage collector runs in a process that builds large results."""

from __future__ import annotations

import gc
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

_COLLECT_AT_GROWTH: Final = 1.1


@contextmanager
def collector_paused(*, unless: bool = False) -> Iterator[None]:
    """Collect no cycles during a block that makes many objects and little garbage. The collector belongs to the whole
    process, so only the main thread pauses it."""
    if unless or threading.current_thread() is not threading.main_thread() or not gc.isenabled():
        yield
        return
    gc.disable()
    try:
        yield
    finally:
        gc.enable()


class CycleCollector:
    """Frees earlier readings. An error refers to its reading through its traceback, which makes a cycle."""

    def __init__(self) -> None:
        self._blocks = 0

    def collect_if_grown(self) -> None:
        if sys.getallocatedblocks() > self._blocks * _COLLECT_AT_GROWTH:
            gc.collect()
            self._blocks = sys.getallocatedblocks()
