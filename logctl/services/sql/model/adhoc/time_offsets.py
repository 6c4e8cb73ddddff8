"""Rewrites an ad-hoc query so that the offset or zone in a text counts when the text becomes a time.

DuckDB reads '12:00+02:00' as 12:00 unless the type has a time zone. Here it is 10:00, since all times are UTC. Written
casts are in the syntax tree. Implicit casts, as in `_timestamp > '...'`, are in the bound plan, which has the position
of each operand in the text. A query without such casts keeps its text.
"""

from __future__ import annotations

import json
import re
from collections.abc import Collection
from contextlib import suppress
from pathlib import PurePath
from typing import Any, Final

import duckdb

from logctl.services.sql.model.adhoc.shapes import TIME_WITH_OFFSET
from logctl.services.sql.model.adhoc.syntax_trees import (
    SyntaxNode,
    bound_plan,
    expression_sql,
    nodes_in,
    parsed,
    select_of,
    table_function,
    tree_sql,
)
from logctl.services.sql.model.database import quote_name, quote_text

_LOCAL_TYPES: Final = {
    **{name: name for name in ("DATE", "TIME", "TIME_NS", "TIMESTAMP", "TIMESTAMP_S", "TIMESTAMP_MS", "TIMESTAMP_NS")},
    "DATETIME": "TIMESTAMP",
    "TIMESTAMP_US": "TIMESTAMP",
    "TIMESTAMP_SEC": "TIMESTAMP_S",
}
"""The types without a time zone, by their names in trees and plans."""
_WRITTEN_CAST: Final = re.compile(rf"(?i)(?:::|\bAS)\s*(?:{'|'.join(_LOCAL_TYPES)})\b(?! WITH TIME ZONE)")
_CSV_FILE: Final = re.compile(r"(?i).*\.[ct]sv(\.gz|\.zst)?")
_FILE_READER: Final = re.compile(r"read_\w+|\w+_scan")
_CONVERSIONS: Final = ("__cast", "json_transform", "json_transform_strict", "from_json", "from_json_strict")
_OPERAND: Final = "_logctl_operand"
_IGNORED: Final = (
    "an offset such as +02:00 is ignored where {} turns text into a DATE, TIME or TIMESTAMP; use the type TIMESTAMPTZ"
)


def with_offsets(database: duckdb.DuckDBPyConnection, select: str, *, is_pull: bool = False) -> tuple[str, list[str]]:
    """Return the SELECT in which offsets count, and notices of the places where they still do not. The tables of the
    SELECT must exist. Its columns keep their names. In a query that `is_pull`, a cast to DATE or TIME keeps KSQL's
    meaning. Raises duckdb.Error."""
    with suppress(RecursionError):
        if not (tree := parsed(database, select))["error"]:
            rewriter = _OffsetRewriter(database, tree, ("DATE", "TIME") if is_pull else ())
            rewritten = rewriter.rewritten(tree)
            notices = [_IGNORED.format(place) for place in sorted(rewriter.unreached)]
            return select if rewritten == tree else tree_sql(database, rewritten), notices
    may_lose = TIME_WITH_OFFSET.search(select) or _WRITTEN_CAST.search(select)
    return select, [_IGNORED.format("a PIVOT without IN, or a deeply nested query,")] if may_lose else []


