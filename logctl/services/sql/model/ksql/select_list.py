"""The columns that a SELECT gives: `*` expanded, and each item with its name."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import count
from typing import NamedTuple

from sqlglot import exp

from logctl.services.sql.model.continuous.plan import SqlExpression
from logctl.services.sql.model.ksql import type_rules as types
from logctl.services.sql.model.ksql.expression_parser import identifier
from logctl.services.sql.model.ksql.expressions import NameScope, compile_expression
from logctl.services.sql.model.ksql.refusals import position_of, refusal
from logctl.services.sql.model.ksql.scopes import WINDOW_COLUMNS, NamedInput, RowScope
from logctl.services.sql.model.ksql.statements import SelectItem, TextPosition


class OutputColumn(NamedTuple):
    name: str
    value: SqlExpression
    position: TextPosition


def output_columns(
    items: Sequence[SelectItem], rows: RowScope, scope: NameScope, *, has_window_columns: bool
) -> list[OutputColumn]:
    """`has_window_columns`: whether `*` includes the window of a windowed input."""
    expanded = [each for item in items for each in _expand(item, rows, scope, has_window_columns)]
    taken = {item.alias for item in expanded} | {name for each in rows.inputs for name in each.column_types}
    generated = (name for number in count() if (name := f"KSQL_COL_{number}") not in taken)
    columns = []
    for item in expanded:
        value = compile_expression(item.expression, scope)
        if types.NULL_TYPE in types.inner_types(value.type):
            raise refusal(
                item.expression, "The type of this NULL is unknown.", "Give the NULL a type: CAST(NULL AS type)."
            )
        name = item.alias or _natural_name(item.expression, rows) or next(generated)
        columns.append(OutputColumn(name, value, position_of(item.expression)))
    return columns


def _natural_name(node: exp.Expression, rows: RowScope) -> str | None:
    """A column keeps its name. If several inputs of a join have that name, the input's alias comes first."""
    inner = node.unnest()
    if isinstance(inner, exp.Dot):
        return str(inner.expression.name)
    if not isinstance(inner, exp.Column):
        return None
    is_shared = sum(inner.name in each.column_types for each in rows.inputs) > 1
    return f"{rows.inputs_of(inner)[0].alias}_{inner.name}" if is_shared else inner.name


def _expand(item: SelectItem, rows: RowScope, scope: NameScope, has_window_columns: bool) -> Iterator[SelectItem]:
    node = item.expression
    if isinstance(node, exp.Dot) and isinstance(node.expression, exp.Star):
        type_ = compile_expression(node.this, scope).type
        if types.family(type_) != "STRUCT":
            raise refusal(node, f"->* needs a STRUCT, not {types.ksql_type_name(type_)}.")
        for name in types.struct_fields(type_):
            yield SelectItem(exp.Dot(this=node.this.copy(), expression=identifier(name)), name)
    elif isinstance(node, exp.Star) or (isinstance(node, exp.Column) and isinstance(node.this, exp.Star)):
        if isinstance(node, exp.Star) and rows.join_key is not None:
            yield SelectItem(_column(None, rows.join_key_name, node), rows.join_key_name)
        for each in rows.inputs_of(node):
            for name in _star_names(each, has_window_columns):
                yield SelectItem(_column(each, name, node), f"{each.alias}_{name}" if len(rows.inputs) > 1 else name)
    else:
        yield item


def _star_names(each: NamedInput, has_window_columns: bool) -> list[str]:
    relation = each.relation
    window = WINDOW_COLUMNS if has_window_columns and relation.window_size_ms is not None else ()
    return [*(key.name for key in relation.key_columns), *window, *(value.name for value in relation.value_columns)]


def _column(owner: NamedInput | None, name: str, star: exp.Expression) -> exp.Column:
    node = exp.Column(this=identifier(name), table=None if owner is None else identifier(owner.alias))
    node.meta["position"] = position_of(star)
    return node
