"""Avro's binary encoding from and to JSON documents, a class for each type. Pure.

Avro libraries are not used here: they allocate whatever a length in the data claims, choose the branch of a union
by trial, drop unknown fields, and do not name the field that does not fit.

A union's value is plain if encoding would choose the same branch again, and `{"BRANCH": value}` otherwise, as in Avro's
own JSON encoding. The branch is chosen without looking inside nested values, so that time stays linear.

With `is_avro_json`, documents are in Avro's own JSON encoding, as Java's JsonEncoder and JsonDecoder have it: every
union names its branch, bytes are Latin-1, and logical types have the form of the type that they annotate.
"""

from __future__ import annotations

import base64
import math
import struct
from collections.abc import Iterator, Mapping, Sequence
from decimal import Decimal
from typing import Any, Final

from logctl.common.files import exact_json
from logctl.schemas.codecs import codec
from logctl.schemas.codecs.codec import DEPTH_MAX, DataMisfit, expected, zigzag

_VALUE_COST: Final = 16
_COST_MIN: Final = 4 << 20
_COST_MAX: Final = 96 << 20
_COST_PER_BYTE: Final = 256
_EXACT_DOUBLES_MAX: Final = 1 << 53


class _Walk:
    """Nulls and empty records take no bytes, and defaults may nest. So each value costs about the characters of its
    JSON, and a record has a budget."""

    def __init__(self, budget: int, is_avro_json: bool) -> None:
        self.is_avro_json = is_avro_json
        self._budget = budget
        self._depth = 0

    def spend(self, values: int, characters: int = 0) -> None:
        self._budget -= values * _VALUE_COST + characters
        if self._budget < 0:
            raise DataMisfit("the Avro data expands to more values than logctl's safety limit allows")

    def enter(self) -> None:
        self._depth += 1
        if self._depth > DEPTH_MAX:
            raise DataMisfit(f"the Avro data is nested more than {DEPTH_MAX} levels deep")

    def leave(self) -> None:
        self._depth -= 1


class AvroReader(_Walk):
    """`exact`: the document is reversible. Otherwise bytes are text or hexadecimal, and unions name their branch
    only with `names_branches`.

    Invalid UTF-8, booleans above 1 and repeated map keys are refused. Java reads these, but loses data."""

    def __init__(self, data: bytes, *, exact: bool, is_avro_json: bool) -> None:
        super().__init__(min(_COST_MAX, _COST_MIN + _COST_PER_BYTE * len(data)), is_avro_json)
        self.checks_precision = self.names_branches = False
        self.data = data
        self.position = 0
        self.exact = exact

    def long(self) -> int:
        number, self.position = codec.read_zigzag(self.data, self.position)
        return number

    def take(self, size: int) -> bytes:
        if not 0 <= size <= len(self.data) - self.position:
            raise DataMisfit("an Avro length prefix is negative" if size < 0 else "the Avro data ends too early")
        self.position += size
        return self.data[self.position - size : self.position]

    def string(self) -> str:
        data, start = self.data, self.position + 1
        try:
            if start <= len(data) and not (stored := data[start - 1]) & 0x81:  # a length of 0 to 63
                self.position = start + (stored >> 1)
                if self.position <= len(data):
                    return data[start : self.position].decode()
                self.position = start - 1
            return self.take(self.long()).decode()
        except UnicodeDecodeError:
            raise DataMisfit("an Avro string is not valid UTF-8") from None

    def items(self) -> Iterator[int]:
        """One turn for each item of an array or map."""
        while count := self.long():
            if count < 0:
                self.long()  # the block's size in bytes
            self.spend(abs(count))
            yield from range(abs(count))


class AvroWriter(_Walk):
    """`in_default`: the value is a default of the schema, where bytes are Latin-1 and logical types have no form."""

    def __init__(self, *, is_avro_json: bool = False) -> None:
        super().__init__(_COST_MAX, is_avro_json)
        self.data = bytearray()
        self.in_default = False

    @property
    def has_base_types(self) -> bool:
        """Whether bytes are Latin-1, and logical types have the form of the type that they annotate."""
        return self.in_default or self.is_avro_json

    def sized(self, data: bytes) -> None:
        self.spend(0, len(data) if self.in_default else 0)
        self.data += zigzag(len(data)) + data


