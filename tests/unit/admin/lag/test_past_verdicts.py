"""What a newly started command says of simulated applications, and what a watcher learns of their habits."""

from __future__ import annotations

import math
import re
from itertools import count

import pytest
from support.ordinary_site.simulated.application import JAVA, LIBRDKAFKA, TOPIC, wall_ms
from support.ordinary_site.simulated.habit_stories import HABITUAL, UNUSUAL
from support.ordinary_site.simulated.stories import HEALTHY, SICK, steady
from support.ordinary_site.simulated.watcher import Watcher

from logctl.admin.timeline.group_log import LoggedCommit

pytestmark = pytest.mark.slow

NEED_SAMPLES = {"open_transaction", "share_group_gives_up"}
"""These have a transaction that the simulation does not describe, or no commits."""
SICK_AT_ONCE = [story for story in (*SICK, *UNUSUAL) if story.play.__name__ not in NEED_SAMPLES]


def alarm_in(statement):
    verdict = statement and statement.judged.verdict
    if verdict and (statement.warnings or (verdict.word not in ("ok", None) and verdict.is_confirmed)):
        return f"{verdict.word}: {verdict.reason}"
    return None


def false_alarm_of_a_new_command(play, seed):
    watcher = Watcher(play, seed)
    watcher.play(600 if play in HABITUAL else 150)
    for _ in range(8):
        if alarm := alarm_in(watcher.single_run()):
            return f"at {watcher.app.now_s} s: {alarm}"
        watcher.play(watcher.app.chance.randint(20, 100))
    return None


def false_alarm_of_a_watcher(play, seed):
    """The watcher begins after the first cycle, in which a habit looks like a fault and opens a problem."""
    watcher = Watcher(play, seed)
    watcher.play(400)
    watcher.sample_s += 400
    for statement in watcher.statements(1700):
        if watcher.app.now_s > 1200 and (alarm := alarm_in(statement)):
            return f"at {watcher.app.now_s} s: {alarm}"
    return None


def fault_missed_by_a_new_command(story, seed):
    watcher = Watcher(story.play, seed)
    while watcher.fault_s is None:
        watcher.play(1)
    watcher.play(watcher.app.chance.randint(420, 600))
    statement = watcher.single_run()
    verdict = statement.judged.verdict
    if not statement.judged.found.partitions:
        return None  # the coordinator lists nothing of a group without commits while no member has an assignment
    if statement.offers_skip and not story.may_skip:
        return "a skip is offered"
    return (
        None if statement.faults and verdict.word in (*story.words, "stalled") else f"{verdict.word}: {verdict.reason}"
    )


@pytest.mark.parametrize("play", [*HEALTHY, *HABITUAL])
def test_a_new_command_warns_of_no_healthy_application(play):
    assert false_alarm_of_a_new_command(play, 0) is None


@pytest.mark.parametrize("play", HABITUAL)
def test_a_watcher_learns_a_habit(play):
    assert false_alarm_of_a_watcher(play, 0) is None


@pytest.mark.parametrize("story", SICK_AT_ONCE, ids=lambda story: story.play.__name__)
def test_a_new_command_names_a_sick_application(story):
    assert [fault_missed_by_a_new_command(story, seed) for seed in range(3)] == [None] * 3


@pytest.mark.parametrize("error_s", [-300, 20, 150, 600])
def test_a_wrong_clock_raises_no_alarm(error_s):
    for seed in range(5):
        watcher = Watcher(steady, seed)
        watcher.play(700)
        assert alarm_in(watcher.single_run(error_s)) is None


def test_a_partition_that_a_job_has_left_out_from_its_start_is_named_within_the_patience():
    def leaves_out_a_partition(app):
        app.joins, app.habits, app.interval_s, app.committed, app.paused = False, LIBRDKAFKA, 5, {}, {0}
        yield from steady(app, 1)

    watcher = Watcher(leaves_out_a_partition, 0)
    watcher.play(100)
    assert watcher.single_run().warnings == ["Group app does not read 1 partition"]


def test_the_pauses_of_endless_rebalances_are_not_taken_for_a_habit():
    def commits_between_rebalances(app):
        app.interval_s, app.capacity = 1, 10_000
        app.start()
        while True:
            app.rebalance(45)
            yield 48

    watcher = Watcher(commits_between_rebalances, 0)
    watcher.play(10 * 48 + 35)
    assert watcher.single_run().warnings == ["Group app keeps rebalancing"]


@pytest.mark.parametrize(("rebalances", "severity"), [(False, "warning"), (True, "info")])
def test_a_stall_outlasts_the_start_of_an_added_partition(rebalances, severity):
    def stalls_and_grows(app):
        app.habits, app.interval_s, app.rate = LIBRDKAFKA, 2, 5
        app.start(1)
        yield 20
        app.is_frozen = True
        yield 120
        added = len(app.arrivals)
        app.arrivals.append([])
        app.committed[added] = app.shares[added] = 0
        app.commit_log[TOPIC, added] = [LoggedCommit(wall_ms(app.now_s), 0)]
        if rebalances:
            app.rebalance(1)

    watcher = Watcher(stalls_and_grows, 0)
    watcher.play(140)
    for _ in range(4):
        watcher.play(18)
        assert [cause["severity"] for cause in watcher.single_run().causes] == [severity]


