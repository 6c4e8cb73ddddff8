"""Partitions that a step will create are projected onto existing brokers."""

import pytest
from support.fakes.assessed import SnapshotReader

from logctl.admin.changes.snapshot import Snapshot
from logctl.admin.playbooks.projection import Projection
from logctl.admin.topics.changes import CreateTopic


@pytest.mark.parametrize(
    ("after", "replicas"),
    [
        ({}, [(1,)]),
        ({"partitions": 3, "replication_factor": 2}, [(1, 2), (2, 3), (3, 1)]),
        ({"assignment": ((3, 2),)}, [(3, 2)]),
    ],
)
def test_new_partitions_have_replicas_and_a_leader(after, replicas):
    projection = Projection(None, SnapshotReader())
    projection.add(CreateTopic("new", **after).plan(Snapshot()))
    partitions = projection.topics({}, (1, 2, 3))["new"].partitions
    assert [partition.replicas for partition in partitions] == replicas
    assert all(partition.leader == partition.isr[0] for partition in partitions)
