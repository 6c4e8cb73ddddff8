"""Turns the keys or the values of records into JSON objects with a field for each column. Pure."""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from typing import Final

import numpy as np
from numpy.typing import NDArray

from logctl.common.errors import UsageError
from logctl.services.sql.model.continuous.plan import DataFormat, SqlColumn
from logctl.services.sql.model.formats.json_rewriting import is_json
from logctl.services.sql.model.formats.rules import SCHEMA_FORMATS, is_unwrapped
from logctl.services.sql.model.schemas import DecodedColumn, SqlSchemas
from logctl.wire.record_chunk import BinaryColumn

_SCHEMA_ID_BYTES: Final = 5
_FIELD: Final = re.compile(r'(?:"((?:[^"]|"")*+)"|([^",][^,]*+|))(,|\Z)')
_json: Final = json.JSONEncoder(ensure_ascii=False, separators=(",", ":")).encode


def required_schemas(schemas: SqlSchemas | None, data_format: DataFormat) -> SqlSchemas:
    if schemas is None:
        raise UsageError(f"the format {data_format} needs a schema registry", "give --registry URL")
    return schemas


def to_objects(
    payloads: BinaryColumn, columns: Sequence[SqlColumn], data_format: DataFormat, schemas: SqlSchemas | None
) -> DecodedColumn:
    """The document of an unreadable payload is neither JSON nor null. Its error completes "the value ..."."""
    errors: dict[int, str] = {}
    documents = payloads
    if data_format == "DELIMITED":
        return _from_delimited(payloads, [column.name for column in columns])
    if data_format in SCHEMA_FORMATS:
        documents, failed = required_schemas(schemas, data_format).to_json(payloads)
        errors = {row: f"cannot be decoded: {reason}" for row, reason in failed.items()}
        for row in np.flatnonzero(payloads.is_present & ~_has_schema_id(payloads)).tolist():
            payload = payloads.data[payloads.bounds[row] : payloads.bounds[row + 1]].tobytes()
            if not is_json(payload):  # a masked payload is JSON
                errors[row] = f"does not begin with a schema id, as the format {data_format} needs"
        documents = documents._replace(is_present=payloads.is_present)
    if is_unwrapped(columns, data_format):
        documents = _wrapped(documents, columns[0], data_format, errors)
    return DecodedColumn(documents, errors)


def with_rows(column: BinaryColumn, replaced: dict[int, bytes]) -> BinaryColumn:
    rows = column.to_list()
    for row, data in replaced.items():
        rows[row] = data
    return BinaryColumn.from_list(rows)


def _has_schema_id(payloads: BinaryColumn) -> NDArray[np.bool_]:
    has_id = np.diff(payloads.bounds) >= _SCHEMA_ID_BYTES
    has_id[has_id] = payloads.data[payloads.bounds[:-1][has_id]] == 0
    return has_id


def _wrapped(
    documents: BinaryColumn, column: SqlColumn, data_format: DataFormat, errors: dict[int, str]
) -> BinaryColumn:
    """The schema of a single scalar column may also be a record with that one field."""
    may_be_record = data_format != "JSON" and (column.type.endswith("]") or not column.type.startswith(("STR", "MAP")))
    prefix = f"{{{_json(column.name)}:".encode()
    rows = documents.to_list()
    for row, document in enumerate(rows):
        if not document or (may_be_record and document.startswith(b"{") and column.name not in ("ROWKEY", "ROWVAL")):
            continue
        if b"," in document and not is_json(document):  # the text after a comma would become another field
            rows[row] = b""
            errors.setdefault(row, "is not JSON")
        else:
            rows[row] = prefix + document + b"}"
    return BinaryColumn.from_list(rows)


def _from_delimited(payloads: BinaryColumn, names: Sequence[str]) -> DecodedColumn:
    errors = {}
    rows = payloads.to_list()
    for row, payload in enumerate(rows):
        if payload is not None:
            try:
                rows[row] = _json(dict(zip(names, _delimited_fields(payload, len(names)), strict=True))).encode()
            except ValueError as error:
                rows[row], errors[row] = b"", str(error)
    return DecodedColumn(BinaryColumn.from_list(rows), errors)


def _delimited_fields(payload: bytes, count: int) -> list[str | None]:
    """RFC 4180. An empty field is null, unless it is in quotes."""
    try:
        text = payload.decode().removeprefix("\ufeff").removesuffix("\n").removesuffix("\r")
    except UnicodeDecodeError:
        raise ValueError("is not UTF-8") from None
    fields: list[str | None] = []
    if '"' in text:
        position, separator = 0, ","
        while separator:
            if (found := _FIELD.match(text, position)) is None:
                raise ValueError("has a quote that does not enclose a whole DELIMITED (CSV) field")
            fields.append(found[2] or None if found[1] is None else found[1].replace('""', '"'))
            position, separator = found.end(), found[3]
    else:
        fields += [field or None for field in text.split(",")]
    if len(fields) != count:
        raise ValueError(f"has {len(fields):,} delimited fields instead of the declared {count}")
    return fields
