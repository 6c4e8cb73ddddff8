"""Checks a JSON document against a Protobuf message before the library reads it. The library alone would round numbers,
skip characters in base64, and take the last of two spellings of a field. Pure.
"""

from __future__ import annotations

import base64
import math
import re
from typing import Any, Final

from google.protobuf import json_format, message_factory
from google.protobuf.descriptor import FieldDescriptor as Field

from logctl.schemas.codecs import codec
from logctl.schemas.codecs.codec import DEPTH_MAX, DataMisfit, expected
from logctl.schemas.protobuf.fields import WRAPPERS_FILE, is_map

_INTEGERS: Final = {
    Field.CPPTYPE_INT32: (32, True),
    Field.CPPTYPE_INT64: (64, True),
    Field.CPPTYPE_UINT32: (32, False),
    Field.CPPTYPE_UINT64: (64, False),
}
_FLOATS: Final = {Field.CPPTYPE_FLOAT: 32, Field.CPPTYPE_DOUBLE: 64}
_TEXTS: Final = {
    "google.protobuf.Timestamp": '"2026-01-31T12:00:00Z"',
    "google.protobuf.Duration": '"1.5s"',
    "google.protobuf.FieldMask": '"name,address.city"',
}
_FREE_JSON: Final = ("google.protobuf.Struct", "google.protobuf.Value", "google.protobuf.ListValue")
"""Known by name, as in the library: where a record has such a type, its file is the schema and has another name."""
_ANY: Final = "google.protobuf.Any"
_BELOW_NANOSECONDS: Final = re.compile(r"\.[0-9]{9}0*[1-9]")


def checked_message(descriptor: Any, value: Any, depth: int = 0) -> Any:
    """The document with Python's numbers, for `json_format.ParseDict`. Raises DataMisfit."""
    if depth > DEPTH_MAX:
        raise DataMisfit(f"the Protobuf message is nested more than {DEPTH_MAX} levels deep")
    if descriptor.full_name in _TEXTS:
        return _well_known_text(descriptor, value)
    if descriptor.file.name == WRAPPERS_FILE:
        return _single(descriptor.fields_by_name["value"], value, depth)
    if descriptor.full_name in _FREE_JSON:
        return _free_json(value)
    if not isinstance(value, dict):
        raise expected(f"an object with the fields of {descriptor.full_name}", value)
    if descriptor.full_name == _ANY and value:
        return _any(descriptor, value, depth)
    checked: dict[str, Any] = {}
    given: dict[Any, str] = {}
    for name, item in value.items():
        try:
            field = _field_named(descriptor, name)
            other = given.setdefault(field if item is None else field.containing_oneof or field, name)
            if other != name:
                raise DataMisfit(f"the field cannot be given together with the field {other!r}")
            checked[name] = _field_value(field, item, depth)
        except DataMisfit as error:
            error.within(name)
            raise
    for field in descriptor.fields:
        if field.is_required and value.get(field.name) is None and value.get(field.json_name) is None:
            raise DataMisfit("the required field is missing").within(field.name)
    return checked


def _field_named(descriptor: Any, name: str) -> Any:
    codec.utf8(name)
    if name in descriptor.fields_by_name:
        return descriptor.fields_by_name[name]
    for field in (*descriptor.fields, *descriptor.file.pool.FindAllExtensions(descriptor)):
        if name == (f"[{field.full_name}]" if field.is_extension else field.json_name):
            return field
    raise codec.unknown_name("field", name, [field.name for field in descriptor.fields])


def _field_value(field: Any, value: Any, depth: int) -> Any:
    """Null leaves a field unset."""
    if value is None:
        return None
    if not field.is_repeated:
        return _single(field, value, depth)
    if is_map(field):
        return _map(field.message_type.fields_by_name, value, depth)
    if not isinstance(value, list):
        raise expected("an array", value)
    return [_item(field, index, item, depth) for index, item in enumerate(value)]


