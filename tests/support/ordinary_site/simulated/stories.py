"""What healthy and sick applications do. A story is a generator that yields the seconds until its next event.

A sick story runs until its fault begins, yields FAULT, and goes on if the fault has further events.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

from support.ordinary_site.simulated.application import LIBRDKAFKA

from logctl.client.admin.group_kinds import SHARE

FAULT = "fault"
HEALTHY, SICK = [], []


class SickStory(NamedTuple):
    """`words`: the right verdicts. `titles`: how the title of the right cause may end; none if the cause is not a
    group's. `may_skip`: a skip of the next record may be offered in the first minutes."""

    play: Callable
    words: tuple
    titles: tuple
    may_skip: bool


def healthy(play):
    HEALTHY.append(play)
    return play


def sick(words, *titles, may_skip=False):
    def register(play):
        SICK.append(SickStory(play, tuple(words.split()), titles, may_skip))
        return play

    return register


@healthy
def steady(app, members=None):
    app.start(members)
    yield app.chance.randint(200, 260)


@healthy
def commits_once_a_minute(app):
    app.interval_s = 60
    yield from steady(app)


@healthy
def takes_20_s_for_a_record(app):
    app.rate, app.capacity = 0, 1 / 20 / len(app.arrivals)
    app.start(1)
    while True:
        app.chance.choice(app.arrivals).append(app.now_s)
        yield app.chance.randint(21, 60)


@healthy
def replays_a_backlog(app):
    app.write(int(app.capacity * app.chance.uniform(100, 150)), app.chance.choice([60, 3600, app.retention_s - 3600]))
    yield from steady(app)


@healthy
def replays_in_a_new_group(app):
    app.committed = {}
    yield from replays_a_backlog(app)


@healthy
def commits_without_joining(app):
    app.joins, app.interval_s = False, app.chance.choice([5, 10, 30, 60])
    yield from steady(app, 1)


@healthy
def batch_job(app):
    app.is_batch_job = True
    while True:
        app.start(1)
        yield 5
        while app.consumers[0].fetched:
            yield 1
        app.commit_all()
        app.start(0)
        yield app.chance.randint(20, 240)


@healthy
def rolling_deployment(app):
    yield from steady(app, app.chance.randint(2, 6))
    for consumer in list(app.consumers):
        for change in (app.consumers.remove, app.consumers.append):
            app.commit_all()
            change(consumer)
            consumer.name += "-new"
            app.rebalance(app.chance.randint(1, 5))
            yield app.chance.randint(6, 30)


@healthy
def restarts_its_only_member(app):
    yield from steady(app, 1)
    app.commit_all()
    app.start(0)
    yield app.chance.randint(5, 60)
    app.start(1)


@healthy
def more_members_than_partitions(app):
    yield from steady(app, len(app.arrivals) + 2)


@healthy
def new_group_on_a_quiet_topic(app):
    app.write(1000, 3600)
    app.rate, app.committed, app.begins_at_end = 0, {}, True
    yield from steady(app)


@healthy
def exactly_once(app):
    app.has_markers, app.interval_s = True, 1
    yield from steady(app)
    app.rate = 0


@healthy
def compacted_topic(app):
    app.stride = app.chance.choice([10, 1000])
    yield from app.chance.choice([steady, replays_a_backlog])(app)


@healthy
def bursts(app):
    quiet_rate = app.chance.choice([0, app.rate / 10])
    app.start()
    while True:
        burst_s, work_s = app.chance.randint(1, 30), app.chance.randint(5, 120)
        app.rate = app.capacity * work_s / burst_s
        yield burst_s
        app.rate = quiet_rate
        yield work_s + app.chance.randint(10, 120)


@healthy
def last_months_events(app):
    app.event_age_s = 30 * 86_400
    yield from app.chance.choice([steady, bursts])(app)


@healthy
def share_group(app):
    app.kind, app.habits, app.interval_s = SHARE, LIBRDKAFKA, 1
    app.record_bytes = 10_000  # a member acquires few records at a time
    yield from app.chance.choice([steady, bursts])(app)


@healthy
def more_partitions(app):
    yield from steady(app)
    app.arrivals += [[], []]
    yield app.chance.randint(1, 300)
    app.commit_all()
    app.rebalance(3)


@healthy
def quota_that_is_not_reached(app):
    app.quota = 50 << 20
    yield from app.chance.choice([steady, bursts])(app)


