"""Skimming the records of a batch for what a broker checks: timestamps, and whether they have keys."""

from __future__ import annotations

import struct
from typing import Final, NamedTuple

from logctl.wire import compression
from logctl.wire.records import HEADER_BYTES, BatchHeader, Buffer, InvalidRecord, read_varint


class RecordSummary(NamedTuple):
    """`keyless`: the indexes in the batch of records without a key. The timestamps are the producer's."""

    keyless: list[int]
    min_timestamp: int
    max_timestamp: int


def summarize_records(batch: Buffer, header: BatchHeader) -> RecordSummary:
    """Read the timestamps and key lengths of a batch that has records; values and record headers are skipped.

    Raises InvalidRecord or DecompressionFailed.
    """
    data = compression.decompress(header.compression, memoryview(batch)[HEADER_BYTES : header.length])
    try:
        keyless, stored_deltas, end = _skim(b"".join((data, bytes(_RECORD_HEAD.size))), header.count)
    except IndexError, OverflowError, struct.error:
        raise InvalidRecord("The record batch is truncated or malformed: a record is incomplete") from None
    if end != len(data):
        raise InvalidRecord(f"The batch's record count, {header.count}, does not match its {len(data)} bytes of data")
    deltas = [(number >> 1) ^ -(number & 1) for number in stored_deltas]
    earliest, latest = header.base_timestamp + min(deltas), header.base_timestamp + max(deltas)
    if earliest < -1 << 63 or latest >= 1 << 63:
        raise InvalidRecord("A record is malformed: its timestamp exceeds 64 bits")
    return RecordSummary(keyless, earliest, latest)


_LENGTH_BITS: Final = tuple(1 << 40 if byte & 1 else (byte & 0x7F) >> 1 for byte in range(256))
"""The share of a length's first byte in that length. A negative length leads beyond the end of any batch."""
_RECORD_HEAD: Final = struct.Struct("9B")
_SHORTEST_RUN: Final = 64
"""Records. Fewer take less time one by one."""
_LONGEST_RUN: Final = 1024
"""Records. Without a limit, every run would read the rest of the batch."""
_WITHOUT_DIGITS: Final = bytes(byte & 0x80 for byte in range(256))
"""For `bytes.translate`: keeps the bit that says whether a varint has another byte."""


def _skim(data: bytes, count: int) -> tuple[list[int], set[int], int]:
    """The indexes of keyless records, the timestamp deltas in zigzag form, and the end of the last record. `data` is
    padded for `_RECORD_HEAD`."""
    keyless: list[int] = []
    deltas: set[int] = set()
    index = end = 0
    while count - index >= _SHORTEST_RUN and (run := _run_at(data, end, count - index)):
        keyless += () if run.has_keys else range(index, index + run.records)
        deltas |= run.deltas
        index, end = index + run.records, run.end
    return keyless, deltas, _skim_each(data, end, range(index, count), keyless, deltas)


class _Run(NamedTuple):
    """Neighbouring records of one size and one key length. `deltas`: of their timestamps, in zigzag form."""

    records: int
    has_keys: bool
    deltas: set[int]
    end: int


def _run_at(data: bytes, start: int, most: int) -> _Run | None:
    """The run of at most so many records that begins here; None if the run is short.

    Only the first record is checked. Another record belongs to the run if it has the same bytes up to its key, except
    for the digits of its offset delta and the lowest seven bits of its timestamp delta. A slice whose step is the
    record size holds the same byte of every record, so no loop visits the records.
    """
    length, attributes_at = read_varint(data, start)
    size = attributes_at + length - start
    if length < 0 or data[start : start + size * _SHORTEST_RUN : size].count(data[start]) < _SHORTEST_RUN:
        return None
    first_delta, has_keys, _ = _skim_record(data, start)
    delta_at = attributes_at + 1
    offset_at = read_varint(data, delta_at)[1]
    key_length_at = read_varint(data, offset_at)[1]
    varying = delta_at, *range(offset_at, key_length_at)[:9]  # a tenth byte may exceed 64 bits
    records = min(most, _LONGEST_RUN, (len(data) - start) // size)
    for position in range(start, read_varint(data, key_length_at)[1]):
        column = data[position : start + records * size : size]
        if position in varying:
            column = column.translate(_WITHOUT_DIGITS)
        if not column.startswith(column[:1] * records):
            records = len(column) - len(column.lstrip(column[:1]))
    if records < _SHORTEST_RUN:
        return None
    end = start + records * size
    deltas = {first_delta & ~0x7F | byte & 0x7F for byte in set(data[delta_at:end:size])}
    return _Run(records, has_keys, deltas, end)


def _skim_each(data: bytes, end: int, indexes: range, keyless: list[int], deltas: set[int]) -> int:
    """Add the records with these indexes, which follow `end`, to `keyless` and `deltas`. Returns their end.

    This loop runs for most records produced to a compacted topic. It takes nine bytes at once, which hold the fields up
    to the key length if no varint has more than two; `a` to `e` are the bytes not yet used, `room` those for the key.
    """
    length_bits, head_at, previous = _LENGTH_BITS, _RECORD_HEAD.unpack_from, -1
    for index in indexes:
        low, high, third, delta, a, b, c, d, e = head_at(data, end)
        if low < 0x80:
            size = length_bits[low] + 1
            room = size - 7
            delta, a, b, c, d, e = third, delta, a, b, c, d
        else:
            size = length_bits[low] + high * 64 + 2
            room = size - 8 if high < 0x80 else -1
        if delta >= 0x80:
            delta += a * 128 - 128
            room = room - 1 if a < 0x80 else -1
            a, b, c, d = b, c, d, e
        if a >= 0x80:  # the offset delta
            room = room - 1 if b < 0x80 else -1
            b, c = c, d
        if b >= 0x80:  # the key length
            room = room - 1 - c * 64 if c < 0x80 else -1
        if length_bits[b] <= room:
            end += size
        elif b == 1 and room >= 0:
            end += size
            keyless.append(index)
        else:
            delta, has_key, end = _skim_record(data, end)
            keyless += [] if has_key else [index]
        if delta != previous:
            deltas.add(previous := delta)
    return end


def _skim_record(data: bytes, start: int) -> tuple[int, bool, int]:
    """Of a record with varints of any size: its timestamp delta in zigzag form, whether it has a key, and its end."""
    length, at = read_varint(data, start)
    end = at + length
    delta, at = read_varint(data, at + 1)
    key_length, at = read_varint(data, read_varint(data, at)[1])
    if key_length < -1 or max(key_length, 0) + 2 > end - at:
        raise InvalidRecord(f"A record's key length {key_length} is invalid: the record has {end - at} bytes left")
    return (delta << 1) ^ (delta >> 63), key_length >= 0, end
