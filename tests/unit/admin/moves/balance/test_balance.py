"""The planner: properties over random clusters, the optimum of small ones, and a case for each goal."""

import random
from collections import Counter
from itertools import combinations, product

import pytest
from hypothesis import assume, given
from hypothesis import strategies as st

from logctl.admin.moves.balance.layout import BalanceGoal, PlacedPartition, added
from logctl.admin.moves.balance.planner import balance
from logctl.admin.moves.balance.shares import share_of
from logctl.admin.moves.balance.waves import ReplicaMove, duration_s, stages, waves
from logctl.common.errors import Declined


def placed(*replicas, size=10, **more):
    return [PlacedPartition(("t", number), ids, size, **more) for number, ids in enumerate(replicas)]


def brokers(racks):
    """'ab-' -> brokers 1, 2 and 3, the last without a rack."""
    return {number: None if rack == "-" else rack for number, rack in enumerate(racks, 1)}


def after(partitions, found):
    return [one._replace(replicas=found.moved.get(one.place, one.replicas)) for one in partitions]


def held_bytes(partitions):
    return sum((Counter(dict.fromkeys(one.replicas, one.size_bytes)) for one in partitions), Counter())


@st.composite
def clusters(draw):
    """Broker 1 may be drained, broker 2 excluded."""
    racks = brokers(draw(st.text(draw(st.sampled_from(["-", "ab", "abc", "ab-"])), min_size=5, max_size=10)))
    drain, excluded = draw(st.frozensets(st.just(1))), draw(st.frozensets(st.just(2)))
    chance, partitions = random.Random(draw(st.integers())), []
    used = list(racks)[: chance.randint(3, len(racks))]
    topics = chance.choice([1, 4, 40])
    for number in range(chance.choice([0, 2, 4, 70, 150])):
        replicas = tuple(chance.sample(used, chance.randint(1, 3)))
        pinned = drain.isdisjoint(replicas) and chance.random() < 0.1
        size, rate = int(chance.lognormvariate(4, 2)), chance.randint(0, 50)
        partitions.append(PlacedPartition((f"t{chance.randrange(topics)}", number), replicas, size, pinned, rate))
    by, tolerance = draw(st.sampled_from(["bytes", "replicas", "rate", None])), draw(st.integers(0, 20))
    goal = BalanceGoal(racks, by, tolerance, drain, {}, excluded, draw(st.booleans()), draw(st.booleans()))
    return partitions, goal._replace(then_by="rate" if by == "bytes" and draw(st.booleans()) else None)


@pytest.mark.slow
@given(clusters())
def test_a_plan_keeps_its_constraints_and_leaves_nothing_to_do(cluster):
    partitions, goal = cluster

    def racks_of(replicas):
        return len({goal.racks[broker] or broker for broker in replicas if broker not in goal.drain})

    found = balance(partitions, goal)
    for before, now in zip(partitions, after(partitions, found), strict=True):
        assert len(set(now.replicas)) == len(now.replicas) == len(before.replicas)
        assert now == before or not before.pinned
        assert racks_of(now.replicas) >= racks_of(before.replicas)
        assert goal.drain.isdisjoint(now.replicas)
        assert goal.excluded & set(now.replicas) == goal.excluded & set(before.replicas)
        if before.replicas[0] in goal.excluded:
            assert now.replicas[0] == before.replicas[0]
    assert found.least_bytes <= found.copied_bytes
    assert balance(reversed(partitions), goal._replace(racks=dict(reversed(goal.racks.items())))) == found
    assert balance(after(partitions, found), goal).moved == {}


@pytest.mark.slow
@given(clusters(), st.integers(0, 20_000), st.integers(1, 4), st.none() | st.integers(1, 9))
def test_no_wave_exceeds_a_disk_or_a_limit(cluster, room, per_broker, at_once):
    partitions, goal = cluster
    free = dict.fromkeys(goal.racks, room)
    moved = balance(partitions, goal._replace(room_bytes=dict(free))).moved
    moves = [
        ReplicaMove(place, ids, moved[place], ids[0], size) for place, ids, size, *_ in partitions if place in moved
    ]
    staged, without_room = stages(moves, free)
    every = [wave for stage in staged for wave in waves(stage, per_broker, at_once)]
    assert sorted([*without_room, *(move for wave in every for move in wave)]) == sorted(moves)
    for wave in every:
        busy = Counter(broker for move in wave if move.adding for broker in (move.leader, *move.adding))
        assert max(busy.values(), default=0) <= per_broker
        assert at_once is None or len(wave) <= at_once
        for broker in free:
            free[broker] -= sum(move.size_bytes for move in wave if broker in move.adding)
            assert free[broker] >= 0
            free[broker] += sum(move.size_bytes for move in wave if broker in move.removing)


