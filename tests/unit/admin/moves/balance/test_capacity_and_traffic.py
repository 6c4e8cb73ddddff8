"""Shares follow capacity, leaders are weighted by traffic, and a missed goal is named with its obstacle."""

import random
from collections import Counter

import pytest
from support.skewed_layouts import after, fullness, held, layout, led, racks, with_noise

from logctl.admin.moves.balance.evenness import gaps_of
from logctl.admin.moves.balance.layout import BalanceGoal, PlacedPartition
from logctl.admin.moves.balance.planner import balance

pytestmark = pytest.mark.slow

TWO, THREE = dict.fromkeys((1, 2)), dict.fromkeys((1, 2, 3))
EVERYTHING = {"by": "bytes", "then_by": "rate", "leaders": True}
seeded = pytest.mark.parametrize("seed", range(4))


def topic(name, replicas, size=10, **more):
    return [PlacedPartition((name, number), ids, size, **more) for number, ids in enumerate(replicas)]


def uneven_topics(partitions, goal):
    topics = {}
    for partition in partitions:
        topics.setdefault(partition.place[0], []).append(partition.replicas)
    return [name for name, ids in topics.items() if not gaps_of(ids, goal.racks, {}, goal.capacities).is_even]


@seeded
@pytest.mark.parametrize("brokers", [racks(12), dict.fromkeys(range(12))], ids=["racks", "no racks"])
def test_unequal_disks_end_equally_full_with_even_topics(seed, brokers):
    partitions = layout(seed, 12, 100)
    capacities = {broker: held(partitions).total() * (1 if broker < 3 else 3) // 15 for broker in brokers}
    goal = BalanceGoal(brokers, capacities=capacities, **EVERYTHING)
    now = after(partitions, balance(partitions, goal))
    assert fullness(now, capacities) == pytest.approx([0.5] * 12, rel=0.0501)
    assert (uneven_topics(now, goal), balance(with_noise(now), goal).moved) == ([], {})


@seeded
def test_a_drain_does_not_fill_a_small_disk(seed):
    partitions = layout(seed, 30, 300, late=0.5)
    sizes = held(partitions)
    capacities = {broker: int(size / 0.6) for broker, size in sizes.items()}
    plan = balance(partitions, BalanceGoal(racks(30), drain=frozenset({0}), capacities=capacities))
    best = 0.6 + sizes[0] / sum(capacities[broker] for broker in range(3, 30, 3))
    assert max(fullness(after(partitions, plan), capacities)) <= best + 0.006


@pytest.mark.parametrize(
    ("partitions", "goal", "wanted"),
    [
        (topic("t", [(1,)] * 20), {"by": "replicas"}, [80, 80, 40]),
        (topic("t", [(1,)] * 20, bytes_per_s=1), {"by": "rate"}, [80, 80, 40]),
        (topic("t", [(1,), (2,)] * 10), {"by": "replicas", "fill": 3}, [80, 80, 40]),
        (topic("t", [(1,), (2,)] * 10, factor=2), {}, [160, 160, 80]),
        (topic("t", [(1, 2, 3), (2, 1, 3)] * 10, factor=2), {}, [160, 160, 80]),
        (topic("t", [(1, 2, 3)] * 10), {"by": "bytes"}, [100, 100, 100]),
    ],
)
@pytest.mark.parametrize("brokers", [THREE, {1: "a", 2: "b", 3: "c"}], ids=["no racks", "racks"])
def test_every_goal_follows_capacity(brokers, partitions, goal, wanted):
    plan = balance(partitions, BalanceGoal(brokers, capacities={1: 600, 2: 600, 3: 300}, **goal))
    assert ([held(after(partitions, plan))[broker] for broker in brokers], plan.missed) == (wanted, ())


def test_capacity_outranks_an_even_topic():
    partitions = topic("everywhere", [(1, 2, 3)] * 25) + topic("single", [(1,), (2,), (1,), (2,), (3,)] * 10)
    goal = BalanceGoal(THREE, "bytes", capacities={1: 800, 2: 800, 3: 400})
    plan = balance(partitions, goal)
    assert (plan.missed, balance(after(partitions, plan), goal).moved) == ((), {})
    assert "would fill a disk beyond its share" in plan.made_uneven["single"]


@pytest.mark.parametrize("capacities", [{broker: 1000 + broker for broker in range(9)}, {0: 10, 1: 1000}])
def test_nearly_equal_or_partly_unknown_capacities_change_no_plan(capacities):
    partitions, goal = layout(0, 9, 40, late=1), BalanceGoal(racks(9), "bytes")
    assert balance(partitions, goal._replace(capacities=capacities)).moved == balance(partitions, goal).moved


@seeded
def test_led_traffic_is_balanced_and_noise_starts_no_second_plan(seed):
    partitions, goal = layout(seed, 15, 150, late=seed / 3), BalanceGoal(racks(15), **EVERYTHING)
    now = after(partitions, balance(partitions, goal))
    assert max(led(now).values()) * 15 <= 1.051 * led(now).total()
    assert (uneven_topics(now, goal), balance(with_noise(now), goal).moved) == ([], {})


def test_leaders_of_one_topic_are_swapped_without_a_copy():
    partitions = topic("t", [(1, 2)] * 2, read_bytes_per_s=90) + topic("t", [(2, 1)] * 4, read_bytes_per_s=10)[2:]
    plan = balance(partitions, BalanceGoal(TWO, **EVERYTHING))
    assert (led(after(partitions, plan)), len(plan.moved), plan.copied_bytes) == ({1: 100, 2: 100}, 2, 0)


def test_a_new_broker_gets_small_partitions_so_that_it_can_lead_its_share():
    sizes = [10_000] * 6 + [1] * 54
    partitions = [PlacedPartition((f"t{at}", 0), (1, 2), size) for at, size in enumerate(sizes)]
    plan = balance(partitions, BalanceGoal(THREE, "bytes", leaders=True))
    assert Counter(one.replicas[0] for one in after(partitions, plan))[3] >= 19
    assert (plan.missed, plan.copied_bytes // 1000) == ((), 40)


@pytest.mark.parametrize(
    ("partitions", "goal", "measure", "obstacle"),
    [
        (topic("t", [(1,)]), {"by": "bytes"}, "bytes", "t:0 alone exceeds"),
        (topic("t", [(1,)] * 3), {"by": "bytes"}, "bytes", "too much load for the tolerance"),
        (topic("t", [(1,)] * 4, pinned=True), {"by": "bytes"}, "bytes", "pinned"),
        (topic("t", [(1,)] * 4, pinned=True), {"by": "replicas", "fill": 2}, "replicas", "pinned"),
        (topic("t", [(1,)] * 4), {"by": "bytes", "room_bytes": {2: 0}}, "bytes", "free disk space"),
        (topic("t", [(1,)] * 4), {"leaders": True}, "leaders", "--balance replicas"),
        (topic("t", [(1, 2)] * 4, lagging=(2,)), {"leaders": True}, "leaders", "out of sync"),
        (topic("t", [(1, 2)], bytes_per_s=50), EVERYTHING, "led traffic", "t:0 alone exceeds"),
    ],
)
def test_a_missed_goal_is_named_with_its_obstacle(partitions, goal, measure, obstacle):
    plan = balance(partitions, BalanceGoal(TWO, **goal))
    assert (plan.reached, [missed.measure for missed in plan.missed]) == (False, [measure])
    assert obstacle in plan.missed[0].obstacle


def on_four_disks(seed, smallest):
    chance, partitions = random.Random(seed), []
    for name, count in enumerate((12, 12, 12, 8, 6, 6, 4)):
        rate, replicas = chance.randint(200, 2000), [((name + at) % 4, (name + at + 1) % 4) for at in range(count)]
        partitions += topic(f"t{name}", replicas, rate * 2000, bytes_per_s=rate)
    capacities = {broker: size << 20 for broker, size in enumerate((smallest, 200, 200, 320))}
    goal = BalanceGoal(dict.fromkeys(capacities), capacities=capacities, **EVERYTHING)
    plan = balance(partitions, goal)
    return goal, plan, after(partitions, plan)


@seeded
def test_a_small_disk_leads_as_much_traffic_as_its_replicas_allow(seed):
    goal, _, now = on_four_disks(seed, 100)
    assert max(led(now).values()) * 4 <= 1.06 * led(now).total()
    assert balance(with_noise(now), goal).moved == {}


@seeded
def test_the_busiest_leader_is_compared_with_the_mean_and_the_small_disk_is_named(seed):
    goal, plan, now = on_four_disks(seed, 50)
    [missed] = [missed for missed in plan.missed if missed.measure == "led traffic"]
    assert (missed.load, missed.share) == (max(led(now).values()), led(now).total() // 4)
    assert missed.obstacle == "the disk of broker 0 holds too few replicas to lead an equal share"
    assert balance(with_noise(now), goal).moved == {}


def test_the_number_of_leaders_is_no_missed_goal_where_traffic_is_balanced():
    quiet = [PlacedPartition((f"t{at}", 0), (2, 1), 10, bytes_per_s=100) for at in range(5)]
    plan = balance(topic("busy", [(1, 2)], bytes_per_s=500) + quiet, BalanceGoal(TWO, **EVERYTHING))
    assert (plan.moved, plan.missed) == ({}, ())
