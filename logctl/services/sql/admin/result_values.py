"""The values of a result as text and as JSON, the same in every front end. No number loses a digit."""

from __future__ import annotations

import math
import re
from collections.abc import Callable, Sequence
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from typing import Any, Final

from logctl.common.files import exact_json

NULL: Final = "NULL"

_NUMBER_TYPE: Final = re.compile(r"U?(TINY|SMALL|BIG|HUGE)?INT(EGER)?|FLOAT|DOUBLE|BIGNUM|DECIMAL(\([\d, ]+\))?")
_BYTES: Final = {code: f"\\x{code:02X}" for code in range(256) if not 0x20 <= code < 0x7F or chr(code) == "\\"}
_NOT_FINITE: Final = {"nan": "NaN", "inf": "Infinity", "-inf": "-Infinity"}


def is_number_type(column_type: str) -> bool:
    return _NUMBER_TYPE.fullmatch(column_type) is not None


def unique_names(names: Sequence[str]) -> list[str]:
    """A join can give two columns the same name. The second `id` becomes `id_1`."""
    taken = set(names)
    repeats: dict[str, int] = {}
    unique = []
    for name in names:
        chosen = name
        while name in repeats and chosen in taken:
            repeats[name] += 1
            chosen = f"{name}_{repeats[name]}"
        repeats.setdefault(name, 0)
        taken.add(chosen)
        unique.append(chosen)
    return unique


def value_text(value: Any) -> str:
    """Lists, structs and maps as JSON, times as ISO 8601, and bytes in the notation of DuckDB's BLOB literals."""
    if isinstance(value, str):
        return value
    if value is None:
        return NULL
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, int):
        return str(value)
    if isinstance(value, float):
        return _NOT_FINITE.get(text := repr(value), text)
    if isinstance(value, Decimal):
        return format(value, "f")
    if isinstance(value, list | tuple | dict):
        return exact_json.spaced(document_value(value))
    if isinstance(value, bytes | bytearray):
        return value.decode("latin-1").translate(_BYTES)
    return _time_text(value) if isinstance(value, date | time | timedelta) else str(value)


def _time_text(value: date | time | timedelta) -> str:
    if isinstance(value, timedelta):
        length = abs(value)
        seconds = f"{length.seconds}.{length.microseconds:06}".rstrip("0").rstrip(".")
        return f"{'-' if value < timedelta() else ''}P{f'{length.days}D' if length.days else ''}T{seconds}S"
    if not isinstance(value, datetime | time):
        return value.isoformat()
    precision = "milliseconds" if value.microsecond and not value.microsecond % 1000 else "auto"
    return value.isoformat(timespec=precision).replace("+00:00", "Z")


def document_value(value: Any, number: Callable[[str], Any] = exact_json.Number) -> Any:
    """The value in JSON's types. `number` makes a decimal number from its digits; NaN and infinity become text."""
    if value is None or isinstance(value, str | int) or (isinstance(value, float) and math.isfinite(value)):
        return value
    if isinstance(value, Decimal):
        return number(value_text(value))
    if isinstance(value, exact_json.Number):
        return number(value.encoded_json)
    if isinstance(value, list | tuple):
        return [document_value(item, number) for item in value]
    if isinstance(value, dict):
        return {value_text(key): document_value(item, number) for key, item in value.items()}
    return value_text(value)


def row_document(
    names: Sequence[str], types: Sequence[str], row: Sequence[Any], number: Callable[[str], Any] = exact_json.Number
) -> dict[str, Any]:
    """A row by the names of its columns. The text of a JSON column is embedded."""
    return {
        name: document_value(parsed_json(value) if column_type == "JSON" else value, number)
        for name, column_type, value in zip(names, types, row, strict=True)
    }


def parsed_json(value: Any) -> Any:
    """DuckDB accepts NaN and repeated names in JSON. Such a document stays text."""
    try:
        return exact_json.loads(value) if isinstance(value, str) else value
    except ValueError, RecursionError:
        return value


def json_text(document: Any) -> str:
    """The result of `document_value` or `row_document` on one line."""
    return exact_json.spaced(document)
