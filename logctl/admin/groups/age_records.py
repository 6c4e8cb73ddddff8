"""Fetches the oldest unread record at positions.

A position is a partition and the offset at which a group stands. The record at a position is kept while a group stays
there, so a stalled group costs one fetch. Old results are renewed in partitions that have been written since, because
compaction can remove the record. So an idle cluster gets no further Fetch.
"""

from __future__ import annotations

import heapq
from collections.abc import Callable, Container, Iterable, Mapping
from functools import partial
from itertools import chain, islice, zip_longest
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.groups.markers import Position
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import TopicPartition
from logctl.client.reading import all_together
from logctl.client.routing import Cluster
from logctl.common.durations import record_age_ms
from logctl.common.errors import DeadlineExceeded, LogctlError

if TYPE_CHECKING:
    from logctl.admin.records.sample import SampledRecords

_RENEW_AFTER_S: Final = 300.0
_RENEWALS_AT_ONCE: Final = 200
_SINGLE_ROUNDS: Final = 32
"""Positions on each broker that cost one batch and one request each. Further positions share their requests."""
_FEW_ROUNDS: Final = 8
_USUAL_BATCH_BYTES: Final = 16 << 10
"""The default batch.size of Java producers."""


class OldestUnread(NamedTuple):
    """The first record at a position. `timestamp_ms`: None if the record has none, or a timestamp in the future. `end`
    and `fetched_s`: the partition's end and the time at which the record was fetched."""

    timestamp_ms: int | None
    offset: int
    record_bytes: int = 0
    end: int = 0
    fetched_s: float = 0.0


class UnreadRecords:
    """The records at the positions of the latest sample."""

    def __init__(self, clock: Callable[[], float]) -> None:
        self._clock = clock
        self._ends: Mapping[Position, int] = {}
        self._limit: int | None = None
        self.fetched: dict[Position, OldestUnread] = {}
        self.empty_until: dict[Position, int] = {}
        """The positions that only transaction markers and aborted records follow, up to this end."""
        self.asked: set[Position] = set()
        """The positions at which this sample has tried a fetch."""
        self.failures: dict[str, LogctlError] = {}

    def __contains__(self, at: Position) -> bool:
        return at in self.fetched or at in self.empty_until

    def unknown(self, positions: Iterable[Position]) -> list[Position]:
        """Return the distinct positions that have no result."""
        return [at for at in dict.fromkeys(positions) if at not in self.fetched and at not in self.empty_until]

    def begin(self, ends: Mapping[Position, int], topics: Container[str], limit: int | None) -> None:
        """Begin a sample with at most `limit` fetches. `ends`: the last stable offset behind each position. Results at
        other positions, and outside `topics`, are dropped."""
        self._ends, self._limit, self.asked, self.failures = ends, limit, set(), {}
        self.fetched = {at: record for at, record in self.fetched.items() if at in ends and at.topic in topics}
        self.empty_until = {
            at: end for at, end in self.empty_until.items() if ends.get(at) == end and at.topic in topics
        }

    def fetch(self, cluster: Cluster, positions: Iterable[Position], deadline: Deadline) -> None:
        """Fetch at the positions that have no result, once in a sample."""
        self._fetch(cluster, [at for at in self.unknown(positions) if at not in self.asked], deadline)

    def renew(self, cluster: Cluster, deadline: Deadline) -> None:
        """Fetch the records again that compaction may have removed, the oldest results first."""
        due_s, results = self._clock() - _RENEW_AFTER_S, self.fetched.items()
        due = ((old.fetched_s, at) for at, old in results if old.fetched_s <= due_s and old.end != self._ends[at])
        self._fetch(cluster, [at for _, at in heapq.nsmallest(_RENEWALS_AT_ONCE, due)], deadline)

    def _fetch(self, cluster: Cluster, positions: list[Position], deadline: Deadline) -> None:
        """Fetch the first record at each position. A Fetch names a partition once, so the positions of several groups
        in one partition take turns."""
        if self._limit is not None:
            positions = positions[: self._limit - len(self.asked)]
        self.asked.update(positions)
        ends, failures, single_rounds = {at: self._ends[at] for at in positions}, self.failures, _SINGLE_ROUNDS
        if positions and cluster.reading is not None:
            positions, single_rounds = self._fetch_together(cluster, ends, deadline), 0
        while positions and not deadline.expired:
            from logctl.admin.records.sample import Span, glance

            turn: dict[TopicPartition, Position] = {at.partition: at for at in reversed(positions)}
            spans = {place: Span(at.offset, ends[at]) for place, at in turn.items()}
            samples = glance(cluster, spans, deadline, single_rounds=single_rounds)
            single_rounds = max(0, single_rounds - max(map(len, cluster.by_leader(turn).values())))
            for place, sample in samples.found.items():
                self._keep(turn[place], ends[turn[place]], sample)
            failures.update((f"{topic}-{number}", error) for (topic, number), error in samples.failures.items())
            positions = [at for at in positions if turn[at.partition] != at and at.partition not in samples.failures]
        if positions and not failures:
            failures["records"] = DeadlineExceeded("fetching records to measure the lag in seconds timed out")

    def _fetch_together(self, cluster: Cluster, ends: Mapping[Position, int], deadline: Deadline) -> list[Position]:
        """Send all requests for single batches at once, and return the positions that are left. If that would take
        more than a few requests, one request to each broker first fetches the batches of usual size."""
        from logctl.admin.records.sample import Span, first_batches

        left = dict(ends)

        def turns_of(positions: Iterable[Position]) -> list[list[Position]]:
            by_leader: dict[int, list[Position]] = {}
            for at in positions:
                [leader] = cluster.by_leader([at.partition])
                by_leader.setdefault(leader, []).append(at)
            return [list(filter(None, turn)) for turn in islice(zip_longest(*by_leader.values()), _SINGLE_ROUNDS)]

        def fetch(positions: Iterable[Position], max_bytes: int = 1) -> None:
            turn = {at.partition: at for at in positions}
            spans = {place: Span(at.offset, ends[at]) for place, at in turn.items()}
            for place, sample in first_batches(cluster, spans, deadline, max_bytes).items():
                self._keep(turn[place], left.pop(turn[place]), sample)

        if len(turns := turns_of(ends)) > _FEW_ROUNDS:
            fetch(chain(*turns), _USUAL_BATCH_BYTES)
            turns = turns_of(at for at in chain(*turns) if at in left)
        all_together(cluster, (partial(fetch, turn) for turn in turns))
        return list(left)

    def _keep(self, at: Position, end: int, sample: SampledRecords) -> None:
        if sample.records:
            record = sample.records[0]
            stamp_ms = None if record_age_ms(record.timestamp, now_ms()) is None else record.timestamp
            self.fetched[at] = OldestUnread(stamp_ms, record.offset, sample.record_bytes, end, self._clock())
        else:
            self.fetched.pop(at, None)
            self.empty_until[at] = end
