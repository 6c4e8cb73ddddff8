"""The age of the oldest unread record, with a bounded number of fetches in each reading.

A position is a partition and the offset at which a group stands. The timestamp of the record at a position is kept
while a group stays there, so a stalled group costs one fetch. Positions that have not moved since the last reading are
fetched first, then those with the largest lag. Fetches that remain renew old results, because compaction can remove
the record.
"""

from __future__ import annotations

import heapq
import time
from collections.abc import Callable, Mapping
from itertools import chain, filterfalse, islice
from typing import Final, NamedTuple

from logctl.admin.groups.lag.measure import oldest_unread
from logctl.admin.groups.markers import MarkerFilter, Position
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import DeadlineExceeded, LogctlError

_RENEW_AFTER_S: Final = 60.0
_SINGLE_ROUNDS: Final = 32
"""Positions on each broker that cost one batch and one round trip each. Further positions share their requests."""


class UnreadRecords(NamedTuple):
    """`timestamps_ms`: of the first record at each position. `empty`: positions that only transaction markers and
    aborted records follow. `unmeasured`: the number of positions beyond the limit of fetches.
    `without_timestamp`: positions whose first record has no timestamp."""

    timestamps_ms: Mapping[Position, int]
    empty: frozenset[Position]
    unmeasured: int
    failures: Mapping[str, LogctlError]
    without_timestamp: frozenset[Position] = frozenset()


class _FetchedPosition(NamedTuple):
    """`timestamp_ms`: None for a record without a timestamp."""

    timestamp_ms: int | None
    fetched_s: float


class TimeLagReader:
    def __init__(self, fetch_limit: int, clock: Callable[[], float] = time.monotonic) -> None:
        self._fetch_limit = fetch_limit
        self._clock = clock
        self._markers = MarkerFilter(clock)
        self._fetched: dict[Position, _FetchedPosition] = {}
        self._empty_until: dict[Position, int] = {}
        self._earlier: Mapping[Position, int] = {}
        self._topic_ids: dict[str, bytes] = {}

    def read(self, cluster: Cluster, ends: Mapping[Position, int], deadline: Deadline) -> UnreadRecords:
        """`ends`: the last stable offset behind each position that lags."""
        self._forget(cluster, ends)
        unknown = dict(ends)
        for position in (*self._fetched, *self._empty_until):
            unknown.pop(position, None)
        chosen = self._chosen(unknown)
        self._earlier = ends
        failures: dict[str, LogctlError] = {}
        self._fetch(cluster, {at: ends[at] for at in chosen}, failures, deadline)
        for position in chosen:
            unknown.pop(position, None)
        empty = self._markers.without_records(cluster, unknown, deadline)
        timestamps_ms = {at: stamp for at, (stamp, _) in self._fetched.items() if stamp is not None}
        unmeasured = len(unknown) - len(empty)
        without_timestamp = frozenset(self._fetched.keys() - timestamps_ms.keys())
        without_records = frozenset((*empty, *self._empty_until))
        return UnreadRecords(timestamps_ms, without_records, unmeasured, failures, without_timestamp)

    def _forget(self, cluster: Cluster, ends: Mapping[Position, int]) -> None:
        """Drop the positions that groups have left, and those of topics that were created again."""
        same = {topic for topic, topic_id in self._topic_ids.items() if cluster.topic_ids.get(topic) == topic_id}
        self._fetched = {at: fetched for at, fetched in self._fetched.items() if at in ends and at[0] in same}
        self._empty_until = {at: end for at, end in self._empty_until.items() if ends.get(at) == end and at[0] in same}
        self._topic_ids = dict(cluster.topic_ids)

    def _chosen(self, unknown: Mapping[Position, int]) -> list[Position]:
        by_lag, has_stayed = sorted(unknown, key=lambda at: at[2] - unknown[at]), self._earlier.__contains__
        chosen = list(islice(chain(filter(has_stayed, by_lag), filterfalse(has_stayed, by_lag)), self._fetch_limit))
        due_s = self._clock() - _RENEW_AFTER_S
        due = ((fetched_s, at) for at, (_, fetched_s) in self._fetched.items() if fetched_s <= due_s)
        return chosen + [at for _, at in heapq.nsmallest(self._fetch_limit - len(chosen), due)]

    def _fetch(
        self, cluster: Cluster, ends: Mapping[Position, int], failures: dict[str, LogctlError], deadline: Deadline
    ) -> None:
        found = oldest_unread(cluster, ends, failures, deadline, single_rounds=_SINGLE_ROUNDS)
        for position, end in ends.items():
            self._fetched.pop(position, None)
            oldest = found.get(position)
            if oldest and oldest.read_all:
                self._empty_until[position] = end
            elif oldest and oldest.offset is not None:
                self._fetched[position] = _FetchedPosition(oldest.timestamp_ms, self._clock())
            elif not failures:
                failures["records"] = DeadlineExceeded("fetching records to measure the lag in seconds timed out")
