"""The columns of an Avro, Protobuf or JSON schema. Pure.

A field that SQL has no type for is JSON: a union of several types, a recursive type, an object without fixed fields.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import replace
from typing import Any, Final

from logctl.schemas.avro.types import NO_DEFAULT, AvroType, avro_logical_type
from logctl.schemas.protobuf.fields import DECIMAL_MESSAGE, WRAPPERS_FILE, is_map
from logctl.services.sql.model.continuous.plan import SqlColumn
from logctl.services.sql.model.formats.column_types import CLOCK_TYPES, INTEGER_BITS, TEMPORAL, ColumnType
from logctl.services.sql.model.schemas import FieldPath

DECLARED_TYPES: Final = {
    "JSON": ColumnType("VARCHAR"),
    "TIMESTAMP_NS": ColumnType("TIMESTAMP"),
    "TIMESTAMPTZ": ColumnType("TIMESTAMP"),
    "UBIGINT": ColumnType("DECIMAL", precision=20),
}
"""Streams and tables have fewer types than ad-hoc queries."""
ADHOC_TYPES: Final = {"BLOB": ColumnType("VARCHAR"), "TIMESTAMPTZ": ColumnType("VARCHAR")}
"""`json_transform` does not decode base64, and ignores the offset of a time."""

CONNECT_DECIMAL: Final = "org.apache.kafka.connect.data.Decimal"

CONNECT_TIMES: Final = {f"org.apache.kafka.connect.data.{kind.title()}": kind for kind in TEMPORAL}
_UNKNOWN_PRECISION: Final = (None, 64, "64")
"""Connect's converters write 64 for a decimal without a precision."""
_SCALE: Final = re.compile("-?[0-9]{1,3}")
_JSON_BRANCHES: Final = ("io.confluent.connect.json.oneof.field.", "connect_union_field_")
"""What Connect's converter puts before the number of a union's branch."""
_MAP_KEYS: Final = ("VARCHAR", "BOOLEAN", "INTEGER", "BIGINT")
_JSON: Final = ColumnType("JSON")
_TYPES_MAX: Final = 10_000
_DEPTH_MAX: Final = 12
_AVRO: Final = {"boolean": "BOOLEAN", "int": "INTEGER", "long": "BIGINT", "float": "DOUBLE", "double": "DOUBLE"}
_CPP_TYPES: Final = {1: "INTEGER", 2: "BIGINT", 3: "BIGINT", 4: "UBIGINT", 5: "DOUBLE", 6: "DOUBLE", 7: "BOOLEAN"}
_MESSAGES: Final = {
    "google.protobuf.Timestamp": "TIMESTAMP_NS",
    "google.protobuf.Duration": "VARCHAR",
    "google.protobuf.FieldMask": "VARCHAR",
    "google.type.Date": "DATE",
    "google.type.TimeOfDay": "TIME",
}
_JSON_FORMATS: Final = {"date": "DATE", "time": "TIME", "time-local": "TIME", "date-time": "TIMESTAMPTZ"}


def as_columns(root: ColumnType, anonymous_name: str, replaced: Mapping[str, ColumnType]) -> tuple[SqlColumn, ...]:
    """The fields of a STRUCT; any other type is a single column."""
    fields = root.fields() if root.kind == "STRUCT" else [(anonymous_name, root)]
    return tuple(SqlColumn(name, str(with_types(member, replaced))) for name, member in fields)


def with_types(column_type: ColumnType, replaced: Mapping[str, ColumnType]) -> ColumnType:
    members = tuple(with_types(member, replaced) for member in column_type.members)
    return replaced.get(column_type.kind) or column_type._replace(members=members)


def with_text_at(column_type: ColumnType, paths: Collection[FieldPath]) -> ColumnType:
    """With VARCHAR at the end of each path. All items of an array or a map have one type."""
    if not paths or column_type.kind == "JSON":
        return column_type
    if () in paths or not column_type.members:
        return ColumnType("VARCHAR")
    if column_type.kind != "STRUCT":
        return column_type._replace(members=(with_text_at(column_type.members[0], {path[1:] for path in paths}),))
    members = (with_text_at(one, {path[1:] for path in paths if path[0] == name}) for name, one in column_type.fields())
    return column_type._replace(members=tuple(members))


