"""The changes of the result that a step has made, as rows or as records."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

from logctl.services.sql.model.continuous.plan import QueryPlan, SqlExpression
from logctl.services.sql.model.continuous.step_tables import StepTables, converted
from logctl.services.sql.model.database import quote_name
from logctl.services.sql.model.formats.decoding import LATEST_TIME_MS, column_time_ms
from logctl.services.sql.model.formats.encoding import RowEncoder
from logctl.services.sql.model.ksql.rules import FIRST_VERSION
from logctl.services.sql.model.schemas import SqlSchemas
from logctl.wire.records import NewRecord


def passes_key_on(plan: QueryPlan) -> bool:
    """Return whether a stream's key of several columns becomes the key of the result. A record without a key then
    gives a record without a key, which the columns alone do not separate from a key of nulls."""
    keys = [output.sql for output, column in zip(plan.outputs, plan.sink.columns, strict=True) if column.is_key]
    is_same = keys == [f"l.{quote_name(column.name)}" for column in plan.source.key_columns]
    return len(keys) > 1 and is_same and plan.sink.kind == "STREAM" and not plan.joins


_WINDOW_BOUNDS: Final = ('"WINDOWSTART"', '"WINDOWEND"', 'l."WINDOWSTART"', 'l."WINDOWEND"')


class StepOutput:
    """Stages evaluate `expressions` and pass the rows to `fill`. The columns get the sink's names only for encoding: a
    push query may select a name twice, or ROWTIME."""

    def __init__(self, tables: StepTables, plan: QueryPlan, schemas: SqlSchemas | None) -> None:
        self._tables = tables
        self._sink = plan.sink
        self._schemas = schemas
        self._encoder: RowEncoder | None = None
        self._sets_timestamps = plan.sets_timestamps
        self.count = 0
        self.expressions = {
            f"o{number}": converted(output, column.type)
            for number, (output, column) in enumerate(zip(plan.outputs, plan.sink.columns, strict=True))
        }
        self._columns = list(self.expressions)
        self._flags: list[str] = []
        if passes_key_on(plan) and plan.sink.version != FIRST_VERSION:
            self._flags.append("_has_key")
            self.expressions["_has_key"] = converted(SqlExpression('l."_key" IS NOT NULL', "BOOLEAN"), "BOOLEAN")

    def fill(self, rows: str, order: str) -> None:
        """`rows` has the columns of `expressions`, `_time_ms`, `_is_tombstone` and `_window_ms`, the window's start;
        for sessions also `_window_end_ms`. A tombstone keeps the columns that identify its row."""
        columns = [
            name
            if column.is_key or self.expressions[name].sql in _WINDOW_BOUNDS
            else f"CASE WHEN NOT _is_tombstone THEN {name} END AS {name}"
            for name, column in zip(self._columns, self._sink.columns, strict=True)
        ]
        columns += self._flags
        columns += ["_is_tombstone", "_window_ms", *(["_window_end_ms"] if self._sink.has_sessions else [])]
        columns.append(f"{self._time()} AS _record_ms")
        self.count = self._tables.fill("step_output", f"SELECT {', '.join(columns)} FROM {rows} ORDER BY {order}")
        if self._sets_timestamps:
            has_time = f"coalesce(_record_ms BETWEEN 0 AND {LATEST_TIME_MS}, false)"
            [failed_rows] = self._tables.row(f"DELETE FROM step_output WHERE NOT {has_time}")
            self.count -= failed_rows
            self._tables.failed_rows += failed_rows

    def remove_mistimed(self, latest_ms: Callable[[int], int]) -> int:
        if not self.count:
            return 0
        [highest_ms] = self._tables.row("SELECT max(_record_ms) FROM step_output")
        if highest_ms <= (limit_ms := latest_ms(highest_ms)):
            return 0
        removed = int(self._tables.row(f"DELETE FROM step_output WHERE _record_ms > {limit_ms}")[0])
        self.count -= removed
        return removed

    def _time(self) -> str:
        if not self._sets_timestamps:
            return "_time_ms"
        number = [column.name for column in self._sink.columns].index(self._sink.timestamp_column or "")
        time = column_time_ms(f"o{number}", self._sink.columns[number].type, self._sink.timestamp_format)
        return f"CASE WHEN _is_tombstone THEN _time_ms ELSE {time} END"

    def rows(self, *more_columns: str) -> list[tuple[Any, ...]]:
        if not self.count:
            return []
        columns = ", ".join([*self._columns, *more_columns])
        return self._tables.database.execute(f"SELECT {columns} FROM step_output").fetchall()

    def records(self) -> list[NewRecord]:
        if not self.count:
            return []
        if self._encoder is None:
            self._encoder = RowEncoder(
                self._sink, self._schemas, has_key_flag=bool(self._flags), cuts_microseconds=True
            )
        named = zip(self._columns, self._sink.columns, strict=True)
        columns = [f"{name} AS {quote_name(column.name)}" for name, column in named]
        columns += ["_record_ms AS ROWTIME", "_is_tombstone", *self._flags]
        if self._sink.is_windowed:
            columns.append("_window_ms AS WINDOWSTART")
        if self._sink.has_sessions:
            columns.append("_window_end_ms AS WINDOWEND")
        self._tables.fill("step_sink", f"SELECT {', '.join(columns)} FROM step_output")
        return self._encoder.encode(self._tables.database, "step_sink")
