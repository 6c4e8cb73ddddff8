"""Balancing brokers: what moves, and what must hold whatever the cluster is like."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from logctl.admin.balance.planner import BalancedReplicas, BalanceGoal, PlacedPartition, balance
from logctl.admin.changes.snapshot import Partition, Snapshot, Topic
from logctl.admin.cluster.client import parse_addresses
from logctl.admin.cluster.routing import ClusterBroker
from logctl.admin.moves.goals import SIZES, BalancePartitions
from logctl.admin.moves.reassignments import MOVES
from logctl.errors import UsageError

[WHERE] = parse_addresses("far:9092")


@st.composite
def clusters(draw: st.DrawFn) -> tuple[list[PlacedPartition], BalanceGoal]:
    brokers = range(1, draw(st.integers(1, 7)) + 1)
    racks = {broker: draw(st.sampled_from([None, "a", "b", "c"])) for broker in brokers}
    partitions = []
    for number in range(draw(st.integers(0, 30))):
        replicas = draw(st.permutations(brokers))[: draw(st.integers(1, min(3, len(brokers))))]
        pinned = draw(st.integers(0, 9)) == 0
        partitions.append(PlacedPartition(("t", number), tuple(replicas), draw(st.integers(0, 1000)), pinned))
    return partitions, BalanceGoal(racks, draw(st.booleans()), draw(st.integers(0, 20)))


def after(partitions: list[PlacedPartition], found: BalancedReplicas) -> list[PlacedPartition]:
    return [one._replace(replicas=found.moved.get(one.place, one.replicas)) for one in partitions]


@given(clusters())
def test_replicas_stay_complete_in_their_racks_and_nothing_is_left_to_do(
    cluster: tuple[list[PlacedPartition], BalanceGoal],
) -> None:
    partitions, goal = cluster
    found = balance(partitions, goal)
    for before, now in zip(partitions, after(partitions, found), strict=True):
        assert len(set(now.replicas)) == len(before.replicas)
        assert now.replicas == before.replicas or not before.pinned
        assert racks_of(now, goal) >= racks_of(before, goal)
    assert found.copied_bytes >= sum(one.size_bytes for one in partitions if one.place in found.moved)
    assert max(found.after.values()) <= max(found.before.values())
    assert min(found.after.values()) >= min(found.before.values())
    assert balance(after(partitions, found), goal).moved == {}


def racks_of(partition: PlacedPartition, goal: BalanceGoal) -> int:
    """In how many places the partition is; a broker without a rack is one of its own."""
    return len({goal.racks[broker] or broker for broker in partition.replicas})


def test_an_empty_broker_gets_its_share_with_as_few_bytes_as_possible() -> None:
    partitions = [PlacedPartition(("t", number), (1 + number % 2,), 50) for number in range(6)]
    found = balance(partitions, BalanceGoal({1: None, 2: None, 3: None}, tolerance_percent=10))
    assert (found.before, found.after) == ({1: 150, 2: 150, 3: 0}, {1: 100, 2: 100, 3: 100})
    assert (found.copied_bytes, found.least_bytes) == (100, 90)


def test_empty_partitions_are_not_moved_for_the_sake_of_bytes() -> None:
    partitions = [PlacedPartition(("t", number), (1,), size) for number, size in enumerate([0, 0, 9])]
    assert balance(partitions, BalanceGoal({1: None, 2: None, 3: None})).moved == {}


def test_for_shares_of_replicas_the_smallest_ones_move() -> None:
    partitions = [PlacedPartition(("t", number), (1,), 1 << number) for number in range(4)]
    found = balance(partitions, BalanceGoal({1: None, 2: None}, by_size=False, tolerance_percent=0))
    assert found.moved == {("t", 0): (2,), ("t", 1): (2,)}
    assert found.copied_bytes == found.least_bytes == 3


def snapshot() -> Snapshot:
    brokers = {node: ClusterBroker(node, WHERE, None) for node in (1, 2)}
    topics = {name: Topic(name, bytes(16), False, (Partition(0, 1, 0, (1,), (1,), ()),)) for name in ("a", "b")}
    return Snapshot("cluster", brokers, topics, states={MOVES: {}, SIZES: {"a:0": 1 << 20, "b:0": 1 << 20}})


def test_the_plan_shows_what_is_copied_and_what_brokers_hold() -> None:
    plan = BalancePartitions().plan(snapshot())
    assert plan.steps[0].arguments == {"partitions": [["b", 0, [2]]]}
    assert plan.summary == (
        "1.0 MiB are copied for 1 partition; no plan can copy less than 972.8 KiB",
        "  broker 1: 2.0 MiB -> 1.0 MiB",
        "  broker 2: 0 B -> 1.0 MiB",
    )


def test_excluded_topics_stay() -> None:
    assert BalancePartitions(exclude=("b",)).plan(snapshot()).steps[0].arguments == {"partitions": [["a", 0, [2]]]}
    assert BalancePartitions(exclude=("?",)).plan(snapshot()).steps == ()


def test_a_tolerance_that_is_no_percentage_is_refused() -> None:
    with pytest.raises(UsageError, match="percentage from 0 to 100"):
        BalancePartitions(tolerance_percent=101).check()
