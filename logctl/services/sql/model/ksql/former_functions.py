"""The DuckDB text of the functions whose results have changed since version 1 of a query's definition.

A result can be a key of a query's state, so a query of version 1 keeps every such result. Casts are in `casts`,
and the parsing of times is in `time_functions`.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from typing import Final

from logctl.services.sql.model.continuous.plan import SqlExpression
from logctl.services.sql.model.database import quote_text
from logctl.services.sql.model.expression_text import filled
from logctl.services.sql.model.formats.time_patterns import constant_pattern, local_time, printed_time
from logctl.services.sql.model.ksql.casts import nested_cast_sql, string_literal
from logctl.services.sql.model.ksql.rules import FormerRule, QueryRules
from logctl.services.sql.model.ksql.text_functions import PARTIAL_MASKS, URL_GROUPS, URL_PATTERN, masked, partly_masked
from logctl.services.sql.model.ksql.time_functions import time_zone
from logctl.services.sql.model.ksql.tokens import UNIT_MS
from logctl.services.sql.model.ksql.type_rules import decimal_digits, decimal_type, family, is_nested
from logctl.services.sql.model.ksql.value_texts import value_text

_Former = str | Callable[..., str | None]
"""A template, or a function of the arguments. The function returns None where the result has not changed."""

_JSON_STEP: Final = r"""\.([^.\[\]"*\\]+)|\[([0-9]{1,9})\]|\["([^"\\]+)"\]|\['([^'"\\]+)'\]"""
_JOINED: Final = "array_to_string(list_transform({0}, lambda _e: coalesce(CAST(_e AS VARCHAR), 'null')), "
_CHORD: Final = (
    "pow(sin((radians({2}) - radians({0})) / 2), 2)"
    " + cos(radians({0})) * cos(radians({2})) * pow(sin((radians({3}) - radians({1})) / 2), 2)"
)


def former_sql(name: str, arguments: Sequence[SqlExpression], rules: QueryRules) -> str | None:
    """Return the call's text of version 1. None: the query is newer, or the result has not changed."""
    former = _FORMER.get((name, len(arguments))) if rules.is_first_version else None
    if former is None:
        return None
    sql = filled(former, *(argument.sql for argument in arguments)) if isinstance(former, str) else former(*arguments)
    return sql if sql is not None and rules.keeps(FormerRule.FUNCTIONS, name) else None


def _to_places(function: str) -> _Former:
    def sql(value: SqlExpression, places: SqlExpression | None = None) -> str | None:
        if family(value.type) != "DECIMAL":
            return places and f"{function}({value.sql}, {places.sql})"
        precision, scale = decimal_digits(value.type)
        count = "0" if places is None else places.sql
        text = f"{function}(CAST({value.sql} AS {decimal_type(precision + 1, scale)}), {count})"
        return text if count.strip("(-)").isdigit() else None

    return sql


def _geo_distance(*arguments: SqlExpression) -> str | None:
    unit = string_literal(arguments[4]) if len(arguments) == 5 else "KM"
    chord = filled(_CHORD, *(argument.sql for argument in arguments[:4]))
    bounded = f"list_transform([{chord}], lambda _n: CASE WHEN _n > 1 THEN 1 ELSE _n END)[1]"
    return unit and f"2 * {3959 if unit[0] in 'Mm' else 6371} * asin(sqrt({bounded}))"


def _recoded(**functions: str) -> _Former:
    def sql(value: SqlExpression, encoding: SqlExpression) -> str | None:
        function = functions.get((string_literal(encoding) or "").lower())
        return function and f"{function}({value.sql})"

    return sql


def _json_field(text: SqlExpression, path: SqlExpression) -> str | None:
    written = string_literal(path) or ""
    if not re.fullmatch(rf"\$(?:{_JSON_STEP})*", written):
        return None
    steps = (f"[{step[1]}]" if step[1] else f'."{"".join(step)}"' for step in re.findall(_JSON_STEP, written))
    return f"json_extract_string(TRY_CAST({text.sql} AS JSON), {quote_text('$' + ''.join(steps))})"


def _json_text(value: SqlExpression) -> str:
    """Bytes and timestamps are written as in a new query: DuckDB's text of these was a fault."""

    def corrected(sql: str, source: str, target: str, depth: int) -> str | None:
        if source == target:
            return sql
        if is_nested(source):
            return nested_cast_sql(sql, source, target, corrected, depth)
        return value_text(sql, source, QueryRules())

    target = re.sub(r'("[^"]*")|BLOB|TIMESTAMP', lambda match: match[1] or "VARCHAR", value.type)
    return f"coalesce(CAST(to_json({corrected(value.sql, value.type, target, 0)}) AS VARCHAR), 'null')"


def _masked(text: str, masks: Sequence[SqlExpression]) -> str:
    return masked(text, [f"left({mask.sql}, 1)" for mask in masks])


def _url_part(part: str) -> str:
    text = f"regexp_extract({{0}}, {quote_text(URL_PATTERN)}, {URL_GROUPS[part]})"
    text = text if URL_GROUPS[part] < URL_GROUPS["PATH"] else f"url_decode({text})"
    return text if part == "PATH" else f"nullif({text}, '')"


def _with_zone_name(timestamp: str) -> _Former:
    """Only the offset 0 could be printed by name, and its name was always UTC."""

    def sql(value: SqlExpression, pattern: SqlExpression, zone: SqlExpression | None = None) -> str | None:
        text = string_literal(pattern) or ""
        if "z" not in re.sub("'[^']*'", "", text) or time_zone(zone) != 0:
            return None
        return printed_time(timestamp.format(value.sql), constant_pattern(text), 0, "TIMESTAMP")

    return sql


def _shifted_date(operator: str) -> _Former:
    def sql(unit: SqlExpression, count: SqlExpression, value: SqlExpression) -> str | None:
        days = f"CAST({count.sql} * {UNIT_MS[unit.sql]} // {UNIT_MS['DAY']} AS INTEGER)"
        return None if UNIT_MS[unit.sql] == UNIT_MS["DAY"] else f"{value.sql} {operator} {days}"

    return sql


def _convert_zone(value: SqlExpression, source: SqlExpression, target: SqlExpression) -> str:
    zone = time_zone(source)
    if isinstance(zone, str):
        return local_time(f"timezone('UTC', timezone({quote_text(zone)}, {value.sql}))", time_zone(target))
    return local_time(local_time(value.sql, -zone), time_zone(target))


_FORMER: Final[dict[tuple[str, int], _Former]] = {
    ("ROUND", 1): _to_places("round"),
    ("ROUND", 2): _to_places("round"),
    ("TRUNC", 2): _to_places("trunc"),
    ("LOG", 2): "ln({1}) / ln({0})",
    ("GEO_DISTANCE", 4): _geo_distance,
    ("GEO_DISTANCE", 5): _geo_distance,
    ("ARRAY_CONTAINS", 2): "coalesce(list_contains({0}, {1}), false)",
    ("ARRAY_JOIN", 1): _JOINED + "',')",
    ("ARRAY_JOIN", 2): lambda array, separator: (
        None if string_literal(separator) is None else f"{_JOINED.format(array.sql)}{separator.sql})"
    ),
    ("SLICE", 3): "list_slice({all})",
    ("UCASE", 1): "upper({0})",
    ("INITCAP", 1): (
        r"array_to_string(list_transform(regexp_extract_all({0}, '\s+|\S+'),"
        " lambda _w: upper(left(_w, 1)) || lower(substring(_w, 2))), '')"
    ),
    ("REPLACE", 3): "replace({all})",
    ("INSTR", 2): "coalesce(instr({all}), 0)",
    ("SPLIT", 2): lambda text, separator: (
        None
        if text.type != "VARCHAR" or string_literal(separator)
        else filled("CASE WHEN {1} IS NOT NULL THEN string_split({0}, {1}) END", text.sql, separator.sql)
    ),
    ("REGEXP_EXTRACT_ALL", 3): lambda pattern, text, group: (
        f"regexp_extract_all({text.sql}, {pattern.sql}, {group.sql})" if string_literal(pattern) is None else None
    ),
    ("REGEXP_SPLIT_TO_ARRAY", 2): "CASE WHEN {1} IS NOT NULL THEN string_split_regex({0}, {1}) END",
    ("MASK", 5): lambda text, *masks: _masked(text.sql, masks),
    **{(name, 6): partly_masked(name, _masked) for name in PARTIAL_MASKS},
    ("TO_BYTES", 2): _recoded(hex="unhex", base64="from_base64"),
    ("FROM_BYTES", 2): _recoded(utf8="decode"),
    ("EXTRACTJSONFIELD", 2): _json_field,
    ("IS_JSON_STRING", 1): "coalesce(json_valid({0}), false)",
    ("JSON_ARRAY_LENGTH", 1): "CASE WHEN json_type({0}) = 'ARRAY' THEN json_array_length({0}) END",
    ("JSON_KEYS", 1): "CASE WHEN json_type({0}) = 'OBJECT' THEN json_keys({0}) END",
    ("TO_JSON_STRING", 1): _json_text,
    **{(f"URL_EXTRACT_{part}", 1): _url_part(part) for part in URL_GROUPS},
    ("URL_EXTRACT_PARAMETER", 2): (
        "list_transform(list_filter(string_split(regexp_extract({0}, '^[^?#]*[?]([^#]*)', 1), '&'),"
        " lambda _p: starts_with(_p, {1} || '=')), lambda _p: url_decode(substring(_p, length({1}) + 2)))[1]"
    ),
    ("URL_ENCODE_PARAM", 1): "replace(url_encode({0}), '%20', '+')",
    ("URL_DECODE_PARAM", 1): "url_decode(replace({0}, '+', ' '))",
    **{("FORMAT_TIMESTAMP", count): _with_zone_name("{}") for count in (2, 3)},
    **{("TIMESTAMPTOSTRING", count): _with_zone_name("epoch_ms({})") for count in (2, 3)},
    ("DATEADD", 3): _shifted_date("+"),
    ("DATESUB", 3): _shifted_date("-"),
    ("CONVERT_TZ", 3): _convert_zone,
}
"""By name and number of arguments."""
