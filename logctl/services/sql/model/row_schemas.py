"""The Avro, Protobuf or JSON schema of columns, in which every value may be null, and the Avro data of a row. Pure."""

from __future__ import annotations

import json
import struct
from base64 import b64decode
from collections.abc import Callable
from datetime import date, datetime, time, timedelta
from typing import Any, Final

from logctl.schemas.codecs.codec import zigzag
from logctl.schemas.protobuf.fields import DECIMAL_MESSAGE, WRAPPERS_FILE
from logctl.services.sql.model.formats.column_types import ColumnType, with_connect_times
from logctl.services.sql.model.formats.rules import RecordPart
from logctl.services.sql.model.schema_columns import CONNECT_DECIMAL, CONNECT_TIMES

_AVRO: Final = {
    "BOOLEAN": "boolean",
    "INTEGER": "int",
    "BIGINT": "long",
    "DOUBLE": "double",
    "VARCHAR": "string",
    "BLOB": "bytes",
    "DATE": {"type": "int", "logicalType": "date"},
    "TIME": {"type": "long", "logicalType": "time-micros"},
    "TIMESTAMP": {"type": "long", "logicalType": "timestamp-micros"},
}
_CONNECT_AVRO: Final = {
    "DATE": _AVRO["DATE"],
    "TIME": {"type": "int", "logicalType": "time-millis"},
    "TIMESTAMP": {"type": "long", "logicalType": "timestamp-millis"},
}
_CONNECT_JSON_SCHEMA: Final = {
    kind: {"type": "integer", "title": title, "connect.type": "int64" if kind == "TIMESTAMP" else "int32"}
    for title, kind in CONNECT_TIMES.items()
}
_JSON_SCHEMA: Final[dict[str, dict[str, str]]] = {
    "BOOLEAN": {"type": "boolean"},
    "INTEGER": {"type": "integer", "connect.type": "int32"},
    "BIGINT": {"type": "integer", "connect.type": "int64"},
    "DOUBLE": {"type": "number", "connect.type": "float64"},
    "VARCHAR": {"type": "string"},
    "BLOB": {"type": "string", "contentEncoding": "base64"},
    "DATE": {"type": "string", "format": "date"},
    "TIME": {"type": "string", "format": "time"},
    "TIMESTAMP": {"type": "string", "format": "date-time"},
}
_CONNECT_TYPES: Final = {"MAP": "map", "DECIMAL": "bytes", "BLOB": "bytes"}
"""Without these, Connect's converter reads an empty struct, a double and a string."""
_PROTOBUF: Final = {
    "BOOLEAN": ("bool",),
    "INTEGER": ("int32",),
    "BIGINT": ("int64",),
    "DOUBLE": ("double",),
    "VARCHAR": ("string",),
    "BLOB": ("bytes",),
    "DATE": (".google.type.Date", "google/type/date.proto"),
    "TIME": (".google.type.TimeOfDay", "google/type/timeofday.proto"),
    "TIMESTAMP": (".google.protobuf.Timestamp", "google/protobuf/timestamp.proto"),
    "DECIMAL": (f".{DECIMAL_MESSAGE}", "confluent/meta.proto", "confluent/type/decimal.proto"),
}
"""The type, and the files that it needs."""
_WRAPPERS: Final = {
    "BOOLEAN": "Bool",
    "INTEGER": "Int32",
    "BIGINT": "Int64",
    "DOUBLE": "Double",
    "VARCHAR": "String",
    "BLOB": "Bytes",
}
_EPOCH: Final = datetime(1970, 1, 1)
_MICROSECOND: Final = timedelta(microseconds=1)
_MILLISECOND: Final = timedelta(milliseconds=1)
_DAY: Final = timedelta(days=1)
_DOUBLE: Final = struct.Struct("<d")


def schema_text(part: RecordPart) -> str:
    """Return the schema that logctl gives the part's columns."""
    root, name = own_type(part), part.options.schema_name
    if part.format == "AVRO":
        return json.dumps(_avro_type(root, name or f"logctl.{part.name.title()}", set() if name else None))
    if part.format == "JSON_SR":
        return json_schema_text(root, name or part.name.title())
    package, _, name = (name or f"logctl.{part.name.title()}").rpartition(".")
    imports: set[str] = set()
    message = _message(root, name, part, imports)
    head = ['syntax = "proto3";', *[f"package {package};"] * bool(package)]
    return "\n".join((*head, *(f'import "{file}";' for file in sorted(imports)), message))


