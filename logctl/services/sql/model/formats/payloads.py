"""Turns the keys or the values of records into JSON objects with a field for each column. Pure."""

from __future__ import annotations

import json
import re
from base64 import b64encode
from collections.abc import Callable, Sequence
from functools import cache
from typing import Final

import numpy as np
from numpy.typing import NDArray

from logctl.common.errors import UsageError
from logctl.services.sql.model.continuous.plan import DataFormat, HeaderColumn
from logctl.services.sql.model.formats.json_rewriting import is_json
from logctl.services.sql.model.formats.rules import ANONYMOUS_KEY, SCHEMA_FORMATS, RecordPart
from logctl.services.sql.model.ksql.rules import FIRST_VERSION
from logctl.services.sql.model.schemas import DecodedColumn, SqlSchemas
from logctl.wire.record_chunk import BinaryColumn
from logctl.wire.records import read_header_section

SCHEMA_ID_BYTES: Final = 5
_FIELD: Final = r'(?:"((?:[^"]|"")*+)"|([^"{0}][^{0}]*+|))({0}|\Z)'
_NULL: Final = np.frombuffer(b"null", np.uint8)
_json: Final = json.JSONEncoder(ensure_ascii=False, separators=(",", ":")).encode


def required_schemas(schemas: SqlSchemas | None, data_format: DataFormat) -> SqlSchemas:
    if schemas is None:
        raise UsageError(f"the format {data_format} needs a schema registry", "give --registry URL")
    return schemas


def to_objects(payloads: BinaryColumn, part: RecordPart, schemas: SqlSchemas | None) -> DecodedColumn:
    """The document of an unreadable payload is neither JSON nor null. Its error completes "the value ..."."""
    errors: dict[int, str] = {}
    documents = payloads
    if part.format == "DELIMITED":
        return _converted(payloads, _delimited_reader(part))
    if part.format == "PROTOBUF_NOSR":
        documents, errors = _converted(payloads, _message_reader(part))
    if part.format in SCHEMA_FORMATS:
        to_json = required_schemas(schemas, part.format).to_json
        subject = part.subject if part.name == "value" else ""  # a default must not change which keys are equal
        documents, failed = to_json(
            payloads, part.root_type, refuses_oneofs=part.version != FIRST_VERSION, subject=subject
        )
        errors = {row: f"cannot be decoded: {reason}" for row, reason in failed.items()}
        for row in np.flatnonzero(payloads.is_present & ~_has_schema_id(payloads)).tolist():
            payload = payloads.data[payloads.bounds[row] : payloads.bounds[row + 1]].tobytes()
            if not is_json(payload):  # a masked payload is JSON
                errors[row] = f"does not begin with a schema id, as the format {part.format} needs"
        documents = documents._replace(is_present=payloads.is_present)
    if part.is_unwrapped:
        return DecodedColumn(_wrapped(documents, part, errors), errors)
    return DecodedColumn(documents if part.version == FIRST_VERSION else _without_nulls(documents), errors)


def header_objects(sections: BinaryColumn, columns: Sequence[HeaderColumn]) -> BinaryColumn:
    """Return a JSON object with the header columns for each record's header section."""

    @cache
    def document(section: bytes | None) -> bytes:
        stored = read_header_section(section) if section else ()
        headers = [(name, None if value is None else b64encode(value).decode()) for name, value in stored]
        entries, last = [{"KEY": name, "VALUE": value} for name, value in headers], dict(headers)
        fields = {name: entries if header is None else last.get(header) for name, header in columns}
        return _json(fields).encode(errors="replace")

    return BinaryColumn.from_list(list(map(document, sections.to_list())))


def with_rows(column: BinaryColumn, replaced: dict[int, bytes]) -> BinaryColumn:
    rows = column.to_list()
    for row, data in replaced.items():
        rows[row] = data
    return BinaryColumn.from_list(rows)


