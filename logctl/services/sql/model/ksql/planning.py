"""From a parsed SELECT to the plan of a continuous query. Every clause is planned or refused."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from sqlglot import exp

from logctl.common.errors import UsageError
from logctl.services.sql.model.continuous.output import passes_key_on
from logctl.services.sql.model.continuous.plan import QueryPlan, SqlExpression, SqlRelation, side_name
from logctl.services.sql.model.formats.rules import record_parts
from logctl.services.sql.model.ksql.expressions import compile_condition, compile_expression
from logctl.services.sql.model.ksql.joins import JoinedKey, plan_joins, row_key_name, with_joined_key
from logctl.services.sql.model.ksql.refusals import name_hint, position_of, refusal
from logctl.services.sql.model.ksql.relations import check_key_type
from logctl.services.sql.model.ksql.rules import FIRST_VERSION, FormerRule, QueryRules
from logctl.services.sql.model.ksql.scopes import GroupScope, NamedInput, RowScope
from logctl.services.sql.model.ksql.select_list import OutputColumn, output_columns, partitioned_items
from logctl.services.sql.model.ksql.sinks import ResultKey, with_existing_sink, with_new_sink, with_push_sink
from logctl.services.sql.model.ksql.statements import (
    CreateAsSelect,
    InsertSelect,
    PushQuery,
    SelectClauses,
    SelectItem,
    SqlStatement,
    TextPosition,
)
from logctl.services.sql.model.ksql.table_functions import TableFunctionScope
from logctl.services.sql.model.ksql.windows import with_window


def plan_query(
    statement: SqlStatement, relations: Mapping[str, SqlRelation], rules: QueryRules | None = None
) -> QueryPlan:
    """`relations`: by name; the inputs, and the target of INSERT INTO. `rules`: by default the current.
    Raises UsageError."""
    if not isinstance(statement, CreateAsSelect | InsertSelect | PushQuery):
        hint = "Write a continuous query as SELECT ... EMIT CHANGES."
        raise UsageError("The statement is not a continuous query.", hint)
    select = statement.select
    plan, rows, joined_key = _plan_inputs(select, relations, rules or QueryRules())
    keys = _input_keys(rows, joined_key)
    _check_clauses(select, plan.source)
    if select.where is not None:
        plan = plan._replace(where=compile_condition(select.where, rows, "WHERE"))
    if select.group_by:
        plan, columns, keys = _plan_groups(select, plan, rows)
    else:
        items: Sequence[SelectItem] = select.items
        if select.partition_by:
            input_keys = keys
            items, keys = _plan_partitioning(select, rows, is_push=isinstance(statement, PushQuery))
            _check_windowed_partitioning(select, plan.source, input_keys, keys)
        scope = TableFunctionScope(rows)
        columns = output_columns(items, rows, scope, has_window_columns=isinstance(statement, PushQuery))
        plan = plan._replace(exploded=tuple(scope.arrays))
    if isinstance(statement, PushQuery):
        return with_push_sink(plan, columns, keys)
    if isinstance(statement, CreateAsSelect):
        if statement.properties.timestamp_column is not None and not rows.rules.keeps(FormerRule.RECORD_TIMESTAMPS):
            plan = plan._replace(sets_timestamps=True)
        plan = with_new_sink(plan, columns, keys, statement)
    else:
        plan = with_existing_sink(plan, columns, _relation(relations, statement.name, select.position), select.position)
    _note_former_bytes(plan, rows.rules)
    if plan.can_merge_updates:
        rows.rules.keeps(FormerRule.MERGED_UPDATES)
    if joined_key is None or select.group_by or select.partition_by:
        return plan
    return with_joined_key(plan, joined_key, rows.rules)


def _note_former_bytes(plan: QueryPlan, rules: QueryRules) -> None:
    """Note how a result of version 1 is written. The encoder follows the version of the stored relation."""
    key, value = record_parts(plan.sink._replace(version=FIRST_VERSION))
    effects = {
        FormerRule.KEY_OF_NULLS: passes_key_on(plan),
        FormerRule.FEWER_QUOTES: any(part.columns and part.format == "DELIMITED" for part in (key, value)),
        FormerRule.BARE_ROWVAL: value.is_unwrapped,
        FormerRule.KEY_SPELLING: key.format in ("JSON", "JSON_SR") and key.has_kind("DOUBLE", "DECIMAL", "VARCHAR"),
        FormerRule.SCHEMA_TIMES: any(
            part.format in ("AVRO", "JSON_SR") and part.has_kind("DATE", "TIME", "TIMESTAMP") for part in (key, value)
        ),
    }
    for rule, is_affected in effects.items():
        if is_affected:
            rules.keeps(rule)


def _relation(relations: Mapping[str, SqlRelation], name: str, position: TextPosition) -> SqlRelation:
    if name not in relations:
        hint = f"{name_hint(name, relations, 'streams and tables')} CREATE STREAM declares a stream over a topic."
        raise refusal(position, f"There is no stream or table {name}.", hint)
    return relations[name]


def _plan_inputs(
    select: SelectClauses, relations: Mapping[str, SqlRelation], rules: QueryRules
) -> tuple[QueryPlan, RowScope, JoinedKey | None]:
    """The plan up to the joins, the names of its rows, and their key unless it is the source's."""
    inputs = [
        NamedInput(item.alias, side_name(number), _relation(relations, item.name, item.position))
        for number, item in enumerate([select.source, *(join.right for join in select.joins)])
    ]
    source = inputs[0].relation
    sink = SqlRelation("", source.kind, "", (), window_size_ms=source.window_size_ms, has_sessions=source.has_sessions)
    plan = QueryPlan(source, sink, ())
    joins, key = plan_joins(select.joins, inputs, rules)
    if key is None or key.columns:
        return plan._replace(joins=joins), RowScope(inputs, rules), key
    return plan._replace(joins=joins), RowScope(inputs, rules, key.value, row_key_name(inputs, rules)), key


