"""The load of logctl's brokers, from the growth of the totals that they report with their builds."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from logctl.wire.messages.describe_build import LoadTotals


class NodeLoad(NamedTuple):
    """Means between two reports. A latency is None if nothing was produced, or flushed, in that time."""

    busy_percent: float
    requests_per_s: float
    produce_ms: float | None
    flush_ms: float | None
    bytes_out_per_s: float


def loads_between(before: Mapping[int, LoadTotals], after: Mapping[int, LoadTotals]) -> dict[int, NodeLoad]:
    """Return the load of each broker that has measured all the time between two reports."""
    return {
        broker: _load(before[broker], totals)
        for broker, totals in after.items()
        if broker in before and before[broker].epoch == totals.epoch and before[broker].clock_s < totals.clock_s
    }


def _load(before: LoadTotals, after: LoadTotals) -> NodeLoad:
    span_s = after.clock_s - before.clock_s
    return NodeLoad(
        round(100 * (1 - (after.idle_s - before.idle_s) / span_s), 1),
        round((after.requests - before.requests) / span_s, 1),
        _mean_ms(after.produce_s - before.produce_s, after.produces - before.produces),
        _mean_ms(after.flush_s - before.flush_s, after.flushes - before.flushes),
        round(after.fetched_bytes_per_s),
    )


def _mean_ms(total_s: float, count: int) -> float | None:
    return round(1000 * total_s / count, 3) if count else None
