"""Completes documents in Protobuf's JSON mapping for comparisons. Pure.

The mapping omits a field without presence that has its default value, and writes a 64-bit integer as a string.
"""

from __future__ import annotations

from functools import lru_cache
from typing import Any, Final

from logctl.schemas.codecs.codec import NumberText
from logctl.schemas.protobuf.fields import is_map

_LONG_WRAPPERS: Final = ("google.protobuf.Int64Value", "google.protobuf.UInt64Value")
_SCALAR_FILES: Final = {f"google/protobuf/{name}.proto" for name in ("wrappers", "struct", "timestamp", "duration")}
"""The files of messages that the mapping does not write as objects of their fields."""


def completed(document: Any, message: Any) -> Any:
    """Return a copy of the document with the default values, and with NumberText for 64-bit integers. `message`: the
    descriptor."""
    if message.full_name in _LONG_WRAPPERS:
        return _number(document)
    if message.file.name in _SCALAR_FILES or not isinstance(document, dict):
        return document
    if message.full_name == "google.protobuf.Any":
        if "/" not in document.get("@type", ""):
            return document
        packed = message.file.pool.FindMessageTypeByName(document["@type"].rpartition("/")[2])
        if packed.file.package == "google.protobuf" and "value" in document:
            return {**document, "value": completed(document["value"], packed)}
        return completed(document, packed)
    result = dict(document)
    for name, field, is_implicit in _fields(message):
        if name in document:
            result[name] = _field_value(document[name], field)
        elif is_implicit:
            result[name] = _default(field)
    return result


@lru_cache(maxsize=1024)
def _fields(message: Any) -> list[tuple[str, Any, bool]]:
    """Return the name and the descriptor of each field, and whether the field has no presence."""
    return [(field.name, field, not field.has_presence) for field in message.fields]


def _field_value(value: Any, field: Any) -> Any:
    if isinstance(value, dict) and is_map(field):
        return {key: _item(item, field.message_type.fields_by_name["value"]) for key, item in value.items()}
    if isinstance(value, list) and field.is_repeated:
        return [_item(item, field) for item in value]
    return _item(value, field)


def _item(value: Any, field: Any) -> Any:
    if field.message_type is not None:
        return completed(value, field.message_type)
    return _number(value) if field.cpp_type in (field.CPPTYPE_INT64, field.CPPTYPE_UINT64) else value


def _number(value: Any) -> Any:
    """Return NumberText, unless a mask has replaced the integer."""
    return NumberText(value) if str(value).removeprefix("-").isdecimal() else value


def _default(field: Any) -> Any:
    if field.is_repeated:
        return {} if is_map(field) else []
    if field.enum_type is not None:
        return None if field.enum_type.full_name == "google.protobuf.NullValue" else field.enum_type.values[0].name
    return "" if field.type == field.TYPE_BYTES else _item(field.default_value, field)