class _OffsetRewriter:
    """`unreached`: names for the casts of text to times that cannot be rewritten."""

    def __init__(self, database: duckdb.DuckDBPyConnection, tree: SyntaxNode, kept_types: Collection[str]) -> None:
        self._kept_types = kept_types
        self.unreached: set[str] = set()
        self._database = database
        self._common_tables = {entry["key"].lower() for node in nodes_in(tree) for entry in node.get("map", ())}
        self._csv_times: dict[tuple[int, int], list[str]] = {}
        """By the position of a CSV file: the columns that DuckDB takes for TIMESTAMP, by its first lines."""
        self._implicit: dict[str, dict[int, str]] = {}
        """The type of an implicit cast, by the outline of an expression and the index of its operand. An expression of
        GROUP BY is bound once, and must stay equal to its repetitions."""
        self._find_implicit_casts(tree_sql(database, self._with_stand_ins(tree)))

    def _with_stand_ins(self, node: Any) -> Any:
        """Return a copy with a row of nulls in place of each table: DuckDB gives no plan that scans a file or feed."""
        if not isinstance(node, dict):
            return list(map(self._with_stand_ins, node)) if isinstance(node, list) else node
        is_stored = node.get("type") == "BASE_TABLE" and node["table_name"].lower() not in self._common_tables
        if not (is_stored or _FILE_READER.fullmatch(table_function(node))):
            return {key: self._with_stand_ins(child) for key, child in node.items()}
        tree = parsed(self._database, "FROM t")
        select_of(tree)["from_table"] = node
        columns = self._database.execute(f"DESCRIBE {tree_sql(self._database, tree)}").fetchall()
        times = [name for name, type_, *_ in columns if type_ == "TIMESTAMP"]
        if times and _is_csv(node) and not self._has_own_time_format(node):
            self._csv_times[_position(node)] = times
        nulls = ", ".join(f"CAST(NULL AS {type_}) AS {quote_name(name)}" for name, type_, *_ in columns)
        stand_in = select_of(parsed(self._database, f"FROM (SELECT {nulls})"))["from_table"]
        return stand_in | {"alias": _visible_name(node)}

    def _has_own_time_format(self, csv: SyntaxNode) -> bool:
        """Return whether the file's times have another format than ISO 8601. DuckDB then refuses an offset."""
        tree = parsed(self._database, f"SELECT TimestampFormat FROM sniff_csv({quote_text(csv.get('table_name', ''))})")
        if csv["type"] == "TABLE_FUNCTION":
            select_of(tree)["from_table"]["function"]["arguments"] = csv["function"]["arguments"]
        try:
            [(pattern,)] = self._database.cursor().execute(tree_sql(self._database, tree)).fetchall()
        except duckdb.Error:
            self.unreached.add("reading several CSV files")
            return True
        return bool(pattern)

    def _find_implicit_casts(self, select: str) -> None:
        plan = bound_plan(self._database, select)
        if plan["error"] and TIME_WITH_OFFSET.search(select):
            self.unreached.add("a comparison or function of this query")
        casts: dict[tuple[int, int], str] = {}
        for node in nodes_in(plan):
            function = node.get("qname", {}).get("path", [""])[-1]
            if function in _CONVERSIONS and _reads_times(node):
                if function == "__cast" and node["return_type"]["id"] in _LOCAL_TYPES:
                    casts[_position(node)] = _LOCAL_TYPES[node["return_type"]["id"]]
                else:
                    self.unreached.add("a cast to a list, map or struct" if function == "__cast" else function)
        unplaced = set(casts)
        for node in nodes_in(parsed(self._database, select)) if casts else ():
            if _written_type(node):
                unplaced.discard(_position(node))
            for index, operand in enumerate(_operands(node)):
                if _position(operand) in casts and not _written_type(operand):
                    self._implicit.setdefault(_outline(node), {})[index] = casts[_position(operand)]
                    unplaced.discard(_position(operand))
        self.unreached |= {"an implicit cast, as in USING,"} if unplaced else set()

    def rewritten(self, node: Any) -> Any:
        """Return a copy of a part of the tree."""
        if isinstance(node, list):
            return [self.rewritten(child) for child in node]
        if not isinstance(node, dict):
            return node
        copy = {key: self.rewritten(child) for key, child in node.items()}
        for item, original in zip(copy.get("select_list", ()), node.get("select_list", ()), strict=True):
            if item != original and not item["alias"] and all(one.get("class") != "STAR" for one in nodes_in(item)):
                item["alias"] = expression_sql(self._database, original)
        if self._implicit and "class" in node:
            for index, target in self._implicit.get(_outline(node), {}).items():
                operand = _operands(copy)[index]
                replacement = self._cast(dict(operand), target, "CAST")
                operand.clear()
                operand.update(replacement)
        if (type_ := _written_type(node)) and type_ not in self._kept_types and _may_have_offset(node["child"]):
            cast = self._cast(copy["child"], type_, "TRY_CAST" if node["try_cast"] else "CAST")
            return cast | {"alias": node["alias"]}
        return self._csv_with_offsets(copy) if _position(node) in self._csv_times and _is_csv(node) else copy

    def _cast(self, operand: SyntaxNode, type_: str, cast: str) -> SyntaxNode:
        """Return a cast that evaluates the operand once. DuckDB drops the first branch if the operand is no text."""
        text = "CAST(v AS VARCHAR)"
        has_offset = f"NOT ends_with({text}, 'Z') AND regexp_matches({text}, ':[0-9.]+[-+ ]')"
        # TIMESTAMPTZ takes neither a time of day alone, nor a blank before the offset, nor a zone's name after it.
        plain = rf"""regexp_replace(trim({text}, ' "'), ' ?([-+]\d\d(:?\d\d)?)( [A-Z]+)?$', '\1')"""
        if type_ in ("TIME", "TIME_NS"):
            plain = rf"regexp_replace({plain}, '^(\d+:)', '1970-01-01 \1')"
        precision = "_NS" if type_.endswith("_NS") else ""
        utc = f"CAST({cast}({plain} AS TIMESTAMPTZ{precision}) AS TIMESTAMP{precision})"
        value = f"if(typeof(v) IN ('VARCHAR', 'JSON') AND {has_offset}, {cast}({utc} AS {type_}), {cast}(v AS {type_}))"
        tree = parsed(self._database, f"SELECT list_extract(list_transform([{_OPERAND}], lambda v: {value}), 1)")
        placeholder = next(node for node in nodes_in(tree) if node.get("column_names") == [_OPERAND])
        placeholder.clear()
        placeholder.update(operand)
        expression: SyntaxNode = select_of(tree)["select_list"][0]
        return expression

    def _csv_with_offsets(self, table: SyntaxNode) -> SyntaxNode:
        """Return a table that reads the times of a CSV file with their zones, and keeps their type."""
        if table["column_name_alias"] or re.search(r'"(d?types|column_types|columns)"', json.dumps(table).lower()):
            self.unreached.add("a CSV file with given column names or types")
            return table
        times = [quote_name(name) for name in self._csv_times[_position(table)]]
        types = ", ".join(f"{name}: 'VARCHAR'" for name in times)
        reader = f"read_csv({quote_text(table.get('table_name', ''))}, types := {{{types}}})"
        casts = ", ".join(f"CAST({name} AS TIMESTAMP) AS {name}" for name in times)
        outer = select_of(parsed(self._database, f"FROM (SELECT * REPLACE ({casts}) FROM {reader})"))["from_table"]
        inner = outer["subquery"]["node"]
        if table["type"] == "TABLE_FUNCTION":
            inner["from_table"]["function"]["arguments"][:1] = table["function"]["arguments"]
        inner["select_list"] = self.rewritten(inner["select_list"])
        return {**outer, "alias": _visible_name(table), "sample": table["sample"]}


