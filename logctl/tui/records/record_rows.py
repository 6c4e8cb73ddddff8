"""Records as rows of a table. The texts are short, on one line, and made once, beside the screen."""

from __future__ import annotations

import re
import time
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.listings.text import neutral
from logctl.admin.listings.units import NOT_READ, UNKNOWN, count_text, iso_time, size_text
from logctl.admin.records.browse import CUT_BYTES
from logctl.admin.records.number_headers import readable_headers
from logctl.admin.records.record_fields import HEADER, KEY, RecordField
from logctl.tui.widgets.columns import MUTED, TableColumn

if TYPE_CHECKING:
    from logctl.admin.records.browse import BrowsedRecord, Record
    from logctl.admin.records.decoding import PayloadDecoder
    from logctl.tui.data.collect import Item

_KEY_LENGTH: Final = 40
_VALUE_LENGTH: Final = 300
DETAIL_LENGTH: Final = 2000
_FIELD_LENGTH: Final = 60
_HEADERS_SHOWN: Final = 5
_HEADER_LENGTH: Final = 60
_SECONDS_END: Final = len("2026-01-31T12:00:00")
_BREAKS: Final = re.compile(r"\s*[\n\r\t]\s*")
_NARROW_CELLS: Final = 100
_WIDE_CELLS: Final = 160
NULL: Final = "null"


def row(name: str, browsed: BrowsedRecord, decoder: PayloadDecoder) -> Item:
    """`record` has the record itself, `value_start` more of the value than its cell. `fields`: see `add_fields`."""
    record = decoder.described(browsed.readable)
    length = CUT_BYTES - 1 if browsed.is_cut else DETAIL_LENGTH  # less than is kept, which may end inside a character
    start = None if record.value is None else decoder.prefix(record.value, length)
    return {
        "name": name,
        "partition": browsed.partition,
        "offset": record.offset,
        "timestamp": record.timestamp,
        "key": cell_text(record.key, _KEY_LENGTH, decoder),
        "value": NULL if start is None else _on_one_line(start[: 2 * _VALUE_LENGTH], _VALUE_LENGTH),
        "value_start": start,
        "size_bytes": browsed.size_bytes,
        "headers": headers_cell(record, decoder),
        "record": browsed,
        "fields": {},
    }


def cell_text(data: bytes | None, length: int, decoder: PayloadDecoder) -> str:
    return NULL if data is None else _on_one_line(decoder.prefix(data), length)


def _on_one_line(text: str, length: int) -> str:
    line = neutral(_BREAKS.sub(" ", text))
    return line if len(line) <= length else f"{line[: length - 1]}…"


def headers_cell(record: Record, decoder: PayloadDecoder) -> str:
    headers = readable_headers(record.headers[:_HEADERS_SHOWN])
    shown = [f"{name}={cell_text(value, _HEADER_LENGTH, decoder)}" for name, value in headers]
    more = len(record.headers) - len(shown)
    return neutral(", ".join(shown)) + (f" and {more:,} more" if more else "")


def add_fields(item: Item, fields: Mapping[str, RecordField], decoder: PayloadDecoder) -> None:
    """Add the cells of the operator's columns that the row lacks. For worker threads."""
    for title, field in fields.items():
        if title not in item["fields"]:
            item["fields"][title] = _field_text(item["record"], field, decoder)


def _field_text(browsed: BrowsedRecord, field: RecordField, decoder: PayloadDecoder) -> str | None:
    """None if the record has no such field."""
    record = decoder.described(browsed.readable)
    if field.part == HEADER:
        values = [value for name, value in readable_headers(record.headers) if name == field.header]
        return cell_text(values[-1], _FIELD_LENGTH, decoder) if values else None
    data = record.key if field.part == KEY else record.value
    if data is None or field.path is None:
        return cell_text(data, _FIELD_LENGTH, decoder) if data is not None else None
    try:
        texts = decoder.texts_at(data, field.path, _FIELD_LENGTH)
    except ValueError, RecursionError:
        return "(too large)" if browsed.is_cut else None
    return _on_one_line(", ".join(texts)[: 2 * _FIELD_LENGTH], _FIELD_LENGTH) if texts else None


def short_time(timestamp_ms: int, now_ms: int) -> str:
    """In UTC: the time of a record of today, day and minute within this year, otherwise the date."""
    if timestamp_ms < 0:
        return UNKNOWN
    then, now = iso_time(timestamp_ms), iso_time(now_ms)
    if "T" not in then:
        return then
    if then[:10] == now[:10]:
        return f"{then[11:19]}Z"
    return f"{then[5:10]} {then[11:16]}Z" if then[:4] == now[:4] else then[:10]


def _time_text(item: Item, *, short: bool) -> str:
    if short or item["timestamp"] < 0:
        return short_time(item["timestamp"], int(time.time() * 1000))
    return iso_time(item["timestamp"])[:_SECONDS_END] + "Z"


def _field_column(title: str) -> TableColumn:
    def text(item: Item) -> str:
        found: str | None = item["fields"].get(title, NOT_READ)
        return UNKNOWN if found is None else found

    def value(item: Item) -> Any:
        found = item["fields"].get(title)
        try:
            return float(found) if found and found[-1].isdigit() else found
        except ValueError:
            return found

    return TableColumn(neutral(title), text, value, least=12)


def record_columns(width: int, fields: Sequence[str], *, with_partition: bool) -> list[TableColumn]:
    """The value gets the room: a narrow table has short times, and neither size nor headers."""

    def column(title: str, name: str, text: Any = str, **options: Any) -> TableColumn:
        return TableColumn(title, lambda item: text(item[name]), lambda item: item[name], **options)

    is_narrow = width < _NARROW_CELLS
    timestamp = column("TIME", "timestamp", number=True, spare=4)
    return [
        *([column("PART", "partition", number=True)] if with_partition else []),
        column("OFFSET", "offset", count_text, number=True),
        timestamp._replace(text=lambda item: _time_text(item, short=width < _WIDE_CELLS)),
        column("KEY", "key", least=12, spare=2, style=lambda item: MUTED if item["record"].record.key is None else ""),
        *map(_field_column, fields),
        column("VALUE", "value", least=12 if fields else width * 2 // 5, spare=3 if fields else 1)._replace(
            style=lambda item: MUTED if item["value_start"] is None else ""
        ),
        column("SIZE", "size_bytes", size_text, number=True, spare=5, wide=is_narrow),
        column("HEADERS", "headers", spare=6, wide=is_narrow),
    ]
