"""Streams, tables and the plan of a continuous query, as data. Both engines run the same plan.

A query has these stages, in this order, and may lack any but the first and the last:

    source -> joins -> where -> group_by and window -> aggregates -> having -> output

Before grouping, expressions name the source's columns as `l."NAME"` and those of the joined relations as `r."NAME"`,
`r2."NAME"`, ... All inputs also have ROWTIME (BIGINT, ms), ROWPARTITION and ROWOFFSET. After grouping they name only
`g0`, `g1`, ... (the values of `group_by`), `a0`, `a1`, ... (the aggregates) and, with a window, "WINDOWSTART" and
"WINDOWEND" (BIGINT, ms).

Types are written as DuckDB writes them: BOOLEAN, INTEGER, BIGINT, DOUBLE, DECIMAL(p,s), VARCHAR, BLOB, DATE, TIME,
TIMESTAMP, T[], MAP(VARCHAR, T) and STRUCT("NAME" T, ...).
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, Literal, NamedTuple, get_args

from logctl.services.sql.model.ksql.rules import CURRENT_VERSION

if TYPE_CHECKING:
    from sqlglot import exp

RelationKind = Literal["STREAM", "TABLE"]
JoinKind = Literal["INNER", "LEFT", "RIGHT", "FULL"]
TableAggregate = Literal[
    "COUNT", "SUM", "SUM_LIST", "AVG", "STDDEV_SAMP", "STDDEV_SAMPLE", "CORRELATION", "COLLECT_LIST", "HISTOGRAM",
    "ATTR",
]  # fmt: skip
AggregateFunction = Literal[
    TableAggregate, "MIN", "MAX", "EARLIEST_BY_OFFSET", "LATEST_BY_OFFSET", "COLLECT_SET", "COUNT_DISTINCT", "TOPK",
    "TOPKDISTINCT",
]  # fmt: skip
TABLE_AGGREGATES: Final[tuple[str, ...]] = get_args(TableAggregate)
"""The aggregates that can retract a value."""
DataFormat = Literal["NONE", "KAFKA", "JSON", "DELIMITED", "JSON_SR", "AVRO", "PROTOBUF", "PROTOBUF_NOSR"]
NullableForm = Literal["OPTIONAL", "WRAPPER"]


class SqlColumn(NamedTuple):
    name: str
    type: str
    is_key: bool = False


class FormatOptions(NamedTuple):
    """How a format holds the key or the value. None: not given.

    `is_wrapped`: whether a single column has an object around it. `schema_name`: the full name of the record or
    message. `schema_id`: the schema to write in. `nullable`: how Protobuf marks a null, unlike a zero.
    `keeps_microseconds`: a new schema has microseconds, because the input of the result's query has them."""

    is_wrapped: bool | None = None
    delimiter: str | None = None
    schema_name: str | None = None
    schema_id: int | None = None
    nullable: NullableForm | None = None
    keeps_microseconds: bool = False


class HeaderColumn(NamedTuple):
    """A column with the last value of a record's `header`; without `header`, with all headers."""

    name: str
    header: str | None = None


class SqlRelation(NamedTuple):
    """A stream or table. `timestamp_column`: gives ROWTIME, in place of the record's timestamp; `timestamp_format`: its
    Java pattern if it is text. `window_size_ms`: each key ends with the start of a window of this size.
    `has_sessions`: each key ends with the end and the start of a session. `window_retention_ms`: pull queries leave out
    the windows that are this much older than the table's newest row.

    `header_columns`: the last of `columns`. `is_source`: no statement may write to it. `version`: of its record;
    a relation of version 1 is written as the first release wrote it."""

    name: str
    kind: RelationKind
    topic: str
    columns: tuple[SqlColumn, ...]
    key_format: DataFormat = "KAFKA"
    value_format: DataFormat = "JSON"
    timestamp_column: str | None = None
    timestamp_format: str | None = None
    window_size_ms: int | None = None
    key_options: FormatOptions = FormatOptions()
    value_options: FormatOptions = FormatOptions()
    header_columns: tuple[HeaderColumn, ...] = ()
    is_source: bool = False
    version: int = CURRENT_VERSION
    has_sessions: bool = False
    window_retention_ms: int | None = None

    @property
    def window_bytes(self) -> int:
        """The size of the window at the end of each key."""
        return 16 if self.has_sessions else 0 if self.window_size_ms is None else 8

    @property
    def is_windowed(self) -> bool:
        return self.window_bytes > 0

    @property
    def key_columns(self) -> tuple[SqlColumn, ...]:
        return tuple(column for column in self.columns if column.is_key)

    @property
    def value_columns(self) -> tuple[SqlColumn, ...]:
        return tuple(column for column in self.columns if not column.is_key)

    def without_value(self) -> SqlRelation:
        """Return the relation that reads and writes only the keys."""
        no_value = self._replace(value_format="NONE", value_options=FormatOptions(), timestamp_column=None)
        return no_value._replace(columns=self.key_columns, header_columns=())


class SqlExpression(NamedTuple):
    """`sql`: DuckDB's text, with KSQL's meaning. `tree`: as parsed, with resolved names and types, for Flink."""

    sql: str
    type: str
    tree: exp.Expression | None = None


