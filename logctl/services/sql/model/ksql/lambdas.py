"""TRANSFORM, FILTER and REDUCE, which apply lambda functions to an array or a map."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Final

from sqlglot import exp

from logctl.services.sql.model.continuous.plan import SqlExpression
from logctl.services.sql.model.expression_text import filled, required, unless
from logctl.services.sql.model.ksql import type_rules as types
from logctl.services.sql.model.ksql.casts import cast_sql
from logctl.services.sql.model.ksql.refusals import refusal
from logctl.services.sql.model.ksql.type_rules import family, ksql_type_name

_USAGES: Final = {
    "TRANSFORM": "TRANSFORM(array, x => ...) or TRANSFORM(map, (k, v) => key, (k, v) => value)",
    "FILTER": "FILTER(array, x => ...) or FILTER(map, (k, v) => ...)",
    "REDUCE": "REDUCE(array, start, (s, x) => ...) or REDUCE(map, start, (s, k, v) => ...)",
}
CompileWith = Callable[[exp.Expr, Mapping[str, SqlExpression]], SqlExpression]
"""Compiles a node with more variables."""


def call_with_lambdas(node: exp.Anonymous, compile_with: CompileWith, depth: int) -> SqlExpression:
    """`depth`: the number of lambda functions around the call."""
    name, nodes = node.name, list(node.expressions)
    values = [
        compile_with(each, {}) for each in nodes[: 2 if name == "REDUCE" else 1] if not isinstance(each, exp.Lambda)
    ]
    kind, functions = family(values[0].type) if values else "", nodes[len(values) :]
    variable_count = len(values) + (kind == "MAP")
    if (
        kind not in ("ARRAY", "MAP")
        or len(values) != (2 if name == "REDUCE" else 1)
        or len(functions) != (2 if (name, kind) == ("TRANSFORM", "MAP") else 1)
        or not all(isinstance(each, exp.Lambda) and len(each.expressions) == variable_count for each in functions)
    ):
        raise refusal(node, f"The function {name} does not take these arguments.", f"Write {_USAGES[name]}.")
    collection, item, state = values[0], f"_element{depth}", f"_state{depth}"
    element = types.element_type(collection.type)
    variables = [SqlExpression(state, start.type) for start in values[1:]]
    if kind == "MAP":
        variables += [SqlExpression(f"{item}.key", "VARCHAR"), SqlExpression(f"{item}.value", element)]
    else:
        variables.append(SqlExpression(item, element))
    bodies = [
        compile_with(function.this, dict(zip((each.name for each in function.expressions), variables, strict=True)))
        for function in functions
    ]
    items = f"map_entries({collection.sql})" if kind == "MAP" else collection.sql
    if name == "REDUCE":
        return _reduced(node, items, values[1], bodies[0], f"lambda {state}, {item}")
    if name == "FILTER":
        if bodies[0].type != "BOOLEAN":
            raise refusal(node, f"FILTER needs a BOOLEAN condition, not {ksql_type_name(bodies[0].type)}.")
        kept = f"list_filter({items}, lambda {item}: {required(bodies[0].sql)})"
        return SqlExpression(_map(kept) if kind == "MAP" else kept, collection.type)
    if kind == "ARRAY":
        return SqlExpression(f"list_transform({items}, lambda {item}: {bodies[0].sql})", f"{bodies[0].type}[]")
    if bodies[0].type != "VARCHAR":
        raise refusal(node, "A MAP with keys other than STRING is not supported.")
    entry = f"struct_pack(key := {bodies[0].sql}, value := {bodies[1].sql})"
    return SqlExpression(_map(f"list_transform({items}, lambda {item}: {entry})"), types.map_type(bodies[1].type))


def _map(entries: str) -> str:
    """As in ksqlDB, a null value or a repeated key fails the call."""
    has_null = "len(list_filter({0}, lambda _e: _e.value IS NULL)) > 0"
    return filled(unless(has_null, "map_from_entries({0})", "a value of the map is null"), entries)


def _reduced(node: exp.Expr, items: str, start: SqlExpression, body: SqlExpression, head: str) -> SqlExpression:
    is_decimal = family(start.type) == family(body.type) == "DECIMAL"
    step = cast_sql(body.sql, body.type, start.type)
    if step is None or not (is_decimal or types.common_type(start.type, body.type) == start.type):
        names = f"{ksql_type_name(start.type)}, but its lambda function gives {ksql_type_name(body.type)}"
        raise refusal(node, f"REDUCE starts with a value of type {names}.", "CAST the start to the result's type.")
    template = f"CASE WHEN {{1}} IS NOT NULL THEN list_reduce(coalesce({{0}}, []), {head}: {{2}}, {{1}}) END"
    return SqlExpression(filled(template, items, f"CAST({start.sql} AS {start.type})", step), start.type)
