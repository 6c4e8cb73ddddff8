"""The JSON of Avro and JSON Schema: read within limits, and written compactly with the digits of numbers kept."""

from __future__ import annotations

import json
import math
import re
from json.encoder import encode_basestring
from typing import Any

from logctl.schemas.remarks import SchemaRemarks
from logctl.schemas.schema import MAX_NESTING, InvalidSchema, shortened

_TOKEN = re.compile(r'"(?:[^"\\]++|\\.)*+"?|[\[\]{}]|[-\w.+]++', re.DOTALL)
_STRING_OR_COMMENT = re.compile(r'"(?:[^"\\]++|\\.)*+"?|//[^\r\n]*+|/\*.*?(?:\*/|\Z)', re.DOTALL)
_SPACE = " \t\r\n"
_MAX_NUMBER_LENGTH = 400
_INFINITE = "infinite"
"""The key of a fault."""


class _Fraction(float):
    """A number with a point or an exponent, and its spelling."""

    spelling: str


def without_comments(text: str) -> str:
    """Returns the text with spaces in place of `//` and `/* */` comments, so that lines and columns stay."""

    def blanked(token: re.Match[str]) -> str:
        is_comment = token[0].startswith("//") or (token[0].startswith("/*") and token[0].endswith("*/", 2))
        return re.sub(r"[^\n]", " ", token[0]) if is_comment else token[0]

    return _STRING_OR_COMMENT.sub(blanked, text) if "/" in text else text


def read_json(text: str, remarks: SchemaRemarks, *, ignore_rest: bool = False) -> Any:
    """Returns the JSON value. `ignore_rest`: text after an object is a warning, not an error."""
    check_nesting(text)
    numbers = _NumberReader(text, remarks)
    decoder = json.JSONDecoder(parse_float=numbers.fraction, parse_int=numbers.integer, parse_constant=numbers.fraction)
    try:
        document, end = decoder.raw_decode(text, len(text) - len(text.lstrip(_SPACE)))
        if rest := text[end:].lstrip(_SPACE):
            if not (ignore_rest and isinstance(document, dict)):
                raise json.JSONDecodeError("Extra data", text, len(text) - len(rest))
            problem = f"the schema ends before {quoted(rest.strip())}, and this text is ignored"
            remarks.warn(_invalid(text, len(text) - len(rest), problem).message)
        if "\\ud" in text or "\\uD" in text:
            write_json(document).encode()
    except json.JSONDecodeError as error:
        raise InvalidSchema(f"line {error.lineno}, column {error.colno}: the schema is not JSON: {error.msg}") from None
    except UnicodeEncodeError as error:
        offset = text.lower().find(ascii(error.object[error.start])[1:-1])
        raise _invalid(text, offset, "a JSON string has half of a UTF-16 surrogate pair") from None
    return document


def write_json(value: Any, sort_keys: bool = False) -> str:
    if isinstance(value, str):
        return encode_basestring(value)
    if isinstance(value, dict):
        keys = sorted(value) if sort_keys else value
        return "{" + ",".join([f"{encode_basestring(key)}:{write_json(value[key], sort_keys)}" for key in keys]) + "}"
    if isinstance(value, list):
        return "[" + ",".join([write_json(item, sort_keys) for item in value]) + "]"
    return value.spelling if isinstance(value, _Fraction) else json.dumps(value)


def with_sorted_keys(value: Any) -> Any:
    if isinstance(value, dict):
        return {key: with_sorted_keys(value[key]) for key in sorted(value)}
    return [with_sorted_keys(item) for item in value] if isinstance(value, list) else value


def quoted(value: Any) -> str:
    """A JSON value for a message."""
    return shortened(write_json(value))


def check_nesting(text: str) -> None:
    if text.count("{") + text.count("[") <= MAX_NESTING:
        return
    depth = 0
    for token in _TOKEN.finditer(text):
        depth += (token[0] in "{[") - (token[0] in "}]")
        if depth > MAX_NESTING:
            raise _invalid(text, token.start(), f"the schema is nested deeper than {MAX_NESTING} levels")


class _NumberReader:
    """A number that is not finite is a fault, since Python's registries store `NaN`."""

    def __init__(self, text: str, remarks: SchemaRemarks) -> None:
        self._text = text
        self._remarks = remarks

    def fraction(self, spelling: str) -> float:
        number = _Fraction(self._short(spelling))
        number.spelling = spelling
        if not math.isfinite(number) and _INFINITE not in self._remarks.faults:
            self._remarks.fault(_INFINITE, self._out_of_range(spelling).message)
        return number

    def integer(self, spelling: str) -> int:
        return int(self._short(spelling))

    def _short(self, spelling: str) -> str:
        if len(spelling) > _MAX_NUMBER_LENGTH:
            raise self._out_of_range(spelling)
        return spelling

    def _out_of_range(self, number: str) -> InvalidSchema:
        offset = next((token.start() for token in _TOKEN.finditer(self._text) if token[0].startswith(number)), 0)
        return _invalid(self._text, offset, f"the number {shortened(number)} in the schema is out of range")


def _invalid(text: str, offset: int, problem: str) -> InvalidSchema:
    line = text.count("\n", 0, offset) + 1
    return InvalidSchema(f"line {line}: {problem}")
