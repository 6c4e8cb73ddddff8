"""Which columns a format can hold, and how it arranges them. Pure."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from logctl.common.errors import UsageError
from logctl.services.sql.model.continuous.plan import DataFormat, FormatOptions, SqlColumn, SqlRelation
from logctl.services.sql.model.formats.column_types import ColumnType, row_type
from logctl.services.sql.model.ksql.rules import CURRENT_VERSION, FIRST_VERSION

SCHEMA_FORMATS: Final = ("AVRO", "PROTOBUF", "JSON_SR")
KAFKA_BYTES: Final = {"INTEGER": 4, "BIGINT": 8, "DOUBLE": 8, "VARCHAR": None, "BLOB": None}
"""The types of Kafka's own serializers, with their size if it is fixed."""
WINDOW_BYTES: Final = 8
ANONYMOUS_KEY: Final = "ROWKEY"
ANONYMOUS_VALUE: Final = "ROWVAL"
"""The names of the only column of a schema that is not a record."""
_PROTOBUF_FORMATS: Final = ("PROTOBUF", "PROTOBUF_NOSR")
_OPTIONS: Final = {
    "delimiter": ("DELIMITER", ("DELIMITED",)),
    "schema_name": ("SCHEMA_FULL_NAME", SCHEMA_FORMATS),
    "schema_id": ("SCHEMA_ID", SCHEMA_FORMATS),
    "nullable": ("PROTOBUF_NULLABLE_REPRESENTATION", _PROTOBUF_FORMATS),
}
"""By field of FormatOptions: its property without KEY_ or VALUE_, and the formats that have it."""


class RecordPart(NamedTuple):
    """The key or the value of a relation's records. `name`: 'key' or 'value'. `version`: of the relation.
    `cuts_microseconds`: logctl's own schema in milliseconds takes a finer time without its last digits."""

    name: str
    topic: str
    columns: tuple[SqlColumn, ...]
    format: DataFormat
    options: FormatOptions = FormatOptions()
    version: int = CURRENT_VERSION
    cuts_microseconds: bool = False

    @property
    def subject(self) -> str:
        return f"{self.topic}-{self.name}"

    @property
    def is_unwrapped(self) -> bool:
        """Whether a payload is the value of the only column, without an object around it."""
        if len(self.columns) != 1 or self.format not in ("JSON", "JSON_SR", "AVRO", "PROTOBUF_NOSR"):
            return False
        if self.format == "PROTOBUF_NOSR" and row_type(self.columns).members[0].kind != "STRUCT":
            return False  # Protobuf has no bare scalars; its wrapper types equal a message with one field
        if self.name == "key" or self.options.is_wrapped is False:
            return True
        return self.version == FIRST_VERSION and self.columns[0].name == ANONYMOUS_VALUE and self.format != "JSON"

    @property
    def root_type(self) -> ColumnType:
        """The type of a whole payload."""
        row = row_type(self.columns)
        return row.members[0] if self.is_unwrapped else row

    @property
    def has_connect_times(self) -> bool:
        """Whether logctl's own schema has Connect's days and milliseconds."""
        is_current = self.version != FIRST_VERSION and not self.options.keeps_microseconds
        return is_current and self.format in ("AVRO", "JSON_SR")

    def has_kind(self, *kinds: str) -> bool:
        """Return whether a column, or a value inside a column, has one of these kinds of type."""
        return any(inner.kind in kinds for member in row_type(self.columns).members for inner in member.walk())

    def with_microseconds(self) -> RecordPart:
        return self._replace(options=self.options._replace(keeps_microseconds=True))


def record_parts(relation: SqlRelation) -> tuple[RecordPart, RecordPart]:
    """Return the key and the value. Header columns belong to neither."""
    topic, version, headers = relation.topic, relation.version, dict(relation.header_columns)
    values = tuple(column for column in relation.value_columns if column.name not in headers)
    return (
        RecordPart("key", topic, relation.key_columns, relation.key_format, relation.key_options, version),
        RecordPart("value", topic, values, relation.value_format, relation.value_options, version),
    )


def check_formats(relation: SqlRelation) -> None:
    """Raises UsageError if the key format or the value format cannot hold its columns, or lacks an option."""
    for part in record_parts(relation):
        check_options(part)
        _check_columns(part.columns, part.format, f"{part.name.upper()}_FORMAT")
        if part.options.is_wrapped is not None and (count := len(part.columns)) != 1:
            message = f"the property WRAP_SINGLE_VALUE needs a value with one column, not with {count}"
            raise UsageError(message, "leave out WRAP_SINGLE_VALUE")
        if part.format == "PROTOBUF_NOSR":
            _check_schema(part.root_type, part.format)


def check_options(part: RecordPart) -> None:
    """Raises UsageError for an option that the format does not have."""
    for field, (suffix, formats) in _OPTIONS.items():
        if getattr(part.options, field) is not None and part.format not in formats:
            name = f"{part.name.upper()}_{suffix}"
            hint = f"leave out {name}, or set {part.name.upper()}_FORMAT to {' or '.join(map(repr, formats))}"
            raise UsageError(f"the format {part.format} does not have the property {name}", hint)
    is_wrapped = part.options.is_wrapped
    if is_wrapped is not None and part.format in (("KAFKA", "DELIMITED") if is_wrapped else ("PROTOBUF",)):
        message = f"the format {part.format} does not allow WRAP_SINGLE_VALUE={str(is_wrapped).lower()}"
        raise UsageError(message, "leave out WRAP_SINGLE_VALUE")


def check_writable(relation: SqlRelation) -> None:
    """As `check_formats`, and also if no schema can be written for the columns."""
    check_formats(relation)
    for part in record_parts(relation):
        _check_schema(part.root_type, part.format)


def _check_schema(column_type: ColumnType, data_format: DataFormat) -> None:
    for name in column_type.names if data_format in ("AVRO", *_PROTOBUF_FORMATS) else ():
        if not (name.isascii() and name.isidentifier()):
            raise UsageError(
                f"the format {data_format} does not allow the field name {name}",
                "use a field name of ASCII letters, digits and underscores that does not begin with a digit",
            )
    for member in column_type.members:
        if data_format in _PROTOBUF_FORMATS and {column_type.kind, member.kind} <= {"ARRAY", "MAP"}:
            hint = f"put the inner {member.kind} of {column_type} into a STRUCT, or use the format AVRO"
            raise UsageError(f"the format {data_format} cannot hold the type {column_type}", hint)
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
