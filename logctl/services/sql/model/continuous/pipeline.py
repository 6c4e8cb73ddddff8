"""Runs the plan of a continuous query in steps. Each step turns new records into changes of the result."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from typing import Any, Final, NamedTuple

import duckdb

from logctl.services.sql.model.continuous.aggregation import GroupAggregation
from logctl.services.sql.model.continuous.event_time import ALL_PARTITIONS, NO_TIME, ClosingTimes, EventTime
from logctl.services.sql.model.continuous.inputs import FirstUnreadable, QueryInput
from logctl.services.sql.model.continuous.join_parts import JoinTime
from logctl.services.sql.model.continuous.join_sequence import JoinSequence
from logctl.services.sql.model.continuous.limits import check_plan
from logctl.services.sql.model.continuous.output import StepOutput
from logctl.services.sql.model.continuous.plan import QueryPlan
from logctl.services.sql.model.continuous.projection import RowProjection
from logctl.services.sql.model.continuous.sessions import SessionAggregation
from logctl.services.sql.model.continuous.step_tables import StepTables
from logctl.services.sql.model.continuous.table_precedence import PartitionOffsets
from logctl.services.sql.model.formats.decoding import LATEST_TIME_MS
from logctl.services.sql.model.schemas import SqlSchemas
from logctl.wire.record_chunk import RecordChunk
from logctl.wire.records import NewRecord

_OFFSETS_PER_GENERATION: Final = 1 << 48
"""The state orders records of the same time by their offsets. A copy of a topic may have lower offsets than the
original, so each generation adds this number."""


class ResultChange(NamedTuple):
    """`values`: in the sink's columns. `window_start_ms`: None unless the result is windowed."""

    values: tuple[Any, ...]
    time_ms: int
    window_start_ms: int | None
    is_tombstone: bool


class StepResult(NamedTuple):
    """The counts are those of one step. `watermark_ms`: None until every partition has a stream time or is idle.
    `highest_ms`: the highest stream time of the inputs that move the watermark. `unmatched`: the records of streams
    for which a join has found no partner; None if the query has no join that counts them. `keyless`: the
    records of tables that have no key, which are among the `failed_rows`. `ungrouped` and `load`: see `StepTables`."""

    records_read: int = 0
    late: int = 0
    unreadable: int = 0
    failed_rows: int = 0
    watermark_ms: int | None = None
    first_unreadable: FirstUnreadable | None = None
    highest_ms: int = NO_TIME
    unmatched: int | None = None
    keyless: int = 0
    ungrouped: int = 0
    load: float = 0.0


