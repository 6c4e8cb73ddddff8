"""KSQL's functions for dates and times. Patterns are Java's. Without a time zone, times are UTC."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Final

from logctl.common.errors import UsageError
from logctl.services.sql.model.continuous.plan import SqlExpression
from logctl.services.sql.model.expression_text import filled
from logctl.services.sql.model.formats.time_patterns import (
    TimeKind,
    TimePattern,
    TimeZone,
    local_time,
    loosely_parsed_time,
    parsed_time,
    printed_time,
)
from logctl.services.sql.model.ksql.casts import refusal_at, string_literal
from logctl.services.sql.model.ksql.rules import FormerRule, QueryRules
from logctl.services.sql.model.ksql.signatures import FunctionForm as Form
from logctl.services.sql.model.ksql.signatures import duckdb_refusal
from logctl.services.sql.model.ksql.tokens import UNIT_MS

_FIXED_ZONE: Final = re.compile(r"(?:UTC|GMT|Z)|(?:UTC|GMT)?([+-])(0?[0-9]|1[0-8])(?::?([0-5][0-9]))?")
_ZONE_QUERY: Final = "SELECT CASE WHEN count(*) = 0 THEN error('unknown') END FROM pg_timezone_names() WHERE name = ?"
_FROM_DAYS: Final = "(DATE '1970-01-01' + {0})"
_TO_DAYS: Final = "(CAST({0} AS DATE) - DATE '1970-01-01')"
_WHOLE_DAY: Final = (
    "CAST(CASE WHEN epoch_ms({0}) % 86400000 <> 0 THEN 'a time of day' ELSE CAST({0} AS VARCHAR) END AS DATE)"
)


def time_zone(zone: SqlExpression | None) -> TimeZone:
    if zone is None:
        return 0
    name = string_literal(zone) or ""
    if fixed := _FIXED_ZONE.fullmatch(name):
        return (int(fixed[2] or 0) * 60 + int(fixed[3] or 0)) * (-1 if fixed[1] == "-" else 1)
    if duckdb_refusal(_ZONE_QUERY, name):
        hint = "Write a time zone name such as 'Europe/Berlin' or 'UTC', or an offset such as '+02:00'."
        raise refusal_at(zone, f"The time zone {name[:60]!r} is unknown.", hint)
    return name


@contextmanager
def _located(argument: SqlExpression) -> Iterator[TimePattern]:
    """Give the argument as a pattern, and add its position to the errors about that pattern."""
    try:
        yield TimePattern(argument.sql, string_literal(argument))
    except UsageError as error:
        raise refusal_at(argument, f"{error.message[0].upper()}{error.message[1:]}.", error.hint) from None


def _formatting(parameter: str, kind: TimeKind, to_timestamp: str, default_zone: str = "UTC") -> list[Form]:
    def sql(value: SqlExpression, pattern: SqlExpression, zone_name: SqlExpression | None = None) -> str:
        zone = time_zone(zone_name)
        name = default_zone if zone_name is None else string_literal(zone_name) or ""
        with _located(pattern) as parts:
            return printed_time(to_timestamp.format(value.sql), parts, zone, kind, name if name.isalpha() else "Z")

    return [Form(f"{parameter} STRING{zone}", "VARCHAR", sql) for zone in _zone_parameters(kind)]


def _parsing(result: str, kind: TimeKind, from_timestamp: str = "{0}") -> list[Form]:
    def sql(
        rules: QueryRules, text: SqlExpression, pattern: SqlExpression, zone_name: SqlExpression | None = None
    ) -> str:
        zone = time_zone(zone_name)
        with _located(pattern) as parts:
            strict = filled(from_timestamp, parsed_time(text.sql, parts, zone, kind))
        loose = loosely_parsed_time(text.sql, parts, zone)
        if loose is None or not rules.keeps(FormerRule.LENIENT_TIMES):
            return strict
        loose = loose if result == "DATE" else filled(from_timestamp, loose)  # the cast drops a time of day
        if not re.search("(?<!y)yy(?!y)", parts.text or ""):
            return loose
        with_javas_century = "CASE WHEN {0} IS NOT NULL THEN coalesce(try({1}), {0}) END"
        return filled(with_javas_century, f"CAST({loose} AS {result})", f"CAST({strict} AS {result})")

    return [Form(f"STRING STRING{zone}", result, sql, takes_rules=True) for zone in _zone_parameters(kind)]


def _zone_parameters(kind: TimeKind) -> tuple[str, ...]:
    return ("", " LITERAL") if kind == "TIMESTAMP" else ("",)


def _shifting(type_: str, operator: str) -> Callable[[SqlExpression, SqlExpression, SqlExpression], str]:
    def sql(unit: SqlExpression, count: SqlExpression, value: SqlExpression) -> str:
        shift_ms = f"{count.sql} * {UNIT_MS[unit.sql]}"
        if type_ == "DATE":
            return _FROM_DAYS.format(f"CAST((epoch_ms({value.sql}) {operator} {shift_ms}) // {UNIT_MS['DAY']} AS INT)")
        return f"{value.sql} {operator} to_milliseconds({shift_ms})"

    return sql


def _convert_zone(value: SqlExpression, source: SqlExpression, target: SqlExpression) -> str:
    """Both offsets are those at the instant that the value is in UTC."""
    source_time, target_time = (f"epoch_ms({local_time('{0}', time_zone(zone))})" for zone in (source, target))
    return filled(f"epoch_ms(epoch_ms({{0}}) + {target_time} - {source_time})", value.sql)


TIME_FUNCTIONS: Final[dict[str, list[Form]]] = {
    "FROM_UNIXTIME": [Form("BIGINT", "TIMESTAMP", "epoch_ms({0})")],
    "UNIX_TIMESTAMP": [Form("TIMESTAMP", "BIGINT", "epoch_ms({0})"), Form("", "BIGINT", "epoch_ms(now())")],
    "FROM_DAYS": [Form("INT", "DATE", _FROM_DAYS)],
    "UNIX_DATE": [Form("DATE", "INTEGER", _TO_DAYS), Form("", "INTEGER", "epoch_ms(now()) // 86400000")],
    "TIMESTAMPTOSTRING": _formatting("BIGINT", "TIMESTAMP", "epoch_ms({0})"),
    "FORMAT_TIMESTAMP": _formatting("TIMESTAMP", "TIMESTAMP", "{0}", "GMT"),
    "FORMAT_DATE": _formatting("DATE", "DATE", "CAST({0} AS TIMESTAMP)"),
    "FORMAT_TIME": _formatting("TIME", "TIME", _FROM_DAYS),
    "DATETOSTRING": _formatting("INT", "DATE", f"CAST({_FROM_DAYS} AS TIMESTAMP)"),
    "STRINGTOTIMESTAMP": _parsing("BIGINT", "TIMESTAMP", "epoch_ms({0})"),
    "PARSE_TIMESTAMP": _parsing("TIMESTAMP", "TIMESTAMP"),
    "PARSE_DATE": _parsing("DATE", "LENIENT_DATE", _WHOLE_DAY),
    "PARSE_TIME": _parsing("TIME", "TIME"),
    "STRINGTODATE": _parsing("INTEGER", "DATE", _TO_DAYS),
    "CONVERT_TZ": [Form("TIMESTAMP LITERAL LITERAL", "TIMESTAMP", _convert_zone)],
    **{
        type_ + suffix: [Form(f"UNIT BIGINT {type_}", type_, _shifting(type_, operator))]
        for type_ in ("TIMESTAMP", "DATE", "TIME")
        for suffix, operator in (("ADD", "+"), ("SUB", "-"))
    },
}
