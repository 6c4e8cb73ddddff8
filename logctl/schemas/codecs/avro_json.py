"""Avro data as JSON text, by a function that is compiled for its schema. Pure.

The general codec makes several calls for each field. The compiled function reads a whole record without a call and
fills one template. Data that it does not take goes to the codec, which also words the errors.
"""

from __future__ import annotations

import json
import math
import struct
from base64 import b64encode
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from datetime import datetime, timedelta
from decimal import Decimal
from json.encoder import encode_basestring
from typing import Any, Final

from logctl.schemas.avro.types import AvroType, avro_logical_type
from logctl.schemas.codecs.codec import Codec, shortest_float, without_branch_names

_HEADER_BYTES: Final = 5
_LINES_MAX: Final = 20_000
_INDENT_MAX: Final = 15
_DOCUMENT_CHARACTERS_MAX: Final = 96 << 20
_EPOCH: Final = datetime(1970, 1, 1)
_MICROSECONDS: Final = {"date": 86_400_000_000, "millis": 1000, "micros": 1}
_VARINT: Final = """\
n = data[at]; at += 1
if n > 127:
    n &= 127; shift = 7
    while (byte := data[at]) > 127:
        n |= (byte & 127) << shift; shift += 7; at += 1
        if shift > 63: raise ValueError
    n |= byte << shift; at += 1"""


class _NotCompilable(Exception):
    """The schema is recursive or huge."""


def avro_to_json(root: AvroType, codec: Codec) -> Callable[[bytes], str]:
    """The function takes a payload with its schema id, and raises ValueError. A union's value names no branch."""

    def by_codec(data: bytes) -> str:
        document = without_branch_names(codec.decode(data[_HEADER_BYTES:]).document)
        return json.dumps(document, ensure_ascii=False, separators=(",", ":"))

    if root.kind != "bytes":  # after a schema id, these have no length in front
        with suppress(_NotCompilable, RecursionError):
            return _Compiler().function(root, by_codec)
    return by_codec


def default_document(avro: AvroType, default: Any) -> Any:
    """Return a field's default as the document that `avro_to_json` would write; None if it is missing or invalid."""
    try:
        return _default(avro, default)
    except ValueError, OverflowError, RecursionError, _NotCompilable:
        return None


def _default(avro: AvroType, value: Any) -> Any:
    match avro.kind, value:
        case "union", _:
            for branch in avro.members:
                with suppress(ValueError):
                    return _default(branch, value)
        case "record", dict():
            return {field.name: _default(field.type, value.get(field.name, field.default)) for field in avro.fields}
        case "map", dict():
            return {key: _default(avro.members[0], item) for key, item in value.items()}
        case "array", list():
            return [_default(avro.members[0], item) for item in value]
        case "bytes" | "fixed", str():
            return json.loads(_bytes_text(avro)(value.encode("latin-1")))
        case "int" | "long", int():
            return json.loads(_time_text(avro)(value)) if avro_logical_type(avro) else value
        case "float" | "double", int() | float() | Decimal() | str():
            return number if math.isfinite(number := float(value)) else json.loads(_not_finite(number))
        case ("null", None) | ("boolean", bool()) | ("string" | "enum", str()):
            return value
    raise ValueError("the default does not fit its type")


