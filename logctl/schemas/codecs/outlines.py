"""Outlines: values that are equal for schemas that read the same bytes as the same fields. Pure.

Docs, aliases, defaults and options do not count, nor whether a type is referenced or written out.
"""

from __future__ import annotations

from typing import Any

from logctl.schemas.avro.types import AvroType
from logctl.schemas.codecs.codec import RegisteredCodec
from logctl.schemas.formats import AVRO


def registered_outline(registered: RegisteredCodec) -> list[Any]:
    """Return the outline of a registry's schema; empty for JSON Schema."""
    if registered.schema_type == AVRO:
        return avro_outline(registered.schema.root)
    return protobuf_outline(registered.codec) if hasattr(registered.codec, "message_types") else []


def avro_outline(root: AvroType) -> list[Any]:
    outline: list[Any] = []
    pending, names = [root], set()
    for avro in pending:
        if avro.name and avro.name in names:
            outline.append(avro.name)
            continue
        names.add(avro.name)
        logical = [avro.properties.get(name) or None for name in ("logicalType", "precision", "scale")]
        fields = [field.name for field in avro.fields]
        outline.append((avro.kind, avro.name, avro.size, avro.symbols, logical, fields, len(avro.members)))
        pending += [*avro.members, *(field.type for field in avro.fields)]
    return outline


def protobuf_outline(codec: Any) -> list[Any]:
    """The order of messages counts, because records name their message by its index."""
    pending = codec.message_types()
    order, messages = [message.full_name for message in pending], {}
    for message in pending:
        if message.full_name not in messages:
            messages[message.full_name] = {field.number: _field_outline(field) for field in message.fields}
            pending += [field.message_type for field in message.fields if field.message_type]
    return [order, messages]


def _field_outline(field: Any) -> tuple[Any, ...]:
    symbols = field.enum_type and {value.name: value.number for value in field.enum_type.values}
    message = field.message_type and field.message_type.full_name
    return field.name, field.json_name, field.type, field.is_repeated, message, symbols