def test_a_late_group_without_a_verdict_is_listed_with_its_facts():
    def slow_with_old_events(app):
        app.habits, app.interval_s, app.event_age_s, app.capacity = LIBRDKAFKA, 5, 7200, app.rate / 2
        yield from steady(app, 1)

    watcher = Watcher(slow_with_old_events, 0)
    watcher.play(602)
    [cause] = watcher.single_run().causes
    assert re.fullmatch(r"2 h 6 min behind, last commit [1-5]\.0 s ago", cause["detail"])
    assert "logctl group lag --fail-on warning app" in cause["hint"]


@pytest.mark.parametrize("seed", range(3))
def test_a_command_at_the_end_of_an_outage_waits_for_the_next_commit(seed):
    def coordinator_returns(app):
        app.interval_s = 5
        yield from steady(app)
        app.is_coordinator_down = True

    watcher = Watcher(coordinator_returns, seed)
    watcher.play(500)
    watcher.app.is_coordinator_down = False
    assert alarm_in(watcher.single_run()) is None


@pytest.mark.parametrize("interval_s", [5, 30, 60])
def test_members_that_rejoin_after_an_outage_are_not_blamed(interval_s):
    def rejoins(app):
        app.interval_s = interval_s
        app.start()
        yield 295
        app.is_frozen = True
        yield 180
        app.is_frozen, app.rebalancing_until_s = False, math.inf
        yield 45
        app.rebalance(0)

    watcher = Watcher(rejoins, 0)
    assert not any(map(alarm_in, watcher.statements(295)))
    watcher.play(181)  # the watcher does not reach the cluster
    for statement in watcher.statements(620):
        assert (alarm_in(statement), alarm_in(watcher.single_run())) == (None, None)


@pytest.mark.parametrize(("every_s", "outage_s"), [(10, 50), (20, 67), (30, 80)])
def test_a_watcher_that_misses_few_samples_does_not_count_the_outage_as_a_rebalance(every_s, outage_s):
    def rejoins(app):
        app.habits, app.interval_s = LIBRDKAFKA, 1
        app.start()
        yield 305
        app.is_frozen = True
        yield outage_s
        app.is_frozen, app.rebalancing_until_s = False, math.inf
        yield 45
        app.rebalance(0)

    watcher = Watcher(rejoins, 0)
    for at_s in range(every_s, 600, every_s):
        watcher.play(every_s)
        if not 305 < at_s <= 305 + outage_s:
            assert [one.warnings for one in watcher._sampled(watcher.monitor, watcher.probes)] == [[]], at_s


def test_a_stop_is_dated_by_the_last_commit():
    def stops(app):
        app.interval_s = 5
        app.start()
        yield 100
        app.start(0)

    watcher = Watcher(stops, 0)
    watcher.play(1150)
    assert watcher.single_run().causes[0]["since_ms"] == pytest.approx(wall_ms(100), abs=10_000)


@pytest.mark.parametrize("every_s", [5, 15])
def test_endless_rebalances_are_not_ok_just_after_a_commit(every_s):
    def commits_between_rebalances(app):
        app.interval_s, app.capacity, app.rate = 2, 10_000, 5
        app.start()
        while True:
            app.rebalance(44)
            yield 49

    watcher = Watcher(commits_between_rebalances, 0)
    watcher.every_s = every_s
    for statement in watcher.statements(700):
        for said in (statement, watcher.single_run()) if watcher.app.now_s > 300 else ():
            assert said.judged.verdict.word != "ok" or (said is not statement and not said.judged.found.total)


def test_a_consumer_of_bursts_that_left_during_its_standstill_is_named():
    """Only one commit lies within the past that is read, so the commits alone show no rhythm."""

    def hangs_and_leaves(app):
        app.habits, app.interval_s, app.capacity, app.rate = LIBRDKAFKA, 5, 10_000, 0
        app.start(1)
        for burst in range(8):
            app.is_frozen = burst >= 3
            app.write(50)
            yield 100
            if burst == 4:
                app.start(0)
            yield 100

    watcher = Watcher(hangs_and_leaves, 0)
    watcher.play(1500)
    assert watcher.single_run().warnings == ["Group app has no members"]


@pytest.mark.parametrize("every_s", [15, 16, 17])
@pytest.mark.parametrize("calm_s", range(250, 266, 3))
def test_a_watcher_keeps_the_samples_that_show_endless_rebalances(every_s, calm_s):
    """Each commit between two rebalances reaches the end, as the commits of a calm group do."""

    def begins_to_rebalance(app):
        app.habits, app.interval_s, app.capacity, app.rate = LIBRDKAFKA, 1, 10_000, 2
        app.start(1)
        yield calm_s
        while True:
            app.rebalance(43)
            yield 48

    watcher = Watcher(begins_to_rebalance, 0)
    watcher.every_s = every_s
    words = [said.judged.verdict.word for said in watcher.statements(600) if watcher.app.now_s > calm_s + 120]
    assert set(words) == {"behind"}


