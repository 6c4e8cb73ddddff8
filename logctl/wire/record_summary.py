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
    except (IndexError, OverflowError, struct.error):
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


def _skim(data: bytes, count: int) -> tuple[list[int], set[int], int]:
    """The indexes of keyless records, the timestamp deltas in zigzag form, and the end of the last record. `data` is
    padded for `_RECORD_HEAD`.

    This loop runs for every record produced to a compacted topic. It takes nine bytes at once, which hold the fields up
    to the key length if no varint has more than two; `a` to `e` are the bytes not yet used, `room` those for the key.
    """
    keyless: list[int] = []
    deltas: set[int] = set()
    length_bits, head_at, previous, end = _LENGTH_BITS, _RECORD_HEAD.unpack_from, -1, 0
    for index in range(count):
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
    return keyless, deltas, end


def _skim_record(data: bytes, start: int) -> tuple[int, bool, int]:
    """Of a record with varints of any size: its timestamp delta in zigzag form, whether it has a key, and its end."""
    length, at = read_varint(data, start)
    end = at + length
    delta, at = read_varint(data, at + 1)
    key_length, at = read_varint(data, read_varint(data, at)[1])
    if key_length < -1 or max(key_length, 0) + 2 > end - at:
        raise InvalidRecord(f"A record's key length {key_length} is invalid: the record has {end - at} bytes left")
    return (delta << 1) ^ (delta >> 63), key_length >= 0, end
