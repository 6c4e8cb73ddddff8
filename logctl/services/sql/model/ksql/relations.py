"""The stream or table that a CREATE statement declares, and the rules that every stream and table follows."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Final

from logctl.common.errors import UsageError
from logctl.services.sql.model.continuous.plan import FormatOptions, SqlColumn, SqlRelation
from logctl.services.sql.model.formats.payloads import required_schemas
from logctl.services.sql.model.formats.rules import (
    ANONYMOUS_KEY,
    ANONYMOUS_VALUE,
    SCHEMA_FORMATS,
    RecordPart,
    check_formats,
    check_options,
    record_parts,
)
from logctl.services.sql.model.formats.time_patterns import constant_pattern, parsed_time
from logctl.services.sql.model.ksql import type_rules as types
from logctl.services.sql.model.ksql.refusals import name_hint, refusal
from logctl.services.sql.model.ksql.scopes import PSEUDO_COLUMNS, WINDOW_COLUMNS
from logctl.services.sql.model.ksql.statements import CreateRelation, TextPosition, WithProperties
from logctl.services.sql.model.ksql.tokens import repeated_name
from logctl.services.sql.model.schemas import SqlSchemas

RESERVED_COLUMNS: Final = frozenset({*PSEUDO_COLUMNS, *WINDOW_COLUMNS, "_KEY", "_IS_TOMBSTONE"})


def declared_relation(statement: CreateRelation, schemas: SqlSchemas | None) -> SqlRelation:
    """Key columns come first. The registry is asked only for a key or value that has a format with a schema and no
    columns in the statement. Raises UsageError."""
    properties = statement.properties
    listed, position = _as_listed(statement), properties.position
    key, value = record_parts(listed)
    with _located(position):
        check_options(key)
        check_options(value)
    for part in (key, value):
        if part.columns and part.options.schema_id is not None:
            name = f"{part.name.upper()}_SCHEMA_ID"
            message = f"The {part.name} columns come from the schema of {name}, but the statement also lists them."
            raise refusal(position, message, f"Leave out either the {part.name} columns or {name}.")
    key, value = _with_registered(key, schemas, position), _with_registered(value, schemas, position)
    keys, values = key.columns, value.columns
    if not values and value.format in SCHEMA_FORMATS:
        hint = "List the columns in the CREATE statement, or first produce a record with a schema to the topic."
        raise refusal(position, f"The schema registry has no schema with fields under {_schema_label(value)}.", hint)
    if not values:
        formats = ", ".join(SCHEMA_FORMATS)
        hint = f"List the columns in the CREATE statement. Only {formats} take columns from the schema registry."
        raise refusal(position, f"The {statement.kind.lower()} {statement.name} has no value columns.", hint)
    if statement.kind == "TABLE" and not keys:
        hint = "Declare the records' key as a column, such as ID STRING PRIMARY KEY."
        raise refusal(position, f"The table {statement.name} has no PRIMARY KEY.", hint)
    if listed.is_windowed and not keys:
        raise refusal(position, "The property WINDOW_TYPE needs a KEY or PRIMARY KEY column.")
    relation = _with_parts(listed, key, value)
    check_relation(relation, position)
    check_retention(relation, properties)
    return relation


def is_declared_by(relation: SqlRelation, statement: CreateRelation) -> bool:
    """Columns that the statement leaves to the registry may be any: the schema may have evolved since."""
    listed = _as_listed(statement)._replace(version=relation.version)
    key, value = (
        given._replace(columns=stored.columns, options=_with_wrapping(given.options, stored.options.is_wrapped))
        if _is_left_to_registry(given)
        else given
        for given, stored in zip(record_parts(listed), record_parts(relation), strict=True)
    )
    return _with_parts(listed, key, value) == relation


def refuse_insert(relation: SqlRelation, *, is_query: bool) -> None:
    """Raise UsageError if INSERT INTO may not write to the relation."""
    label = f"the {relation.kind.lower()} {relation.name}"
    if relation.is_source:
        hint = "To write to its topic, declare the topic again under another name, without SOURCE."
        raise UsageError(f"INSERT INTO cannot write to {label}, which is a read-only SOURCE.", hint)
    if relation.header_columns and is_query:
        hint = "Declare the topic again under another name, without header columns."
        raise UsageError(
            f"INSERT INTO cannot write the header column {relation.header_columns[0].name} of {label}.", hint
        )


def _with_wrapping(options: FormatOptions, is_wrapped: bool | None) -> FormatOptions:
    return options._replace(is_wrapped=is_wrapped) if options.is_wrapped is None else options


def _is_left_to_registry(part: RecordPart) -> bool:
    return not part.columns and part.format in SCHEMA_FORMATS


def _with_parts(listed: SqlRelation, key: RecordPart, value: RecordPart) -> SqlRelation:
    headers = listed.columns[len(listed.columns) - len(listed.header_columns) :]
    return listed._replace(columns=(*key.columns, *value.columns, *headers), value_options=value.options)


def _as_listed(statement: CreateRelation) -> SqlRelation:
    """Return the relation with the columns that the statement lists: keys, values, and then headers."""
    headers = dict(statement.header_columns)
    columns = tuple(sorted(statement.columns, key=lambda column: (not column.is_key, column.name in headers)))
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
        has_sessions=properties.has_sessions,
        key_options=properties.key_options,
        value_options=properties.value_options,
        header_columns=statement.header_columns,
        is_source=statement.is_source,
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
        for part in record_parts(relation):
            if part.format == "PROTOBUF_NOSR" and part.columns:
                from logctl.services.sql.model.formats.plain_protobuf import plain_messages

                plain_messages(part)
        if relation.timestamp_format is not None:
            parsed_time("NULL", constant_pattern(relation.timestamp_format))
    if relation.timestamp_column is not None:
        _check_timestamp(relation, relation.timestamp_column, position)


def check_retention(relation: SqlRelation, properties: WithProperties) -> None:
    if properties.retention_ms is not None and relation.kind == "TABLE" and not relation.is_windowed:
        message = f"RETENTION_MS needs a stream or a windowed table, but the table {relation.name} has no windows."
        raise refusal(properties.position, message, "Remove RETENTION_MS: a table keeps the last value of each key.")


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


def _with_registered(part: RecordPart, schemas: SqlSchemas | None, position: TextPosition) -> RecordPart:
    """Return the part with the columns of its schema, if the statement lists none. A key of AVRO or JSON_SR is one
    column, also if it is a record, so that results keep its form. With a schema id, names keep their case."""
    if not _is_left_to_registry(part):
        return part
    if (registered := required_schemas(schemas, part.format).declared_type(part)) is None:
        return part
    (data_format, root), label, is_key = registered, _schema_label(part), part.name == "key"
    if data_format != part.format:
        raise refusal(position, f"In the schema registry, {label} has the format {data_format}, not {part.format}.")
    fields = [(name, str(member)) for name, member in root.fields()] if root.kind == "STRUCT" else []
    is_bare = part.format != "PROTOBUF" and (is_key or part.options.is_wrapped is False)
    if root.kind != "STRUCT" or (is_bare and fields):
        if part.options.is_wrapped:
            raise refusal(position, f"The schema of {label} is not a record.", "Set WRAP_SINGLE_VALUE to false.")
        fields = [(ANONYMOUS_KEY if is_key else ANONYMOUS_VALUE, str(root))]
        part = part if is_key else part._replace(options=part.options._replace(is_wrapped=False))
    if part.options.schema_id is None:
        fields = _in_upper_case(fields, label, position)
    return part._replace(columns=tuple(SqlColumn(name, type_, is_key) for name, type_ in fields))


def _schema_label(part: RecordPart) -> str:
    return f"the subject {part.subject}" if part.options.schema_id is None else f"the id {part.options.schema_id}"


def _in_upper_case(fields: Sequence[tuple[str, str]], label: str, position: TextPosition) -> list[tuple[str, str]]:
    def converted(type_: str) -> str:
        if types.family(type_) == "STRUCT":
            return types.struct_type(_in_upper_case(list(types.struct_fields(type_).items()), label, position))
        if not types.is_nested(type_):
            return type_
        element = converted(types.element_type(type_))
        return f"{element}[]" if types.family(type_) == "ARRAY" else types.map_type(element)

    if repeated := repeated_name([name for name, _ in fields]):
        message = f"The schema of {label} has two fields named {repeated}, which differ only by case."
        raise refusal(position, message, "List the columns and their types in the CREATE statement.")
    return [(name.upper(), converted(type_)) for name, type_ in fields]
