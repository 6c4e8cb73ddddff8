"""KSQL's scalar functions by name, and those for numbers and nulls."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final, get_args

from sqlglot import exp

from logctl.services.sql.model.continuous.plan import AggregateFunction, SqlExpression
from logctl.services.sql.model.expression_text import ROW_SEED, filled, once, unless
from logctl.services.sql.model.ksql.arithmetic import scaled, unscaled
from logctl.services.sql.model.ksql.array_functions import ARRAY_FUNCTIONS
from logctl.services.sql.model.ksql.bytes_functions import BYTES_FUNCTIONS
from logctl.services.sql.model.ksql.casts import widened
from logctl.services.sql.model.ksql.expression_parser import LAMBDA_FUNCTIONS
from logctl.services.sql.model.ksql.former_functions import former_sql
from logctl.services.sql.model.ksql.json_functions import JSON_FUNCTIONS
from logctl.services.sql.model.ksql.refusals import position_of, refusal, spelling_hint
from logctl.services.sql.model.ksql.rules import FormerRule, QueryRules
from logctl.services.sql.model.ksql.signatures import FunctionForm as Form
from logctl.services.sql.model.ksql.signatures import chosen
from logctl.services.sql.model.ksql.text_functions import TEXT_FUNCTIONS
from logctl.services.sql.model.ksql.time_functions import TIME_FUNCTIONS
from logctl.services.sql.model.ksql.type_rules import decimal_digits, decimal_type, family, ksql_type_name

AGGREGATES: Final[tuple[str, ...]] = get_args(AggregateFunction)
_RANDOM_FUNCTIONS: Final = {
    "RANDOM": SqlExpression("(CAST(md5_number_lower({0}) >> 11 AS DOUBLE) / 9007199254740992)", "DOUBLE"),
    "UUID": SqlExpression(r"regexp_replace(md5({0}), '(.{{8}})(.{{4}}).(...).(...)', '\1-\2-4\3-8\4-')", "VARCHAR"),
}
_KSQL_NAMES: Final = {
    "UPPER": "UCASE",
    "LOWER": "LCASE",
    "LENGTH": "LEN",
    "STRFTIME": "FORMAT_TIMESTAMP",
    "NOW": "UNIX_TIMESTAMP",
    "CURRENT_TIMESTAMP": "UNIX_TIMESTAMP",
}
_EARTH_RADIUS: Final = {
    **dict.fromkeys(("", "km", "kilometer", "kilometers", "kilometre", "kilometres"), "6371"),
    **dict.fromkeys(("mi", "mile", "miles"), "3959"),
}
_HAVERSINE: Final = unless(
    "greatest(abs({0}), abs({2})) > 90 OR greatest(abs({1}), abs({3})) > 180",
    "2 * asin(sqrt(list_transform([pow(sin(radians({2} - {0}) / 2), 2) + pow(sin(radians({3} - {1}) / 2), 2)"
    " * cos(radians({0})) * cos(radians({2}))], lambda _n: CASE WHEN _n > 1 THEN 1 ELSE _n END)[1]))",
    "a coordinate is out of range",
)
_HALF_UP: Final = "floor({0}) + CAST({0} - floor({0}) >= 0.5 AS INTEGER)"  # towards the greater number, as in Java
_PLAIN_ROUNDING: Final = (  # far from a half, DuckDB's faster function gives the same result
    "WHEN {1} BETWEEN 0 AND 6 AND abs({0}) < 1e7 AND abs(abs({0}) * pow(10, {1}) % 1 - 0.5) > 0.01"
    " THEN round({0}, {1}) + 0e0"
)
_SHIFTED: Final = (  # times a power of ten, without an error of rounding
    "CAST(split_part(CAST({0} AS VARCHAR), 'e', 1) || 'e' ||"
    " (coalesce(TRY_CAST(split_part(CAST({0} AS VARCHAR), 'e', 2) AS BIGINT), 0) + {1}) AS DOUBLE)"
)
_LOGARITHM: Final = (
    "CASE WHEN {1} IS NOT NULL THEN if({0} <= 0 OR {0} = 1, CAST('nan' AS DOUBLE), ln({1}) / ln({0})) END"
)
_DOUBLE_FUNCTIONS: Final = (
    *("SQRT", "CBRT", "EXP", "LN", "DEGREES", "RADIANS"),
    *("SIN", "COS", "TAN", "COT", "ASIN", "ACOS", "ATAN", "SINH", "COSH", "TANH"),
)


def call_function(
    node: exp.Anonymous, compile_all: Callable[[Sequence[exp.Expr]], list[SqlExpression]], rules: QueryRules
) -> SqlExpression:
    name = node.name
    if name in _RANDOM_FUNCTIONS and not (name in FUNCTIONS and node.expressions):
        return _random_value(node, rules)
    if name in ("EXPLODE", "CUBE_EXPLODE"):
        hint = (
            "A table function needs the SELECT list of a continuous query without GROUP BY, and cannot stand inside "
            "another. To filter or group its rows, write them to a stream and query that stream."
        )
        raise refusal(node, f"The table function {name} is not allowed in this part of the query.", hint)
    if name in ("WINDOWSTART", "WINDOWEND"):
        raise refusal(node, f"{name} is a column, not a function.", f"Write {name} without parentheses.")
    if name not in FUNCTIONS:
        hint = spelling_hint(_KSQL_NAMES.get(name, name), [*FUNCTIONS, *LAMBDA_FUNCTIONS, *AGGREGATES], "functions")
        hint = hint or "docs/reference/ksql.md lists the supported SQL functions."
        raise refusal(node, f"The function {name} is not supported.", hint)
    arguments = compile_all(node.expressions)
    is_rounded_int = name in ("ROUND", "TRUNC") and [argument.type for argument in arguments] == ["INTEGER"]
    if is_rounded_int and not rules.keeps(FormerRule.ROUNDED_INT):
        arguments = [widened(arguments[0], "BIGINT")]
    node.meta["is_first_version"] = rules.is_first_version
    if name == "EXTRACTJSONFIELD":
        node.meta["writes_json_null"] = not rules.keeps(FormerRule.JSON_NULL)
    for form in FUNCTIONS[name]:
        if result := form.apply(name, arguments, rules, former_sql):
            return result
    given = ", ".join(ksql_type_name(argument.type) for argument in arguments)
    forms = " or ".join(f"{name}({', '.join(form.parameters.split())})" for form in FUNCTIONS[name])
    note = " LITERAL stands for a constant string in single quotes." if "LITERAL" in forms else ""
    message = f"The function {name} does not take the argument types ({given})."
    raise refusal(node, message, f"Write {forms.replace('SAME', 'ANY')}.{note}")


def _random_value(node: exp.Anonymous, rules: QueryRules) -> SqlExpression:
    if node.expressions:
        raise refusal(node, f"The function {node.name} takes no arguments.", f"Write {node.name}().")
    if node.find_ancestor(exp.Lambda):
        hint = "EXPLODE the array, and call the function for each row."
        raise refusal(node, f"{node.name}() is not supported inside a lambda function.", hint)
    number = rules.random_calls.setdefault(position_of(node), len(rules.random_calls))
    template = _RANDOM_FUNCTIONS[node.name]
    return template._replace(sql=template.sql.format(f"{ROW_SEED} || '{number}'"))


def _with_carry(arguments: Sequence[SqlExpression]) -> str:
    """The first argument's type. A decimal gets room for the digit that rounding up can add."""
    type_ = arguments[0].type
    precision, scale = decimal_digits(type_)
    return decimal_type(precision + 1, scale) if family(type_) == "DECIMAL" else type_