@healthy
def cluster_outage(app):
    yield from steady(app)
    name, value = app.chance.choice([("leaderless", {0}), ("is_disk_full", True), ("is_coordinator_down", True)])
    usual = getattr(app, name)
    setattr(app, name, value)
    yield app.chance.randint(30, 200)
    setattr(app, name, usual)


def _new_group(app):
    app.committed, app.habits = {}, LIBRDKAFKA
    yield 200
    app.start()


def _crash_loop(app):
    up_s, down_s = app.chance.randint(5, 45), app.chance.randint(0, 20)
    yield FAULT
    while True:
        app.start(1)
        yield up_s
        app.commit_all()
        app.start(0)
        yield down_s


_CRASHING = "is stalled and keeps restarting", "is stalled", "keeps rebalancing", "has no members"
"""Samples that are far apart see a crash loop only while it runs, joins or is down."""


@sick("stalled", "is stalled", may_skip=True)
def poison_in_one_partition(app):
    yield from steady(app)
    app.paused = {0}
    yield FAULT


@sick("stalled", "is stalled")
def poison_in_all_partitions(app):
    yield from steady(app)
    app.paused = set(app.committed)
    yield FAULT


@sick("stalled", "is stalled before its first commit")
def first_record_is_poison_in_one_partition(app):
    app.paused = {0}
    rate, app.rate = app.rate, 0
    yield from _new_group(app)
    app.rate = rate
    yield FAULT


@sick("stalled", "is stalled before its first commit")
def first_record_is_poison_in_all_partitions(app):
    app.is_frozen = True
    yield from _new_group(app)
    yield FAULT


@sick("stalled stopped", *_CRASHING, may_skip=True)
def crash_loop_in_one_partition(app):
    yield from steady(app, 1)
    app.paused = {0}
    yield from _crash_loop(app)


@sick("stalled stopped", *_CRASHING, may_skip=True)
def crash_loop_in_all_partitions(app):
    yield from steady(app, 1)
    app.is_frozen = True
    yield from _crash_loop(app)


@sick("stalled", "is stalled before its first commit", "keeps rebalancing")
def crash_loop_before_the_first_commit(app):
    app.is_frozen = True
    yield from _new_group(app)
    yield from _crash_loop(app)


@sick("falling-behind", "is falling behind")
def steadily_slower(app):
    app.quota = app.chance.choice([None, 50 << 20])
    yield from steady(app)
    app.capacity = app.rate * app.chance.uniform(0.2, 0.8)
    yield FAULT


@sick("falling-behind behind stalled", "is held back by a quota")
def held_back_by_a_quota(app):
    yield from steady(app)
    app.quota = app.rate * len(app.arrivals) * app.record_bytes * app.chance.uniform(0.1, 0.7)
    yield FAULT


@sick("stopped ok", "may lose unread records")
def about_to_expire(app):
    app.is_batch_job = app.chance.random() < 0.5
    yield 200
    app.event_age_s = app.retention_s - 3600
    yield FAULT


@sick("ok behind", "may lose unread records")
def catches_up_too_late(app):
    yield 200
    app.arrivals, app.committed = [[]], {0: 0}
    app.write(int(app.capacity * 900), app.retention_s - 400)
    app.start()
    yield FAULT


@sick("expired stopped", "has lost unread records")
def expired(app):
    app.is_batch_job = app.chance.random() < 0.5
    yield 200
    app.retention_s, app.deletes = 100, True
    yield FAULT


@sick("stopped", "has no members")
def all_members_dead(app):
    yield from steady(app)
    app.is_frozen = True
    yield FAULT
    yield 45
    app.start(0)


@sick("stopped", "has no members")
def job_stopped_committing(app):
    yield from commits_without_joining(app)
    app.is_frozen = True
    yield FAULT


@sick("stalled", "keeps rebalancing")
def rebalances_for_ever(app):
    yield from steady(app)
    app.is_frozen = True
    yield FAULT
    while True:
        app.rebalance(span_s := app.chance.randint(10, 300))
        yield span_s + 1


@sick("stalled", "is stalled")
def heartbeats_without_polls(app):
    yield from steady(app)
    app.is_frozen = True
    yield FAULT


@sick("blocked")
def open_transaction(app):
    yield from steady(app)
    app.stable = list(map(len, app.arrivals))
    yield FAULT


@sick("ok", "has given up records")
def share_group_gives_up(app):
    app.kind, app.interval_s = SHARE, 1
    yield from steady(app)
    app.gave_up_s = app.now_s
    yield FAULT