def _map(entry: Any, value: Any, depth: int) -> dict[str, Any]:
    if not isinstance(value, dict):
        raise expected("an object", value)
    checked = {}
    for name, item in value.items():
        is_boolean = entry["key"].cpp_type == Field.CPPTYPE_BOOL
        given = {"true": True, "false": False}.get(name, name) if is_boolean else name
        key = str(_item(entry["key"], name, given, depth))
        if key in checked:
            raise DataMisfit("the Protobuf map has a duplicate key").within(name)
        checked[name if is_boolean else key] = _item(entry["value"], name, item, depth)
    return checked


def _item(field: Any, step: str | int, value: Any, depth: int) -> Any:
    try:
        return _single(field, value, depth)
    except DataMisfit as error:
        error.within(step)
        raise


def _single(field: Any, value: Any, depth: int) -> Any:
    if field.message_type is not None:
        return checked_message(field.message_type, value, depth + 1)
    if field.enum_type is not None:
        return _enum(field.enum_type, value)
    if field.cpp_type in _INTEGERS:
        bits, signed = _INTEGERS[field.cpp_type]
        return codec.integer(value, bits, signed=signed, quoted=True)
    if field.cpp_type in _FLOATS:
        number = codec.floating(value, _FLOATS[field.cpp_type], quoted=True)
        return number if math.isfinite(number) else value
    if field.cpp_type == Field.CPPTYPE_BOOL:
        if not isinstance(value, bool):
            raise expected("true or false", value)
        return value
    if field.type == Field.TYPE_BYTES:
        return base64.urlsafe_b64encode(codec.from_base64(value)).decode()  # the alphabet that the library decodes
    return codec.utf8(value).decode()


def _enum(descriptor: Any, value: Any) -> Any:
    if value is None and descriptor.full_name == "google.protobuf.NullValue":
        return None
    if not isinstance(value, str):
        return codec.integer(value, 32)
    if codec.utf8(value).decode() not in descriptor.values_by_name:
        raise codec.unknown_name("symbol", value, [symbol.name for symbol in descriptor.values])
    return value


def _well_known_text(descriptor: Any, value: Any) -> Any:
    if isinstance(value, str) and _BELOW_NANOSECONDS.search(value):
        raise DataMisfit(f"{codec.shown(value)} is more precise than nanoseconds")
    try:
        json_format.ParseDict(value, message_factory.GetMessageClass(descriptor)())
    except json_format.Error, ValueError, TypeError, OverflowError:
        raise expected(f"a {descriptor.name} like {_TEXTS[descriptor.full_name]}", value) from None
    return value


def _free_json(value: Any) -> Any:
    """The content of a Struct, whose numbers are doubles."""
    if not isinstance(value, dict | list):
        return codec.floating(value, 64) if codec.is_number(value) else value
    checked: dict[Any, Any] = {}
    for step, item in value.items() if isinstance(value, dict) else enumerate(value):
        try:
            checked[step] = _free_json(item)
        except DataMisfit as error:
            error.within(step)
            raise
    return checked if isinstance(value, dict) else list(checked.values())


def _any(descriptor: Any, value: dict[str, Any], depth: int) -> dict[str, Any]:
    fields = dict(value)
    url = fields.pop("@type", None)
    try:
        packed = descriptor.file.pool.FindMessageTypeByName(codec.utf8(url).decode().rpartition("/")[2])
    except KeyError, DataMisfit:
        raise expected("the type URL of a message that the schema defines or imports", url).within("@type") from None
    if packed.full_name not in (*_TEXTS, *_FREE_JSON, _ANY) and packed.file.name != WRAPPERS_FILE:
        return {"@type": url, **checked_message(packed, fields, depth + 1)}
    if fields.keys() != {"value"}:
        raise DataMisfit(f"a Protobuf Any that holds a {packed.name} must have only the fields @type and value")
    return {"@type": url, "value": checked_message(packed, fields["value"], depth + 1)}
