"""Which changes of a stream, a table or a query leave the existing records and queries valid. Pure."""

from __future__ import annotations

from logctl.services.sql.model.continuous.plan import SqlRelation
from logctl.services.sql.model.definitions import QueryDefinition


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
