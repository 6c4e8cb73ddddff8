"""Another number of replicas: which brokers get or lose one."""

from __future__ import annotations

import pytest

from logctl.admin.changes.snapshot import Partition, Snapshot, Topic
from logctl.admin.moves.goals import MoveGoal
from logctl.admin.moves.reassign import Reassign
from logctl.admin.moves.reassignments import MOVES
from logctl.client.connection.client import parse_addresses
from logctl.client.routing import ClusterBroker
from logctl.common.errors import Declined, OperationFailed, UsageError

[WHERE] = parse_addresses("far:9092")


def topic(name: str, *replicas: tuple[int, ...], isr: tuple[int, ...] | None = None) -> Topic:
    partitions = (Partition(number, ids[0], 0, ids, isr or ids, ()) for number, ids in enumerate(replicas))
    return Topic(name, bytes(16), False, tuple(partitions))


def snapshot(*topics: Topic, racks: dict[int, str | None] | None = None) -> Snapshot:
    known = racks or dict.fromkeys((1, 2, 3, 4))
    brokers = {node: ClusterBroker(node, WHERE, rack) for node, rack in known.items()}
    return Snapshot("cluster", brokers, {one.name: one for one in topics}, states={MOVES: {}})


def moved(seen: Snapshot, factor: int) -> dict[int, list[int]]:
    [step] = Reassign(MoveGoal(factors={"a": factor})).plan(seen).steps
    return {number: replicas for _, number, replicas in step.arguments["partitions"]}


def test_a_replica_is_added_where_the_fewest_are() -> None:
    seen = snapshot(topic("a", (1, 2), (2, 1), (1, 2, 4)), topic("b", (4,), (4,), (3,)))
    assert moved(seen, 3) == {0: [1, 2, 3], 1: [2, 1, 3]}


def test_a_rack_without_a_replica_comes_first() -> None:
    racks: dict[int, str | None] = {1: "x", 2: "x", 3: "y"}
    assert moved(snapshot(topic("a", (1,)), topic("b", (3,), (3,)), racks=racks), 2) == {0: [1, 3]}


def test_the_replica_that_is_not_in_sync_goes_first_and_the_preferred_leader_stays() -> None:
    assert moved(snapshot(topic("a", (1, 2, 3))), 1) == {0: [1]}
    assert moved(snapshot(topic("a", (1, 2, 3), isr=(1, 3))), 2) == {0: [1, 3]}


def test_undo_restores_the_replicas() -> None:
    [step] = Reassign(MoveGoal(factors={"a": 3})).plan(snapshot(topic("a", (1, 2)))).steps
    assert step.undo is not None
    assert step.undo.arguments["partitions"] == [["a", 0, [1, 2]]]


def test_what_is_so_already_needs_no_step() -> None:
    plan = Reassign(MoveGoal(factors={"a": 2})).plan(snapshot(topic("a", (1, 2))))
    note = "no replica has to move in order to change the replication factor of topic a to 2"
    assert (plan.steps, plan.notes) == ((), (note,))


def test_what_cannot_be_is_refused() -> None:
    with pytest.raises(UsageError, match="cannot have 0 replicas"):
        Reassign(MoveGoal(factors={"a": 0})).check()
    with pytest.raises(Declined, match="5 replicas per partition: the number of running brokers is 4"):
        Reassign(MoveGoal(factors={"a": 5})).plan(snapshot(topic("a", (1,))))
    with pytest.raises(OperationFailed, match="topic a does not exist"):
        Reassign(MoveGoal(factors={"a": 2})).plan(snapshot(topic("b", (1,))))
