"""The disk space of topics: per topic and per broker, for leaders and for all replicas.

The leaders' bytes are what the topic holds; all replicas' bytes are what it costs on disk, copies in the making
included. Both are sums over the log directories that the brokers describe, without indexes. If a broker did not answer,
its share is missing, and the sum is marked as incomplete.

The same request asks for a partition of the metadata topic of tiered storage. Only if a broker has that partition are
the remote parts of the topics read.
"""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Collection
from itertools import chain, groupby
from operator import attrgetter
from typing import Final, NamedTuple

from logctl.admin.changes.snapshot import Topic
from logctl.admin.topics.byte_rates import LogSample
from logctl.admin.topics.listing import BrokerSize
from logctl.admin.topics.tier_status import TopicTier, tier_status
from logctl.admin.topics.topics import TopicSelection, list_topics
from logctl.client.admin.log_dirs import Directories, describe_log_dirs
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, by_topic
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import LogctlError, Unreachable
from logctl.tier.names import METADATA_TOPIC


class TopicSize(NamedTuple):
    """The disk space of one topic. `leader_bytes` None: the leader of a partition did not report it. `all_bytes` is the
    sum of the reported sizes; `complete`: every replica was reported. `tier`: None unless the topic is
    tiered."""

    name: str
    partitions: int
    leader_bytes: int | None
    all_bytes: int
    complete: bool
    brokers: list[BrokerSize]
    tier: TopicTier | None = None

    @property
    def total_bytes(self) -> int | None:
        """Return the size of one copy of all records, local or remote; None if a part is not reported."""
        if self.tier is None:
            return self.leader_bytes
        local, remote = self.tier.total("local_bytes"), self.tier.total("remote_only_bytes")
        return None if local is None or remote is None else local + remote


class Sizes(NamedTuple):
    """The sizes of the selected topics. `sample`: the answers, from which a later look works out the bytes written."""

    topics: list[TopicSize]
    failures: dict[str, LogctlError]
    cluster_id: str | None
    sample: LogSample = LogSample({}, {}, 0.0)


_ASK_FOR_ALL_FROM: Final = 1000
"""So many partitions are asked about by asking about all: the names alone would be a large request."""


def topic_sizes(cluster: Cluster, selection: TopicSelection, deadline: Deadline) -> Sizes:
    """Return the sizes of the topics selected. Raises as `list_topics` and `describe_log_dirs` do."""
    selected = list_topics(cluster, selection, deadline)
    wanted = {topic.name: [partition.number for partition in topic.partitions] for topic in selected.topics}
    if not wanted:
        return Sizes([], dict(selected.failures), selected.cluster_id)
    few = sum(map(len, wanted.values())) < _ASK_FOR_ALL_FROM
    asked = {METADATA_TOPIC: [0], **wanted} if few else None
    directories = describe_log_dirs(cluster, deadline, list(cluster.brokers), asked)
    failures = {**selected.failures, **directories.failures, **_absent(selected.topics, directories)}
    by_broker = {broker: list(entries) for broker, entries in groupby(directories.found, attrgetter("broker"))}
    sample = LogSample({topic.name: topic for topic in selected.topics}, by_broker, time.monotonic())
    sizes = sum_up(selected.topics, directories)
    if any(replica.topic == METADATA_TOPIC for _, replica in directories.replicas()):
        status = tier_status(cluster, wanted, deadline)
        sizes = [size._replace(tier=status.topics.get(size.name)) for size in sizes]
        failures = {**status.failures, **failures}
    return Sizes(sizes, failures, selected.cluster_id, sample)


def partition_sizes(
    cluster: Cluster, places: Collection[TopicPartition], deadline: Deadline
) -> tuple[dict[TopicPartition, int], list[str]]:
    """Return the size of each partition's log on its leader, and a sentence for each reason why sizes are missing."""
    led = cluster.by_leader(places)
    if not (leaders := led.keys() & cluster.brokers):
        return {}, []
    asked = by_topic(places) if len(places) < _ASK_FOR_ALL_FROM else None
    try:
        directories = describe_log_dirs(cluster, deadline, leaders, asked)
    except LogctlError as error:
        return {}, [f"sizes are unknown: {error.message}"]
    leader_of = {place: broker for broker, own in led.items() for place in own}
    sizes = {
        (replica.topic, replica.partition): replica.size_bytes
        for directory, replica in directories.replicas()
        if leader_of.get((replica.topic, replica.partition)) == directory.broker and not replica.is_future
    }
    return sizes, [f"sizes are missing: {error.message}" for error in directories.failures.values()]


def _absent(topics: list[Topic], directories: Directories) -> dict[str, LogctlError]:
    """Return an error for each offline broker that has replicas of the topics."""
    having = {broker for topic in topics for partition in topic.partitions for broker in partition.replicas}
    return {
        f"broker {broker}": Unreachable(
            f"broker {broker} has replicas of the selected topics but is offline", _start_hint()
        )
        for broker in sorted(having.difference(directories.brokers))
    }


class _Held(NamedTuple):
    """One broker's report on one topic: the size of each partition's log, and of the copies in the making."""

    logs: dict[int, int]
    copies: dict[int, int]


def sum_up(topics: list[Topic], directories: Directories) -> list[TopicSize]:
    """Sum the reported replica sizes for each topic."""
    held: dict[str, dict[int, _Held]] = {topic.name: {} for topic in topics}
    for directory in directories.found:
        for name, replicas in groupby(directory.replicas, attrgetter("topic")):
            if name in held:
                logs, copies = held[name].setdefault(directory.broker, _Held({}, {}))
                for replica in replicas:
                    (copies if replica.is_future else logs)[replica.partition] = replica.size_bytes
    # A broker that is down is not among those the cluster lists, yet its replicas are among the topic's.
    certain = set(directories.brokers) - directories.silent()
    return [_size_of(topic, held[topic.name], certain) for topic in topics]


def _size_of(topic: Topic, held: dict[int, _Held], certain: set[int]) -> TopicSize:
    leading = [
        held[partition.leader].logs.get(partition.number) if partition.leader in held else None
        for partition in topic.partitions
    ]
    having = Counter(chain.from_iterable(partition.replicas for partition in topic.partitions))
    reported = [size for size in leading if size is not None]
    sizes = {broker: sum(mine.logs.values()) + sum(mine.copies.values()) for broker, mine in held.items()}
    is_whole = all(broker in held and len(held[broker].logs) >= count for broker, count in having.items())
    return TopicSize(
        topic.name,
        len(topic.partitions),
        sum(reported) if len(reported) == len(leading) else None,
        sum(sizes.values()),
        is_whole and certain.issuperset(having),
        [BrokerSize(broker=broker, replicas=having[broker], size_bytes=sizes.get(broker)) for broker in sorted(having)],
    )


def _start_hint() -> str:
    return f"run {Command('node list')} to find the offline brokers"