class TypeCodec:
    """`name`: of the type as a branch of a union. Methods raise DataMisfit."""

    name = ""

    def read(self, reader: AvroReader) -> Any:
        raise NotImplementedError

    def write(self, writer: AvroWriter, value: Any) -> None:
        raise NotImplementedError

    def has_kind(self, value: Any) -> bool:
        """Whether the value is of a JSON type that this type takes."""
        return isinstance(value, str)

    def may_be_avro_json(self, text: str, needs_name: bool) -> bool:
        """Whether this text under the name of its branch may be Avro's JSON encoding of other data. `needs_name`:
        without the name, the union would choose another branch."""
        return False

    def fits(self, value: Any, in_default: bool) -> bool:
        """Whether a union may choose this branch. Nested values are not examined."""
        trial = AvroWriter()
        trial.in_default = in_default
        try:
            self.write(trial, value)
        except DataMisfit:
            return False
        return True


class NullType(TypeCodec):
    name = "null"

    def read(self, reader: AvroReader) -> None:
        return None

    def write(self, writer: AvroWriter, value: Any) -> None:
        if value is not None:
            raise expected("null", value)

    def has_kind(self, value: Any) -> bool:
        return value is None


class BooleanType(TypeCodec):
    name = "boolean"

    def read(self, reader: AvroReader) -> bool:
        byte = reader.take(1)[0]
        if byte > 1:
            raise DataMisfit("the byte of an Avro boolean is neither 0 nor 1")
        return byte == 1

    def write(self, writer: AvroWriter, value: Any) -> None:
        if not isinstance(value, bool):
            raise expected("true or false", value)
        writer.data.append(value)

    def has_kind(self, value: Any) -> bool:
        return isinstance(value, bool)


class IntegerType(TypeCodec):
    def __init__(self, name: str) -> None:
        self.name = name
        self._bits = 32 if name == "int" else 64

    def read(self, reader: AvroReader) -> int:
        number = reader.long()
        if self._bits == 32 and not -(1 << 31) <= number < 1 << 31:
            raise DataMisfit(f"the number {number} does not fit in an Avro int (32 bits)")
        return number

    def write(self, writer: AvroWriter, value: Any) -> None:
        number = codec.integer(value, self._bits)
        if abs(number) > _EXACT_DOUBLES_MAX and "e" in getattr(value, "encoded_json", "").lower():
            raise DataMisfit(f"a program such as jq may have rounded {codec.shown(value)}; write all of its digits")
        writer.data += zigzag(number)

    def has_kind(self, value: Any) -> bool:
        return codec.is_number(value)


class FloatingType(TypeCodec):
    def __init__(self, name: str) -> None:
        self.name = name
        self._layout = struct.Struct("<f" if name == "float" else "<d")

    def read(self, reader: AvroReader) -> Any:
        number: float = self._layout.unpack(reader.take(self._layout.size))[0]
        if not math.isfinite(number):
            return "NaN" if math.isnan(number) else "Infinity" if number > 0 else "-Infinity"
        if reader.exact and reader.is_avro_json:
            return exact_json.Number(_java_text(number))
        return codec.shortest_float(number) if self.name == "float" else number

    def write(self, writer: AvroWriter, value: Any) -> None:
        if writer.in_default and isinstance(value, float):
            number = value
        elif writer.is_avro_json and codec.is_number(value):  # rounded, as by Java
            number = float(codec.exact_number(value, "a number"))
            if math.isinf(number):
                raise DataMisfit(f"{codec.shown(value)} is too large for a {self.name}")
        else:
            number = codec.floating(value, 8 * self._layout.size)
        try:
            writer.data += self._layout.pack(number)
        except OverflowError:
            what = "the field's default value" if writer.in_default else codec.shown(value)
            raise DataMisfit(f"{what} is too large for a float") from None

    def has_kind(self, value: Any) -> bool:
        return codec.is_number(value) or (isinstance(value, str) and value in codec.NOT_FINITE)


def _java_text(number: float) -> str:
    """Return a finite number in the notation of Java's Double.toString."""
    if not number or 1e-3 <= abs(number) < 1e7:
        return repr(number)
    digits, _, exponent = f"{Decimal(repr(number)).normalize():E}".partition("E")
    return f"{digits}{'' if '.' in digits else '.0'}E{int(exponent)}"


class StringType(TypeCodec):
    name = "string"

    def read(self, reader: AvroReader) -> str:
        return reader.string()

    def write(self, writer: AvroWriter, value: Any) -> None:
        writer.sized(codec.utf8(value))


