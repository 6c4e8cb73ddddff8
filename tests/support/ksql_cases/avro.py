"""Writes and reads Avro as Connect's converter does, without logctl's codecs."""

import base64
import struct
from decimal import Decimal

from support.ksql_cases.cases import AdapterGap, as_text, unscaled

AVRO = {"BOOLEAN": "boolean", "INTEGER": "int", "BIGINT": "long", "DOUBLE": "double", "VARCHAR": "string"}
AVRO |= {"BLOB": "bytes", "DATE": {"type": "int", "logicalType": "date"}}
AVRO |= {"TIME": {"type": "int", "logicalType": "time-millis"}}
AVRO |= {"TIMESTAMP": {"type": "long", "logicalType": "timestamp-millis"}}


def avro_schema(kind, name):
    def field(label, of):
        return {"name": label, "type": ["null", of], "default": None}

    if kind.kind == "STRUCT":
        return {
            "type": "record",
            "name": name,
            "fields": [field(n, avro_schema(m, f"{name}_{n}")) for n, m in kind.fields()],
        }
    if kind.kind == "ARRAY":
        return {"type": "array", "items": ["null", avro_schema(kind.members[0], name)]}
    if kind.kind == "MAP":  # Connect's form of a map whose keys are optional
        fields = [field("key", "string"), field("value", avro_schema(kind.members[0], name + "_V"))]
        return {
            "type": "array",
            "items": {"type": "record", "name": name, "fields": fields, "connect.internal.type": "MapEntry"},
        }
    if kind.kind == "DECIMAL":
        return {"type": "bytes", "logicalType": "decimal", "precision": kind.precision, "scale": kind.scale}
    return AVRO[kind.kind]


def varint(number):
    number, out = (number << 1) ^ (number >> 63), b""
    while number > 127:
        out, number = out + bytes([number & 127 | 128]), number >> 7
    return out + bytes([number])


def resolved(schema, names):
    while isinstance(schema, dict) and not isinstance(schema["type"], str):
        schema = schema["type"]
    if isinstance(schema, str):
        schema = names.get(schema.rpartition(".")[2], {"type": schema})
    return schema


def named_types(schema, names):
    for part in schema.values() if isinstance(schema, dict) else schema if isinstance(schema, list) else ():
        named_types(part, names)
    if isinstance(schema, dict) and schema.get("type") in ("record", "enum", "fixed"):
        names[schema["name"].rpartition(".")[2]] = schema
    return names


def avro_write(value, schema, names):
    schema = resolved(schema, names)
    if isinstance(schema, list):
        for index, branch in enumerate(schema):
            if (resolved(branch, names)["type"] == "null") == (value is None):
                return varint(index) + avro_write(value, branch, names)
        raise AdapterGap("no branch of a union fits")
    kind = schema["type"]
    if kind == "null":
        return b""
    if value is None:
        raise AdapterGap("null for a required Avro field")
    if kind == "record":
        given = {k.upper(): v for k, v in value.items()}
        return b"".join(
            avro_write(value.get(f["name"], given.get(f["name"].upper(), f.get("default"))), f["type"], names)
            for f in schema["fields"]
        )
    if kind in ("array", "map"):
        if kind == "map":
            items = [avro_write(k, "string", names) + avro_write(v, schema["values"], names) for k, v in value.items()]
        else:
            value = [{"key": k, "value": v} for k, v in value.items()] if isinstance(value, dict) else value
            items = [avro_write(item, schema["items"], names) for item in value]
        return (varint(len(items)) + b"".join(items) if items else b"") + b"\0"
    return _write_scalar(value, schema)


def _write_scalar(value, schema):
    kind = schema["type"]
    if kind in ("string", "bytes"):
        if schema.get("logicalType") == "decimal":
            data = unscaled(value, schema.get("scale", 0))
        else:
            data = as_text(value).encode() if kind == "string" else base64.b64decode(value)
        return varint(len(data)) + data
    if kind == "enum":
        return varint(schema["symbols"].index(value))
    if kind == "boolean":
        return bytes([str(value).lower() == "true"])
    return (
        varint(int(value)) if kind in ("int", "long") else struct.pack("<d" if kind == "double" else "<f", float(value))
    )


def _read_number(data):
    total = shift = 0
    while (byte := data.read(1)[0]) > 127:
        total, shift = total | (byte & 127) << shift, shift + 7
    total |= byte << shift
    return (total >> 1) ^ -(total & 1)


def is_map_entry(schema, names):
    schema = resolved(schema, names)
    return isinstance(schema, dict) and "MapEntry" in (schema.get("connect.internal.type"), schema.get("name"))


def avro_read(data, schema, names):
    schema = resolved(schema, names)
    if isinstance(schema, list):
        return avro_read(data, schema[_read_number(data)], names)
    kind = schema["type"]
    if kind == "record":
        return {f["name"]: avro_read(data, f["type"], names) for f in schema["fields"]}
    if kind in ("array", "map"):
        items = []
        while count := _read_number(data):
            for _ in range(count):
                key = avro_read(data, "string", names) if kind == "map" else None
                items.append((key, avro_read(data, schema["values" if kind == "map" else "items"], names)))
        if kind == "array" and is_map_entry(schema["items"], names):
            return {str(entry["key"]): entry["value"] for _, entry in items}
        return dict(items) if kind == "map" else [item for _, item in items]
    return _read_scalar(data, schema)


def _read_scalar(data, schema):
    kind, logical = schema["type"], schema.get("logicalType", "")
    if kind in ("string", "bytes"):
        raw = data.read(_read_number(data))
        if logical == "decimal":
            return Decimal(int.from_bytes(raw, signed=True)).scaleb(-schema.get("scale", 0))
        return raw.decode() if kind == "string" else base64.b64encode(raw).decode()
    if kind in ("int", "long"):
        return Decimal(_read_number(data)) / 1000 if logical.endswith("micros") else _read_number(data)
    if kind == "enum":
        return schema["symbols"][_read_number(data)]
    if kind in ("double", "float"):
        return struct.unpack("<d", data.read(8))[0] if kind == "double" else struct.unpack("<f", data.read(4))[0]
    return None if kind == "null" else data.read(1) == b"\1"