class QueryPipeline:
    """All state is in tables of `database`, which serves this query alone. The caller begins and commits the
    transaction of a step, and may go on with the same object after a rollback. Create the object outside of it.

    `mask`: the text that masking rules put into the records. `created_ms`: when the query was created. Records with
    an earlier timestamp are a backlog (see `TableJoin`). `generation`: how often the state has moved to other input
    topics."""

    def __init__(
        self,
        database: duckdb.DuckDBPyConnection,
        plan: QueryPlan,
        schemas: SqlSchemas | None,
        mask: str | None = None,
        *,
        created_ms: int = LATEST_TIME_MS,
        generation: int = 0,
    ) -> None:
        check_plan(plan)
        EventTime.create_table(database)
        self._database = database
        self._tables = tables = StepTables(database)
        self.state_changes = tables.changes
        self._order_shift = generation * _OFFSETS_PER_GENERATION
        self._inputs = [QueryInput(tables, plan, side, schemas, mask, self._order_shift) for side in plan.sides]
        self._timed_topics = plan.timed_topics
        self._has_partition_time = plan.has_partition_time
        self._output = StepOutput(tables, plan, schemas)
        self._joins = JoinSequence(tables, plan, self._inputs, created_ms)
        self.joined_rows: str | None = None
        """The table or subquery with the rows that the last step has joined, until the next step."""
        self._result: GroupAggregation | RowProjection
        if plan.group_by or plan.aggregates:
            order_type = self._joins.order_type
            aggregation = SessionAggregation if plan.window and plan.window.is_session else GroupAggregation
            self._result = aggregation(tables, plan, self._inputs[0], self._output, order_type)
        else:
            self._result = RowProjection(tables, plan, self._inputs[0], self._output)

    def step(
        self,
        chunks: Mapping[str, Sequence[RecordChunk]],
        partitions: Collection[tuple[str, int]],
        idle: Collection[tuple[str, int]] = (),
        *,
        watermark_limit_ms: int | None = None,
        derived_offsets: PartitionOffsets | None = None,
        preceding_offsets: PartitionOffsets | None = None,
        merges_updates: bool = False,
        can_shrink: bool = False,
    ) -> StepResult:
        """`chunks`: the new records by topic. `partitions`: (topic, partition) of all inputs. `idle`: the partitions
        that shall not hold the watermark back. `watermark_limit_ms`: the watermark does not rise above this time.
        `derived_offsets`: queries have written a partition from this offset on, so the order of these records makes
        none of them late. The caller limits the watermark by the progress of those queries.
        `preceding_offsets`: the joined tables' records before these offsets were there before the streams' records of
        all later steps were written (see `TablePrecedence`). `merges_updates`: an aggregate or a join of tables gives
        only the last update of each key. `can_shrink`: the step may raise StepTooLarge; the caller then rolls back,
        calls `state_rows`, and tries fewer records.

        To rebuild the state, replay the records with the committed watermark as the limit (-1 if there was none), call
        only those partitions idle that have been replayed to their end, and then call `restore_watermark`."""
        self._tables.begin_step(merges_updates=merges_updates, can_shrink=can_shrink)
        time = EventTime.load(self._database)
        previous_ms = self._closing_times(time)
        loaded = [item.load(chunks.get(item.relation.topic, ()), time, derived_offsets or {}) for item in self._inputs]
        reached_ms = time.reached_ms(self._timed_topics, partitions, idle)
        if watermark_limit_ms is not None:
            reached_ms = min(reached_ms, watermark_limit_ms)
        is_quiet = all(topic not in self._timed_topics.values() for topic, _ in set(partitions).difference(idle))
        self._run_stages([item.rows > 0 for item in loaded], time, previous_ms, reached_ms, is_quiet=is_quiet)
        highest_ms = time.highest_ms(self._timed_topics)
        preceding = {key: offset + self._order_shift for key, offset in (preceding_offsets or {}).items()}
        self._joins.forget_replaced(preceding, highest_ms, time.watermark_ms - (0 if is_quiet else 1))
        return StepResult(
            records_read=sum(item.records for item in loaded),
            late=self._tables.late,
            unreadable=sum(item.unreadable for item in loaded),
            failed_rows=self._tables.failed_rows,
            watermark_ms=None if time.watermark_ms == NO_TIME else time.watermark_ms,
            first_unreadable=next((item.first_unreadable for item in loaded if item.first_unreadable), None),
            highest_ms=highest_ms,
            unmatched=self._tables.unmatched if self._joins.counts_unmatched else None,
            keyless=sum(item.records - item.unreadable - item.rows for item in loaded),
            ungrouped=self._tables.ungrouped,
            load=self._tables.load,
        )

    def restore_watermark(self, watermark_ms: int | None) -> None:
        """End a replay: raise the watermark and remove the state that has expired by then, without any output."""
        reached_ms = NO_TIME if watermark_ms is None else watermark_ms
        time = EventTime.load(self._database)
        self._run_stages([False] * len(self._inputs), time, self._closing_times(time), reached_ms)
        self._output.count = 0

    def remove_mistimed(self, latest_ms: Callable[[int], int]) -> int:
        """Remove the last step's results that are later than `latest_ms` of their highest time. Return their number."""
        return self._output.remove_mistimed(latest_ms)

    def records(self) -> list[NewRecord]:
        """The output of the last step, for the sink's topic."""
        return self._output.records()

    def rows(self) -> list[tuple[Any, ...]]:
        """The output of the last step, in the sink's columns. A tombstone has nulls in all but the key columns."""
        return self._output.rows()

    def changes(self) -> list[ResultChange]:
        """The output of the last step, with each row's time and window."""
        rows = self._output.rows("_record_ms", "_window_ms", "_is_tombstone")
        return [ResultChange(row[:-3], *row[-3:]) for row in rows]

    def state_rows(self) -> int:
        return sum(state.count() for state in (*self._result.states, *self._joins.states))

    def _closing_times(self, time: EventTime) -> ClosingTimes:
        if not self._has_partition_time:
            return {ALL_PARTITIONS: time.watermark_ms - self._joins.delay_ms}
        return {number: min(time_ms, time.watermark_ms) for number, time_ms in time.stream_times_ms["l"].items()}

    def _run_stages(
        self,
        has_rows: Sequence[bool],
        time: EventTime,
        previous_ms: ClosingTimes,
        reached_ms: int,
        *,
        is_quiet: bool = False,
    ) -> None:
        self._output.count, self.joined_rows = 0, None
        has_risen = reached_ms > time.watermark_ms
        if not (has_risen or any(has_rows) or (is_quiet and self._joins.states)):
            return
        time.watermark_ms = max(time.watermark_ms, reached_ms)
        time.store(self._database)
        rows = self.joined_rows = self._joins.step(has_rows, JoinTime(time.watermark_ms, has_risen, is_quiet))
        self._result.step(rows, previous_ms, self._closing_times(time))
