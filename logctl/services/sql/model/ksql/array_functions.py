"""KSQL's functions for arrays and maps."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from logctl.services.sql.model.continuous.plan import SqlExpression
from logctl.services.sql.model.expression_text import filled, once, unless
from logctl.services.sql.model.ksql.casts import refusal_at, unified
from logctl.services.sql.model.ksql.rules import QueryRules
from logctl.services.sql.model.ksql.signatures import MAX_BUILT_LENGTH, chosen
from logctl.services.sql.model.ksql.signatures import FunctionForm as Form
from logctl.services.sql.model.ksql.type_rules import element_type, family, ksql_type_name
from logctl.services.sql.model.ksql.value_texts import value_text

_DISTINCT: Final = "list_filter({0}, lambda _e, _i: list_position({0}, _e) = _i)"
_KEPT: Final = (
    "CASE WHEN {{1}} IS NOT NULL THEN list_filter({{0}},"
    " lambda _e, _i: list_position({{0}}, _e) = _i AND list_position({{1}}, _e) IS {}) END"
)
_UNION: Final = (
    f"CASE WHEN {{0}} IS NOT NULL AND {{1}} IS NOT NULL THEN {_DISTINCT.format('list_concat({0}, {1})')} END"
)
_CONCAT: Final = "CASE WHEN coalesce({0}, {1}) IS NOT NULL THEN list_concat({0}, {1}) END"
_SLICE: Final = (
    "CASE WHEN coalesce({1}, 1) BETWEEN 1 AND coalesce({2}, len({0})) + 1 AND coalesce({2}, 0) <= len({0})"
    " THEN list_slice({0}, coalesce({1}, 1), coalesce({2}, len({0}))) END"
)
_ENTRIES: Final = (
    "list_transform(CASE WHEN {1} THEN list_sort(map_entries({0})) WHEN NOT {1} THEN map_entries({0}) END,"
    ' lambda _e: struct_pack("K" := _e.key, "V" := _e.value))'
)
_SERIES_END: Final = unless(
    f"{{2}} = 0 OR sign({{1}} - {{0}}) = -sign({{2}}) OR ({{1}} - {{0}}) / {{2}} >= {MAX_BUILT_LENGTH}",
    "{1}",
    "the step does not lead to the end, or the series is too long",
)
_SERIES: Final = f"generate_series({{0}}, {_SERIES_END}, {{2}})"


def map_of(entries: str) -> str:
    """Return the map of a list of structs with `key` and `value`. The last of equal keys gives the value."""

    def unique(entries: str, keys: str) -> str:
        last = f"{entries}[-list_position(list_reverse({keys}), _k)]"
        merged = f"list_transform({_DISTINCT.format(keys)}, lambda _k: {last})"
        return f"map_from_entries(CASE WHEN list_unique({keys}) = len({keys}) THEN {entries} ELSE {merged} END)"

    return once(
        entries, lambda name: once(f"list_transform({name}, lambda _k: _k.key)", lambda keys: unique(name, keys))
    )


def zipped_map(keys: str, values: str) -> str:
    """A null key becomes the string 'null', as in ksqlDB's JSON. A missing value is null."""
    entry = "struct_pack(key := coalesce(_k, 'null'), value := {1}[_n])"
    entries = f"CASE WHEN {{1}} IS NOT NULL THEN list_transform({{0}}, lambda _k, _n: {entry}) END"
    return map_of(filled(entries, keys, values))


def _with_element(template: str) -> Callable[[SqlExpression, SqlExpression], str]:
    def sql(array: SqlExpression, value: SqlExpression) -> str:
        element = SqlExpression("", element_type(array.type))
        return filled(
            template, array.sql, unified([element, value], "The array's elements and the search value")[1].sql
        )

    return sql


def _of_two(kind: str, name: str, sql: Callable[[str, str], str]) -> list[Form]:
    def checked(first: SqlExpression, second: SqlExpression) -> str:
        if family(first.type) != kind:
            raise refusal_at(first, f"{name} needs two values of type {kind}, not {ksql_type_name(first.type)}.")
        return sql(first.sql, second.sql)

    return [Form("SAME SAME", "{first}", checked)]


