"""Plans the JOINs of a continuous query, and finds the key of the joined rows."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import count
from typing import Final, NamedTuple

from sqlglot import exp

from logctl.services.sql.model.continuous.plan import QueryPlan, SqlExpression, StreamJoin
from logctl.services.sql.model.continuous.step_tables import converted
from logctl.services.sql.model.ksql.casts import unified
from logctl.services.sql.model.ksql.expression_parser import cast_node
from logctl.services.sql.model.ksql.expressions import compile_expression
from logctl.services.sql.model.ksql.refusals import position_of, refusal
from logctl.services.sql.model.ksql.relations import check_key_type
from logctl.services.sql.model.ksql.rules import FormerRule, QueryRules
from logctl.services.sql.model.ksql.scopes import NamedInput, RowScope
from logctl.services.sql.model.ksql.statements import JoinClause
from logctl.services.sql.model.ksql.type_rules import family, ksql_name, ksql_type_name, struct_fields

DAY_MS: Final = 86_400_000


class JoinedKey(NamedTuple):
    """The key of joined rows. `value`: the key itself, which an outer join also has if one side is missing.
    `equals`: the SQL of the expressions that stand for the key. `columns`: the names of the columns among these
    expressions, by SQL."""

    value: SqlExpression
    equals: frozenset[str]
    columns: dict[str, str]


def plan_joins(
    clauses: Sequence[JoinClause], inputs: Sequence[NamedInput], rules: QueryRules
) -> tuple[tuple[StreamJoin, ...], JoinedKey | None]:
    """Return the joins, and the key of their result. The key is None if the result keeps the source's key."""
    joins: list[StreamJoin] = []
    key = None
    for number, clause in enumerate(clauses, 2):
        rows = RowScope(inputs[:number], rules)
        _check_inputs(clause, rows.inputs)
        operands = _operands(clause.condition, rows)
        values = [compile_expression(operand, rows) for operand in operands]
        inherited = key if key is not None and values[0].sql in key.equals else None
        _check_keys(clause, operands, values, rows.inputs, is_on_key=inherited is not None)
        type_ = unified(values, "The two sides of the join condition")[0].type
        check_key_type(type_, position_of(clause.condition))
        left_key, right_key = (
            value if value.type == type_ else compile_expression(cast_node(operand.copy(), type_), rows)
            for value, operand in zip(values, operands, strict=True)
        )
        if inherited is not None:
            left_key = converted(inherited.value, type_)
        join = StreamJoin(rows.inputs[-1].relation, clause.kind, left_key, right_key)
        if inputs[0].relation.kind == "TABLE" and inherited is None and not _is_key(values[0], inputs[0]):
            joins.append(_foreign_key_join(join, clause, is_first=not joins))
            key = None
        elif inputs[0].relation.kind == "TABLE" and key is not None and inherited is None:
            raise _not_on_key(clause)
        else:
            joins.append(join if inputs[0].relation.kind == "TABLE" else _with_times(join, clause, rules))
            key = _joined_key(join, operands, rows, inherited)
    return tuple(joins), key


def row_key_name(inputs: Sequence[NamedInput], rules: QueryRules) -> str:
    """Return the name of a key that is no column of an input: ROWKEY, or ROWKEY_1 and so on if an input has it."""
    taken = {name for item in inputs for name in item.column_types}
    if "ROWKEY" not in taken or rules.keeps(FormerRule.JOIN_ROWKEY):
        return "ROWKEY"
    return next(name for number in count(1) if (name := f"ROWKEY_{number}") not in taken)


def with_joined_key(plan: QueryPlan, key: JoinedKey, rules: QueryRules) -> QueryPlan:
    """Give the sink's key column the key of the joined rows. The selected column may belong to a missing side."""
    outputs = list(plan.outputs)
    for number, (column, output) in enumerate(zip(plan.sink.columns, plan.outputs, strict=True)):
        is_other = column.is_key and output.sql in key.columns and output.sql != key.value.sql
        if is_other and any(join.kind != "INNER" for join in plan.joins) and not rules.keeps(FormerRule.JOIN_NULL_KEY):
            outputs[number] = key.value if key.value.type == output.type else _narrowed(key.value, output.type)
    return plan._replace(outputs=tuple(outputs))


