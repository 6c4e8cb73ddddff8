"""From the typed rows of a stream or table to records. DuckDB writes the payloads, or the JSON of a schema's data."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from itertools import repeat
from operator import itemgetter
from typing import Any, Final

import duckdb

from logctl.client.producing.partitioner import partition_for
from logctl.common.errors import OperationFailed
from logctl.services.sql.model.continuous.plan import SqlRelation
from logctl.services.sql.model.database import quote_name, quote_text
from logctl.services.sql.model.formats.column_types import TEMPORAL, ColumnType, row_type
from logctl.services.sql.model.formats.json_keys import has_exponents, with_java_escapes, with_java_numbers
from logctl.services.sql.model.formats.payloads import SCHEMA_ID_BYTES, required_schemas
from logctl.services.sql.model.formats.rules import (
    SCHEMA_FORMATS,
    RecordPart,
    check_writable,
    record_parts,
)
from logctl.services.sql.model.ksql.rules import FIRST_VERSION, QueryRules
from logctl.services.sql.model.ksql.value_texts import value_text
from logctl.services.sql.model.schemas import SqlSchemas
from logctl.wire.records import NewRecord

_FROM_JSON: Final = (*SCHEMA_FORMATS, "PROTOBUF_NOSR")
"""The formats whose payloads are made from the JSON text of a row."""
_as_record: Final[Callable[[Any], NewRecord]] = partial(tuple.__new__, NewRecord)
"""Makes a record without the constructor, which is Python code."""


class RowEncoder:
    """Raises UsageError if the formats cannot hold the columns. The formats of a schema registry register their
    schemas with the first record. `has_key_flag`: the rows have a column `_has_key`, which is false for a record
    without a key. `cuts_microseconds`: as in RecordPart, but never for keys, which would merge."""

    def __init__(
        self,
        relation: SqlRelation,
        schemas: SqlSchemas | None,
        *,
        has_key_flag: bool = False,
        cuts_microseconds: bool = False,
    ) -> None:
        check_writable(relation)
        self._relation = relation
        self._schemas = schemas
        self._encoders: dict[str, Callable[[str], bytes]] = {}
        self._key, self._value = record_parts(relation)
        self._value = self._value._replace(cuts_microseconds=cuts_microseconds)
        key = _payload(self._key) if self._key.columns else "NULL"
        if len(self._key.columns) == 1:
            key = f"CASE WHEN {quote_name(self._key.columns[0].name)} IS NOT NULL THEN {key} END"
        elif has_key_flag:
            key = f"CASE WHEN _has_key THEN {key} END"
        is_null = "_is_tombstone"
        if self._value.is_unwrapped:
            is_null += f" OR {quote_name(self._value.columns[0].name)} IS NULL"
        value = f"CASE WHEN {is_null} THEN NULL ELSE {_payload(self._value)} END"
        bounds = ("WINDOWEND", "WINDOWSTART") if relation.has_sessions else ("WINDOWSTART",)
        window = " || ".join(_kafka_payload(f"CAST({bound} AS BIGINT)", "BIGINT") for bound in bounds)
        window = window if relation.is_windowed else "NULL"
        columns = ((quote_name(column.name), column.type) for column in relation.columns)
        typed = ", ".join(f"CAST({name} AS {column_type}) AS {name}" for name, column_type in columns)
        self._select = f"SELECT {key}, {value}, {window}, ROWTIME FROM (SELECT * REPLACE ({typed}) FROM "

    def encode(self, database: duckdb.DuckDBPyConnection, table: str) -> list[NewRecord]:
        """A record for each row of the table, in its order. The table has the relation's columns, ROWTIME,
        `_is_tombstone`, and for a windowed relation WINDOWSTART; for sessions also WINDOWEND.

        Raises OperationFailed for a row that a schema cannot hold, and the errors of a schema registry."""
        relation = self._relation
        rows = database.execute(f"{self._select}{quote_name(table)})").fetchall()
        if not rows:
            return []
        keys, values, windows, times = (tuple(map(itemgetter(column), rows)) for column in range(4))
        keys = self._key_payloads(keys)
        values = self._with_schema(values, self._value)
        if relation.is_windowed:
            keys = tuple((key or b"") + window for key, window in zip(keys, windows, strict=True))
        return list(map(_as_record, zip(keys, values, repeat(()), times)))

    def _key_payloads(self, keys: tuple[Any, ...]) -> tuple[Any, ...]:
        part = self._key
        if part.format not in ("JSON", "JSON_SR") or part.version == FIRST_VERSION:
            return self._with_schema(keys, part)
        if part.format == "JSON":
            if has_exponents(root := part.root_type):
                keys = tuple(key and with_java_numbers(key.decode(), root).encode() for key in keys)
            return tuple(key and with_java_escapes(key) for key in keys)
        if has_exponents(row := row_type(part.columns)):
            keys = tuple(key and with_java_numbers(key, row) for key in keys)
        start = SCHEMA_ID_BYTES
        return tuple(key and key[:start] + with_java_escapes(key[start:]) for key in self._with_schema(keys, part))

    def _encoder(self, part: RecordPart) -> Callable[[str], bytes]:
        if part.format in SCHEMA_FORMATS:
            return required_schemas(self._schemas, part.format).encoder(part)
        from logctl.services.sql.model.formats.plain_protobuf import plain_messages

        return plain_messages(part).encode

    def _with_schema(self, payloads: tuple[Any, ...], stored: RecordPart) -> tuple[Any, ...]:
        part, data_format = stored.name, stored.format
        if data_format not in _FROM_JSON or not any(payloads):
            return payloads
        if part not in self._encoders:
            self._encoders[part] = self._encoder(stored)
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
    return partition_for(key[: -relation.window_bytes or None], count)


def _payload(part: RecordPart) -> str:
    """A BLOB; for the formats with a schema, the text of a JSON object."""
    fields = [(quote_name(name), member) for name, member in row_type(part.columns).fields()]
    data_format, has_schema = part.format, part.format in _FROM_JSON
    if not fields:
        return "'{}'" if has_schema else "'{}'::BLOB" if data_format == "JSON" else "''::BLOB"
    if data_format == "KAFKA":
        return _kafka_payload(fields[0][0], fields[0][1].kind)
    if data_format == "DELIMITED":
        texts = (_delimited(name, member, part, is_first=not n) for n, (name, member) in enumerate(fields))
        return "encode(" + f" || {quote_text(part.options.delimiter or ',')} || ".join(texts) + ")"
    values = [(name, _json_value(name, member, has_schema, 0)) for name, member in fields]
    document = f"struct_pack({', '.join(f'{name} := {value}' for name, value in values)})"
    if has_schema:
        return f"CAST(to_json({document}) AS VARCHAR)"
    return f"encode(to_json({values[0][1] if part.is_unwrapped else document}))"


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


def _delimited(value: str, column_type: ColumnType, part: RecordPart, *, is_first: bool) -> str:
    """A field of a line. Doubles are Java's and quotes those of Commons CSV, so that keys have ksqlDB's bytes. Empty
    text is always in quotes, unlike a null."""
    pattern = rf'^$|["\x{{{ord(part.options.delimiter or ","):x}}}\r\n]'
    if part.version == FIRST_VERSION:
        pattern += r"|^\x{FEFF}"
    else:
        pattern += r"|[\x00- ]$|" + ("^[^0-9A-Za-z]" if is_first else r"^[\x00-#]")
    is_java_double = column_type.kind == "DOUBLE" and part.version != FIRST_VERSION
    text = value_text(value, "DOUBLE", QueryRules()) if is_java_double else _field_text(value, column_type)
    quoted = f"""'"' || replace({text}, '"', '""') || '"'"""
    return f"coalesce(CASE WHEN regexp_matches({text}, {quote_text(pattern)}) THEN {quoted} ELSE {text} END, '')"


def _field_text(value: str, column_type: ColumnType) -> str:
    kind = column_type.kind
    if kind in ("VARCHAR", "BLOB"):
        return value if kind == "VARCHAR" else f"to_base64({value})"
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
