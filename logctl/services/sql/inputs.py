"""Collects the input of a query's steps: the new records, the offsets behind them, and the idle partitions."""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

import numpy as np

from logctl.client.chunk_reader import FETCH_BYTES, ChunkReader
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, list_offsets
from logctl.client.routing import METADATA_MAX_AGE_S, Cluster
from logctl.services.sql.commits import TIMEOUT_S, input_partitions
from logctl.sql.continuous.plan import QueryPlan
from logctl.sql.definitions import QueryDefinition
from logctl.wire.record_chunk import RecordChunk

_POLL_S: Final = 0.25
_IDLE_CHECK_S: Final = 1.0
_RECORD_OVERHEAD_BYTES: Final = 64
SMALLEST_STEP_BYTES: Final = 256 << 10
_FIRST_STEP_BYTES: Final = 2 << 20
_STEP_RESULTS: Final = 100_000
"""Results are Python objects, outside of the database's memory limit."""
_LATEST: Final = -1

TopicChunks = dict[str, list[RecordChunk]]


class StepLimits(NamedTuple):
    """`step_bytes`: a step takes no further poll once it has this much. `idle_s`: how long a partition must stay at
    its end before it no longer holds the watermark back. `interval_s`: the least time between steps without lag."""

    step_bytes: int = 24 << 20
    idle_s: float = 3.0
    interval_s: float = 0.1


class StepInput(NamedTuple):
    chunks: TopicChunks
    offsets: dict[TopicPartition, int]
    idle: frozenset[TopicPartition]


def gather(reader: ChunkReader, step_bytes: int) -> TopicChunks:
    """Polls while the partitions have more, so that a backlog is read in few, large steps."""
    chunks: TopicChunks = {}
    reader.fetch_bytes = min(step_bytes, FETCH_BYTES)
    while polled := reader.poll(_POLL_S):
        for topic, chunk in polled:
            chunks.setdefault(topic, []).append(chunk)
            step_bytes -= chunk.keys.data.size + chunk.values.data.size + chunk.rows * _RECORD_OVERHEAD_BYTES
        if step_bytes <= 0 or not _is_behind(reader):
            break
    return chunks


def next_step_bytes(step_bytes: int, results: int, limit_bytes: int) -> int:
    """Joins and hopping windows may give many results for a record, so steps start small and follow the results."""
    fitting_bytes = step_bytes * _STEP_RESULTS // max(results, 1)
    return min(limit_bytes, 4 * step_bytes, max(fitting_bytes, SMALLEST_STEP_BYTES))


def _is_behind(reader: ChunkReader) -> bool:
    return any(reader.positions[partition] < end for partition, end in reader.end_offsets.items())


def count_records(chunks: Mapping[str, Sequence[RecordChunk]]) -> Counter[TopicPartition]:
    counts: Counter[TopicPartition] = Counter()
    for topic, of_topic in chunks.items():
        for chunk in of_topic:
            counts.update({(topic, number): rows for number, rows in enumerate(np.bincount(chunk.partitions).tolist())})
    return counts


def joined_table_topic(plan: QueryPlan) -> str | None:
    """The topic that must be read ahead of the source's."""
    right = None if plan.join is None else plan.join.right
    return right.topic if right is not None and right.kind == "TABLE" and right.topic != plan.source.topic else None


class QueryInputs:
    def __init__(
        self,
        cluster: Cluster,
        query: QueryDefinition,
        plan: QueryPlan,
        offsets: Mapping[TopicPartition, int],
        limits: StepLimits,
        lifetime: Deadline,
    ) -> None:
        self._cluster = cluster
        self._query = query
        self._limits = limits
        self._lifetime = lifetime
        self._source, self._table = plan.source.topic, joined_table_topic(plan)
        self._uses_time = plan.window is not None or plan.join is not None
        spans = {partition: (offset, None) for partition, offset in offsets.items()}
        self._reader = ChunkReader(cluster, spans, timeout_s=TIMEOUT_S)
        self._step_bytes = min(_FIRST_STEP_BYTES, limits.step_bytes)
        self._offsets = dict(offsets)
        """Behind the records that were handed out."""
        self._moved_s = dict.fromkeys(offsets, time.monotonic())
        self._idle: frozenset[TopicPartition] = frozenset()
        self._held: list[RecordChunk] = []
        """Stream records that wait until the table has been read to `_table_ends`."""
        self._table_ends: dict[TopicPartition, int] = {}
        self._metadata_age = self._idle_check = Deadline(0.0)

    @property
    def has_backlog(self) -> bool:
        return bool(self._held) or _is_behind(self._reader)

    def next_input(self) -> StepInput:
        """Waits a moment for records. Raises as ChunkReader.poll and input_partitions."""
        if self._metadata_age.expired:
            self._add_new_partitions()
        chunks = gather(self._reader, self._step_bytes)
        offsets = dict(self._reader.positions)
        if self._table is not None and not self._order_table_first(chunks):
            offsets |= {partition: at for partition, at in self._offsets.items() if partition[0] == self._source}
        now_s = time.monotonic()
        self._moved_s |= {partition: now_s for partition, at in offsets.items() if at != self._offsets[partition]}
        self._offsets = offsets
        if self._uses_time:
            self._find_idle(now_s, has_records=bool(chunks))
        return StepInput(chunks, dict(offsets), self._idle)

    def adapt(self, results: int) -> None:
        """After a step. Only a step that has left a backlog was as large as it could be."""
        if self.has_backlog or results > _STEP_RESULTS:
            self._step_bytes = next_step_bytes(self._step_bytes, results, self._limits.step_bytes)

    def _add_new_partitions(self) -> None:
        for partition in input_partitions(self._cluster, self._query, self._deadline()):
            if partition not in self._offsets:
                self._offsets[partition] = self._query.start_offset(*partition)
                self._moved_s[partition] = time.monotonic()
                self._reader.add({partition: (self._offsets[partition], None)})
        self._metadata_age = Deadline(METADATA_MAX_AGE_S)

    def _order_table_first(self, chunks: TopicChunks) -> bool:
        """Takes the stream's records out of `chunks`, or puts them back. Returns whether none is held back."""
        if self._source in chunks:
            self._held = chunks.pop(self._source)
            self._reader.pause(self._source)
            table = {partition: _LATEST for partition in self._offsets if partition[0] == self._table}
            self._table_ends = list_offsets(self._cluster, table, True, self._deadline())
        if self._held and all(self._reader.positions[partition] >= end for partition, end in self._table_ends.items()):
            chunks[self._source], self._held = self._held, []
            self._reader.resume(self._source)
        return not self._held

    def _find_idle(self, now_s: float, *, has_records: bool) -> None:
        """The leaders must confirm the ends: silence may also be a cluster that is away, or an open transaction."""
        quiet = frozenset(
            partition
            for partition, moved_s in self._moved_s.items()
            if now_s - moved_s >= self._limits.idle_s
            and self._offsets[partition] >= self._reader.end_offsets.get(partition, 0)
        )
        self._idle &= quiet
        if quiet and (has_records or quiet != self._idle) and self._idle_check.expired:
            ends = list_offsets(self._cluster, dict.fromkeys(quiet, _LATEST), False, self._deadline())
            self._idle = frozenset(partition for partition in quiet if self._offsets[partition] >= ends[partition])
            self._idle_check = Deadline(min(_IDLE_CHECK_S, self._limits.idle_s))

    def _deadline(self) -> Deadline:
        return Deadline(TIMEOUT_S, whole=self._lifetime)
