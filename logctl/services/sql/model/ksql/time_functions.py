"""KSQL's functions for dates and times. Patterns are Java's. Without a time zone, times are UTC."""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Final

from logctl.common.errors import UsageError
from logctl.services.sql.model.continuous.plan import SqlExpression
from logctl.services.sql.model.database import quote_text
from logctl.services.sql.model.formats.time_patterns import strptime_pattern
from logctl.services.sql.model.ksql.casts import refusal_at, string_literal
from logctl.services.sql.model.ksql.signatures import FunctionForm as Form
from logctl.services.sql.model.ksql.signatures import duckdb_refusal
from logctl.services.sql.model.ksql.tokens import UNIT_MS

_FIXED_ZONE: Final = re.compile(r"(?:UTC|GMT|Z)|(?:UTC|GMT)?([+-])(0?[0-9]|1[0-8])(?::?([0-5][0-9]))?")
_QUOTED_OR_ZONE: Final = re.compile(r"'[^']*'|(X+|Z+|z+)")
_ZONE_QUERY: Final = "SELECT CASE WHEN count(*) = 0 THEN error('unknown') END FROM pg_timezone_names() WHERE name = ?"
_FROM_DAYS: Final = "(DATE '1970-01-01' + {})"
_TO_DAYS: Final = "({} - DATE '1970-01-01')"


def _zone(zone: SqlExpression | None) -> int | str:
    """A fixed offset in minutes, or the quoted name of a time zone."""
    if zone is None:
        return 0
    name = string_literal(zone) or ""
    if fixed := _FIXED_ZONE.fullmatch(name):
        return (int(fixed[2] or 0) * 60 + int(fixed[3] or 0)) * (-1 if fixed[1] == "-" else 1)
    if duckdb_refusal(_ZONE_QUERY, name):
        hint = "Write a time zone name such as 'Europe/Berlin' or 'UTC', or an offset such as '+02:00'."
        raise refusal_at(zone, f"The time zone {name[:60]!r} is unknown.", hint)
    return quote_text(name)


def _to_local(utc: str, zone: int | str) -> str:
    if isinstance(zone, str):
        return f"timezone({zone}, timezone('UTC', {utc}))"
    return f"({utc} + to_minutes({zone}))" if zone else utc


def _to_utc(local: str, zone: int | str) -> str:
    return f"timezone('UTC', timezone({zone}, {local}))" if isinstance(zone, str) else _to_local(local, -zone)


def _pattern(java_pattern: str, argument: SqlExpression) -> str:
    try:
        return strptime_pattern(java_pattern)
    except UsageError as error:
        raise refusal_at(argument, f"{error.message[0].upper()}{error.message[1:]}.", error.hint) from None


def _format(utc: str, pattern: SqlExpression, zone_name: SqlExpression | None = None) -> str:
    zone, text = _zone(zone_name), string_literal(pattern) or ""
    if not text:
        raise refusal_at(pattern, "The date and time format pattern is empty.")
    zone_letters = [found for found in _QUOTED_OR_ZONE.finditer(text) if found[1]]
    if not zone_letters:
        return f"strftime({_to_local(utc, zone)}, {quote_text(_pattern(text, pattern))})"
    local, parts, start = _to_local("_t", zone), [], 0
    for found in [*zone_letters, None]:
        if before := text[start : found.start() if found else None]:
            parts.append(f"strftime({local}, {quote_text(_pattern(before, pattern))})")
        if found:
            parts.append(_offset_text(found[1], local, zone, pattern))
            start = found.end()
    return f"list_transform([{utc}], lambda _t: CASE WHEN _t IS NOT NULL THEN {' || '.join(parts)} END)[1]"


def _offset_text(letters: str, local: str, zone: int | str, pattern: SqlExpression) -> str:
    """The offset of `local` from `_t`, as the letters X, XX, XXX, Z and z print it."""
    if letters == "z" and zone == 0:
        return "'UTC'"
    if letters not in ("X", "XX", "XXX", "Z"):
        hint = "Write XXX in the time pattern for the offset from UTC, such as +02:00."
        raise refusal_at(pattern, f"The time pattern has the unsupported part {letters}.", hint)
    minutes = f"date_diff('minute', _t, {local})"
    sign = f"CASE WHEN {minutes} < 0 THEN '-' ELSE '+' END"
    text = f"printf('%s%02d{':' * (letters == 'XXX')}%02d', {sign}, abs({minutes}) // 60, abs({minutes}) % 60)"
    text = f"regexp_replace({text}, '00$', '')" if letters == "X" else text
    return text if letters == "Z" else f"CASE WHEN {minutes} = 0 THEN 'Z' ELSE {text} END"


