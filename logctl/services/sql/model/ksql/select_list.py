"""The columns that a SELECT gives: `*` expanded, and each item with its name."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from itertools import count
from typing import NamedTuple, cast

from sqlglot import exp

from logctl.services.sql.model.continuous.plan import SqlExpression
from logctl.services.sql.model.ksql import type_rules as types
from logctl.services.sql.model.ksql.expression_parser import identifier
from logctl.services.sql.model.ksql.expressions import NameScope, compile_expression
from logctl.services.sql.model.ksql.refusals import position_of, refusal
from logctl.services.sql.model.ksql.rules import FormerRule
from logctl.services.sql.model.ksql.scopes import PSEUDO_COLUMNS, WINDOW_COLUMNS, NamedInput, RowScope
from logctl.services.sql.model.ksql.statements import SelectItem, TextPosition
from logctl.services.sql.model.ksql.table_functions import TableFunctionScope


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
    field_names = _FieldNames(rows)
    columns = []
    for item in expanded:
        value = compile_expression(item.expression, scope)
        if types.NULL_TYPE in types.inner_types(value.type):
            raise refusal(
                item.expression, "The type of this NULL is unknown.", "Give the NULL a type: CAST(NULL AS type)."
            )
        name = item.alias or _natural_name(item.expression, rows, field_names) or next(generated)
        columns.append(OutputColumn(name, value, position_of(item.expression)))
    return columns


def partitioned_items(
    items: Sequence[SelectItem], rows: RowScope, keys: Sequence[tuple[exp.Expression, SqlExpression]], *, is_push: bool
) -> list[SelectItem]:
    """Return the items of a SELECT with PARTITION BY `keys`. There `*` gives the new key, also if that is no column,
    and then each input's values and its former key."""
    key_texts = [value.sql for _, value in keys]

    def rank(item: SelectItem) -> int:
        sql = compile_expression(item.expression, rows).sql
        return key_texts.index(sql) if sql in key_texts else len(key_texts)

    expanded: list[SelectItem] = []
    for item in items:
        if not item.expression.is_star or isinstance(item.expression, exp.Dot):
            expanded.append(item)
            continue
        former, current = list(_expand(item, rows, rows, is_push)), sorted(_moved_star(item.expression, rows), key=rank)
        names = [[each.alias for each in order if rank(each) == len(keys)] for order in (former, current)]
        expanded += former if names[0] != names[1] and rows.rules.keeps(FormerRule.PARTITIONED_STAR) else current
    if not any(isinstance(item.expression, exp.Star) for item in items):
        return expanded
    columns = output_columns(expanded, rows, TableFunctionScope(rows), has_window_columns=False)
    selected, taken = {column.value.sql for column in columns}, {column.name for column in columns}
    generated = (name for number in count() if (name := f"KSQL_COL_{number}") not in taken)
    added = [node for node, value in keys if value.sql not in selected]
    is_reserved = [not is_push and isinstance(node, exp.Column) and node.name in PSEUDO_COLUMNS for node in added]
    aliases = [next(generated) if needs_name else None for needs_name in is_reserved]
    return [*map(SelectItem, added, aliases, strict=False), *expanded]


def _moved_star(star: exp.Expression, rows: RowScope) -> Iterator[SelectItem]:
    is_join, is_whole = len(rows.inputs) > 1, isinstance(star, exp.Star)
    for each in rows.inputs_of(cast(exp.Star, star)):
        values, keys = (
            [column.name for column in part] for part in (each.relation.value_columns, each.relation.key_columns)
        )
        for name in (*values, *(PSEUDO_COLUMNS if is_join and is_whole else ()), *keys):
            yield SelectItem(_column(each, name, star), f"{each.alias}_{name}" if is_join else name)
    if is_whole and rows.join_key is not None:
        yield SelectItem(_column(None, rows.join_key_name, star), rows.join_key_name)


class _FieldNames:
    """Names each unnamed `struct->field`: the field's name without its number, then NAME_1, NAME_2 and so on.

    The numbers that the inputs' columns have are skipped."""

    def __init__(self, rows: RowScope) -> None:
        self._rules = rows.rules
        self._taken = {_numbered(name) for each in rows.inputs for name in each.column_types}

    def next(self, field: str) -> str:
        stem = _numbered(field)[0]
        number = next(number for number in count() if (stem, number) not in self._taken)
        self._taken.add((stem, number))
        name = f"{stem}_{number}" if number else stem
        return field if name == field or self._rules.keeps(FormerRule.FIELD_NAMES) else name


def _numbered(name: str) -> tuple[str, int]:
    match = re.fullmatch(r"(.+)_([0-9]{1,9})", name)
    return (name, 0) if match is None else (match[1], int(match[2]))


def _natural_name(node: exp.Expression, rows: RowScope, field_names: _FieldNames) -> str | None:
    """A column keeps its name. If several inputs of a join have that name, the input's alias comes first."""
    inner = node.unnest()
    if isinstance(inner, exp.Dot):
        return field_names.next(inner.expression.name)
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
    window = WINDOW_COLUMNS if has_window_columns and relation.is_windowed else ()
    return [*(key.name for key in relation.key_columns), *window, *(value.name for value in relation.value_columns)]


def _column(owner: NamedInput | None, name: str, star: exp.Expression) -> exp.Column:
    node = exp.Column(this=identifier(name), table=None if owner is None else identifier(owner.alias))
    node.meta["position"] = position_of(star)
    return node
