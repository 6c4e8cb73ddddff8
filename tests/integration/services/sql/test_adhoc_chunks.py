"""Batches as columns, against the reader of single records; and the chunk reader on a node."""

from __future__ import annotations

import pytest
from confluent_kafka import Producer, TopicPartition
from confluent_kafka.admin import AdminClient
from support.clients.filled_topics import fill

from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.client.consuming.chunk_reader import ChunkReader
from logctl.client.consuming.read_errors import LogTruncated, OffsetsGone, TopicCreatedAgain
from logctl.client.deadline import Deadline
from logctl.embedded import Node


@pytest.fixture(scope="module")
def node():
    with Node() as running:
        yield running


@pytest.fixture
def cluster(node):
    with open_session(ClusterTarget(node.bootstrap_servers), 30) as session:
        yield session.cluster


def values_until(reader: ChunkReader, is_done) -> list[bytes]:
    values, deadline = [], Deadline(60)
    while not is_done():
        assert not deadline.expired
        values += [value for _, chunk in reader.poll(0.1) for value in chunk.values.to_list()]
    return values


def test_following_passes_aborted_records_and_markers_and_stops_before_an_open_transaction(node, cluster):
    topic = node.create_topic(partitions=1)
    producer = Producer({"bootstrap.servers": node.bootstrap_servers, "transactional.id": topic})
    producer.init_transactions(30)
    ends = {b"kept": producer.commit_transaction, b"aborted": producer.abort_transaction, b"open": None}
    for value, end in ends.items():
        producer.begin_transaction()
        producer.produce(topic, value)
        producer.flush(30)
        if end:
            end(30)
    reader = ChunkReader(cluster, {(topic, 0): (0, None)})
    assert values_until(reader, lambda: reader.positions[topic, 0] == 4) == [b"kept"]
    assert (reader.end_offsets, reader.is_finished) == ({(topic, 0): 4}, False)
    producer.commit_transaction(30)
    assert values_until(reader, lambda: reader.positions[topic, 0] == 6) == [b"open"]


def test_a_paused_topic_loses_nothing(node, cluster):
    for topic in ("left", "right"):
        fill(node.bootstrap_servers, topic, [(None, topic.encode())] * 3)
    reader = ChunkReader(cluster, {("left", 0): (0, 3), ("right", 0): (1, 3)})
    reader.poll(0)
    was_read = reader.positions["right", 0] - 1
    reader.pause("right")
    assert b"right" not in values_until(reader, lambda: reader.positions["left", 0] == 3)
    reader.resume("right")
    assert values_until(reader, lambda: reader.is_finished) == [b"right"] * (2 - was_read)


def test_compressed_records_come_in_bounded_chunks(node, cluster):
    topic = node.create_topic(partitions=1)
    producer = Producer({"bootstrap.servers": node.bootstrap_servers, "compression.type": "zstd"})
    for _ in range(60):
        producer.produce(topic, bytes(500_000))
    producer.flush(30)
    reader, sizes = ChunkReader(cluster, {(topic, 0): (0, 60)}), []
    while not reader.is_finished:
        sizes += [chunk.rows for _, chunk in reader.poll(1)]
        assert reader.positions[topic, 0] == sum(sizes)
    assert sum(sizes) == 60
    assert max(sizes) <= 20


@pytest.mark.parametrize(
    ("start", "error", "message"),
    [(0, OffsetsGone, "offsets 0 to 1 were deleted"), (9, LogTruncated, "now ends at offset 3")],
)
def test_offsets_that_the_partition_lacks_raise(node, cluster, start, error, message):
    topic = node.create_topic(partitions=1)
    fill(node.bootstrap_servers, topic, [(None, b"v")] * 3)
    admin = AdminClient({"bootstrap.servers": node.bootstrap_servers})
    for deletion in admin.delete_records([TopicPartition(topic, 0, 2)]).values():
        deletion.result(30)
    with pytest.raises(error, match=message):
        values_until(ChunkReader(cluster, {(topic, 0): (start, None)}), lambda: False)


def test_a_topic_that_is_created_again_raises(node, cluster):
    fill(node.bootstrap_servers, "again", [(None, b"old")])
    reader = ChunkReader(cluster, {("again", 0): (0, None)})
    values_until(reader, lambda: reader.positions["again", 0] == 1)
    node.delete_topic("again")
    fill(node.bootstrap_servers, "again", [(None, b"new")] * 3)
    with pytest.raises(TopicCreatedAgain):
        values_until(reader, lambda: reader.positions["again", 0] > 1)
