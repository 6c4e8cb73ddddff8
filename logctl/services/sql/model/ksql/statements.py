"""Parsed statements, as data. This module imports no SQL package.

`parsing.parse_statement(text)` makes them. Names are final: unquoted names are in upper case. In `planning`,
`declared_relation` takes a CreateRelation, `plan_query` a QueryStatement, and `values_query` an InsertValues.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Literal

from logctl.services.sql.model.continuous.plan import (
    DataFormat,
    FormatOptions,
    HeaderColumn,
    JoinKind,
    RelationKind,
    SqlColumn,
)

if TYPE_CHECKING:
    from sqlglot import exp


@dataclass(frozen=True)
class TextPosition:
    line: int = 1
    column: int = 1


@dataclass(frozen=True)
class WithProperties:
    """The WITH clause. None: not given. FORMAT sets both formats."""

    topic: str | None = None
    key_format: DataFormat | None = None
    value_format: DataFormat | None = None
    partitions: int | None = None
    replicas: int | None = None
    timestamp_column: str | None = None
    timestamp_format: str | None = None
    window_size_ms: int | None = None
    has_sessions: bool = False
    retention_ms: int | None = None
    key_options: FormatOptions = field(default=FormatOptions())
    value_options: FormatOptions = field(default=FormatOptions())
    position: TextPosition = field(default=TextPosition(), compare=False)


@dataclass(frozen=True)
class FromItem:
    """`alias`: the name itself if the query gives no other."""

    name: str
    alias: str
    position: TextPosition


@dataclass(frozen=True)
class SelectItem:
    """`expression`: a Star for `*`, and a Column of a Star for `alias.*`."""

    expression: exp.Expression
    alias: str | None


@dataclass(frozen=True)
class WithinClause:
    before_ms: int
    after_ms: int
    grace_ms: int | None


@dataclass(frozen=True)
class JoinClause:
    right: FromItem
    kind: JoinKind
    within: WithinClause | None
    condition: exp.Expression
    position: TextPosition
    is_as_of: bool = False


@dataclass(frozen=True)
class WindowClause:
    """The size and the advance of a session are its gap."""

    size_ms: int
    advance_ms: int
    grace_ms: int | None
    position: TextPosition
    is_session: bool = False
    retention_ms: int | None = None


@dataclass(frozen=True)
class SelectClauses:
    items: tuple[SelectItem, ...]
    source: FromItem
    joins: tuple[JoinClause, ...]
    window: WindowClause | None
    where: exp.Expression | None
    group_by: tuple[exp.Expression, ...]
    partition_by: tuple[exp.Expression, ...]
    having: exp.Expression | None
    emit_final: bool
    position: TextPosition

    @property
    def input_names(self) -> tuple[str, ...]:
        return (self.source.name, *(join.right.name for join in self.joins))


@dataclass(frozen=True)
class CreateRelation:
    """CREATE STREAM|TABLE over a topic. `properties.topic` is always set."""

    kind: RelationKind
    name: str
    columns: tuple[SqlColumn, ...]
    properties: WithProperties
    if_not_exists: bool = False
    header_columns: tuple[HeaderColumn, ...] = ()
    is_source: bool = False
    or_replace: bool = False


@dataclass(frozen=True)
class CreateAsSelect:
    kind: RelationKind
    name: str
    properties: WithProperties
    select: SelectClauses
    if_not_exists: bool = False
    or_replace: bool = False


@dataclass(frozen=True)
class InsertSelect:
    name: str
    select: SelectClauses


@dataclass(frozen=True)
class InsertValues:
    """`columns`: empty if the statement lists none. Each of `rows` becomes a record."""

    name: str
    columns: tuple[str, ...]
    rows: tuple[tuple[exp.Expression, ...], ...]


@dataclass(frozen=True)
class PushQuery:
    """SELECT ... EMIT CHANGES|FINAL [LIMIT]."""

    select: SelectClauses
    limit: int | None = None


@dataclass(frozen=True)
class AdhocStatement:
    """A SELECT without EMIT. `text` is as written: DuckDB parses it."""

    text: str


@dataclass(frozen=True)
class ShowStatement:
    """`includes_internal`: SHOW ALL TOPICS."""

    subject: Literal["STREAMS", "TABLES", "QUERIES", "TOPICS"]
    is_extended: bool = False
    includes_internal: bool = False


@dataclass(frozen=True)
class DescribeStatement:
    """`written_name`: the name in its original case, for a topic. Unquoted, it may hold dots and hyphens."""

    name: str
    written_name: str
    is_extended: bool = False


@dataclass(frozen=True)
class PrintStatement:
    """`interval`: of so many records, the first is printed. `limit`: counts the printed records."""

    topic: str
    from_beginning: bool = False
    interval: int = 1
    limit: int | None = None


@dataclass(frozen=True)
class DropStatement:
    kind: RelationKind
    name: str
    if_exists: bool = False
    deletes_topic: bool = False


@dataclass(frozen=True)
class QueryControl:
    """`query_id`: None for ALL."""

    action: Literal["TERMINATE", "PAUSE", "RESUME"]
    query_id: str | None


@dataclass(frozen=True)
class SetProperty:
    """SET or UNSET. `option`: the field of SqlOptions that the property sets. `value`: None for UNSET."""

    option: str
    value: bool | int | None


QueryStatement = CreateAsSelect | InsertSelect | PushQuery
SqlStatement = (
    CreateRelation
    | QueryStatement
    | InsertValues
    | AdhocStatement
    | ShowStatement
    | DescribeStatement
    | PrintStatement
    | DropStatement
    | QueryControl
    | SetProperty
)
