"""Names, literals, types and times in Flink SQL."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from logctl.common.errors import UsageError
from logctl.services.sql.model.ksql import type_rules

_SIMPLE_TYPES: Final = {
    "BOOLEAN": "BOOLEAN",
    "INTEGER": "INT",
    "BIGINT": "BIGINT",
    "DOUBLE": "DOUBLE",
    "VARCHAR": "STRING",
    "BLOB": "BYTES",
    "DATE": "DATE",
    "TIMESTAMP": "TIMESTAMP(3)",
}
_OFFSET: Final = r":[\d.]+ ?([-+])(\d\d):?(\d\d)? *$"
_ZONE: Final = r"(?<=:\d\d|\.\d{1,9})(Z| ?[-+]\d\d(:?\d\d)?)$"


def unsupported(what: str, hint: str = "leave out --engine flink") -> UsageError:
    return UsageError(f"{what} is not supported with Flink", hint)


def flink_name(name: str) -> str:
    return "`" + name.replace("`", "``") + "`"


def flink_text(text: str) -> str:
    """Control characters are escaped: Flink's parser does not keep all of them."""
    if text.isprintable():
        return option_text(text)
    escaped = (f"\\{ord(char):04x}" if char == "\\" or char < " " else char for char in text)
    return "U&" + option_text("".join(escaped))


def option_text(text: str) -> str:
    return "'" + text.replace("'", "''") + "'"


def options_clause(options: Mapping[str, str]) -> str:
    return "WITH (\n  " + ",\n  ".join(f"{option_text(n)} = {option_text(v)}" for n, v in options.items()) + "\n)"


def flink_type(type_: str) -> str:
    """For a type as DuckDB writes it. Raises UsageError."""
    family = type_rules.family(type_)
    if not type_rules.is_nested(type_):
        if family != "DECIMAL" and type_ not in _SIMPLE_TYPES:
            raise unsupported(f"the type {type_}")
        return _SIMPLE_TYPES.get(type_, type_)
    if times := [inner for inner in type_rules.inner_types(type_) if inner in type_rules.TIME_TYPES]:
        raise unsupported(f"the type {times[0]} inside the type {family}")
    if family == "STRUCT":
        fields = type_rules.struct_fields(type_).items()
        return f"ROW<{', '.join(f'{flink_name(name)} {flink_type(part)}' for name, part in fields)}>"
    element = flink_type(type_rules.element_type(type_))
    return f"ARRAY<{element}>" if family == "ARRAY" else f"MAP<STRING, {element}>"


def cast(sql: str, type_: str) -> str:
    return f"CAST({sql} AS {flink_type(type_)})"


def interval(duration_ms: int) -> str:
    """Raises UsageError."""
    seconds, ms = divmod(duration_ms, 1000)
    days = seconds // 86_400
    if days > 999:
        raise unsupported("a duration of 1,000 days or more")
    clock = f"{seconds // 3600 % 24:02}:{seconds // 60 % 60:02}:{seconds % 60:02}.{ms:03}"
    return f"INTERVAL '{days} {clock}' DAY(3) TO SECOND(3)"


def epoch_ms(timestamp: str) -> str:
    """Of a TIMESTAMP. Flink has no cast to a number, and its EPOCH has whole seconds."""
    return f"(EXTRACT(EPOCH FROM {timestamp}) * 1000 + MOD(EXTRACT(MILLISECOND FROM {timestamp}), 1000))"


def timestamp_of(ms: str) -> str:
    """Sessions run in UTC."""
    return f"CAST(TO_TIMESTAMP_LTZ({ms}, 3) AS TIMESTAMP(3))"


def parsed_time(text: str, type_: str) -> str:
    """Return a TIMESTAMP or DATE in UTC for ISO 8601 text with an optional offset; NULL for other text. Flink's own
    cast takes no offset."""
    local = f"REGEXP_REPLACE(REPLACE(TRIM({text}), 'T', ' '), '{_ZONE}', '')"
    hours, minutes = (
        f"COALESCE(TRY_CAST(REGEXP_EXTRACT({text}, '{_OFFSET}', {group}) AS BIGINT), 0)" for group in (2, 3)
    )
    sign = f"CASE WHEN REGEXP_EXTRACT({text}, '{_OFFSET}', 1) = '-' THEN -1 ELSE 1 END"
    whole = f"REGEXP_REPLACE({local}, '(?<= \\d\\d:\\d\\d)$', ':00')"
    ms = f"{epoch_ms(f'TRY_CAST({whole} AS TIMESTAMP(3))')} - {sign} * ({hours} * 60 + {minutes}) * 60000"
    return cast(f"FLOOR({timestamp_of(ms)} TO DAY)", type_) if type_ == "DATE" else timestamp_of(ms)


def stored_type(type_: str) -> str:
    """The type of a column's JSON field: a TIMESTAMP is stored as milliseconds and a DATE as days since 1970."""
    return {"TIMESTAMP": "BIGINT", "DATE": "INTEGER"}.get(type_, type_)


def from_stored(sql: str, type_: str) -> str:
    if type_ == "DATE":
        return f"CAST({timestamp_of(f'CAST({sql} AS BIGINT) * 86400000')} AS DATE)"
    return timestamp_of(sql) if type_ == "TIMESTAMP" else sql


def to_stored(sql: str, type_: str) -> str:
    if type_ == "DATE":
        return f"CAST(EXTRACT(EPOCH FROM CAST({sql} AS TIMESTAMP(3))) / 86400 AS INT)"
    return epoch_ms(sql) if type_ == "TIMESTAMP" else sql
