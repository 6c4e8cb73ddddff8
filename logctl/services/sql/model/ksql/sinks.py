"""The stream or table that a query writes: its key columns, its formats and its topic."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from logctl.services.sql.model.continuous.plan import DataFormat, QueryPlan, SqlColumn, SqlExpression, SqlRelation
from logctl.services.sql.model.formats.rules import KAFKA_BYTES
from logctl.services.sql.model.ksql import type_rules as types
from logctl.services.sql.model.ksql.casts import cast_sql
from logctl.services.sql.model.ksql.expression_parser import cast_node
from logctl.services.sql.model.ksql.format_properties import inherited_options
from logctl.services.sql.model.ksql.properties import check_topic_name
from logctl.services.sql.model.ksql.refusals import refusal
from logctl.services.sql.model.ksql.relations import RESERVED_COLUMNS, check_relation, check_retention, refuse_insert
from logctl.services.sql.model.ksql.select_list import OutputColumn
from logctl.services.sql.model.ksql.statements import CreateAsSelect, TextPosition
from logctl.services.sql.model.ksql.tokens import repeated_name
from logctl.services.sql.model.ksql.values import is_exact_number


class ResultKey(NamedTuple):
    """One key column of a result. `texts`: the SQL of each output that can be this column. `label`: for messages."""

    texts: tuple[str, ...]
    label: str

    def find(self, columns: Sequence[OutputColumn]) -> list[OutputColumn]:
        """The outputs that equal the first of the texts that is selected."""
        matches = ([column for column in columns if column.value.sql == text] for text in self.texts)
        return next(filter(None, matches), [])


def with_push_sink(plan: QueryPlan, columns: Sequence[OutputColumn], keys: Sequence[ResultKey]) -> QueryPlan:
    """The columns keep the order of the SELECT, and key columns may be missing."""
    _check_distinct(columns)
    key_names = {column.name for key in keys for column in key.find(columns)}
    sink_columns = tuple(SqlColumn(name, value.type, name in key_names) for name, value, _ in columns)
    sink = plan.sink._replace(columns=sink_columns, key_format="JSON")
    return plan._replace(sink=sink, outputs=tuple(column.value for column in columns))


def with_new_sink(
    plan: QueryPlan, columns: Sequence[OutputColumn], keys: Sequence[ResultKey], statement: CreateAsSelect
) -> QueryPlan:
    properties, position = statement.properties, statement.select.position
    if plan.sink.kind != statement.kind:
        reason = "a query with GROUP BY or with a table after FROM gives a table, and any other query gives a stream"
        message = f"CREATE {statement.kind} does not fit a query that gives a {plan.sink.kind.lower()}: {reason}."
        raise refusal(position, message, f"Write CREATE {plan.sink.kind}.")
    if properties.window_size_ms is not None or properties.has_sessions:
        message = "WINDOW_TYPE and WINDOW_SIZE cannot be set in CREATE ... AS SELECT: the query determines the window."
        raise refusal(properties.position, message, "Remove WINDOW_TYPE and WINDOW_SIZE from the WITH clause.")
    _check_distinct(columns)
    for name, _, place in columns:
        if name.upper() in RESERVED_COLUMNS:
            raise refusal(place, f"{name} is reserved and cannot name a column.", f"Rename column {name} with AS.")
    key_columns = [_selected_key(key, columns, position) for key in keys]
    ordered = [*key_columns, *(column for column in columns if not any(column is key for key in key_columns))]
    if len(ordered) == len(key_columns):
        hint = "Select at least one non-key column; AS_VALUE(key) copies a key column into the value."
        raise refusal(position, "The query selects only key columns, but needs at least one value column.", hint)
    source = plan.source
    key_format = properties.key_format or _key_format(source.key_format, key_columns)
    value_format = properties.value_format or source.value_format
    sink = plan.sink._replace(
        name=statement.name,
        topic=properties.topic or statement.name,
        columns=tuple(SqlColumn(name, value.type, n < len(keys)) for n, (name, value, _) in enumerate(ordered)),
        key_format=key_format,
        value_format=value_format,
        key_options=inherited_options(properties.key_options, key_format, (source.key_format, source.key_options)),
        value_options=inherited_options(
            properties.value_options, value_format, (source.value_format, source.value_options)
        ),
        timestamp_column=properties.timestamp_column,
        timestamp_format=properties.timestamp_format,
    )
    check_topic_name(sink.topic, properties.position)
    check_relation(sink, properties.position)
    check_retention(sink, properties)
    _check_no_loop(plan, sink, properties.position)
    return plan._replace(sink=sink, outputs=tuple(column.value for column in ordered))


def with_existing_sink(
    plan: QueryPlan, columns: Sequence[OutputColumn], target: SqlRelation, position: TextPosition
) -> QueryPlan:
    """For INSERT INTO. Columns match by name, and a value may be widened to the type of its column."""
    refuse_insert(target, is_query=True)
    if "TABLE" in (target.kind, plan.sink.kind):
        subject = target.name if target.kind == "TABLE" else "the result of the query"
        raise refusal(position, f"INSERT INTO ... SELECT works on streams, but {subject} is a table.")
    if (target.window_size_ms, target.has_sessions) != (plan.sink.window_size_ms, plan.sink.has_sessions):
        raise refusal(position, f"The stream {target.name} and the query's result differ in their keys' windows.")
    _check_no_loop(plan, target, position)
    _check_distinct(columns)
    selected = {column.name: column for column in columns}
    if selected.keys() != {column.name for column in target.columns}:
        wanted = ", ".join(column.name for column in target.columns)
        message = f"The query gives the columns {', '.join(selected)}, but the stream {target.name} has {wanted}."
        raise refusal(position, message, "Select each column of the target stream, and name it with AS.")
    outputs = tuple(_fitted(selected[column.name], column.type) for column in target.columns)
    return plan._replace(sink=target, outputs=outputs)


def _fitted(column: OutputColumn, type_: str) -> SqlExpression:
    value = column.value
    if value.type == type_:
        return value
    sql = cast_sql(value.sql, value.type, type_)
    is_literal = types.family(type_) == "DECIMAL" and value.tree is not None and is_exact_number(value.tree, type_)
    if sql is None or not (is_literal or types.common_type(type_, value.type) == type_):
        message = f"The column {column.name} has the type {types.ksql_type_name(value.type)} in the query"
        hint = f"Convert the column {column.name} to {types.ksql_type_name(type_)} with CAST."
        raise refusal(column.position, f"{message}, but {types.ksql_type_name(type_)} in the target stream.", hint)
    return SqlExpression(sql, type_, None if value.tree is None else cast_node(value.tree, type_))


def _selected_key(key: ResultKey, columns: Sequence[OutputColumn], position: TextPosition) -> OutputColumn:
    found = key.find(columns)
    if not found:
        hint = f"Add {key.label} to the SELECT list: the result's records need it as their key."
        raise refusal(position, f"The SELECT must include {key.label}.", hint)
    if len(found) > 1:
        hint = "Copy a key into the value with AS_VALUE(key) AS name."
        raise refusal(found[1].position, f"The SELECT includes {key.label} more than once.", hint)
    return found[0]


def _key_format(inherited: DataFormat, keys: Sequence[OutputColumn]) -> DataFormat:
    """The source's key format, or JSON if that format cannot hold the key."""
    if not keys:
        return inherited
    if inherited in ("KAFKA", "NONE"):
        return "KAFKA" if len(keys) == 1 and keys[0].value.type in KAFKA_BYTES else "JSON"
    return "JSON" if inherited == "DELIMITED" and any(types.is_nested(key.value.type) for key in keys) else inherited


def _check_distinct(columns: Sequence[OutputColumn]) -> None:
    if repeated := repeated_name([column.name for column in columns]):
        position = [column.position for column in columns if column.name == repeated][-1]
        hint = f"Rename one of the columns named {repeated} with AS."
        raise refusal(position, f"The SELECT has two columns named {repeated}.", hint)


def _check_no_loop(plan: QueryPlan, sink: SqlRelation, position: TextPosition) -> None:
    if any(each.topic == sink.topic for each in plan.inputs):
        message = f"The query would write to the topic {sink.topic}, which it reads."
        raise refusal(position, message, "Write the query's result to a topic that the query does not read.")
