"""The result of a query as a table of Flink's Kafka connector, written exactly once."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from typing import Final

from sqlglot import exp

from logctl.services.sql.model.continuous.plan import QueryPlan, SqlRelation
from logctl.services.sql.model.flink.sources import KEY_FIELD, OWN_PREFIX, check_formats, key_field_type
from logctl.services.sql.model.flink.syntax import (
    flink_name,
    flink_text,
    flink_type,
    options_clause,
    stored_type,
    to_stored,
    unsupported,
)
from logctl.services.sql.model.ksql import type_rules

SINK_TABLE: Final = "sink"
TRANSACTION_TIMEOUT_MS: Final = 600_000
"""A job that is down for longer loses the results of its last checkpoint. Brokers allow 15 minutes by default."""


def must_merge_updates(plan: QueryPlan) -> bool:
    """Return whether the sink needs a buffer. Flink updates a row by deleting and inserting it, unless its planner sees
    that the record's key is the grouping value. A condition on that value may turn the value into a constant."""
    if plan.sink.kind != "TABLE" or plan.emit_final:
        return False
    if plan.source.kind == "TABLE" or plan.joins or plan.window or plan.having or plan.sets_timestamps:
        return True
    group = plan.group_by[0]
    columns = _column_names(group.tree)
    is_plain_key = plan.sink.key_format == "KAFKA" and stored_type(group.type) == group.type
    return not (is_plain_key and columns - _column_names(plan.where.tree if plan.where else None))


def _column_names(tree: exp.Expression | None) -> set[str]:
    return set() if tree is None else {column.name for column in tree.find_all(exp.Column)}


def sink_definition(
    sink: SqlRelation, has_time: bool, transactional_prefix: str, connection: Mapping[str, str], *, merges_updates: bool
) -> str:
    """The fields are in the order of `sink_values`. Raises UsageError."""
    check_formats(sink)
    if not sink.value_columns:
        raise unsupported("a query result that has only key columns")
    lines = [f"{flink_name(column.name)} {flink_type(stored_type(column.type))}" for column in sink.value_columns]
    lines += [f"{KEY_FIELD} {key_field_type(sink)}"] if sink.key_columns else []
    lines += [f"{OWN_PREFIX}timestamp TIMESTAMP_LTZ(3) METADATA FROM 'timestamp'"] if has_time else []
    options = {"connector": "kafka", "topic": sink.topic, "value.format": "json"}
    options["value.json.encode.decimal-as-plain-number"] = "true"
    if sink.key_columns:
        options |= {"key.format": "raw", "value.fields-include": "EXCEPT_KEY"}
    if sink.kind == "TABLE":
        lines.append(f"PRIMARY KEY ({KEY_FIELD}) NOT ENFORCED")
        options["connector"] = "upsert-kafka"
        if merges_updates:  # each checkpoint flushes the buffer
            options |= {"sink.buffer-flush.max-rows": "100000", "sink.buffer-flush.interval": "1h"}
    elif sink.key_columns:
        options["key.fields"] = KEY_FIELD
    options |= {
        "sink.delivery-guarantee": "exactly-once",
        "sink.transactional-id-prefix": transactional_prefix,
        "sink.transaction-naming-strategy": "POOLING",
        "properties.transaction.timeout.ms": str(TRANSACTION_TIMEOUT_MS),
    }
    body = ",\n  ".join(lines)
    return f"CREATE TEMPORARY TABLE {SINK_TABLE} (\n  {body}\n) {options_clause({**options, **connection})}"


def sink_values(
    sink: SqlRelation, outputs: Sequence[str], time_ms: str | None, window_ms: str | None, has_key: str | None
) -> list[str]:
    """`outputs`: an expression for each column of the sink. `has_key`: a condition without which the key is null."""
    stored = [(column, to_stored(sql, column.type)) for column, sql in zip(sink.columns, outputs, strict=True)]
    values = [sql for column, sql in stored if not column.is_key]
    if sink.key_columns:
        key = key_value(sink, [sql for column, sql in stored if column.is_key])
        key = key if has_key is None else f"CASE WHEN {has_key} THEN {key} END"
        values.append(key if sink.window_size_ms is None else _windowed_key(sink, key, window_ms or ""))
    return values + ([] if time_ms is None else [f"TO_TIMESTAMP_LTZ({time_ms}, 3)"])


def key_value(relation: SqlRelation, parts: Sequence[str]) -> str:
    """The key field for these stored values of the key columns."""
    if relation.key_format == "KAFKA":
        return parts[0]
    for column in relation.key_columns:
        # The partition follows from the key's bytes, and Flink writes these types differently.
        if type_rules.is_nested(column.type) or type_rules.family(column.type) in ("DOUBLE", "DECIMAL"):
            raise unsupported(f"the JSON key column {column.name} of the type {column.type}")
    if len(parts) == 1:
        return f"JSON_STRING({parts[0]})"
    pieces: list[str] = []
    for column, part in zip(relation.key_columns, parts, strict=True):
        label = ("," if pieces else "{") + json.dumps(column.name, ensure_ascii=False) + ":"
        pieces += [flink_text(label), f"COALESCE(JSON_STRING({part}), 'null')"]
    return f"CONCAT({', '.join(pieces)}, '}}')"


def _windowed_key(sink: SqlRelation, key: str, window_ms: str) -> str:
    type_ = stored_type(sink.key_columns[0].type) if sink.key_format == "KAFKA" else "VARCHAR"
    digits = {"VARCHAR": f"HEX({key})", "BIGINT": _hex(key), "INTEGER": f"SUBSTRING({_hex(key)} FROM 9)"}.get(type_)
    if digits is None:
        raise unsupported(f"a windowed result with a key of the type {type_}")
    return f"UNHEX(CONCAT({digits}, {_hex(window_ms)}))"


def _hex(number: str) -> str:
    return f"LPAD(HEX(CAST({number} AS BIGINT)), 16, '0')"