def _is_csv(table: SyntaxNode) -> bool:
    is_file = table.get("type") == "BASE_TABLE" and _CSV_FILE.fullmatch(table["table_name"])
    return bool(is_file) or table_function(table) in ("read_csv", "read_csv_auto")


def _visible_name(table: SyntaxNode) -> str:
    return table["alias"] or table_function(table) or PurePath(table["table_name"]).name.partition(".")[0]


def _reads_times(conversion: SyntaxNode) -> bool:
    """Return whether a conversion in a plan makes times of text that may have an offset."""

    def count(type_: Any, names: Collection[str]) -> int:
        return sum(node.get("id") in names for node in nodes_in(type_))

    operand = conversion["children"][0]
    if "value" in operand and not TIME_WITH_OFFSET.search(json.dumps(operand["value"])):
        return False
    source, target = operand.get("return_type") or operand.get("value", {}).get("type"), conversion["return_type"]
    return count(source, ("VARCHAR",)) > 0 and count(target, _LOCAL_TYPES) > count(source, _LOCAL_TYPES)


def _written_type(node: SyntaxNode) -> str | None:
    """Return the type of a written cast to a time without a zone."""
    if node.get("class") != "CAST" or node["type_expr"].get("children"):
        return None
    return _LOCAL_TYPES.get(node["type_expr"].get("type_name", "").upper())


def _may_have_offset(operand: SyntaxNode) -> bool:
    if operand["class"] == "CONSTANT":
        return bool(TIME_WITH_OFFSET.search(operand["literal"].get("text", "")))
    return not _written_type(operand) and operand.get("column_names", [""])[-1].lower() != "_timestamp"


def _position(node: SyntaxNode) -> tuple[int, int]:
    return node.get("query_location", -1), node.get("query_location_length", 0)


def _operands(expression: SyntaxNode) -> list[SyntaxNode]:
    """Return the expressions directly inside an expression."""
    operands, pending = [], list(expression.values()) if "class" in expression else []
    while pending:
        node = pending.pop()
        if isinstance(node, dict) and "class" in node:
            operands.append(node)
        elif isinstance(node, list | dict):
            pending += node.values() if isinstance(node, dict) else node
    return operands


def _outline(node: Any) -> str:
    """Return a text that is equal for equal expressions at different positions, and over stand-ins."""
    if isinstance(node, dict):
        ignored = ("query_location", "query_location_length", "alias", "from_table")
        return f"({' '.join(_outline(child) for key, child in node.items() if key not in ignored)})"
    return f"[{' '.join(map(_outline, node))}]" if isinstance(node, list) else repr(node)
