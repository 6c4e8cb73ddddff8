"""Faults of partitions: for operators, and by the definitions of kafka-topics."""

from __future__ import annotations

import pytest

from logctl.admin.changes.snapshot import Partition, Topic
from logctl.admin.partitions.partitions import FILTERS, STILL, ObservedPartition, faults, parse_place, parse_places
from logctl.client.routing import PartitionReassignment
from logctl.common.errors import UsageError


def seen(
    leader: int | None,
    replicas: tuple[int, ...],
    isr: tuple[int, ...],
    min_isr: int = 1,
    move: PartitionReassignment = STILL,
) -> ObservedPartition:
    return ObservedPartition(Partition(0, leader, 0, replicas, isr, ()), move, min_isr, {1, 2, 3})


CASES = [
    ("all is well", seen(1, (1, 2, 3), (1, 2, 3), 2), [], []),
    ("one replica is all it was made for", seen(1, (1,), (1,)), [], ["at-min-isr"]),
    ("one replica, though two are asked for", seen(1, (1,), (1,), 2), [], ["under-min-isr"]),
    ("one is behind", seen(1, (1, 2, 3), (1, 2), 1), ["under-replicated"], ["under-replicated"]),
    (
        "one more loss stops writes",
        seen(1, (1, 2, 3), (1, 2), 2),
        ["under-replicated", "at-min-isr"],
        ["under-replicated", "at-min-isr"],
    ),
    (
        "writes are refused",
        seen(1, (1, 2, 3), (1,), 2),
        ["under-replicated", "under-min-isr"],
        ["under-replicated", "under-min-isr"],
    ),
    (
        "no leader",
        seen(None, (1, 2), (2,), 1),
        ["offline", "under-replicated", "at-min-isr"],
        ["offline", "under-replicated", "under-min-isr", "at-min-isr"],
    ),
    (
        "its leader is not running",
        seen(4, (4,), (4,), 1),
        ["offline"],
        ["offline", "at-min-isr"],
    ),
    ("another leads", seen(2, (1, 2), (1, 2), 1), ["no-preferred-leader"], []),
    (
        "a move adds a replica that is not in sync yet",
        seen(1, (1, 2, 3), (1, 2), 1, PartitionReassignment((3,), (1,))),
        [],
        [],
    ),
    (
        "a move adds a replica while another is behind",
        seen(1, (1, 2, 3), (1,), 1, PartitionReassignment((3,), ())),
        ["under-replicated", "at-min-isr"],
        ["under-replicated", "at-min-isr"],
    ),
]


@pytest.mark.parametrize(("story", "partition", "wrong", "filtered"), CASES, ids=[case[0] for case in CASES])
def test_faults_are_reported(story: str, partition: ObservedPartition, wrong: list[str], filtered: list[str]) -> None:
    assert list(faults(partition)) == wrong
    assert [name for name, holds in FILTERS.items() if holds(partition)] == filtered


def test_replicas_that_are_only_coming_do_not_count() -> None:
    topic = Topic("a", bytes(16), False, (Partition(0, 1, 0, (1, 2, 3), (1, 2), ()),))
    assert topic.replication_factor == 3
    assert topic.with_moves({("a", 0): PartitionReassignment((3,), (1,))}).replication_factor == 2
    assert topic._replace(partitions=()).replication_factor == 0


@pytest.mark.parametrize(
    ("replicas", "isr", "move", "counts"),
    [
        ((1,), (1,), None, (1, 2)),
        ((1, 2, 3), (1, 2, 3), None, (2, 3)),
        ((1, 2, 3, 4), (3, 4), PartitionReassignment((1, 2), (3, 4)), (2, 2)),
        ((1, 2, 3, 4), (3, 4), None, (2, 2)),
        ((1, 2, 3), (1, 2), PartitionReassignment((3,), ()), (2, 3)),
        ((1, 2, 3), (2, 3), PartitionReassignment((1,), (2, 3)), (1, 2)),
    ],
)
def test_replicas_are_counted_in_all_partitions_by_the_target_of_a_move(replicas, isr, move, counts) -> None:
    partitions = Partition(0, isr[0], 0, replicas, isr, ()), Partition(1, 1, 0, (1, 2), (1, 2), ())
    topic = Topic("a", b"", False, partitions).with_moves(move and {("a", 0): move})
    assert (topic.replication_factor, topic.most_replicas) == counts


def test_partitions_are_named_by_topic_and_number() -> None:
    assert parse_places(["a", "b:0,2", "b:1", "a:7"]) == {"a": None, "b": (0, 2, 1)}
    assert parse_place("a:3") == ("a", 3)
    for text in ("a:", "a:x", "a:1,,2", "a:-1"):
        with pytest.raises(UsageError, match="has an invalid partition number"):
            parse_places([text])
    for text in ("a", "a:1,2"):
        with pytest.raises(UsageError, match="expected a topic with exactly one partition number"):
            parse_place(text)
