"""What was read from remote storage, within a bound on memory.

An entry is *wanted* from the start of its read until a consumer has reached its end. Wanted entries are not evicted for
a moment after their last use: with more partitions than room, a read would otherwise displace blocks before they are
consumed, and each be fetched several times. New reads wait for room instead. Read-ahead takes at most half of the room.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable
from typing import Final

from logctl.common.errors import LogctlError

_PROTECTED_MS: Final = 1000
_ABANDONED_MS: Final = 30_000


class CacheEntry[Value]:
    """Without value and error it is being read. `is_ahead`: no consumer has asked for it yet."""

    __slots__ = ("error", "is_ahead", "size_bytes", "used_ms", "value")

    def __init__(self, size_bytes: int, now_ms: int, is_ahead: bool) -> None:
        self.value: Value | None = None
        self.error: LogctlError | None = None
        self.size_bytes = size_bytes
        self.used_ms = now_ms
        self.is_ahead = is_ahead

    @property
    def is_pending(self) -> bool:
        return self.value is None and self.error is None


class ReadCache[Value]:
    def __init__(self, capacity_bytes: Callable[[], int]) -> None:
        self.size_bytes = 0
        self._capacity_bytes = capacity_bytes
        self._ahead_bytes = 0
        self._wanted: dict[Hashable, CacheEntry[Value]] = {}
        self._consumed: dict[Hashable, CacheEntry[Value]] = {}
        """Both in the order of their last use."""

    def peek(self, key: Hashable) -> CacheEntry[Value] | None:
        return self._wanted.get(key) or self._consumed.get(key)

    def use(self, key: Hashable, now_ms: int) -> CacheEntry[Value] | None:
        """An error is kept for a moment only; then the entry is gone, and can be read again."""
        entry = self.peek(key)
        if entry is None or entry.error is not None:
            if entry is not None and now_ms - entry.used_ms >= _PROTECTED_MS:
                self._remove(key)
                return None
            return entry
        self._remove(key)
        entry.used_ms, entry.is_ahead = now_ms, False
        self._insert(key, entry)
        return entry

    def note_consumed(self, key: Hashable) -> None:
        if key in self._wanted:
            self._consumed[key] = self._wanted.pop(key)

    def make_room(self, size_bytes: int, now_ms: int, *, is_ahead: bool = False) -> bool:
        """Evict what is needed; False if that is not enough. An empty cache has room for anything."""
        capacity = self._capacity_bytes()
        if is_ahead and 2 * (self._ahead_bytes + size_bytes) > capacity:
            return False
        while self.size_bytes and self.size_bytes + size_bytes > capacity:
            key = next(iter(self._consumed), None)
            if key is None and not is_ahead:
                unused = (key for key, entry in self._wanted.items() if _is_unused(entry, now_ms, _PROTECTED_MS))
                key = next(unused, None)
            if key is None:
                return False
            self._remove(key)
        return True

    def reserve(self, key: Hashable, size_bytes: int, now_ms: int, *, is_ahead: bool) -> None:
        self._insert(key, CacheEntry(size_bytes, now_ms, is_ahead))

    def fill(self, key: Hashable, outcome: Value | LogctlError, size_bytes: int, now_ms: int) -> None:
        """A read has ended."""
        entry = self._remove(key)
        entry.size_bytes, entry.used_ms = size_bytes, now_ms
        if isinstance(outcome, LogctlError):
            entry.error = outcome
        else:
            entry.value = outcome
        self._insert(key, entry)

    def expire(self, now_ms: int) -> None:
        """Give back the memory of what was not used for a while."""
        for entries in (self._wanted, self._consumed):
            for key in [key for key, entry in entries.items() if _is_unused(entry, now_ms, _ABANDONED_MS)]:
                self._remove(key)

    def _insert(self, key: Hashable, entry: CacheEntry[Value]) -> None:
        self._wanted[key] = entry
        self.size_bytes += entry.size_bytes
        self._ahead_bytes += entry.size_bytes * entry.is_ahead

    def _remove(self, key: Hashable) -> CacheEntry[Value]:
        entry = self._wanted.pop(key, None) or self._consumed.pop(key)
        self.size_bytes -= entry.size_bytes
        self._ahead_bytes -= entry.size_bytes * entry.is_ahead
        return entry


def _is_unused[Value](entry: CacheEntry[Value], now_ms: int, for_ms: int) -> bool:
    return not entry.is_pending and now_ms - entry.used_ms >= for_ms
