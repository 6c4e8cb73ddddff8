"""The tables and columns that an ad-hoc query names, from DuckDB's own syntax tree, and the query with other tables."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any, Final, NamedTuple

import duckdb

from logctl.common.errors import UsageError
from logctl.services.sql.model.adhoc.shapes import TIME_WITH_OFFSET
from logctl.services.sql.model.adhoc.syntax_trees import SyntaxNode, parsed, table_function
from logctl.services.sql.model.database import quote_name

MOST_TABLES: Final = 100
_MOST_TEXT_BYTES: Final = 1 << 20
_PART: Final = rb"""(?:"(?:[^"]|"")*"|'(?:[^']|'')*'|[\w$\x80-\xff]+)"""
_NAME: Final = rb"%s(?:\s*\.\s*%s)*" % (_PART, _PART)
_TABLE: Final = re.compile(_NAME)
_NAME_FUNCTIONS: Final = ("topic", "latest", "declared")
_CALL: Final = re.compile(rb"%s\s*\(\s*%s\s*\)" % (_PART, _NAME))
_BARE_TABLE: Final = re.compile(rb"(?i:summarize|describe|desc|show|table|unpivot|pivot\w*)\s+(%s)" % _NAME)
_ORDERING_FUNCTIONS: Final = ("min", "max", "least", "greatest", "median")
_PLAIN_JOINS: Final = ("INNER", "LEFT", "RIGHT", "FULL")


class TableReference(NamedTuple):
    """A name in FROM. `alias`: empty if there is none. `start`: its position in the text, in bytes. `conditions`: terms
    of a WHERE clause that each of its rows in the result satisfies. `is_alone`: no other table is in that FROM.
    `function`: `topic`, `latest` or `declared` if the name is the argument of that function."""

    name: str
    alias: str
    start: int
    function: str = ""
    conditions: tuple[SyntaxNode, ...] = ()
    is_alone: bool = False

    @property
    def is_latest(self) -> bool:
        return self.function == "latest"

    @property
    def visible_name(self) -> str:
        return self.alias or self.name.rpartition(".")[2]


