"""Applications that only their own past shows to be healthy or sick. The stories work like those of `stories.py`."""

from __future__ import annotations

from support.ordinary_site.simulated.application import LIBRDKAFKA
from support.ordinary_site.simulated.stories import FAULT, SickStory, batch_job, steady


def sink_with_a_slow_partition(app):
    app.habits, app.interval_s, app.commit_batch = LIBRDKAFKA, app.chance.choice([1, 5, 60]), 100
    app.rate, app.shares = app.chance.uniform(2, 10), {0: app.chance.choice([0.01, 0.05, 0.2])}
    yield from steady(app)


def delays_each_record(app):
    app.delay_s, app.interval_s = app.chance.choice([30, 60, 120, 300]), app.chance.choice([1, 5, 10])
    yield from steady(app)


def retry_topic(app):
    app.rate = 1 / app.chance.randint(20, 100)
    yield from delays_each_record(app)


def commits_every_few_minutes(app):
    app.interval_s, app.joins = app.chance.randint(120, 240), app.chance.random() < 0.7
    yield from steady(app, 1)


def commits_one_too_low(app):
    app.habits, app.commit_error, app.rate = LIBRDKAFKA, -1, 1 / app.chance.randint(5, 100)
    yield from steady(app)


def undeclared_job(app):
    pause_s, runs = app.chance.randint(100, 200), batch_job(app)
    app.capacity = app.rate * 30
    for span_s in runs:
        app.is_batch_job = False
        yield span_s if app.consumers else pause_s


def works_in_windows(app):
    pause_s, app.interval_s, app.capacity = app.chance.randint(100, 180), 5, app.rate * 20
    app.start()
    while True:
        app.paused = set(app.committed)
        yield pause_s
        app.paused = set()
        yield 30


HABITUAL = [
    sink_with_a_slow_partition,
    delays_each_record,
    retry_topic,
    commits_every_few_minutes,
    commits_one_too_low,
    undeclared_job,
    works_in_windows,
]


def job_misses_a_partition(app):
    app.joins = False
    yield from steady(app, 1)
    app.arrivals.append([])
    yield FAULT


def never_works_off_a_pause(app):
    app.habits, app.interval_s, app.record_bytes = LIBRDKAFKA, 5, 100_000
    yield from steady(app)
    app.delay_s = app.chance.randint(100, 200)
    yield FAULT


def delayed_consumer_hangs(app):
    yield from delays_each_record(app)
    yield 300
    app.is_frozen = True
    yield FAULT


def sink_stops_in_a_busy_partition(app):
    yield from sink_with_a_slow_partition(app)
    app.paused = {1}
    yield FAULT


def job_misses_its_runs(app):
    for span_s in undeclared_job(app):
        if app.now_s > 500 and not app.consumers:
            break
        yield span_s
    yield FAULT


def very_slow_consumer(app):
    app.habits = LIBRDKAFKA
    yield from steady(app)
    app.capacity = app.rate / 20
    yield FAULT


def dead_instance_of_a_job(app):
    app.joins = False
    yield from steady(app, 2)
    app.consumers.pop()
    yield FAULT


def drops_its_topic(app):
    yield from steady(app)
    app.rebalance(3)
    app.subscribed = ("other",)
    for consumer in app.consumers:
        consumer.positions = {}
    yield FAULT


UNUSUAL = [
    SickStory(drops_its_topic, ("unsubscribed",), (), False),
    SickStory(job_misses_a_partition, ("stalled",), (), False),
    SickStory(never_works_off_a_pause, ("behind", "falling-behind"), (), False),
    SickStory(delayed_consumer_hangs, ("stalled",), (), False),
    SickStory(sink_stops_in_a_busy_partition, ("stalled",), (), True),
    SickStory(job_misses_its_runs, ("stopped",), (), False),
    SickStory(very_slow_consumer, ("falling-behind", "stalled"), (), False),
    SickStory(dead_instance_of_a_job, ("stalled",), (), False),
]
