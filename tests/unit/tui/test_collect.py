"""When the dashboard's sources are read."""

from types import SimpleNamespace

import pytest

from logctl.tui.data import collect
from logctl.tui.data.sources import HEALTH, LAG


@pytest.mark.parametrize(
    ("source", "ended_s", "reading", "next_s"),
    [
        (HEALTH, 10.9, {"took_s": 0.9}, 15),
        (LAG, 10.2, {"took_s": 0.2}, 15),
        (LAG, 14.9, {"took_s": 0.2}, 20),
        (LAG, 14.0, {"took_s": 4.0}, 20),
        (LAG, 11.0, {"took_s": 1.0, "idle_pause_s": 16.0}, 25),
    ],
)
def test_health_and_lag_begin_their_reads_together(monkeypatch, source, ended_s, reading, next_s):
    monkeypatch.setattr(collect, "time", SimpleNamespace(monotonic=iter([0.0, ended_s]).__next__))
    pause_s = collect.Collector(None, None).pause_s(source, collect.Reading(source.name, **reading), 0)
    assert ended_s + pause_s == pytest.approx(next_s)


def test_a_view_that_opens_while_the_dashboard_ends_starts_no_read(monkeypatch):
    started = []
    monkeypatch.setattr(collect._Worker, "start", lambda worker: started.append(worker.source.name))
    collector = collect.Collector(None, None)
    collector.close()
    collector.watch([HEALTH])
    assert started == []
