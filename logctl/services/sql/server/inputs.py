"""Collects the input of a query's steps: the new records, the offsets behind them, and how far time may advance."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from copy import copy
from functools import partial
from typing import Final, NamedTuple

from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, list_offsets
from logctl.client.routing import METADATA_MAX_AGE_S, Cluster
from logctl.services.sql.model.continuous.event_time import IDLE_AFTER_S, NO_TIME, SettledTime, default_idle_s
from logctl.services.sql.model.continuous.ordered_reader import OrderedReader
from logctl.services.sql.model.continuous.plan import QueryPlan
from logctl.services.sql.model.continuous.record_order import TopicChunks
from logctl.services.sql.model.continuous.replay import result_delay_ms
from logctl.services.sql.model.continuous.table_precedence import PartitionOffsets, TablePrecedence
from logctl.services.sql.model.definitions import QueryDefinition
from logctl.services.sql.server.chains import InputBarrier, QueryChains, WriterProgress
from logctl.services.sql.server.checkpoint import QueryCheckpoint
from logctl.services.sql.server.commits import TIMEOUT_S, input_partitions
from logctl.services.sql.server.problems import QueryProblem
from logctl.wire.special_timestamps import LATEST

_POLL_S: Final = 0.25
_CHAIN_POLL_S: Final = 0.05
"""While the query waits for its writers, and for `_CHAIN_BUSY_S` after a reader has waited for the query."""
_CHAIN_BUSY_S: Final = 0.5
_BARRIER_INTERVAL_S: Final = 0.25
_IDLE_CHECK_S: Final = 1.0
SMALLEST_STEP_BYTES: Final = 256 << 10


class StepLimits(NamedTuple):
    """`step_bytes`: the size of a step's records. `idle_s`: how long a partition must stay at its end before it no
    longer holds the watermark back, unless the query has its own wait; None for `default_idle_s`. `interval_s`: the
    least time between steps without lag."""

    step_bytes: int = 24 << 20
    idle_s: float | None = None
    interval_s: float = 0.1


class StepInput(NamedTuple):
    """See QueryPipeline.step and StepRecords."""

    chunks: TopicChunks
    offsets: dict[TopicPartition, int]
    idle: frozenset[TopicPartition]
    watermark_limit_ms: int | None
    derived_offsets: dict[TopicPartition, int]
    preceding_offsets: PartitionOffsets
    records: int = 0
    mistimed: int = 0


class QueryInputs:
    """Call `next_input`, take and commit the step if one is needed, and then call `finish`; or call `take_back`."""

    def __init__(
        self,
        cluster: Cluster,
        query: QueryDefinition,
        plan: QueryPlan,
        checkpoint: QueryCheckpoint,
        limits: StepLimits,
        lifetime: Deadline,
        chains: QueryChains,
        reader: OrderedReader,
    ) -> None:
        offsets = checkpoint.offsets
        self._plan = plan
        self._chains = chains
        self._cluster = cluster
        self._query = query
        self._limits = limits
        self._lifetime = lifetime
        self._tables = plan.lookup_topics
        self._timed = {relation.topic: relation for relation in plan.inputs if relation.topic not in self._tables}
        """The inputs that move the watermark."""
        self._derived_offsets = checkpoint.derived_offsets
        self._reader = reader
        self._offsets = dict(offsets)
        """Behind the records that were handed out."""
        self._moved_s = dict.fromkeys(offsets, time.monotonic())
        self._idle: frozenset[TopicPartition] = frozenset()
        self._table_barrier: InputBarrier | None = None
        """The fetched records of streams wait until the joined tables have been fetched up to this barrier."""
        self._barrier: InputBarrier | None = None
        """Over all inputs. When it has passed, the watermark may rise and the query's readers get its progress."""
        self._passed: InputBarrier | None = None
        self._precedence = TablePrecedence(plan, self._set_stream_barrier)
        self._time = SettledTime(IDLE_AFTER_S)
        self._read_s = time.monotonic()
        self._idle_limit_ms = self._writers_limit_ms = self._barrier_settled_ms = NO_TIME
        self._metadata_age = self._idle_check = self._barrier_interval = Deadline(0.0)

    def next_input(self, state_rows: int) -> StepInput:
        """Waits a moment for records. Raises as OrderedReader.fetch and input_partitions."""
        if self._metadata_age.expired:
            self._add_new_partitions()
        is_asked = time.monotonic() - self._chains.requested_s(self._query.id) < _CHAIN_BUSY_S
        is_waiting = (self._barrier or self._table_barrier) and self.obstacle() is None
        has_timed = self._reader.fetch(_CHAIN_POLL_S if is_asked or is_waiting else _POLL_S)
        self._note_derived_topics()
        if self._tables:
            self._order_tables_first(has_stream_records=has_timed)
        chunks, offsets, records, mistimed = self._reader.peek()
        self._before = self._offsets, self._writers_limit_ms, copy(self._precedence)
        self._time.delay_s = idle_s = self._idle_s(state_rows)
        self._read_s = now_s = time.monotonic()
        self._moved_s |= {partition: now_s for partition, at in offsets.items() if at != self._offsets[partition]}
        self._offsets = offsets
        uses_time = bool(self._plan.window or self._plan.joins or self._chains.reader_ids(self._query.id))
        has_writers = any(topic in self._timed for topic, _ in self._derived_offsets)
        if uses_time:
            self._find_idle(now_s, idle_s, has_records=bool(chunks))
            self._follow_barrier(now_s, has_writers=has_writers)
        limits_ms = [self._writers_limit_ms] if has_writers else []
        if any(topic in self._timed for topic, _ in self._idle):
            limits_ms.append(self._idle_limit_ms)
        limit_ms = min(limits_ms, default=None)
        preceding = self._precedence.advance(self._offsets)
        derived = dict(self._derived_offsets)
        return StepInput(chunks, dict(offsets), self._idle, limit_ms, derived, preceding, records, mistimed)

    def take_back(self) -> None:
        """Undo `next_input` after a rollback. The barriers that its records have passed must be passed again."""
        self._offsets, self._writers_limit_ms, self._precedence = self._before
        self._barrier, self._passed = self._barrier or self._passed, None

    def finish(self, watermark_ms: int | None, highest_ms: int) -> None:
        """The input that was handed out is committed, and has led to this watermark and highest stream time."""
        self._time.note(self._read_s, highest_ms)
        passed, self._passed = self._passed, None
        if passed is None:
            return
        delay_ms = result_delay_ms(self._plan)
        is_idle = (
            (delay_ms is None or highest_ms == NO_TIME)
            and all(partition in self._idle for partition in self._offsets if partition[0] in self._timed)
            and all(progress.is_idle for writer, progress in passed.writers if writer.sink.topic in self._timed)
        )
        complete_ms = NO_TIME if watermark_ms is None else max(watermark_ms - (delay_ms or 0), NO_TIME)
        self._chains.publish(self._query.id, WriterProgress(passed.as_of_s, complete_ms, is_idle))

    def obstacle(self) -> QueryProblem | None:
        """A writer that the query waits for, and that does not run."""
        barriers = filter(None, (self._table_barrier, self._barrier))
        writers = (writer for barrier in barriers for writer in barrier.pending_writers())
        return next(filter(None, map(self._chains.obstacle, writers)), None)

    def _idle_s(self, state_rows: int) -> float:
        if self._query.idle_wait_ms is not None:
            return self._query.idle_wait_ms / 1000
        if self._limits.idle_s is not None:
            return self._limits.idle_s
        return default_idle_s(self._plan, state_rows, has_readers=bool(self._chains.reader_ids(self._query.id)))

    def _add_new_partitions(self) -> None:
        for partition in input_partitions(self._cluster, self._query, self._deadline()):
            if partition not in self._offsets:
                self._offsets[partition] = self._query.start_offset(*partition)
                self._moved_s[partition] = time.monotonic()
                self._reader.fetcher.add({partition: (self._offsets[partition], None)})
        self._metadata_age = Deadline(METADATA_MAX_AGE_S)

    def _note_derived_topics(self) -> None:
        """A topic stays derived when its writers are terminated: their records may not have been read yet."""
        known = {topic for topic, _ in self._derived_offsets}
        for partition, offset in self._offsets.items():
            if partition[0] in known or self._chains.is_derived(partition[0]):
                self._derived_offsets.setdefault(partition, offset)

    def _has_passed(self, barrier: InputBarrier, offsets: Mapping[TopicPartition, int]) -> bool:
        """A writer's commit may still lack its markers, so the end of its topic is the high watermark."""
        if barrier.pending_writers():
            return False
        if barrier.ends is None:
            written = {writer.sink.topic for writer, _ in barrier.writers}
            if written:
                known = input_partitions(self._cluster, self._query, self._deadline())
            else:
                known = list(self._offsets)
            ends: dict[TopicPartition, int] = {}
            for topic in barrier.topics:
                wanted = {partition: LATEST for partition in known if partition[0] == topic}
                ends |= list_offsets(self._cluster, wanted, topic not in written, self._deadline())
            barrier.ends = ends
        return all(offsets.get(partition, 0) >= end for partition, end in barrier.ends.items())

    def _set_stream_barrier(self) -> Callable[[PartitionOffsets], bool]:
        return partial(self._has_passed, InputBarrier(self._chains, self._query.id, self._timed))

    def _follow_barrier(self, now_s: float, *, has_writers: bool) -> None:
        if self._barrier is None:
            is_asked = self._chains.requested_s(self._query.id) > self._chains.progress(self._query.id).as_of_s
            is_limited = has_writers and self._writers_limit_ms < self._time.highest_ms
            if not (is_asked or (is_limited and self._barrier_interval.expired)):
                return
            self._barrier = InputBarrier(self._chains, self._query.id, self._query.input_topics)
            self._barrier_settled_ms = self._time.settled_ms(now_s)
        if self._has_passed(self._barrier, self._offsets):
            self._passed, self._barrier = self._barrier, None
            timed = [(writer, found) for writer, found in self._passed.writers if writer.sink.topic in self._timed]
            limits_ms = [self._limit_ms(writer, progress) for writer, progress in timed]
            reporting = {writer.sink.topic for writer, _ in timed}
            if any(topic in self._timed and topic not in reporting for topic, _ in self._derived_offsets):
                limits_ms.append(self._barrier_settled_ms)
            self._writers_limit_ms = min(limits_ms, default=NO_TIME)
            is_moving = now_s - max(self._moved_s.values()) < 2 * min(self._time.delay_s, IDLE_AFTER_S)
            self._barrier_interval = Deadline(_BARRIER_INTERVAL_S if is_moving else _IDLE_CHECK_S)

    def _limit_ms(self, writer: QueryDefinition, progress: WriterProgress) -> int:
        """The writer's watermark says nothing about a ROWTIME that the reader takes from a column."""
        if self._timed[writer.sink.topic].timestamp_column is not None:
            return self._barrier_settled_ms
        return max(progress.watermark_ms, self._barrier_settled_ms if progress.is_idle else NO_TIME)

    def _order_tables_first(self, *, has_stream_records: bool) -> None:
        if has_stream_records:
            self._table_barrier = InputBarrier(self._chains, self._query.id, self._tables)
        if self._table_barrier is not None and self._has_passed(self._table_barrier, self._reader.fetcher.positions):
            self._table_barrier = None
        self._reader.hold_streams(self._table_barrier is not None)

    def _find_idle(self, now_s: float, idle_s: float, *, has_records: bool) -> None:
        """The leaders must confirm the ends: silence may also be a cluster that is away, or an open transaction."""
        quiet = frozenset(
            partition
            for partition, moved_s in self._moved_s.items()
            if now_s - moved_s >= idle_s
            and self._offsets[partition] >= self._reader.fetcher.end_offsets.get(partition, 0)
        )
        self._idle &= quiet
        is_limited = self._idle_limit_ms < self._time.highest_ms
        if quiet and (has_records or is_limited or quiet != self._idle) and self._idle_check.expired:
            ends = list_offsets(self._cluster, dict.fromkeys(quiet, LATEST), False, self._deadline())
            self._idle = frozenset(partition for partition in quiet if self._offsets[partition] >= ends[partition])
            self._idle_limit_ms = self._time.settled_ms(now_s)
            self._idle_check = Deadline(min(_IDLE_CHECK_S, idle_s))

    def _deadline(self) -> Deadline:
        return Deadline(TIMEOUT_S, whole=self._lifetime)
