"""Protobuf messages as JSON documents for SQL, and back. Pure.

Protobuf's own mapping omits a zero, which SQL would read as NULL, and writes decimals and dates as objects. Here only
a field that can be unset is null, and decimals, dates and times are text.
"""

from __future__ import annotations

import json
import math
from base64 import b64encode
from collections.abc import Callable
from contextlib import suppress
from datetime import date, time
from decimal import Decimal
from typing import Any, Final

from google.protobuf import json_format
from google.protobuf.unknown_fields import UnknownFieldSet

from logctl.schemas.codecs.codec import shortened, shortest_float
from logctl.schemas.codecs.protobuf_codec import ProtobufCodec
from logctl.schemas.protobuf.fields import DECIMAL_MESSAGE, WRAPPERS_FILE, is_map

_HEADER_BYTES: Final = 5
_SCALE_MAX: Final = 1000
_json: Final = json.JSONEncoder(ensure_ascii=False, separators=(",", ":"), check_circular=False).encode
_Conversion = Callable[[Any], Any]


class ProtobufDocuments:
    """`seen`: the descriptors of the messages that records have used; a schema may define several.
    `check`: takes a record's descriptor, and raises ValueError to refuse the record.
    `latest`: a later version of the schema, whose added fields the documents get with their defaults."""

    def __init__(
        self, codec: ProtobufCodec, check: Callable[[Any], None] | None = None, latest: ProtobufCodec | None = None
    ) -> None:
        self._latest_pools = {message.file.pool for message in latest.message_types()} if latest else set()
        self._defaults: dict[Any, dict[str, Any]] = {}
        self._check = check
        self.seen: dict[Any, None] = {}
        self._codec = codec
        self._first: Any = None
        self._fields: dict[Any, list[tuple[str, bool, _Conversion | None]]] = {}

    def to_json(self, data: bytes) -> str:
        """`data`: a payload with its schema id. Raises ValueError."""
        payload = data[_HEADER_BYTES:]
        if self._first is not None and payload[:1] == b"\0":
            message_class, position = self._first, 1
        else:
            message_class, position = self._codec.indexed_class(payload)
            self._first = message_class if position and payload[0] == 0 else self._first
        try:
            message = message_class.FromString(payload[position:])
            document, size = self._document(message), message.ByteSize()
        except Exception as error:  # the library's errors have no common class
            name = message_class.DESCRIPTOR.full_name
            raise ValueError(f"the record does not fit the Protobuf message {name}: {shortened(str(error))}") from None
        message.DiscardUnknownFields()
        if message.ByteSize() != size:
            name = message.DESCRIPTOR.full_name
            raise ValueError(f"the record's key or value has fields that the Protobuf message {name} does not define")
        if self._check is not None and message.DESCRIPTOR not in self.seen:
            self._check(message.DESCRIPTOR)
        self.seen[message.DESCRIPTOR] = None
        return _json(document)

    def declared_fields(self, message_class: Any, payload: bytes) -> str:
        """Return the JSON of a message without schema id and indexes. Fields with other numbers are skipped.
        Raises ValueError, also for a field that has another type."""
        try:
            message = message_class.FromString(payload)
            document, size = self._document(message), message.ByteSize()
        except Exception:  # the library's errors have no common class
            raise ValueError("it is no Protobuf message with the declared fields") from None
        message.DiscardUnknownFields()
        if message.ByteSize() != size:
            _refuse_other_types(message_class.FromString(payload))
        return _json(document)

    def added_fields(self, descriptor: Any) -> list[Any]:
        """Return the fields that only the latest version of a message has, and that cannot be unset.

        A field whose number or name the message has was renamed or renumbered, so a default would hide its value."""
        numbers, names = descriptor.fields_by_number, {field.name.lower() for field in descriptor.fields}
        for pool in self._latest_pools:
            with suppress(KeyError):
                fields = pool.FindMessageTypeByName(descriptor.full_name).fields
                added = (field for field in fields if field.number not in numbers and field.name.lower() not in names)
                return [field for field in added if not field.has_presence]
        return []

    def _default(self, field: Any) -> Any:
        if field.is_repeated:
            return {} if is_map(field) else []
        return (self._of_item(field) or _unchanged)(field.default_value)

    def _document(self, message: Any) -> dict[str, Any]:
        descriptor = message.DESCRIPTOR
        if descriptor not in self._fields:
            self._defaults[descriptor] = {field.name: self._default(field) for field in self.added_fields(descriptor)}
            fields = descriptor.fields
            self._fields[descriptor] = [(field.name, field.has_presence, self._conversion(field)) for field in fields]
        document: dict[str, Any] = {}
        for name, has_presence, convert in self._fields[descriptor]:
            if has_presence and not message.HasField(name):
                document[name] = None
            else:
                document[name] = getattr(message, name) if convert is None else convert(getattr(message, name))
        if self._latest_pools:
            document |= self._defaults[descriptor]
        if descriptor.extension_ranges:
            for field, value in message.ListFields():
                if field.is_extension:
                    document[f"[{field.full_name}]"] = (self._conversion(field) or _unchanged)(value)
        return document

    def _conversion(self, field: Any) -> _Conversion | None:
        """None if JSON takes the value as it is."""
        if is_map(field):
            of_value = self._of_item(field.message_type.fields_by_name["value"]) or _unchanged
            return lambda entries: {key: of_value(entries[key]) for key in sorted(entries)}
        of_item = self._of_item(field)
        if not field.is_repeated:
            return of_item
        return list if of_item is None else lambda items: list(map(of_item, items))

    def _of_item(self, field: Any) -> _Conversion | None:
        if (message := field.message_type) is not None:
            if message.file.name == WRAPPERS_FILE:
                of_value = self._of_item(message.fields_by_name["value"]) or _unchanged
                return lambda wrapper: of_value(wrapper.value)
            if message.file.package == "google.protobuf":
                pool = field.file.pool
                return lambda value: json_format.MessageToDict(value, descriptor_pool=pool)
            return _TO_TEXT.get(message.full_name, self._document)
        if field.enum_type is not None:
            symbols = {symbol.number: symbol.name for symbol in reversed(field.enum_type.values)}
            return lambda number: symbols.get(number) or str(number)
        conversions: dict[int, _Conversion] = {
            field.TYPE_BYTES: lambda data: b64encode(data).decode(),
            field.TYPE_DOUBLE: _double,
            field.TYPE_FLOAT: lambda number: _double(shortest_float(number)),
        }
        return conversions.get(field.type)