class BytesType(TypeCodec):
    """With a `size`, a fixed."""

    def __init__(self, name: str = "bytes", size: int | None = None) -> None:
        self.name = name
        self.size = size

    def read_bytes(self, reader: AvroReader) -> bytes:
        return reader.take(reader.long() if self.size is None else self.size)

    def read(self, reader: AvroReader) -> str:
        data = self.read_bytes(reader)
        if reader.is_avro_json:
            return data.decode("latin-1")
        if reader.exact:
            return base64.b64encode(data).decode()
        try:
            return data.decode()
        except UnicodeDecodeError:
            return data.hex()

    def write_bytes(self, writer: AvroWriter, data: bytes) -> None:
        if self.size is None:
            writer.sized(data)
        elif len(data) == self.size:
            writer.spend(0, len(data))
            writer.data += data
        else:
            raise DataMisfit(f"expected {self.size:,} bytes, found {len(data):,}")

    def write(self, writer: AvroWriter, value: Any) -> None:
        if not writer.has_base_types:
            self.write_bytes(writer, codec.from_base64(value))
        elif isinstance(value, str) and max(value, default="") <= "\xff":
            self.write_bytes(writer, value.encode("latin-1"))
        elif writer.in_default:
            raise expected("Latin-1 characters in the Avro field's default value", value)
        else:
            raise expected("bytes as a string of the characters U+0000 to U+00FF", value)

    def may_be_avro_json(self, text: str, needs_name: bool) -> bool:
        return not needs_name


class EnumType(TypeCodec):
    def __init__(self, name: str, symbols: Sequence[str]) -> None:
        self.name = name
        self._symbols = list(symbols)
        self._indexes = {symbol: index for index, symbol in enumerate(symbols)}

    def read(self, reader: AvroReader) -> str:
        index = reader.long()
        if not 0 <= index < len(self._symbols):
            raise DataMisfit(f"the Avro data selects symbol number {index}, which the enum {self.name} does not have")
        reader.spend(0, len(self._symbols[index]))
        return self._symbols[index]

    def write(self, writer: AvroWriter, value: Any) -> None:
        if not isinstance(value, str):
            raise expected(f"a symbol of the enum {self.name} as a string", value)
        if value not in self._indexes:
            raise codec.unknown_name("symbol", value, self._symbols)
        writer.data += zigzag(self._indexes[value])

    def fits(self, value: Any, in_default: bool) -> bool:
        return value in self._indexes


class ArrayType(TypeCodec):
    name = "array"

    def __init__(self, items: TypeCodec) -> None:
        self._items = items

    def read(self, reader: AvroReader) -> list[Any]:
        reader.enter()
        found: list[Any] = []
        for _ in reader.items():
            found.append(_read(self._items, reader, len(found)))
        reader.leave()
        return found

    def write(self, writer: AvroWriter, value: Any) -> None:
        if not isinstance(value, list):
            raise expected("an array", value)
        writer.enter()
        writer.spend(len(value))
        writer.data += zigzag(len(value)) if value else b""
        for index, item in enumerate(value):
            _write(self._items, writer, index, item)
        writer.data.append(0)
        writer.leave()

    def has_kind(self, value: Any) -> bool:
        return isinstance(value, list)

    def fits(self, value: Any, in_default: bool) -> bool:
        return True


class MapType(TypeCodec):
    name = "map"

    def __init__(self, values: TypeCodec) -> None:
        self._values = values

    def read(self, reader: AvroReader) -> dict[str, Any]:
        reader.enter()
        found: dict[str, Any] = {}
        for _ in reader.items():
            key = reader.string()
            if key in found and reader.exact:
                raise DataMisfit("the Avro map has a duplicate key").within(key)
            found[key] = _read(self._values, reader, key)
        reader.leave()
        return found

    def write(self, writer: AvroWriter, value: Any) -> None:
        if not isinstance(value, dict):
            raise expected("an object", value)
        writer.enter()
        writer.spend(len(value))
        writer.data += zigzag(len(value)) if value else b""
        for key, item in value.items():
            writer.sized(codec.utf8(key))
            _write(self._values, writer, key, item)
        writer.data.append(0)
        writer.leave()

    def has_kind(self, value: Any) -> bool:
        return isinstance(value, dict)

    def fits(self, value: Any, in_default: bool) -> bool:
        return True


