"""A node times its requests while its load is being read, and two reports give the load between them."""

from contextlib import closing

import pytest

from logctl.admin.nodes.node_load import NodeLoad, loads_between
from logctl.engine.metrics import Metrics
from logctl.engine.monitoring.load_meter import LoadMeter
from logctl.engine.monitoring.request_times import RequestTimes
from logctl.engine.network.poller import TickLoop
from logctl.wire.messages.describe_build import LoadTotals


@pytest.fixture
def loop():
    with closing(TickLoop()) as loop:
        loop.timers = []
        loop.call_later = lambda delay_s, callback, *args: loop.timers.append(lambda: callback(*args))
        yield loop


def test_requests_are_timed_only_while_the_load_is_read(loop):
    metrics = Metrics()
    meter = LoadMeter(loop, metrics)
    assert metrics.times is None
    first, second = meter.totals(), meter.totals()
    loop.timers.pop()()
    assert metrics.times is not None
    loop.timers.pop()()
    assert (metrics.times, loop.timers) == (None, [])
    assert first.epoch == second.epoch != meter.totals().epoch


def test_the_times_of_a_metrics_endpoint_are_shared_and_never_stopped(loop):
    metrics = Metrics(times=RequestTimes(loop.measure()))
    for api_key in (0, 12):
        metrics.times.answered_at_once(api_key)
    totals = LoadMeter(loop, metrics).totals()
    assert (totals.requests, totals.produces, loop.timers) == (2, 1, [])


def test_a_new_or_restarted_broker_has_no_load_yet():
    before = LoadTotals(epoch=1, clock_s=10, idle_s=5, requests=100, produces=10, produce_s=1)
    after = LoadTotals(epoch=1, clock_s=12, idle_s=6.5, requests=300, produces=60, produce_s=1.2)
    loads = loads_between({1: before, 2: before}, {1: after, 2: LoadTotals(epoch=2, clock_s=12), 3: after})
    assert loads == {1: NodeLoad(busy_percent=25, requests_per_s=100, produce_ms=4, flush_ms=None, bytes_out_per_s=0)}
