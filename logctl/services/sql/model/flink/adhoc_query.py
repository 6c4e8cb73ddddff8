"""An ad-hoc query in DuckDB's SQL as a batch query of Flink SQL. DuckDB names and types the columns of the answer."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final, NamedTuple

import duckdb
import sqlglot
from sqlglot import exp
from sqlglot.errors import SqlglotError
from sqlglot.optimizer.annotate_types import annotate_types
from sqlglot.optimizer.qualify import qualify
from sqlglot.optimizer.scope import traverse_scope
from sqlglot.schema import MappingSchema

from logctl.common.errors import UsageError
from logctl.services.sql.model.adhoc.pull_translation import PullTranslation
from logctl.services.sql.model.continuous.plan import SqlColumn, SqlRelation
from logctl.services.sql.model.database import open_database, quote_name
from logctl.services.sql.model.flink.adhoc_expressions import AdhocTranslator
from logctl.services.sql.model.flink.connection import FlinkConnection
from logctl.services.sql.model.flink.pull_expressions import PullTranslator
from logctl.services.sql.model.flink.queries import COMMON_SETTINGS, FlinkProgram
from logctl.services.sql.model.flink.results import as_text
from logctl.services.sql.model.flink.sources import FlinkSource, TopicReading
from logctl.services.sql.model.flink.spellings import FieldSpellings
from logctl.services.sql.model.flink.syntax import cast, flink_name, unsupported
from logctl.services.sql.model.ksql import type_rules

RECORD_COLUMNS: Final = {"_partition": "INTEGER", "_offset": "BIGINT", "_timestamp": "TIMESTAMP", "_key": "VARCHAR"}
UNREAD_COLUMNS: Final = ("_value", "_headers", "_header_list")
_PSEUDO_COLUMNS: Final = {"ROWTIME": "BIGINT", "ROWPARTITION": "INTEGER", "ROWOFFSET": "BIGINT"}
_SETTINGS: Final = {**COMMON_SETTINGS, "execution.runtime-mode": "batch", "restart-strategy.type": "none"}


class AdhocInput(NamedTuple):
    """A declared stream, or a topic as a relation without a name and without a key."""

    relation: SqlRelation
    reading: TopicReading


class FlinkAdhocQuery:
    """All methods raise UsageError."""

    def __init__(self, text: str) -> None:
        self._text = text
        try:
            tree = sqlglot.parse_one(text, dialect="duckdb")
            scopes = traverse_scope(tree)
        except (SqlglotError, RecursionError) as error:
            raise UsageError(f"the SELECT cannot be translated for Flink: {_first_line(error)}") from None
        if not isinstance(tree, exp.Query):
            raise unsupported("a DuckDB statement that is not a SELECT")
        self._tree = tree
        tables = [source for scope in scopes for source in scope.sources.values() if isinstance(source, exp.Table)]
        for table in tables:
            if not isinstance(table.this, exp.Identifier):
                raise unsupported(f"{table.this.sql(dialect='duckdb')} in FROM")
            if table.db:
                raise UsageError("on Flink, a table name with dots needs quotes", f'write "{table.db}.{table.name}"')
        self.names = list(dict.fromkeys(table.name for table in tables))
        """The streams and topics in FROM, as they were written."""

    def program(
        self, inputs: Mapping[str, AdhocInput], connection: FlinkConnection
    ) -> tuple[list[SqlColumn], FlinkProgram]:
        """`inputs`: for each of `names`. Also gives the columns of the answer."""
        lowered: dict[str, AdhocInput] = {}
        for name, given in inputs.items():
            if lowered.setdefault(name.lower(), given).relation != given.relation:
                raise unsupported(f"reading two topics whose names differ only by case (one is {name})")
        is_pull = any(given.relation.name for given in lowered.values())
        columns = self._describe(lowered, is_pull)
        tree = self._qualified(lowered, is_pull)
        if len(tree.selects) != len(columns):
            raise unsupported("a select list whose wildcards cannot be expanded into single columns")
        used: dict[str, set[str]] = {name: set() for name in lowered}
        for scope in traverse_scope(tree):
            for column in scope.columns:
                if isinstance(table := scope.sources.get(column.table), exp.Table):
                    used[table.name].add(column.name)
        definitions = []
        for number, (name, given) in enumerate(lowered.items()):
            definitions += _definitions(name, f"_logctl_source_{number}", given, used[name], connection)
        statement = _statement(tree, columns, PullTranslator() if is_pull else AdhocTranslator())
        return columns, FlinkProgram(dict(_SETTINGS), definitions, statement)

    def _columns_of(self, given: AdhocInput) -> dict[str, str]:
        """With the columns that an ad-hoc query must name to get them."""
        named = {column.name.lower() for column in self._tree.find_all(exp.Column)}
        columns = {column.name: column.type for column in given.relation.columns}
        if given.relation.name:
            return columns | {name: type_ for name, type_ in _PSEUDO_COLUMNS.items() if name.lower() in named}
        if unread := named.intersection(UNREAD_COLUMNS):
            raise unsupported(f"the column {min(unread)}")
        return columns | RECORD_COLUMNS

    def _describe(self, inputs: Mapping[str, AdhocInput], is_pull: bool) -> list[SqlColumn]:
        with TemporaryDirectory() as folder, open_database(Path(folder), threads=1) as database:
            try:
                for name, given in inputs.items():
                    listed = ", ".join(f"{quote_name(n)} {type_}" for n, type_ in self._columns_of(given).items())
                    database.execute(f"CREATE TABLE {quote_name(name)} ({listed})")
                select = PullTranslation(database, self._text).query() if is_pull else self._text
                described = database.sql(select).description
            except duckdb.Error as error:
                raise UsageError(f"the SELECT is not valid: {_first_line(error)}") from None
        return [SqlColumn(name, str(type_)) for name, type_, *_ in described]

    def _qualified(self, inputs: Mapping[str, AdhocInput], is_pull: bool) -> exp.Query:
        """With lower-case names, without stars and ordinals, and with types."""
        tables = {
            quote_name(name): {quote_name(column): type_ for column, type_ in self._columns_of(given).items()}
            for name, given in inputs.items()
        }
        try:
            schema = MappingSchema(dict(tables), dialect="duckdb")
            tree = qualify(self._tree.copy(), dialect="duckdb", schema=schema)
            for division in tree.find_all(exp.Div):
                division.set("typed", is_pull)
            return annotate_types(tree, schema=schema, dialect="duckdb")
        except (SqlglotError, RecursionError) as error:
            raise UsageError(f"the SELECT cannot be translated for Flink: {_first_line(error)}") from None


def _statement(tree: exp.Query, columns: Sequence[SqlColumn], translator: AdhocTranslator) -> str:
    """Values become texts outside the query, and Flink keeps only the order of the outermost query. The sort keys
    follow the texts: Flink's optimizer can drop a sort by a column that is not selected."""
    outer = exp.Select()
    for clause in ("order", "limit", "offset"):
        if (part := tree.args.get(clause)) is not None:
            outer.set(clause, part.pop())
    names = [select.alias_or_name for select in tree.selects]
    sort_keys = {}
    for ordered in outer.args["order"].expressions if "order" in outer.args else ():
        key = ordered.this
        if isinstance(key, exp.Column) and not key.table and key.name in names:
            position = names.index(key.name)
        elif isinstance(tree, exp.Select) and not tree.args.get("distinct"):
            position = len(names)
            names.append(f"_logctl_order_{position}")
            tree.append("expressions", exp.alias_(key.copy(), names[-1]))
        else:
            raise unsupported("ORDER BY an expression outside the select list of a DISTINCT or UNION query")
        is_date = columns[position].type == "DATE" if position < len(columns) else key.is_type("date")
        sort_keys[f"s{position}"] = cast(f"c{position}", "TIMESTAMP") if is_date else f"c{position}"
        ordered.set("this", exp.column(f"s{position}"))
    texts = ", ".join(f"{as_text(f'c{number}', column.type)} AS t{number}" for number, column in enumerate(columns))
    texts += "".join(f", {sql} AS {name}" for name, sql in sort_keys.items())
    numbered = ", ".join(f"c{number}" for number in range(len(names)))
    return f"SELECT {texts}\nFROM ({translator.sql(tree)}) AS answer ({numbered}){translator.order_and_limit(outer)}"


