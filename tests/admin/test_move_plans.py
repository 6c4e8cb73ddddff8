"""Moving partitions to named brokers, and cancelling that: which steps are planned."""

from __future__ import annotations

from typing import Any

import pytest

from logctl.admin.changes.registry import find
from logctl.admin.changes.snapshot import Partition, Resource, Snapshot, Topic
from logctl.admin.cluster.client import parse_addresses
from logctl.admin.cluster.routing import ClusterBroker
from logctl.admin.moves.cancel import CancelMoves
from logctl.admin.moves.move_partitions import MovePartitions, read_targets
from logctl.admin.moves.owned_throttles import THROTTLES, MoveLimits
from logctl.admin.moves.reassignments import MOVES
from logctl.errors import OperationFailed, UsageError

[WHERE] = parse_addresses("far:9092")
MOVING = {"a:1": {"adding": [3], "removing": [2]}}


def snapshot(moving: dict[str, Any] | None = None) -> Snapshot:
    replicas = [(1, 2), (2, 1, 3) if moving else (2, 1)]
    partitions = tuple(Partition(number, ids[0], 0, ids, ids, ()) for number, ids in enumerate(replicas))
    brokers = {node: ClusterBroker(node, WHERE, None) for node in (1, 2, 3)}
    states = {MOVES: moving or {}, THROTTLES: {"rates": {}}}
    return Snapshot("cluster", brokers, {"a": Topic("a", bytes(16), False, partitions)}, states=states)


def test_each_broker_leads_as_many_of_the_partitions() -> None:
    [step] = MovePartitions({"a": None}, (3, 1)).plan(snapshot()).steps
    assert step.arguments == {"partitions": [["a", 0, [3, 1]], ["a", 1, [1, 3]]]}
    assert step.undo is not None
    assert step.undo.arguments == {"partitions": [["a", 0, [1, 2]], ["a", 1, [2, 1]]]}


def test_a_throttle_is_set_before_the_first_lot_and_removed_after_the_last() -> None:
    plan = MovePartitions({"a": None}, (3, 1), pace=MoveLimits(50 << 20, 1)).plan(snapshot())
    assert [step.action for step in plan.steps] == [
        "throttles.set", "replicas.move", "replicas.move", "throttles.restore",
    ]  # fmt: skip


def test_a_partition_that_is_there_already_is_not_moved() -> None:
    plan = MovePartitions({"a": (0,)}, (1, 2)).plan(snapshot())
    assert (plan.steps, plan.notes) == ((), ("a:0: the replicas are on these brokers already",))


@pytest.mark.parametrize(
    ("places", "brokers", "message"),
    [
        ({"b": None}, (1,), "topic b does not exist"),
        ({"b": (0,)}, (1,), "topic b does not exist"),
        ({"a": (2,)}, (1,), "topic a has no partition 2"),
        ({"a": (0,)}, (1, 9), "no broker 9 is running"),
    ],
)
def test_what_does_not_exist_is_refused(places: Any, brokers: tuple[int, ...], message: str) -> None:
    with pytest.raises(OperationFailed, match=message):
        MovePartitions(places, brokers).plan(snapshot())


def test_a_file_of_kafka_reassign_partitions_is_read() -> None:
    text = '{"version": 1, "partitions": [{"topic": "a", "partition": 0, "replicas": [3, 2], "log_dirs": ["any"]}]}'
    plan = MovePartitions({}, listed=read_targets(text, "moves.json")).plan(snapshot())
    assert plan.steps[0].arguments == {"partitions": [["a", 0, [3, 2]]]}
    with pytest.raises(UsageError, match=r"moves.json, partitions\[0\]: `replicas` is missing"):
        read_targets('{"partitions": [{"topic": "a", "partition": 0}]}', "moves.json")


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({"partitions": ["a:0"]}, "say to which brokers"),
        ({"to": "1"}, "no partition was named"),
        ({"partitions": ["a:0"], "to": "1;2"}, "'1;2' does not name brokers"),
        ({"partitions": ["a:0"], "to": "1,1"}, "a broker is named twice: 1,1"),
    ],
)
def test_arguments_that_make_no_move_are_refused(arguments: dict[str, Any], message: str) -> None:
    with pytest.raises(UsageError, match=message):
        find("partition", "move").operation(arguments).check()


def test_only_what_moves_is_cancelled() -> None:
    plan = CancelMoves({"a": None}).plan(snapshot(MOVING))
    [change], [step] = plan.changes, plan.steps
    assert (change.resource, change.after) == (Resource("move", "a:1"), None)
    assert step.arguments == {"partitions": [["a", 1]]}
    assert step.undo is not None
    assert step.undo.arguments == {"partitions": [["a", 1, [1, 3]]]}
    assert CancelMoves({"a": (0,)}).plan(snapshot(MOVING)).steps == ()
    assert CancelMoves().plan(snapshot()).notes == ("none of them is being moved",)
