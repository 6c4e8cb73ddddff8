"""Plans count the rack of a stopped broker, and risk no rack where the cluster does not report it."""

import random

import pytest
from support.fakes.move_snapshots import gated

from logctl.admin.changes.registry import find
from logctl.admin.changes.snapshot import Partition, Snapshot, Topic
from logctl.admin.moves.balance.layout import BalanceGoal, PlacedPartition
from logctl.admin.moves.balance.planner import balance
from logctl.admin.moves.facts import DISKS
from logctl.admin.moves.goals import MoveGoal
from logctl.admin.moves.journalled import targets_of_plan
from logctl.admin.moves.reassign import Reassign
from logctl.client.connection.client import parse_addresses
from logctl.client.routing import ClusterBroker

pytestmark = pytest.mark.slow

[WHERE] = parse_addresses("far:9092")
RUNNING = {1: "a", 2: "b", 3: "c", 8: "a"}
REPORTED_OR_NOT = pytest.mark.parametrize("fenced_racks", [{7: "a"}, {}], ids=["reported", "not reported"])


def after_broker_7_died(fenced_racks):
    """Brokers 1 and 7 share the replicas of rack a, which broker 8 has just joined."""
    assignment = [(1, 2, 3), (2, 3, 7), (3, 1, 2), (7, 2, 3)] * 6
    in_sync = [tuple(broker for broker in replicas if broker != 7) for replicas in assignment]
    partitions = tuple(Partition(at, isr[0], 0, assignment[at], isr, ()) for at, isr in enumerate(in_sync))
    brokers = {node: ClusterBroker(node, WHERE, rack) for node, rack in RUNNING.items()}
    facts = {"fenced_racks": fenced_racks, "sizes": {("t", at): 100 for at in range(len(partitions))}}
    return Snapshot("cluster", brokers, {"t": Topic("t", bytes(16), False, partitions)}, states={DISKS: facts})


@REPORTED_OR_NOT
@pytest.mark.parametrize(
    ("command", "arguments"),
    [
        ("reassign execute", {"balance": "replicas"}),
        ("reassign execute", {"balance": "bytes"}),
        ("node fill", {"node": 8}),
    ],
)
def test_a_new_broker_takes_replicas_only_from_its_rack(command, arguments, fenced_racks):
    operation = find(*command.split()).operation({**arguments, "throttle": "none", "allow": ["broker-down"]})
    seen = after_broker_7_died(fenced_racks)
    plan = gated(operation.plan(seen), seen)
    copying = [target for target in targets_of_plan(plan) if {*target.replicas} != {*target.origin}]
    assert [({*target.origin}, {*target.replicas}) for target in copying] == [({1, 2, 3}, {8, 2, 3})] * 6
    [warning] = (entry.message for entry in plan.consequences)
    is_target = any(7 in target.replicas for target in targets_of_plan(plan))
    assert ("assignment are down: 7" if is_target else "outside this reassignment are down: 7 (t:1, t:3, ") in warning
    assert ("target" in warning) == is_target


@REPORTED_OR_NOT
def test_the_report_has_the_rack_of_the_stopped_broker_and_expects_no_more_than_racks_allow(fenced_racks):
    report = Reassign(MoveGoal("replicas", leaders=True)).scheduled(after_broker_7_died(fenced_racks))[1]
    assert {row["id"]: row["rack"] for row in report["brokers"]} == RUNNING | {7: fenced_racks.get(7)}
    assert [risk for risk in report["risks"] if "throttle" not in risk] == []
    assert (report["worst_topic_after"] or {"replica_gap": 0})["replica_gap"] == 0


GOALS = [
    {"by": "replicas"},
    {"by": "bytes"},
    {"by": "replicas", "fill": 1},
    {"drain": frozenset({1})},
    {"drain": frozenset({1, 2}), "by": "bytes"},
    {"repair_racks": True},
]


@pytest.mark.parametrize("is_reported", [True, False])
@pytest.mark.parametrize("goal", GOALS, ids=str)
def test_no_partition_loses_a_rack_wherever_the_stopped_broker_is(goal, is_reported):
    moved = 0
    for seed in range(24):
        chance = random.Random(seed)
        running = dict(enumerate("abcabc" if seed % 2 else "abcdabcd", 1))
        racks = running | {9: chance.choice("abc")}
        partitions = [
            PlacedPartition((f"t{at % 2}", at), tuple(chance.sample(sorted(racks), 3)), chance.randrange(1, 100))
            for at in range(chance.choice((2, 44)))
        ]
        found = balance(partitions, BalanceGoal(running, fenced_racks={9: racks[9]} if is_reported else {}, **goal))
        moved += len(found.moved)
        for partition in partitions:
            after = found.moved.get(partition.place, partition.replicas)
            assert len({*map(racks.get, after)}) >= len({*map(racks.get, partition.replicas)}), (seed, partition, after)
    assert moved


def test_racks_are_repaired_around_a_stopped_broker():
    goal = BalanceGoal(RUNNING, repair_racks=True, fenced_racks={7: "a"})
    assert balance([PlacedPartition(("t", 0), (2, 1, 7), 10)], goal).moved == {("t", 0): (2, 3, 7)}


def test_a_further_replica_avoids_the_rack_of_a_stopped_broker():
    goal = BalanceGoal(RUNNING, fenced_racks={7: "a"})
    assert balance([PlacedPartition(("t", 0), (2, 7), 10, factor=3)], goal).moved == {("t", 0): (2, 7, 3)}
