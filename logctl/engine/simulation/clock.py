"""Virtual time: an asyncio loop whose clock jumps to the next scheduled callback.

Nothing polls or sleeps, so an hour of virtual time takes as long as its callbacks, and the order of events depends on
the schedule alone.
"""

from __future__ import annotations

import selectors
from collections.abc import Mapping
from typing import Any

from logctl.engine.network.event_loop import asyncio


class _Time(selectors.BaseSelector):
    """A selector that advances the time instead of waiting for descriptors."""

    def __init__(self) -> None:
        self.now_s = 0.0
        self._keys: dict[Any, selectors.SelectorKey] = {}

    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        assert timeout is not None, "the world has come to a standstill: nothing is scheduled"
        self.now_s += max(timeout, 0.0)
        return []

    def register(self, fileobj: Any, events: int, data: Any = None) -> selectors.SelectorKey:
        key = self._keys[fileobj] = selectors.SelectorKey(fileobj, 0, events, data)
        return key

    def unregister(self, fileobj: Any) -> selectors.SelectorKey:
        return self._keys.pop(fileobj)

    def get_map(self) -> Mapping[Any, selectors.SelectorKey]:
        return self._keys


class VirtualLoop(asyncio.SelectorEventLoop):
    """An event loop whose time begins at 0 and advances only when no callback is ready."""

    def __init__(self) -> None:
        self._virtual = _Time()
        super().__init__(self._virtual)

    def time(self) -> float:
        return self._virtual.now_s
