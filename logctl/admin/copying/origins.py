"""The headers that name the origin of a dead letter. Any producer can write them, so an origin is only a claim."""

from __future__ import annotations

from typing import Final, NamedTuple

from logctl.client.names import legal
from logctl.client.positions import TopicPartition
from logctl.wire.records import Headers, Record

_OWN: Final = "logctl.origin."
_SHARE_GROUPS: Final = "__dlq.errors."
_SPRING: Final = ("kafka_dlt-original-", "kafka_original-")
"""DeadLetterPublishingRecoverer, and retry topics. Both write the partition as an int32; the others write digits."""
_PREFIXES: Final = {
    f"{prefix}topic": prefix for prefix in (*_SPRING, "__connect.errors.", "__streams.errors.", _SHARE_GROUPS, _OWN)
}

NO_HEADER: Final = "no header names an origin"
INVALID_NAME: Final = "the origin is not a valid topic name"
NO_CONTENT: Final = "the share group stored neither key nor value (errors.deadletterqueue.copy.record.enable)"


class RecordOrigin(NamedTuple):
    """`partition` is -1 if the headers have no usable partition."""

    topic: str
    partition: int


def origin_of(record: Record) -> RecordOrigin | str:
    """Return the origin, or why the record has none. Each failure appends headers, so the last origin counts."""
    prefix = next((_PREFIXES[name] for name, _ in reversed(record.headers) if name in _PREFIXES), None)
    if prefix is None:
        return NO_HEADER
    last = dict(record.headers)
    topic, number = (last[f"{prefix}topic"] or b"").decode(errors="replace"), last.get(f"{prefix}partition") or b""
    if not legal(topic):
        return INVALID_NAME
    if prefix == _SHARE_GROUPS and record.key is None and record.value is None:
        return NO_CONTENT
    if number.isdigit() and len(number) < 10:
        return RecordOrigin(topic, int(number))
    return RecordOrigin(topic, int.from_bytes(number, signed=True) if prefix in _SPRING and len(number) == 4 else -1)


def origin_headers(place: TopicPartition, record: Record) -> Headers:
    """Return the headers with which a copy of this record can be sent back."""
    fields = {"topic": place[0], "partition": place[1], "offset": record.offset, "timestamp": record.timestamp}
    return tuple((_OWN + name, str(value).encode()) for name, value in fields.items())
