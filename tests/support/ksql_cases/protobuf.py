"""Fills and reads Protobuf messages as Connect's converter does."""

import base64
import datetime as dt
from decimal import Decimal

from support.ksql_cases.cases import as_text, unscaled

EPOCH = dt.date(1970, 1, 1)
PROTO = {
    "BOOLEAN": "bool",
    "INTEGER": "int32",
    "BIGINT": "int64",
    "DOUBLE": "double",
    "VARCHAR": "string",
    "BLOB": "bytes",
}
PROTO |= {"DATE": "google.type.Date", "TIME": "google.type.TimeOfDay", "TIMESTAMP": "google.protobuf.Timestamp"}
PROTO |= {"DECIMAL": "confluent.type.Decimal"}
IMPORTS = {
    "type.Date": "google/type/date",
    "TimeOfDay": "google/type/timeofday",
    "Timestamp": "google/protobuf/timestamp",
}
IMPORTS |= {"type.Decimal": "confluent/type/decimal", "field_meta": "confluent/meta"}
IMPORTS |= {"Value ": "google/protobuf/wrappers"}


def proto_schema(row, nullable=None):
    def message(fields, name):
        lines = []
        for number, (label, kind) in enumerate(fields, 1):
            item, option = kind.members[0] if kind.kind == "ARRAY" else kind, ""
            own = f"{name}x{number}"
            if item.kind == "MAP":  # Connect's form
                own += "Entry"
                lines.append(
                    message([("key", item._replace(kind="VARCHAR", members=())), ("value", item.members[0])], own)
                )
            elif item.kind == "STRUCT":
                lines.append(message(item.fields(), own))
            else:
                own = PROTO[item.kind]
                if nullable == "WRAPPER" and "." not in own:
                    own = f"google.protobuf.{own.title()}Value"
            if item.kind == "DECIMAL":
                sizes = f'{{key: "precision", value: "{item.precision}"}}, {{key: "scale", value: "{item.scale}"}}'
                option = f" [(confluent.field_meta) = {{params: [{sizes}]}}]"
            count = "repeated " if kind.kind in ("ARRAY", "MAP") else "optional " * (nullable == "OPTIONAL")
            lines.append(f"{count}{own} {label} = {number}{option};")
        return f"message {name} {{ {' '.join(lines)} }}"

    body = message(row.fields(), "Row")
    return 'syntax = "proto3"; ' + "".join(f'import "{f}.proto"; ' for w, f in IMPORTS.items() if w in body) + body


def proto_scalar(value, field):
    if field.type == field.TYPE_BYTES:
        return base64.b64decode(value)
    if field.enum_type:
        return field.enum_type.values_by_name[value].number
    convert = {5: float, 6: float, 7: lambda v: str(v).lower() == "true", 9: as_text}
    return convert.get(field.cpp_type, int)(value)


def proto_fill(message, value):
    name = message.DESCRIPTOR.full_name
    message.SetInParent()
    if name == "google.protobuf.Timestamp":
        message.FromMilliseconds(int(value))
        return
    if name == "google.type.Date":
        day = EPOCH + dt.timedelta(int(value))
        value = {"year": day.year, "month": day.month, "day": day.day}
    elif name == "google.type.TimeOfDay":
        value = {
            "hours": value // 3600000,
            "minutes": value // 60000 % 60,
            "seconds": value // 1000 % 60,
            "nanos": value % 1000 * 10**6,
        }
    elif name == "confluent.type.Decimal":
        scale = max(-Decimal(str(value)).as_tuple().exponent, 0)
        value = {"value": base64.b64encode(unscaled(value, scale)), "scale": scale}
    elif message.DESCRIPTOR.file.name.endswith("wrappers.proto"):
        value = {"value": value}
    given = {k.upper(): v for k, v in value.items()}
    for field in message.DESCRIPTOR.fields:
        if (item := given.get(field.name.upper())) is not None:
            _fill_field(message, field, item)


def _fill_field(message, field, item):
    target = getattr(message, field.name)
    if field.message_type and field.message_type.GetOptions().map_entry:
        of = field.message_type.fields_by_name
        for k, v in item.items():
            key = proto_scalar(k, of["key"])
            if of["value"].message_type:
                proto_fill(target[key], v or {})
            elif v is not None:
                target[key] = proto_scalar(v, of["value"])
    elif field.is_repeated:
        for one in [{"key": k, "value": v} for k, v in item.items()] if isinstance(item, dict) else item:
            proto_fill(target.add(), one) if field.message_type else target.append(proto_scalar(one, field))
    elif field.message_type:
        proto_fill(target, item)
    else:
        setattr(message, field.name, proto_scalar(item, field))


def proto_read(message):
    """An unset scalar is [UNSET, its default]: both null and the default pass for it."""
    name = message.DESCRIPTOR.full_name
    if name == "google.protobuf.Timestamp":
        return message.ToMilliseconds()
    if name == "google.type.Date":
        return (dt.date(message.year, message.month, message.day) - EPOCH).days
    if name == "google.type.TimeOfDay":
        return ((message.hours * 60 + message.minutes) * 60 + message.seconds) * 1000 + message.nanos // 10**6
    if name == "confluent.type.Decimal":
        return Decimal(int.from_bytes(message.value, signed=True)).scaleb(-message.scale)
    if message.DESCRIPTOR.file.name.endswith("wrappers.proto"):
        return message.value

    def one(item):
        return (
            proto_read(item)
            if hasattr(item, "DESCRIPTOR")
            else base64.b64encode(item).decode()
            if isinstance(item, bytes)
            else item
        )

    out = {}
    for field in message.DESCRIPTOR.fields:
        item = getattr(message, field.name)
        if field.message_type and field.message_type.GetOptions().map_entry:
            out[field.name] = {str(k): one(item[k]) for k in item}
        elif field.is_repeated and field.message_type and field.message_type.name.endswith("Entry"):
            out[field.name] = {str(entry["key"]): entry["value"] for entry in map(one, item)}
        elif field.is_repeated:
            out[field.name] = [one(each) for each in item]
        elif field.has_presence and not message.HasField(field.name):
            out[field.name] = None if field.message_type else ["<unset>", one(item)]
        else:
            out[field.name] = field.enum_type.values_by_number[item].name if field.enum_type else one(item)
    return out
