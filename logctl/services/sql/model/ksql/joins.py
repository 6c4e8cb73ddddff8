"""Plans the JOIN of a continuous query."""

from __future__ import annotations

from typing import Final

from sqlglot import exp

from logctl.services.sql.model.continuous.plan import SqlExpression, StreamJoin
from logctl.services.sql.model.ksql.casts import unified
from logctl.services.sql.model.ksql.expression_parser import cast_node
from logctl.services.sql.model.ksql.expressions import compile_expression
from logctl.services.sql.model.ksql.refusals import position_of, refusal
from logctl.services.sql.model.ksql.relations import check_key_type
from logctl.services.sql.model.ksql.rules import QueryRules
from logctl.services.sql.model.ksql.scopes import NamedInput, RowScope
from logctl.services.sql.model.ksql.statements import JoinClause

DAY_MS: Final = 86_400_000


def plan_join(clause: JoinClause, left: NamedInput, right: NamedInput, rules: QueryRules) -> StreamJoin:
    _check_inputs(clause, left, right)
    rows = RowScope([left, right], rules)
    parsed = _sides(clause.condition, rows)
    keys = [compile_expression(side, rows) for side in parsed]
    table = right.relation
    if table.kind == "TABLE" and [keys[1].sql] != [right.column(key.name).sql for key in table.key_columns]:
        names = ", ".join(key.name for key in table.key_columns)
        hint = "Join on the PRIMARY KEY column alone, or use GROUP BY to create a table with another key."
        raise refusal(parsed[1], f"A join with the table {table.name} must use its whole PRIMARY KEY: {names}.", hint)
    type_ = unified(keys, "The two sides of the join condition")[0].type
    check_key_type(type_, position_of(clause.condition))
    left_key, right_key = (
        key if key.type == type_ else compile_expression(cast_node(side.copy(), type_), rows)
        for key, side in zip(keys, parsed, strict=True)
    )
    join = StreamJoin(table, clause.kind, left_key, right_key)
    if (within := clause.within) is None:
        return join
    # An outer join holds unmatched rows back for the grace period, so a default of a day would hide them for a day.
    default_ms = max(DAY_MS - within.before_ms - within.after_ms, 0) if clause.kind == "INNER" else 0
    grace_ms = default_ms if within.grace_ms is None else within.grace_ms
    return join._replace(before_ms=within.before_ms, after_ms=within.after_ms, grace_ms=grace_ms)


def join_keys(clause: JoinClause, scope: RowScope) -> tuple[list[exp.Expression], SqlExpression | None]:
    """The expressions that can be the key of the joined rows, and the value of ROWKEY if no input column can."""
    sides = _sides(clause.condition, scope)
    columns: list[exp.Expression] = [side for side in sides if isinstance(side, exp.Column)]
    if columns and clause.kind != "FULL":
        return columns, None
    either = exp.Anonymous(this="COALESCE", expressions=[side.copy() for side in sides])
    return [], compile_expression(either if clause.kind == "FULL" else sides[0], scope)


def _check_inputs(clause: JoinClause, left: NamedInput, right: NamedInput) -> None:
    position, is_table = clause.position, right.relation.kind == "TABLE"
    if left.alias == right.alias:
        hint = "Give each stream or table of the join its own alias."
        raise refusal(position, f"Both inputs of the join are named {left.alias}.", hint)
    if left.relation.kind == "TABLE" and is_table:
        hint = "To join two tables, use a SELECT without EMIT."
        raise refusal(position, "A join of two tables is not supported.", hint)
    if left.relation.kind == "TABLE":
        hint = "Put the stream after FROM, and the table after JOIN."
        raise refusal(position, "A join with a table first and a stream second is not supported.", hint)
    if left.relation.topic == right.relation.topic:
        hint = "To join a stream with itself, copy it with CREATE STREAM ... AS SELECT, and join the copy."
        raise refusal(position, f"A join of the topic {left.relation.topic} with itself is not supported.", hint)
    for each in (left, right):
        if each.relation.window_size_ms is not None:
            subject = f"the {each.relation.kind.lower()} {each.relation.name}"
            raise refusal(position, f"A join with {subject}, which has windowed keys, is not supported.")
    if is_table and clause.kind == "FULL":
        raise refusal(
            position,
            "FULL JOIN of a stream with a table is not supported.",
            "To join a stream with a table, use JOIN or LEFT JOIN.",
        )
    if is_table and clause.within is not None:
        raise refusal(position, f"WITHIN needs two streams, but {right.relation.name} is a table.", "Remove WITHIN.")
    if not is_table and clause.within is None:
        hint = "Add a time window, such as WITHIN 1 HOUR, before the join's ON clause."
        raise refusal(position, "A join of two streams needs WITHIN.", hint)


def _sides(condition: exp.Expression, scope: RowScope) -> list[exp.Expression]:
    """The operands of the condition: first that of the left input, then that of the right input."""
    equality = condition.unnest()
    if not isinstance(equality, exp.EQ):
        hint = "Write ON left.column = right.column, and move other conditions to WHERE."
        raise refusal(condition, "A join condition other than one equality is not supported.", hint)
    operands = [equality.this.unnest(), equality.expression.unnest()]
    owners = [
        sorted({compile_expression(column, scope).sql[0] for column in operand.find_all(exp.Column)})
        for operand in operands
    ]
    if sorted(owners) != [["l"], ["r"]]:
        message = "One side of the join condition must use only the left input's columns, the other only the right's."
        raise refusal(condition, message)
    return operands if owners[0] == ["l"] else operands[::-1]
