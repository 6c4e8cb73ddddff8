"""Tiered storage for tests with real nodes: settings, a topic with small segments, and waiting for its uploads.

    with running_node(tmp_path, tier_settings(tmp_path / "bucket")) as node:
        values = fill_tiered(node.address, "orders")
        assert read_values(node.address, "orders") == values

`running_nodes(tmp_path, 3, tier_settings(...))` is a cluster; pass `replicas=3` to `fill_tiered` there.
"""

from __future__ import annotations

import time
from collections.abc import Iterable
from contextlib import closing
from pathlib import Path
from typing import Final

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from support.fakes.live_server import Client
from support.waiting import wait_until

from logctl.wire.messages.list_offsets import ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic
from logctl.wire.messages.metadata import MetadataRequest, MetadataRequestTopic

LATEST, EARLIEST, MAX_TIMESTAMP, EARLIEST_LOCAL, LATEST_TIERED, EARLIEST_PENDING_UPLOAD = range(-1, -7, -1)
SEGMENT_BYTES: Final = 16_384
TIERED_TOPIC: Final = {
    "remote.storage.enable": "true",
    "local.retention.bytes": "1",
    "internal.segment.bytes": str(SEGMENT_BYTES),
    "file.delete.delay.ms": "0",
}
"""Only the active segment stays local."""


def tier_settings(store: Path | str) -> dict[str, str]:
    """For a folder, which is created, or for a URL."""
    if isinstance(store, Path):
        store.mkdir(parents=True, exist_ok=True)
    return {
        "remote.log.storage.url": store.as_uri() if isinstance(store, Path) else store,
        "remote.log.manager.task.interval.ms": "200",
        "rlmm.config.remote.log.metadata.topic.num.partitions": "3",
    }


def numbered(count: int, first: int = 0) -> list[bytes]:
    """Values of 1000 bytes that begin with their number; about twelve fill a segment."""
    return [b"%08d" % number * 125 for number in range(first, first + count)]


def create_tiered(
    address: str, topic: str, partitions: int = 1, replicas: int | list[list[int]] = 1, **configs: str
) -> None:
    """`replicas` is a count or an assignment. `configs` have `_` for `.`, and override `TIERED_TOPIC`."""
    config = TIERED_TOPIC | {name.replace("_", "."): value for name, value in configs.items()}
    placed = {"replication_factor": replicas} if isinstance(replicas, int) else {"replica_assignment": replicas}
    admin = AdminClient({"bootstrap.servers": address})
    admin.create_topics([NewTopic(topic, partitions, config=config, **placed)])[topic].result(30)


def write_values(address: str, topic: str, values: Iterable[bytes], partitions: Iterable[int] = (0,)) -> None:
    """The same values to each partition, in batches of four."""
    limits = {"batch.num.messages": 4, "linger.ms": 1, "topic.metadata.refresh.fast.interval.ms": 20}
    producer = Producer({"bootstrap.servers": address, "enable.idempotence": True, **limits})
    producer.list_topics(topic, 30)
    failures: list[KafkaError | None] = []
    partitions = list(partitions)
    for value in values:
        for partition in partitions:
            producer.produce(topic, value, partition=partition, on_delivery=lambda error, _: failures.append(error))
    assert producer.flush(60) == 0
    assert not any(failures), next(filter(None, failures))


def fill_tiered(
    address: str, topic: str, count: int = 100, partitions: int = 1, replicas: int | list[list[int]] = 1, **configs: str
) -> list[bytes]:
    """Create the topic, write `numbered(count)` to each partition, and wait until the leaders have one segment."""
    create_tiered(address, topic, partitions, replicas, **configs)
    write_values(address, topic, values := numbered(count), range(partitions))
    for partition in range(partitions):
        wait_until_remote(address, topic, count - SEGMENT_BYTES // 1000, partition)
    return values


def listed_offset(address: str, topic: str, timestamp: int, partition: int = 0) -> int | None:
    """The leader's answer to ListOffsets, for a time or a constant such as EARLIEST_LOCAL. None after an error."""
    host, _, port = address.partition(",")[0].rpartition(":")
    with closing(Client(int(port), host=host)) as client:
        cluster = client.ask(MetadataRequest([MetadataRequestTopic(name=topic)], False), 12)
    leaders = [one.leader_id for one in cluster.topics[0].partitions if one.partition_index == partition]
    for broker in (broker for broker in cluster.brokers if broker.node_id in leaders):
        topics = [ListOffsetsTopic(topic, [ListOffsetsPartition(partition, -1, timestamp)])]
        with closing(Client(broker.port, host=broker.host)) as client:
            request = ListOffsetsRequest(replica_id=-1, topics=topics, timeout_ms=30_000)
            answer = client.ask(request, 11 if timestamp == EARLIEST_PENDING_UPLOAD else 10).topics[0].partitions[0]
        return None if answer.error_code else answer.offset
    return None


def wait_until_remote(address: str, topic: str, offset: int, partition: int = 0) -> None:
    """Until the leader's local log starts at this offset or later."""
    wait_until(
        lambda: (listed_offset(address, topic, EARLIEST_LOCAL, partition) or 0) >= offset,
        f"the local log of {topic}-{partition} to start at {offset}",
    )


def read_values(address: str, topic: str, partition: int = 0, timeout_s: float = 60.0) -> list[bytes]:
    """All committed values of a partition. Raises KafkaException for an error that the client reports."""
    options = {"group.id": "unused", "enable.auto.commit": False, "enable.partition.eof": True, "fetch.wait.max.ms": 50}
    values, deadline = [], time.monotonic() + timeout_s
    with closing(Consumer({"bootstrap.servers": address, **options})) as consumer:
        consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING)])
        while time.monotonic() < deadline:
            if (message := consumer.poll(0.5)) is None:
                continue
            if message.error() is None:
                values.append(message.value())
            elif message.error().code() == KafkaError._PARTITION_EOF:
                return values
            else:
                raise KafkaException(message.error())
    raise AssertionError(f"read only {len(values)} records of {topic}-{partition} in {timeout_s:.0f} s")


def stored_files(bucket: Path, topic: str, suffix: str = ".log") -> list[Path]:
    """The objects of a topic in a folder store, by partition and offset."""
    return sorted(bucket.glob(f"{topic}-{'?' * 22}/*/*{suffix}"))
