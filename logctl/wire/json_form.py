"""Messages as the JSON converters of Apache Kafka write them, which its tools print.

Names are in camel case, bytes in base64, identifiers in its URL-safe form without padding; of records only the size. A
tagged field with its default is left out.
"""

from __future__ import annotations

from base64 import b64encode, urlsafe_b64encode
from typing import Any

from logctl.wire.field_table import Array, Type
from logctl.wire.schema import RECORDS, UUID, Struct


def json_form(held: Struct, version: int) -> dict[str, Any]:
    """The fields that this version has, in order, as values that JSON can hold."""
    form: dict[str, Any] = {}
    for entry in held.fields:
        value = getattr(held, entry.name)
        if version not in entry.versions or (version in entry.tagged and value == entry.fresh_default()):
            continue
        name = _camel_case(entry.name)
        if entry.type is RECORDS and value is not None:
            form[f"{name}SizeInBytes"] = len(value)
        else:
            form[name] = _value(entry.type, value, version)
    return form


def _camel_case(name: str) -> str:
    first, *others = name.replace("kraft", "k_raft").split("_")
    return first + "".join(word.capitalize() for word in others)


def _value(kind: Type, value: Any, version: int) -> Any:
    if value is None:
        return None
    if isinstance(kind, Array):
        return [_value(kind.element, one, version) for one in value]
    if isinstance(value, Struct):
        return json_form(value, version)
    if kind is UUID:
        return urlsafe_b64encode(value).decode().rstrip("=")
    return b64encode(value).decode() if isinstance(value, bytes | bytearray | memoryview) else value
