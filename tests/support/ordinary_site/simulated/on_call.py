"""Applications of a team on call, and the messages that a watch sends about them. See `stories.py`."""

from __future__ import annotations

import json
from functools import partial
from unittest.mock import patch

from support.fakes.cluster_views import SOUND
from support.ordinary_site.simulated.application import GROUP, LIBRDKAFKA, TOPIC, wall_ms
from support.ordinary_site.simulated.stories import FAULT
from support.ordinary_site.simulated.watcher import Store, Watcher

from logctl.admin.health.causes.backlogs import backlogs_of
from logctl.admin.health.causes.evidence import Evidence
from logctl.admin.health.notifications import endings
from logctl.admin.health.notifications.problems import Problem, WatchRound, WatchState, advance, after_restart
from logctl.admin.timeline.group_log import GroupLog, LoggedCommit

ROUND_S = 30


class Pager:
    """Takes the statements of a watcher. `messages`: (second, transition, title)."""

    def __init__(self):
        self.state, self.messages = WatchState([], []), []

    def add(self, at_s, statement, interval_s=ROUND_S, log=None):
        evidence = Evidence(SOUND, [], wall_ms(at_s), backlogs=backlogs_of([statement.judged]))
        reset = frozenset([GROUP] if statement.judged.was_reset else [])
        evidence = evidence._replace(
            checked_groups={GROUP}, reset_groups=reset, described_groups=[statement.judged.found]
        )
        evidence = evidence._replace(growing_groups=frozenset([GROUP] if statement.judged.is_growing else []))
        with patch.object(endings, "recent_logs", lambda *_: {GROUP: log} if log else {}):
            evidence = endings.with_earlier_resets(None, evidence, self.state.problems, None)
        judge = partial(endings.has_recovered, evidence, (), ())
        state = advance(self.state, WatchRound(evidence.now_ms, interval_s * 1000, statement.causes, judge))
        self.messages += [(at_s, event.transition, event.cause["title"]) for event in state.outbox]
        self.state = state._replace(outbox=[])

    def restart(self):
        stored = json.loads(json.dumps([problem._asdict() for problem in self.state.problems]))
        self.state = after_restart(WatchState([Problem(**fields) for fields in stored], []))


def on_call(play, seed, until_s=1500, restart_s=None):
    """Yield the watcher, its statement and its pager after each round."""
    watcher, pager = Watcher(play, seed), Pager()
    watcher.every_s, watcher.probes = ROUND_S, watcher.probes._replace(may_read_commits=True)
    for statement in watcher.statements(until_s):
        app = watcher.app
        pager.add(app.now_s, statement, log=GroupLog(app.commit_log, app.changes, [(0, wall_ms(app.now_s))]))
        yield watcher, statement, pager
        if restart_s and watcher.app.now_s >= restart_s:
            restart_s, watcher.monitor = None, Store(watcher.monitor).resumed(lambda: watcher.app.now_s)
            watcher.monitor.is_watcher = True
            pager.restart()


def _begin(app, partitions, rate, interval_s=5):
    app.habits, app.interval_s, app.rate, app.capacity = LIBRDKAFKA, interval_s, rate, 200
    app.arrivals, app.committed = [[] for _ in range(partitions)], {}
    app.write(1)
    app.start(1)


def _reset(app, position):
    """Do what `group reset --remove-members` does to partition 0."""
    app.start(0)
    yield 1
    app.committed[0] = position
    app.commit_log[TOPIC, 0].append(LoggedCommit(wall_ms(app.now_s), position))
    yield 3
    app.start(1)


def file_sink(app, interval_s=300):
    _begin(app, 2, 0.5, 17)
    app.interval_s = interval_s
    yield 1


def checkpointing_job(app):
    app.joins = False
    yield from file_sink(app, 180)


def timer_job(app, period_s=300, run_s=15):
    _begin(app, 2, 0.3)
    while True:
        yield run_s
        app.commit_all()
        app.start(0)
        yield period_s - run_s
        app.start(1)


def short_timer_job(app):
    yield from timer_job(app, 150, 7)


def retry_consumer(app):
    _begin(app, 1, 0.2)
    app.delay_s = 180
    yield 1


def backfills(app):
    _begin(app, 1, 1)
    app.arrivals, app.capacity = [[]], 7
    app.write(6000, 3600)
    yield 1


def skips_do_not_help(app, partitions=3, rate=1.0):
    _begin(app, partitions, rate)
    yield 200
    app.paused = {0}
    yield FAULT
    for _ in range(4):
        yield 280
        yield from _reset(app, min(app.committed[0] + 1, len(app.arrivals[0])))