def with_time_numbers(avro: AvroType, declared: ColumnType) -> AvroType:
    """Return the schema without the logical types of the dates and times that are declared as integers."""
    if declared.kind in INTEGER_BITS and avro_logical_type(avro) in TEMPORAL:
        return replace(avro, properties={})
    if avro.kind == "record" and declared.kind == "STRUCT":
        members = {name.lower(): member for name, member in declared.fields()}
        types = [with_time_numbers(field.type, members.get(field.name.lower(), _JSON)) for field in avro.fields]
        return replace(avro, fields=[replace(field, type=of) for field, of in zip(avro.fields, types, strict=True)])
    if avro.kind == "array" and declared.kind == "MAP":
        declared = ColumnType("ARRAY", (ColumnType("STRUCT", declared.members, ("value",)),))
    if avro.kind == "union" or avro.kind == declared.kind.lower():
        inner = declared if avro.kind == "union" else next(iter(declared.members), _JSON)
        return replace(avro, members=tuple(with_time_numbers(member, inner) for member in avro.members))
    return avro


def union_struct(declared: ColumnType, registered: ColumnType, path: FieldPath = ()) -> FieldPath:
    """Return the path of a declared STRUCT that stands for a union or oneof, or else an empty path."""
    if declared.kind != "STRUCT":
        is_alike = declared.is_nested and declared.kind == registered.kind
        return union_struct(declared.members[0], registered.members[0], path) if is_alike else ()
    fields = {name.lower(): member for name, member in registered.fields()} if registered.kind == "STRUCT" else {}
    for name, member in declared.fields():
        if name.lower() in fields:
            if inner := union_struct(member, fields[name.lower()], (*path, name)):
                return inner
        elif name.lower() in registered.union_names and (member.kind == "STRUCT" or not fields):
            return (*path, name) if fields or not path else path
    return ()


