"""The assigned replicas of partitions: which are down or out of sync, and their sizes.

Each broker compacts its own copy of a log, so a leader's log proves nothing about its followers.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import Final, NamedTuple

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.listings.wording import with_noun
from logctl.client.admin.log_dirs import log_dirs_by_broker
from logctl.client.connection.link import NotOffered
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, by_topic
from logctl.client.routing import Cluster

DOWN: Final = "down"
OUT_OF_SYNC: Final = "out of sync"
_REPAIRS: Final = {
    DOWN: "start broker {} or move its replicas, and repeat the command when they are in sync",
    OUT_OF_SYNC: "repeat the command when the replicas of broker {} are in sync",
}
_OTHER_REPAIR: Final = "check broker {} and its log cleaner, and repeat the command, if needed with a longer --timeout"


class AssignedReplica(NamedTuple):
    topic: str
    partition: int
    broker: int

    @property
    def place(self) -> TopicPartition:
        return self.topic, self.partition


def assigned_replicas(
    cluster: Cluster, places: Collection[TopicPartition], deadline: Deadline
) -> dict[AssignedReplica, str]:
    """Return each replica of the partitions with DOWN, OUT_OF_SYNC, or '' if it is in sync."""
    wanted, states = set(places), {}
    for topic in cluster.lookup(deadline, list(by_topic(places))).topics if places else ():
        for entry in topic.partitions:
            for broker in entry.replica_nodes if (topic.name, entry.partition_index) in wanted else ():
                is_down = broker not in cluster.brokers or broker in entry.offline_replicas
                state = DOWN if is_down else "" if broker in entry.isr_nodes else OUT_OF_SYNC
                states[AssignedReplica(topic.name, entry.partition_index, broker)] = state
    return dict(sorted(states.items()))


def replica_sizes(
    cluster: Cluster, replicas: Iterable[AssignedReplica], deadline: Deadline
) -> dict[AssignedReplica, int]:
    """Return the size in bytes of each replica's log. Unknown sizes are left out."""
    wanted = {replica for replica in replicas if replica.broker in cluster.brokers}
    held = {
        broker: by_topic(replica.place for replica in wanted if replica.broker == broker)
        for broker in {replica.broker for replica in wanted}
    }
    try:
        answers = log_dirs_by_broker(cluster, held, deadline).answers
    except NotOffered:
        return {}
    return {
        replica: entry.size_bytes
        for broker, log_dirs in answers.items()
        for log_dir in log_dirs
        for entry in log_dir.replicas
        if not entry.is_future and (replica := AssignedReplica(entry.topic, entry.partition, broker)) in wanted
    }


def partitions_text(numbers: Collection[int]) -> str:
    """Return 'partition 1' or 'partitions 1, 2'."""
    return with_noun("partition", numbers, 10)


def by_broker(reasons: Mapping[AssignedReplica, str]) -> dict[tuple[str, int, str], list[int]]:
    """Return the partition numbers by topic, broker and reason, without the replicas whose reason is empty."""
    numbers: dict[tuple[str, int, str], list[int]] = {}
    for (topic, number, broker), reason in sorted(reasons.items()):
        if reason:
            numbers.setdefault((topic, broker, reason), []).append(number)
    return numbers


def uncompacted_replicas(reasons: Mapping[AssignedReplica, str], verb: str = "is not") -> Iterator[Consequence]:
    """Yield a warning for each broker and topic with such replicas. A reason completes 'the replica is'."""
    for (topic, broker, reason), numbers in by_broker(reasons).items():
        message = (
            f"topic {topic} {verb} compacted on broker {broker}, which keeps the old records of "
            f"{partitions_text(numbers)}: the replica is {reason}"
        )
        advice = repair_advice(broker, reason)
        yield warning("replicas-uncompacted", message, advice, topic=topic, broker=broker, partitions=numbers)


def repair_advice(broker: int, reason: str) -> str:
    """Return what to do about a replica that was left out for this reason."""
    return _REPAIRS.get(reason, _OTHER_REPAIR).format(broker)
