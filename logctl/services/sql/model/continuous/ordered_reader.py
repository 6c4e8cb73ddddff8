"""Fetches the inputs of a continuous or push query, and cuts them into steps in the order of `RecordOrder`."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final, NamedTuple

import duckdb

from logctl.client.consuming.chunk_reader import ChunkReader
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.services.sql.model.continuous.event_time import EventTime
from logctl.services.sql.model.continuous.plan import QueryPlan
from logctl.services.sql.model.continuous.record_order import MISTIMED, ReadyRecords, RecordOrder, TopicChunks
from logctl.services.sql.model.continuous.row_times import RowTimes
from logctl.services.sql.model.continuous.step_size import StepSize
from logctl.services.sql.model.schemas import SqlSchemas
from logctl.wire.record_chunk import RecordChunk

_ELECTION_WAIT_S: Final = 3.0
"""How long a partition that cannot be fetched holds the other partitions back."""
_LEAST_SHARE_BYTES: Final = 32 << 10
_MAX_WAITING_BYTES: Final = 256 << 20
"""The order needs a whole batch of each partition. Beyond this size, only the buffered records are ordered."""


class StepRecords(NamedTuple):
    """`offsets`: of all partitions, behind these records. `records` includes the `mistimed`, which `chunks` lacks."""

    chunks: TopicChunks
    offsets: dict[TopicPartition, int]
    records: int = 0
    mistimed: int = 0


class OrderedReader:
    """Call `fetch` and `peek`, outside of a transaction, and `consume` when the step has succeeded. `database` has the
    query's pipeline. About `step_bytes` are ready for a step, and as much again waits for other partitions.

    `masked` replaces values with `mask`. `latest_ms` gets the highest ROWTIME of fetched records, and returns the time
    after which a record is mistimed."""

    def __init__(
        self,
        fetcher: ChunkReader,
        plan: QueryPlan,
        database: duckdb.DuckDBPyConnection,
        schemas: SqlSchemas | None,
        step_bytes: int,
        *,
        mask: str | None = None,
        masked: Callable[[RecordChunk, str], RecordChunk] = lambda chunk, topic: chunk,
        latest_ms: Callable[[int], int] = lambda highest_ms: highest_ms,
    ) -> None:
        self.fetcher = fetcher
        self.size = StepSize()
        fetcher.fetch_bytes = min(fetcher.fetch_bytes, step_bytes)
        self._step_bytes = step_bytes
        self._masked = masked
        self._latest_ms = latest_ms
        sides = {topic: side for side, topic in plan.timed_topics.items()}
        self._times = {topic: RowTimes(database, plan.sides[side], schemas, mask) for topic, side in sides.items()}
        stored = EventTime.load(database).stream_times_ms
        times_ms = {(topic, number): at for topic, side in sides.items() for number, at in stored.get(side, {}).items()}
        self._order = RecordOrder(list(sides), times_ms)
        self._only_lookups = False
        self._elections: dict[TopicPartition, Deadline] = {}
        self._peeked: dict[TopicPartition, int] = {}

    @property
    def has_backlog(self) -> bool:
        return not self._order.is_empty or bool(self._backlog())

    def hold_streams(self, is_held: bool) -> None:
        """Set whether only the lookup tables are fetched and handed out."""
        self._only_lookups = is_held
        for topic in self._times:
            (self.fetcher.pause if is_held else self.fetcher.resume)(topic)

    def fetch(self, wait_s: float) -> bool:
        """Poll until a step is full or nothing more has arrived. Return whether a timed input had new records.

        Raises as ChunkReader.poll, and the errors of a schema registry."""
        has_timed = False
        while True:
            backlog = self._backlog()
            ready = self._ready(backlog)
            if ready.records >= (self.size.records if backlog else 1) or ready.size_bytes >= self._step_bytes:
                return has_timed
            share_bytes = max(self._step_bytes // max(1, len(backlog)), _LEAST_SHARE_BYTES)
            self.fetcher.partition_bytes = share_bytes
            if not self._only_lookups:
                self.fetcher.skip({key for key, size in ready.waiting_bytes.items() if size >= share_bytes})
            if not (polled := self.fetcher.poll(wait_s)) and backlog <= self._backlog():
                return has_timed
            for topic, chunk in polled:
                self._add(topic, self._masked(chunk, topic))
                has_timed |= topic in self._times

    def peek(self) -> StepRecords:
        """Return the records of the next step."""
        ready = self._ready(self._backlog())
        fitting = max(1, ready.records * self._step_bytes // max(1, ready.size_bytes))
        chunks, self._peeked, mistimed, next_offsets = self._order.first(ready, min(self.size.records, fitting))
        return StepRecords(chunks, self.fetcher.positions | next_offsets, sum(self._peeked.values()), mistimed)

    def consume(self, results: int, load: float) -> None:
        """Remove the records of the last `peek`, and adapt the next step's size to this step's results and load."""
        self._order.remove(self._peeked)
        self.size.adapt(sum(self._peeked.values()), results, load)
        self._peeked = {}

    def _add(self, topic: str, chunk: RecordChunk) -> None:
        if topic in self._times:
            times_ms = self._times[topic].read(chunk)
            times_ms[times_ms > self._latest_ms(int(times_ms.max()))] = MISTIMED
        else:
            times_ms = chunk.timestamps_ms.clip(min=0)
        self._order.add(topic, chunk, times_ms)

    def _backlog(self) -> set[TopicPartition]:
        self._elections = {key: self._elections.get(key, Deadline(_ELECTION_WAIT_S)) for key in self.fetcher.failing}
        return self.fetcher.backlog - {partition for partition, wait in self._elections.items() if wait.expired}

    def _ready(self, backlog: set[TopicPartition]) -> ReadyRecords:
        ready = self._order.ready(backlog, only_lookups=self._only_lookups)
        if sum(ready.waiting_bytes.values()) > _MAX_WAITING_BYTES:
            return self._order.ready((), only_lookups=self._only_lookups)
        return ready
