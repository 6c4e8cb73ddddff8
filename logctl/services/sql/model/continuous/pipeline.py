"""Runs the plan of a continuous query in steps. Each step turns new records into changes of the result."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import Any, NamedTuple

import duckdb

from logctl.services.sql.model.continuous.aggregation import GroupAggregation
from logctl.services.sql.model.continuous.event_time import NO_TIME, EventTime
from logctl.services.sql.model.continuous.inputs import ORDER_TYPE, FirstUnreadable, QueryInput
from logctl.services.sql.model.continuous.limits import check_plan
from logctl.services.sql.model.continuous.output import StepOutput
from logctl.services.sql.model.continuous.plan import QueryPlan
from logctl.services.sql.model.continuous.projection import RowProjection
from logctl.services.sql.model.continuous.step_tables import StepTables, converted
from logctl.services.sql.model.continuous.stream_join import WindowedJoin
from logctl.services.sql.model.continuous.table_join import TableJoin
from logctl.services.sql.model.schemas import SqlSchemas
from logctl.wire.record_chunk import RecordChunk
from logctl.wire.records import NewRecord


class ResultChange(NamedTuple):
    """`values`: in the sink's columns. `window_start_ms`: None unless the result is windowed."""

    values: tuple[Any, ...]
    time_ms: int
    window_start_ms: int | None
    is_tombstone: bool


class StepResult(NamedTuple):
    """The counts are those of one step. `watermark_ms`: None until every partition has a stream time or is idle.
    `highest_ms`: the highest stream time of the inputs that move the watermark."""

    records_read: int = 0
    late: int = 0
    unreadable: int = 0
    failed_rows: int = 0
    watermark_ms: int | None = None
    first_unreadable: FirstUnreadable | None = None
    highest_ms: int = NO_TIME


class QueryPipeline:
    """All state is in tables of `database`, which serves this query alone. The caller begins and commits the
    transaction of a step, and may go on with the same object after a rollback. Create the object outside of it.

    `mask`: the text that masking rules put into the records."""

    def __init__(
        self, database: duckdb.DuckDBPyConnection, plan: QueryPlan, schemas: SqlSchemas | None, mask: str | None = None
    ) -> None:
        check_plan(plan)
        EventTime.create_table(database)
        self._database = database
        self._tables = tables = StepTables(database)
        self.state_changes = tables.changes
        self._inputs = [QueryInput(tables, plan, side, schemas, mask) for side in plan.sides]
        # The table of a stream-table join does not move the watermark.
        timed = [item for item in self._inputs if item.side == "l" or item.relation.kind == "STREAM"]
        self._timed_topics = {item.side: item.relation.topic for item in timed}
        self._output = StepOutput(tables, plan, schemas)
        self._join = _join_stage(tables, plan, self._inputs)
        self.joined_rows: str | None = None
        """The table or subquery with the rows that the last step has joined, until the next step."""
        self._result: GroupAggregation | RowProjection
        if plan.group_by or plan.aggregates:
            order_type = ORDER_TYPE if self._join is None else self._join.order_type
            self._result = GroupAggregation(tables, plan, self._inputs[0], self._output, order_type)
        else:
            self._result = RowProjection(tables, plan, self._inputs[0], self._output)

    def step(
        self,
        chunks: Mapping[str, Sequence[RecordChunk]],
        partitions: Collection[tuple[str, int]],
        idle: Collection[tuple[str, int]] = (),
        *,
        watermark_limit_ms: int | None = None,
        derived_offsets: Mapping[tuple[str, int], int] | None = None,
    ) -> StepResult:
        """`chunks`: the new records by topic. `partitions`: (topic, partition) of all inputs. `idle`: the partitions
        that shall not hold the watermark back. `watermark_limit_ms`: the watermark does not rise above this time.
        `derived_offsets`: queries have written a partition from this offset on, so the order of these records makes
        none of them late. The caller limits the watermark by the progress of those queries.

        To rebuild the state, replay the records with the committed watermark as the limit (-1 if there was none), call
        only those partitions idle that have been replayed to their end, and then call `restore_watermark`."""
        self._tables.late = self._tables.failed_rows = 0
        time = EventTime.load(self._database)
        loaded = [item.load(chunks.get(item.relation.topic, ()), time, derived_offsets or {}) for item in self._inputs]
        reached_ms = time.reached_ms(self._timed_topics, partitions, idle)
        if watermark_limit_ms is not None:
            reached_ms = min(reached_ms, watermark_limit_ms)
        self._run_stages([item.rows > 0 for item in loaded], time, reached_ms)
        return StepResult(
            records_read=sum(item.records for item in loaded),
            late=self._tables.late,
            unreadable=sum(item.unreadable for item in loaded),
            failed_rows=self._tables.failed_rows,
            watermark_ms=None if time.watermark_ms == NO_TIME else time.watermark_ms,
            first_unreadable=next((item.first_unreadable for item in loaded if item.first_unreadable), None),
            highest_ms=time.highest_ms(self._timed_topics),
        )

    def restore_watermark(self, watermark_ms: int | None) -> None:
        """End a replay: raise the watermark and remove the state that has expired by then, without any output."""
        reached_ms = NO_TIME if watermark_ms is None else watermark_ms
        self._run_stages([False] * len(self._inputs), EventTime.load(self._database), reached_ms)
        self._output.count = 0

    def records(self) -> list[NewRecord]:
        """The output of the last step, for the sink's topic."""
        return self._output.records()

    def rows(self) -> list[tuple[Any, ...]]:
        """The output of the last step, in the sink's columns. A tombstone has nulls in all but the key columns."""
        return self._output.rows()

    def changes(self) -> list[ResultChange]:
        """The output of the last step, with each row's time and window."""
        rows = self._output.rows("_time_ms", "_window_ms", "_is_tombstone")
        return [ResultChange(row[:-3], *row[-3:]) for row in rows]

    def state_rows(self) -> int:
        states = self._result.states if self._join is None else self._result.states + self._join.states
        return sum(state.count() for state in states)

    def _run_stages(self, has_rows: Sequence[bool], time: EventTime, reached_ms: int) -> None:
        self._output.count, self.joined_rows = 0, None
        previous_ms = time.watermark_ms
        has_risen = reached_ms > previous_ms
        if not has_risen and not any(has_rows):
            return
        time.watermark_ms = max(previous_ms, reached_ms)
        time.store(self._database)
        if self._join is None:
            rows, delay_ms = self._inputs[0].table if has_rows[0] else None, 0
        else:
            rows = self.joined_rows = self._join.step(has_rows[0], has_rows[1], reached_ms if has_risen else None)
            delay_ms = self._join.delay_ms
        self._result.step(rows, previous_ms - delay_ms, time.watermark_ms - delay_ms)


def _join_stage(tables: StepTables, plan: QueryPlan, inputs: Sequence[QueryInput]) -> TableJoin | WindowedJoin | None:
    if not plan.joins:
        return None
    [join] = plan.joins
    # Equal keys must have equal hashes, so both sides get the type in which DuckDB would compare them.
    [key_type] = tables.row(f"SELECT typeof(coalesce(NULL::{join.left_key.type}, NULL::{join.right_key.type}))")
    join = join._replace(left_key=converted(join.left_key, key_type), right_key=converted(join.right_key, key_type))
    stage = TableJoin if join.right.kind == "TABLE" else WindowedJoin
    return stage(tables, join, inputs[0], inputs[1])