class AdhocSyntax:
    """`names`: every name that may be a column or a part of one. `needs_all_columns`: the query has `*` or
    something else that depends on columns which it does not name. Raises UsageError."""

    def __init__(self, database: duckdb.DuckDBPyConnection, text: str) -> None:
        self.tables: list[TableReference] = []
        self.names: set[str] = set()
        self.needs_all_columns = False
        self._whole_names: set[str] = set()
        self._bare_starts: set[int] = set()
        self._text = _single_statement(database, text)
        self.ordered_names: set[str] = set()
        """In lower case: the names whose values are sorted or compared by order as they are, without a cast."""
        self.has_time_with_offset = bool(TIME_WITH_OFFSET.search(text))
        try:
            tree = parsed(database, self._text.decode())
            if tree["error"]:
                self._read_pivot()
            else:
                self._visit(tree["statements"], frozenset())
        except RecursionError:
            raise UsageError("the SELECT is nested too deeply", "move subqueries into a WITH clause") from None
        if len(self.tables) > MOST_TABLES:
            raise UsageError(f"the SELECT reads {len(self.tables)} tables; at most {MOST_TABLES} are supported")
        self.needs_all_columns |= any(table.visible_name.lower() in self._whole_names for table in self.tables)

    def is_string(self, table: TableReference) -> bool:
        """Whether the name is in single quotes, as the names of files are."""
        return self._text[table.start : table.start + 1] == b"'"

    def with_views(self, views: Mapping[int, str]) -> str:
        """The query with a view in place of each table, by `TableReference.start`."""
        text = self._text
        for table in sorted(self.tables, key=lambda table: -table.start):
            if table.start in views:
                written = (_CALL if table.function else _TABLE).match(text, table.start)
                if written is None:
                    hint = "remove SQL comments inside the table name"
                    raise UsageError(f"the reference to table {table.name} cannot be parsed as written", hint)
                view = quote_name(views[table.start])
                if not table.alias and table.start not in self._bare_starts:
                    view += f" {quote_name(table.visible_name)}"
                text = text[: table.start] + f" {view} ".encode() + text[written.end() :]
        return text.decode()

    def _visit(self, node: Any, common_tables: frozenset[str]) -> None:
        if isinstance(node, list):
            for child in node:
                self._visit(child, common_tables)
        if not isinstance(node, dict):
            return
        for entry in node.get("cte_map", {}).get("map", ()):
            self._visit(entry["value"], common_tables)
            common_tables |= {entry["key"].lower()}
        kind = node.get("type")
        outer_tables = common_tables
        if kind == "RECURSIVE_CTE_NODE":
            common_tables |= {node["cte_name"].lower()}
        self._note_columns(node)
        if (table := _table_of(node, common_tables)) is not None:
            self.tables.append(table if table.start < len(self._text) else self._located(table))
            return
        first = len(self.tables)
        for key, child in node.items():
            if key != "cte_map":
                self._visit(child, outer_tables if key == "left" else common_tables)
        if kind == "SELECT_NODE" and node["where_clause"] and not node["sample"]:
            self._attach_conditions(node, first)

    def _located(self, table: TableReference) -> TableReference:
        """The tree has no position for the name in `SUMMARIZE name`, `DESCRIBE name` and `TABLE name`."""
        for start, _ in duckdb.tokenize(self._text.decode()):
            found = _BARE_TABLE.match(self._text, start)
            if found and found.start(1) not in self._bare_starts and _unquoted(found[1]) == table.name:
                self._bare_starts.add(found.start(1))
                return table._replace(start=found.start(1))
        raise UsageError(
            f"the table name {table.name} is not supported at this position in the SQL statement",
            "write SELECT * FROM before the table name",
        )

    def _note_columns(self, node: SyntaxNode) -> None:
        names = node.get("column_names", ())
        self.names.update(names, node.get("using_columns", ()))
        if node.get("class") == "STAR":
            self.names.update(_texts_in(node))
        elif len(names) == 1:
            self._whole_names.add(names[0].lower())
        self.ordered_names.update(name.lower() for one in _ordered(node) for name in one.get("column_names", ())[-1:])
        self.needs_all_columns |= bool(
            node.get("class") in ("STAR", "POSITIONAL_REFERENCE")
            or node.get("ref_type") == "NATURAL"
            or node.get("type") == "PIVOT"
            or (node.get("column_name_alias") and _table_of(node, frozenset()))
        )

    def _attach_conditions(self, select: SyntaxNode, first: int) -> None:
        starts = {node["query_location"] for node in _filtered_tables(select["from_table"])}
        conditions = tuple(_terms(select["where_clause"]))
        is_alone = select["from_table"]["type"] != "JOIN"
        for index, table in enumerate(self.tables[first:], first):
            if table.start in starts:
                self.tables[index] = table._replace(conditions=conditions, is_alone=is_alone)

    def _read_pivot(self) -> None:
        """DuckDB gives no tree for a PIVOT whose columns come from the data."""
        import sqlglot
        from sqlglot import exp

        text = self._text.decode()
        try:
            tree = sqlglot.parse_one(text, dialect="duckdb")
        except sqlglot.errors.SqlglotError:
            raise UsageError(
                "cannot determine which tables this PIVOT reads",
                "write the pivot values in the PIVOT statement, as in ON year IN (2024, 2025)",
            ) from None
        self.needs_all_columns = True
        self.names.update(identifier.name for identifier in tree.find_all(exp.Identifier))
        common_tables = {common.alias.lower() for common in tree.find_all(exp.CTE)}
        for table in tree.find_all(exp.Table):
            first, name = next(iter(table.parts), table), ".".join(part.name for part in table.parts)
            is_call = isinstance(first, exp.Anonymous) and len(first.expressions) == 1
            function = name.lower() if is_call and name.lower() in _NAME_FUNCTIONS else ""
            if function:
                name = ".".join(part.name for part in getattr(first.expressions[0], "parts", first.expressions))
            if function or (isinstance(first, exp.Identifier) and name.lower() not in common_tables):
                start = len(text[: first.meta["start"]].encode())
                self.tables.append(TableReference(name, table.alias, start, function))


