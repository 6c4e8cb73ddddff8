"""Avro's logical types as JSON strings: decimals, UUIDs, and dates and times in ISO 8601. Pure.

A date or time may also be given as its number, and is printed so where ISO 8601 has no text for it. Other logical types
keep the form of the type that they annotate. Values are validated only for writing: Java's writer stores any string as
a UUID and any number of digits as a decimal.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from typing import Any, Final
from uuid import UUID

from logctl.schemas.codecs import codec
from logctl.schemas.codecs.avro_types import AvroReader, AvroWriter, BytesType, IntegerType, StringType, TypeCodec
from logctl.schemas.codecs.codec import DataMisfit, NumberText, expected

_DIGITS_MAX: Final = 1000
_READ_BITS_MAX: Final = 13_000
"""Python turns at most 4,300 digits into text."""
_EPOCH: Final = datetime(1970, 1, 1)
_DAY: Final = timedelta(days=1)
_UNITS: Final = {"date": _DAY, "millis": timedelta(milliseconds=1), "micros": timedelta(microseconds=1)}
_TEMPORAL: Final = {
    "date": ("int", "2026-01-31"),
    "time-millis": ("int", "12:00:00.250"),
    "time-micros": ("long", "12:00:00.250"),
    "timestamp-millis": ("long", "2026-01-31T12:00:00Z"),
    "timestamp-micros": ("long", "2026-01-31T12:00:00Z"),
    "local-timestamp-millis": ("long", "2026-01-31T12:00:00"),
    "local-timestamp-micros": ("long", "2026-01-31T12:00:00"),
}
"""Logical type -> the type that it annotates, and an example."""
_BELOW_MICROSECONDS: Final = re.compile(r"[.,][0-9]{6}0*[1-9]")


def annotated(base: TypeCodec, schema: Mapping[str, Any]) -> TypeCodec:
    """An unknown or invalid logical type is ignored, as the specification demands."""
    logical = str(schema.get("logicalType"))
    if logical in _TEMPORAL and isinstance(base, IntegerType) and base.name == _TEMPORAL[logical][0]:
        return _TemporalType(base, logical)
    if logical == "uuid" and isinstance(base, StringType):
        return _UuidType()
    precision, scale = schema.get("precision"), schema.get("scale", 0)
    if logical == "decimal" and isinstance(base, BytesType) and type(precision) is int and type(scale) is int:
        is_valid = precision > 0 and 0 <= scale <= min(precision, _DIGITS_MAX)
        return _DecimalType(base, min(precision, _DIGITS_MAX), scale) if is_valid else base
    return base


def _invalid(what: str, value: Any) -> DataMisfit:
    """Return the error for a value that a stored record may have, although its logical type forbids the value."""
    advice = "to copy such a value unchanged, give --avro-json to `record consume` and `record produce`"
    return DataMisfit(f"{expected(what, value).reason}; {advice}")


class _UuidType(StringType):
    def write(self, writer: AvroWriter, value: Any) -> None:
        data = codec.utf8(value)
        try:
            if not writer.has_base_types:
                UUID(value)
        except ValueError:
            raise _invalid("a UUID", value) from None
        writer.sized(data)


class _DecimalType(TypeCodec):
    def __init__(self, base: BytesType, precision: int, scale: int) -> None:
        self.name = base.name
        self._base = base
        self._precision = precision
        self._scale = scale

    def read(self, reader: AvroReader) -> str:
        if reader.is_avro_json:
            return self._base.read(reader)
        unscaled = int.from_bytes(self._base.read_bytes(reader), signed=True)
        if reader.checks_precision and abs(unscaled) >= 10**self._precision:
            raise DataMisfit(f"the Avro decimal has more than {self._precision} digits, the maximum precision")
        if unscaled.bit_length() > _READ_BITS_MAX:
            raise DataMisfit(f"the Avro decimal has more than {_READ_BITS_MAX:,} bits, logctl's safety limit")
        reader.spend(0, self._scale)
        number = Decimal(f"{unscaled}E-{self._scale}")
        return NumberText(f"{number:f}")

    def write(self, writer: AvroWriter, value: Any) -> None:
        if writer.has_base_types:
            self._base.write(writer, value)
            return
        unscaled = self._unscaled(value)
        size = (unscaled if unscaled >= 0 else ~unscaled).bit_length() // 8 + 1
        writer.spend(0, self._base.size or 0)
        self._base.write_bytes(writer, unscaled.to_bytes(max(size, self._base.size or 0), signed=True))

    def may_be_avro_json(self, text: str, needs_name: bool) -> bool:
        fraction = rf"\.[0-9]{{{self._scale}}}" if self._scale else ""
        return not (needs_name and re.fullmatch(f"-?(0|[1-9][0-9]*){fraction}", text))

    def _unscaled(self, value: Any) -> int:
        sign, digits, exponent = codec.exact_number(value, "a decimal", quoted=True).as_tuple()
        significant = "".join(map(str, digits)).rstrip("0")
        if not significant:
            return 0
        zeros = int(exponent) + len(digits) - len(significant) + self._scale
        if zeros < 0:
            raise expected(f"a decimal with at most {self._scale} digits after the point", value)
        if len(significant) + zeros > self._precision:
            raise _invalid(f"a decimal with at most {self._precision - self._scale} digits before the point", value)
        return int("-" * sign + significant + "0" * zeros)

    def has_kind(self, value: Any) -> bool:
        return isinstance(value, str) or codec.is_number(value)


class _TemporalType(TypeCodec):
    def __init__(self, base: IntegerType, logical: str) -> None:
        self.name = base.name
        self._base = base
        self._logical = logical
        self._kind = logical.rpartition("-")[0] or logical
        self._unit = _UNITS[logical.rpartition("-")[2]]

    def read(self, reader: AvroReader) -> str | int:
        number = self._base.read(reader)
        if reader.is_avro_json:
            return number
        try:
            moment = _EPOCH + number * self._unit
        except OverflowError:
            return number
        if self._kind == "date":
            return moment.date().isoformat()
        if self._kind == "time":
            return moment.time().isoformat() if moment.date() == _EPOCH.date() else number
        return moment.replace(tzinfo=UTC if self._kind == "timestamp" else None).isoformat()

    def write(self, writer: AvroWriter, value: Any) -> None:
        if isinstance(value, str) and not writer.is_avro_json:
            number, rest = divmod(self._since_epoch(value), self._unit)
            if rest or _BELOW_MICROSECONDS.search(value):
                raise DataMisfit(f"{codec.shown(value)} is more precise than the type {self._logical} allows")
            value = number
        self._base.write(writer, value)

    def _since_epoch(self, text: str) -> timedelta:
        """A timestamp needs a time zone, and no other type takes one."""
        try:
            if self._kind == "date":
                return date.fromisoformat(text) - _EPOCH.date()
            if self._kind == "time":
                return datetime.combine(_EPOCH, time.fromisoformat(text)) - _EPOCH
            return datetime.fromisoformat(text) - _EPOCH.replace(tzinfo=UTC if self._kind == "timestamp" else None)
        except ValueError, TypeError:
            raise expected(f'a {self._logical} like "{_TEMPORAL[self._logical][1]}", or an integer', text) from None

    def has_kind(self, value: Any) -> bool:
        return isinstance(value, str) or codec.is_number(value)
