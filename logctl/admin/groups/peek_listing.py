"""The listing of the records at a group's committed offsets."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Annotated, Any, Literal, TypedDict

from logctl.admin.groups.share_listing import FrontRecord, front_record
from logctl.admin.listings.cells import or_dash
from logctl.admin.listings.columns import DETAIL, Column, moment, plain
from logctl.admin.listings.listing import Listing, Nested, OfCluster
from logctl.admin.listings.text import neutral

if TYPE_CHECKING:
    from logctl.admin.groups.peek import Peeked, Record

_CELL = 60
_Place = Literal["read", "next", "later", "unknown"]


class PeekedHeader(TypedDict):
    name: str
    value: str | None


class PeekedRecord(TypedDict):
    offset: int
    place: Annotated[
        _Place,
        "whether the record is before, at or after the committed offset; 'unknown': a share group may have finished it",
    ]
    timestamp_ms: Annotated[int | None, "the record's timestamp, in ms since 1970"]
    key: Annotated[str | None, "the record key, decoded as UTF-8, with invalid bytes as \\xNN"]
    value: Annotated[str | None, "the record value, decoded as UTF-8, with invalid bytes as \\xNN"]
    value_bytes: Annotated[int | None, "size of the record value in bytes; null for a tombstone"]
    headers: list[PeekedHeader]


class PeekedPartition(TypedDict):
    name: Annotated[str, "the topic name and partition number, such as orders-0"]
    group: str
    topic: str
    partition: int
    committed: int
    end: int
    lag: int
    front: Annotated[FrontRecord | None, "the delivery state of a share group's next record; null for other groups"]
    records: list[PeekedRecord]


PEEKED = Listing(
    "partitions",
    PeekedPartition,
    (
        plain("OFFSET", "offset", number=True),
        plain("PLACE", "place"),
        moment("TIME", "timestamp_ms"),
        Column("KEY", lambda record: _glance(record["key"]), value=lambda record: record["key"]),
        Column("VALUE", lambda record: _glance(record["value"]), value=lambda record: record["value"], prose=True),
        plain("BYTES", "value_bytes", number=True, spare=DETAIL),
        Column(
            "HEADERS",
            lambda record: _glance(_headers(record["headers"])),
            value=lambda record: _headers(record["headers"]),
        ),
    ),
    Nested(
        "records",
        "PARTITION",
        lambda item: _headline(item),
        (plain("GROUP", "group"), plain("COMMITTED", "committed"), plain("END", "end"), plain("LAG", "lag")),
    ),
    OfCluster,
)


def peeked_item(peeked: Peeked) -> PeekedPartition:
    entry = peeked.entry
    return {
        "name": f"{entry.topic}-{entry.partition}",
        "group": peeked.group,
        "topic": entry.topic,
        "partition": entry.partition,
        "committed": entry.committed or 0,
        "end": entry.end or 0,
        "lag": entry.lag or 0,
        "front": front_record(entry) if entry.is_shared else None,
        "records": [
            *(_record(record, "read") for record in peeked.before),
            *(_record(record, _place(peeked, number)) for number, record in enumerate(peeked.unread)),
        ],
    }


def _place(peeked: Peeked, number: int) -> _Place:
    """Return the place of the record with this number among those from the group's position on."""
    entry = peeked.entry
    if entry.is_shared and not entry.lag:
        return "read"
    if entry.share.front_until is not None:
        return "unknown" if peeked.unread[number].offset <= entry.share.front_until else "later"
    return "later" if number else "next"


def _record(record: Record, place: _Place) -> PeekedRecord:
    return {
        "offset": record.offset,
        "place": place,
        "timestamp_ms": record.timestamp if record.timestamp >= 0 else None,
        "key": _text(record.key),
        "value": _text(record.value),
        "value_bytes": None if record.value is None else len(record.value),
        "headers": [{"name": name, "value": _text(value)} for name, value in record.headers],
    }


def _text(data: bytes | None) -> str | None:
    return None if data is None else bytes(data).decode("utf-8", "backslashreplace")


def _glance(text: str | None) -> str | None:
    """Shorten a text to fit a table cell."""
    return text if text is None or len(text) <= _CELL else f"{text[: _CELL - 1]}…"


def _headers(headers: list[PeekedHeader]) -> str | None:
    return ",".join(f"{header['name']}={or_dash(header['value'])}" for header in headers) or None


def _headline(item: Mapping[str, Any]) -> str:
    offsets = f"offset {item['committed']}, end offset {item['end']}"
    line = f"{item['topic']}:{item['partition']}: group {item['group']} is at {offsets}, lag {item['lag']:,}"
    if (front := item["front"]) and front["state"]:
        holder = f" by {front['client_id'] or front['member']}" if front["member"] else ""
        line += f"; the next record is {front['state']}{holder}, delivery count {front['delivery_count']}"
    elif front and front["offset_until"] is not None:
        line += f"; the first unfinished record is at an offset from {front['offset']} to {front['offset_until']}"
    return neutral(line) + "\n"
