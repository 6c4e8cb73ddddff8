"""Records as rows of a table. The texts are short, on one line, and made once, beside the screen."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.listings.text import neutral
from logctl.admin.listings.units import iso_time, size_text
from logctl.tui.widgets.columns import MUTED, TableColumn

if TYPE_CHECKING:
    from logctl.admin.records.browse import BrowsedRecord
    from logctl.admin.records.decoding import PayloadDecoder
    from logctl.tui.data.collect import Item

_KEY_LENGTH: Final = 40
_VALUE_LENGTH: Final = 300
_HEADERS_SHOWN: Final = 5
_HEADER_LENGTH: Final = 60
_SECONDS_END: Final = len("2026-01-31T12:00:00")
_BREAKS: Final = re.compile(r"\s*[\n\r\t]\s*")
NULL: Final = "null"


def row(name: str, one: BrowsedRecord, decoder: PayloadDecoder) -> Item:
    """`record` has the record itself."""
    record = one.record
    headers = [f"{header}={_cell(value, _HEADER_LENGTH, decoder)}" for header, value in record.headers[:_HEADERS_SHOWN]]
    return {
        "name": name,
        "partition": one.partition,
        "offset": record.offset,
        "timestamp": record.timestamp,
        "time": iso_time(record.timestamp)[:_SECONDS_END] + "Z" if record.timestamp >= 0 else "-",
        "key": _cell(record.key, _KEY_LENGTH, decoder),
        "value": _cell(record.value, _VALUE_LENGTH, decoder),
        "is_null": record.value is None,
        "size_bytes": one.size_bytes,
        "headers": neutral(", ".join(headers)),
        "record": one,
    }


def _cell(data: bytes | None, length: int, decoder: PayloadDecoder) -> str:
    if data is None:
        return NULL
    return neutral(_BREAKS.sub(" ", decoder.prefix(data)))[:length]


def record_columns() -> list[TableColumn]:
    def field(title: str, name: str, **options: Any) -> TableColumn:
        return TableColumn(title, lambda item: str(item[name]), lambda item: item[name], **options)

    return [
        field("PART", "partition", number=True, spare=1),
        field("OFFSET", "offset", number=True),
        field("TIME", "time", number=True, spare=2)._replace(value=lambda item: item["timestamp"]),
        field("KEY", "key"),
        field("VALUE", "value", style=lambda item: MUTED if item["is_null"] else ""),
        TableColumn(
            "SIZE", lambda item: size_text(item["size_bytes"]), lambda item: item["size_bytes"], number=True, spare=3
        ),
        field("HEADERS", "headers", spare=4),
    ]
