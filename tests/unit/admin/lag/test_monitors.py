"""Monitors: what one look leaves for the next."""

from __future__ import annotations

from collections.abc import Iterator

import pytest
from support.fakes.scripted import ScriptedCluster

from logctl.admin.health.monitor import HealthMonitor
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import UsageError
from logctl.wire.messages.describe_log_dirs import (
    DescribeLogDirsPartition,
    DescribeLogDirsResponse,
    DescribeLogDirsResult,
    DescribeLogDirsTopic,
)
from logctl.wire.messages.list_partition_reassignments import (
    ListPartitionReassignmentsResponse,
    OngoingPartitionReassignment,
    OngoingTopicReassignment,
)


@pytest.fixture
def cluster() -> Iterator[Cluster]:
    with ScriptedCluster(1, 2, topics={"orders": [1]}) as scripted:
        move = OngoingPartitionReassignment(partition_index=0, replicas=[1, 2], adding_replicas=[2])
        moving = ListPartitionReassignmentsResponse(topics=[OngoingTopicReassignment("orders", [move])])
        scripted.answer("ListPartitionReassignments", lambda request, version: moving)
        for broker, size_bytes in ((1, 900), (2, 100)):
            held = DescribeLogDirsTopic("orders", [DescribeLogDirsPartition(0, size_bytes)])
            sizes = DescribeLogDirsResponse(results=[DescribeLogDirsResult(log_dir="/data", topics=[held])])
            scripted.brokers[broker].answer("DescribeLogDirs", lambda request, version, sizes=sizes: sizes)
        with Client(parse_addresses(scripted.bootstrap)) as client:
            yield Cluster(client)


def test_a_move_without_progress_is_found_by_the_second_look(cluster: Cluster) -> None:
    times = iter([0.0, 40.0])
    monitor = HealthMonitor(["stuck-moves"], clock=lambda: next(times))
    first, second = (monitor.look(cluster, Deadline(20)) for _ in range(2))
    assert (first.verdict, second.verdict) == ("healthy", "degraded")
    assert "no data was copied" in second.findings[0].sentence


def test_a_check_that_does_not_exist_is_refused_at_once() -> None:
    with pytest.raises(UsageError):
        HealthMonitor(["moods"])
