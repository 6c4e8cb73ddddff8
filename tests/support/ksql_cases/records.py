"""Turns the records of a case into bytes, and results back into values."""

import decimal
import io
import json
import struct
from decimal import Decimal

from support.ksql_cases.avro import avro_read, avro_schema, avro_write, named_types
from support.ksql_cases.cases import AdapterGap, as_text, dumps, loads
from support.ksql_cases.protobuf import proto_fill, proto_read, proto_schema
from support.ksql_cases.registry import SCHEMA_TYPES

from logctl.common.errors import LogctlError
from logctl.schemas.registry_client import SchemaSource
from logctl.services.sql.model.formats.column_types import row_type

KAFKA = {"INTEGER": ">i", "BIGINT": ">q", "DOUBLE": ">d"}


def part_of(relation, part):
    return (
        (relation.key_columns, relation.key_format)
        if part == "key"
        else (relation.value_columns, relation.value_format)
    )


def encode(value, relation, part, registry):
    columns, data_format = part_of(relation, part)
    if value is None:
        return None
    if data_format == "JSON":
        return dumps(value).encode()
    if data_format in ("DELIMITED", "NONE") or not columns:
        return as_text(value).encode()
    if data_format == "KAFKA":
        code = KAFKA.get(columns[0].type)
        return struct.pack(code, float(value) if code == ">d" else int(value)) if code else as_text(value).encode()
    subject, row = f"{relation.topic}-{part}", row_type(columns)
    if registry is None:
        raise AdapterGap("no registry")
    if (found := registry.version(subject)) is None:
        bare = row.members[0] if part == "key" and len(columns) == 1 else row
        text = (
            proto_schema(row)
            if data_format == "PROTOBUF"
            else dumps(avro_schema(bare, "Row"))
            if data_format == "AVRO"
            else "{}"
        )
        subject += "/input"  # so that logctl does not write in this schema
        registry.register(subject, SchemaSource(SCHEMA_TYPES[data_format], text))
        found = registry.version(subject)
    head = b"\0" + found.id.to_bytes(4)
    if found.source.schema_type == "AVRO":
        schema = json.loads(found.source.text)
        known = [json.loads(registry.version(r.subject).source.text) for r in found.source.references]
        return head + avro_write(value, schema, named_types([schema, known], {}))
    if found.source.schema_type == "JSON":
        return head + dumps(value).encode()
    message = registry.message_class(found.id)()
    proto_fill(message, value)
    return head + b"\0" + message.SerializeToString()


def doubles(value, kind):
    """JSON's numbers as floats where the column is a DOUBLE."""
    if kind.kind == "STRUCT" and isinstance(value, dict):
        members = dict(kind.fields())
        return {k: doubles(v, members[k]) if k in members else v for k, v in value.items()}
    if kind.kind in ("MAP", "ARRAY") and isinstance(value, dict | list):
        of = kind.members[0]
        return (
            {k: doubles(v, of) for k, v in value.items()}
            if isinstance(value, dict)
            else [doubles(v, of) for v in value]
        )
    return float(value) if kind.kind == "DOUBLE" and isinstance(value, Decimal | int) else value


def decode(data, relation, part, registry):
    columns, data_format = part_of(relation, part)
    if data is None:
        return None
    if data_format in ("DELIMITED", "NONE") or not columns:
        return data.decode()
    if data_format == "KAFKA":
        code = KAFKA.get(columns[0].type)
        return struct.unpack(code, data)[0] if code else data.decode(errors="replace")
    if data_format in ("JSON", "JSON_SR"):
        row = row_type(columns)
        return doubles(
            loads(data[5 * (data_format == "JSON_SR") :]),
            row.members[0] if part == "key" and len(columns) == 1 else row,
        )
    number = int.from_bytes(data[1:5])
    if data_format == "AVRO":
        schema = json.loads(registry.schema(number).text)
        return avro_read(io.BytesIO(data[5:]), schema, named_types(schema, {}))
    return proto_read(registry.message_class(number).FromString(data[6:]))


def encode_record(record, relation, registry):
    try:
        key, value = (encode(record.get(part), relation, part, registry) for part in ("key", "value"))
    except (
        ValueError,
        TypeError,
        AttributeError,
        KeyError,
        struct.error,
        LogctlError,
        decimal.InvalidOperation,
    ) as error:
        raise AdapterGap(f"{type(error).__name__}: {error}") from None
    if "window" in record and key is not None:
        key += struct.pack(">q", record["window"]["start"])
    return key, value, record.get("timestamp", 0)


def decode_record(key, value, time_ms, relation, registry):
    out = {"timestamp": time_ms}
    if relation.window_size_ms is not None and key is not None:
        key, out["window"] = key[:-8], {"start": struct.unpack(">q", key[-8:])[0]}
    return out | {"key": decode(key, relation, "key", registry), "value": decode(value, relation, "value", registry)}