@pytest.mark.slow
@given(st.lists(st.tuples(st.permutations([1, 2, 3]), st.integers(1, 2), st.integers(1, 40)), min_size=3, max_size=6))
def test_a_small_cluster_gets_the_exhaustive_optimum(drawn):
    partitions = [PlacedPartition((f"t{at}", 0), tuple(ids[:rf]), size) for at, (ids, rf, size) in enumerate(drawn)]
    share, costs = share_of(held_bytes(partitions).total(), 3, 15), []
    distance = max(share.missed_by(held_bytes(partitions)[broker]) for broker in (1, 2, 3))
    assume(not 0 < distance <= 0.02 * share.target)  # within the noise, which starts no plan
    for layout in product(*(combinations([1, 2, 3], len(one.replicas)) for one in partitions)):
        pairs = list(zip(partitions, layout, strict=True))
        if not any(share.missed_by(sum(one.size_bytes for one, ids in pairs if broker in ids)) for broker in (1, 2, 3)):
            costs.append(sum(one.size_bytes * len(added(one.replicas, ids)) for one, ids in pairs))
    found = balance(partitions, BalanceGoal(brokers("---"), "bytes", 15))
    assert (found.copied_bytes if found.reached else None) == min(costs, default=None)


def test_new_brokers_of_a_larger_cluster_are_filled_at_the_lower_bound_without_a_leader_change():
    chance = random.Random(1)
    sizes = (int(chance.lognormvariate(18, 1.5)) for _ in range(3000))
    partitions = [
        PlacedPartition((f"t{at}", 0), tuple(chance.sample(range(1, 11), 3)), size) for at, size in enumerate(sizes)
    ]
    found = balance(partitions, BalanceGoal(brokers("-" * 12), "bytes"))
    assert found.reached
    assert found.copied_bytes <= found.least_bytes * 1.01
    assert [one.replicas[0] for one in after(partitions, found)] == [one.replicas[0] for one in partitions]


def test_racks_of_different_sizes_are_balanced_each_in_itself():
    partitions = placed(*[(1, 3)] * 60)
    found = balance(partitions, BalanceGoal(brokers("aabbb"), "bytes", 0))
    assert (found.reached, held_bytes(after(partitions, found))) == (True, {1: 300, 2: 300, 3: 200, 4: 200, 5: 200})


def test_empty_partitions_are_not_moved_for_the_sake_of_bytes():
    partitions = [PlacedPartition((f"t{number}", 0), (1,), size) for number, size in enumerate([0, 0, 9])]
    assert balance(partitions, BalanceGoal(brokers("---"), "bytes")).moved == {}


@pytest.mark.parametrize("by", ["replicas", "rate"])
def test_of_partitions_with_equal_load_the_smallest_move(by):
    partitions = [PlacedPartition(("t", number), (1,), 1 << number, bytes_per_s=5) for number in range(4)]
    assert balance(partitions, BalanceGoal(brokers("--"), by, 0))[:4] == ({("t", 0): (2,), ("t", 1): (2,)}, 3, 3, True)


@pytest.mark.parametrize(
    ("partitions", "racks", "goal", "wanted"),
    [
        (placed((9, 1), (4, 9)), "----", {"replace": {9: 4}}, [(1, 4), (4, 2)]),
        (placed((1, 2), (1, 3)), "aab", {"repair_racks": True}, [(3, 2), (1, 3)]),
        (placed((1, 2, 3), factor=2), "aab", {}, [(1, 3)]),
        (placed((1, 2, 3), factor=2, lagging=(1,)), "---", {}, [(2, 3)]),
        (placed((1,), factor=2), "aab", {}, [(1, 3)]),
        (placed((1,), (1,)), "---", {"drain": frozenset({1}), "room_bytes": {2: 9}}, [(3,), (3,)]),
        (placed((1,), (1,), size=0), "---", {"drain": frozenset({1})}, [(2,), (3,)]),
        (placed((1,), (1, 2), (2, 3)), "---", {"leaders": True}, [(1,), (2, 1), (3, 2)]),
    ],
)
def test_a_goal(partitions, racks, goal, wanted):
    found = balance(partitions, BalanceGoal(brokers(racks), **goal))
    assert [one.replicas for one in after(partitions, found)] == wanted


def test_a_pinned_topic_on_a_drained_broker_is_refused():
    with pytest.raises(Declined, match="topic t is pinned"):
        balance(placed((1,), pinned=True), BalanceGoal(brokers("--"), drain=frozenset({1})))


def test_a_move_waits_for_the_room_that_another_frees():
    arrives, leaves = ReplicaMove(("t", 0), (1,), (2,), 1, 10), ReplicaMove(("t", 1), (2,), (3,), 2, 8)
    assert stages([arrives, leaves], {2: 5}) == ([[leaves], [arrives]], [])


def test_writes_take_their_part_of_a_leaders_throttle_once_for_each_follower():
    wave = [ReplicaMove(("t", 0), (1, 2), (1, 3), 1, size_bytes=600, bytes_per_s=20)]
    assert (duration_s(wave, 100), duration_s(wave, 40)) == (10, float("inf"))
