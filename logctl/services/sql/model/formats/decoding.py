"""From chunks of records to the typed rows of a stream or table.

One statement parses each document once and marks the rows that it could not convert. Only the marked documents go
through Python, which rewrites them for another run of the statement or finds the reason why they are unreadable.

An array that is read into a STRING stays JSON, and the float 0.1 stays 0.1.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

import duckdb
import numpy as np

from logctl.services.sql.model.arrow import ChunkTable
from logctl.services.sql.model.continuous.plan import SqlColumn, SqlRelation
from logctl.services.sql.model.database import StatementCache, quote_name, quote_text
from logctl.services.sql.model.formats import json_reading
from logctl.services.sql.model.formats.column_types import row_type, with_map_entries
from logctl.services.sql.model.formats.json_rewriting import DocumentRewriter
from logctl.services.sql.model.formats.payloads import header_objects, to_objects, with_rows
from logctl.services.sql.model.formats.rules import (
    KAFKA_BYTES,
    SCHEMA_FORMATS,
    RecordPart,
    check_formats,
    record_parts,
)
from logctl.services.sql.model.formats.time_patterns import constant_pattern, loosely_parsed_time, parsed_time
from logctl.services.sql.model.schemas import SqlSchemas
from logctl.wire.record_chunk import BinaryColumn, RecordChunk

_BAD_KEY: Final = 1
_BAD_VALUE: Final = 2
_BAD_WINDOW: Final = 4
_BAD_TIME: Final = 8
_FAULTS: Final = quote_name("faults of decoding")
_SAMPLE_DOCUMENTS: Final = 32
RECORD_TIME: Final = "timestamp of the record"
"""The column with a record's own timestamp, which TIMESTAMP does not affect. Without a timestamp, it is ROWTIME."""
LATEST_TIME_MS: Final = json_reading.DAYS.stop * json_reading.MILLISECONDS_PER_DAY


class UnreadableRecords(NamedTuple):
    """`partition`, `offset` and `reason` describe the first record that was left out."""

    count: int = 0  # type: ignore[assignment]  # hides tuple.count
    partition: int = -1
    offset: int = -1
    reason: str = ""


class _MarkedRow(NamedTuple):
    chunk: int
    row: int
    faults: int


