"""The properties of the WITH clause that say how a format holds the key or the value."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Final, cast, get_args

from logctl.common.advice import Command
from logctl.services.sql.model.continuous.plan import DataFormat, FormatOptions, NullableForm
from logctl.services.sql.model.ksql.refusals import refusal
from logctl.services.sql.model.ksql.statements import TextPosition

_SUFFIXES: Final = ("DELIMITER", "SCHEMA_FULL_NAME", "SCHEMA_ID", "PROTOBUF_NULLABLE_REPRESENTATION")
FORMAT_PROPERTIES: Final = (
    *(f"{part}_{suffix}" for suffix in _SUFFIXES for part in ("KEY", "VALUE")),
    *("VALUE_AVRO_SCHEMA_FULL_NAME", "WRAP_SINGLE_VALUE"),
)
_NAMED_DELIMITERS: Final = {"TAB": "\t", "SPACE": " "}
_FULL_NAME: Final = re.compile(r"[A-Za-z_]\w*(\.[A-Za-z_]\w*)*", re.ASCII)
_AVRO_PRIMITIVES: Final = ("null", "boolean", "int", "long", "float", "double", "bytes", "string")
_Given = Mapping[str, tuple[str, TextPosition]]
"""By property: the text of its value, and where that is."""


def format_options(given: _Given, part: str) -> FormatOptions:
    """`part`: KEY or VALUE. Raises UsageError."""
    is_wrapped = _choice(given, "WRAP_SINGLE_VALUE", ("TRUE", "FALSE")) if part == "VALUE" else None
    nullable = _choice(given, f"{part}_PROTOBUF_NULLABLE_REPRESENTATION", get_args(NullableForm))
    return FormatOptions(
        None if is_wrapped is None else is_wrapped == "TRUE",
        _delimiter(given, f"{part}_DELIMITER"),
        _schema_name(given, part),
        _schema_id(given, f"{part}_SCHEMA_ID"),
        cast(NullableForm | None, nullable),
    )


def inherited_options(
    own: FormatOptions, data_format: DataFormat, source: tuple[DataFormat, FormatOptions]
) -> FormatOptions:
    """Return the options of a query's result. In its source's format it keeps the delimiter, the name of a Protobuf
    message, and the form of nulls that no schema records."""
    source_format, options = source
    if data_format != source_format:
        return own
    keeps_name = data_format == "PROTOBUF" and own.schema_id is None
    return own._replace(
        delimiter=own.delimiter or options.delimiter,
        schema_name=own.schema_name or (options.schema_name if keeps_name else None),
        nullable=own.nullable or (options.nullable if data_format == "PROTOBUF_NOSR" else None),
    )


def _choice(given: _Given, name: str, choices: tuple[str, ...]) -> str | None:
    if name not in given:
        return None
    text, position = given[name]
    if text.upper() not in choices:
        raise refusal(position, f"The property {name} must be {' or '.join(choices)}, not {text!r}.")
    return text.upper()


def _delimiter(given: _Given, name: str) -> str | None:
    if name not in given:
        return None
    text, position = given[name]
    delimiter = _NAMED_DELIMITERS.get(text.upper(), text)
    if len(delimiter) != 1 or delimiter in '"\r\n\0':
        hint = "Give one character other than a double quote or a line break, or 'TAB' or 'SPACE'."
        raise refusal(position, f"{name} {text!r} is not a delimiter.", hint)
    return delimiter


def _schema_name(given: _Given, part: str) -> str | None:
    names = [name for name in (f"{part}_SCHEMA_FULL_NAME", f"{part}_AVRO_SCHEMA_FULL_NAME") if name in given]
    if not names:
        return None
    text, position = given[names[-1]]
    if len(names) > 1:
        raise refusal(position, f"{names[1]} is an older name of {names[0]}: give only {names[0]}.")
    if not _FULL_NAME.fullmatch(name := text.strip()) or name.rpartition(".")[2] in _AVRO_PRIMITIVES:
        raise refusal(position, f"{names[0]} {text!r} is not a schema's name.", "Write it like 'com.example.Order'.")
    return name


def _schema_id(given: _Given, name: str) -> int | None:
    if name not in given:
        return None
    text, position = given[name]
    if not re.fullmatch("[0-9]{1,10}", text) or int(text) >= 2**31:
        hint = f"{Command('schema list')} shows the ids."
        raise refusal(position, f"{name} {text!r} is not the id of a schema.", hint)
    return int(text)
