"""Topics and rows that are used again from one Metadata response to the next."""

from __future__ import annotations

import pytest

from logctl.admin.changes.snapshot import topic_from, topics_of
from logctl.admin.topics.topics import FoundTopics
from logctl.client.connection.client import Client
from logctl.client.routing import Cluster
from logctl.tui.screens.partitions import _Partitions
from logctl.wire.messages.metadata import MetadataResponse, MetadataResponsePartition, MetadataResponseTopic

SOUND = {"leader_id": 1, "leader_epoch": 4, "replica_nodes": [1, 2], "isr_nodes": [1, 2], "offline_replicas": []}


def response(count=2, topic_id=bytes(16), **changes):
    """Partition 1 has the changes, and comes first."""
    entries = [
        MetadataResponsePartition(partition_index=n, **SOUND | (changes if n == 1 else {})) for n in range(count)
    ]
    return MetadataResponse(topics=[MetadataResponseTopic(name="t", topic_id=topic_id, partitions=entries[::-1])])


def topic_of(cluster, found):
    return topics_of(cluster, cluster._learn(found))[0]["t"]


def rows_of(reader, topic):
    return reader._items(FoundTopics([topic], {}, live=frozenset((1, 2))))


@pytest.mark.parametrize(
    "changes",
    [
        {"leader_id": 2},
        {"leader_id": -1},
        {"leader_epoch": 5},
        {"replica_nodes": [2, 1]},
        {"isr_nodes": [1]},
        {"offline_replicas": [2]},
        {"count": 3},
        {"topic_id": b"created again..."},
    ],
    ids=str,
)
def test_every_change_reaches_the_topic_and_its_rows(changes):
    cluster, reader, changed = Cluster(Client([])), _Partitions(""), response(**changes)
    rows_of(reader, topic_of(cluster, response()))
    topic = topic_of(cluster, changed)
    assert topic == topic_from(changed.topics[0])
    assert rows_of(reader, topic) == rows_of(_Partitions(""), topic)


def test_unchanged_topics_and_rows_are_the_same_objects():
    cluster, reader = Cluster(Client([])), _Partitions("")
    first = topic_of(cluster, response())
    rows = rows_of(reader, first)
    assert topic_of(cluster, response()) is first
    later = rows_of(reader, topic_of(cluster, response(leader_id=2)))
    assert (later[0] is rows[0], rows[1]["leader"], later[1]["leader"]) == (True, 1, 2)
