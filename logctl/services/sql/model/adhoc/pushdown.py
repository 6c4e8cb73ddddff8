"""The partitions, offsets and times that an ad-hoc query's WHERE clause leaves of a topic.

The bounds may be wider than the conditions, never narrower: DuckDB still applies the whole clause.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final, NamedTuple

import duckdb

from logctl.services.sql.model.adhoc.syntax import TableReference
from logctl.services.sql.model.adhoc.syntax_trees import SyntaxNode, expression_sql
from logctl.services.sql.model.adhoc.time_offsets import with_offsets

_HIGHEST: Final = (1 << 63) - 1
_MIRRORED: Final = {
    "COMPARE_EQUAL": "COMPARE_EQUAL",
    "COMPARE_LESSTHAN": "COMPARE_GREATERTHAN",
    "COMPARE_LESSTHANOREQUALTO": "COMPARE_GREATERTHANOREQUALTO",
    "COMPARE_GREATERTHAN": "COMPARE_LESSTHAN",
    "COMPARE_GREATERTHANOREQUALTO": "COMPARE_LESSTHANOREQUALTO",
}
_CLOCK_NAMES: Final = ("current_timestamp", "current_date", "localtimestamp")
_CONSTANT_FUNCTIONS: Final = (
    *("+", "-", "*", "/", "//", "%", "trunc", "now", "today", "timezone"),
    *("date_trunc", "date_add", "epoch_ms", "make_date", "make_timestamp", "strptime"),
)
"""With those that begin with `to_`: functions that give the same result throughout a transaction."""


class NumberRange(NamedTuple):
    """Both ends belong to it."""

    lowest: int = -_HIGHEST
    highest: int = _HIGHEST


class ReadBounds(NamedTuple):
    """`listed_partitions`: None if no condition lists partitions."""

    partitions: NumberRange = NumberRange()
    offsets: NumberRange = NumberRange()
    times_ms: NumberRange = NumberRange()
    listed_partitions: frozenset[int] | None = None

    def has_partition(self, number: int) -> bool:
        is_listed = self.listed_partitions is None or number in self.listed_partitions
        return is_listed and self.partitions.lowest <= number <= self.partitions.highest


def read_bounds(database: duckdb.DuckDBPyConnection, table: TableReference) -> ReadBounds:
    """Call it in the transaction of the query, so that now() is the same."""
    ranges = dict.fromkeys(("_partition", "_offset", "_timestamp"), NumberRange())
    listed: frozenset[int] | None = None
    for column, comparison, operands in comparisons(table):
        if column not in ranges:
            continue
        found = [_number(database, operand, is_time=column == "_timestamp") for operand in operands]
        numbers = [number for number in found if number is not None]
        if len(numbers) < len(found):
            continue
        lowest, highest = ranges[column]
        step = int(column != "_timestamp" and comparison.endswith("THAN"))
        if "LESS" not in comparison:
            lowest = max(lowest, min(numbers) + step)
        if "GREATER" not in comparison:
            highest = min(highest, max(numbers) - step)
        ranges[column] = NumberRange(min(lowest, _HIGHEST), max(highest, -_HIGHEST))
        if column == "_partition" and comparison == "COMPARE_EQUAL":
            listed = frozenset(numbers) if listed is None else listed.intersection(numbers)
    return ReadBounds(ranges["_partition"], ranges["_offset"], ranges["_timestamp"], listed)


def comparisons(table: TableReference) -> Iterator[tuple[str, str, list[SyntaxNode]]]:
    """Each comparison of a column of the table with constants: the column in lower case, DuckDB's name of the
    comparison, and the constants. IN is COMPARE_EQUAL with several constants."""
    for term in table.conditions:
        for subject, comparison, operands in _readings(term):
            *qualifier, column = (name.lower() for name in subject.get("column_names", [""]))
            is_of_table = qualifier == [table.visible_name.lower()] if qualifier else table.is_alone
            if column and is_of_table and _is_constant(operands):
                yield column, comparison, operands


def _readings(term: SyntaxNode) -> Iterator[tuple[SyntaxNode, str, list[SyntaxNode]]]:
    kind = term["type"]
    if kind in _MIRRORED:
        yield term["left"], kind, [term["right"]]
        yield term["right"], _MIRRORED[kind], [term["left"]]
    elif kind == "COMPARE_BETWEEN":
        yield term["input"], "COMPARE_GREATERTHANOREQUALTO", [term["lower"]]
        yield term["input"], "COMPARE_LESSTHANOREQUALTO", [term["upper"]]
    elif kind == "COMPARE_IN":
        yield term["children"][0], "COMPARE_EQUAL", term["children"][1:]


def _is_constant(node: Any) -> bool:
    if isinstance(node, list):
        return all(map(_is_constant, node))
    if not isinstance(node, dict):
        return True
    kind = node.get("class")
    if kind == "COLUMN_REF":
        return ".".join(node["column_names"]).lower() in _CLOCK_NAMES
    if kind == "FUNCTION":
        if node["function_name"] not in _CONSTANT_FUNCTIONS and not node["function_name"].startswith("to_"):
            return False
    elif kind not in (None, "CONSTANT", "CAST", "TYPE"):
        return False
    return all(map(_is_constant, node.values()))


def _number(database: duckdb.DuckDBPyConnection, constant: SyntaxNode, *, is_time: bool) -> int | None:
    """An integer, or a time in whole milliseconds; None for any other value."""
    literal = constant.get("literal", {})
    if literal.get("kind") == "INTEGER" and literal["text"].isdecimal() and not is_time:
        return int(literal["text"])
    sql = expression_sql(database, constant)
    if is_time:
        select, _ = with_offsets(database, f"SELECT try(epoch_ms(TRY_CAST({sql} AS TIMESTAMP)))")
        [(time_ms,)] = database.execute(select).fetchall()
        return None if time_ms is None else int(time_ms)
    [(value,)] = database.execute(f"SELECT CAST({sql} AS VARCHAR)").fetchall()
    return int(value) if value is not None and value.isascii() and value.isdecimal() and len(value) < 16 else None