class _PayloadReader:
    """The key columns or the value columns, and their payloads in the chunks of the current call."""

    def __init__(self, stored: RecordPart, mask: str | None) -> None:
        part, columns = stored.name, stored.columns
        self.part = part
        self.columns = columns
        self.fault = _BAD_KEY if part == "key" else _BAD_VALUE
        self.has_documents = bool(columns) and stored.format != "KAFKA"
        self.payloads: list[BinaryColumn] = []
        self._errors: list[dict[int, str]] = []
        self._expects_invalid = False
        self._stored = stored
        self._struct = row_type(columns) if stored.format == "JSON" else with_map_entries(row_type(columns))
        self._rewriter = DocumentRewriter(self._struct, mask)
        self._mask = mask
        self._payload, self._text, self._fields = f"_{part}_payload", f"_{part}_text", f"_{part}_fields"

    def load(self, payloads: list[BinaryColumn], schemas: SqlSchemas | None) -> None:
        had_errors = any(self._errors)
        self.payloads, self._errors = payloads, [{} for _ in payloads]
        if self.has_documents:
            decoded = [to_objects(column, self._stored, schemas) for column in payloads]
            self.payloads = [documents for documents, _ in decoded]
            self._errors = [errors for _, errors in decoded]
            self._expects_invalid = had_errors or any(self._errors)
            for chunk, column in enumerate(payloads if self._mask else ()):
                self._empty_masked(chunk, column)
            if not self._rewriter.spellings and payloads:
                rows = np.flatnonzero(payloads[0].is_present)[:_SAMPLE_DOCUMENTS].tolist()
                self._rewriter.learn((self._document(0, row) for row in rows), replace=True)

    def _empty_masked(self, chunk: int, payloads: BinaryColumn) -> None:
        mask = (self._mask or "").encode()
        if rows := [row for row, payload in enumerate(payloads.to_list()) if payload == mask]:
            self.payloads[chunk] = with_rows(self.payloads[chunk], dict.fromkeys(rows, b"{}"))

    def learn(self, marked: Sequence[_MarkedRow], records: int) -> bool:
        """True if the statement would now read more of the documents."""
        own = [row for row in marked if row.faults & self.fault and self.has_documents]
        sample = (self._document(chunk, row) for chunk, row, _ in own[:: len(own) // _SAMPLE_DOCUMENTS + 1])
        return self._rewriter.learn(sample, replace=2 * len(own) > records)

    def rewrite(self, marked: Sequence[_MarkedRow]) -> bool:
        """True if a document has become readable. The other marked documents are emptied."""
        replaced: dict[int, dict[int, bytes]] = {}
        for chunk, row, faults in marked:
            if self.has_documents and faults & self.fault and row not in self._errors[chunk]:
                try:
                    document = self._rewriter.rewrite(self._document(chunk, row))
                except ValueError as error:
                    document, self._errors[chunk][row] = b"", str(error)
                replaced.setdefault(chunk, {})[row] = document
        for chunk, documents in replaced.items():
            self.payloads[chunk] = with_rows(self.payloads[chunk], documents)
        self._expects_invalid = any(self._errors)
        return any(any(documents.values()) for documents in replaced.values())

    def reason(self, chunk: int, row: int) -> str:
        if self.has_documents:
            return f"the record {self.part} {self._errors[chunk].get(row, 'does not fit the declared columns')}"
        kind = self._struct.members[0].kind
        problem = "is not UTF-8" if kind == "VARCHAR" else f"is not {KAFKA_BYTES[kind]} bytes long"
        return f"the record {self.part} {problem}" + (
            "" if kind == "VARCHAR" else f", as the format KAFKA needs for {kind}"
        )

    def _document(self, chunk: int, row: int) -> bytes:
        bounds, data, _ = self.payloads[chunk]
        return data[bounds[row] : bounds[row + 1]].tobytes()

    # The statement selects these expressions in turn; each may name those before it.

    def text_sql(self) -> list[str]:
        """After a failure, `try` repeats 2,048 rows one by one. So where documents were invalid, each is checked."""
        text = f"try(decode({self._payload}))"
        if self._expects_invalid:
            text = f"decode({self._payload}, 'replace')"
            text = f"CASE WHEN encode({text}) = {self._payload} AND json_valid({text}) THEN {text} END"
        return [f"{text} AS {self._text}"] if self.has_documents else []

    def fields_sql(self) -> list[str]:
        if not self.has_documents:
            return []
        fields = json_reading.extracted_fields(self._text, self._struct, self._rewriter.spellings)
        return [f"try({fields}) AS {self._fields}"]

    def columns_sql(self) -> list[str]:
        if self.has_documents:
            members = zip(json_reading.field_texts(self._fields, self._struct), self._struct.fields(), strict=True)
            spellings = self._rewriter.spellings
            values = [json_reading.typed_value(text, member, spellings, (name,)) for text, (name, member) in members]
        else:
            values = [_kafka_value(self._payload, member.kind) for member in self._struct.members]
        return [f"{value} AS {self.alias(column)}" for value, column in zip(values, self.columns, strict=True)]

    def fault_sql(self, *, is_rewritten: bool) -> str:
        if not self.columns:
            return "0"
        faults = [f"{self.alias(self.columns[0])} IS NULL"]
        if self._mask:
            faults[0] += f" AND {self._payload} <> encode({quote_text(self._mask)})"
        if self.has_documents:
            reading = (self._text, self._fields, self._struct)
            texts = zip(json_reading.field_texts(self._fields, self._struct), self.columns, strict=True)
            faults = [f"{self._fields} IS NULL OR NOT starts_with({self._text}, '{{')"]
            for (text, column), member in zip(texts, self._struct.members, strict=True):
                if member.is_nested:
                    faults.append(json_reading.is_misfit(text, member, self._rewriter.spellings, (column.name,)))
                elif member.kind != "VARCHAR":
                    faults.append(f"{self.alias(column)} IS NULL AND {text} IS NOT NULL")
            if not is_rewritten:
                faults.append(json_reading.has_other_spelling(*reading, self._rewriter.spellings, ()))
                faults.append(json_reading.has_long_number(*reading))
        cases = " ".join(f"WHEN {fault} THEN {self.fault}" for fault in faults)
        return f"CASE WHEN {self._payload} IS NULL THEN 0 {cases} ELSE 0 END"

    def alias(self, column: SqlColumn) -> str:
        return f"_{self.part}_{self.columns.index(column)}"


class RowDecoder:
    """Keep one decoder for a relation: it remembers how the documents spell their fields. Raises UsageError if the
    formats cannot hold the columns. `schemas` is used only by the formats of a schema registry. `mask`: the text that
    masking rules have put into the records; it is NULL in a column that cannot hold text."""

    def __init__(self, relation: SqlRelation, schemas: SqlSchemas | None, mask: str | None = None) -> None:
        check_formats(relation)
        self._relation = relation
        self._statements = StatementCache()
        self._schemas = schemas
        key, value = record_parts(relation)
        self._key, self._value = _PayloadReader(key, mask), _PayloadReader(value, mask)
        headers = relation.value_columns[len(value.columns) :]
        self._headers = _PayloadReader(RecordPart("headers", relation.topic, headers, "JSON"), None)
        self._time_sql = self._row_time()

    def decode(
        self,
        database: duckdb.DuckDBPyConnection,
        chunks: Sequence[RecordChunk],
        into: str,
        *,
        with_record_time: bool = False,
    ) -> UnreadableRecords:
        """Replace the temporary view `into`. It has a row for each readable record, in their order: ROWPARTITION,
        ROWOFFSET, ROWTIME, `_is_tombstone`, `_key`, the columns, and for a windowed relation WINDOWSTART and WINDOWEND.
        `with_record_time` adds the column RECORD_TIME.

        Raises the errors of a schema registry."""
        chunks = [chunk for chunk in chunks if chunk.rows]
        readers = (self._key, self._value)
        table = quote_name(f"{into}_marked")
        prefixed = list(map(self._with_ids, chunks))
        keys = [_without_window(chunk.keys, self._relation.window_bytes) for chunk in prefixed]
        try:
            self._key.load(keys, self._schemas)
            self._value.load([chunk.values for chunk in prefixed], self._schemas)
            self._headers.load([self._header_objects(chunk) for chunk in chunks if self._headers.columns], None)
            marked = self._run(database, chunks, table, is_rewritten=False)
            records = sum(chunk.rows for chunk in chunks)
            if marked and sum(reader.learn(marked, records) for reader in readers):
                marked = self._run(database, chunks, table, is_rewritten=False)
            if marked and sum(reader.rewrite(marked) for reader in readers):
                marked = self._run(database, chunks, table, is_rewritten=True)
            hidden = _FAULTS if with_record_time else f"{_FAULTS}, {quote_name(RECORD_TIME)}"
            readable = f"SELECT * EXCLUDE ({hidden}) FROM {table} WHERE {_FAULTS} = 0"
            self._statements.execute(database, f"CREATE OR REPLACE TEMP VIEW {quote_name(into)} AS {readable}")
            if not marked:
                return UnreadableRecords()
            chunk, row, _ = marked[0]
            partition, offset = int(chunks[chunk].partitions[row]), int(chunks[chunk].offsets[row])
            return UnreadableRecords(len(marked), partition, offset, self._reason(marked[0]))
        finally:
            self._key.payloads = self._value.payloads = self._headers.payloads = []

    def _header_objects(self, chunk: RecordChunk) -> BinaryColumn:
        assert chunk.headers is not None, "the reader must ask for headers"
        return header_objects(chunk.headers, self._relation.header_columns)

    def _with_ids(self, chunk: RecordChunk) -> RecordChunk:
        formats = {"key": self._relation.key_format, "value": self._relation.value_format}
        parts = [part for part, data_format in formats.items() if data_format in SCHEMA_FORMATS]
        if chunk.id_headers is None or self._schemas is None or not parts:
            return chunk
        return self._schemas.with_ids(chunk, parts)

    def _run(
        self, database: duckdb.DuckDBPyConnection, chunks: Sequence[RecordChunk], table: str, *, is_rewritten: bool
    ) -> list[_MarkedRow]:
        inputs = {"_records": [c._replace(values=v) for c, v in zip(chunks, self._value.payloads, strict=True)]}
        source = "SELECT *, _key AS _key_payload, _value AS _value_payload FROM _records"
        if self._key.columns and (self._key.has_documents or self._relation.is_windowed):
            inputs["_keys"] = [c._replace(keys=k) for c, k in zip(chunks, self._key.payloads, strict=True)]
            source = "SELECT r.*, k._key AS _key_payload, r._value AS _value_payload FROM _records r"
            source += " POSITIONAL JOIN (SELECT _key FROM _keys) k"
        if self._headers.columns:
            inputs["_headers"] = [c._replace(keys=h) for c, h in zip(chunks, self._headers.payloads, strict=True)]
            source = f"FROM ({source}) POSITIONAL JOIN (SELECT _key AS _headers_payload FROM _headers)"
        for name, content in inputs.items():
            database.register(name, ChunkTable(content))
        execute, select = self._statements.execute, self._select(source, is_rewritten=is_rewritten)
        execute(database, f"CREATE OR REPLACE TEMP TABLE {table} AS {select}")
        for name in inputs:
            database.unregister(name)
        found = execute(database, f"SELECT ROWPARTITION, ROWOFFSET, {_FAULTS} FROM {table} WHERE {_FAULTS} > 0")
        faults = {(partition, offset): fault for partition, offset, fault in found.fetchall()}
        return [
            _MarkedRow(index, row, faults[position])
            for index, chunk in enumerate(chunks if faults else ())
            for row, position in enumerate(zip(chunk.partitions.tolist(), chunk.offsets.tolist(), strict=True))
            if position in faults
        ]

    def _select(self, source: str, *, is_rewritten: bool) -> str:
        key, value = self._key, self._value
        times = [f"{self._time_sql} AS _time"]
        outputs = ["_partition AS ROWPARTITION, _offset AS ROWOFFSET, _time AS ROWTIME"]
        outputs.append("_value IS NULL AS _is_tombstone, _key")
        outputs.append(f"if(_timestamp_ms >= 0, _timestamp_ms, _time) AS {quote_name(RECORD_TIME)}")
        outputs += [f"{self._alias(column)} AS {quote_name(column.name)}" for column in self._relation.columns]
        faults = [key.fault_sql(is_rewritten=is_rewritten), value.fault_sql(is_rewritten=is_rewritten)]
        faults.append(f"CASE WHEN _time BETWEEN 0 AND {LATEST_TIME_MS} THEN 0 ELSE {_BAD_TIME} END")
        if self._relation.is_windowed:
            end = _window_bound(16) if self._relation.has_sessions else f"_start + {self._relation.window_size_ms}"
            times += [f"{_window_bound(8)} AS _start", f"{end} AS _end"]
            outputs.append("_start AS WINDOWSTART, _end AS WINDOWEND")
            faults.append(f"CASE WHEN _start <= _end THEN 0 ELSE {_BAD_WINDOW} END")
        steps = (_PayloadReader.text_sql, _PayloadReader.fields_sql, _PayloadReader.columns_sql)
        for stage in (*([*step(key), *step(value), *step(self._headers)] for step in steps), times):
            source = f"SELECT {', '.join(['*', *stage])} FROM ({source})"
        return f"SELECT {', '.join(outputs)}, CAST({' + '.join(faults)} AS TINYINT) AS {_FAULTS} FROM ({source})"

    def _alias(self, column: SqlColumn) -> str:
        return next(each for each in (self._key, self._value, self._headers) if column in each.columns).alias(column)

    def _row_time(self) -> str:
        """A tombstone has no value to take its time from."""
        relation = self._relation
        if relation.timestamp_column is None:
            return "_timestamp_ms"
        column = next(column for column in relation.columns if column.name == relation.timestamp_column)
        time = column_time_ms(self._alias(column), column.type, relation.timestamp_format)
        return time if column.is_key else f"if(_value IS NULL, _timestamp_ms, {time})"

    def _reason(self, marked: _MarkedRow) -> str:
        if marked.faults & _BAD_WINDOW:
            bounds = "a session's end and start" if self._relation.has_sessions else "a window's start timestamp"
            return f"the record's key does not end with {bounds}, as a windowed key must"
        for reader in (self._key, self._value):
            if marked.faults & reader.fault:
                return reader.reason(marked.chunk, marked.row)
        if self._relation.timestamp_column is None:
            return "the record's timestamp is missing or is not between the years 1970 and 9999"
        return (
            f"the record's TIMESTAMP column {self._relation.timestamp_column} is null "
            "or is not a time between the years 1970 and 9999"
        )


def column_time_ms(value: str, column_type: str, java_pattern: str | None) -> str:
    """Return the SQL for the milliseconds since 1970 that a timestamp column gives; NULL for a text that is no time."""
    if column_type == "VARCHAR":
        return f"epoch_ms({_parsed_time(value, java_pattern)})"
    return f"epoch_ms({value})" if column_type in ("TIMESTAMP", "DATE") else f"CAST({value} AS BIGINT)"


def _parsed_time(text: str, java_pattern: str | None) -> str:
    if java_pattern is None:
        return f"TRY_CAST({text} AS TIMESTAMPTZ)"
    pattern = constant_pattern(java_pattern)
    # A text that only Java refuses would cost the whole record.
    times = filter(None, (parsed_time(text, pattern), loosely_parsed_time(text, pattern)))
    return f"coalesce({', '.join(f'try({time})' for time in times)})"


def _kafka_value(payload: str, kind: str) -> str:
    """As Kafka's deserializers read it: numbers are big-endian. NULL for a payload that they refuse."""
    if KAFKA_BYTES[kind] is None:
        return f"try(decode({payload}))" if kind == "VARCHAR" else payload
    return f"CASE WHEN octet_length({payload}) = {KAFKA_BYTES[kind]} THEN CAST(CAST({payload} AS BIT) AS {kind}) END"


def _window_bound(bytes_from_end: int) -> str:
    time = _kafka_value(f"_key[-{bytes_from_end}:][:8]", "BIGINT")
    is_valid = f"octet_length(_key) >= {bytes_from_end} AND {time} BETWEEN -{LATEST_TIME_MS} AND {LATEST_TIME_MS}"
    return f"CASE WHEN {is_valid} THEN {time} END"


def _without_window(keys: BinaryColumn, window_bytes: int) -> BinaryColumn:
    return BinaryColumn.from_list([key and key[:-window_bytes] for key in keys.to_list()]) if window_bytes else keys
