"""Spells the JSON of keys as Java's Jackson does, because the bytes of a key select its partition. Pure."""

from __future__ import annotations

import json
import re
from decimal import Decimal
from typing import Any, Final

from logctl.common.files import exact_json
from logctl.services.sql.model.formats.column_types import ColumnType

_PLAIN_SCALE_MAX: Final = 6
"""Java writes no exponent for a decimal with at most this scale."""
_ESCAPE_OR_WIDE: Final = re.compile(rb"\\u[0-9a-f]{4}|\\.|[\xf0-\xf4][\x80-\xbf]{3}")


def has_exponents(column_type: ColumnType) -> bool:
    """Return whether `with_java_numbers` can change a document of this type."""
    return any(inner.kind == "DOUBLE" or inner.scale > _PLAIN_SCALE_MAX for inner in column_type.walk())


def with_java_numbers(document: str, column_type: ColumnType) -> str:
    """`document`: with the fields of each STRUCT in their order."""
    return exact_json.compact(_java_numbers(exact_json.loads(document), column_type))


def with_java_escapes(text: bytes) -> bytes:
    """Return JSON text with escapes in upper case, and with each character beyond U+FFFF as two escapes."""
    return _ESCAPE_OR_WIDE.sub(_java_escape, text)


def _java_escape(match: re.Match[bytes]) -> bytes:
    escapes = match[0] if match[0].startswith(b"\\") else json.dumps(match[0].decode())[1:-1].encode()
    return escapes.upper().replace(b"U", b"u") if escapes.startswith(b"\\u") else escapes


def _java_numbers(value: Any, column_type: ColumnType) -> Any:
    if isinstance(value, dict) and column_type.kind == "STRUCT":
        return {name: _java_numbers(value[name], member) for name, member in column_type.fields()}
    if isinstance(value, list):
        return [_java_numbers(item, column_type.members[0]) for item in value]
    if not isinstance(value, exact_json.Number) or column_type.kind not in ("DOUBLE", "DECIMAL"):
        return value
    number = Decimal(value.encoded_json)
    if column_type.kind == "DECIMAL":
        return exact_json.Number(str(number))
    if not number:
        return exact_json.Number("0.0")  # -0.0 is the same key
    if -3 <= number.adjusted() < 7:
        return value
    digits = "".join(map(str, number.as_tuple().digits)).rstrip("0")
    return exact_json.Number(f"{'-' * (number < 0)}{digits[0]}.{digits[1:] or 0}E{number.adjusted()}")
