"""What the codecs of Avro, JSON Schema and Protobuf share: their interface, their error, and exact conversions of JSON
scalars. A value that a field cannot hold is refused, never rounded or cut. Pure.

Codecs encode documents of `files/exact_json`, whose numbers keep their digits.
"""

from __future__ import annotations

import base64
import json
import math
import struct
from collections.abc import Collection, Mapping
from decimal import Decimal, InvalidOperation
from typing import Any, Final, NamedTuple, Protocol

DEPTH_MAX: Final = 100
NOT_FINITE: Final = {"NaN": math.nan, "Infinity": math.inf, "-Infinity": -math.inf}
_SHOWN_CHARACTERS: Final = 60
_SHOWN_STEPS: Final = 12
_FLOAT: Final = struct.Struct("<f")


class DecodedData(NamedTuple):
    """`message`: the full name of the Protobuf message."""

    document: Any
    message: str = ""


class NamedBranch(dict[str, Any]):
    """The value of an Avro union under the name of its branch."""

    is_named_branch = True


class NumberText(str):
    """A number of the schema that JSON has as a string, so that no digit is lost."""

    __slots__ = ()


class ProtobufDocument(dict[str, Any]):
    """A decoded message. `field_names`: for each JSON name of the schema, the names of the fields that have it."""

    field_names: Mapping[str, Collection[str]]
    descriptor: Any

    def with_fields(self, fields: Mapping[str, Any]) -> ProtobufDocument:
        """Return a document of the same message type."""
        document = ProtobufDocument(fields)
        document.field_names, document.descriptor = self.field_names, self.descriptor
        return document


def without_branch_names(document: Any) -> Any:
    if isinstance(document, NamedBranch):
        return without_branch_names(*document.values())
    if isinstance(document, dict):
        return {name: without_branch_names(value) for name, value in document.items()}
    return list(map(without_branch_names, document)) if isinstance(document, list) else document


class Codec(Protocol):
    """Converts between JSON documents and the bytes behind a schema id. All methods raise ValueError."""

    def decode(self, payload: bytes) -> DecodedData:
        """A document that `encode` turns into equal data."""

    def readable(self, payload: bytes) -> Any:
        """A document for the dashboard, searches and masks, which may not be reversible."""

    def encode(self, document: Any, message: str = "") -> bytes:
        """`message`: the name of a Protobuf message; empty for the schema's first."""


class RegisteredCodec(NamedTuple):
    """The codec of a schema id. `has_rules`: the schema has rules that serializers must run, such as the encryption of
    fields. `schema`: as parsed."""

    id: int
    schema_type: str
    codec: Codec
    has_rules: bool = False
    schema: Any = None

    def encode(self, document: Any, message: str = "") -> bytes:
        """Raises ValueError."""
        try:
            return b"\0" + self.id.to_bytes(4) + self.codec.encode(document, message)
        except RecursionError:
            raise ValueError("the record key or value is nested too deeply") from None


class DataMisfit(ValueError):
    """Data does not fit its schema. `steps`: names and indexes that lead to the field, the innermost first."""

    def __init__(self, reason: str) -> None:
        super().__init__(reason)
        self.reason = reason
        self.steps: list[str | int] = []

    def within(self, *steps: str | int) -> DataMisfit:
        """Put these steps, the outermost first, in front of the path."""
        self.steps += reversed(steps)
        return self

    def __str__(self) -> str:
        path = "".join(map(_step_text, reversed(self.steps[-_SHOWN_STEPS:])))
        more = "..." if len(self.steps) > _SHOWN_STEPS else ""
        return f"field ${path}{more}: {self.reason}" if path else self.reason


def _step_text(step: str | int) -> str:
    if isinstance(step, int):
        return f"[{step}]"
    return f".{shortened(step)}" if step.isidentifier() else f"[{shown(step)}]"


def shortened(text: str, most: int = _SHOWN_CHARACTERS) -> str:
    return text if len(text) <= most else f"{text[: most - 3]}..."


def shown(value: Any) -> str:
    """A JSON value for a message."""
    if isinstance(value, dict | list):
        return "an object" if isinstance(value, dict) else "an array"
    return shortened(getattr(value, "encoded_json", None) or json.dumps(value, ensure_ascii=False))


def expected(what: str, value: Any) -> DataMisfit:
    return DataMisfit(f"expected {what}, found {shown(value)}")


