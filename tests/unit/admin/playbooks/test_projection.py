"""Partitions that a step will create are projected onto existing brokers."""

import pytest

from logctl.admin.changes.operation import Change, Plan
from logctl.admin.changes.snapshot import Resource, Snapshot, SnapshotRequest
from logctl.admin.playbooks.projection import Projection


@pytest.mark.parametrize(
    ("after", "replicas"),
    [
        ({}, [(1,)]),
        ({"partitions": 3, "replication_factor": 2}, [(1, 2), (2, 3), (3, 1)]),
        ({"assignment": {"0": [3, 2]}}, [(3, 2)]),
    ],
)
def test_new_partitions_have_replicas_and_a_leader(after, replicas):
    projection = Projection()
    projection.add(Plan("create", (Change(Resource("topic", "new"), None, after),)))
    snapshot = Snapshot(cluster_id="cluster", brokers=dict.fromkeys((1, 2, 3)), topics={})
    partitions = projection.onto(snapshot, SnapshotRequest(None)).topics["new"].partitions
    assert [partition.replicas for partition in partitions] == replicas
    assert all(partition.leader == partition.isr[0] for partition in partitions)