def _whole_type(arguments: Sequence[SqlExpression]) -> str:
    type_ = arguments[0].type
    precision, scale = decimal_digits(type_)
    if family(type_) == "DECIMAL":
        return decimal_type(precision - scale + 1, 0)
    return "BIGINT" if type_ == "DOUBLE" else type_


def _to_whole(function: str) -> Callable[[SqlExpression], str]:
    """DuckDB would take an integer through DOUBLE and lose digits."""
    return lambda value: value.sql if value.type in ("INTEGER", "BIGINT") else f"{function}({value.sql})"


def _rounded(value: SqlExpression, places: SqlExpression | None = None, *, truncates: bool = False) -> str:
    count = "0" if places is None else places.sql
    if value.type == "DOUBLE":
        to_whole = "trunc({0})" if truncates else _HALF_UP
        if places is None:
            return filled(to_whole, value.sql)

        def double(number: str, count: str) -> str:
            result = filled(_SHIFTED, filled(to_whole, filled(_SHIFTED, number, count)), f"-{count}")
            plain = "" if truncates else _PLAIN_ROUNDING.format(number, count)
            return f"CASE {plain} WHEN log(abs({number})) + {count} > 16 THEN {number} ELSE {result} END"

        return once(value.sql, lambda number: once(f"({count})", lambda name: double(number, name)))
    scale = decimal_digits(value.type)[1]
    unit = f"CAST('1' || repeat('0', {scale} - {count}) AS HUGEINT)"
    template = "{0} - {0} % {1}" if truncates else "{0} + {1} // 2 - (({0} + {1} // 2) % {1} + {1}) % {1}"
    return scaled(filled(template, unscaled(value), unit), scale)


