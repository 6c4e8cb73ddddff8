"""The JSON of Avro and JSON Schema: read within limits, and written compactly with the digits of numbers kept."""

from __future__ import annotations

import json
import math
import re
from json.encoder import encode_basestring
from typing import Any, NoReturn

from logctl.schemas.schema import MAX_NESTING, InvalidSchema, shortened

_TOKEN = re.compile(r'"(?:[^"\\]++|\\.)*+"?|[\[\]{}]|[-\w.+]++', re.DOTALL)
_MAX_NUMBER_LENGTH = 400


class _Fraction(float):
    """A number with a point or an exponent, and its spelling."""

    spelling: str


class _BadNumber(Exception):
    """The argument is the number's spelling."""


def read_json(text: str) -> Any:
    _check_nesting(text)
    try:
        document = json.loads(text, parse_float=_fraction, parse_int=_integer, parse_constant=_refuse)
        if "\\ud" in text or "\\uD" in text:
            write_json(document).encode()
    except json.JSONDecodeError as error:
        raise InvalidSchema(f"line {error.lineno}, column {error.colno}: the schema is not JSON: {error.msg}") from None
    except _BadNumber as error:
        number = error.args[0]
        offset = next((token.start() for token in _TOKEN.finditer(text) if token[0].startswith(number)), 0)
        raise _invalid(text, offset, f"the number {shortened(number)} in the schema is out of range") from None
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


def _check_nesting(text: str) -> None:
    if text.count("{") + text.count("[") <= MAX_NESTING:
        return
    depth = 0
    for token in _TOKEN.finditer(text):
        depth += (token[0] in "{[") - (token[0] in "}]")
        if depth > MAX_NESTING:
            raise _invalid(text, token.start(), f"the schema is nested deeper than {MAX_NESTING} levels")


def _fraction(spelling: str) -> float:
    number = _Fraction(spelling)
    if len(spelling) > _MAX_NUMBER_LENGTH or not math.isfinite(number):
        _refuse(spelling)
    number.spelling = spelling
    return number


def _integer(spelling: str) -> int:
    if len(spelling) > _MAX_NUMBER_LENGTH:
        _refuse(spelling)
    return int(spelling)


def _refuse(spelling: str) -> NoReturn:
    raise _BadNumber(spelling)


def _invalid(text: str, offset: int, problem: str) -> InvalidSchema:
    line = text.count("\n", 0, offset) + 1
    return InvalidSchema(f"line {line}: {problem}")
