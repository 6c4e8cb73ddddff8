"""A node's two clocks, the arrival times of records, and the notice of a node whose event loop is held up."""

from __future__ import annotations

from contextlib import closing
from pathlib import Path
from threading import Event
from types import SimpleNamespace

import pytest
from support.fakes.live_server import LiveServer
from support.waiting import wait_until

from logctl.engine.broker.partitions.arrival_times import ArrivalTimes
from logctl.engine.network import busy_notice, clock
from logctl.engine.network.peers import PeerEndpoint
from logctl.engine.network.poller import TickLoop


@pytest.mark.parametrize("step_s", [-600, 7200])
def test_a_step_of_the_wall_clock_is_followed_and_logged_and_moves_no_deadline(
    step_s: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    times_s, logged = {"monotonic": 5.0, "time": 1_700_000_000.0}, []
    for name in times_s:
        monkeypatch.setattr(clock, name, lambda name=name: times_s[name])
    node_clock = clock.NodeClock(lambda kind, message: logged.append(message))
    before_ms = node_clock.now_ms()
    times_s["monotonic"] += 1
    times_s["time"] += 1 + step_s
    assert node_clock.now_ms() == before_ms + 1000
    assert node_clock.wall.at(node_clock.now_ms()) == times_s["time"] * 1000
    assert [f"{abs(step_s)} s" in message for message in logged] == [True]


def test_an_arrival_time_is_never_early_and_a_truncation_replaces_it() -> None:
    arrivals = ArrivalTimes()
    for offset in range(10, 9000):
        arrivals.note(offset, offset * 100)
    assert arrivals.time_of(9) is None
    assert all(0 <= arrivals.time_of(offset) - offset * 100 < 10_000 for offset in range(10, 9000))
    arrivals.note(5000, 2_000_000)
    assert (arrivals.time_of(4000) < 410_000, arrivals.time_of(5000)) == (True, 2_000_000)


def test_a_node_whose_event_loop_is_held_up_reports_that_to_the_voters(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(busy_notice, "_MARK_EVERY_S", 0.05)
    ends = Event()
    with LiveServer(tmp_path) as voter, closing(TickLoop()) as loop:
        voter.server.admission.controller_listeners = frozenset({"PLAINTEXT"})
        punctuality = voter.room.broker.controller_tasks.punctuality
        voter.room.now_ms = punctuality.from_ms
        busy_notice.BusyNotice(loop, 2, lambda: (1, 2), lambda *_: PeerEndpoint("127.0.0.1", voter.port)).start(ends)
        loop.call_soon(loop.stop)
        loop.run_forever()
        wait_until(lambda: not punctuality.holds(voter.room.now_ms), "the notice")
        ends.set()


@pytest.mark.parametrize(
    ("cpu_s", "loop_goes_on", "notices"),
    [(0.3, True, 0), (5.0, True, 1), (0.3, False, 1)],
    ids=["suspended", "in a long call", "held up after a suspension"],
)
def test_a_suspension_alone_causes_no_busy_notice(cpu_s, loop_goes_on, notices, monkeypatch):
    times_s, waits, sent = {"monotonic": 1.0, "process_time": 0.0}, [], []
    for name in times_s:
        monkeypatch.setattr(busy_notice, name, lambda name=name: times_s[name])
    notice = busy_notice.BusyNotice(SimpleNamespace(call_later=lambda *_: None), 2, list, None)
    monkeypatch.setattr(notice, "_send", lambda: sent.append(True))

    def wait(pause_s):
        times_s["monotonic"] += pause_s if waits else 6.0
        times_s["process_time"] = cpu_s
        if waits and loop_goes_on:
            notice._mark()
        waits.append(pause_s)
        return len(waits) > 3

    notice._mark()
    notice._watch(SimpleNamespace(wait=wait, is_set=lambda: len(waits) > 3))
    assert len(sent) == notices
