"""The columns of an Avro, Protobuf or JSON schema. Pure.

A field that SQL has no type for is JSON: a union of several types, a recursive type, an object without fixed fields.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from typing import Any, Final

from logctl.schemas.avro.types import AvroType, avro_logical_type
from logctl.schemas.protobuf.fields import DECIMAL_MESSAGE, WRAPPERS_FILE, is_map, is_repeated
from logctl.services.sql.model.continuous.plan import SqlColumn
from logctl.services.sql.model.formats.column_types import ColumnType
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


class SchemaTypes:
    """For one schema. A named type may be used many times, so the number of types that are spelled out is limited.

    `outer`: the types that enclose this one."""

    def __init__(self) -> None:
        self._left = _TYPES_MAX

    def of_avro(self, avro: AvroType, outer: tuple[Any, ...] = ()) -> ColumnType:
        logical, inner = avro_logical_type(avro), (*outer, avro)
        if self._is_cut(avro, outer):
            return _JSON
        if logical == "DECIMAL":
            return _decimal(avro.properties["precision"], avro.properties.get("scale", 0))
        if avro.kind == "union":
            branches = [branch for branch in avro.members if branch.kind != "null"]
            return self.of_avro(branches[0], outer) if len(branches) == 1 else _JSON
        if avro.kind == "record":
            return _struct(((field.name, self.of_avro(field.type, inner)) for field in avro.fields), outer)
        if avro.kind in ("array", "map"):
            return ColumnType(avro.kind.upper(), (self.of_avro(avro.members[0], inner),))
        return ColumnType(logical or _AVRO.get(avro.kind) or ("BLOB" if avro.kind in ("bytes", "fixed") else "VARCHAR"))

    def of_message(self, message: Any, outer: tuple[Any, ...] = ()) -> ColumnType:
        """`message`: a Protobuf descriptor."""
        if self._is_cut(message, outer):
            return _JSON
        return _struct(((field.name, self._of_field(field, (*outer, message))) for field in message.fields), outer)

    def _of_field(self, field: Any, outer: tuple[Any, ...]) -> ColumnType:
        if is_map(field):
            return ColumnType("MAP", (self._of_item(field.message_type.fields_by_name["value"], outer),))
        item = self._of_item(field, outer)
        return ColumnType("ARRAY", (item,)) if is_repeated(field) else item

    def _of_item(self, field: Any, outer: tuple[Any, ...]) -> ColumnType:
        message = field.message_type
        if message is None:
            self._left -= 1
            return ColumnType("BLOB" if field.type == field.TYPE_BYTES else _CPP_TYPES.get(field.cpp_type, "VARCHAR"))
        if message.full_name in _MESSAGES:
            return ColumnType(_MESSAGES[message.full_name])
        if message.full_name == DECIMAL_MESSAGE:
            parameters = _field_parameters(field)
            return _decimal(parameters.get("precision"), parameters.get("scale", 0))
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
            return _struct(((name, self.of_json_schema(field, inner)) for name, field in properties.items()), outer)
        for part in parts:
            choices = (*part.named("oneOf").values(), *part.named("anyOf").values())
            if len(others := [choice for choice in choices if choice.types != {"null"}]) == 1:
                return self.of_json_schema(others[0], inner if outer else (), choices_taken + 1)
            for kind, keyword, name in (("array", "items", "ARRAY"), ("object", "additionalProperties", "MAP")):
                if kinds == {kind} and part.one(keyword) and not part.named("prefixItems"):
                    return ColumnType(name, (self.of_json_schema(part.one(keyword), inner),))
        return _json_scalar(kinds, notes)

    def _is_cut(self, node: object, outer: tuple[Any, ...]) -> bool:
        self._left -= 1
        return self._left < 0 or len(outer) >= _DEPTH_MAX or node in outer


def _struct(fields: Iterable[tuple[str, ColumnType]], outer: tuple[Any, ...]) -> ColumnType:
    """DuckDB has no empty STRUCT, and none with names that differ only by case."""
    members = dict(fields)
    if outer and (not members or "" in members or len({name.lower() for name in members}) < len(members)):
        return _JSON
    return ColumnType("STRUCT", tuple(members.values()), tuple(members))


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
        parameters = notes.get("connect.parameters")
        if notes.get("title") == CONNECT_DECIMAL and isinstance(parameters, dict):
            return _decimal(parameters.get("connect.decimal.precision"), parameters.get("scale"))
        return ColumnType("DOUBLE")
    if kinds == {"string"}:
        is_binary = notes.get("contentEncoding") == "base64" or notes.get("connect.type") == "bytes"
        return ColumnType("BLOB" if is_binary else _JSON_FORMATS.get(str(notes.get("format")), "VARCHAR"))
    if "enum" in notes and all(isinstance(symbol, str | None) for symbol in notes["enum"]):
        return ColumnType("VARCHAR")
    return ColumnType("BOOLEAN") if kinds == {"boolean"} else _JSON