def _parse(text: SqlExpression, pattern: SqlExpression, zone_name: SqlExpression | None = None) -> str:
    """A TIMESTAMP in UTC. An offset in the text wins over the time zone."""
    zone, converted = _zone(zone_name), _pattern(string_literal(pattern) or "", pattern)
    if not converted:
        raise refusal_at(pattern, "The date and time format pattern is empty.")
    if "%z" in converted.replace("%%", ""):
        patterns = f"[{quote_text(converted)}, {quote_text(converted.replace('%z', 'Z'))}]"
        return f"epoch_ms(epoch_ms({_in_1970(text.sql, converted, patterns)}))"
    return f"epoch_ms(epoch_ms({_to_utc(_in_1970(text.sql, converted, quote_text(converted)), zone)}))"


def _in_1970(text: str, converted: str, patterns: str) -> str:
    """Without a year in the pattern, DuckDB assumes 1900 and KSQL 1970."""
    has_year = re.search("%[Yy]", converted.replace("%%", ""))
    return f"strptime({text}, {patterns})" if has_year else f"(strptime({text}, {patterns}) + to_years(70))"


def _formatting(kind: str, to_timestamp: str, *, takes_zone: bool = False) -> list[Form]:
    def sql(value: SqlExpression, *rest: SqlExpression) -> str:
        return _format(to_timestamp.format(value.sql), *rest)

    return [Form(f"{kind} LITERAL{zone}", "VARCHAR", sql) for zone in ("", " LITERAL")[: 1 + takes_zone]]


def _parsing(result: str, from_timestamp: str = "{}", *, takes_zone: bool = False) -> list[Form]:
    def sql(*arguments: SqlExpression) -> str:
        return from_timestamp.format(_parse(*arguments))

    return [Form(f"STRING LITERAL{zone}", result, sql) for zone in ("", " LITERAL")[: 1 + takes_zone]]


def _shifting(type_: str, operator: str) -> Callable[[SqlExpression, SqlExpression, SqlExpression], str]:
    def sql(unit: SqlExpression, count: SqlExpression, value: SqlExpression) -> str:
        if type_ == "DATE":
            return f"{value.sql} {operator} CAST({count.sql} * {UNIT_MS[unit.sql]} // {UNIT_MS['DAY']} AS INTEGER)"
        return f"{value.sql} {operator} to_milliseconds({count.sql} * {UNIT_MS[unit.sql]})"

    return sql


def _convert_zone(value: SqlExpression, source: SqlExpression, target: SqlExpression) -> str:
    return _to_local(_to_utc(value.sql, _zone(source)), _zone(target))


TIME_FUNCTIONS: Final[dict[str, list[Form]]] = {
    "FROM_UNIXTIME": [Form("BIGINT", "TIMESTAMP", "epoch_ms({0})")],
    "UNIX_TIMESTAMP": [Form("TIMESTAMP", "BIGINT", "epoch_ms({0})")],
    "FROM_DAYS": [Form("INT", "DATE", _FROM_DAYS)],
    "UNIX_DATE": [Form("DATE", "INTEGER", _TO_DAYS)],
    "TIMESTAMPTOSTRING": _formatting("BIGINT", "epoch_ms({})", takes_zone=True),
    "FORMAT_TIMESTAMP": _formatting("TIMESTAMP", "{}", takes_zone=True),
    "FORMAT_DATE": _formatting("DATE", "CAST({} AS TIMESTAMP)"),
    "FORMAT_TIME": _formatting("TIME", _FROM_DAYS),
    "DATETOSTRING": _formatting("INT", f"CAST({_FROM_DAYS} AS TIMESTAMP)"),
    "STRINGTOTIMESTAMP": _parsing("BIGINT", "epoch_ms({})", takes_zone=True),
    "PARSE_TIMESTAMP": _parsing("TIMESTAMP", takes_zone=True),
    "PARSE_DATE": _parsing("DATE"),
    "PARSE_TIME": _parsing("TIME"),
    "STRINGTODATE": _parsing("INTEGER", _TO_DAYS.format("CAST({} AS DATE)")),
    "CONVERT_TZ": [Form("TIMESTAMP LITERAL LITERAL", "TIMESTAMP", _convert_zone)],
    **{
        type_ + suffix: [Form(f"UNIT BIGINT {type_}", type_, _shifting(type_, operator))]
        for type_ in ("TIMESTAMP", "DATE", "TIME")
        for suffix, operator in (("ADD", "+"), ("SUB", "-"))
    },
}
