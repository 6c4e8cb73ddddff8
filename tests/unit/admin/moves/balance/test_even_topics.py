"""Plans keep the replicas and leaders of each topic even, or give the reason."""

import random
from collections import Counter

import pytest

from logctl.admin.moves.balance.evenness import gaps_of
from logctl.admin.moves.balance.layout import BalanceGoal, PlacedPartition
from logctl.admin.moves.balance.planner import balance


def topic(name, *replicas, size=10, **more):
    return [PlacedPartition((name, number), ids, size, **more) for number, ids in enumerate(replicas)]


def striped(name, count, brokers, factor, size=10, start=0):
    """As a controller places a new topic."""
    ids = [tuple((start + number + at) % brokers + 1 for at in range(factor)) for number in range(count)]
    return topic(name, *ids, size=size)


def after(partitions, found):
    return [one._replace(replicas=found.moved.get(one.place, one.replicas)) for one in partitions]


def counts(partitions, name, brokers):
    """Replicas and leaders of the topic on each broker."""
    assignments = [one.replicas for one in partitions if one.place[0] == name]
    replicas, leaders = Counter(broker for ids in assignments for broker in ids), Counter(ids[0] for ids in assignments)
    return [replicas[broker] for broker in brokers], [leaders[broker] for broker in brokers]


def is_even(partitions, name, brokers):
    return all(max(numbers) - min(numbers) <= 1 for numbers in counts(partitions, name, brokers))


@pytest.mark.parametrize(
    "goal", [{"by": "replicas", "leaders": True}, {"by": "bytes", "leaders": True}, {"by": "replicas", "fill": 4}]
)
def test_a_new_broker_gets_half_of_each_topic_in_its_rack_and_a_quarter_of_the_leaders(goal):
    sizes = {"a": 8 << 20, "b": 1 << 20, "c": 1 << 19, "d": 1 << 10}
    partitions = [one for name, size in sizes.items() for one in striped(name, 12, 3, 3, size)]
    partitions += striped("__consumer_offsets", 50, 3, 3, size=0)
    now = after(partitions, balance(partitions, BalanceGoal({1: "a", 2: "b", 3: "c", 4: "a"}, **goal)))
    assert [counts(now, name, (1, 2, 3, 4)) for name in sizes] == [([6, 12, 12, 6], [3, 3, 3, 3])] * 4
    assert counts(now, "__consumer_offsets", (1, 4))[0] == [25, 25]


def even_cluster(chance, brokers):
    """Topics with one replica in each of several full turns over the brokers, and topics that are smaller."""
    partitions = []
    for number in range(8):
        count, size = chance.choice([1, brokers, 2 * brokers, 5 * brokers]), chance.lognormvariate(10, 2)
        placed = striped(f"t{number}", count, brokers, chance.randint(1, 3), start=chance.randrange(brokers))
        partitions += [
            one._replace(size_bytes=int(size * chance.uniform(0.2, 2)), bytes_per_s=chance.randint(0, 99))
            for one in placed
        ]
    return partitions


@pytest.mark.slow
@pytest.mark.parametrize(
    "kind", ["bytes", "replicas", "rate", "both", "leaders", "drain", "replace", "factor", "grow", "fill"]
)
def test_even_topics_stay_even_and_a_second_plan_finds_nothing(kind):
    for seed in range(25):
        chance = random.Random(seed)
        size = chance.randint(9, 12)
        partitions, racks = even_cluster(chance, size), dict.fromkeys(range(1, size + 1))
        with_new = racks | {99: None}
        goal = {
            "leaders": BalanceGoal(racks, leaders=True),
            "drain": BalanceGoal(racks, drain=frozenset(chance.sample(list(racks), chance.randint(1, 4)))),
            "replace": BalanceGoal(with_new, replace={2: 99}),
            "factor": BalanceGoal(racks),
            "grow": BalanceGoal(with_new, "bytes", leaders=True),
            "both": BalanceGoal(with_new, "bytes", leaders=True, then_by="rate"),
            "fill": BalanceGoal(with_new, "replicas", fill=99),
        }.get(kind) or BalanceGoal(racks, kind)
        if kind == "factor":
            partitions = [one._replace(factor=1 + (seed + int(one.place[0][1])) % 4) for one in partitions]
        found = balance(partitions, goal)
        now, brokers = after(partitions, found), goal.racks.keys() - goal.leaving
        uneven = [name for name in {one.place[0] for one in now} if not is_even(now, name, brokers)]
        assert (seed, uneven, found.made_uneven, balance(now, goal).moved) == (seed, [], {}, {})