def _has_schema_id(payloads: BinaryColumn) -> NDArray[np.bool_]:
    has_id = np.diff(payloads.bounds) >= SCHEMA_ID_BYTES
    has_id[has_id] = payloads.data[payloads.bounds[:-1][has_id]] == 0
    return has_id


def _without_nulls(documents: BinaryColumn) -> BinaryColumn:
    """The document `null` counts as a missing payload, and so deletes a table's row."""
    is_null = documents.is_present & (np.diff(documents.bounds) == len(_NULL))
    if not is_null.any():
        return documents
    is_null[is_null] = (documents.data[documents.bounds[:-1][is_null, None] + np.arange(len(_NULL))] == _NULL).all(1)
    return documents._replace(is_present=documents.is_present & ~is_null)


def _wrapped(documents: BinaryColumn, part: RecordPart, errors: dict[int, str]) -> BinaryColumn:
    """The schema of a single scalar key column may also be a record with that one field."""
    column = part.columns[0]
    may_be_record = part.name == "key" and part.format != "JSON" and part.root_type.kind not in ("STRUCT", "MAP")
    prefix = f"{{{_json(column.name)}:".encode()
    rows = documents.to_list()
    for row, document in enumerate(rows):
        if not document or (may_be_record and document.startswith(b"{") and column.name != ANONYMOUS_KEY):
            continue
        if b"," in document and not is_json(document):  # the text after a comma would become another field
            rows[row] = b""
            errors.setdefault(row, "is not JSON")
        else:
            rows[row] = prefix + document + b"}"
    return BinaryColumn.from_list(rows)


def _converted(payloads: BinaryColumn, to_json: Callable[[bytes], bytes]) -> DecodedColumn:
    errors = {}
    rows = payloads.to_list()
    for row, payload in enumerate(rows):
        if payload is not None:
            try:
                rows[row] = to_json(payload)
            except ValueError as error:
                rows[row], errors[row] = b"", str(error)
    return DecodedColumn(BinaryColumn.from_list(rows), errors)


def _message_reader(part: RecordPart) -> Callable[[bytes], bytes]:
    from logctl.services.sql.model.formats.plain_protobuf import plain_messages

    messages = plain_messages(part)

    def to_json(payload: bytes) -> bytes:
        if payload.startswith(b"{") and is_json(payload):  # masked by way of a schema file
            return payload
        try:
            return messages.to_json(payload)
        except ValueError as error:
            raise ValueError(f"cannot be decoded: {error}") from None

    return to_json


def _delimited_reader(part: RecordPart) -> Callable[[bytes], bytes]:
    names, delimiter = [column.name for column in part.columns], part.options.delimiter or ","
    pattern = re.compile(_FIELD.format(re.escape(delimiter)))
    not_text = [column.name for column in part.columns if column.type not in ("VARCHAR", "BLOB")]

    def to_json(payload: bytes) -> bytes:
        fields = dict(zip(names, _delimited_fields(payload, len(names), delimiter, pattern), strict=True))
        if b'""' in payload:
            fields |= {name: None for name in not_text if not fields[name]}
        return _json(fields).encode()

    return to_json


def _delimited_fields(payload: bytes, count: int, delimiter: str, pattern: re.Pattern[str]) -> list[str | None]:
    """RFC 4180. An empty field is null, unless it is in quotes."""
    try:
        text = payload.decode().removeprefix("\ufeff").removesuffix("\n").removesuffix("\r")
    except UnicodeDecodeError:
        raise ValueError("is not UTF-8") from None
    fields: list[str | None] = []
    if '"' in text:
        position, separator = 0, delimiter
        while separator:
            if (found := pattern.match(text, position)) is None:
                raise ValueError("has a quote that does not enclose a whole DELIMITED (CSV) field")
            fields.append(found[2] or None if found[1] is None else found[1].replace('""', '"'))
            position, separator = found.end(), found[3]
    else:
        fields += [field or None for field in text.split(delimiter)]
    if len(fields) != count:
        raise ValueError(f"has {len(fields):,} delimited fields instead of the declared {count}")
    return fields
