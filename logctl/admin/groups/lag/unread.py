"""The age of the oldest unread record, with a bounded number of fetches in each reading.

A position is a partition and the offset at which a group stands. The timestamp of the record at a position is kept
while a group stays there, so a stalled group costs one fetch. Positions that have not moved since the last reading are
fetched first, then those with the largest lag. Fetches that remain renew old results in partitions that have been
written since, because compaction can remove the record. So an idle cluster gets no further Fetch.
"""

from __future__ import annotations

import heapq
import time
from collections.abc import Callable, Container, Iterable, Mapping
from functools import partial
from itertools import chain, filterfalse, islice, zip_longest
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.groups.markers import MarkerFilter, Position
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import TopicPartition
from logctl.client.reading import all_together
from logctl.client.routing import Cluster
from logctl.common.durations import record_age_ms
from logctl.common.errors import DeadlineExceeded, LogctlError

if TYPE_CHECKING:
    from logctl.admin.groups.lag.measure import GroupLag, PartitionLag
    from logctl.admin.records.sample import SampledRecords

_RENEW_AFTER_S: Final = 300.0
_SINGLE_ROUNDS: Final = 32
"""Positions on each broker that cost one batch and one request each. Further positions share their requests."""


class OldestUnread(NamedTuple):
    """The first record at a position. `timestamp_ms`: None if the record has none, or a timestamp in the future. `end`
    and `fetched_s`: the partition's end and the time at which the record was fetched."""

    timestamp_ms: int | None
    offset: int
    record_bytes: int = 0
    end: int = 0
    fetched_s: float = 0.0


class UnreadRecords(NamedTuple):
    """`empty`: positions that only transaction markers and aborted records follow. `unmeasured`: the number of
    positions beyond the limit of fetches."""

    records: Mapping[Position, OldestUnread]
    empty: frozenset[Position]
    unmeasured: int
    failures: Mapping[str, LogctlError]


