"""All records of a batch at once, for consumers: the result of `list(iter_records(batch))` in a third of its time.

Most varints of a record have one or two bytes, so a table replaces the arithmetic. The loop only detects that a batch
is invalid; `records.unchecked_records` then reads the batch again and raises the error that names the fault.
"""

from __future__ import annotations

from functools import cache
from typing import Final

from logctl.wire.compression import DEFAULT_LIMIT_BYTES
from logctl.wire.records import (
    BatchHeader,
    Buffer,
    Headers,
    InvalidRecord,
    Record,
    check_batch,
    read_headers,
    read_varint,
    record_data,
    unchecked_records,
)

_FEWEST_RECORDS: Final = 4
"""A command that reads only batches with fewer records does not build the table."""
_COPIED_MAX_BYTES: Final = 16 << 20
"""The loop works on a copy of the records."""


def read_records(batch: Buffer) -> list[Record]:
    """The records of one whole batch, checked with its checksum first. Raises as `iter_records`."""
    header = check_batch(batch)
    if header.count >= _FEWEST_RECORDS:
        data = record_data(header, batch, DEFAULT_LIMIT_BYTES)
        try:
            if len(data) <= _COPIED_MAX_BYTES and (records := _valid_records(header, data)):
                return records
        except IndexError, InvalidRecord:
            pass
        del data
    return list(unchecked_records(batch, header))


def _valid_records(header: BatchHeader, view: memoryview) -> list[Record] | None:
    """For an invalid batch: None, IndexError or InvalidRecord."""
    data, short, new = bytes(view), _short_varints(), tuple.__new__  # Record() is a Python function, and slower
    base_offset, base_timestamp = header.base_offset, header.base_timestamp
    records: list[Record] = []
    key: bytes | None
    value: bytes | None
    headers: Headers
    at = 0
    for _ in range(header.count):
        length, width = short[data[at]][data[at + 1]] or _long_varint(data, at)
        at += width
        end = at + length
        since, width = short[data[at + 1]][data[at + 2]] or _long_varint(data, at + 1)
        at += width + 1
        delta, width = short[data[at]][data[at + 1]] or _long_varint(data, at)
        at += width
        length, width = short[data[at]][data[at + 1]] or _long_varint(data, at)
        at += width
        if length >= 0:
            key = data[at : (at := at + length)]
        elif length == -1:
            key = None
        else:
            return None
        length, width = short[data[at]][data[at + 1]] or _long_varint(data, at)
        at += width
        if length >= 0:
            value = data[at : (at := at + length)]
        elif length == -1:
            value = None
        else:
            return None
        if data[at]:
            count, at = read_varint(data, at)
            headers, at = read_headers(view, at, end, count)
        else:
            headers, at = (), at + 1
        if at != end:
            return None
        records.append(new(Record, (base_offset + delta, base_timestamp + since, key, value, headers)))
    if header.has_log_append_time:
        records = [new(Record, (one[0], header.max_timestamp, *one[2:])) for one in records]
    return records if at == len(data) else None


@cache
def _short_varints() -> list[list[tuple[int, int] | None]]:
    """The number and the width of a varint, by its first byte and the byte behind it; None if it is longer."""

    def entry(stored: int, width: int) -> tuple[int, int] | None:
        return (stored >> 1) ^ -(stored & 1), width

    one_byte = [[entry(first, 1)] * 256 for first in range(128)]
    return one_byte + [[entry(low | high << 7, 2) for high in range(128)] + [None] * 128 for low in range(128)]


def _long_varint(data: bytes, at: int) -> tuple[int, int]:
    number, following = read_varint(data, at)
    return number, following - at
