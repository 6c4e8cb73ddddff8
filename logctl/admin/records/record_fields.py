"""The name of a part of a record, as search expressions and masking rules write it. Pure.

key    value    header:NAME    $.path (of the value)    value:$.path    key:$.path
"""

from __future__ import annotations

from typing import Final, NamedTuple

from logctl.admin.records.json_path import JsonPath, parse_path
from logctl.common.errors import UsageError

KEY: Final = "key"
VALUE: Final = "value"
HEADER: Final = "header"


class RecordField(NamedTuple):
    """`part`: KEY, VALUE or HEADER. `header`: its name. `path`: a place in the JSON of a key or value; None for all of
    it."""

    part: str
    header: str = ""
    path: JsonPath | None = None


def parse_field(text: str) -> RecordField:
    """Raises UsageError."""
    if text.startswith("$"):
        return RecordField(VALUE, path=parse_path(text))
    part, colon, rest = text.partition(":")
    if part in (KEY, VALUE):
        return RecordField(part, path=parse_path(rest) if colon else None)
    if part == HEADER and rest:
        return RecordField(HEADER, rest)
    raise UsageError(
        f"{text!r} is not a record field: expected a Kafka record's key, value or header",
        "write a record field as key, value, header:NAME or value:$.path",
    )