def test_a_drain_moves_a_further_replica_only_to_keep_a_topic_even():
    even, uneven = topic("even", *[(1, 2), (2, 1), (3, 4), (4, 3)] * 3), topic("uneven", *[(1, 2)] * 6, (3, 4))
    found = balance(even + uneven, BalanceGoal(dict.fromkeys((1, 2, 3, 4)), drain=frozenset({4})))
    assert counts(after(even, found), "even", (1, 2, 3)) == ([8, 8, 8], [4, 4, 4])
    assert found.copied_bytes == (6 + 2 + 1) * 10


def test_bytes_are_balanced_by_a_swap_where_a_move_would_make_the_topic_uneven():
    partitions = topic("t", *[(1,)] * 30, size=30) + topic("t", *[(2,)] * 60, size=10)[30:]
    found = balance(partitions, BalanceGoal(dict.fromkeys((1, 2)), "bytes", 0))
    assert (found.reached, counts(after(partitions, found), "t", (1, 2))[0]) == (True, [30, 30])


def loads(partitions, field):
    brokers = sorted({broker for partition in partitions for broker in partition.replicas})
    return [sum(getattr(one, field) for one in partitions if broker in one.replicas) for broker in brokers]


@pytest.mark.parametrize("count", [4, 60], ids=["small enough for the search", "by transfers"])
def test_busy_partitions_are_exchanged_for_idle_ones_so_that_bytes_stay_balanced(count):
    busy = [PlacedPartition((f"busy{number}", 0), (1,), 100, bytes_per_s=10) for number in range(count)]
    idle = [PlacedPartition((f"idle{number}", 0), (2,), 100) for number in range(count)]
    goal = BalanceGoal(dict.fromkeys((1, 2)), "bytes", 0, then_by="rate")
    found = balance(busy + idle, goal)
    now = after(busy + idle, found)
    assert (loads(now, "size_bytes"), loads(now, "bytes_per_s")) == ([100 * count] * 2, [5 * count] * 2)
    assert (found.reached, found.copied_bytes, balance(now, goal).moved) == (True, 100 * count, {})


def test_bytes_come_first_where_write_rates_cannot_be_balanced_too():
    partitions = [*topic("a", (1,), bytes_per_s=5), *topic("b", (1,), bytes_per_s=5), *topic("idle", (2,), size=20)]
    found = balance(partitions, BalanceGoal(dict.fromkeys((1, 2)), "bytes", then_by="rate"))
    assert (found.moved, found.reached) == ({}, False)


def test_a_replica_reaches_another_rack_along_a_chain_of_brokers():
    partitions = topic("t", (1, 2), (1, 3), (1, 3), (4, 5), (4, 5), (4, 3))
    racks = {1: "a", 2: "b", 3: "b", 4: "c", 5: "d", 6: "b"}
    now = after(partitions, balance(partitions, BalanceGoal(racks, "replicas", 100)))
    assert counts(now, "t", racks)[0] == [2] * 6


@pytest.mark.parametrize(
    ("goal", "reason"),
    [
        ({"replace": {4: 1}}, "--replace puts all replicas of a broker on one other broker"),
        ({"drain": frozenset({4}), "room_bytes": {2: 0, 3: 0}}, "too little free disk space"),
    ],
)
def test_a_plan_that_makes_a_topic_uneven_gives_the_reason(goal, reason):
    found = balance(striped("t", 12, 4, 1), BalanceGoal(dict.fromkeys((1, 2, 3, 4)), **goal))
    assert reason in found.made_uneven["t"]


def test_a_single_replica_stays_on_the_leader_that_an_operator_chose():
    found = balance(topic("t", (2, 1), (2, 3), (3, 1), factor=1), BalanceGoal(dict.fromkeys((1, 2, 3))))
    assert list(found.moved.values()) == [(2,), (2,), (3,)]
    assert "keeps each partition only on its preferred leader" in found.made_uneven["t"]


def test_a_difference_that_racks_require_is_no_gap():
    racks = {1: "a", 2: "a", 3: "b"}
    assert gaps_of([(1, 3), (2, 3), (3, 1), (3, 2)] * 2, racks).replicas == 0
    assert gaps_of([(1, 3)] * 4, racks) == (4, 4)