def own_type(part: RecordPart) -> ColumnType:
    """Return the type of `schema_text`."""
    return with_connect_times(part.root_type) if part.has_connect_times else part.root_type


def json_schema_text(root: ColumnType, title: str, *, for_java: bool = True) -> str:
    """Without `for_java`, the JSON Schema is that of release 0.3."""
    return json.dumps({"title": title} | _json_schema(root, for_java))


def has_map_entries(part: RecordPart) -> bool:
    """Return whether `schema_text` has maps in Connect's form, in which a value can be null."""
    return part.format == "PROTOBUF_NOSR" or part.options.nullable is not None


def _avro_type(column_type: ColumnType, full_name: str, taken: set[str] | None) -> Any:
    """`taken`: the names so far, if the user has named the schema. Inner records are then named as by Connect, so that
    Java's classes can be generated for them."""
    kind = column_type.kind
    if kind == "STRUCT":
        while taken is not None and full_name in taken:
            full_name += "_"
        if taken is not None:
            taken.add(full_name)
        inner = "{}.{}_" if taken is None else "{}_{}"
        fields = [
            {"name": name, "type": ["null", _avro_type(member, inner.format(full_name, name), taken)], "default": None}
            for name, member in column_type.fields()
        ]
        return {"type": "record", "name": full_name, "fields": fields}
    if column_type.is_nested:
        member = ["null", _avro_type(column_type.members[0], full_name, taken)]
        return {"type": kind.lower(), "items" if kind == "ARRAY" else "values": member}
    if column_type.has_connect_form:
        return _CONNECT_AVRO[kind]
    size = {"precision": column_type.precision, "scale": column_type.scale}
    return {"type": "bytes", "logicalType": "decimal", **size} if kind == "DECIMAL" else _AVRO[kind]


def _json_schema(column_type: ColumnType, for_java: bool) -> dict[str, Any]:
    if column_type.has_connect_form:
        return _CONNECT_JSON_SCHEMA[column_type.kind]
    schema = _json_keywords(column_type, [_nullable(member, for_java) for member in column_type.members])
    if for_java and column_type.kind == "TIME":
        return schema | {"format": "time-local"}  # `time` needs an offset, and Java's deserializer checks formats
    if for_java and column_type.kind in _CONNECT_TYPES:
        return schema | {"connect.type": _CONNECT_TYPES[column_type.kind]}
    return schema


def _nullable(column_type: ColumnType, for_java: bool) -> dict[str, Any]:
    """Connect's converter ignores `connect.type` beside a list of types."""
    schema = _json_schema(column_type, for_java)
    if for_java and (column_type.has_connect_form or column_type.kind in (*_CONNECT_TYPES, "INTEGER")):
        return {"oneOf": [{"type": "null"}, schema]}
    return schema | {"type": [schema["type"], "null"]}


def _json_keywords(column_type: ColumnType, members: list[dict[str, Any]]) -> dict[str, Any]:
    """Objects are closed, so that adding a column is a compatible change."""
    if column_type.kind == "STRUCT":
        properties = dict(zip(column_type.names, members, strict=True))
        return {"type": "object", "properties": properties, "additionalProperties": False}
    if column_type.kind == "MAP":
        return {"type": "object", "additionalProperties": members[0]}
    if column_type.kind == "ARRAY":
        return {"type": "array", "items": members[0]}
    if column_type.kind == "DECIMAL":
        parameters = {"connect.decimal.precision": str(column_type.precision), "scale": str(column_type.scale)}
        return {"type": "number", "title": CONNECT_DECIMAL, "connect.parameters": parameters}
    return _JSON_SCHEMA[column_type.kind]


