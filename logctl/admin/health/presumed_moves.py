"""Tells the new replicas of a reassignment from lagging replicas, for a user who may not list reassignments. Pure.

Metadata lists a new replica like a replica that has fallen out of sync. Such a replica is presumed to be new unless
there is evidence of a fault: its broker is down, an earlier view had it as a settled replica, or, without an earlier
view, the partition has too few replicas in sync and the topic does not list the replica as a throttled follower. The
check `under-replicated` reports the presumption as a gap.
"""

from __future__ import annotations

from collections.abc import Iterator

from logctl.admin.changes.snapshot import Partition, Topic
from logctl.admin.nodes.cluster_view import ClusterView, missing
from logctl.admin.partitions.partitions import STILL, settled_replicas
from logctl.client.positions import TopicPartition
from logctl.client.routing import PartitionReassignment


def presumed_moves(view: ClusterView, earlier: ClusterView | None) -> dict[TopicPartition, PartitionReassignment]:
    """Return a move for each partition whose lagging replicas may be new. The replicas that will leave are unknown, so
    `removing` repeats the new replicas, and the partition keeps its former replica count."""
    return {
        (name, partition.number): PartitionReassignment(adding, adding, partition.replicas)
        for name, topic in view.topics.items()
        for partition, new in _new_replicas(topic, view, earlier)
        if (adding := tuple(broker for broker in new if broker in view.brokers))
    }


def _new_replicas(
    topic: Topic, view: ClusterView, earlier: ClusterView | None
) -> Iterator[tuple[Partition, list[int]]]:
    """Yield the partitions that have a leader and lag, each with the lagging replicas that may be new."""
    lagging = [entry for entry in topic.partitions if entry.leader is not None and len(entry.isr) < len(entry.replicas)]
    if not lagging:
        return
    settled, needed = _settled_before(topic, earlier), _needed_in_sync(topic, view.min_isr.get(topic.name, 0))
    throttled = set(view.throttled_followers.get(topic.name, "").replace(" ", "").split(","))
    for partition in lagging:
        if partition.number in settled:
            yield partition, missing(partition, settled[partition.number])
        elif len(partition.isr) >= needed:
            yield partition, missing(partition)
        else:
            yield partition, [broker for broker in missing(partition) if f"{partition.number}:{broker}" in throttled]


def _settled_before(topic: Topic, earlier: ClusterView | None) -> dict[int, tuple[int, ...]]:
    """Return each partition's replicas in the earlier view, without those that were being added."""
    before = earlier.topics.get(topic.name) if earlier else None
    if earlier is None or before is None or before.topic_id != topic.topic_id:
        return {}
    return {
        partition.number: settled_replicas(partition, earlier.moves.get((topic.name, partition.number), STILL))
        for partition in before.partitions
    }


def _needed_in_sync(topic: Topic, min_isr: int) -> int:
    """Return how many replicas a sound partition has in sync: the replication factor where a partition shows it, and
    one more than a min.insync.replicas above 1.

    A reassignment lists the replicas that leave last. So a partition has no surplus if its last replica lags."""
    counts = (
        len(partition.replicas)
        for partition in topic.partitions
        if not (lagging := missing(partition)) or lagging[-1] == partition.replicas[-1]
    )
    return max(min(counts, default=0), min_isr + 1 if min_isr > 1 else 0)