def _of_arrays(name: str, template: str) -> list[Form]:
    return _of_two("ARRAY", name, lambda first, second: filled(template, first, second))


def _map_union(first: str, second: str) -> str:
    return map_of(filled(_CONCAT, f"map_entries({first})", f"map_entries({second})"))


def _as_map(keys: SqlExpression, values: SqlExpression) -> str:
    if keys.type != "VARCHAR[]":
        raise refusal_at(keys, "A MAP with keys other than STRING is not supported.")
    return zipped_map(keys.sql, values.sql)


def _sorted(array: SqlExpression, direction: SqlExpression) -> str:
    orders = {"asc": "ASC", "ascending": "ASC", "desc": "DESC", "descending": "DESC"}

    def sql(name: str) -> str:
        return chosen(
            direction,
            "direction",
            {key: f"list_sort({name}, '{order}', 'NULLS LAST')" for key, order in orders.items()},
        )

    return once(array.sql, sql)


def _joined(rules: QueryRules, array: SqlExpression, separator: SqlExpression | None = None) -> str:
    between = "','" if separator is None else f"coalesce({separator.sql}, '')"
    text = f"coalesce({value_text('_j', element_type(array.type), rules)}, 'null')"
    # array_to_string takes only a constant separator.
    return f"array_to_string(list_transform({array.sql}, lambda _j, _n: if(_n = 1, '', {between}) || {text}), '')"


ARRAY_FUNCTIONS: Final[dict[str, list[Form]]] = {
    "ARRAY_LENGTH": [Form("ARRAY", "INTEGER", "len({0})")],
    "ARRAY_CONTAINS": [Form("ARRAY ANY", "BOOLEAN", _with_element("list_position({0}, {1}) IS NOT NULL"))],
    "ARRAY_REMOVE": [
        Form("ARRAY ANY", "{first}", _with_element("list_filter({0}, lambda _e: _e IS DISTINCT FROM {1})"))
    ],
    "ARRAY_DISTINCT": [Form("ARRAY", "{first}", _DISTINCT)],
    "ARRAY_CONCAT": _of_arrays("ARRAY_CONCAT", _CONCAT),
    "ARRAY_UNION": _of_arrays("ARRAY_UNION", _UNION),
    "ARRAY_INTERSECT": _of_arrays("ARRAY_INTERSECT", _KEPT.format("NOT NULL")),
    "ARRAY_EXCEPT": _of_arrays("ARRAY_EXCEPT", _KEPT.format("NULL")),
    "ARRAY_MAX": [Form("ARRAY", "{element}", "list_max({0})")],
    "ARRAY_MIN": [Form("ARRAY", "{element}", "list_min({0})")],
    "ARRAY_SORT": [
        Form("ARRAY", "{first}", "list_sort({0}, 'ASC', 'NULLS LAST')"),
        Form("ARRAY STRING", "{first}", _sorted),
    ],
    "ARRAY_JOIN": [Form("ARRAY" + separator, "VARCHAR", _joined, takes_rules=True) for separator in ("", " STRING")],
    "SLICE": [Form("ARRAY INT INT", "{first}", _SLICE)],
    "GENERATE_SERIES": [
        Form(f"{kind} {kind}{step}", f"{type_}[]", template)
        for kind, type_ in (("INT", "INTEGER"), ("BIGINT", "BIGINT"))
        for step, template in (("", _SERIES.replace("{2}", "if({1} > {0}, 1, -1)")), (" INT", _SERIES))
    ],
    "MAP_KEYS": [Form("MAP", "VARCHAR[]", "map_keys({0})")],
    "MAP_VALUES": [Form("MAP", "{element}[]", "map_values({0})")],
    "MAP_UNION": _of_two("MAP", "MAP_UNION", _map_union),
    "AS_MAP": [Form("ARRAY ARRAY", lambda arguments: f"MAP(VARCHAR, {element_type(arguments[1].type)})", _as_map)],
    "ENTRIES": [Form("MAP BOOLEAN", 'STRUCT("K" VARCHAR, "V" {element})[]', _ENTRIES)],
}