def _input_keys(rows: RowScope, key: JoinedKey | None) -> list[ResultKey]:
    """Return the key columns of a result without GROUP BY and PARTITION BY."""
    if key is None:
        source = rows.inputs[0]
        names = [column.name for column in source.relation.key_columns]
        return [ResultKey((source.column(name).sql,), f"the key column {name}") for name in names]
    if not key.columns:
        return [ResultKey((key.value.sql,), f"{rows.join_key_name}, the value that the inputs are joined on")]
    return [ResultKey(tuple(key.columns), "the join " + " or ".join(f"column {name}" for name in key.columns.values()))]


def _check_clauses(select: SelectClauses, source: SqlRelation) -> None:
    if select.window is not None and not select.group_by:
        raise refusal(
            select.window.position,
            "A query with WINDOW needs GROUP BY.",
            "To aggregate all rows of a window together, group by a constant, such as GROUP BY 1.",
        )
    if select.window is not None and source.kind == "TABLE":
        raise refusal(select.window.position, f"WINDOW needs a stream, but {source.name} is a table.")
    if select.having is not None and not select.group_by:
        raise refusal(select.having, "HAVING needs GROUP BY.", "To filter rows without GROUP BY, use WHERE.")
    if select.emit_final and select.window is None:
        raise refusal(select.position, "EMIT FINAL needs a WINDOW.", "Add a WINDOW clause, or write EMIT CHANGES.")
    if select.partition_by and select.group_by:
        raise refusal(select.partition_by[0], "PARTITION BY cannot follow GROUP BY, which already sets the key.")
    if select.partition_by and source.kind == "TABLE":
        message = f"PARTITION BY needs a stream, but {source.name} is a table."
        raise refusal(select.partition_by[0], message, "To change a table's key, use GROUP BY.")


def _check_windowed_partitioning(
    select: SelectClauses, source: SqlRelation, input_keys: Sequence[ResultKey], keys: Sequence[ResultKey]
) -> None:
    if source.is_windowed and [key.texts for key in keys] != [key.texts for key in input_keys]:
        message = f"PARTITION BY cannot change the keys of the stream {source.name}, which has windowed keys."
        raise refusal(select.partition_by[0], message, f"Query the stream that {source.name} is computed from.")


def _plan_groups(
    select: SelectClauses, plan: QueryPlan, rows: RowScope
) -> tuple[QueryPlan, list[OutputColumn], list[ResultKey]]:
    group_by = _key_values(select.group_by, rows, "GROUP BY")
    groups = GroupScope(rows, group_by, has_window=select.window is not None)
    columns = output_columns(select.items, rows, groups, has_window_columns=False)
    having = None if select.having is None else compile_condition(select.having, groups, "HAVING")
    if not groups.aggregates:
        hint = "Add an aggregate function, such as COUNT(*), to the SELECT list."
        raise refusal(select.group_by[0], "GROUP BY needs an aggregate.", hint)
    plan = plan._replace(
        sink=plan.sink._replace(kind="TABLE"),
        group_by=tuple(group_by),
        aggregates=tuple(groups.aggregates),
        having=having,
        emit_final=select.emit_final,
        keeps_empty_groups=plan.source.kind == "TABLE" and not rows.rules.keeps(FormerRule.EMPTY_GROUP_DELETED),
    )
    keys = [ResultKey((f"g{n}",), f"the GROUP BY {_label(node)}") for n, node in enumerate(select.group_by)]
    plan = with_window(plan, select.window)
    if plan.window and _groups_by_key(plan, rows) and not rows.rules.keeps(FormerRule.SHARED_TIME):
        plan = plan._replace(has_partition_time=True)
    return plan, columns, keys


def _groups_by_key(plan: QueryPlan, rows: RowScope) -> bool:
    """Return whether the grouping values include the source's key, and no join needs the time of other partitions."""
    keys = {rows.inputs[0].column(column.name).sql for column in plan.source.key_columns}
    has_only_lookups = all(join.right.kind == "TABLE" and not join.is_as_of for join in plan.joins)
    return bool(keys) and keys <= {value.sql for value in plan.group_by} and has_only_lookups


def _plan_partitioning(
    select: SelectClauses, rows: RowScope, *, is_push: bool
) -> tuple[Sequence[SelectItem], list[ResultKey]]:
    """The items of the SELECT, and the new key. `*` includes the key's expressions. PARTITION BY NULL leaves no key."""
    if len(select.partition_by) == 1 and isinstance(select.partition_by[0].unnest(), exp.Null):
        return partitioned_items(select.items, rows, [], is_push=is_push), []
    values = _key_values(select.partition_by, rows, "PARTITION BY")
    pairs = list(zip(select.partition_by, values, strict=True))
    keys = [ResultKey((value.sql,), f"the PARTITION BY {_label(node)}") for node, value in pairs]
    return partitioned_items(select.items, rows, pairs, is_push=is_push), keys


def _key_values(nodes: Sequence[exp.Expression], rows: RowScope, clause: str) -> list[SqlExpression]:
    values: dict[str, SqlExpression] = {}
    for node in nodes:
        value = compile_expression(node, rows)
        check_key_type(value.type, position_of(node))
        if values.setdefault(value.sql, value) is not value:
            raise refusal(node, f"{clause} has {_label(node)} twice.")
    return list(values.values())


def _label(node: exp.Expression) -> str:
    if isinstance(node, exp.Column):
        return f"column {node.table}.{node.name}" if node.table else f"column {node.name}"
    position = position_of(node)
    return f"expression (line {position.line}, column {position.column})"
