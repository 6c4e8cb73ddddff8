"""Monitors: what one look leaves for the next."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import chain, repeat

import pytest
from support.fakes.scripted import ScriptedCluster
from unit.admin.groups.test_group_window import look, row

from logctl.admin.groups.groups import FoundGroups, GroupSelection
from logctl.admin.groups.lag import monitor as lag_monitor
from logctl.admin.groups.lag.monitor import LagMonitor
from logctl.admin.nodes.health_monitor import HealthMonitor
from logctl.client.connections import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import UsageError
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
        with Client(parse_addresses(scripted.bootstrap)) as client:
            yield Cluster(client)


def test_a_move_without_progress_is_found_by_the_second_look(cluster: Cluster) -> None:
    times = iter([0.0, 40.0])
    monitor = HealthMonitor(["stuck-moves"], clock=lambda: next(times))
    first, second = (monitor.look(cluster, Deadline(20)) for _ in range(2))
    assert (first.verdict, second.verdict) == ("healthy", "degraded")
    assert "has made no progress for 40 s" in second.findings[0].sentence


def test_a_check_that_does_not_exist_is_refused_at_once() -> None:
    with pytest.raises(UsageError):
        HealthMonitor(["moods"])


def test_the_lag_is_judged_by_the_looks_before(cluster: Cluster, monkeypatch: pytest.MonkeyPatch) -> None:
    looks = iter([look(row(0, 10, 50)), look(row(0, 30, 60))])
    monkeypatch.setattr(lag_monitor, "lag_of_groups", lambda *_, **__: FoundGroups([next(looks)], {}))
    times = chain([10.0], repeat(20.0))
    monitor = LagMonitor(GroupSelection(), clock=lambda: next(times))
    rates = [monitor.judge(monitor.look(cluster, Deadline(20)).groups[0]).verdict.commit_rate for _ in range(2)]
    assert (rates, monitor.looks) == ([None, 2.0], 2)