class StreamJoin(NamedTuple):
    """Rows match if their keys are equal and not null. If `right` is a stream, its ROWTIME must also lie between
    `before_ms` before and `after_ms` after the left row's. `left_key` may use all earlier inputs."""

    right: SqlRelation
    kind: JoinKind
    left_key: SqlExpression
    right_key: SqlExpression
    before_ms: int = 0
    after_ms: int = 0
    grace_ms: int = 0
    has_grace: bool = True
    """False if `grace_ms` is the default. Then neither unmatched rows nor later windows wait for it."""
    drops_expired: bool = False
    """Of two streams: a record that arrives after its span and the grace period is in no result."""
    is_as_of: bool = False
    """Of a stream with a table: a record meets only the version that was valid at its ROWTIME."""
    is_foreign_key: bool = False
    """Of two tables: `left_key` is not the left table's key."""
    misses_new_keys: bool = False
    """Of a stream with a table: a record from after the query's creation does not meet a row that was added later."""

    @property
    def delay_ms(self) -> int:
        """How far behind the watermark a joined row may be without being late."""
        return max(self.before_ms, self.after_ms) + self.grace_ms if self.has_grace else 0


class TimeWindow(NamedTuple):
    """Windows start at multiples of `advance_ms` since 1970. A tumbling window advances by its size.
    `is_session`: a window ends when its group has had no record for longer than `size_ms`, the gap."""

    size_ms: int
    advance_ms: int
    grace_ms: int
    is_session: bool = False


class AggregateCall(NamedTuple):
    """`argument`: None for COUNT(*), and a struct if the function takes several values. `type`: of the result.
    `limit`: the N of TOPK and the like. `keeps_nulls`: a `_BY_OFFSET` function does not ignore nulls.
    `is_null_without_values`: SUM or AVG of no values is null instead of 0.
    `has_binary_order`: MIN or MAX compares unsigned bytes, and strings as UTF-8."""

    function: AggregateFunction
    argument: SqlExpression | None
    type: str
    limit: int | None = None
    keeps_nulls: bool = False
    is_null_without_values: bool = False
    has_binary_order: bool = False

    @property
    def is_ordered(self) -> bool:
        """Whether the result depends on the order of the rows."""
        return self.function in ("EARLIEST_BY_OFFSET", "LATEST_BY_OFFSET", "COLLECT_LIST", "COLLECT_SET", "TOPK")


class QueryPlan(NamedTuple):
    """`outputs`: an expression for each column of `sink`. The sink of a push query has no name and no topic.

    `exploded`: arrays. A row that passes `where` gives as many rows as its longest array has elements, and `outputs`
    name the elements `e0`, `e1`, ... `sets_timestamps`: the sink's timestamp column gives each record's timestamp."""

    source: SqlRelation
    sink: SqlRelation
    outputs: tuple[SqlExpression, ...]
    joins: tuple[StreamJoin, ...] = ()
    where: SqlExpression | None = None
    group_by: tuple[SqlExpression, ...] = ()
    window: TimeWindow | None = None
    aggregates: tuple[AggregateCall, ...] = ()
    having: SqlExpression | None = None
    emit_final: bool = False
    exploded: tuple[SqlExpression, ...] = ()
    sets_timestamps: bool = False
    keeps_empty_groups: bool = False
    """A group stays in the result when the last row of the table has left it."""
    has_partition_time: bool = False
    """A group's records are in one partition, so its windows close only when that partition's time has passed."""

    def with_idle_wait(self, idle_wait_ms: int | None) -> QueryPlan:
        """Return the plan for a query's own wait for silent partitions. With a wait, all partitions share one time."""
        return self if idle_wait_ms is None else self._replace(has_partition_time=False)

    @property
    def can_merge_updates(self) -> bool:
        """Whether the query is an aggregate or a join of tables, whose updates a step can merge."""
        return not self.emit_final and bool(self.group_by or (self.joins and self.source.kind == "TABLE"))

    @property
    def inputs(self) -> tuple[SqlRelation, ...]:
        return (self.source, *(join.right for join in self.joins))

    @property
    def reads_headers(self) -> bool:
        return any(relation.header_columns for relation in self.inputs)

    @property
    def sides(self) -> dict[str, SqlRelation]:
        """The inputs by the names that expressions use for them."""
        return {side_name(number): relation for number, relation in enumerate(self.inputs)}

    @property
    def lookup_topics(self) -> frozenset[str]:
        """The topics of the tables that a stream is joined with. They are read first, and do not move the watermark."""
        tables = (join.right.topic for join in self.joins if join.right.kind == "TABLE")
        return frozenset(tables if self.source.kind == "STREAM" else ())

    @property
    def timed_topics(self) -> dict[str, str]:
        """The topics that move the watermark, by side."""
        return {side: item.topic for side, item in self.sides.items() if item.topic not in self.lookup_topics}


def side_name(number: int) -> str:
    """Return the name of a query's input in expressions: `l`, `r`, `r2`, `r3`, ..."""
    return "lr"[number] if number < 2 else f"r{number}"