class RecordType(TypeCodec):
    """The fields are defined after the name, which they may refer to."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.define({}, {})

    def define(self, fields: Mapping[str, TypeCodec], defaults: Mapping[str, Any]) -> None:
        self._fields = fields
        self._defaults = defaults
        self._required = fields.keys() - defaults.keys()
        self._characters = sum(map(len, fields))

    def read(self, reader: AvroReader) -> dict[str, Any]:
        reader.enter()
        reader.spend(len(self._fields), self._characters)
        found = {}
        try:
            for name, field in self._fields.items():
                found[name] = field.read(reader)
        except DataMisfit as error:
            error.within(name)
            raise
        reader.leave()
        return found

    def write(self, writer: AvroWriter, value: Any) -> None:
        if not isinstance(value, dict):
            raise expected(f"an object with the fields of the record type {self.name}", value)
        for name in value:
            if name not in self._fields:
                raise codec.unknown_name("field", name, list(self._fields)).within(name)
        writer.enter()
        writer.spend(len(self._fields))
        for name, field in self._fields.items():
            if name in value:
                _write(field, writer, name, value[name])
            elif name in self._defaults:
                was_in_default, writer.in_default = writer.in_default, True
                _write(field, writer, name, self._defaults[name])
                writer.in_default = was_in_default
            else:
                raise DataMisfit("the field is missing and has no default").within(name)
        writer.leave()

    def has_kind(self, value: Any) -> bool:
        return isinstance(value, dict)

    def fits(self, value: Any, in_default: bool) -> bool:
        return bool(self._required <= value.keys() <= self._fields.keys())


class UnionType(TypeCodec):
    def __init__(self, branches: Sequence[TypeCodec]) -> None:
        self._branches = branches
        self._indexes = {branch.name: index for index, branch in enumerate(branches) if branch.name != "null"}
        self._is_optional = len(self._indexes) == 1

    def read(self, reader: AvroReader) -> Any:
        index = reader.long()
        if not 0 <= index < len(self._branches):
            raise DataMisfit(f"the Avro data selects branch number {index}, which the union does not have")
        branch = self._branches[index]
        value = branch.read(reader)
        if value is None or not (reader.exact or reader.names_branches):
            return value
        if (
            reader.exact
            and not reader.is_avro_json
            and self._named(value) is None
            and not self._needs_name(value, reader, index)
        ):
            return value
        reader.spend(1, len(branch.name))
        return codec.NamedBranch({branch.name: value})

    def write(self, writer: AvroWriter, value: Any) -> None:
        index = None if writer.in_default else self._named(value)
        if index is not None:
            (value,) = value.values()
            if isinstance(value, str) and not writer.is_avro_json:
                self._refuse_avro_json(value, writer, index)
        elif writer.is_avro_json and not writer.in_default:
            if value not in (None, {"null": None}) or (index := self._chosen(None, writer, False)) is None:
                raise expected(f'{{"BRANCH": value}} with a branch of the union [{self._names()}]', value)
            value = None
        elif (index := self._chosen(value, writer, writer.in_default)) is None:
            raise DataMisfit(f"{codec.shown(value)} fits no branch of the union [{self._names()}]")
        writer.data += zigzag(index)
        self._branches[index].write(writer, value)

    def _refuse_avro_json(self, text: str, writer: AvroWriter, index: int) -> None:
        branch = self._branches[index]
        if branch.may_be_avro_json(text, self._needs_name(text, writer, index)):
            raise DataMisfit(
                f'{{"{branch.name}": {codec.shown(text)}}} may be in Avro\'s JSON encoding, where each character is a '
                "byte; give `record produce --avro-json` for that encoding, or else give bytes as plain base64 and a "
                "decimal as a number"
            )

    def _needs_name(self, value: Any, walk: _Walk, index: int) -> bool:
        return not self._is_optional and self._chosen(value, walk, False) != index

    def _names(self) -> str:
        return codec.shortened(", ".join(branch.name for branch in self._branches), 200)

    def _named(self, value: Any) -> int | None:
        return self._indexes.get(next(iter(value))) if isinstance(value, dict) and len(value) == 1 else None

    def _chosen(self, value: Any, walk: _Walk, in_default: bool) -> int | None:
        """The only branch of the value's JSON type, whose error then names the fault, or the first that fits."""
        walk.spend(0, len(self._branches))
        candidates = [index for index, branch in enumerate(self._branches) if branch.has_kind(value)]
        if len(candidates) == 1:
            return candidates[0]
        walk.spend(0, len(candidates) * len(value) // _VALUE_COST if isinstance(value, str | dict) else 0)
        return next((index for index in candidates if self._branches[index].fits(value, in_default)), None)


def _read(avro_type: TypeCodec, reader: AvroReader, step: str | int) -> Any:
    try:
        return avro_type.read(reader)
    except DataMisfit as error:
        error.within(step)
        raise


def _write(avro_type: TypeCodec, writer: AvroWriter, step: str | int, value: Any) -> None:
    try:
        avro_type.write(writer, value)
    except DataMisfit as error:
        error.within(step)
        raise
