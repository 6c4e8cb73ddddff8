"""DuckDB's syntax trees and bound plans as JSON, and the way back from a tree to SQL."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from typing import Any, Final

import duckdb

from logctl.services.sql.model.database import quote_text

SyntaxNode = dict[str, Any]

_NOT_FINITE: Final = re.compile(r'"value":-?(?:NAN|INF)\b')
"""DuckDB writes these constants of a plan as invalid JSON, and gives no text for a plan with some others."""


def parsed(database: duckdb.DuckDBPyConnection, select: str) -> SyntaxNode:
    """Return the syntax tree. Its `error` is true for a PIVOT whose columns come from the data."""
    return _document(database, f"json_serialize_sql({quote_text(select)})")


def bound_plan(database: duckdb.DuckDBPyConnection, select: str) -> SyntaxNode:
    """Return the plan before optimization, with types and implicit casts. Its `error` is true if there is none."""
    return _document(database, f"json_serialize_plan({quote_text(select)}, optimize := false, skip_null := true)")


def _document(database: duckdb.DuckDBPyConnection, call: str) -> SyntaxNode:
    [(serialized,)] = database.execute(f"SELECT {call}").fetchall()
    document: SyntaxNode = json.loads(_NOT_FINITE.sub('"value":null', serialized)) if serialized else {"error": True}
    return document


def select_of(tree: SyntaxNode) -> SyntaxNode:
    select: SyntaxNode = tree["statements"][0]["node"]
    return select


def table_function(node: SyntaxNode) -> str:
    """Return the name of a table function in lower case; empty for any other node."""
    return str(node["function"].get("function_name", "")).lower() if node.get("type") == "TABLE_FUNCTION" else ""


def tree_sql(database: duckdb.DuckDBPyConnection, tree: SyntaxNode) -> str:
    [(select,)] = database.execute(f"SELECT json_deserialize_sql({quote_text(json.dumps(tree))})").fetchall()
    return str(select)


def expression_sql(database: duckdb.DuckDBPyConnection, expression: SyntaxNode) -> str:
    tree = parsed(database, "SELECT 1")
    select_of(tree)["select_list"] = [expression]
    return tree_sql(database, tree).removeprefix("SELECT ")


def nodes_in(tree: Any) -> Iterator[SyntaxNode]:
    """Yield each node before the nodes inside it."""
    pending = [tree]
    while pending:
        node = pending.pop()
        if isinstance(node, dict):
            yield node
            pending += node.values()
        elif isinstance(node, list):
            pending += node
