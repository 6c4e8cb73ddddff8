"""From the typed rows of a stream or table to records. DuckDB writes the payloads, or the JSON of a schema's data."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

import duckdb

from logctl.client.partitioner import partition_for
from logctl.common.errors import OperationFailed
from logctl.services.sql.model.continuous.plan import DataFormat, SqlColumn, SqlRelation
from logctl.services.sql.model.database import quote_name, quote_text
from logctl.services.sql.model.formats.column_types import TEMPORAL, ColumnType, row_type
from logctl.services.sql.model.formats.payloads import required_schemas
from logctl.services.sql.model.formats.rules import SCHEMA_FORMATS, WINDOW_BYTES, check_writable, is_unwrapped
from logctl.services.sql.model.schemas import SqlSchemas
from logctl.wire.records import NewRecord


class RowEncoder:
    """Raises UsageError if the formats cannot hold the columns. The formats of a schema registry register their
    schemas with the first record."""

    def __init__(self, relation: SqlRelation, schemas: SqlSchemas | None) -> None:
        check_writable(relation)
        self._relation = relation
        self._schemas = schemas
        self._encoders: dict[str, Callable[[str], bytes]] = {}
        key = _payload(relation.key_columns, relation.key_format) if relation.key_columns else "NULL"
        if len(relation.key_columns) == 1:
            key = f"CASE WHEN {quote_name(relation.key_columns[0].name)} IS NOT NULL THEN {key} END"
        value = f"CASE WHEN _is_tombstone THEN NULL ELSE {_payload(relation.value_columns, relation.value_format)} END"
        window = "NULL" if relation.window_size_ms is None else _kafka_payload("CAST(WINDOWSTART AS BIGINT)", "BIGINT")
        columns = ((quote_name(column.name), column.type) for column in relation.columns)
        typed = ", ".join(f"CAST({name} AS {column_type}) AS {name}" for name, column_type in columns)
        self._select = f"SELECT {key}, {value}, {window}, ROWTIME FROM (SELECT * REPLACE ({typed}) FROM "

    def encode(self, database: duckdb.DuckDBPyConnection, table: str) -> list[NewRecord]:
        """A record for each row of the table, in its order. The table has the relation's columns, ROWTIME,
        `_is_tombstone`, and for a windowed relation WINDOWSTART.

        Raises OperationFailed for a row that a schema cannot hold, and the errors of a schema registry."""
        relation = self._relation
        rows = database.execute(f"{self._select}{quote_name(table)})").fetchall()
        if not rows:
            return []
        keys, values, windows, times = zip(*rows, strict=True)
        keys = self._with_schema(keys, "key", relation.key_columns, relation.key_format)
        values = self._with_schema(values, "value", relation.value_columns, relation.value_format)
        if relation.window_size_ms is not None:
            keys = tuple((key or b"") + window for key, window in zip(keys, windows, strict=True))
        return [NewRecord(key, value, (), time) for key, value, time in zip(keys, values, times, strict=True)]

    def _with_schema(
        self, payloads: tuple[Any, ...], part: str, columns: Sequence[SqlColumn], data_format: DataFormat
    ) -> tuple[Any, ...]:
        if data_format not in SCHEMA_FORMATS or not any(payloads):
            return payloads
        if part not in self._encoders:
            schemas = required_schemas(self._schemas, data_format)
            self._encoders[part] = schemas.encoder(f"{self._relation.topic}-{part}", data_format, columns)
        encode = self._encoders[part]
        try:
            return tuple(None if document is None else encode(document) for document in payloads)
        except ValueError as error:
            raise OperationFailed(
                f"the record {part} for a row of the {self._relation.kind.lower()} {self._relation.name} "
                f"cannot be written as {data_format}: {error}",
                f"filter out the rows that {data_format} cannot encode, or set {part.upper()}_FORMAT to 'JSON'",
            ) from None


def topic_partition(relation: SqlRelation, key: bytes | None, count: int) -> int | None:
    """The partition of a record among `count`, as Kafka's Java clients choose it; all windows of a key share one. None
    for a record without a key."""
    if key is None:
        return None
    return partition_for(key if relation.window_size_ms is None else key[:-WINDOW_BYTES], count)


def _payload(columns: Sequence[SqlColumn], data_format: DataFormat) -> str:
    """A BLOB; for the formats of a schema registry, the text of a JSON object."""
    fields = [(quote_name(name), member) for name, member in row_type(columns).fields()]
    has_schema = data_format in SCHEMA_FORMATS
    if not fields:
        return "'{}'" if has_schema else "'{}'::BLOB" if data_format == "JSON" else "''::BLOB"
    if data_format == "KAFKA":
        return _kafka_payload(fields[0][0], fields[0][1].kind)
    if data_format == "DELIMITED":
        return "encode(" + " || ',' || ".join(f"coalesce({_delimited(*field)}, '')" for field in fields) + ")"
    values = [(name, _json_value(name, member, has_schema, 0)) for name, member in fields]
    document = f"struct_pack({', '.join(f'{name} := {value}' for name, value in values)})"
    if has_schema:
        return f"CAST(to_json({document}) AS VARCHAR)"
    return f"encode(to_json({values[0][1] if is_unwrapped(columns, data_format) else document}))"


def _kafka_payload(value: str, kind: str) -> str:
    if kind in ("VARCHAR", "BLOB"):
        return f"encode({value})" if kind == "VARCHAR" else value
    return f"CAST(CAST({value} AS BIT) AS BLOB)"


def _json_value(value: str, column_type: ColumnType, has_iso_times: bool, depth: int) -> str:
    """An expression whose `to_json` is valid JSON with all digits."""
    kind, item = column_type.kind, f"item{depth}"
    if kind == "STRUCT":
        members = ((name, f"struct_extract({value}, {quote_text(name)})", of) for name, of in column_type.fields())
        fields = (f"{quote_name(n)} := {_json_value(v, of, has_iso_times, depth + 1)}" for n, v, of in members)
        return f"CASE WHEN {value} IS NOT NULL THEN struct_pack({', '.join(fields)}) END"
    if kind == "ARRAY":
        converted = _json_value(item, column_type.members[0], has_iso_times, depth + 1)
        return value if converted == item else f"list_transform({value}, lambda {item}: {converted})"
    if kind == "MAP":
        converted = _json_value(f"struct_extract({item}, 'value')", column_type.members[0], has_iso_times, depth + 1)
        entry = f"{{'key': struct_extract({item}, 'key'), 'value': {converted}}}"
        return f"map_from_entries(list_transform(map_entries({value}), lambda {item}: {entry}))"
    if kind == "DOUBLE":
        return f"CASE WHEN isfinite({value}) THEN to_json({value}) ELSE to_json({_not_finite(value)}) END"
    if kind == "DECIMAL":  # DuckDB writes narrower decimals as doubles, and no zero before the point of the widest
        return f"CAST({value} AS {'VARCHAR' if column_type.scale == 38 else f'DECIMAL(38,{column_type.scale})'})"
    if kind in TEMPORAL and not has_iso_times:
        return f"coalesce(to_json({_time_number(value, kind)}), to_json({_iso_time(value, kind)}))"
    if kind in TEMPORAL:
        return _iso_time(value, kind)
    return f"to_base64({value})" if kind == "BLOB" else value


def _delimited(value: str, column_type: ColumnType) -> str:
    kind = column_type.kind
    if kind in ("VARCHAR", "BLOB"):
        text = value if kind == "VARCHAR" else f"to_base64({value})"
        quoted = f"""'"' || replace({text}, '"', '""') || '"'"""
        return rf"""CASE WHEN regexp_matches({text}, '^$|[",\r\n]|^\x{{FEFF}}') THEN {quoted} ELSE {text} END"""
    if kind == "DOUBLE":
        return f"CASE WHEN isfinite({value}) THEN CAST({value} AS VARCHAR) ELSE {_not_finite(value)} END"
    if kind in TEMPORAL:
        return f"coalesce(CAST({_time_number(value, kind)} AS VARCHAR), {_iso_time(value, kind)})"
    return f"CAST({_json_value(value, column_type, False, 0)} AS VARCHAR)"


def _not_finite(value: str) -> str:
    return f"CASE WHEN isnan({value}) THEN 'NaN' WHEN {value} > 0 THEN 'Infinity' WHEN {value} < 0 THEN '-Infinity' END"


def _time_number(value: str, kind: str) -> str:
    """Days or milliseconds, as ksqlDB writes them. NULL for a time that is more precise."""
    if kind == "DATE":
        return f"CASE WHEN isfinite({value}) THEN {value} - DATE '1970-01-01' END"
    return f"CASE WHEN epoch_us({value}) % 1000 = 0 THEN epoch_us({value}) // 1000 END"


def _iso_time(value: str, kind: str) -> str:
    text = f"CAST({value} AS VARCHAR)"
    return f"replace({text}, ' ', 'T') || 'Z'" if kind == "TIMESTAMP" else text
