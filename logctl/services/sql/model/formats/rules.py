"""Which columns a format can hold, and how it arranges them. Pure."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from logctl.common.errors import UsageError
from logctl.services.sql.model.continuous.plan import DataFormat, SqlColumn, SqlRelation
from logctl.services.sql.model.formats.column_types import ColumnType, row_type

SCHEMA_FORMATS: Final = ("AVRO", "PROTOBUF", "JSON_SR")
KAFKA_BYTES: Final = {"INTEGER": 4, "BIGINT": 8, "DOUBLE": 8, "VARCHAR": None, "BLOB": None}
"""The types of Kafka's own serializers, with their size if it is fixed."""
WINDOW_BYTES: Final = 8
ANONYMOUS_KEY: Final = "ROWKEY"
ANONYMOUS_VALUE: Final = "ROWVAL"
"""The names of the only column of a schema that is not a record."""


def is_unwrapped(columns: Sequence[SqlColumn], data_format: DataFormat) -> bool:
    """Whether a payload is the value of the only column, without an object around it."""
    if len(columns) != 1 or data_format not in ("JSON", "JSON_SR", "AVRO"):
        return False
    return columns[0].is_key or (columns[0].name == ANONYMOUS_VALUE and data_format != "JSON")


def check_formats(relation: SqlRelation) -> None:
    """Raises UsageError if the key format or the value format cannot hold its columns."""
    _check_columns(relation.key_columns, relation.key_format, "KEY_FORMAT")
    _check_columns(relation.value_columns, relation.value_format, "VALUE_FORMAT")


def check_writable(relation: SqlRelation) -> None:
    """As `check_formats`, and also if no schema can be written for the columns."""
    check_formats(relation)
    _check_schema(row_type(relation.value_columns), relation.value_format)
    key, key_format = row_type(relation.key_columns), relation.key_format
    _check_schema(key.members[0] if is_unwrapped(relation.key_columns, key_format) else key, key_format)


def _check_schema(column_type: ColumnType, data_format: DataFormat) -> None:
    for name in column_type.names if data_format in ("AVRO", "PROTOBUF") else ():
        if not (name.isascii() and name.isidentifier()):
            raise UsageError(
                f"the format {data_format} does not allow the field name {name}",
                "use a field name of ASCII letters, digits and underscores that does not begin with a digit",
            )
    for member in column_type.members:
        if data_format == "PROTOBUF" and {column_type.kind, member.kind} <= {"ARRAY", "MAP"}:
            hint = f"put the inner {member.kind} of {column_type} into a STRUCT, or use the format AVRO"
            raise UsageError(f"the format PROTOBUF cannot hold the type {column_type}", hint)
        _check_schema(member, data_format)


def _check_columns(columns: Sequence[SqlColumn], data_format: DataFormat, setting: str) -> None:
    hint = f"set {setting} to 'JSON' or 'AVRO'"
    if columns and data_format == "NONE":
        raise UsageError(f"the format NONE cannot hold the column {columns[0].name}", hint)
    if len(columns) > 1 and data_format == "KAFKA":
        names = ", ".join(column.name for column in columns)
        raise UsageError(f"the format KAFKA holds a single column, not {len(columns)}: {names}", hint)
    for name, column_type in row_type(columns).fields():
        if not _can_hold(data_format, column_type):
            raise UsageError(f"the format {data_format} cannot hold the column {name} of type {column_type}", hint)


def _can_hold(data_format: DataFormat, column_type: ColumnType) -> bool:
    if data_format == "KAFKA":
        return column_type.kind in KAFKA_BYTES
    return not (data_format == "DELIMITED" and column_type.is_nested)