def unknown_name(kind: str, name: str, known: list[str]) -> DataMisfit:
    """`kind`: 'field' or 'symbol'."""
    from logctl.client.names import near_names

    near = near_names(shortened(name), known)
    hint = f"the {kind}s are {shortened(', '.join(known), 200)}"
    if near:
        hint = f"did you mean the {kind} {' or '.join(near)}?"
    return DataMisfit(f"the schema has no {kind} {shown(name)}" + (f"; {hint}" if known else ""))


def is_number(value: Any) -> bool:
    return hasattr(value, "encoded_json") or (isinstance(value, int | float) and not isinstance(value, bool))


def exact_number(value: Any, what: str, *, quoted: bool = False) -> Decimal:
    """`quoted`: a string of digits is a number too."""
    if not is_number(value) and not (quoted and isinstance(value, str)):
        raise expected(what, value)
    text = getattr(value, "encoded_json", None) or str(value)
    try:
        number = Decimal(text)
    except InvalidOperation:
        raise expected(what, value) from None
    if not number.is_finite() or "_" in text or not text.isascii():
        raise expected(what, value)
    return number


def integer(value: Any, bits: int, *, signed: bool = True, quoted: bool = False) -> int:
    number = exact_number(value, "an integer", quoted=quoted)
    low, high = (-(1 << bits - 1), (1 << bits - 1) - 1) if signed else (0, (1 << bits) - 1)
    if not low <= number <= high:
        raise expected(f"an integer from {low} to {high}", value)
    if number != int(number):
        raise expected("an integer", value)
    return int(number)


def floating(value: Any, bits: int, *, quoted: bool = False) -> float:
    """The nearest number of 32 or 64 bits, if it agrees with every digit that was given."""
    if isinstance(value, str) and value in NOT_FINITE:
        return NOT_FINITE[value]
    number = exact_number(value, "a number", quoted=quoted)
    stored = float(number) if bits == 64 else _narrowed(float(number))
    if not math.isfinite(stored):
        raise DataMisfit(f"{shown(value)} is too large for a floating-point number of {bits} bits")
    printed = stored if bits == 64 else shortest_float(stored)
    digits = len(bytes(number.as_tuple().digits).rstrip(b"\0")) or 1
    if number not in (Decimal(repr(printed)), Decimal(repr(stored)), Decimal(f"{stored:.{min(digits, 800) - 1}e}")):
        raise DataMisfit(f"a floating-point number of {bits} bits would round {shown(value)} to {printed!r}")
    return stored


def _narrowed(number: float) -> float:
    try:
        return float(_FLOAT.unpack(_FLOAT.pack(number))[0])
    except OverflowError:
        return math.inf


def shortest_float(number: float) -> float:
    """The number with the fewest digits that stands for the same 32 bits."""
    candidates = (float(f"{number:.{digits}g}") for digits in range(6, 10))
    return next((candidate for candidate in candidates if _narrowed(candidate) == number), number)


def utf8(value: Any) -> bytes:
    if not isinstance(value, str):
        raise expected("a string", value)
    try:
        return value.encode()
    except UnicodeEncodeError:
        raise DataMisfit("the string has an unpaired surrogate, which UTF-8 cannot hold") from None


def from_base64(value: Any) -> bytes:
    """Both alphabets, with or without padding."""
    if isinstance(value, str):
        text = value.rstrip("=").replace("-", "+").replace("_", "/")
        try:
            data = base64.b64decode(text + "=" * (-len(text) % 4), validate=True)
        except ValueError:
            data = None
        if data is not None and base64.b64encode(data).decode().rstrip("=") == text:
            return data
    raise expected("bytes as a base64 string", value)


def zigzag(number: int) -> bytes:
    """A signed variable-length integer, as Avro and the message indexes of Protobuf have it."""
    rest, data = (number << 1) ^ (number >> 63), bytearray()
    while rest > 0x7F:
        data.append(rest & 0x7F | 0x80)
        rest >>= 7
    data.append(rest)
    return bytes(data)


def read_zigzag(data: bytes, position: int) -> tuple[int, int]:
    """The number and the position behind it."""
    value = shift = 0
    for byte in data[position : position + 10]:
        value |= (byte & 0x7F) << shift
        shift += 7
        if byte < 0x80 and value < 1 << 64:
            return (value >> 1) ^ -(value & 1), position + shift // 7
    is_short = len(data) < position + 10
    raise DataMisfit(
        "the record data ends too early" if is_short else "in the record data, a varint has more than 64 bits"
    )