class SchemaTypes:
    """For one schema. A named type may be used many times, so the number of types that are spelled out is limited.

    `as_connect`: with the types that Kafka Connect's converters give. `outer`: the types that enclose this one.
    `added_fields`: gives the fields that a Protobuf message has gained in a later version."""

    def __init__(self, *, as_connect: bool = False, added_fields: Callable[[Any], list[Any]] = lambda _: []) -> None:
        self._added_fields = added_fields
        self._as_connect = as_connect
        self._left = _TYPES_MAX

    def of_avro(self, avro: AvroType, outer: tuple[Any, ...] = ()) -> ColumnType:
        logical, inner = avro_logical_type(avro), (*outer, avro)
        if self._is_cut(avro, outer):
            return _JSON
        if logical == "DECIMAL":
            return self._decimal(avro.properties["precision"], avro.properties.get("scale", 0))
        if avro.kind == "union":
            branches = [branch for branch in avro.members if branch.kind != "null"]
            return self.of_avro(branches[0], outer) if len(branches) == 1 else _avro_union(branches)
        if avro.kind == "record":
            struct = _struct(((field.name, self.of_avro(field.type, inner)) for field in avro.fields), outer)
            return _with_avro_defaults(struct, avro)
        if avro.kind == "array" and _is_avro_entry(avro.members[0]):
            return self._of_entries(self.of_avro(avro.members[0], inner))
        if avro.kind in ("array", "map"):
            return ColumnType(avro.kind.upper(), (self.of_avro(avro.members[0], inner),))
        if logical in CLOCK_TYPES:
            return ColumnType(logical, has_microseconds=not avro.properties["logicalType"].endswith("millis"))
        return ColumnType(logical or _AVRO.get(avro.kind) or ("BLOB" if avro.kind in ("bytes", "fixed") else "VARCHAR"))

    def of_message(self, message: Any, outer: tuple[Any, ...] = ()) -> ColumnType:
        """`message`: a Protobuf descriptor."""
        if self._is_cut(message, outer):
            return _JSON
        fields = (*message.fields, *self._added_fields(message))
        struct = _struct(((field.name, self._of_field(field, (*outer, message))) for field in fields), outer)
        names = [oneof.name.lower() for oneof in message.oneofs]
        return struct._replace(union_names=(*names, *(f"{name}_{number}" for number, name in enumerate(names))))

    def _of_field(self, field: Any, outer: tuple[Any, ...]) -> ColumnType:
        if is_map(field):
            return ColumnType("MAP", (self._of_item(field.message_type.fields_by_name["value"], outer),))
        item = self._of_item(field, outer)
        entry = field.message_type if field.is_repeated else None
        if entry is not None and entry.name.endswith("Entry") and not any(part.is_repeated for part in entry.fields):
            return self._of_entries(item)
        return ColumnType("ARRAY", (item,)) if field.is_repeated else item

    def _of_entries(self, entry: ColumnType) -> ColumnType:
        """`entry`: the type of the items of an array that may be a map in Connect's form."""
        if self._as_connect and entry.names == ("key", "value") and entry.members[0].kind in _MAP_KEYS:
            return ColumnType("MAP", entry.members[1:], has_connect_form=True)
        return ColumnType("ARRAY", (entry,))

    def _decimal(self, precision: Any, scale: Any) -> ColumnType:
        """A decimal of Connect that has no precision gets the most digits of DuckDB."""
        return _decimal(38 if self._as_connect and precision in _UNKNOWN_PRECISION else precision, scale)

    def _of_item(self, field: Any, outer: tuple[Any, ...]) -> ColumnType:
        message = field.message_type
        if message is None:
            self._left -= 1
            return ColumnType("BLOB" if field.type == field.TYPE_BYTES else _CPP_TYPES.get(field.cpp_type, "VARCHAR"))
        if message.full_name in _MESSAGES:
            return ColumnType(_MESSAGES[message.full_name])
        if message.full_name == DECIMAL_MESSAGE:
            parameters = _field_parameters(field)
            decimal = self._decimal if "scale" in parameters else _decimal
            return decimal(parameters.get("precision"), parameters.get("scale", 0))
        if message.file.name == WRAPPERS_FILE:
            return self._of_item(message.fields_by_name["value"], outer)
        return _JSON if message.file.package == "google.protobuf" else self.of_message(message, outer)

    def of_json_schema(self, node: Any, outer: tuple[Any, ...] = (), choices_taken: int = 0) -> ColumnType:
        """`node`: a Subschema. A choice may lead back to itself, so `choices_taken` is limited."""
        parts = _conjuncts(node)
        if self._is_cut(parts[-1], outer) or choices_taken > _DEPTH_MAX:
            return _JSON
        kinds = frozenset.intersection(*(part.types for part in parts)) - {"null"}
        inner = (*outer, parts[-1])
        notes = {key: value for part in parts if isinstance(part.source, dict) for key, value in part.source.items()}
        properties = {name: field for part in parts for name, field in part.named("properties").items()}
        if properties and "object" in kinds and (kinds == {"object"} or "type" not in notes):
            fields = sorted(properties.items(), key=_connect_index) if self._as_connect else properties.items()
            struct = _struct(((name, self.of_json_schema(field, inner)) for name, field in fields), outer)
            omitted = (name for name, field in fields if not (self._as_connect and _names_null(field.source)))
            return struct._replace(defaulted=tuple(omitted))
        for part in parts:
            choices = (*part.named("oneOf").values(), *part.named("anyOf").values())
            if len(others := [choice for choice in choices if choice.types != {"null"}]) == 1:
                return self.of_json_schema(others[0], inner if outer else (), choices_taken + 1)
            for kind, keyword, name in (("array", "items", "ARRAY"), ("object", "additionalProperties", "MAP")):
                if kinds == {kind} and part.one(keyword) and not part.named("prefixItems"):
                    item = self.of_json_schema(part.one(keyword), inner)
                    is_map = kind == "array" and notes.get("connect.type") == "map"
                    return self._of_entries(item) if is_map else ColumnType(name, (item,))
        title, parameters = str(notes.get("title")), notes.get("connect.parameters")
        if kinds == {"integer"} and title in CONNECT_TIMES and self._as_connect:
            return ColumnType(CONNECT_TIMES[title], has_connect_form=True)
        if kinds == {"integer", "fraction"} and title == CONNECT_DECIMAL and isinstance(parameters, dict):
            scale = str(parameters.get("scale"))
            decimal = self._decimal(parameters.get("connect.decimal.precision"), scale)
            return decimal._replace(base64_scale=int(scale) if _SCALE.fullmatch(scale) else None)
        count = max(len(kinds), *(len(part.named("oneOf")) + len(part.named("anyOf")) for part in parts))
        names = tuple(f"{prefix}{number}" for prefix in _JSON_BRANCHES for number in range(count))
        scalar = _json_scalar(kinds, notes)
        return scalar._replace(union_names=names) if scalar == _JSON else scalar

    def _is_cut(self, node: object, outer: tuple[Any, ...]) -> bool:
        self._left -= 1
        return self._left < 0 or len(outer) >= _DEPTH_MAX or node in outer


