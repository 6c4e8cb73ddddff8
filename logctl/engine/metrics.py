"""Counters of a node's server: plain integers, written on the loop's thread. `monitoring/` serves them."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from logctl.common.metrics.exposition import Buckets

if TYPE_CHECKING:
    from logctl.engine.monitoring.request_times import RequestTimes


@dataclass(slots=True)
class Metrics:
    """Totals since the start. `requests_quick` took a fast path. `times` is None while requests are not timed."""

    connections_accepted: int = 0
    connections_refused: int = 0
    connections_cut: int = 0
    bytes_in: int = 0
    bytes_out: int = 0
    requests_quick: int = 0
    requests_failed: int = 0
    throttles: int = 0
    throttled_ms: int = 0
    flushes: int = 0
    write_failures: int = 0
    times: RequestTimes | None = None
    flush_times: Buckets = field(default_factory=Buckets)