def _message(struct_type: ColumnType, name: str, part: RecordPart, imports: set[str], *, is_entry: bool = False) -> str:
    lines = []
    nullable = part.options.nullable or ("OPTIONAL" if part.format == "PROTOBUF" else None)
    if is_entry and (part.format, nullable) == ("PROTOBUF_NOSR", "OPTIONAL"):
        nullable = None  # Connect leaves out the zeros of an entry, and no schema shows that
    for number, (field, member) in enumerate(struct_type.fields(), 1):
        item, option = member.members[0] if member.kind in ("ARRAY", "MAP") else member, ""
        declared = {"ARRAY": "repeated {}", "MAP": "map<string, {}>"}.get(member.kind)
        if member.kind == "MAP" and has_map_entries(part):
            declared, item_name = "repeated {}", f"Map{number}Entry"
            item = ColumnType("STRUCT", (ColumnType("VARCHAR"), item), ("key", "value"))
            lines.append(_message(item, item_name, part, imports, is_entry=True))
        elif item.kind == "STRUCT":
            item_name = f"Struct{number}"
            lines.append(_message(item, item_name, part, imports))
        elif nullable == "WRAPPER" and item.kind in _WRAPPERS:
            item_name = f".google.protobuf.{_WRAPPERS[item.kind]}Value"
            imports.add(WRAPPERS_FILE)
        else:
            item_name, *files = _PROTOBUF[item.kind]
            imports.update(files)
        if item.kind == "DECIMAL":
            size = {"precision": item.precision, "scale": item.scale}
            parameters = ", ".join(f'{{key: "{key}", value: "{value}"}}' for key, value in size.items())
            option = f" [(confluent.field_meta) = {{params: [{parameters}]}}]"
        declared = declared or ("optional {}" if nullable == "OPTIONAL" else "{}")
        lines.append(f"{declared.format(item_name)} {field} = {number}{option};")
    return "\n".join((f"message {name} {{", *lines, "}"))


def connect_number(text: str, kind: str, cuts_microseconds: bool) -> int:
    """Return the days since 1970, or the milliseconds since midnight or since 1970. Raises ValueError."""
    moment = datetime.fromisoformat(f"1970-01-01T{text}" if kind == "TIME" else text.removesuffix("Z"))
    number, rest = divmod(moment - _EPOCH, _DAY if kind == "DATE" else _MILLISECOND)
    if rest and not cuts_microseconds:
        raise ValueError(f"a {kind} has microseconds, but the schema holds only milliseconds")
    return number


def avro_writer(column_type: ColumnType, cuts_microseconds: bool) -> Callable[[Any], bytes]:
    """Writes a value in the schema of `schema_text`. Numbers with a fraction are given as their text."""
    kind = column_type.kind
    if kind == "DECIMAL":
        return lambda text: _decimal(str(text), column_type.scale)
    if column_type.has_connect_form:
        return lambda text: zigzag(connect_number(text, kind, cuts_microseconds))
    if not column_type.is_nested:
        return _SCALAR_WRITERS[kind]
    members = [avro_writer(member, cuts_microseconds) for member in column_type.members]

    def optional(write: Callable[[Any], bytes], value: Any) -> bytes:
        return b"\0" if value is None else b"\2" + write(value)

    def block(items: list[bytes]) -> bytes:
        return zigzag(len(items)) + b"".join(items) + b"\0" if items else b"\0"

    if kind == "ARRAY":
        return lambda items: block([optional(members[0], item) for item in items])
    if kind == "MAP":
        return lambda items: block([_sized(key.encode()) + optional(members[0], item) for key, item in items.items()])
    return lambda fields: b"".join(map(optional, members, fields.values(), strict=False))


def _sized(data: bytes) -> bytes:
    return zigzag(len(data)) + data


def _decimal(text: str, scale: int) -> bytes:
    whole, _, fraction = text.partition(".")
    unscaled = int(whole + fraction.ljust(scale, "0"))
    return _sized(unscaled.to_bytes(unscaled.bit_length() // 8 + 1, signed=True))


def _microseconds(moment: datetime) -> bytes:
    return zigzag((moment - _EPOCH) // _MICROSECOND)


_SCALAR_WRITERS: Final[dict[str, Callable[[Any], bytes]]] = {
    "BOOLEAN": lambda value: b"\1" if value else b"\0",
    "INTEGER": zigzag,
    "BIGINT": zigzag,
    "DOUBLE": lambda text: _DOUBLE.pack(float(text)),
    "VARCHAR": lambda text: _sized(text.encode()),
    "BLOB": lambda text: _sized(b64decode(text)),
    "DATE": lambda text: zigzag((date.fromisoformat(text) - _EPOCH.date()).days),
    "TIME": lambda text: _microseconds(datetime.combine(_EPOCH, time.fromisoformat(text))),
    "TIMESTAMP": lambda text: _microseconds(datetime.fromisoformat(text.removesuffix("Z"))),
}
