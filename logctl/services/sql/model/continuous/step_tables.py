"""The temporary tables that carry rows between the stages of a step, and expressions that fail for single rows.

A call, a cast or an item of a constructor that fails for a row is null. Only such rows are computed a second time, with
`try` around each of these parts. Arithmetic that fails makes the enclosing part null; in a lambda function, so does an
operator with a null operand.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Any, Final

import duckdb

from logctl.services.sql.model.continuous.plan import SqlExpression
from logctl.services.sql.model.continuous.state_changes import StateChanges
from logctl.services.sql.model.database import StatementCache
from logctl.services.sql.model.expression_text import ROW_SEED, without_isolation

# An expression that only names a column cannot fail.
_COLUMN: Final = re.compile(r'([lr]\d*\.)?("[^"]+"|\w+)')
MAX_STEP_ROWS: Final = 250_000
"""A step that would exceed this number of rows is rolled back, and repeated with fewer records."""


class StepTooLarge(Exception):
    """The step would multiply its records into more rows than fit into memory. `load`: as in `StepTables`."""

    def __init__(self, load: float) -> None:
        super().__init__(f"a step would have {load:.1f} times the allowed number of rows")
        self.load = load


class StepTables:
    """Also has the counts of the current step. `ungrouped`: the rows with a null grouping value. `load`: the most rows
    that a stage has expected, as a share of MAX_STEP_ROWS."""

    def __init__(self, database: duckdb.DuckDBPyConnection) -> None:
        self.database = database
        self.changes = StateChanges()
        self._statements = StatementCache()
        self.begin_step()

    def begin_step(self, *, merges_updates: bool = False, can_shrink: bool = False) -> None:
        """Reset the counts. The arguments are those of `QueryPipeline.step`."""
        self.late = self.failed_rows = self.unmatched = self.ungrouped = 0
        self.load = 0.0
        self.merges_updates = merges_updates
        self._can_shrink = can_shrink

    def expect_rows(self, rows: int) -> None:
        """Note the size of a table before a stage fills it. Raises StepTooLarge."""
        self.load = max(self.load, rows / MAX_STEP_ROWS)
        if self.load > 1 and self._can_shrink:
            raise StepTooLarge(self.load)

    def fill(self, table: str, query: str) -> int:
        """Replace a temporary table with the rows of `query`, and return their number."""
        return int(self.row(f"CREATE OR REPLACE TEMP TABLE {table} AS {query}")[0])

    def row(self, query: str) -> tuple[Any, ...]:
        return self._statements.execute(self.database, query).fetchall()[0]

    def count_faults(self, table: str, is_late: str = "false", is_ungrouped: str = "false") -> None:
        """Add the rows of `table`, which has the column `_has_failed`, to the counts."""
        counts = ", ".join(f"sum(({condition})::INTEGER)" for condition in ("_has_failed", is_late, is_ungrouped))
        failed_rows, late, ungrouped = self.row(f"SELECT {counts} FROM {table}")
        self.failed_rows += failed_rows or 0
        self.late += late or 0
        self.ungrouped += ungrouped or 0


def evaluate(
    rows: str,
    expressions: Mapping[str, SqlExpression],
    carried: Sequence[str],
    condition: SqlExpression | None = None,
    *,
    keeps_rejected: bool = False,
    failed_before: str = "false",
) -> str:
    """A query over `rows` with the `carried` columns, a column for each expression, `_passes` and `_has_failed`.

    An expression that fails for a row is null there, wholly or in its isolated part, and sets `_has_failed`. Rows that
    `condition` rejects are left out, unless they have failed or `keeps_rejected` is set. Planning takes most of a small
    step's time, so the query has no level that it does not need."""
    passes, has_failed, kept = "true", failed_before, ""
    if any(expression and ROW_SEED in expression.sql for expression in (condition, *expressions.values())):
        rows = f"(SELECT CAST(uuid() AS VARCHAR) AS {ROW_SEED}, * FROM {rows})"
    if condition is not None:
        rows = f"(SELECT *, {_attempt(condition)} AS _condition FROM {rows})"
        passes, has_failed = "coalesce(_condition.v, false)", f"{failed_before} OR {_has_failed('_condition')}"
        kept = "" if keeps_rejected else f" WHERE {passes} OR {has_failed}"
    attempted = [name for name, expression in expressions.items() if not _COLUMN.fullmatch(expression.sql)]
    values = (
        f"{_attempt(expression) if name in attempted else f'CAST({expression.sql} AS {expression.type})'} AS {name}"
        for name, expression in expressions.items()
    )
    columns = ", ".join([*carried, *values, f"{passes} AS _passes", f"{has_failed} AS _has_failed"])
    query = f"SELECT {columns} FROM {rows}{kept}"
    if not attempted:
        return query
    any_failed = " OR ".join(map(_has_failed, attempted))
    unpacked = ", ".join(f"{name}.v AS {name}" for name in attempted)
    return f"SELECT * REPLACE ({unpacked}, _has_failed OR (_passes AND ({any_failed})) AS _has_failed) FROM ({query})"


def converted(expression: SqlExpression, new_type: str) -> SqlExpression:
    if expression.type == new_type:
        return expression
    return SqlExpression(f"CAST({expression.sql} AS {new_type})", new_type)


def _attempt(expression: SqlExpression) -> str:
    """Return a struct with the value `v` and the flag `has_failed`, or null for a failure of the whole expression.

    Only the rows for which a part fails are computed a second time, with a null for that part."""
    value = f"CAST(({expression.sql}) AS {expression.type})"
    strict = without_isolation(value)
    attempt = f"try({{'v': {strict}, 'has_failed': false}})"
    return attempt if strict == value else f"coalesce({attempt}, {{'v': try({value}), 'has_failed': true}})"


def _has_failed(attempt: str) -> str:
    return f"coalesce({attempt}.has_failed, true)"
