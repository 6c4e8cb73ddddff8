"""The temporary tables that carry rows between the stages of a step, and expressions that fail for single rows."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

from logctl.sql.continuous.plan import SqlExpression

if TYPE_CHECKING:
    import duckdb


class StepTables:
    """Also counts the late records and the failed rows of the current step."""

    def __init__(self, database: duckdb.DuckDBPyConnection) -> None:
        self.database = database
        self.late = 0
        self.failed_rows = 0

    def fill(self, table: str, query: str) -> int:
        """Replace a temporary table with the rows of `query`, and return their number."""
        return int(self.row(f"CREATE OR REPLACE TEMP TABLE {table} AS {query}")[0])

    def row(self, query: str) -> tuple[Any, ...]:
        return self.database.execute(query).fetchall()[0]

    def count_faults(self, table: str, is_late: str = "false") -> None:
        """`table` has the column `_has_failed`."""
        counts = f"count(*) FILTER (WHERE _has_failed), count(*) FILTER (WHERE {is_late})"
        failed_rows, late = self.row(f"SELECT {counts} FROM {table}")
        self.failed_rows += failed_rows
        self.late += late


def evaluate(
    rows: str,
    expressions: Mapping[str, SqlExpression],
    carried: Sequence[str],
    condition: SqlExpression | None = None,
    *,
    keeps_rejected: bool = False,
) -> str:
    """A query over `rows` with the `carried` columns, a column for each expression, `_passes` and `_has_failed`.

    An expression that fails for a row is null there, and sets `_has_failed`, which `rows` must have too. Rows that
    `condition` rejects are left out, unless they have failed or `keeps_rejected` is set."""
    passes, has_failed = "true", "_has_failed"
    if condition is not None:
        rows = f"(SELECT *, {_attempt(condition)} AS _condition FROM {rows})"
        passes, has_failed = "coalesce(_condition.v, false)", "_has_failed OR _condition IS NULL"
    attempts = [f"{_attempt(expression)} AS _attempt_{name}" for name, expression in expressions.items()]
    attempted = ", ".join([*carried, *attempts, f"{passes} AS _passes", f"{has_failed} AS _failed_before"])
    kept = "true" if keeps_rejected else f"{passes} OR {has_failed}"
    any_failed = " OR ".join(f"_attempt_{name} IS NULL" for name in expressions) or "false"
    columns = [*carried, *(f"_attempt_{name}.v AS {name}" for name in expressions), "_passes"]
    return (
        f"SELECT {', '.join(columns)}, _failed_before OR (_passes AND ({any_failed})) AS _has_failed "
        f"FROM (SELECT {attempted} FROM {rows} WHERE {kept})"
    )


def _attempt(expression: SqlExpression) -> str:
    """The struct tells a failure, for which `try` gives null, from a value that is null."""
    return f"try({{'v': CAST(({expression.sql}) AS {expression.type})}})"
