"""Turns the records of a case into bytes, and results back into values."""

import base64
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
from logctl.wire.records import header_section

KAFKA = {"INTEGER": ">i", "BIGINT": ">q", "DOUBLE": ">d"}


def part_of(relation, part):
    if part == "key":
        return relation.key_columns, relation.key_format, relation.key_options
    values = [column for column in relation.value_columns if column.name not in dict(relation.header_columns)]
    return values, relation.value_format, relation.value_options


def payload_type(relation, part):
    columns, data_format, options = part_of(relation, part)
    row = row_type(columns)
    is_bare = len(columns) == 1 if part == "key" else options.is_wrapped is False
    if data_format.startswith("PROTOBUF"):
        is_bare &= data_format == "PROTOBUF_NOSR" and row.members[0].kind == "STRUCT"
    return row.members[0] if is_bare else row


def plain_class(relation, part, registry):
    """Return the class of a message without a schema id."""
    text = proto_schema(payload_type(relation, part), part_of(relation, part)[2].nullable)
    return registry.message_class(registry.add("without registry", SchemaSource("PROTOBUF", text)))


def encode(value, relation, part, registry):
    columns, data_format, options = part_of(relation, part)
    if value is None:
        return None
    if data_format == "JSON":
        return dumps(value).encode()
    if data_format in ("DELIMITED", "NONE") or not columns:
        return as_text(value).encode()
    if data_format == "KAFKA":
        code = KAFKA.get(columns[0].type)
        return struct.pack(code, float(value) if code == ">d" else int(value)) if code else as_text(value).encode()
    if data_format == "PROTOBUF_NOSR":
        return filled(plain_class(relation, part, registry), value)
    subject, root = f"{relation.topic}-{part}", payload_type(relation, part)
    number = options.schema_id or getattr(registry.version(subject), "id", None)
    if number is None or number in registry.written_by_logctl:
        text = "{}" if data_format == "JSON_SR" else dumps(avro_schema(root, "Row"))
        text = proto_schema(root, options.nullable) if data_format == "PROTOBUF" else text
        # Under another subject, so that logctl does not write in this schema.
        number, options = registry.add(f"{subject}/input", SchemaSource(SCHEMA_TYPES[data_format], text)), None
    head, source = b"\0" + number.to_bytes(4), registry.schema(number)
    if source.schema_type == "AVRO":
        schema = json.loads(source.text)
        known = [json.loads(registry.version(r.subject).source.text) for r in source.references]
        return head + avro_write(value, schema, named_types([schema, known], {}))
    if source.schema_type == "JSON":
        return head + dumps(value).encode()
    names = list(registry.message_class(number).DESCRIPTOR.file.message_types_by_name)
    wanted = options and options.schema_name
    indexes = bytes([2, 2 * names.index(wanted.rpartition(".")[2])]) if wanted else b"\0"
    return head + indexes + filled(registry.message_class(number, indexes), value)


def filled(message_class, value):
    message = message_class()
    proto_fill(message, value)
    return message.SerializeToString()


def headers_of(record):
    """Return the header section of a record of a case."""
    pairs = ((header["KEY"], header["VALUE"]) for header in record.get("headers", ()))
    return header_section([(name, None if value is None else base64.b64decode(value)) for name, value in pairs])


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
    columns, data_format, _ = part_of(relation, part)
    if data is None:
        return None
    if data_format in ("DELIMITED", "NONE") or not columns:
        return data.decode()
    if data_format == "KAFKA":
        code = KAFKA.get(columns[0].type)
        return struct.unpack(code, data)[0] if code else data.decode(errors="replace")
    if data_format in ("JSON", "JSON_SR"):
        return doubles(loads(data[5 * (data_format == "JSON_SR") :]), payload_type(relation, part))
    if data_format == "PROTOBUF_NOSR":
        return proto_read(plain_class(relation, part, registry).FromString(data))
    number = int.from_bytes(data[1:5])
    if data_format == "AVRO":
        schema = json.loads(registry.schema(number).text)
        return avro_read(io.BytesIO(data[5:]), schema, named_types(schema, {}))
    start = 6 + data[5] // 2
    return proto_read(registry.message_class(number, data[5:start]).FromString(data[start:]))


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
        if record["window"]["type"].upper() == "SESSION":
            key += struct.pack(">q", record["window"]["end"])
        key += struct.pack(">q", record["window"]["start"])
    return key, value, record.get("timestamp", 0)


def decode_record(key, value, time_ms, relation, registry):
    out = {"timestamp": time_ms}
    if relation.has_sessions and key is not None:
        end, start = struct.unpack(">qq", key[-16:])
        key, out["window"] = key[:-16], {"start": start, "end": end, "type": "session"}
    elif relation.is_windowed and key is not None:
        key, out["window"] = key[:-8], {"start": struct.unpack(">q", key[-8:])[0]}
    return out | {"key": decode(key, relation, "key", registry), "value": decode(value, relation, "value", registry)}
