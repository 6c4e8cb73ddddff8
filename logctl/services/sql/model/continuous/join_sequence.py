"""Runs the joins of a query in their order. The rows of each join are the left operand of the next.

All joins share one watermark, and a joined row arrives with the later of its parts. A join on a column that stands for
the earlier join's key uses that key, also if an outer join lacks the column's side.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence

from logctl.services.sql.model.continuous.event_time import NO_TIME
from logctl.services.sql.model.continuous.inputs import ORDER_TYPE, QueryInput
from logctl.services.sql.model.continuous.join_parts import JoinOperand, JoinStage, JoinTime, either_side
from logctl.services.sql.model.continuous.plan import QueryPlan, SqlExpression, StreamJoin
from logctl.services.sql.model.continuous.step_tables import StepTables, converted
from logctl.services.sql.model.continuous.stream_join import FormerWindowedJoin, WindowedJoin
from logctl.services.sql.model.continuous.table_join import TableJoin, WriteTimes
from logctl.services.sql.model.continuous.table_precedence import PartitionOffsets
from logctl.services.sql.model.continuous.table_table_join import TableTableJoin


class JoinSequence:
    """Without joins, the source's rows pass unchanged. Windows after the joins close `delay_ms` later."""

    def __init__(self, tables: StepTables, plan: QueryPlan, inputs: Sequence[QueryInput], created_ms: int) -> None:
        self._inputs = inputs
        self._stages: list[JoinStage] = []
        left = JoinOperand({"l": inputs[0].row_type}, ORDER_TYPE)
        for planned, item in zip(plan.joins, inputs[1:], strict=True):
            right = JoinOperand({item.side: item.row_type}, ORDER_TYPE)
            join = _with_comparable_keys(tables, planned, left, right)
            stage: JoinStage
            if plan.source.kind == "TABLE":
                stage = TableTableJoin(tables, join, left, right, inputs[0].key_type)
            elif join.right.kind == "TABLE":
                write_times = _write_times(join, inputs, left, item, created_ms)
                stage = TableJoin(tables, join, left, right, write_times, created_ms if join.misses_new_keys else None)
            else:
                stage = (FormerWindowedJoin if join.drops_expired else WindowedJoin)(tables, join, left, right)
            self._stages.append(stage)
            left = JoinOperand({**left.row_types, **right.row_types}, stage.order_type)
        self.order_type = left.order_type
        self.states = [state for stage in self._stages for state in stage.states]
        self.counts_unmatched = plan.source.kind == "STREAM" and any(
            join.kind != "INNER" or not join.drops_expired for join in plan.joins
        )
        self.delay_ms = sum(join.delay_ms for join in plan.joins)
        self._holds_rows = any(join.right.kind == "STREAM" and join.kind != "INNER" for join in plan.joins[:-1])
        self._postponed: list[tuple[int, PartitionOffsets]] = []
        """The oldest and the newest offsets that `forget_replaced` has not applied, with their highest stream time."""

    def step(self, has_rows: Sequence[bool], time: JoinTime) -> str | None:
        """Return a table or subquery with the joined rows, if there can be any. `has_rows`: for each input."""
        rows, *others = (item.table if is_new else None for item, is_new in zip(self._inputs, has_rows, strict=True))
        for stage, right in zip(self._stages, others, strict=True):
            rows = stage.step(rows, right, time)
        if rows is None or not self.delay_ms:
            return rows
        return f"(SELECT * REPLACE (_arrival_ms - {self.delay_ms} AS _arrival_ms) FROM {rows})"

    def forget_replaced(self, preceding_offsets: PartitionOffsets, highest_ms: int, released_ms: int) -> None:
        """After each step, remove the versions that the tables' records before these offsets have replaced.

        An earlier outer join of streams may still hold the unmatched rows that arrived after `released_ms`. These rows
        need the versions of their time, so the removal waits for them."""
        if preceding_offsets:
            self._postponed[1:] = [(highest_ms if self._holds_rows else NO_TIME, preceding_offsets)]
        while self._postponed and self._postponed[0][0] <= max(released_ms, NO_TIME):
            _, offsets = self._postponed.pop(0)
            for stage in self._stages:
                if isinstance(stage, TableJoin):
                    stage.forget_replaced(offsets)


def _write_times(
    join: StreamJoin, inputs: Sequence[QueryInput], left: JoinOperand, table: QueryInput, created_ms: int
) -> WriteTimes | None:
    """A row that joins several streams was written with the last of its parts."""
    if join.is_as_of or table.written_ms is None:
        return None
    streams = (item for item in inputs if item.side in left.row_types and item.relation.kind == "STREAM")
    written = f"greatest({', '.join(item.written_ms for item in streams if item.written_ms)})"
    return WriteTimes(f"CASE WHEN {written} >= {created_ms} THEN {written} END", table.written_ms)


def _with_comparable_keys(tables: StepTables, join: StreamJoin, left: JoinOperand, right: JoinOperand) -> StreamJoin:
    """Equal keys must have equal hashes, so both sides get the type in which DuckDB would compare them."""
    [key_type] = tables.row(f"SELECT typeof(coalesce(NULL::{join.left_key.type}, NULL::{join.right_key.type}))")
    left_key, right_key = converted(join.left_key, key_type), converted(join.right_key, key_type)
    if join.right.is_windowed:
        left_key, right_key = _with_window(left_key, left.row_types), _with_window(right_key, right.row_types)
    return join._replace(left_key=left_key, right_key=right_key)


def _with_window(key: SqlExpression, sides: Collection[str]) -> SqlExpression:
    """Windowed keys are equal only if their windows are."""
    start, end = either_side("WINDOWSTART", sides), either_side("WINDOWEND", sides)
    return SqlExpression(
        f"CASE WHEN ({key.sql}) IS NOT NULL THEN {{'k': {key.sql}, 's': {start}, 'e': {end}}} END",
        f"STRUCT(k {key.type}, s BIGINT, e BIGINT)",
    )
