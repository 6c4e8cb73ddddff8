"""The stream or table that a CREATE statement declares, and the rules that every stream and table follows."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Final

from logctl.common.errors import UsageError
from logctl.services.sql.model.continuous.plan import DataFormat, SqlColumn, SqlRelation
from logctl.services.sql.model.formats.payloads import required_schemas
from logctl.services.sql.model.formats.rules import SCHEMA_FORMATS, check_formats
from logctl.services.sql.model.formats.time_patterns import strptime_pattern
from logctl.services.sql.model.ksql import type_rules as types
from logctl.services.sql.model.ksql.refusals import name_hint, refusal
from logctl.services.sql.model.ksql.scopes import PSEUDO_COLUMNS, WINDOW_COLUMNS
from logctl.services.sql.model.ksql.statements import CreateRelation, TextPosition
from logctl.services.sql.model.ksql.tokens import repeated_name
from logctl.services.sql.model.schemas import SqlSchemas

RESERVED_COLUMNS: Final = frozenset({*PSEUDO_COLUMNS, *WINDOW_COLUMNS, "_KEY", "_IS_TOMBSTONE"})


def declared_relation(statement: CreateRelation, schemas: SqlSchemas | None) -> SqlRelation:
    """Key columns come first. The registry is asked only for a key or value that has a format with a schema and no
    columns in the statement. Raises UsageError."""
    properties = statement.properties
    bare, position = _with_columns(statement, ()), properties.position
    topic, key_format, value_format = bare.topic, bare.key_format, bare.value_format
    keys = [column for column in statement.columns if column.is_key]
    values = [column for column in statement.columns if not column.is_key]
    if not keys and key_format in SCHEMA_FORMATS:
        keys = [key._replace(is_key=True) for key in _registered(schemas, f"{topic}-key", key_format, position)]
    if not values and value_format in SCHEMA_FORMATS:
        values = _registered(schemas, f"{topic}-value", value_format, position)
        if not values:
            hint = "List the columns in the CREATE statement, or first produce a record with a schema to the topic."
            message = f"The schema registry has no schema with fields under the subject {topic}-value."
            raise refusal(position, message, hint)
    if not values:
        formats = ", ".join(SCHEMA_FORMATS)
        hint = f"List the columns in the CREATE statement. Only {formats} take columns from the schema registry."
        raise refusal(position, f"The {statement.kind.lower()} {statement.name} has no value columns.", hint)
    if statement.kind == "TABLE" and not keys:
        hint = "Declare the records' key as a column, such as ID STRING PRIMARY KEY."
        raise refusal(position, f"The table {statement.name} has no PRIMARY KEY.", hint)
    if properties.window_size_ms is not None and not keys:
        raise refusal(position, "The property WINDOW_TYPE needs a KEY or PRIMARY KEY column.")
    relation = _with_columns(statement, (*keys, *values))
    check_relation(relation, position)
    return relation


def is_declared_by(relation: SqlRelation, statement: CreateRelation) -> bool:
    """Columns that the statement leaves to the registry may be any: the schema may have evolved since."""
    keys = [column for column in statement.columns if column.is_key]
    values = [column for column in statement.columns if not column.is_key]
    if not keys and relation.key_format in SCHEMA_FORMATS:
        keys = list(relation.key_columns)
    if not values and relation.value_format in SCHEMA_FORMATS:
        values = list(relation.value_columns)
    return _with_columns(statement, (*keys, *values)) == relation


def _with_columns(statement: CreateRelation, columns: tuple[SqlColumn, ...]) -> SqlRelation:
    properties = statement.properties
    return SqlRelation(
        statement.name,
        statement.kind,
        properties.topic or statement.name,
        columns,
        properties.key_format or "KAFKA",
        properties.value_format or "JSON",
        properties.timestamp_column,
        properties.timestamp_format,
        properties.window_size_ms,
    )


def check_relation(relation: SqlRelation, position: TextPosition) -> None:
    names = [column.name for column in relation.columns]
    if repeated := repeated_name(names):
        hint = f"Rename one column named {repeated}. All key and value column names must differ by more than case."
        raise refusal(position, f"The {relation.kind.lower()} {relation.name} has two columns named {repeated}.", hint)
    if reserved := next((name for name in names if name.upper() in RESERVED_COLUMNS), None):
        hint = f"Rename or remove the column {reserved}."
        raise refusal(position, f"{reserved} is reserved and cannot name a column.", hint)
    for column in relation.key_columns:
        check_key_type(column.type, position)
    with _located(position):
        check_formats(relation)
        if relation.timestamp_format is not None:
            strptime_pattern(relation.timestamp_format)
    if relation.timestamp_column is not None:
        _check_timestamp(relation, relation.timestamp_column, position)


def check_key_type(type_: str, position: TextPosition) -> None:
    inner = types.inner_types(type_)
    if types.NULL_TYPE in inner or any(types.family(part) == "MAP" for part in inner):
        raise refusal(position, f"A key column or join key cannot have the type {types.ksql_type_name(type_)}.")


def _check_timestamp(relation: SqlRelation, name: str, position: TextPosition) -> None:
    known = {column.name: column.type for column in relation.columns}
    if name not in known:
        message = f"The property TIMESTAMP names {name}, which is not a column of {relation.name}."
        raise refusal(position, message, name_hint(name, known, "columns"))
    if known[name] not in ("BIGINT", "TIMESTAMP", "VARCHAR"):
        type_name = types.ksql_type_name(known[name])
        message = f"The property TIMESTAMP names the column {name}, which has the unsuitable type {type_name}."
        raise refusal(position, message, "A timestamp column must be a BIGINT (ms since 1970), TIMESTAMP or STRING.")
    if (known[name] == "VARCHAR") != bool(relation.timestamp_format):
        hint = "Give TIMESTAMP_FORMAT, such as 'yyyy-MM-dd HH:mm:ss', if and only if TIMESTAMP names a STRING column."
        problem = "does not fit the type of" if relation.timestamp_format else "is missing for"
        raise refusal(position, f"TIMESTAMP_FORMAT {problem} the column {name}.", hint)


@contextmanager
def _located(position: TextPosition) -> Iterator[None]:
    try:
        yield
    except UsageError as error:
        raise refusal(position, f"{error.message[0].upper()}{error.message[1:]}.", error.hint) from None


def _registered(
    schemas: SqlSchemas | None, subject: str, data_format: DataFormat, position: TextPosition
) -> list[SqlColumn]:
    found = required_schemas(schemas, data_format).columns_of_subject(subject)
    if found is None:
        return []
    if found[0] != data_format:
        raise refusal(position, f"The schema registry subject {subject} has the format {found[0]}, not {data_format}.")
    fields = _in_upper_case([(column.name, column.type) for column in found[1]], subject, position)
    return [SqlColumn(name, type_) for name, type_ in fields]


def _in_upper_case(fields: Sequence[tuple[str, str]], subject: str, position: TextPosition) -> list[tuple[str, str]]:
    def converted(type_: str) -> str:
        if types.family(type_) == "STRUCT":
            return types.struct_type(_in_upper_case(list(types.struct_fields(type_).items()), subject, position))
        if not types.is_nested(type_):
            return type_
        element = converted(types.element_type(type_))
        return f"{element}[]" if types.family(type_) == "ARRAY" else types.map_type(element)

    if repeated := repeated_name([name for name, _ in fields]):
        message = f"The schema of subject {subject} has two fields named {repeated}, which differ only by case."
        raise refusal(position, message, "List the columns and their types in the CREATE statement.")
    return [(name.upper(), converted(type_)) for name, type_ in fields]