def skips_do_not_help_on_a_quiet_topic(app):
    yield from skips_do_not_help(app, 1, 1 / 40)


def paused_with_rare_records(app):
    _begin(app, 1, 0)
    yield 120
    app.paused = {0}
    yield FAULT
    for _ in range(3):
        app.write(1)
        yield 240
    yield from _reset(app, len(app.arrivals[0]))
    while True:
        yield 300
        app.write(1)


def slow_near_its_retention(app):
    _begin(app, 1, 2)
    app.capacity, app.retention_s = 0.2, 300
    yield FAULT


def slow_after_a_reset_to_the_end(app):
    _begin(app, 1, 2)
    app.capacity = 1.5
    yield FAULT
    yield 600
    yield from _reset(app, len(app.arrivals[0]))


def crashes_between_samples(app):
    _begin(app, 1, 0.3)
    yield 120
    app.paused = {0}
    yield FAULT
    while True:
        app.start(0)
        yield 26
        app.start(1)
        yield 4


def dies_with_old_event_times(app):
    _begin(app, 2, 1, app.chance.choice([5, 30, 60]))
    app.event_age_s = 6 * 3600
    yield 300
    app.start(0)
    yield FAULT


def skip_helps(app):
    _begin(app, 3, 1)
    yield 200
    app.paused = {0}
    yield FAULT
    yield 300
    yield from _reset(app, app.committed[0] + 1)
    app.paused = set()


def returns_after_ten_minutes(app):
    _begin(app, 2, 0.3)
    yield 180
    app.start(0)
    yield FAULT
    yield 600
    app.start(1)


def dies_again(app, run_s=None, first_run_s=300):
    _begin(app, 2, 1)
    yield first_run_s
    app.start(0)
    yield FAULT
    yield 330
    app.start(1)
    yield run_s or app.chance.randint(25, 40)
    app.start(0)


def dies_and_is_reset(app):
    _begin(app, 1, 2)
    yield 180
    app.commit_all()
    app.start(0)
    yield FAULT
    for pause_s in (app.chance.randint(200, 400), 900, app.chance.randint(400, 600), app.chance.randint(95, 120)):
        yield pause_s
        app.committed[0] = len(app.arrivals[0])
        app.commit_log[TOPIC, 0].append(LoggedCommit(wall_ms(app.now_s), app.committed[0]))


def dies_again_after_a_while(app):
    yield from dies_again(app, 100)


def old_service_dies_again(app):
    yield from dies_again(app, 30, 1500)


def runs_once(app, run_s=105):
    app.rate = 1
    app.consumers, app.committed = [], {}
    yield 400
    app.habits, app.interval_s, app.capacity = LIBRDKAFKA, 5, 200
    app.start(1)
    yield run_s
    app.start(0)
    yield FAULT


def runs_twice(app):
    yield from runs_once(app)
    yield 190
    app.start(1)
    yield 30
    app.start(0)


def _slow(app):
    _begin(app, 1, 2)
    app.capacity = 1
    yield FAULT
    yield 480


def lag_stays_level(app):
    yield from _slow(app)
    app.capacity = 2


def remedy_helps_for_a_minute(app):
    yield from _slow(app)
    app.capacity = 200
    yield 60
    app.capacity = 1.6


def skips_to_the_end_by_itself(app):
    yield from _slow(app)
    app.capacity = 1.5
    while True:
        app.committed[0] = len(app.arrivals[0])
        app.rebalance(0)
        yield 300


def producer_goes_quiet(app):
    yield from _slow(app)
    app.rate, app.paused = 0, {0}


def delayed_consumer_recovers(app):
    yield from retry_consumer(app)
    app.rate = 1
    yield 1300
    app.paused = {0}
    yield FAULT
    yield 270
    app.paused = set()


def timer_job_recovers(app):
    for span_s in timer_job(app, 120, 7):
        yield span_s
        if 1300 < app.now_s < 1420 and not app.consumers:
            yield FAULT
            yield 360


YOUNG = [file_sink, checkpointing_job, timer_job, short_timer_job, retry_consumer]
NEVER_CURED = [
    skips_do_not_help,
    skips_do_not_help_on_a_quiet_topic,
    paused_with_rare_records,
    slow_near_its_retention,
    slow_after_a_reset_to_the_end,
    crashes_between_samples,
    dies_with_old_event_times,
    dies_again,
    dies_again_after_a_while,
    runs_once,
    runs_twice,
    lag_stays_level,
    remedy_helps_for_a_minute,
    skips_to_the_end_by_itself,
    producer_goes_quiet,
]
CURED = [skip_helps, returns_after_ten_minutes]
CURED_WITH_HABIT = [delayed_consumer_recovers, timer_job_recovers]
