"""The APIs that only nodes of logctl have for their storage: compaction, damaged logs, and tiered storage."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from logctl.client.connections import Gathered
from logctl.client.deadline import Deadline
from logctl.client.link import Address
from logctl.client.positions import TopicPartition, by_topic
from logctl.client.routing import Cluster, damage_request, refusal_in
from logctl.wire.schema import Message


def describe_compaction(cluster: Cluster, topics: Iterable[str] | None, deadline: Deadline) -> Gathered:
    """By broker and partition: the response's entry for each replica of these topics, or of all compacted ones."""
    from logctl.wire.messages.describe_compaction import DescribeCompactionRequest

    return _ask_replicas(cluster, DescribeCompactionRequest(None if topics is None else list(topics)), deadline)


def compact_partitions(cluster: Cluster, partitions: Iterable[TopicPartition], deadline: Deadline) -> Gathered:
    """Have every replica of these partitions cleaned. By broker and partition: the response's entry."""
    from logctl.wire.messages.compact_partitions import CompactPartitionsRequest, CompactPartitionsTopic

    topics = [CompactPartitionsTopic(*topic) for topic in by_topic(partitions).items()]
    return _ask_replicas(cluster, CompactPartitionsRequest(topics), deadline)


def _ask_replicas(cluster: Cluster, request: Message, deadline: Deadline) -> Gathered:
    responses, missing = cluster.scatter(dict.fromkeys(sorted(cluster.brokers), request), deadline)
    entries = {
        (node, (topic.name, entry.partition_index)): entry
        for node, response in responses.items()
        for topic in response.topics
        for entry in topic.partitions
    }
    return Gathered(entries, missing)


def describe_damage(cluster: Cluster, addresses: Mapping[int, Address], deadline: Deadline) -> Gathered:
    """The response of each broker. Brokers are named by address, because the metadata lacks fenced ones."""
    requests = {node: (address, damage_request()) for node, address in addresses.items()}
    return cluster.client.scatter(requests, deadline)


def describe_tiered_storage(cluster: Cluster, topics: Iterable[str] | None, deadline: Deadline) -> Gathered:
    """The response of each broker, with the replicas of these topics, or of all tiered ones."""
    from logctl.wire.messages.describe_tiered_storage import DescribeTieredStorageRequest

    request = DescribeTieredStorageRequest(topics=None if topics is None else list(topics))
    return cluster.scatter(dict.fromkeys(sorted(cluster.brokers), request), deadline)


def repair_segment(
    cluster: Cluster, node: int, partition: TopicPartition, segment_id: bytes, attempt: int, deadline: Deadline
) -> bool:
    """Start the repair of a remote segment, or ask again with the same `attempt`. Returns whether the repair is still
    running; raises the refusal."""
    from logctl.wire.messages.repair_remote_segment import RepairRemoteSegmentRequest

    gathered = cluster.scatter({node: RepairRemoteSegmentRequest(*partition, segment_id, attempt)}, deadline)
    response = gathered.some().answers[node]
    if error := refusal_in(response, f"broker {node} cannot repair the segment"):
        raise error
    return bool(response.is_running)
