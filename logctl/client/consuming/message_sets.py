"""Reads record formats 0 and 1, which clusters before Apache Kafka 4.0 may still hold, as batches of format 2.

    offset int64, size int32, CRC-32 uint32, magic int8, attributes int8, [timestamp int64,] key, value

A compressed message has a whole set of messages as its value, and the offset of the last one.
"""

from __future__ import annotations

import struct
import zlib
from collections.abc import Iterator
from itertools import groupby
from typing import Final

from logctl.wire import compression, errors
from logctl.wire.errors import WireError
from logctl.wire.records import (
    COMPRESSION_MASK,
    LOG_APPEND_TIME,
    MAGIC,
    NO_TIMESTAMP,
    NewRecord,
    Record,
    build_batch,
    iter_batches,
)

_HEAD: Final = struct.Struct(">qiIbb")
_MAGIC_AT: Final = 16
_LZ4_HEADER: Final = bytes.fromhex("04224d18604082")
"""Format 0 has a wrong checksum in the last byte of this frame header (KIP-57)."""


def is_message(entry: memoryview) -> bool:
    """Is this entry of a log in format 0 or 1?"""
    return len(entry) > _MAGIC_AT and entry[_MAGIC_AT] < MAGIC


def iter_converted(data: bytes | memoryview) -> Iterator[memoryview]:
    """The batches of a Fetch response, all in format 2. Raises WireError."""
    for entry in iter_batches(data):
        if is_message(entry):
            yield from as_batches(entry)
        else:
            yield entry


def as_batches(message: memoryview, leader_epoch: int = -1) -> list[memoryview]:
    """An uncompressed batch for each run of consecutive offsets in the message. Raises WireError."""
    batches = []
    for _, run in groupby(enumerate(_records(message)), lambda pair: pair[1].offset - pair[0]):
        records = [record for _, record in run]
        new = [NewRecord(record.key, record.value, (), record.timestamp) for record in records]
        batches.append(memoryview(build_batch(new, base_offset=records[0].offset, leader_epoch=leader_epoch)))
    return batches


def codec_of(message: memoryview) -> int:
    return message[_MAGIC_AT + 1] & COMPRESSION_MASK


def _records(message: memoryview) -> list[Record]:
    outer = _record(message)
    codec, packed = codec_of(message), outer.value or b""
    if codec == compression.NONE:
        return [outer]
    if codec == compression.LZ4 and packed.startswith(_LZ4_HEADER[:-1]):
        packed = _LZ4_HEADER + packed[len(_LZ4_HEADER) :]
    unpacked = compression.decompress(codec, packed)
    entries = list(iter_batches(unpacked))
    inner = [_record(entry) for entry in entries]
    if not inner or sum(map(len, entries)) != len(unpacked) or any(map(codec_of, entries)):
        raise _corrupt("is compressed, and its inner messages are missing, incomplete or compressed again")
    if message[_MAGIC_AT + 1] & LOG_APPEND_TIME:
        inner = [record._replace(timestamp=outer.timestamp) for record in inner]
    shift = outer.offset - inner[-1].offset
    if not all(0 <= record.offset + shift <= outer.offset for record in inner):
        raise _corrupt("is compressed, and an inner message has a negative offset or one above the outer message's")
    return [record._replace(offset=record.offset + shift) for record in inner]


def _record(message: memoryview) -> Record:
    try:
        offset, _, crc, magic, _ = _HEAD.unpack_from(message)
        if not is_message(message) or zlib.crc32(message[_MAGIC_AT:]) != crc:
            raise _corrupt("does not match its checksum")
        timestamp = struct.unpack_from(">q", message, _HEAD.size)[0] if magic else NO_TIMESTAMP
        key, position = _field(message, _HEAD.size + 8 * magic)
        value, position = _field(message, position)
    except struct.error:
        raise _corrupt("is cut short") from None
    if position != len(message):
        raise _corrupt("has a size that does not match its key and value")
    return Record(offset, timestamp, key, value, ())


def _field(message: memoryview, position: int) -> tuple[bytes | None, int]:
    """A key or value, and the position behind it."""
    (size,) = struct.unpack_from(">i", message, position)
    start = position + 4
    return (None, start) if size < 0 else (bytes(message[start : start + size]), start + size)


def _corrupt(fault: str) -> WireError:
    return WireError(errors.CORRUPT_MESSAGE, f"A message of record format 0 or 1 {fault}")