def _narrowed(value: SqlExpression, type_: str) -> SqlExpression:
    tree = None if value.tree is None else cast_node(value.tree.copy(), type_)
    return converted(value, type_)._replace(tree=tree)


def _with_times(join: StreamJoin, clause: JoinClause, rules: QueryRules) -> StreamJoin:
    if (within := clause.within) is None:
        is_as_of = clause.is_as_of or rules.keeps(FormerRule.JOIN_AS_OF)
        return join._replace(is_as_of=is_as_of, misses_new_keys=not (is_as_of or rules.keeps(FormerRule.LATER_KEYS)))
    before_ms, after_ms, grace_ms = within.before_ms, within.after_ms, within.grace_ms
    if clause.kind == "RIGHT":  # as in ksqlDB, the range lies around the right record
        before_ms, after_ms = after_ms, before_ms
    drops_expired = rules.keeps(FormerRule.JOIN_GRACE)
    if grace_ms is None:
        grace_ms = 0 if drops_expired and clause.kind != "INNER" else max(DAY_MS - before_ms - after_ms, 0)
    return join._replace(
        before_ms=before_ms,
        after_ms=after_ms,
        grace_ms=grace_ms,
        has_grace=drops_expired or within.grace_ms is not None,
        drops_expired=drops_expired,
    )


def _joined_key(
    join: StreamJoin, operands: Sequence[exp.Expression], rows: RowScope, inherited: JoinedKey | None
) -> JoinedKey:
    """`inherited`: the key of the left rows, if the join is on that key."""
    if join.kind == "FULL" and inherited is not None:
        value = SqlExpression(f"coalesce({join.left_key.sql}, {join.right_key.sql})", join.left_key.type)
        return JoinedKey(value, frozenset(), {})
    if join.kind == "FULL":
        either = exp.Anonymous(this="COALESCE", expressions=[operand.copy() for operand in operands])
        return JoinedKey(compile_expression(either, rows), frozenset(), {})
    values = [compile_expression(operand, rows) for operand in operands]
    earlier = inherited or JoinedKey(values[0], frozenset(), {})
    columns = {
        value.sql: f"{operand.table}.{operand.name}" if operand.table else operand.name
        for value, operand in zip(values, operands, strict=True)
        if isinstance(operand, exp.Column)
    }
    return JoinedKey(
        values[1] if join.kind == "RIGHT" else earlier.value,
        earlier.equals | {value.sql for value in values},
        earlier.columns | columns,
    )


def _foreign_key_join(join: StreamJoin, clause: JoinClause, *, is_first: bool) -> StreamJoin:
    if not is_first:
        raise _not_on_key(clause)
    if join.kind not in ("INNER", "LEFT"):
        hint = "Use JOIN or LEFT JOIN, or join on the PRIMARY KEY of both tables."
        raise refusal(clause.position, f"{join.kind} JOIN of two tables on a foreign key is not supported.", hint)
    return join._replace(is_foreign_key=True)


def _not_on_key(clause: JoinClause) -> Exception:
    return refusal(
        clause.condition,
        f"The join with {clause.right.name} is not on the key of the earlier joins' result, and only a query's first "
        "join of tables may use a foreign key.",
        "Create a table from the earlier joins, and join that table in a second query.",
    )


def _is_key(value: SqlExpression, item: NamedInput) -> bool:
    return [value.sql] == [item.column(key.name).sql for key in item.relation.key_columns]


def _check_keys(
    clause: JoinClause,
    operands: Sequence[exp.Expression],
    values: Sequence[SqlExpression],
    inputs: Sequence[NamedInput],
    *,
    is_on_key: bool,
) -> None:
    """`is_on_key`: the left operand stands for the key of the earlier joins."""
    right = inputs[-1].relation
    struct_hint = _struct_key_hint(operands[0], values[0], inputs[-1])
    if right.kind == "TABLE" and (struct_hint or not _is_key(values[1], inputs[-1])):
        names = ", ".join(key.name for key in right.key_columns)
        hint = (
            struct_hint or "Join on the PRIMARY KEY column alone, or use GROUP BY to create a table with another key."
        )
        raise refusal(operands[1], f"A join with the table {right.name} must use its whole PRIMARY KEY: {names}.", hint)
    if inputs[0].relation.kind == "TABLE" and values[0].type != values[1].type:
        types = " and ".join(ksql_type_name(value.type) for value in values)
        hint = "Convert the left table's column with CAST."
        raise refusal(clause.condition, f"A join of tables needs one type on both sides, not {types}.", hint)
    is_on_keys = (is_on_key or _is_key(values[0], inputs[0])) and _is_key(values[1], inputs[-1])
    if right.is_windowed and not is_on_keys:
        message = f"A join with {right.name}, which has windowed keys, must use the key column of both sides."
        raise refusal(clause.condition, message)


