"""KSQL's scalar functions by name, and those for numbers, nulls, arrays and maps."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final, get_args

from sqlglot import exp

from logctl.services.sql.model.continuous.plan import AggregateFunction, SqlExpression
from logctl.services.sql.model.ksql.casts import refusal_at, string_literal, unified
from logctl.services.sql.model.ksql.refusals import ADHOC_HINT, refusal, spelling_hint
from logctl.services.sql.model.ksql.signatures import FunctionForm as Form
from logctl.services.sql.model.ksql.text_functions import TEXT_FUNCTIONS
from logctl.services.sql.model.ksql.time_functions import TIME_FUNCTIONS
from logctl.services.sql.model.ksql.type_rules import decimal_digits, decimal_type, element_type, family, ksql_type_name

AGGREGATES: Final[tuple[str, ...]] = get_args(AggregateFunction)
_UNSUPPORTED_AGGREGATES: Final = frozenset(
    {"COLLECT_LIST", "COLLECT_SET", "COUNT_DISTINCT", "HISTOGRAM", "TOPK", "TOPKDISTINCT", "CORRELATION", "SUM_LIST"}
    | {"STDDEV_SAMP", "STDDEV_SAMPLE"}
)
_NOT_DETERMINISTIC: Final = frozenset({"RANDOM", "UUID", "NOW", "UNIX_TIMESTAMP", "UNIX_DATE", "CURRENT_TIMESTAMP"})
_KSQL_NAMES: Final = {"UPPER": "UCASE", "LOWER": "LCASE", "LENGTH": "LEN", "STRFTIME": "FORMAT_TIMESTAMP"}
_EARTH_RADIUS: Final = {"KM": 6371, "KILOMETER": 6371, "KILOMETRE": 6371, "MI": 3959, "MILE": 3959}
_DOUBLE_FUNCTIONS: Final = (
    *("SQRT", "CBRT", "EXP", "LN", "DEGREES", "RADIANS"),
    *("SIN", "COS", "TAN", "COT", "ASIN", "ACOS", "ATAN", "SINH", "COSH", "TANH"),
)


def call_function(
    node: exp.Anonymous, compile_all: Callable[[Sequence[exp.Expr]], list[SqlExpression]]
) -> SqlExpression:
    name = node.name
    if name in _NOT_DETERMINISTIC and not (name in FUNCTIONS and node.expressions):
        message = f"{name}() is not deterministic: a replay of the same records would give another result."
        raise refusal(node, message, "Use ROWTIME for the time of a record, or write a constant.")
    if name in _UNSUPPORTED_AGGREGATES:
        hint = f"In a continuous query, the supported aggregates are {', '.join(AGGREGATES)}. {ADHOC_HINT}"
        raise refusal(node, f"The aggregate function {name} is not supported.", hint)
    if name in ("EXPLODE", "CUBE_EXPLODE"):
        hint = "To turn an array into rows, use unnest() in a SELECT without EMIT."
        raise refusal(node, f"The table function {name} is not supported.", hint)
    if name in ("WINDOWSTART", "WINDOWEND"):
        raise refusal(node, f"{name} is a column, not a function.", f"Write {name} without parentheses.")
    if name not in FUNCTIONS:
        hint = spelling_hint(_KSQL_NAMES.get(name, name), [*FUNCTIONS, *AGGREGATES], "functions")
        hint = hint or "docs/reference/ksql.md lists the supported SQL functions."
        raise refusal(node, f"The function {name} is not supported.", hint)
    arguments = compile_all(node.expressions)
    for form in FUNCTIONS[name]:
        if result := form.apply(name, arguments):
            return result
    given = ", ".join(ksql_type_name(argument.type) for argument in arguments)
    forms = " or ".join(f"{name}({', '.join(form.parameters.split())})" for form in FUNCTIONS[name])
    note = " LITERAL stands for a constant string in single quotes." if "LITERAL" in forms else ""
    message = f"The function {name} does not take the argument types ({given})."
    raise refusal(node, message, f"Write {forms.replace('SAME', 'ANY')}.{note}")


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


def _round(value: SqlExpression, places: SqlExpression | None = None) -> str:
    """A DOUBLE halfway between two results goes to the greater one, as in Java."""
    if value.type != "DOUBLE":
        return _to_places("round", value, places)
    if places is None:
        return f"list_transform([{value.sql}], lambda _n: floor(_n) + CAST(_n - floor(_n) >= 0.5 AS INTEGER))[1]"
    return f"round({value.sql}, {places.sql})"


def _to_places(function: str, value: SqlExpression, places: SqlExpression | None) -> str:
    if places is None:
        return _to_whole(function)(value)
    if family(value.type) != "DECIMAL":
        return f"{function}({value.sql}, {places.sql})"
    if not places.sql.strip("(-)").isdigit():
        raise refusal_at(places, f"{function.upper()} of a DECIMAL needs a constant number of decimal places.")
    return f"{function}(CAST({value.sql} AS {_with_carry([value])}), {places.sql})"


def _geo_distance(*arguments: SqlExpression) -> str:
    """The haversine formula."""
    unit = "KM" if len(arguments) == 4 else (string_literal(arguments[4]) or "").upper().removesuffix("S")
    if unit not in _EARTH_RADIUS:
        raise refusal_at(arguments[4], "The unit of GEO_DISTANCE must be 'KM' or 'MILES'.")
    lat1, lon1, lat2, lon2 = (f"radians({argument.sql})" for argument in arguments[:4])
    chord = f"pow(sin(({lat2} - {lat1}) / 2), 2) + cos({lat1}) * cos({lat2}) * pow(sin(({lon2} - {lon1}) / 2), 2)"
    bounded = f"list_transform([{chord}], lambda _n: CASE WHEN _n > 1 THEN 1 ELSE _n END)[1]"
    return f"2 * {_EARTH_RADIUS[unit]} * asin(sqrt({bounded}))"


def _with_element(template: str) -> Callable[[SqlExpression, SqlExpression], str]:
    def sql(array: SqlExpression, value: SqlExpression) -> str:
        unified([array._replace(type=element_type(array.type)), value], "The array's elements and the search value")
        return template.format(array.sql, value.sql)

    return sql


def _array_concat(*arrays: SqlExpression) -> str:
    if family(arrays[0].type) != "ARRAY":
        raise refusal_at(arrays[0], f"ARRAY_CONCAT needs two arrays, not {ksql_type_name(arrays[0].type)}.")
    first, second = (array.sql for array in arrays)
    return f"CASE WHEN coalesce({first}, {second}) IS NOT NULL THEN list_concat({first}, {second}) END"


def _array_sort(array: SqlExpression, direction: SqlExpression | None = None) -> str:
    order = "ASC" if direction is None else (string_literal(direction) or "").upper()
    if order not in ("ASC", "DESC"):
        raise refusal_at(direction or array, "The direction of ARRAY_SORT must be 'ASC' or 'DESC'.")
    return f"list_sort({array.sql}, '{order}', 'NULLS LAST')"


_JOINED: Final = "array_to_string(list_transform({0}, lambda _e: coalesce(CAST(_e AS VARCHAR), 'null')), "
_REMOVED: Final = "list_filter({0}, lambda _e: _e IS DISTINCT FROM {1})"
_DISTINCT: Final = "list_transform([{0}], lambda _a: list_filter(_a, lambda _e, _i: list_position(_a, _e) = _i))[1]"

FUNCTIONS: Final[dict[str, list[Form]]] = {
    **TEXT_FUNCTIONS,
    **TIME_FUNCTIONS,
    **{name: [Form("DOUBLE", "DOUBLE", name.lower() + "({0})")] for name in _DOUBLE_FUNCTIONS},
    "ABS": [Form("NUMBER", "{first}", "abs({0})")],
    "SIGN": [Form("NUMBER", "INTEGER", "sign({0})")],
    "CEIL": [Form("NUMBER", _with_carry, _to_whole("ceil"))],
    "FLOOR": [Form("NUMBER", _with_carry, _to_whole("floor"))],
    "ROUND": [Form("NUMBER", _whole_type, _round), Form("NUMBER INT", _with_carry, _round)],
    "TRUNC": [
        Form("NUMBER", _whole_type, _to_whole("trunc")),
        Form("NUMBER INT", "{first}", lambda value, places: _to_places("trunc", value, places)),
    ],
    "POWER": [Form("DOUBLE DOUBLE", "DOUBLE", "pow({all})")],
    "ATAN2": [Form("DOUBLE DOUBLE", "DOUBLE", "atan2({all})")],
    "LOG": [Form("DOUBLE", "DOUBLE", "ln({0})"), Form("DOUBLE DOUBLE", "DOUBLE", "ln({1}) / ln({0})")],
    "PI": [Form("", "DOUBLE", "pi()")],
    "GEO_DISTANCE": [Form("DOUBLE " * 4 + unit, "DOUBLE", _geo_distance) for unit in ("", "LITERAL")],
    "GREATEST": [Form("SAME...", "{first}", "greatest({all})")],
    "LEAST": [Form("SAME...", "{first}", "least({all})")],
    "COALESCE": [Form("SAME...", "{first}", "coalesce({all})")],
    "IFNULL": [Form("SAME SAME", "{first}", "coalesce({all})")],
    "NULLIF": [Form("SAME SAME", "{first}", "nullif({all})")],
    "AS_VALUE": [Form("ANY", "{first}", "{0}")],
    "ARRAY_LENGTH": [Form("ARRAY", "INTEGER", "len({0})")],
    "ARRAY_CONTAINS": [Form("ARRAY ANY", "BOOLEAN", _with_element("coalesce(list_contains({0}, {1}), false)"))],
    "ARRAY_REMOVE": [Form("ARRAY ANY", "{first}", _with_element(_REMOVED))],
    "ARRAY_DISTINCT": [Form("ARRAY", "{first}", _DISTINCT)],
    "ARRAY_CONCAT": [Form("SAME SAME", "{first}", _array_concat)],
    "ARRAY_MAX": [Form("ARRAY", "{element}", "list_max({0})")],
    "ARRAY_MIN": [Form("ARRAY", "{element}", "list_min({0})")],
    "ARRAY_SORT": [Form("ARRAY", "{first}", _array_sort), Form("ARRAY LITERAL", "{first}", _array_sort)],
    "ARRAY_JOIN": [Form("ARRAY", "VARCHAR", _JOINED + "',')"), Form("ARRAY LITERAL", "VARCHAR", _JOINED + "{1})")],
    "SLICE": [Form("ARRAY INT INT", "{first}", "list_slice({all})")],
    "MAP_KEYS": [Form("MAP", "VARCHAR[]", "map_keys({0})")],
    "MAP_VALUES": [Form("MAP", "{element}[]", "map_values({0})")],
}