def _refuse_other_types(message: Any) -> None:
    """The library takes a field with another wire type for an unknown field."""
    unknown_fields: Any = UnknownFieldSet(message)
    for unknown in unknown_fields:
        if (field := message.DESCRIPTOR.fields_by_number.get(unknown.field_number)) is not None:
            raise ValueError(f"its Protobuf field {field.number} does not have the type of {field.name}")
    for field, value in message.ListFields():
        if field.message_type is not None and not is_map(field):
            for inner in value if field.is_repeated else (value,):
                _refuse_other_types(inner)


def _unchanged(value: Any) -> Any:
    return value


def _double(number: float) -> float | str:
    if math.isfinite(number):
        return number
    return "NaN" if math.isnan(number) else "Infinity" if number > 0 else "-Infinity"


def _decimal_text(message: Any) -> str:
    if abs(message.scale) > _SCALE_MAX:
        raise ValueError(f"the scale of a Protobuf decimal is outside -{_SCALE_MAX} to {_SCALE_MAX}")
    return f"{Decimal(f'{int.from_bytes(message.value, signed=True)}E{-message.scale}'):f}"


def _time_text(message: Any) -> str:
    fraction = f".{message.nanos:09}".rstrip("0.")
    return f"{message.hours:02}:{message.minutes:02}:{message.seconds:02}{fraction}"


_TO_TEXT: Final[dict[str, _Conversion]] = {
    DECIMAL_MESSAGE: _decimal_text,
    "google.type.Date": lambda message: f"{message.year:04}-{message.month:02}-{message.day:02}",
    "google.type.TimeOfDay": _time_text,
}


def in_protobuf_mapping(message: Any, document: Any) -> Any:
    """A row's document as `ProtobufCodec.encode` takes it. `message`: a descriptor, or None for a scalar."""
    if message is None or document is None:
        return document
    if message.full_name == DECIMAL_MESSAGE:
        whole, _, fraction = str(getattr(document, "encoded_json", document)).partition(".")
        unscaled = int(whole + fraction)
        data = unscaled.to_bytes(unscaled.bit_length() // 8 + 1, signed=True)
        return {"value": b64encode(data).decode(), "precision": len(str(abs(unscaled))), "scale": len(fraction)}
    if message.full_name == "google.type.Date":
        day = date.fromisoformat(document)
        return {"year": day.year, "month": day.month, "day": day.day}
    if message.full_name == "google.type.TimeOfDay":
        moment = time.fromisoformat(document)
        nanos = moment.microsecond * 1000
        return {"hours": moment.hour, "minutes": moment.minute, "seconds": moment.second, "nanos": nanos}
    if message.file.package == "google.protobuf" or not isinstance(document, dict):
        return document
    return {name: _field_in_mapping(message.fields_by_name[name], value) for name, value in document.items()}


def _field_in_mapping(field: Any, value: Any) -> Any:
    if value is None or not field.is_repeated:
        return in_protobuf_mapping(field.message_type, value)
    if is_map(field):
        of_value = field.message_type.fields_by_name["value"].message_type
        return {key: in_protobuf_mapping(of_value, item) for key, item in value.items()}
    return [in_protobuf_mapping(field.message_type, item) for item in value]