class TimeLagReader:
    def __init__(self, fetch_limit: int, clock: Callable[[], float] = time.monotonic) -> None:
        self._fetch_limit = fetch_limit
        self._clock = clock
        self._markers = MarkerFilter(clock)
        self._fetched: dict[Position, OldestUnread] = {}
        self._empty_until: dict[Position, int] = {}
        self._earlier: Mapping[Position, int] = {}
        self._topic_ids: dict[str, bytes] = {}

    def read(
        self,
        cluster: Cluster,
        ends: Mapping[Position, int],
        deadline: Deadline,
        wanted: Container[Position] | None = None,
        is_unlimited: bool = False,
    ) -> UnreadRecords:
        """Return the first record at each position. `ends`: the last stable offset behind each position that lags.
        Positions that are not `wanted`, or beyond the limit, are only checked for transaction markers."""
        self._forget(cluster, ends)
        unknown = dict(ends)
        for position in (*self._fetched, *self._empty_until):
            unknown.pop(position, None)
        candidates = [at for at in unknown if wanted is None or at in wanted]
        chosen = self._chosen(candidates, ends, len(ends) if is_unlimited else self._fetch_limit)
        self._earlier = ends
        failures: dict[str, LogctlError] = {}
        self._fetch(cluster, {at: ends[at] for at in chosen}, failures, deadline)
        for position in chosen:
            unknown.pop(position, None)
        empty = self._markers.without_records(cluster, unknown, deadline)
        without_records = frozenset((*empty, *self._empty_until))
        return UnreadRecords(self._fetched, without_records, len(unknown) - len(empty), failures)

    def _forget(self, cluster: Cluster, ends: Mapping[Position, int]) -> None:
        """Drop the positions that groups have left, and those of topics that were created again."""
        same = {topic for topic, topic_id in self._topic_ids.items() if cluster.topic_ids.get(topic) == topic_id}
        self._fetched = {at: fetched for at, fetched in self._fetched.items() if at in ends and at[0] in same}
        self._empty_until = {at: end for at, end in self._empty_until.items() if ends.get(at) == end and at[0] in same}
        self._topic_ids = dict(cluster.topic_ids)

    def _chosen(self, unknown: Iterable[Position], ends: Mapping[Position, int], limit: int) -> list[Position]:
        by_lag, has_stayed = sorted(unknown, key=lambda at: at[2] - ends[at]), self._earlier.__contains__
        chosen = list(islice(chain(filter(has_stayed, by_lag), filterfalse(has_stayed, by_lag)), limit))
        due_s = self._clock() - _RENEW_AFTER_S
        due = (
            (old.fetched_s, at) for at, old in self._fetched.items() if old.fetched_s <= due_s and old.end != ends[at]
        )
        return chosen + [at for _, at in heapq.nsmallest(limit - len(chosen), due)]

    def _fetch(
        self, cluster: Cluster, ends: Mapping[Position, int], failures: dict[str, LogctlError], deadline: Deadline
    ) -> None:
        """Fetch the first record at each position. A Fetch names a partition once, so the positions of several groups
        in one partition take turns."""
        positions, single_rounds = list(ends), _SINGLE_ROUNDS
        if positions and cluster.reading is not None:
            positions, single_rounds = self._fetch_together(cluster, ends, deadline), 0
        while positions and not deadline.expired:
            from logctl.admin.records.sample import Span, glance

            turn: dict[TopicPartition, Position] = {at[:2]: at for at in reversed(positions)}
            spans = {place: Span(at[2], ends[at]) for place, at in turn.items()}
            samples = glance(cluster, spans, deadline, single_rounds=single_rounds)
            single_rounds = max(0, single_rounds - max(map(len, cluster.by_leader(turn).values())))
            for place, sample in samples.found.items():
                self._keep(turn[place], ends[turn[place]], sample)
            failures.update((f"{topic}-{number}", error) for (topic, number), error in samples.failures.items())
            positions = [at for at in positions if turn[at[:2]] != at and at[:2] not in samples.failures]
        if positions and not failures:
            failures["records"] = DeadlineExceeded("fetching records to measure the lag in seconds timed out")

    def _fetch_together(self, cluster: Cluster, ends: Mapping[Position, int], deadline: Deadline) -> list[Position]:
        """Send all requests for single batches at once, and return the positions that are left."""
        from logctl.admin.records.sample import Span, first_batches

        left = dict(ends)
        by_leader: dict[int, list[Position]] = {}
        for at in ends:
            [leader] = cluster.by_leader([at[:2]])
            by_leader.setdefault(leader, []).append(at)

        def fetch(positions: Iterable[Position | None]) -> None:
            turn = {at[:2]: at for at in positions if at}
            spans = {place: Span(at[2], ends[at]) for place, at in turn.items()}
            for place, sample in first_batches(cluster, spans, deadline).items():
                self._keep(turn[place], left.pop(turn[place]), sample)

        turns = islice(zip_longest(*by_leader.values()), _SINGLE_ROUNDS)
        all_together(cluster, (partial(fetch, turn) for turn in turns))
        return list(left)

    def _keep(self, at: Position, end: int, sample: SampledRecords) -> None:
        if sample.records:
            record = sample.records[0]
            stamp_ms = None if record_age_ms(record.timestamp, now_ms()) is None else record.timestamp
            self._fetched[at] = OldestUnread(stamp_ms, record.offset, sample.record_bytes, end, self._clock())
        else:
            self._fetched.pop(at, None)
            self._empty_until[at] = end


def unread_ends(lags: Iterable[GroupLag]) -> dict[Position, int]:
    """Return the end offset for each distinct position that lags."""
    return {
        (entry.topic, entry.partition, begin): entry.end
        for lag in lags
        for entry in lag.partitions
        if entry.committed is not None
        and entry.end is not None
        and entry.lag
        and (begin := entry.aged_offset) < entry.end
    }


def with_unread(lags: Iterable[GroupLag], unread: UnreadRecords) -> list[GroupLag]:
    """Return the lags with their oldest unread records, and without the lag that holds no record."""
    places = {at[:2] for at in (*unread.records, *unread.empty)}
    return [
        lag._replace(
            partitions=tuple(_with_record(row, unread) if row[:2] in places else row for row in lag.partitions)
        )
        for lag in lags
    ]


def _with_record(entry: PartitionLag, unread: UnreadRecords) -> PartitionLag:
    if not entry.lag or entry.committed is None:
        return entry
    at = entry.topic, entry.partition, entry.aged_offset
    if record := unread.records.get(at):
        return entry._replace(
            oldest_ms=record.timestamp_ms, oldest_offset=record.offset, record_bytes=record.record_bytes
        )
    return entry._replace(read_all=True) if at in unread.empty and entry.share.front_until is None else entry
