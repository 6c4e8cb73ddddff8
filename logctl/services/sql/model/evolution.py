"""Which changes of a stream, a table or a query leave the existing records and queries valid. Pure."""

from __future__ import annotations

from logctl.common.errors import UsageError
from logctl.services.sql.model.continuous.plan import SqlRelation
from logctl.services.sql.model.definitions import QueryDefinition, replanned
from logctl.services.sql.model.ksql.rules import QueryRules


def reads_records_of(new: SqlRelation, old: SqlRelation) -> bool:
    """Return whether the records that were written for `old` have the same meaning in the columns that `new` shares."""
    from logctl.services.sql.model.formats.rules import record_parts

    free = new._replace(timestamp_column=old.timestamp_column, timestamp_format=old.timestamp_format)
    if (
        free._replace(columns=old.columns, header_columns=old.header_columns) != old
        or new.key_columns != old.key_columns
    ):
        return False
    (_, value), (_, old_value) = record_parts(new), record_parts(old)
    if value.is_unwrapped or old_value.is_unwrapped or value.format in ("KAFKA", "DELIMITED", "PROTOBUF_NOSR"):
        return value.columns == old_value.columns
    old_types = {column.name: column.type for column in old.columns}
    return all(old_types.get(column.name, column.type) == column.type for column in new.columns)


def extends(new: SqlRelation, old: SqlRelation) -> bool:
    """Return whether `new` has at most gained columns, so that a query can go on with `old`."""
    return new == old or (
        {*old.columns, *old.header_columns} <= {*new.columns, *new.header_columns}
        and (new.timestamp_column, new.timestamp_format) == (old.timestamp_column, old.timestamp_format)
        and reads_records_of(new, old)
    )


def serves_input(new: SqlRelation, old: SqlRelation, query: QueryDefinition) -> bool:
    """Return whether the query can go on with its input `old`, although that input is now defined as `new`.

    The input may gain columns. It may lose the value columns and STRUCT fields without which the query's statement
    gives the same result columns, if its format finds fields by name."""
    from logctl.services.sql.model.formats.rules import SCHEMA_FORMATS, record_parts

    if extends(new, old):
        return True
    value = record_parts(old)[1]
    if value.is_unwrapped or value.format not in ("JSON", *SCHEMA_FORMATS):
        return False
    new_types = {column.name: column.type for column in new.columns}
    columns = [
        column if column.is_key else column._replace(type=_shared_type(column.type, new_types[column.name]))
        for column in old.columns
        if column.is_key or column.name in new_types
    ]
    narrowed = old._replace(columns=tuple(columns))
    if not extends(new, narrowed):
        return False
    without = query._replace(inputs=tuple(narrowed if used == old else used for used in query.inputs))
    rules = QueryRules(query.version)
    try:
        return replanned(without, rules).sink.columns == replanned(query, rules).sink.columns
    except UsageError:
        return False


def _shared_type(old: str, new: str) -> str:
    """Return the type `old` without the STRUCT fields that the type `new` lacks."""
    from logctl.services.sql.model.ksql import type_rules as types

    family = types.family(old)
    if old == new or family != types.family(new) or not types.is_nested(old):
        return old
    if family == "STRUCT":
        kept, fields = types.struct_fields(new), types.struct_fields(old).items()
        return types.struct_type((name, _shared_type(type_, kept[name])) for name, type_ in fields if name in kept)
    element = _shared_type(types.element_type(old), types.element_type(new))
    return f"{element}[]" if family == "ARRAY" else types.map_type(element)


def continued_query(old: QueryDefinition, new: QueryDefinition) -> QueryDefinition | None:
    """Return `new` with the id, and thereby the positions, of `old`. None unless both are streams without state."""
    sink = new.sink._replace(version=old.sink.version)  # keys keep their bytes, and so their partitions
    is_stateless = old.can_change_statement and new.can_change_statement
    has_same_input = (new.input_topics, new.topic_ids) == (old.input_topics, old.topic_ids)
    if not (is_stateless and has_same_input and reads_records_of(sink, old.sink)):
        return None
    return new._replace(
        id=old.id, sink=sink, start_offsets=old.start_offsets, created_ms=old.created_ms, foreign_ends=old.foreign_ends
    )