class _Compiler:
    """Each method adds the statements that read a value at `data[at]`, and returns the variable with its JSON text.
    Names and symbols of the schema are constants of the function, never part of its source."""

    def __init__(self) -> None:
        self._lines: list[str] = []
        self._indent = 2
        self._open_records: list[AvroType] = []
        self._constants: dict[str, Any] = {}
        self._characters = 1

    def function(self, root: AvroType, by_codec: Callable[[bytes], str]) -> Callable[[bytes], str]:
        text = self._value(root)
        source = (
            "def to_json(data):",
            f"    if (size := len(data)) > {_DOCUMENT_CHARACTERS_MAX // self._characters}: return by_codec(data)",
            "    try:",
            f"        at = {_HEADER_BYTES}",
            *self._lines,
            f"        if at == size: return str({text})",
            "    except (ValueError, IndexError, OverflowError, struct.error): pass",
            "    return by_codec(data)",
        )
        names = {"by_codec": by_codec, "struct": struct, "quoted": encode_basestring, **self._constants}
        exec("\n".join(source), names)
        compiled: Callable[[bytes], str] = names["to_json"]
        return compiled

    def _add(self, text: str) -> None:
        self._lines += ("    " * self._indent + line for line in text.splitlines())
        if len(self._lines) > _LINES_MAX or self._indent > _INDENT_MAX:
            raise _NotCompilable

    @contextmanager
    def _block(self, head: str) -> Iterator[None]:
        self._add(head)
        self._indent += 1
        yield
        self._indent -= 1

    def _constant(self, value: object) -> str:
        name = f"constant{len(self._constants)}"
        self._constants[name] = value
        return name

    def _assigned(self, expression: str) -> str:
        name = f"value{len(self._lines)}"
        self._add(f"{name} = {expression}")
        return name

    def _value(self, avro: AvroType) -> str:
        kind = avro.kind
        if kind in ("int", "long"):
            self._add(f"{_VARINT}\n    if n >> {32 if kind == 'int' else 64}: raise ValueError")
            function = self._constant(_time_text(avro)) if avro_logical_type(avro) else ""
            return self._assigned(f"{function}((n >> 1) ^ -(n & 1))")
        if kind in ("float", "double"):
            layout = struct.Struct("<f" if kind == "float" else "<d")
            self._add(f"n, = {self._constant(layout.unpack_from)}(data, at); at += {layout.size}")
            finite = f"{self._constant(shortest_float)}(n)" if kind == "float" else "n"
            return self._assigned(f"{finite} if n - n == 0 else {self._constant(_not_finite)}(n)")
        if kind == "string":
            return self._assigned(f"quoted({self._sized()}.decode())")
        if kind in ("bytes", "fixed"):
            data = self._sized() if kind == "bytes" else f"data[at : (at := at + {int(avro.size)})]"
            return self._assigned(f"{self._constant(_bytes_text(avro))}({data})")
        if kind == "boolean":
            self._add("at += 1")
            return self._assigned("('false', 'true')[data[at - 1]]")
        if kind == "enum":
            self._characters += max(map(len, avro.symbols), default=0)
            self._add(f"{_VARINT}\nif n & 1: raise ValueError")
            return self._assigned(f"{self._constant(tuple(map(encode_basestring, avro.symbols)))}[n >> 1]")
        nested = {"record": self._record, "union": self._union, "array": self._collection, "map": self._collection}
        return self._assigned("'null'") if kind == "null" else nested[kind](avro)

    def _sized(self) -> str:
        """A slice past the end is short, and leaves `at` beyond `size`."""
        self._add(f"{_VARINT}\nif n & 1: raise ValueError")
        return "data[at : (at := at + (n >> 1))]"

    def _record(self, avro: AvroType) -> str:
        if avro in self._open_records:
            raise _NotCompilable
        self._open_records.append(avro)
        values = "".join(f"{self._value(field.type)}, " for field in avro.fields)
        self._open_records.pop()
        template = "{" + ",".join(f"{encode_basestring(field.name)}:%s" for field in avro.fields) + "}"
        self._characters += len(template)
        return self._assigned(f"{self._constant(template)} % ({values})")

    def _union(self, avro: AvroType) -> str:
        result = self._assigned("None")
        self._add("branch = data[at]; at += 1")
        for index, branch in enumerate(avro.members[:64]):  # the index of a later branch takes two bytes
            with self._block(f"{'elif' if index else 'if'} branch == {2 * index}:"):
                self._add(f"{result} = {self._value(branch)}")
        self._add(f"if {result} is None: raise ValueError")
        return result

    def _collection(self, avro: AvroType) -> str:
        is_map = avro.kind == "map"
        items, start = self._assigned("{}" if is_map else "[]"), self._assigned("0")
        with self._block("while True:"):
            self._add(f"{_VARINT}\nif not n: break\ncount = (n + 1) >> 1")
            with self._block("if n & 1:"):  # a negative count is followed by the block's size in bytes
                self._add(_VARINT)
            with self._block("for _ in range(count):"):
                self._add(f"{start} = at")
                if is_map:
                    key = self._assigned(f"quoted({self._sized()}.decode())")
                    self._add(f"if {key} in {items}: raise ValueError")
                    self._add(f"{items}[{key}] = '%s:%s' % ({key}, {self._value(avro.members[0])})")
                else:
                    self._add(f"{items}.append(str({self._value(avro.members[0])}))")
                self._add(f"if not {start} < at <= size: raise ValueError")  # the codec limits items without bytes
        joined = f"'{{%s}}' % ','.join({items}.values())" if is_map else f"'[%s]' % ','.join({items})"
        return self._assigned(joined)


def _not_finite(number: float) -> str:
    return '"NaN"' if math.isnan(number) else '"Infinity"' if number > 0 else '"-Infinity"'


def _time_text(avro: AvroType) -> Callable[[int], str]:
    logical, kind = avro.properties["logicalType"], avro_logical_type(avro)
    unit = timedelta(microseconds=_MICROSECONDS[logical.rpartition("-")[2]])
    zone = "+00:00" if logical.startswith("timestamp") else ""

    def part_text(number: int) -> str:
        moment = _EPOCH + number * unit
        if kind == "TIME" and moment.date() != _EPOCH.date():
            raise ValueError(number)
        return f'"{(moment.time() if kind == "TIME" else moment.date()).isoformat()}"'

    return (lambda number: f'"{(_EPOCH + number * unit).isoformat()}{zone}"') if kind == "TIMESTAMP" else part_text


def _bytes_text(avro: AvroType) -> Callable[[bytes], str]:
    if not avro_logical_type(avro):
        return lambda data: f'"{b64encode(data).decode()}"'
    precision, scale = avro.properties["precision"], avro.properties.get("scale", 0)
    if precision > 100:
        raise _NotCompilable
    limit = 10**precision

    def decimal_text(data: bytes) -> str:
        unscaled = int.from_bytes(data, signed=True)
        if abs(unscaled) >= limit:
            raise ValueError(precision)
        return f'"{Decimal(f"{unscaled}E-{scale}"):f}"'

    return decimal_text