def _definitions(name: str, table: str, given: AdhocInput, used: set[str], connection: FlinkConnection) -> list[str]:
    """The topic's table, and a view with the used columns under their lower-case names."""
    relation = given.relation
    if relation.kind == "TABLE":
        raise unsupported(f"a pull query on the table {relation.name}")
    lowered = tuple(column._replace(type=_with_lower_fields(column.type)) for column in relation.columns)
    source = FlinkSource(table, relation._replace(columns=lowered), given.reading)
    declared = {column.lower(): column for column in (*_PSEUDO_COLUMNS, *(column.name for column in lowered))}
    values = []
    for column in sorted(used) or ["_offset"]:
        if column in declared:
            if not relation.name:
                _check_field(declared[column], given.reading.values)
            value = source.column(declared[column])
        else:
            value = cast(source.key() if column == "_key" else source.metadata(column[1:]), RECORD_COLUMNS[column])
        values.append(f"{value} AS {flink_name(column)}")
    view = f"CREATE TEMPORARY VIEW {flink_name(name)} AS SELECT {', '.join(values)} FROM {table}"
    return [source.definition(connection.options()), view]


def _check_field(column: str, spellings: FieldSpellings) -> None:
    """A field whose name is ambiguous in SQL has a numbered column, which is no field for Flink."""
    seen = spellings.seen(column)
    if len(seen) > 1 or (not seen and spellings.seen(re.sub(r"_\d+$", "", column))):
        raise unsupported(
            f"the column {column}, whose field in the record value has a name that is ambiguous in SQL "
            "(it differs from another field's name only by case, or is reserved, such as _key),"
        )


def _with_lower_fields(type_: str) -> str:
    match type_rules.family(type_):
        case "ARRAY":
            return f"{_with_lower_fields(type_rules.element_type(type_))}[]"
        case "MAP":
            return type_rules.map_type(_with_lower_fields(type_rules.element_type(type_)))
        case "STRUCT":
            fields = type_rules.struct_fields(type_).items()
            return type_rules.struct_type((name.lower(), _with_lower_fields(part)) for name, part in fields)
    return type_


def _first_line(error: Exception) -> str:
    return str(error).partition("\n")[0]
