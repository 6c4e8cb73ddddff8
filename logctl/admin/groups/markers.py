"""Finds the lag that consists of transaction markers and aborted records alone, in any number of partitions.

Only a Fetch shows whether a record lies between a committed offset and the last stable offset, so the fetches are
limited. One partition of each topic shows whether the topic is transactional: the partition with the smallest lag. Of
the transactional topics, all partitions with a lag of a few offsets are fetched, which costs few bytes. The others are
fetched in rounds, smallest lag first, until a round finds a record in each of them or the time is up. Results are kept
while a group stays at its offset, so repeated samples resolve the rest, and fetch nothing for idle groups.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from operator import itemgetter
from typing import Final, NamedTuple

from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError

_SMALL_LAG: Final = 8
_LARGE_LAGS_FETCHED: Final = 200
_PLAIN_FOR_S: Final = 60.0
"""How long a topic without transactions is not sampled again."""
_PATIENCE_S: Final = 3.0


class Position(NamedTuple):
    """The offset at which a group stands in a partition."""

    topic: str
    number: int
    offset: int

    @property
    def partition(self) -> TopicPartition:
        return self.topic, self.number


class MarkerFilter:
    def __init__(self, clock: Callable[[], float]) -> None:
        self._clock = clock
        self._transactional: set[str] = set()
        self._plain_until_s: dict[str, float] = {}
        self._empty_until: dict[Position, int] = {}
        self._with_record: set[Position] = set()
        self._ends: Mapping[Position, int] = {}
        self._topic_ids: dict[str, bytes] = {}
        self.record_bytes: dict[str, int] = {}
        """The mean size of a record in the batch that was last fetched from each topic."""

    def without_records(self, cluster: Cluster, ends: Mapping[Position, int], deadline: Deadline) -> list[Position]:
        """Return the positions that have no record for a read_committed consumer before their end. A position that
        cannot be fetched in time is left out."""
        self._forget(cluster, ends)
        now_s, patience = self._clock(), deadline.at_most(min(_PATIENCE_S, deadline.left_s / 2))
        self._plain_until_s = {topic: until_s for topic, until_s in self._plain_until_s.items() if until_s > now_s}
        sampled = self._transactional | self._plain_until_s.keys()
        if ends == self._ends:  # nothing was written since these topics were sampled
            sampled |= set(map(itemgetter(0), self._with_record))
        self._ends = ends
        topics = set(map(itemgetter(0), ends))
        unknown = self._unresolved(ends, topics - sampled)
        samples = _within_limit({position.topic: position for position in reversed(unknown)}.values(), ends)
        self._plain_until_s.update((topic, now_s + _PLAIN_FOR_S) for topic, _, _ in samples)
        with suppress(LogctlError):
            self._fetch(cluster, samples, ends, patience)
            while positions := _within_limit(self._unresolved(ends, topics & self._transactional), ends):
                self._fetch(cluster, positions, ends, patience)
                if not any(self._empty_until.get(at, -1) >= ends[at] for at in positions[-_LARGE_LAGS_FETCHED:]):
                    break
        return [position for position, offset in self._empty_until.items() if offset >= ends[position]]

    def _forget(self, cluster: Cluster, ends: Mapping[Position, int]) -> None:
        """Drop the positions that groups have left, and those of topics that were created again."""
        same = {topic for topic, topic_id in self._topic_ids.items() if cluster.topic_ids.get(topic) == topic_id}
        self._empty_until = {at: end for at, end in self._empty_until.items() if at in ends and at.topic in same}
        self._with_record = {at for at in self._with_record if at in ends and at.topic in same}
        self.record_bytes = {topic: size for topic, size in self.record_bytes.items() if topic in same}
        self._topic_ids = dict(cluster.topic_ids)

    def _unresolved(self, ends: Mapping[Position, int], topics: set[str]) -> list[Position]:
        """Return the positions in these topics that still need a fetch, the smallest lag first."""
        if not topics:
            return []
        positions = (
            position
            for position, end in ends.items()
            if position.topic in topics
            and position not in self._with_record
            and self._empty_until.get(position, position.offset) < end
        )
        return sorted(positions, key=lambda position: ends[position] - position.offset)

    def _fetch(
        self, cluster: Cluster, positions: list[Position], ends: Mapping[Position, int], deadline: Deadline
    ) -> None:
        """Fetch at each position, and remember whether a record follows. A Fetch names a partition once, so the
        positions of several groups in one partition take turns."""
        while positions and not deadline.expired:
            from logctl.admin.records.sample import Span, glance

            turn: dict[TopicPartition, Position] = {position.partition: position for position in positions}
            spans = {partition: Span(self._empty_until.get(at, at.offset), ends[at]) for partition, at in turn.items()}
            for partition, sampled in glance(cluster, spans, deadline).found.items():
                if sampled.transactional:
                    self._transactional.add(partition[0])
                if sampled.records:
                    self._with_record.add(turn[partition])
                    self.record_bytes[partition[0]] = sampled.record_bytes
                else:
                    self._empty_until[turn[partition]] = min(sampled.reached, spans[partition].end)
            positions = [position for position in positions if turn[position.partition] != position]


def _within_limit(positions: Iterable[Position], ends: Mapping[Position, int]) -> list[Position]:
    by_lag = sorted(positions, key=lambda position: ends[position] - position.offset)
    small = sum(ends[position] - position.offset <= _SMALL_LAG for position in by_lag)
    return by_lag[: small + _LARGE_LAGS_FETCHED]
