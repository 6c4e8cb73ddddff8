"""The parts of plans and relations that are translated. Any other part is refused, and never ignored."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any, Final

from logctl.services.sql.model.flink.syntax import unsupported

TRANSLATED_FIELDS: Final[Mapping[str, Collection[str]]] = {
    "QueryPlan": (
        "source", "sink", "outputs", "joins", "where", "group_by", "window", "aggregates", "having", "emit_final",
        "keeps_empty_groups", "exploded", "sets_timestamps", "has_partition_time",
    ),
    "SqlRelation": (
        "key_options", "value_options", "is_source", "version",
        "name", "kind", "topic", "columns", "key_format", "value_format", "timestamp_column", "timestamp_format",
        "window_size_ms", "window_retention_ms",
    ),
    "SqlColumn": ("name", "type", "is_key"),
    "SqlExpression": ("sql", "type", "tree"),
    "StreamJoin": (
        "right", "kind", "left_key", "right_key", "before_ms", "after_ms", "grace_ms", "has_grace", "drops_expired",
        "is_as_of", "misses_new_keys",
    ),
    "TimeWindow": ("size_ms", "advance_ms", "grace_ms"),
    "AggregateCall": ("function", "argument", "type", "is_null_without_values", "has_binary_order"),
}  # fmt: skip
"""By class: the fields that the translation carries out, or that do not change a job."""
REFUSED_FIELDS: Final[Mapping[str, str]] = {
    "StreamJoin.is_foreign_key": "a join of two tables",
    "AggregateCall.limit": "{function} with a number of values",
    "AggregateCall.keeps_nulls": "{function} that does not ignore nulls",
    "SqlRelation.has_sessions": "a SESSION window",
    "TimeWindow.is_session": "a SESSION window",
    "FormatOptions.is_wrapped": "the property WRAP_SINGLE_VALUE",
    "FormatOptions.delimiter": "the format DELIMITED",
    "FormatOptions.schema_name": "the property KEY_SCHEMA_FULL_NAME or VALUE_SCHEMA_FULL_NAME",
    "FormatOptions.schema_id": "the property KEY_SCHEMA_ID or VALUE_SCHEMA_ID",
    "FormatOptions.nullable": "the format PROTOBUF",
    "FormatOptions.keeps_microseconds": "times in the microseconds of a schema",
    "SqlRelation.header_columns": "a HEADER or HEADERS column",
    "HeaderColumn": "a HEADER or HEADERS column",
}  # fmt: skip
"""By `Class.field`, or by `Class` for all its fields: what the user wrote to give the field another value than its
default. `{name}` stands for the field `name` of the same object."""
TRANSLATED_VALUES: Final[Mapping[str, tuple[str, Collection[str]]]] = {
    "StreamJoin.kind": ("{} JOIN", ("INNER", "LEFT", "RIGHT", "FULL")),
    "AggregateCall.function": (
        "the aggregate {}",
        ("COUNT", "COUNT_DISTINCT", "SUM", "AVG", "MIN", "MAX", "EARLIEST_BY_OFFSET", "LATEST_BY_OFFSET"),
    ),
}  # fmt: skip
"""By `Class.field`: how a refusal names another value, and the values that are translated."""


def refuse_unknown_parts(part: Any) -> None:
    """Raise UsageError if a plan or relation, or anything inside it, has a part without a translation."""
    if not isinstance(part, tuple):
        return
    fields: dict[str, Any] = part._asdict() if hasattr(part, "_asdict") else {}
    owner, defaults = type(part).__name__, getattr(part, "_field_defaults", {})
    for field, value in fields.items():
        place = f"{owner}.{field}"
        if place in TRANSLATED_VALUES and value not in TRANSLATED_VALUES[place][1]:
            raise unsupported(TRANSLATED_VALUES[place][0].format(value))
    for field, value in fields.items():
        place = f"{owner}.{field}"
        if field not in TRANSLATED_FIELDS.get(owner, ()) and (field not in defaults or value != defaults[field]):
            raise unsupported(REFUSED_FIELDS.get(place, REFUSED_FIELDS.get(owner, place)).format_map(fields))
    for value in part:
        refuse_unknown_parts(value)