def _struct(fields: Iterable[tuple[str, ColumnType]], outer: tuple[Any, ...]) -> ColumnType:
    """DuckDB has no empty STRUCT, and none with names that differ only by case."""
    members = dict(fields)
    if outer and (not members or "" in members or len({name.lower() for name in members}) < len(members)):
        return _JSON
    return ColumnType("STRUCT", tuple(members.values()), tuple(members))


def _avro_union(branches: list[AvroType]) -> ColumnType:
    """A STRUCT can read the fields of the records in a union, so their names do not count as those of branches."""
    names = [(branch.name or branch.kind).rpartition(".")[2].lower() for branch in branches]
    names += [f"{_JSON_BRANCHES[1]}{number}" for number in range(len(branches))]
    fields = {field.name.lower() for branch in branches for field in branch.fields}
    return _JSON._replace(union_names=tuple(name for name in names if name not in fields))


def _is_avro_entry(avro: AvroType) -> bool:
    return (
        avro.properties.get("connect.internal.type") == "MapEntry" or avro.name == "io.confluent.connect.avro.MapEntry"
    )


def _with_avro_defaults(struct: ColumnType, record: AvroType) -> ColumnType:
    nullable = {field.name for field in record.fields if any(branch.kind == "null" for branch in field.type.members)}
    with_default = [field.name for field in record.fields if field.default is not NO_DEFAULT]
    without_default = [field.name for field in record.fields if field.default is NO_DEFAULT]
    return struct._replace(
        required=tuple(name for name in without_default if name not in nullable),
        null_filled=tuple(name for name in without_default if name in nullable),
        defaulted=tuple(name for name in with_default if name not in nullable),
    )


def _names_null(schema: Any) -> bool:
    """Return whether a JSON Schema has null as a choice of its own, as Connect writes an optional field."""
    choices = schema.get("oneOf") if isinstance(schema, dict) else None
    return isinstance(choices, list) and {"type": "null"} in choices


def _connect_index(field: tuple[str, Any]) -> int:
    """Return the position that Connect has noted for a property. Properties without a position come last."""
    index = field[1].source.get("connect.index") if isinstance(field[1].source, dict) else None
    return index if type(index) is int else _TYPES_MAX


def _decimal(precision: Any, scale: Any) -> ColumnType:
    """Text keeps the digits of a decimal whose size is unknown or beyond DuckDB's."""
    digits = [int(text) if text.isdecimal() and len(text) < 3 else 99 for text in (str(precision), str(scale))]
    if 0 < digits[0] <= 38 and digits[1] <= digits[0]:
        return ColumnType("DECIMAL", precision=digits[0], scale=digits[1])
    return ColumnType("VARCHAR")


def _field_parameters(field: Any) -> dict[str, str]:
    """The parameters of the option `confluent.field_meta`."""
    from google.protobuf.message_factory import GetMessageClass

    try:
        option = field.containing_type.file.pool.FindExtensionByName("confluent.field_meta")
    except KeyError:
        return {}
    GetMessageClass(option.message_type)
    options = GetMessageClass(option.containing_type).FromString(field.GetOptions().SerializeToString())
    return dict(options.Extensions[option].params)


def _conjuncts(node: Any) -> list[Any]:
    """The subschema and those of its `allOf` and `$ref`, which all describe the same value."""
    parts = [node]
    for part in parts:
        parts += [inner for inner in part.named("allOf").values() if inner not in parts and len(parts) < 100]
    return parts


def _json_scalar(kinds: frozenset[str], notes: Mapping[str, Any]) -> ColumnType:
    """Kafka Connect's annotations give the types that JSON lacks."""
    if kinds == {"integer"}:
        return ColumnType("INTEGER" if notes.get("connect.type") in ("int8", "int16", "int32") else "BIGINT")
    if kinds == {"integer", "fraction"}:
        return ColumnType("DOUBLE")
    if kinds == {"string"}:
        is_binary = notes.get("contentEncoding") == "base64" or notes.get("connect.type") == "bytes"
        kind = "BLOB" if is_binary else _JSON_FORMATS.get(str(notes.get("format")), "VARCHAR")
        return ColumnType(kind, has_microseconds=kind in ("TIME", "TIMESTAMPTZ"))
    if "enum" in notes and all(isinstance(symbol, str | None) for symbol in notes["enum"]):
        return ColumnType("VARCHAR")
    return ColumnType("BOOLEAN") if kinds == {"boolean"} else _JSON