def _geo_distance(*arguments: SqlExpression) -> str:
    radius = _EARTH_RADIUS["km"]
    if len(arguments) == 5:
        radius = f"coalesce({chosen(arguments[4], 'unit', _EARTH_RADIUS)}, {radius})"
    return f"{filled(_HAVERSINE, *(argument.sql for argument in arguments[:4]))} * {radius}"


FUNCTIONS: Final[dict[str, list[Form]]] = {
    **TEXT_FUNCTIONS,
    **TIME_FUNCTIONS,
    **ARRAY_FUNCTIONS,
    **BYTES_FUNCTIONS,
    **JSON_FUNCTIONS,
    **{name: [Form("DOUBLE", "DOUBLE", name.lower() + "({0})")] for name in _DOUBLE_FUNCTIONS},
    "ABS": [Form("NUMBER", "{first}", "abs({0})")],
    "SIGN": [Form("NUMBER", "INTEGER", "sign({0})")],
    "CEIL": [Form("NUMBER", _with_carry, _to_whole("ceil"))],
    "FLOOR": [Form("NUMBER", _with_carry, _to_whole("floor"))],
    "ROUND": [Form("NUMBER", _whole_type, _rounded), Form("NUMBER INT", _with_carry, _rounded)],
    "TRUNC": [
        Form("NUMBER", _whole_type, _to_whole("trunc")),
        Form("NUMBER INT", "{first}", lambda value, places: _rounded(value, places, truncates=True)),
    ],
    "POWER": [Form("DOUBLE DOUBLE", "DOUBLE", "pow({all})")],
    "ATAN2": [Form("DOUBLE DOUBLE", "DOUBLE", "atan2({all})")],
    "LOG": [Form("DOUBLE", "DOUBLE", "ln({0})"), Form("DOUBLE DOUBLE", "DOUBLE", _LOGARITHM)],
    "PI": [Form("", "DOUBLE", "pi()")],
    "GEO_DISTANCE": [Form("DOUBLE " * 4 + unit, "DOUBLE", _geo_distance) for unit in ("", "STRING")],
    "GREATEST": [Form("SAME...", "{first}", "greatest({all})")],
    "LEAST": [Form("SAME...", "{first}", "least({all})")],
    "COALESCE": [Form("SAME...", "{first}", "coalesce({all})")],
    "IFNULL": [Form("SAME SAME", "{first}", "coalesce({all})")],
    "NULLIF": [Form("SAME SAME", "{first}", "nullif({all})")],
    "AS_VALUE": [Form("ANY", "{first}", "{0}")],
}
