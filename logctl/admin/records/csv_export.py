"""Records as rows of CSV, as `record consume -o csv` writes them and `record produce --csv` reads them.

The cells are made for people: null and empty look alike, data with a zero byte or invalid UTF-8 is base64, and headers
are joined by commas.

The last column, `exact`, is empty where the plain reading is right: an empty key is null, all other cells are text, and
headers are split at commas. Otherwise `exact` is a JSON object with fields of a JSON record (see `text`): the markers
of encodings and schemas, `"value": null`, `"key": ""`, "masked", or the list of headers. Two fields are its own: "json"
lists the cells that hold a JSON document, and "null" is the text that stands for null in the row's cells.
"""

from __future__ import annotations

import base64
import json
from typing import Any, Final

from logctl.admin.listings.units import iso_time
from logctl.admin.records import text
from logctl.common.files.spreadsheets import csv_row
from logctl.wire.records import Record

TITLES: Final = ("topic", "partition", "offset", "timestamp", "key", "value", "headers")
COUNT_TITLE: Final = "delivery_count"
EXACT_TITLE: Final = "exact"


def title_line(is_shared: bool) -> bytes:
    """Return the header row. `is_shared`: the records come from a share group."""
    return ",".join((*TITLES, *[COUNT_TITLE] * is_shared, EXACT_TITLE)).encode() + b"\n"


def as_csv(null: bytes, forms: text.Forms, more: text.MoreFields | None = None) -> text.Writer:
    """Return a writer of the rows below `title_line`."""
    null_text = null.decode("utf-8", "replace")

    def line(topic: str, partition: int, record: Record) -> bytes:
        exact = more(record) if more else {}
        key = _part_cell("key", record.key, forms.key, null_text, exact)
        value = _part_cell("value", record.value, forms.value, null_text, exact)
        listed = [_header_fields(name, data) for name, data in record.headers]
        headers = headers_cell(listed, null_text)
        if listed and split_headers(headers) != listed:
            exact["headers"] = listed
        if null_text and (None in (record.key, record.value) or any(data is None for _, data in record.headers)):
            exact["null"] = null_text
        if getattr(record, "is_masked", False):
            exact["masked"] = True
        counts = (record.delivery_count,) if isinstance(record, text.CountedRecord) else ()
        last = json.dumps(exact, separators=(",", ":")) if exact else None
        place = topic or None, partition, record.offset, iso_time(record.timestamp)
        return csv_row((*place, key or None, value or None, headers or None, *counts, last)).encode()

    return line


def _header_fields(name: str, data: bytes | None) -> dict[str, Any]:
    return {"key": name, **text.text_fields("value", data, "base64" if data and 0 in data else "string")}


def _part_cell(name: str, data: bytes | None, form: str, null: str, exact: dict[str, Any]) -> str:
    """Return the cell of a key or value, and add to `exact` what the cell does not show."""
    if data is None:
        if name == "value" or null:
            exact[name] = None
        return null
    form = form if type(data) is not bytes else text.exported_form(name, data, form)
    encoding = form if form in ("hex", "base64") else ""
    try:
        cell = text.in_form(data, form).decode()
        is_binary = "\0" in cell
    except UnicodeDecodeError:
        is_binary = True
    if is_binary:
        cell, encoding = base64.b64encode(data).decode(), "base64"
    if type(data) is not bytes or form == "json":
        fields = text.text_fields(name, data, form)
        if not encoding and not isinstance(data, text.Undecodable):
            encoding = fields.get(f"{name}_encoding", "")
            if isinstance(data, text.DecodedJson) or not isinstance(fields[name], str):
                exact.setdefault("json", []).append(name)
        exact.update(text.schema_fields(name, data))
    if encoding:
        exact[f"{name}_encoding"] = encoding
    if name == "key" and not cell:
        exact[name] = ""
    return cell


def headers_cell(headers: list[dict[str, Any]], null: str) -> str:
    """Return the cell for the headers of a JSON record."""
    joined = ",".join(f"{one['key']}={null if one['value'] is None else one['value']}" for one in headers)
    return joined.encode("utf-8", "backslashreplace").decode()


def split_headers(cell: str) -> list[dict[str, Any]]:
    """Return the headers of a cell as in a JSON record. A comma that no `name=` follows is part of a value."""
    found: list[tuple[str, list[str]]] = []
    for piece in cell.split(",") if cell else ():
        name, equals, value = piece.partition("=")
        if equals or not found:
            found.append((name, [value]))
        else:
            found[-1][1].append(piece)
    return [{"key": name, "value": ",".join(pieces)} for name, pieces in found]
