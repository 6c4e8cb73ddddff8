"""Raises the retention limits under which a cluster would delete restored records at once."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from logctl.services.backup.model.points import SavedTopic, extents_of, total_bytes

_HOUR_MS: Final = 3_600_000
_LEAST_MARGIN_MS: Final = 24 * _HOUR_MS
_MIB: Final = 1 << 20


def raised_limits(topic: SavedTopic, settings: Mapping[str, str], now_ms: int) -> dict[str, int]:
    """Return a new value for each limit that the topic's saved records exceed."""
    return limits_for(*age_and_size(topic, now_ms), settings)


def age_and_size(topic: SavedTopic, now_ms: int) -> tuple[int, int]:
    """Return the age of the oldest batch in milliseconds, and the bytes of the largest partition."""
    oldest_ms = min((extent["oldest_ms"] for extent in extents_of([topic]) if extent["oldest_ms"] >= 0), default=now_ms)
    return now_ms - oldest_ms, max(total_bytes(partition["extents"]) for partition in topic["partitions"])


def limits_for(age_ms: int, size_bytes: int, settings: Mapping[str, str], *, is_tight: bool = False) -> dict[str, int]:
    """Return a new value for each limit that records of this age and size exceed.

    The value is what the records need, and a margin in which consumers can catch up: a quarter of the limit, and for
    the time at least a day. `is_tight` leaves out the quarter. Values are rounded up to hours and mebibytes.
    """
    if "delete" not in settings.get("cleanup.policy", "delete"):
        return {}
    raised = {}
    for name, needed, least_margin, unit in (
        ("retention.ms", age_ms, _LEAST_MARGIN_MS, _HOUR_MS),
        ("retention.bytes", size_bytes, 0, _MIB),
    ):
        limit = settings.get(name, "")
        if limit.isdecimal() and needed > int(limit):
            wanted = needed + max(0 if is_tight else int(limit) // 4, least_margin)
            raised[name] = wanted + -wanted % unit
    return raised
