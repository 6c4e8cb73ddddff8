"""Faults that no longer grow: a backlog that stays level, and a dead consumer of a topic that has gone quiet."""

from __future__ import annotations

from functools import partial, update_wrapper

import pytest
from support.ordinary_site.simulated.application import LIBRDKAFKA
from support.ordinary_site.simulated.habit_stories import sink_with_a_slow_partition
from support.ordinary_site.simulated.on_call import on_call
from support.ordinary_site.simulated.watcher import Watcher

NO_MEMBERS = ["Group app has no members"]


def prepare(app, rate=1):
    app.habits, app.interval_s, app.rate, app.capacity = LIBRDKAFKA, 5, rate, 20
    app.arrivals, app.committed = [[]], {}


def command_at(at_s, play, **options):
    watcher = Watcher(update_wrapper(partial(play, **options), play), 0)
    watcher.play(at_s)
    return watcher.single_run()


def stays_level(app, capacity=0.4, slow_s=200):
    prepare(app, 4)
    app.start(1)
    yield 1500
    app.capacity = capacity
    yield slow_s
    app.capacity = app.rate


@pytest.mark.parametrize("after_s", [600, 1000])
def test_a_delay_is_not_usual_while_the_log_shows_that_the_group_kept_up(after_s):
    assert command_at(1500 + after_s, stays_level).warnings == ["Group app stays behind"]


def test_a_delay_that_fills_the_whole_past_is_usual_and_ends_no_problem():
    assert command_at(3000, stays_level).judged.verdict.progress == "delayed"
    *_, (_, statement, pager) = on_call(stays_level, 0, 3100)
    assert statement.warnings == ["Group app stays behind"]
    assert [kind for _, kind, _ in pager.messages if kind != "worsened"] == ["began"]


def test_a_sink_that_reads_its_busy_partitions_sooner_keeps_its_habit():
    watcher = Watcher(sink_with_a_slow_partition, 7)
    watcher.play(1162)
    assert watcher.single_run().judged.verdict.word == "ok"


def dies(app, run_s=1500, written_s=30):
    prepare(app)
    app.start(1)
    yield run_s
    app.commit_all()
    app.start(0)
    yield written_s
    app.rate = 0


@pytest.mark.parametrize("after_s", [300, 700, 1050])
@pytest.mark.parametrize(("run_s", "written_s"), [(1500, 30), (1500, 320), (180, 320), (25, 30)])
def test_a_dead_consumer_of_a_quiet_topic_is_a_warning(run_s, written_s, after_s):
    assert command_at(run_s + after_s, dies, run_s=run_s, written_s=written_s).faults == NO_MEMBERS


def test_a_group_that_left_before_the_past_is_a_note():
    [note] = command_at(3000, dies).causes
    assert (note["kind"], note["severity"]) == ("group-stopped", "info")


def test_a_group_that_left_after_the_last_record_is_a_note():
    def is_shut_down(app):
        prepare(app)
        app.start(1)
        yield 1500
        app.paused = {0}
        yield 10
        app.rate = 0
        yield 10
        app.commit_all()
        app.start(0)

    assert [cause["severity"] for cause in command_at(2000, is_shut_down).causes] == ["info"]


@pytest.mark.parametrize(("period_s", "records"), [(3600, 100), (3600, 6000), (400, 100)])
def test_a_job_on_a_quiet_topic_gets_no_warning(period_s, records):
    def job(app):
        prepare(app, 0)
        while True:
            app.write(records)
            yield period_s
            app.start(1)
            while app.committed.get(0, 0) < len(app.arrivals[0]):
                yield 1
            app.start(0)
            yield 20

    watcher = Watcher(job, 0)
    watcher.play(7200)
    for _ in range(60):
        watcher.play(29)
        assert watcher.single_run().warnings == [], watcher.app.now_s


def test_a_slow_consumers_lag_says_how_many_partitions_it_covers():
    def falls_behind(app):
        prepare(app, 4)
        app.arrivals, app.capacity = [[], []], 1
        app.start(1)
        yield 600

    assert " records in 2 partitions grows" in command_at(500, falls_behind).judged.verdict.reason
