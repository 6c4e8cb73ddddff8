"""The APIs that only nodes of logctl have for their storage: compaction, damaged logs, and tiered storage."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, NamedTuple

from logctl.client.connection.client import Gathered
from logctl.client.connection.link import Address
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, by_topic
from logctl.client.routing import Cluster, damage_request, refusal_in
from logctl.common.errors import LogctlError

if TYPE_CHECKING:
    from logctl.wire.messages.compact_partitions import CompactPartitionsPartitionResult
    from logctl.wire.messages.describe_compaction import CompactionPartition
    from logctl.wire.messages.describe_damage import DescribeDamageResponse
    from logctl.wire.messages.describe_tiered_storage import DescribeTieredStorageResponse


class ReplicaResults[AnswerT](NamedTuple):
    """The result for each replica by broker and partition, and the error of each broker that did not answer."""

    answers: dict[tuple[int, TopicPartition], AnswerT]
    missing: dict[int, LogctlError]


def describe_compaction(
    cluster: Cluster, topics: Iterable[str] | None, deadline: Deadline
) -> ReplicaResults[CompactionPartition]:
    """Return the compaction state of each replica of these topics, or of all compacted topics with None."""
    from logctl.wire.messages.describe_compaction import DescribeCompactionRequest

    request = DescribeCompactionRequest(None if topics is None else list(topics))
    responses, missing = cluster.scatter(dict.fromkeys(sorted(cluster.brokers), request), deadline)
    entries = {
        (node, (topic.name, entry.partition_index)): entry
        for node, response in responses.items()
        for topic in response.topics
        for entry in topic.partitions
    }
    return ReplicaResults(entries, missing)


def compact_partitions(
    cluster: Cluster, partitions: Iterable[TopicPartition], deadline: Deadline
) -> ReplicaResults[CompactPartitionsPartitionResult]:
    """Ask every broker to compact its replicas of these partitions, and return the result for each replica."""
    from logctl.wire.messages.compact_partitions import CompactPartitionsRequest, CompactPartitionsTopic

    topics = [CompactPartitionsTopic(*topic) for topic in by_topic(partitions).items()]
    request = CompactPartitionsRequest(topics)
    responses, missing = cluster.scatter(dict.fromkeys(sorted(cluster.brokers), request), deadline)
    entries = {
        (node, (topic.name, entry.partition_index)): entry
        for node, response in responses.items()
        for topic in response.topics
        for entry in topic.partitions
    }
    return ReplicaResults(entries, missing)


def describe_damage(
    cluster: Cluster, addresses: Mapping[int, Address], deadline: Deadline
) -> Gathered[int, DescribeDamageResponse]:
    """Ask each broker for its damaged logs. Brokers are given by address, because metadata omits fenced brokers."""
    requests = {node: (address, damage_request()) for node, address in addresses.items()}
    return cluster.client.scatter(requests, deadline)


def describe_tiered_storage(
    cluster: Cluster, topics: Iterable[str] | None, deadline: Deadline
) -> Gathered[int, DescribeTieredStorageResponse]:
    """Ask each broker for the tiering state of its replicas of these topics, or of all tiered topics with None."""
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
    return response.is_running
