"""Which replicas a compaction can reach, and whether the user can close their segments."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from support.fakes.fixed_results import commands_in, fix_results

from logctl.admin.compaction import replicas, segment_roll
from logctl.admin.compaction.replicas import DOWN, OUT_OF_SYNC, AssignedReplica
from logctl.security.acl import AclOperation

READ, WRITE = 1 << AclOperation.READ, 1 << AclOperation.WRITE


def test_a_replica_is_down_with_its_broker_or_its_directory():
    partitions = [
        SimpleNamespace(partition_index=number, replica_nodes=[1, 2, 3, 4], isr_nodes=[1, 4], offline_replicas=[3])
        for number in (0, 1)
    ]
    listing = SimpleNamespace(topics=[SimpleNamespace(name="t", partitions=partitions)])
    cluster = SimpleNamespace(brokers={1, 2, 3}, lookup=lambda *_: listing)
    states = replicas.assigned_replicas(cluster, [("t", 1)], None)
    assert states == {("t", 1, 1): "", ("t", 1, 2): OUT_OF_SYNC, ("t", 1, 3): DOWN, ("t", 1, 4): DOWN}


def test_the_copy_in_another_directory_is_not_the_size_of_a_replica(monkeypatch):
    held = [Mock(topic="t", partition=0, size_bytes=size, is_future=size == 5) for size in (100, 5)]
    fix_results(monkeypatch, replicas, log_dirs_by_broker=Mock(answers={1: [Mock(replicas=held)]}))
    assert replicas.replica_sizes(Mock(brokers={1}), [AssignedReplica("t", 0, 1)], None) == {("t", 0, 1): 100}


@pytest.mark.parametrize(
    ("not_offered", "granted", "is_id_denied", "grants"),
    [
        ("", WRITE, False, None),
        ("", -(2**31), False, None),
        ("", READ, False, ["--topic"]),
        ("", 0, True, ["--topic", "--transactional-id"]),
        ("DescribeTransactions", WRITE, True, None),
        ("InitProducerId", WRITE, False, []),
        ("AddPartitionsToTxn", WRITE, False, []),
    ],
)
def test_markers_need_transactions_and_each_right_that_is_known_to_lack(
    monkeypatch, not_offered, granted, is_id_denied, grants
):
    fix_results(monkeypatch, segment_roll, topic_operations={"t": granted}, is_id_denied=is_id_denied)
    cluster = Mock(offers=lambda name: name != not_offered, client=Mock(principal="User:a"))
    obstacle = segment_roll.marker_obstacle(cluster, ["t"], None)
    assert (obstacle and [command.split()[6] for command in commands_in(obstacle.grant)]) == grants
