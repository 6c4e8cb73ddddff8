"""Bytes a second that producers write, on any cluster: the growth of the leaders' logs between two samples.

Only the leader's replica counts, and only if the same directory had it in both samples, so followers and moves add
nothing. An interval in which a log shrank or its start moved says nothing about the writes: retention or compaction has
removed an unknown amount. The partition then keeps its last rate for a while, and after that its rate is unknown.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from heapq import nlargest
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.common.errors import LogctlError

if TYPE_CHECKING:
    from logctl.admin.changes.snapshot import Topic
    from logctl.client.admin.log_dirs import BrokerLogDir
    from logctl.client.deadline import Deadline
    from logctl.client.positions import TopicPartition
    from logctl.client.routing import Cluster

    ReadStarts = Callable[[Collection[TopicPartition]], Mapping[TopicPartition, int]]

_MIN_INTERVAL_S: Final = 1.5
_SAMPLE_S: Final = 1.0
_KEPT_S: Final = 60.0
_STARTS_MAX: Final = 1000
"""The start offsets are read of so many partitions, those that grew most."""
_PATIENCE_S: Final = 2.0


class ByteRates(NamedTuple):
    """Bytes a second. A topic or broker whose rate is unknown is left out."""

    by_topic: Mapping[str, float]
    by_broker: Mapping[int, float]


class LogSample(NamedTuple):
    """One reading of the brokers' log directories. `log_dirs`: by broker. `taken_s`: by a monotonic clock."""

    topics: Mapping[str, Topic]
    log_dirs: Mapping[int, Sequence[BrokerLogDir]]
    taken_s: float


class WriteMeter:
    """Remembers the sizes of the last sample, and the rate and start offset of each partition that was written."""

    def __init__(self) -> None:
        self.rates = ByteRates({}, {})
        self._log_dirs: object = None
        self._taken_s: float | None = None
        self._sizes: dict[TopicPartition, tuple[tuple[int, str], int]] = {}
        self._starts: Mapping[TopicPartition, int] = {}
        self._measured: dict[TopicPartition, tuple[float, float]] = {}

    def add(self, sample: LogSample, read_starts: ReadStarts) -> ByteRates:
        """Take a sample, unless it has the log directories of the last sample, and return the newest rates."""
        span_s = _MIN_INTERVAL_S if self._taken_s is None else sample.taken_s - self._taken_s
        if sample.log_dirs is self._log_dirs or span_s < _MIN_INTERVAL_S:
            return self.rates
        before, self._sizes = self._sizes, sizes_on_leaders(sample)
        self._log_dirs, self._taken_s = sample.log_dirs, sample.taken_s
        growth = {
            partition: size_bytes - before[partition][1]
            for partition, (directory, size_bytes) in self._sizes.items()
            if partition in before and before[partition][0] == directory
        }
        changed = nlargest(_STARTS_MAX, filter(growth.__getitem__, growth), key=growth.__getitem__)
        watched = [*changed, *(self._starts.keys() & growth.keys()).difference(changed)][:_STARTS_MAX]
        earlier_starts, self._starts = self._starts, read_starts(watched) if watched else {}
        for partition, start in self._starts.items():
            if earlier_starts.get(partition, start) != start:
                del growth[partition]
        self._measured = {key: entry for key, entry in self._measured.items() if sample.taken_s - entry[0] <= _KEPT_S}
        self._measured.update((key, (sample.taken_s, rate)) for key, rate in _rates(growth, span_s).items())
        self.rates = self._sums(sample) if self._measured else ByteRates({}, {})
        return self.rates

    def _sums(self, sample: LogSample) -> ByteRates:
        """Sum the partitions' rates by topic and by broker. A topic needs the rate of each partition that has a leader;
        for a broker, one known rate is enough."""
        by_topic: dict[str, float] = {}
        by_broker = dict.fromkeys(sample.log_dirs.keys() - {place[0] for place, _ in self._sizes.values()}, 0.0)
        for name, topic in sample.topics.items():
            total, is_known = 0.0, True
            for partition in topic.partitions:
                entry = self._measured.get((name, partition.number))
                if partition.leader is None:
                    continue
                if entry is None or partition.leader not in sample.log_dirs:
                    is_known = False
                else:
                    total += entry[1]
                    by_broker[partition.leader] = by_broker.get(partition.leader, 0.0) + entry[1]
            if is_known:
                by_topic[name] = total
        return ByteRates(by_topic, by_broker)


def write_rates(
    cluster: Cluster, places: Collection[TopicPartition], deadline: Deadline
) -> dict[TopicPartition, float]:
    """Measure the bytes a second of these partitions once. Logs of unknown size, or that shrank, are left out."""
    from logctl.client.admin.log_dirs import leader_sizes

    with suppress(LogctlError):
        cluster.refresh(deadline, {topic for topic, _ in places})
        if before := leader_sizes(cluster, places, deadline):
            began_s = time.monotonic()
            deadline.pause(_SAMPLE_S)
            after = leader_sizes(cluster, before, deadline)
            growth = {place: after[place] - size for place, size in before.items() if place in after}
            return _rates(growth, time.monotonic() - began_s)
    return {}


def _rates(growth: Mapping[TopicPartition, int], span_s: float) -> dict[TopicPartition, float]:
    """Return the bytes a second of the logs that did not shrink."""
    return {partition: grown / span_s for partition, grown in growth.items() if grown >= 0}


def sizes_on_leaders(sample: LogSample) -> dict[TopicPartition, tuple[tuple[int, str], int]]:
    """Return the broker, the directory and the size of each leader's replica."""
    leaders = {
        (name, entry.number): entry.leader for name, topic in sample.topics.items() for entry in topic.partitions
    }
    sizes = {}
    for directory in (directory for directories in sample.log_dirs.values() for directory in directories):
        place = directory.broker, directory.path
        for replica in directory.replicas:
            partition = replica.topic, replica.partition
            if leaders.get(partition) == directory.broker and not replica.is_future:
                sizes[partition] = place, replica.size_bytes
    return sizes


def local_starts(
    cluster: Cluster, deadline: Deadline, has_tiers: bool, partitions: Collection[TopicPartition]
) -> dict[TopicPartition, int]:
    """Return the first offset on disk of those partitions whose leaders answer soon."""
    from logctl.client.admin.partition_offsets import spots_at
    from logctl.wire.special_timestamps import EARLIEST, EARLIEST_LOCAL

    try:
        timestamp = EARLIEST_LOCAL if has_tiers else EARLIEST
        spots = spots_at(cluster, partitions, timestamp, False, deadline.at_most(_PATIENCE_S))
    except LogctlError:
        return {}
    return {partition: spot.offset for partition, spot in spots.found.items()}
