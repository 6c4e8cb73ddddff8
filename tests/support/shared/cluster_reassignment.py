"""Helpers of the files test_reassignment.py in integration/engine/cluster and interop/engine/cluster."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import Final

import pytest
from kafka.admin import KafkaAdminClient, NewTopic
from support.clusters.metadata_barrier import MetadataBarrier
from support.clusters.node import Node
from support.clusters.real_cluster import partitions_seen_by, running_nodes

PREFERENCE: Final = {"leader.imbalance.check.interval.seconds": "1"}


@pytest.fixture
def nodes(tmp_path: Path) -> Iterator[dict[int, Node]]:
    with running_nodes(tmp_path, 3, PREFERENCE) as running:
        yield running


def create(nodes: dict[int, Node], name: str, replicas: list[int]) -> None:
    """Returns when every node has applied the creation."""
    barrier = MetadataBarrier([node.port for node in nodes.values()])
    barrier.wait()
    admin = KafkaAdminClient(bootstrap_servers=nodes[1].address)
    admin.create_topics([NewTopic(name, -1, -1, replica_assignments={0: replicas})])
    admin.close()
    barrier.wait()


def seen(node: Node, topic: str) -> tuple[int, list[int], list[int]]:
    """(leader, replicas, in sync) of the first partition in the node's metadata."""
    partition = partitions_seen_by(node, topic)[0]
    return partition.leader_id, partition.replica_nodes, sorted(partition.isr_nodes)


def is_so(node: Node, topic: str, expected: tuple[int, list[int], list[int]]) -> bool:
    return seen(node, topic) == expected
