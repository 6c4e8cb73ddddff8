"""The codec of a JSON Schema. The payload is JSON text; encoding validates it, and keeps the digits of its numbers.

A schema's patterns and combinations can take exponential time, so a validation has a limit of CPU time. Only a signal
interrupts a regular expression, and only in the main thread: other threads validate in a process of their own.
Windows has no such signal, and so no limit.
"""

from __future__ import annotations

import json
import math
import subprocess
import sys
import threading
from collections.abc import ValuesView
from contextlib import AbstractContextManager
from decimal import Decimal
from fractions import Fraction
from typing import Any, Final

from logctl.common.files import exact_json
from logctl.common.system.signals import signal_timer
from logctl.schemas.codecs.codec import DataMisfit, DecodedData, shortened
from logctl.schemas.formats import JSON, Schema, parse
from logctl.schemas.schema import all_references

CPU_LIMIT_S: Final = 5.0
_CPU_S_PER_BYTE: Final = 20 / (1 << 20)
_NESTING_MAX: Final = 200
_NUMBER_CHARACTERS_MAX: Final = 1000


class JsonCodec:
    def __init__(self, schema: Schema) -> None:
        self._schema = schema

    def decode(self, payload: bytes) -> DecodedData:
        """The document is not validated, as by Confluent's deserializer for Java."""
        try:
            document = exact_json.loads(payload.decode())
        except ValueError as error:
            raise ValueError(f"the record data is not JSON: {error}") from None
        _check_nesting(document)
        return DecodedData(document)

    def readable(self, payload: bytes) -> Any:
        return json.loads(payload.decode())

    def encode(self, document: Any, message: str = "") -> bytes:
        _check_nesting(document)
        data = exact_json.compact(document).encode("utf-8", "backslashreplace")
        if threading.current_thread() is threading.main_thread():
            _validate(self._schema, data)
        else:
            _validate_in_process(self._schema, data)
        return data


def _check_nesting(document: Any) -> None:
    level = [document]
    for _ in range(_NESTING_MAX + 1):
        containers = (value.values() if isinstance(value, dict) else value for value in level)
        level = [inner for values in containers if isinstance(values, list | ValuesView) for inner in values]
        if not level:
            return
    raise ValueError(f"the record's JSON is nested more than {_NESTING_MAX} levels deep")


class _ExactInteger(int):
    """The validator checks `multipleOf` by a division, and as floats 19.99 is no multiple of 0.01."""

    def __truediv__(self, divisor: Any) -> Any:
        return Fraction(int(self)) / Fraction(repr(divisor))


class _ExactFloat(float):
    """As `_ExactInteger`, by the digits of the document."""

    __slots__ = ("_text",)

    def __init__(self, text: str) -> None:
        is_zero = not text.lower().partition("e")[0].strip("-0.")
        if len(text) > _NUMBER_CHARACTERS_MAX or not math.isfinite(self) or bool(self) == is_zero:
            raise ValueError(f"the number {shortened(text)} is too large, too small or too long to validate")
        self._text = "0" if is_zero else text

    def __truediv__(self, divisor: Any) -> Any:
        return Fraction(Decimal(self._text)) / Fraction(repr(divisor))

    def __mod__(self, divisor: Any) -> Any:
        return self / divisor % 1

    def is_integer(self) -> bool:
        return not self % 1


def _validate(schema: Any, data: bytes) -> None:
    from jsonschema.exceptions import best_match

    document = json.loads(data, parse_float=_ExactFloat, parse_int=_ExactInteger)
    with _cpu_limit(CPU_LIMIT_S + _CPU_S_PER_BYTE * len(data)):
        try:
            first = next(schema.validator.iter_errors(document), None)
        except ValueError, RecursionError:
            raise
        except Exception as error:  # an unresolved reference or an invalid pattern: no common class
            raise ValueError(f"the JSON schema cannot be applied: {shortened(str(error), 200)}") from None
        if first is not None:
            found = best_match([first])
            reason = found.message if len(found.message) <= 200 else f"{found.message[:60]}...{found.message[-140:]}"
            raise DataMisfit(reason).within(*found.absolute_path)


def _cpu_limit(limit_s: float) -> AbstractContextManager[None]:
    def expire() -> None:
        raise ValueError(f"the JSON Schema validation was stopped after {limit_s:.0f} s of CPU time")

    return signal_timer(expire, limit_s, 0.1, cpu_time=True)


def _validate_in_process(schema: Schema, data: bytes) -> None:
    """The request lists each schema behind its references, which it names by their position in the list."""
    named = [*all_references(schema.references), ("", schema)]
    positions = {(name, found.text): position for position, (name, found) in enumerate(named)}
    schemas = [
        (found.text, [(name, positions[name, inner.text]) for name, inner in found.references]) for _, found in named
    ]
    request = json.dumps([schemas, data.decode()]).encode()
    done = subprocess.run([sys.executable, "-P", "-m", __name__], input=request, capture_output=True, check=False)
    if done.returncode:
        crash = f"the JSON Schema validation process ended with exit code {done.returncode}"
        raise ValueError(json.loads(done.stdout or "null") or crash)


def _main() -> None:
    schemas, text = json.load(sys.stdin)
    parsed: list[Schema] = []
    for source, references in schemas:
        parsed.append(parse(JSON, source, [(name, parsed[position]) for name, position in references], existing=True))
    try:
        _validate(parsed[-1], text.encode())
    except (ValueError, RecursionError) as error:
        json.dump(str(error), sys.stdout)
        sys.exit(1)


if __name__ == "__main__":
    _main()
