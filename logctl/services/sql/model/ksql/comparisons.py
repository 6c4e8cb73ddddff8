"""Comparisons, BETWEEN, IN and LIKE, and the common type of the items of a list.

A comparison with null is false. Where null would have the same effect, as in WHERE outside NOT, the text leaves the
null as it is. `meta["null_is_false"]` marks the other comparisons in the tree.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from decimal import Decimal
from typing import Final

from sqlglot import exp

from logctl.services.sql.model.continuous.plan import SqlExpression
from logctl.services.sql.model.database import quote_name, quote_text
from logctl.services.sql.model.expression_text import filled, once, unless
from logctl.services.sql.model.ksql import type_rules as types
from logctl.services.sql.model.ksql.casts import as_time, converted_in_tree, refusal_at, string_literal, unified
from logctl.services.sql.model.ksql.refusals import refusal
from logctl.services.sql.model.ksql.rules import FormerRule, QueryRules
from logctl.services.sql.model.ksql.type_rules import NULL_TYPE, family, ksql_type_name
from logctl.services.sql.model.ksql.typed_trees import replace_node

TIME_COLUMNS: Final = ("ROWTIME", "WINDOWSTART", "WINDOWEND")
ARITHMETIC: Final[dict[type, str]] = {exp.Add: "+", exp.Sub: "-", exp.Mul: "*", exp.Div: "/", exp.Mod: "%"}
_ORDERINGS: Final[dict[type, str]] = {exp.LT: "<", exp.LTE: "<=", exp.GT: ">", exp.GTE: ">="}
_NULL_SAFE: Final[dict[type, str]] = {exp.NullSafeEQ: "IS NOT DISTINCT FROM", exp.NullSafeNEQ: "IS DISTINCT FROM"}
COMPARISONS: Final[dict[type, str]] = {exp.EQ: "=", exp.NEQ: "<>", **_NULL_SAFE, **_ORDERINGS}
_NUMBER: Final = re.compile(r"[+-]?(?:[0-9]{1,38}\.?[0-9]{0,38}|\.[0-9]{1,38})(?:[eE][+-]?[0-9]{1,2})?")
_BOOLEANS: Final = {
    word[:length]: word in ("true", "yes") for word in ("true", "yes", "false", "no") for length in range(1, 6)
}


def comparison(node: exp.Expr, operands: Sequence[SqlExpression], rules: QueryRules) -> SqlExpression:
    """Compile a comparison, BETWEEN or IN."""
    is_ordered = type(node) in (*_ORDERINGS, exp.Between)
    operands = comparable(operands, rules, is_ordered=is_ordered)
    if isinstance(node, exp.In):
        choices = ", ".join(operand.sql for operand in operands[1:])
        test = f"({operands[0].sql} IN ({choices}))"
    elif type(node) in _NULL_SAFE:
        return SqlExpression(f"({operands[0].sql} {_NULL_SAFE[type(node)]} {operands[1].sql})", "BOOLEAN")
    else:
        template = (
            "{0} BETWEEN {1} AND {2}" if isinstance(node, exp.Between) else f"{{0}} {COMPARISONS[type(node)]} {{1}}"
        )
        for number, operand in enumerate(operands):
            may_be_nan = operand.type == "DOUBLE" and not isinstance(operand.tree, exp.Literal)
            if may_be_nan and not rules.keeps(FormerRule.FUNCTIONS, "comparisons with NaN"):  # DuckDB orders NaN last
                template += f" AND NOT isnan({{{number}}})"
        test = filled(f"({template})", *(operand.sql for operand in operands))
    if _only_selects(node) or _has_arithmetic(operands) or rules.keeps(FormerRule.NULL_COMPARISONS):
        return SqlExpression(test, "BOOLEAN")
    node.meta["null_is_false"] = True
    return SqlExpression(f"coalesce({test}, false)", "BOOLEAN")


def _has_arithmetic(operands: Sequence[SqlExpression]) -> bool:
    """In ksqlDB, arithmetic with null makes the comparison around it null."""
    return any(
        types.is_number(operand.type) and operand.tree is not None and type(operand.tree.unnest()) in ARITHMETIC
        for operand in operands
    )


def _only_selects(node: exp.Expr) -> bool:
    """Return whether the node decides WHERE, HAVING or WHEN, with only AND and OR above it."""
    while isinstance(node.parent, exp.And | exp.Or | exp.Paren):
        node = node.parent
    if isinstance(node.parent, exp.If):
        return node.arg_key == "this" and node.parent.parent is not None and node.parent.parent.this is None
    return bool(node.meta.get("is_condition"))


def comparable(operands: Sequence[SqlExpression], rules: QueryRules, *, is_ordered: bool) -> list[SqlExpression]:
    if any(isinstance(operand.tree, exp.Column) and operand.tree.name in TIME_COLUMNS for operand in operands):
        operands = [as_time(operand, "BIGINT") for operand in operands]
    operands = unified(operands, "The compared values")
    if is_ordered and types.is_nested(operands[0].type):
        raise refusal_at(operands[0], f"Values of type {family(operands[0].type)} cannot be compared with < or >.")
    ordered = [operand._replace(sql=_with_sorted_maps(operand.sql, operand.type)) for operand in operands]
    has_maps = ordered[0].sql != operands[0].sql
    return operands if has_maps and rules.keeps(FormerRule.FUNCTIONS, "comparisons of maps") else ordered


def _with_sorted_maps(sql: str, type_: str) -> str:
    """DuckDB compares the entries of maps in their order."""
    if all(family(part) != "MAP" for part in types.inner_types(type_)):
        return sql
    if family(type_) == "ARRAY":
        return f"list_transform({sql}, lambda _e: {_with_sorted_maps('_e', types.element_type(type_))})"
    if family(type_) == "MAP":
        value = _with_sorted_maps("_e.value", types.element_type(type_))
        return f"list_sort(list_transform(map_entries({sql}), lambda _e: struct_pack(k := _e.key, v := {value})))"

    def struct(value: str) -> str:
        fields = ", ".join(
            f"{quote_name(name)} := {_with_sorted_maps(f'struct_extract({value}, {quote_text(name)})', part)}"
            for name, part in types.struct_fields(type_).items()
        )
        return f"CASE WHEN {value} IS NOT NULL THEN struct_pack({fields}) END"

    return once(sql, struct)


def like(node: exp.Like, value: SqlExpression, pattern: SqlExpression, escape: str) -> SqlExpression:
    for operand in (value, pattern):
        if operand.type not in ("VARCHAR", NULL_TYPE):
            raise refusal_at(operand, f"LIKE needs STRING operands, not {ksql_type_name(operand.type)}.")
    operator, text = "NOT LIKE" if node.args.get("negate") else "LIKE", string_literal(pattern)
    if not escape:
        return SqlExpression(f"({value.sql} {operator} {pattern.sql})", "BOOLEAN")
    checked = pattern.sql
    if text is None or text.endswith(escape):  # `try` does not catch DuckDB's error for an escape at the end
        is_open = "(length({0}) - length(rtrim({0}, {1}))) % 2 = 1"
        checked = filled(unless(is_open, "{0}", "the pattern ends with an escape"), pattern.sql, quote_text(escape))
    return SqlExpression(f"({value.sql} {operator} {checked} ESCAPE {quote_text(escape)})", "BOOLEAN")


def list_items(nodes: Sequence[exp.Expr], compile_: Callable[[exp.Expr], SqlExpression]) -> list[SqlExpression]:
    """Compile the items of IN, ARRAY or MAP. A literal takes the kind of the first item with a type, and a STRUCT gets
    the fields of the other items."""
    items, first_type = [], NULL_TYPE
    for node in list(nodes):
        items.append(compile_(_as_kind_of(node, first_type)))
        if first_type == NULL_TYPE:
            is_time_column = isinstance(node, exp.Column) and node.name in TIME_COLUMNS
            first_type = "TIMESTAMP" if is_time_column else items[-1].type
    if all(family(item.type) in ("STRUCT", NULL_TYPE) for item in items):
        fields = [{} if item.type == NULL_TYPE else types.struct_fields(item.type) for item in items]
        names = dict.fromkeys(name for item_fields in fields for name in item_fields)
        return [
            converted_in_tree(item, types.struct_type((name, own.get(name, NULL_TYPE)) for name in names))
            if own and own.keys() != names.keys()
            else item
            for item, own in zip(items, fields, strict=True)
        ]
    return items


def _as_kind_of(node: exp.Expr, type_: str) -> exp.Expr:
    """Rewrite the literals in the node, which is not yet compiled, as literals of the type's kind."""
    if isinstance(node, exp.Array | exp.Map) and family(type_) == node.key.upper():
        for item in list((node.args["values"] if isinstance(node, exp.Map) else node).expressions):
            _as_kind_of(item, types.element_type(type_))
    elif isinstance(node, exp.Struct) and family(type_) == "STRUCT":
        for field in node.expressions:
            _as_kind_of(field.expression, types.struct_fields(type_).get(field.this.name, NULL_TYPE))
    elif node.is_string and (types.is_number(type_) or type_ == "BOOLEAN"):
        return replace_node(node, _parsed_literal(node, type_))
    elif type_ == "VARCHAR" and (isinstance(node, exp.Boolean) or node.is_number):
        digits = node.sql().lower()
        return replace_node(
            node, exp.Literal.string(repr(float(digits)) if node.is_number and "e" in digits else digits)
        )
    return node


def _parsed_literal(node: exp.Expr, type_: str) -> exp.Expression:
    text = node.name.strip()
    if type_ == "BOOLEAN" and text.lower() in _BOOLEANS:
        return exp.Boolean(this=_BOOLEANS[text.lower()])
    if type_ == "BOOLEAN" or not _NUMBER.fullmatch(text):
        raise refusal(node, f"{text[:50]!r} is not a value of type {ksql_type_name(type_)}.")
    digits = f"{Decimal(text):f}"
    is_decimal = "." not in digits and not text.lstrip("+-").isdigit()
    return exp.Literal(this=digits + "." * is_decimal, is_string=False)
