"""Moves and disks on simulated time: no warning about ordinary work, and each fault named within two minutes."""

from random import Random

import pytest
from support.fakes.cluster_views import GIB, KIB, MIB, NOW_MS, SOUND, directory, topic

from logctl.admin.health.causes.diagnosis import causes_of
from logctl.admin.health.causes.evidence import Evidence, RetentionRules
from logctl.admin.health.causes.growth import GrowthMeter
from logctl.admin.health.monitor import HealthMonitor
from logctl.admin.moves.throttles import RATES, REPLICAS, Throttles
from logctl.admin.nodes.cluster_view import _unchanged_moves, _with_throttle_owner
from logctl.client.routing import PartitionReassignment

pytestmark = pytest.mark.slow

SEEDS = range(20)
PLACE = "orders", 0


def warnings(random, view_at):
    """Sample five minutes at uneven intervals, and return the warnings by time."""
    monitor, meter, by_time = HealthMonitor(), GrowthMeter(), {}
    at_s, interval_s = 0.0, random.choice([2, 5, 5, 15])
    while at_s < 300:
        view, findings = monitor.report(view_at(at_s)._replace(taken_s=at_s))
        meter.add(at_s, view.log_dirs, frozenset((2, *place) for place in view.moves))
        evidence = Evidence(view, findings, NOW_MS, growth=meter.growth, retention={"orders": RetentionRules()})
        reported = (cause for cause in causes_of(evidence) if cause["severity"] != "info")
        by_time[at_s] = "\n".join(f"{cause['title']}: {cause['detail']}" for cause in reported)
        at_s += interval_s * random.uniform(1, 1.2)
    return by_time


def move(random, written_share, burst_s=0):
    """A throttle lets a burst pass in each of its windows. At its rate, the target would be full within an hour."""
    rate, window_s, burst_at_s = random.randint(1, 50) * MIB, random.uniform(1, 12), random.uniform(0, 200)
    moving = SOUND._replace(
        topics=topic("orders", 1, (1,), (2, 1)),
        moves={PLACE: PartitionReassignment((2,), (1,), (2, 1))},
        throttles=Throttles({"orders": REPLICAS}, {}, dict.fromkeys(RATES, rate)),
    )

    def view_at(at_s):
        size = int(rate * (400 + written_share * at_s + burst_s * (at_s > burst_at_s)))
        copied = int(rate * (at_s - at_s % window_s))
        source = directory(1, {PLACE: size}, 9000 * GIB - size, 9000 * GIB)
        target = directory(2, {PLACE: copied}, 3000 * rate - copied, 4000 * rate)
        return moving._replace(log_dirs={1: source, 2: target})

    return view_at


def disk(logs_at, others_at=lambda at_s: 0):
    def view_at(at_s):
        size = int(40 * KIB * at_s + logs_at(at_s))
        return SOUND._replace(log_dirs={1: directory(1, {PLACE: size}, 50 * GIB - size - int(others_at(at_s)))})

    return view_at


def burst(random):
    begin_s, span_s, rate = random.uniform(0, 200), random.uniform(1, 30), random.randint(1, 200) * MIB
    return disk(lambda at_s: rate * min(span_s, max(0, at_s - begin_s)))


def other_program(random):
    rate = random.randint(15, 90) * MIB
    return disk(lambda at_s: 0, lambda at_s: rate * at_s)


def filling(random):
    rate, batch_s = random.randint(20, 150) * MIB, random.uniform(0.1, 2)
    return disk(lambda at_s: rate * (at_s - at_s % batch_s))


HEALTHY = {
    "a move": lambda random: move(random, random.uniform(0, 0.7)),
    "a move and a burst": lambda random: move(random, random.uniform(0, 0.2), random.randint(1, 200)),
    "a burst": burst,
    "another program": other_program,
}
FAULTS = {
    "records are written faster than they are copied": lambda random: move(random, random.uniform(1.5, 4)),
    "topic orders grows by": filling,
}


@pytest.mark.parametrize("story", HEALTHY)
def test_ordinary_work_gives_no_warning(story):
    for seed in SEEDS:
        random = Random(seed)
        assert set(warnings(random, HEALTHY[story](random)).values()) == {""}, seed


@pytest.mark.parametrize("reason", FAULTS)
def test_a_fault_is_named_within_two_minutes_and_stays_named(reason):
    for seed in SEEDS:
        random = Random(seed)
        by_time = warnings(random, FAULTS[reason](random))
        assert all(reason in text for at_s, text in by_time.items() if at_s >= 100), seed


@pytest.mark.parametrize("other_rate", [KIB, 9 * MIB])
def test_only_the_starved_one_of_two_moves_is_stuck(other_rate):
    monitor, other = HealthMonitor(["stuck-moves"]), ("other", 0)
    moving = SOUND._replace(
        topics=topic("orders", 1, (1,), (2, 1)) | topic("other", 2, (2,), (1, 2)),
        moves={PLACE: PartitionReassignment((2,), (1,), (2, 1)), other: PartitionReassignment((1,), (2,), (1, 2))},
    )
    for at_s in range(0, 100, 10):
        sizes = {1: {PLACE: GIB + at_s * MIB, other: at_s * other_rate}, 2: {PLACE: at_s * KIB, other: GIB}}
        log_dirs = {broker: directory(broker, held, 50 * GIB) for broker, held in sizes.items()}
        report = monitor.report(moving._replace(log_dirs=log_dirs, taken_s=at_s))
    assert [finding.subject for finding in report.findings] == ["partition orders-0"]


def test_a_move_that_cannot_be_listed_is_kept_until_its_partition_changes():
    earlier = move(Random(0), 0)(0)
    assert _unchanged_moves(earlier, SOUND._replace(topics=earlier.topics)) == earlier.moves
    assert _unchanged_moves(earlier, SOUND._replace(topics=topic("orders", 2, (2,), (2,)))) == {}


def test_a_new_throttle_may_belong_to_a_move_that_is_about_to_start():
    throttled = SOUND._replace(throttles=move(Random(0), 0)(0).throttles)
    assert _with_throttle_owner(None, throttled, SOUND, None).is_between_waves
