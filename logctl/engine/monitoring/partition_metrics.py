"""The metrics of a broker's partitions and topics. The generators yield None wherever a pause is possible.

Labels are written without escaping: a topic's name has only letters, digits, '.', '_' and '-'.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from operator import attrgetter
from typing import TYPE_CHECKING, Final

from logctl.common.metrics.exposition import Family
from logctl.engine.broker.partitions.traffic import TopicTraffic, TrafficByTopic
from logctl.engine.log.disk import DiskFault

if TYPE_CHECKING:
    from logctl.engine.broker.partitions.replica import Replica
    from logctl.engine.broker.partitions.replica_manager import ReplicaManager
    from logctl.engine.controller.image import Image


_CHUNK_LENGTH: Final = 250
"""Partitions or topics whose lines are written without a pause."""
_OF_PARTITIONS: Final = (
    ("kafka_log_log_size", "Bytes of the partition's segments on this broker."),
    ("kafka_cluster_partition_replicascount", "Number of replicas of the partition; 0 on a follower."),
    (
        "kafka_cluster_partition_underminisr",
        "1 on the leader if fewer than min.insync.replicas replicas are in sync, otherwise 0.",
    ),
    (
        "kafka_cluster_partition_atminisr",
        "1 on the leader if exactly min.insync.replicas replicas are in sync, otherwise 0.",
    ),
)
_OF_TOPICS: Final = (
    ("messagesin", "records_in", "Records that this broker appended as partition leader."),
    ("bytesin", "bytes_in", "Bytes of the batches that this broker appended as partition leader."),
    ("bytesout", "bytes_out", "Bytes of the batches sent to consumers."),
    ("replicationbytesout", "replication_bytes_out", "Bytes of the batches sent to followers."),
    ("totalproducerequests", "produces", "Produce requests, counted once per partition."),
    ("failedproducerequests", "failed_produces", "Failed produce requests, counted once per partition."),
    ("totalfetchrequests", "fetches", "Fetch requests, counted once per partition."),
    ("failedfetchrequests", "failed_fetches", "Failed fetch requests, counted once per partition."),
)


def of_partitions(replicas: ReplicaManager, image: Image, traffic: TrafficByTopic) -> Iterator[Family | None]:
    """No log is opened. As in Apache Kafka the states of a partition are 0 on its followers."""
    families = [Family(name, "gauge", text, ("topic", "partition")) for name, text in _OF_PARTITIONS]
    topics: dict[str, bytes] = {}
    seen = leaders = under_replicated = under_minimum = at_minimum = 0
    for chunk in _chunks(list(replicas)):
        labels, sizes, counts, under, at = [], [], [], [], []
        for replica in chunk:
            if replica.removed:
                continue
            topics[replica.topic] = replica.topic_id
            is_under = is_at = assigned = 0
            if replica.is_leader:
                in_sync, assigned = len(replica.isr), replica.size
                minimum = min(replicas.config_of(replica.topic).min_insync_replicas, assigned) if assigned > 1 else 1
                is_under, is_at = int(in_sync < minimum), int(in_sync == minimum)
                leaders += 1
                under_replicated += in_sync < assigned and _lacks_replica(replica, image)
            labels.append(f'{{topic="{replica.topic}",partition="{replica.partition}"}}')
            sizes.append(_size_bytes(replicas, replica))
            counts.append(assigned)
            under.append(is_under)
            at.append(is_at)
            yield None
        columns: list[Sequence[int | None]] = [sizes, counts, under, at]
        for family, values in zip(families, columns, strict=True):
            family.add_column(labels, values)
        seen += len(labels)
        under_minimum += sum(under)
        at_minimum += sum(at)
    yield from families
    for name, text, value in (
        ("partitioncount", "Partition replicas on this broker.", seen),
        ("leadercount", "Partitions that this broker leads.", leaders),
        (
            "underreplicatedpartitions",
            "Partitions led by this broker that have an out-of-sync replica.",
            under_replicated,
        ),
        (
            "underminisrpartitioncount",
            "Partitions led by this broker with fewer in-sync replicas than min.insync.replicas.",
            under_minimum,
        ),
        (
            "atminisrpartitioncount",
            "Partitions led by this broker with exactly min.insync.replicas in-sync replicas.",
            at_minimum,
        ),
    ):
        yield Family(f"kafka_server_replicamanager_{name}", "gauge", text).add(value)
    yield from _of_topics(topics, image, traffic)


def _lacks_replica(replica: Replica, image: Image) -> bool:
    """As in Apache Kafka, a replica that a reassignment is still adding is not missing."""
    topic = image.topics.get(replica.topic)
    partition = None if topic is None else topic.partitions.get(replica.partition)
    return partition is None or not {*replica.isr, *partition.adding}.issuperset(partition.replicas)


def _size_bytes(replicas: ReplicaManager, replica: Replica) -> int | None:
    if replica.fenced:
        return None
    if replica.awake:
        return replica.log.size_bytes
    if replica.closed_bytes is None:
        try:
            replica.closed_bytes = replicas.size_bytes(replica)
        except DiskFault:
            return None
    return replica.closed_bytes


def _of_topics(topics: dict[str, bytes], image: Image, traffic: TrafficByTopic) -> Iterator[Family | None]:
    """Every topic with a replica here has its series from the start, so that the first records show in a rate."""
    families = {
        field: Family(f"kafka_server_brokertopicmetrics_{name}_total", "counter", text, ("topic",))
        for name, field, text in _OF_TOPICS
    }
    unused = TopicTraffic()
    for names in _chunks(list(topics)):
        labels = [f'{{topic="{name}"}}' for name in names]
        traffic.collect(image)
        counters = [traffic.get(topics[name], unused) for name in names]
        for field, family in families.items():
            family.add_column(labels, list(map(attrgetter(field), counters)))
        yield None
    yield from families.values()


def _chunks[T](items: list[T]) -> Iterator[list[T]]:
    return (items[start : start + _CHUNK_LENGTH] for start in range(0, len(items), _CHUNK_LENGTH))
