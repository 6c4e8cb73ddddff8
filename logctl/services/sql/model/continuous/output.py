"""The changes of the result that a step has made, as rows or as records."""

from __future__ import annotations

from typing import Any

from logctl.services.sql.model.continuous.plan import QueryPlan, SqlExpression
from logctl.services.sql.model.continuous.step_tables import StepTables, converted
from logctl.services.sql.model.database import quote_name
from logctl.services.sql.model.formats.encoding import RowEncoder
from logctl.services.sql.model.ksql.rules import FIRST_VERSION
from logctl.services.sql.model.schemas import SqlSchemas
from logctl.wire.records import NewRecord


def passes_key_on(plan: QueryPlan) -> bool:
    """Return whether a stream's key of several columns becomes the key of the result. A record without a key then
    gives a record without a key, which the columns alone cannot tell from a key of nulls."""
    keys = [output.sql for output, column in zip(plan.outputs, plan.sink.columns, strict=True) if column.is_key]
    is_same = keys == [f"l.{quote_name(column.name)}" for column in plan.source.key_columns]
    return len(keys) > 1 and is_same and plan.sink.kind == "STREAM" and not plan.joins


class StepOutput:
    """Stages evaluate `expressions` and pass the rows to `fill`. The columns get the sink's names only for encoding: a
    push query may select a name twice, or ROWTIME."""

    def __init__(self, tables: StepTables, plan: QueryPlan, schemas: SqlSchemas | None) -> None:
        self._tables = tables
        self._sink = plan.sink
        self._schemas = schemas
        self._encoder: RowEncoder | None = None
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
        """`rows` has the columns of `expressions`, `_time_ms`, `_is_tombstone` and `_window_ms`, the window's start."""
        values = (
            name if column.is_key else f"CASE WHEN NOT _is_tombstone THEN {name} END AS {name}"
            for name, column in zip(self._columns, self._sink.columns, strict=True)
        )
        columns = ", ".join([*values, *self._flags])
        self.count = self._tables.fill(
            "step_output",
            f"SELECT {columns}, _time_ms, _is_tombstone, _window_ms FROM {rows} ORDER BY {order}",
        )

    def rows(self, *more_columns: str) -> list[tuple[Any, ...]]:
        if not self.count:
            return []
        columns = ", ".join([*self._columns, *more_columns])
        return self._tables.database.execute(f"SELECT {columns} FROM step_output").fetchall()

    def records(self) -> list[NewRecord]:
        if not self.count:
            return []
        if self._encoder is None:
            self._encoder = RowEncoder(self._sink, self._schemas, has_key_flag=bool(self._flags))
        named = zip(self._columns, self._sink.columns, strict=True)
        columns = [f"{name} AS {quote_name(column.name)}" for name, column in named]
        columns += ["_time_ms AS ROWTIME", "_is_tombstone", *self._flags]
        if self._sink.window_size_ms is not None:
            columns.append("_window_ms AS WINDOWSTART")
        self._tables.fill("step_sink", f"SELECT {', '.join(columns)} FROM step_output")
        return self._encoder.encode(self._tables.database, "step_sink")