def test_a_missed_commit_does_not_stall_the_partitions_that_wait_for_their_turn():
    def works_off_one_backlog_after_another(app):
        app.habits, app.interval_s, app.rate, app.capacity = LIBRDKAFKA, 5, 0, 1
        app.write(10_000, 3600)
        app.paused = set(app.committed) - {0}
        app.start(1)
        yield 300
        app.is_frozen = True

    watcher = Watcher(works_off_one_backlog_after_another, 0)
    watcher.play(320)
    assert alarm_in(watcher.single_run()) is None
    watcher.play(120)
    assert watcher.single_run().warnings == ["Group app is stalled"]


def test_endless_rebalances_are_named_again_after_an_outage():
    def commits_between_rebalances(app):
        app.habits, app.interval_s, app.capacity, app.rate = LIBRDKAFKA, 1, 10_000, 2
        app.start(1)
        while True:
            app.rebalance(43)
            yield 48

    watcher = Watcher(commits_between_rebalances, 0)
    watcher.every_s = 10
    assert [*watcher.statements(800)][-1].judged.verdict.word == "behind"
    watcher.monitor._model.evidence["app"].outage = "a disk is full"
    words = [said.judged.verdict.word for said in watcher.statements(1000)]
    assert ("ok" in words, set(words[10:])) == (False, {"behind"})


@pytest.mark.parametrize(("share", "backlog"), [(0.4, 0), (1.5, 3000)])
def test_a_job_whose_runs_leave_records_waiting_is_a_warning(share, backlog):
    def takes_a_limited_batch(app):
        app.habits, app.interval_s, app.rate = LIBRDKAFKA, 5, 1
        app.arrivals, app.committed, app.capacity = [[]], {0: 0}, share * 170 / 17
        app.write(backlog)
        while True:
            app.start(1)
            yield 20
            app.commit_all()
            app.start(0)
            yield 150

    watcher = Watcher(takes_a_limited_batch, 0)
    watcher.play(8 * 170 + 30)
    for _ in range(4):
        assert watcher.single_run().warnings
        watcher.play(35)


def test_a_long_constant_delay_is_always_listed_with_a_way_out():
    def delay_queue(app):
        app.delay_s, app.interval_s = 900, 30
        yield from steady(app)

    for seed in range(3):
        watcher = Watcher(delay_queue, seed)
        watcher.play(1300)
        for _ in range(6):
            watcher.play(47)
            [cause] = watcher.single_run().causes
            assert cause["severity"] == "info" or "group delay set" in cause["hint"]


def test_a_loop_over_the_same_records_is_named_in_each_of_its_phases():
    def restarts_from_a_checkpoint(app):
        app.habits, app.interval_s, app.rate = JAVA, 20, 1
        app.arrivals, app.committed, app.capacity = [[]], {0: 0}, 2
        app.start(1)
        yield 200
        while True:
            [consumer] = app.consumers
            consumer.positions[0], consumer.polled = 100, 0
            consumer.fetched.clear()
            app.commit_all()
            yield 110

    watcher = Watcher(restarts_from_a_checkpoint, 0)
    watcher.play(900)
    for _ in range(16):
        watcher.play(7)
        assert watcher.single_run().warnings == ["Group app keeps reading the same records"]


def a_dead_member_holds_a_partition(app, outage_s=0, loses_id=False):
    app.habits, app.interval_s, app.capacity, app.rate = LIBRDKAFKA, 1, 10_000, 2
    app.start(2)
    yield 100
    app.paused = {1}
    for number in count():
        app.rebalancing_until_s = math.inf
        if number == 5:
            app.is_coordinator_down = True
            yield outage_s
            app.is_coordinator_down = False
            app.consumers[0].name += "-again" * loses_id
        yield 38
        app.consumers[1].name += "-new"
        app.rebalance(0)
        yield 10


def test_no_skip_is_offered_in_the_pause_between_endless_rebalances():
    watcher = Watcher(a_dead_member_holds_a_partition, 0)
    watcher.play(100 + 4 * 48 + 43)
    said = watcher.single_run()
    assert (said.warnings, said.offers_skip) == (["Group app keeps rebalancing"], False)


@pytest.mark.parametrize(("outage_s", "loses_id"), [(60, True), (180, False)])
def test_no_skip_is_offered_for_endless_rebalances_after_an_outage(outage_s, loses_id):
    def with_an_outage(app):
        return a_dead_member_holds_a_partition(app, outage_s, loses_id)

    watcher = Watcher(with_an_outage, 0)
    watcher.every_s = 20
    said = [
        one
        for watched in watcher.statements(600 + outage_s)
        if watcher.app.now_s > 340 + outage_s
        for one in (watched, watcher.single_run())
    ]
    assert not any(one.offers_skip for one in said)
    assert [one.warnings for one in said[-2:]] == [["Group app keeps rebalancing"]] * 2