def _single_statement(database: duckdb.DuckDBPyConnection, text: str) -> bytes:
    """Without the semicolons around it. Raises UsageError, and duckdb.Error for wrong syntax."""
    try:
        encoded = text.encode()
    except UnicodeEncodeError:
        raise UsageError("the statement is not valid UTF-8 text") from None
    if b"\0" in encoded or len(encoded) > _MOST_TEXT_BYTES:
        raise UsageError("the statement is longer than 1 MiB or contains a NUL character")
    kinds = [statement.type.name for statement in database.extract_statements(text)]
    if len(kinds) != 1:
        raise UsageError(f"expected one SQL statement, but found {len(kinds)}")
    if kinds[0] != "SELECT" and not (kinds[0] == "MULTI" and "pivot" in text.lower()):
        raise UsageError(f"expected a SELECT; DuckDB's {kinds[0]} statement is not supported")
    blanked = bytearray(encoded)
    for position, _ in duckdb.tokenize(text):
        if blanked[position : position + 1] == b";":
            blanked[position] = ord(" ")
    return bytes(blanked)


def _unquoted(name: bytes) -> str:
    return ".".join(part.decode().strip("\"'") for part in re.findall(_PART, name))


def _table_of(node: SyntaxNode, common_tables: frozenset[str]) -> TableReference | None:
    if node.get("type") == "BASE_TABLE":
        path = node["qualified_name"]["path"]
        if len(path) == 1 and path[0].lower() in common_tables:
            return None
        return TableReference(".".join(path), node["alias"], node["query_location"])
    if (function := table_function(node)) not in _NAME_FUNCTIONS:
        return None
    match [argument["expression"] for argument in node["function"]["arguments"]]:
        case [{"column_names": path}]:
            return TableReference(".".join(path), node["alias"], node["query_location"], function)
        case [{"literal": {"kind": "STRING", "text": name}}]:
            return TableReference(name, node["alias"], node["query_location"], function)
    hint = f'write FROM {function}(orders); quote a name with special characters: {function}("order-events")'
    noun = "stream or table" if function == "declared" else "topic"
    raise UsageError(f"{function}() takes the name of one {noun}", hint)


def _filtered_tables(node: SyntaxNode) -> Iterator[SyntaxNode]:
    """The tables of a FROM clause to which a comparison in WHERE can be applied before the joins. That holds for outer
    joins too, because a comparison rejects the nulls that they add."""
    if node["sample"] or node.get("column_name_alias"):
        return
    if node["type"] == "BASE_TABLE" or table_function(node) in ("topic", "declared"):
        yield node
    elif node["type"] == "JOIN" and node["ref_type"] in ("REGULAR", "CROSS") and node["join_type"] in _PLAIN_JOINS:
        yield from _filtered_tables(node["left"])
        yield from _filtered_tables(node["right"])


def _terms(condition: SyntaxNode) -> Iterator[SyntaxNode]:
    if condition["type"] == "CONJUNCTION_AND":
        for child in condition["children"]:
            yield from _terms(child)
    else:
        yield condition


def _ordered(node: SyntaxNode) -> list[SyntaxNode]:
    """Return the operands whose order decides the result of the node."""
    kind = node.get("type")
    if isinstance(kind, str) and kind.startswith(("COMPARE_LESS", "COMPARE_GREATER")) and "left" in node:
        return [node["left"], node["right"]]
    if kind == "COMPARE_BETWEEN":
        return [node["input"]]
    if node.get("function_name") in _ORDERING_FUNCTIONS:
        return [argument.get("expression", argument) for argument in node.get("arguments", ())]
    return [node["expression"]] if "null_order" in node else []


def _texts_in(node: Any) -> Iterator[str]:
    if isinstance(node, str):
        yield node
    elif isinstance(node, list | dict):
        for child in node.values() if isinstance(node, dict) else node:
            yield from _texts_in(child)
