"""The totals of a node's load, which DescribeBuild reports on request.

Timing requests costs CPU time. A node without a metrics endpoint therefore begins with the first report, and stops
when a whole KEPT_S has passed without a report.
"""

from __future__ import annotations

from time import perf_counter, time_ns
from typing import TYPE_CHECKING, Final

from logctl.common.metrics.exposition import Buckets
from logctl.engine.monitoring.request_times import RequestTimes
from logctl.wire.api import BY_NAME
from logctl.wire.messages.describe_build import LoadTotals

if TYPE_CHECKING:
    from logctl.engine.metrics import Metrics
    from logctl.engine.network.poller import TickLoop

KEPT_S: Final = 30.0


class LoadMeter:
    """Only the loop's thread may use the meter."""

    def __init__(self, loop: TickLoop, metrics: Metrics) -> None:
        self._loop, self._metrics = loop, metrics
        self._epoch = time_ns()
        self._was_read = False

    def totals(self) -> LoadTotals:
        self._was_read = True
        times = self._metrics.times or self._start()
        produces, flushes = times.seconds.get(BY_NAME["Produce"].key, Buckets()), self._metrics.flush_times
        return LoadTotals(
            epoch=self._epoch,
            clock_s=perf_counter(),
            idle_s=times.loop_times.idle_s,
            requests=times.counts.total(),
            produces=sum(produces.counts),
            produce_s=produces.total,
            flushes=sum(flushes.counts),
            flush_s=flushes.total,
        )

    def _start(self) -> RequestTimes:
        self._epoch += 1
        times = self._metrics.times = RequestTimes(self._loop.measure())
        self._stop_if_unread(times)
        return times

    def _stop_if_unread(self, times: RequestTimes) -> None:
        if self._was_read:
            self._was_read = False
            times.forget_closed()
            self._loop.call_later(KEPT_S, self._stop_if_unread, times)
        else:
            self._metrics.times = None
            self._loop.stop_measuring()
