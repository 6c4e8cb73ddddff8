"""Plans of leader elections, from the present and the preferred leaders."""

from __future__ import annotations

import json
from typing import Any

import pytest
from support.fakes.assessed import judged, warnings_of

from logctl.admin.changes.operation import Risk
from logctl.admin.changes.snapshot import Partition, Snapshot, Topic
from logctl.admin.partitions.elections import Elect, ElectionType, read_places
from logctl.client.connection.client import parse_addresses
from logctl.client.routing import ClusterBroker
from logctl.common.errors import OperationFailed, UsageError

[WHERE] = parse_addresses("localhost:9092")


def partition(number: int, leader: int | None, replicas: tuple[int, ...], isr: tuple[int, ...]) -> Partition:
    return Partition(number, leader, 0, replicas, isr, ())


def snapshot(*partitions: Partition, alive: tuple[int, ...] = (1, 2, 3)) -> Snapshot:
    brokers = {node: ClusterBroker(node, WHERE, None) for node in alive}
    return Snapshot("cluster", brokers, {"a": Topic("a", bytes(16), False, partitions)}, {}, ("a",))


LED_BY_PREFERRED = partition(0, 1, (1, 2), (1, 2))
LED_BY_OTHER = partition(1, 1, (2, 1), (1, 2))
PREFERRED_OUT_OF_SYNC = partition(2, 1, (3, 1), (1,))
LEADERLESS = partition(3, None, (2, 3), (2,))


def test_the_preferred_replica_becomes_leader_where_it_is_not() -> None:
    plan = judged(Elect(ElectionType.PREFERRED, {"a": (0, 1)}), snapshot(LED_BY_PREFERRED, LED_BY_OTHER))
    assert [(str(one.resource), one.before, one.after) for one in plan.changes] == [
        ("partition a:1", {"leader": 1}, {"leader": 2})
    ]
    [step] = plan.steps
    assert (step.sentence, step.risk, step.undo) == (
        "make the preferred replica the leader of partition a:1",
        Risk.SAFE,
        None,
    )
    assert step.arguments == {"kind": "preferred", "partitions": [["a", 1]]}


def test_where_the_preferred_replica_leads_there_is_nothing_to_do() -> None:
    plan = Elect(ElectionType.PREFERRED, {"a": None}).plan(snapshot(LED_BY_PREFERRED))
    assert (plan.steps, plan.notes) == ((), ("partition a:0 is led by the preferred replica already",))


def test_of_the_whole_cluster_those_without_a_candidate_are_left_with_a_warning() -> None:
    plan = judged(Elect(ElectionType.PREFERRED), snapshot(LED_BY_OTHER, PREFERRED_OUT_OF_SYNC))
    assert warnings_of(plan) == ("partition a:2: the preferred leader, broker 3, is not in sync",)
    assert plan.steps[0].arguments["partitions"] == [["a", 1]]


def test_of_those_named_the_cluster_refuses_what_it_cannot_do() -> None:
    plan = Elect(ElectionType.PREFERRED, {"a": None}).plan(snapshot(LED_BY_OTHER, PREFERRED_OUT_OF_SYNC))
    assert plan.steps[0].arguments["partitions"] == [["a", 1], ["a", 2]]


@pytest.mark.parametrize("places", [None, {"a": None}])
def test_when_there_is_no_candidate_at_all_that_is_a_failure(places: Any) -> None:
    with pytest.raises(OperationFailed, match="broker 3, is offline"):
        Elect(ElectionType.PREFERRED, places).plan(snapshot(PREFERRED_OUT_OF_SYNC, alive=(1,)))


def test_an_unclean_election_warns_of_lost_records() -> None:
    plan = judged(Elect(ElectionType.UNCLEAN, {"a": None}), snapshot(LED_BY_PREFERRED, LEADERLESS, alive=(3,)))
    assert plan.risk is Risk.DESTRUCTIVE
    assert (
        plan.steps[0].sentence
        == "make a live replica the leader of partition a:3, losing the records that the new leader lacks"
    )
    assert "can be lost permanently" in warnings_of(plan)[0]
    assert (plan.changes[0].before, plan.changes[0].after) == ({"has_leader": False}, {"has_leader": True})


def test_an_unclean_election_touches_no_partition_that_has_a_leader() -> None:
    plan = Elect(ElectionType.UNCLEAN).plan(snapshot(LED_BY_PREFERRED, LED_BY_OTHER))
    notes = ("partition a:0 has a leader already", "partition a:1 has a leader already")
    assert (plan.steps, plan.notes) == ((), notes)


def test_an_unclean_election_needs_a_running_replica() -> None:
    with pytest.raises(OperationFailed, match="a:3: no replica of the partition is online"):
        Elect(ElectionType.UNCLEAN, {"a": (3,)}).plan(snapshot(LEADERLESS, alive=(1,)))


def test_what_does_not_exist_is_refused() -> None:
    with pytest.raises(OperationFailed, match="topic a has no partition 9"):
        Elect(ElectionType.PREFERRED, {"a": (9,)}).plan(snapshot(LED_BY_OTHER))
    with pytest.raises(OperationFailed, match="topic b does not exist"):
        Elect(ElectionType.PREFERRED, {"b": None}).plan(snapshot(LED_BY_OTHER))


def test_a_file_of_kafka_leader_election_is_read() -> None:
    wanted = [("a", 1), ("b", 0), ("a", 0)]
    text = json.dumps({"partitions": [{"topic": topic, "partition": number} for topic, number in wanted]})
    assert read_places(text, "f") == {"a": (1, 0), "b": (0,)}


@pytest.mark.parametrize(
    ("text", "complaint"),
    [
        ("{\n[", "f:2: the text is not JSON"),
        ("[]", "a JSON object with a list `partitions`"),
        ('{"partitions": [{"partition": 0}]}', r"f, partitions\[0\]: `topic` is missing"),
        ('{"partitions": [{"topic": "a", "partition": true}]}', r"f, partitions\[0\]: `partition`"),
        ('{"partitions": [{"topic": "a", "partition": 0}, {"topic": "a", "partition": 0}]}', "a:0 is listed twice"),
        (
            '{"partitions": [7]}',
            r"f, partitions\[0\]: a partition entry must be a JSON object with `topic` and `partition`",
        ),
    ],
)
def test_an_error_in_a_file_is_reported_with_its_position(text: str, complaint: str) -> None:
    with pytest.raises(UsageError, match=complaint):
        read_places(text, "f")
