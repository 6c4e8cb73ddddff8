"""Counts and logs the records that reach their share group's delivery limit.

The stored state does not distinguish these records from accepted records, so the counts are in memory only. They
outlast a share partition's window and this node's leadership; a client adds up the counts of all brokers.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import Final, NamedTuple

from logctl.engine.broker.shares.leader.spans import OffsetRange
from logctl.engine.broker.shares.state.model import SharePartitionKey

KEPT_MS: Final = 7 * 86_400_000
"""A count is dropped this long after it last rose, because no leader is notified of a deleted group."""
_LOG_INTERVAL_MS: Final = 1000


class GivenUpCount(NamedTuple):
    """The number of a share partition's records, with the offset and time of the latest record."""

    records: int
    latest_offset: int
    latest_ms: int


class GivenUpLedger:
    """`total` counts all records since the node's start. `log` gets at most one line a second for each partition."""

    def __init__(self, log: Callable[[str], object]) -> None:
        self.total = 0
        self.counts: dict[SharePartitionKey, GivenUpCount] = {}
        """In the order of `latest_ms`."""
        self._log = log
        self._unlogged: dict[tuple[str, str], list[OffsetRange]] = {}
        self._next_log_ms = 0

    def add(self, key: SharePartitionKey, topic: str, ranges: Sequence[OffsetRange], now_ms: int) -> None:
        records, before = _size(ranges), self.counts.pop(key, None)
        self.total += records
        self.counts[key] = GivenUpCount(records + (before.records if before else 0), ranges[-1][1], now_ms)
        self._unlogged.setdefault((key.group_id, f"{topic}-{key.partition}"), []).extend(ranges)
        self.tick(now_ms)

    def tick(self, now_ms: int) -> None:
        """Log the offsets that are due, and drop old counts."""
        if self._unlogged and now_ms >= self._next_log_ms:
            unlogged, self._unlogged, self._next_log_ms = self._unlogged, {}, now_ms + _LOG_INTERVAL_MS
            for (group_id, partition), ranges in unlogged.items():
                self._log(
                    f"Share group {group_id!r} gave up {_size(ranges)} record(s) of {partition} at the delivery limit: "
                    f"offset(s) {_ranges_text(ranges)}"
                )
        while self.counts and now_ms - self.counts[oldest := next(iter(self.counts))].latest_ms >= KEPT_MS:
            del self.counts[oldest]

    def next_deadline_ms(self) -> int | None:
        return self._next_log_ms if self._unlogged else None


def _size(ranges: Iterable[OffsetRange]) -> int:
    return sum(last - first + 1 for first, last in ranges)


def _ranges_text(ranges: Iterable[OffsetRange]) -> str:
    """Return '3, 7-12', with adjacent ranges joined."""
    joined: list[OffsetRange] = []
    for first, last in sorted(ranges):
        joined.append((joined.pop()[0] if joined and joined[-1][1] == first - 1 else first, last))
    return ", ".join(str(first) if first == last else f"{first}-{last}" for first, last in joined)
