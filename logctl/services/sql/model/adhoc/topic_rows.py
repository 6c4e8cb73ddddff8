"""Turns chunks of a topic's records into typed rows, and verifies the inferred types in the same pass.

Theory of operation. Types come from a sample. One DuckDB query for each chunk parses the JSON once, converts the fields
that the query needs, and marks each row: it fits, it is unreadable, or it is suspect. Only suspect rows are parsed
in Python, which widens the types if it must. The caller compares `layout` before and after: rows that were converted
under another layout are void, and the query starts again.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Sequence
from contextlib import suppress
from enum import Enum
from typing import Any, Final, NamedTuple

import duckdb
import numpy as np
from numpy.typing import NDArray

from logctl.services.sql.model.adhoc import field_sql
from logctl.services.sql.model.adhoc.damaged_json import NOT_AN_OBJECT, repaired, why_unreadable
from logctl.services.sql.model.adhoc.shapes import is_plain_name, parse_object, with_long_numbers_quoted
from logctl.services.sql.model.adhoc.topic_fields import RECORD_COLUMNS, FieldColumn, TopicFields
from logctl.services.sql.model.arrow import ChunkTable, first_column, query_arrays
from logctl.services.sql.model.database import quote_name
from logctl.services.sql.model.schemas import FILE_PREFIXES, MaskedSchemas, SqlSchemas
from logctl.wire.record_chunk import BinaryColumn, RecordChunk
from logctl.wire.records import read_header_section

_FITS, _UNREADABLE, _SUSPECT = 0, 1, 2
_LOST_TIME: Final = 4
"""Added to a mark."""
_FIRST_SUSPECTS: Final = 50
_SCHEMA_ID_END: Final = 5
_LATEST_COLUMNS: Final = "_partition, _offset, _timestamp_ms, _key, _value IS NULL AS is_tombstone"
_BEGINS_OBJECT: Final = np.array([byte in b"{ \t\r\n" for byte in range(256)])
"""By the first byte of a document; index -1 is for none."""


class _Checks(Enum):
    NONE = "the documents are verified, and their long numbers are quoted"
    QUICK = "each unusual row is suspect, and bad JSON fails the query; this is the quickest to plan and to run"
    THOROUGH = "the names of a document are listed where a needed field is missing: it may be spelt in another case"
    ALL_NAMES = "the names of each document are listed, which parses it again"


class RowLayout(NamedTuple):
    """The columns of the converted rows."""

    fields: tuple[FieldColumn, ...]
    record_columns: tuple[str, ...]

    @property
    def names(self) -> list[str]:
        return [*(column.name for column in self.fields), *self.record_columns]


class RecordCount:
    """A number of records, and the first of them."""

    def __init__(self) -> None:
        self.count = 0
        self.first = (0, 0, "")
        """Partition, offset, reason."""

    def add(self, count: int, partition: int, offset: int, reason: str) -> None:
        if count and (not self.count or (partition, offset) < self.first[:2]):
            self.first = partition, offset, reason
        self.count += count


class ConvertedChunk(NamedTuple):
    """`arrays`: Arrow arrays. `unreadable`: the reason by row. `has_repeated_headers`: `_headers` lacks a value.
    `lost_times`: by row, the first column in which a date or time has become NULL."""

    arrays: list[Any]
    unreadable: dict[int, str]
    has_repeated_headers: bool
    lost_times: dict[int, str]


class TopicRows:
    """`schemas` is called when a payload begins like one with a schema id; it gives None without a registry.
    `checks_all`: parse each value, also if the query needs no field. `is_latest`: as for `rows_view`.
    `has_key_file`: a local schema file describes the keys."""

    def __init__(
        self,
        database: duckdb.DuckDBPyConnection,
        fields: TopicFields,
        schemas: Callable[[], SqlSchemas | None],
        *,
        checks_all: bool = False,
        is_latest: bool = False,
        has_key_file: bool = False,
    ) -> None:
        self.fields = fields
        self.lacks_registry = False
        """Some values begin like those with a schema id, and no registry is known."""
        self.has_quoted_keys = False
        """The query reads `_key`, and a schema has decoded some keys to JSON strings."""
        self.invalid_sample = ""
        """Why a sampled value that begins like a JSON object is unreadable."""
        self._database = database
        self._schemas = schemas
        self._checks_all = checks_all
        self._more_columns = f", {_LATEST_COLUMNS}" if is_latest else ""
        self._schema_ids: set[int] = set()
        self._is_thorough = False
        self._has_key_schema: bool | None = has_key_file or None

    @property
    def layout(self) -> RowLayout:
        return RowLayout(tuple(self.fields.needed_columns()), tuple(self.fields.record_columns()))

    @property
    def reads_fields(self) -> bool:
        fields = self.fields
        return self._checks_all or fields.needs_all or bool(fields.needed_columns() or fields.unseen_names())

    def arrow_schema(self) -> Any:
        empty, numbers = BinaryColumn.from_list([]), np.zeros(0, np.int64)
        chunk = RecordChunk(numbers.astype(np.int32), numbers, numbers, empty, empty)
        extra = {"document": empty, "header_pairs": empty, "shown_key": empty, "is_long": np.zeros(0, np.int8)}
        return self._run(self._select(_Checks.NONE), chunk, extra)[0]

    def sample(self, chunk: RecordChunk, masked: MaskedSchemas | None = None) -> None:
        documents, _ = self._documents(chunk, masked)
        places = zip(chunk.partitions.tolist(), chunk.offsets.tolist(), strict=True)
        for document, place in zip(documents.to_list(), places, strict=True):
            parsed = parse_object(document or b"")
            if parsed is None and (sound := repaired(document or b"")) is not None:
                parsed = parse_object(sound.document)
            if parsed is not None:
                self.fields.observe(parsed, place)
            elif document and document.lstrip().startswith(b"{"):
                self.invalid_sample = self.invalid_sample or why_unreadable(document)

    def convert(
        self,
        chunk: RecordChunk,
        key_ids: BinaryColumn | None = None,
        masked: MaskedSchemas | None = None,
        *,
        checks_names: bool = False,
    ) -> ConvertedChunk:
        """`key_ids` are the keys that `latest` compares. `checks_names`: look for new fields in every record."""
        layout = self.layout
        documents, unreadable = chunk.values, dict[int, str]()
        if self.reads_fields or "_value" in layout.record_columns:
            documents, unreadable = self._documents(chunk, masked)
            chunk = chunk._replace(values=_or_stored(documents, chunk.values, unreadable))
        extra: dict[str, Any] = {"document": documents, "is_long": np.zeros(chunk.rows, np.int8)}
        if "_key" in layout.record_columns:
            keys = extra["shown_key"] = self.decoded_keys(chunk.keys)
            self.has_quoted_keys |= keys is not chunk.keys and bool((_first_bytes(keys) == ord('"')).any())
        if key_ids is not None:
            chunk = chunk._replace(keys=key_ids)
        has_repeated = False
        if "_headers" in layout.record_columns or "_header_list" in layout.record_columns:
            sections = [None] * chunk.rows if chunk.headers is None else chunk.headers.to_list()
            extra["header_pairs"], has_repeated = _header_pairs(sections)
        if not self.reads_fields:
            return ConvertedChunk(self._run(self._select(_Checks.NONE), chunk, extra)[1], unreadable, has_repeated, {})
        arrays, is_unreadable, lost_times = self._parsed(chunk, documents, extra, checks_names)
        reasons = dict.fromkeys(np.flatnonzero(is_unreadable).tolist(), NOT_AN_OBJECT)
        if reasons and (sound := self._repaired(documents, reasons)) is not None:
            arrays, _, lost_times = self._parsed(chunk, sound, extra, checks_names)
        return ConvertedChunk(arrays, unreadable | reasons, has_repeated, lost_times)

    def _repaired(self, documents: BinaryColumn, reasons: dict[int, str]) -> BinaryColumn | None:
        """Return the documents with those repaired whose needed fields are sound; None if there are no such documents.
        Removes their rows from `reasons`, and makes the first other reason exact: only that reason is shown."""
        needed = self.fields.lower_names | {column.field.lower() for column in self.layout.fields}
        replaced, is_first = {}, True
        for row in list(reasons):
            document = documents.row(row)
            if (sound := repaired(document)) is None:
                reasons[row], is_first = why_unreadable(document) if is_first else NOT_AN_OBJECT, False
            elif names := [name for name in sound.damage if self.fields.needs_all or name.lower() in needed]:
                reasons[row] = f"the field {names[0]!r} has {sound.damage[names[0]]}"
            else:
                replaced[row] = sound.document
                del reasons[row]
        if not replaced:
            return None
        return BinaryColumn.from_list([replaced.get(row, stored) for row, stored in enumerate(documents.to_list())])

    def _parsed(
        self, chunk: RecordChunk, documents: BinaryColumn, extra: dict[str, Any], checks_names: bool
    ) -> tuple[list[Any], NDArray[np.bool_], dict[int, str]]:
        """Return what `_verified` does, for documents of any kind."""
        may_be_object = _BEGINS_OBJECT[_first_bytes(documents)]
        extra = extra | {"document": documents._replace(is_present=documents.is_present & may_be_object)}
        if not (self._schema_ids and self.fields.is_all_from_schemas):
            extra["is_long"] = field_sql.rows_with_long_numbers(documents).view(np.int8)
        arrays, is_unreadable, lost_times = self._verified(chunk, extra, checks_names)
        if self.fields.shapes:
            is_unreadable |= documents.is_present & ~may_be_object
        return arrays, is_unreadable, lost_times

    def _verified(
        self, chunk: RecordChunk, extra: dict[str, Any], checks_names: bool
    ) -> tuple[list[Any], NDArray[np.bool_], dict[int, str]]:
        """The rows under types that hold all of them, which rows are unreadable, and the lost times."""
        documents: BinaryColumn = extra["document"]
        replaced: dict[int, bytes | None] = {}
        is_seen, most = np.zeros(chunk.rows, np.bool_), _FIRST_SUSPECTS
        if not (self._is_thorough or checks_names or self.fields.needs_all or extra["is_long"].any()):
            with suppress(duckdb.InvalidInputException, duckdb.ConversionException):
                arrays = self._run(self._select(_Checks.QUICK), chunk, extra)[1]
                if not first_column(arrays).any():
                    return arrays, np.zeros(chunk.rows, np.bool_), {}
            self._is_thorough = True
        checks = _Checks.ALL_NAMES if checks_names or self.fields.needs_all else _Checks.THOROUGH
        select, used_select = self._select(checks), ""
        while select != used_select:
            arrays, used_select = self._run(select, chunk, extra)[1], select
            has_lost_time, marks = np.divmod(first_column(arrays), _LOST_TIME)
            suspects = np.flatnonzero((marks == _SUSPECT) & ~is_seen)
            while len(suspects) and select == used_select:
                for row in suspects[:most].tolist():
                    self._inspect(chunk, documents, row, replaced)
                is_seen[suspects[:most]] = True
                suspects, most = suspects[most:], most * 4
                select = self._select(checks)
        is_unreadable = marks == _UNREADABLE
        if replaced:
            rows = [replaced.get(row, document) for row, document in enumerate(documents.to_list())]
            extra = extra | {"document": BinaryColumn.from_list(rows)}
            arrays = self._run(self._select(_Checks.NONE), chunk, extra)[1]
            is_unreadable[[row for row, document in replaced.items() if document is None]] = True
        return arrays, is_unreadable, self._lost_times(chunk, extra) if has_lost_time.any() else {}

    def _lost_times(self, chunk: RecordChunk, extra: dict[str, Any]) -> dict[int, str]:
        names: dict[int, str] = {}
        for column in reversed(self.layout.fields):
            if column.is_from_schema and field_sql.loses_time("", "", column.type):
                marks = first_column(self._run(self._select(_Checks.THOROUGH, column), chunk, extra)[1])
                names |= dict.fromkeys(np.flatnonzero(marks >= _LOST_TIME).tolist(), column.name)
        return names

    def _inspect(
        self, chunk: RecordChunk, documents: BinaryColumn, row: int, replaced: dict[int, bytes | None]
    ) -> None:
        document = documents.row(row)
        parsed = parse_object(document)
        if parsed is None:
            replaced[row] = None
            return
        self.fields.observe(parsed, (int(chunk.partitions[row]), int(chunk.offsets[row])))
        if (quoted := with_long_numbers_quoted(document)) != document:
            replaced[row] = quoted

    def _run(self, select: str, chunk: RecordChunk, extra: dict[str, Any]) -> tuple[Any, list[Any]]:
        self._database.register("chunk", ChunkTable([chunk], extra))
        return query_arrays(self._database, select)

    # -- schemas -------------------------------------------------------------------------------------------------------

    def _documents(self, chunk: RecordChunk, masked: MaskedSchemas | None) -> tuple[BinaryColumn, dict[int, str]]:
        """The values, with JSON text in place of payloads that have a schema, and the reasons where that failed."""
        values = chunk.values
        first_bytes = _first_bytes(values)
        if _BEGINS_OBJECT[first_bytes].any() if masked is None else masked.has_plain_json:
            self.fields.observe_plain_json()
        for schema_id, columns in masked.columns.items() if masked and chunk.rows else ():
            self.fields.observe_schema(columns, (int(chunk.partitions[0]), int(chunk.offsets[0])))
            self._schema_ids.add(schema_id)
        rows = np.flatnonzero((first_bytes == 0) & (np.diff(values.bounds) >= _SCHEMA_ID_END))
        if not len(rows):
            return values, {}
        if (schemas := self._schemas()) is None:
            self.lacks_registry = True
            return values, {}
        subject = f"{self.fields.topic}-value"
        documents, errors = schemas.to_json(values, subject=subject)
        rows = rows[documents.is_present[rows]]
        ids = values.data[values.bounds[rows, None] + np.arange(1, _SCHEMA_ID_END)].view(">u4").ravel()
        for index in np.flatnonzero(~np.isin(ids, list(self._schema_ids))).tolist():
            if (schema_id := int(ids[index])) not in self._schema_ids:
                place = int(chunk.partitions[rows[index]]), int(chunk.offsets[rows[index]])
                if schemas.is_json_schema(schema_id):
                    self.fields.observe_plain_json()
                self.fields.observe_schema(schemas.columns_of_id(schema_id, subject=subject), place)
                self._schema_ids.add(schema_id)
        return documents, dict(errors)

    def decoded_keys(self, keys: BinaryColumn) -> BinaryColumn:
        """A number as a key begins with a zero byte too, so keys are decoded only if their subject exists."""
        if not (_first_bytes(keys) == 0).any() or (schemas := self._schemas()) is None:
            return keys
        if self._has_key_schema is None:
            self._has_key_schema = schemas.columns_of_subject(f"{self.fields.topic}-key") is not None
        if not self._has_key_schema:
            return keys
        documents, errors = schemas.to_json(keys)
        return _or_stored(documents, keys, errors)

    # -- the query of a chunk ------------------------------------------------------------------------------------------

    def _select(self, level: _Checks, only: FieldColumn | None = None) -> str:
        """`only`: the column whose lost times are marked; by default all."""
        layout, shapes, losses = self.layout, self.fields.shapes, []
        as_text = {column.field for column in layout.fields if column.type == "VARCHAR"}
        as_text -= {field for field in as_text if shapes[field].form != "VARCHAR"}
        as_text = {name for column in layout.fields if column.field in as_text for name in column.spellings}
        unseen = [name for name in self.fields.unseen_names() if name not in self.fields.spellings]
        spellings = [name for column in layout.fields for name in column.spellings]
        parsed, extractions = _field_texts([*spellings, *unseen], as_text)
        for column in layout.fields:
            extractions |= {
                name: field_sql.respelt(extractions[name], shapes[column.field]) for name in column.spellings
            }
        texts = {field: f"t{number}" for number, field in enumerate(extractions)}
        values: list[str] = []
        checks = [f"{texts[name]} IS NULL" for name in unseen]
        for column in layout.fields:
            text, shape = texts[column.field], shapes[column.field]
            if len(column.spellings) > 1:
                alike = ", ".join(texts[name] for name in column.spellings)
                text = f"coalesce({alike})"
                checks += [] if column.field in self.fields.doubled else [f"list_count([{alike}]) < 2"]
            if not column.is_from_schema and shape.form in ("VARCHAR", "DECIMAL", "STRUCT", "LIST"):
                checks.append(field_sql.has_no_underflow(text, "json_text"))
            if column.is_from_schema and only in (None, column):
                losses.append(field_sql.loses_time(text, f"c{len(values)}", column.type))
            if column.field in as_text:
                values.append(text)
            elif column.is_from_schema or level is _Checks.NONE:
                values.append(field_sql.transformed(text, column.type))
            else:
                checks.append(field_sql.fits(text, shape, "json_text", value=f"c{len(values)}"))
                values.append(field_sql.converted(text, shape))
        mark = str(_FITS)
        if level is not _Checks.NONE:
            is_complete = field_sql.all_of(f"c{number} IS NOT NULL" for number in range(len(layout.fields)))
            mark = self._mark(level, field_sql.all_of(checks), is_complete)
            if any(losses):
                mark += f" + if({' OR '.join(filter(None, losses))}, {_LOST_TIME}, 0)"
        values += [_RECORD_VALUES[name] for name in layout.record_columns]
        guard = "" if level is _Checks.QUICK else "try"
        rows = f"SELECT *, {guard}(decode(document)) AS json_text FROM chunk"
        rows = f"SELECT *, {guard}({parsed}) AS parsed FROM ({rows})"
        extracted = "".join(f", {extractions[field]} AS {text}" for field, text in texts.items())
        rows = f"SELECT * EXCLUDE (parsed), parsed IS NULL AS is_broken{extracted} FROM ({rows})"
        named = "".join(f", {value} AS c{number}" for number, value in enumerate(values))
        outputs = "".join(f", c{number}" for number in range(len(values))) + self._more_columns
        return f"SELECT CAST({mark} AS TINYINT) AS mark{outputs} FROM (SELECT *{named} FROM ({rows}))"

    def _mark(self, level: _Checks, fits: str, is_complete: str) -> str:
        is_object = "starts_with(json_text, '{')"
        cases = [("document IS NULL", _FITS), ("is_broken", _UNREADABLE)]
        if level is _Checks.QUICK:
            cases.append((f"{is_object} AND {fits} AND {is_complete}", _FITS))
        else:
            fields = self.fields
            has_known_names = field_sql.has_only_names("json_text", fields.spellings)
            if level is _Checks.THOROUGH or fields.has_too_many:
                has_known_names = field_sql.has_no_new_spelling("json_text", fields.lower_names, fields.spellings)
            cases += [
                (f"NOT {is_object} AND NOT regexp_matches(json_text, '^\\s*[{{]')", _UNREADABLE),
                (f"NOT ({fits})", _SUSPECT),
                (f"CASE WHEN is_long = 1 THEN NOT {field_sql.has_only_doubles('json_text')} END", _SUSPECT),
                (is_complete if level is _Checks.THOROUGH else "false", _FITS),
                (has_known_names, _FITS),
            ]
        return f"CASE {' '.join(f'WHEN {case} THEN {mark}' for case, mark in cases)} ELSE {_SUSPECT} END"


def rows_view(layout: RowLayout, stream: str, *, is_latest: bool) -> str:
    """The SELECT that names the columns of a stream of converted rows.

    `is_latest`: the highest offset of a key decides in a partition. If a key is in several partitions, as after
    partitions were added, the latest timestamp decides between these."""
    columns = ", ".join(f"c{number} AS {quote_name(name)}" for number, name in enumerate(layout.names))
    rows = quote_name(stream)
    if is_latest:
        rows = (
            f"(FROM (FROM {rows} WHERE _key IS NOT NULL "
            "QUALIFY rank() OVER (PARTITION BY _key, _partition ORDER BY _offset DESC) = 1) "
            "QUALIFY rank() OVER (PARTITION BY _key ORDER BY _timestamp_ms DESC, _partition DESC) = 1) "
            "WHERE NOT is_tombstone"
        )
    return f"SELECT {columns or 'mark'} FROM {rows}"


def _as_text(blob: str) -> str:
    """UTF-8 as it is; other bytes with \\xNN escapes, as are binary integers whose bytes happen to be UTF-8."""
    text = f"decode({blob}, 'replace')"
    is_binary = rf"if(octet_length({blob}) IN (4, 8), regexp_matches({text}, '[\x00-\x08\x0e-\x1f]'), false)"
    return f"CASE WHEN encode({text}) = {blob} AND NOT {is_binary} THEN {text} ELSE CAST({blob} AS VARCHAR) END"


_RECORD_VALUES: Final = {
    "_partition": "_partition",
    "_offset": "_offset",
    "_timestamp": "CASE WHEN _timestamp_ms BETWEEN 0 AND 9e15 THEN epoch_ms(_timestamp_ms) END",
    "_key": _as_text("shown_key"),
    "_value": _as_text("_value"),
    "_headers": field_sql.transformed("decode(header_pairs) -> 0", RECORD_COLUMNS["_headers"]),
    "_header_list": field_sql.transformed("decode(header_pairs) -> 1", RECORD_COLUMNS["_header_list"]),
}


def _field_texts(fields: list[str], as_text: set[str]) -> tuple[str, dict[str, str]]:
    """The expression that parses a document, and the JSON text of each field; of those in `as_text`, the string.
    `json_transform` refuses names that are empty or differ only by case, so each of these takes a parse of its own."""
    types: dict[str, str] = {}
    texts, taken = {}, set()
    for field in fields:
        if is_plain_name(field) and field.lower() not in taken:
            taken.add(field.lower())
            types[field] = "VARCHAR" if field in as_text else "JSON"
            texts[field] = f"CAST(struct_extract_at(parsed, {len(types)}) AS VARCHAR)"
            continue
        text = f"try(json_extract{'_string' if field in as_text else ''}(json_text, {field_sql.pointer(field)}))"
        texts[field] = text if field in as_text else f"nullif(CAST({text} AS VARCHAR), 'null')"
    return field_sql.transformed("json_text", types or {"_": "BOOLEAN"}), texts


def _first_bytes(column: BinaryColumn) -> NDArray[np.int16]:
    """-1 for a row that is null or empty."""
    if not len(column.data):
        return np.full(len(column.is_present), -1, np.int16)
    first = column.data.take(column.bounds[:-1], mode="clip").astype(np.int16)
    first[column.bounds[1:] == column.bounds[:-1]] = -1
    return first


def _or_stored(documents: BinaryColumn, stored: BinaryColumn, errors: dict[int, str]) -> BinaryColumn:
    if not errors:
        return documents
    key, value = (prefixes[0] for prefixes in FILE_PREFIXES.values())
    payloads = [payload and payload.removeprefix(key).removeprefix(value) for payload in stored.to_list()]
    pairs = zip(documents.to_list(), payloads, strict=True)
    return BinaryColumn.from_list([payload if document is None else document for document, payload in pairs])


def _header_pairs(stored: Sequence[bytes | None]) -> tuple[BinaryColumn, bool]:
    """For each record a JSON array of its headers as an object and as a list, and whether any repeats a name."""
    texts, has_repeated = {}, False
    for section in set(stored):
        pairs = [
            (name, None if value is None else value.decode("utf-8", "backslashreplace"))
            for name, value in read_header_section(section or b"\0")
        ]
        has_repeated |= len(dict(pairs)) < len(pairs)
        texts[section] = json.dumps([dict(pairs), [{"name": name, "value": value} for name, value in pairs]]).encode()
    return BinaryColumn.from_list([texts[section] for section in stored]), has_repeated