def _struct_key_hint(left: exp.Expression, value: SqlExpression, joined: NamedInput) -> str:
    """Return the ON clause for a key that is one STRUCT column, if the left operand is no STRUCT; otherwise ''."""
    keys = joined.relation.key_columns
    if [family(key.type) for key in keys] != ["STRUCT"] or family(value.type) == "STRUCT":
        return ""
    fields = struct_fields(keys[0].type)
    operand = "..."
    if isinstance(left, exp.Column) and len(fields) == 1:
        operand = ".".join(ksql_name(name) for name in (left.table, left.name) if name)
    struct = ", ".join(f"{ksql_name(field)} := {operand}" for field in fields)
    key = f"{ksql_name(joined.alias)}.{ksql_name(keys[0].name)}"
    return f"The key is a {ksql_type_name(keys[0].type)}, so write ON STRUCT({struct}) = {key}, and select {key}."


def _check_inputs(clause: JoinClause, inputs: Sequence[NamedInput]) -> None:
    *earlier, joined = inputs
    position, source, right = clause.position, inputs[0].relation, joined.relation
    if any(item.alias == joined.alias for item in earlier):
        hint = "Give each stream or table of the join its own alias."
        raise refusal(position, f"Two inputs of the join are named {joined.alias}.", hint)
    if source.kind == "TABLE" and right.kind == "STREAM":
        hint = "Put the stream after FROM, and the table after JOIN."
        raise refusal(position, "A join with a table first and a stream second is not supported.", hint)
    if any(item.relation.topic == right.topic for item in earlier):
        hint = "To join a stream or table with itself, copy it with CREATE ... AS SELECT, and join the copy."
        raise refusal(position, f"A join of the topic {right.topic} with itself is not supported.", hint)
    if (source.window_size_ms, source.has_sessions) != (right.window_size_ms, right.has_sessions):
        message = f"{source.name} and {right.name} cannot be joined, because their keys do not have the same windows."
        raise refusal(position, message, "Join the streams that the windowed keys are computed from.")
    is_lookup = source.kind == "STREAM" and right.kind == "TABLE"
    if is_lookup and clause.kind not in ("INNER", "LEFT"):
        hint = "To join a stream with a table, use JOIN or LEFT JOIN."
        raise refusal(position, f"{clause.kind} JOIN of a stream with a table is not supported.", hint)
    if clause.is_as_of and not is_lookup:
        raise refusal(position, "ASOF JOIN needs a stream on the left and a table on the right.", "Remove ASOF.")
    if right.kind == "TABLE" and clause.within is not None:
        raise refusal(position, f"WITHIN needs two streams, but {right.name} is a table.", "Remove WITHIN.")
    if right.kind == "STREAM" and clause.within is None:
        hint = "Add a time window, such as WITHIN 1 HOUR, before the join's ON clause."
        raise refusal(position, "A join of two streams needs WITHIN.", hint)


def _operands(condition: exp.Expression, scope: RowScope) -> list[exp.Expression]:
    """Return the operands of the condition: first that of an earlier input, then that of the scope's last input."""
    equality = condition.unnest()
    if not isinstance(equality, exp.EQ):
        hint = "Write ON left.column = right.column, and move other conditions to WHERE."
        raise refusal(condition, "A join condition other than one equality is not supported.", hint)
    operands = [equality.this.unnest(), equality.expression.unnest()]
    owners = [
        {compile_expression(column, scope).sql.partition(".")[0] for column in operand.find_all(exp.Column)}
        for operand in operands
    ]
    joined = scope.inputs[-1]
    if any(len(sides) != 1 for sides in owners) or owners.count({joined.side}) != 1:
        message = (
            f"One side of the join condition must use only the columns of {joined.alias}, "
            "the other only those of one earlier input."
        )
        raise refusal(condition, message)
    return operands if owners[1] == {joined.side} else operands[::-1]
