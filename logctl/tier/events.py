"""The records of `__remote_log_metadata`, in Apache Kafka's format.

A record has no key. Its value is a frame (version 1, type, version) and a flexible message:

    both types   topic name, topic id, partition; segment id
    type 0       first and last offset, broker, largest timestamp, time, leader epochs, size, custom metadata, state;
                 tag 0: the transaction index is empty
    type 1       broker, time, custom metadata, new state

A node reads two records for each segment at its start, so they are decoded here, and not by the general codec.
"""

from __future__ import annotations

from collections.abc import Iterator
from enum import IntEnum
from functools import lru_cache
from struct import Struct
from struct import error as StructError  # noqa: N812
from typing import Final

from logctl.tier.segment import RemotePartition, RemoteSegment
from logctl.wire import records
from logctl.wire.checksum import crc32c
from logctl.wire.murmur import murmur2
from logctl.wire.primitives import MalformedMessage, uvarint, uvarint_bytes

_SEGMENT: Final = b"\1\0\0"
_UPDATE: Final = b"\1\1\0"
_PARTITION_DELETION: Final = 2
"""Defined by Apache Kafka, and never written."""
_PARTITION: Final = Struct(">16siB")
_OF_SEGMENT: Final = Struct(">16sBqqiqq")
_EPOCH: Final = Struct(">iqx")
_SIZE: Final = Struct(">i")
_OF_UPDATE: Final = Struct(">16sBiq")
_OF_BATCH: Final = Struct(">qiixIhi30xi")
"""Of the header: base offset, length, leader epoch, checksum, attributes, last offset delta, count."""
_NO_ABORTED: Final = b"\0\1\1"
"""Tag 0, with one byte: true."""


class SegmentState(IntEnum):
    COPY_STARTED = 0
    COPY_FINISHED = 1
    DELETE_STARTED = 2
    DELETE_FINISHED = 3


SegmentEvent = tuple[RemotePartition, bytes, int, RemoteSegment | None]
"""The partition, the segment's id, its new `SegmentState`, and with COPY_STARTED the segment."""


@lru_cache(16384)
def metadata_partition(partition: RemotePartition, count: int) -> int:
    """The partition of the metadata topic that has the events of this partition: by Java's `Objects.hash`."""
    words = Struct(">4I").unpack(partition.topic_id)
    java_hash = ((31 + (words[2] ^ words[3])) * 31 + (words[0] ^ words[1])) * 31 + partition.partition
    return (murmur2((java_hash & 0xFFFFFFFF).to_bytes(4)) & 0x7FFFFFFF) % count


def encode_event(segment: RemoteSegment, state: SegmentState, broker_id: int, now_ms: int) -> bytes:
    """COPY_STARTED has the broker and the time of the segment."""
    topic, topic_id, number = segment.partition
    named = uvarint_bytes(len(topic) + 1) + topic.encode() + _PARTITION.pack(topic_id, number, 0)
    if state is not SegmentState.COPY_STARTED:
        return _UPDATE + named + _OF_UPDATE.pack(segment.segment_id, 0, broker_id, now_ms) + bytes((0, state, 0))
    offsets = segment.start_offset, segment.end_offset - 1
    times = segment.max_timestamp_ms, segment.event_ms
    parts = (
        _SEGMENT + named,
        _OF_SEGMENT.pack(segment.segment_id, 0, *offsets, segment.broker_id, *times),
        uvarint_bytes(len(segment.epochs) + 1),
        *(_EPOCH.pack(epoch, first) for epoch, first in segment.epochs),
        _SIZE.pack(segment.size_bytes),
        bytes((0, state)),
        b"\0" if segment.has_aborted else b"\1" + _NO_ABORTED,
    )
    return b"".join(parts)


def decode_event(value: bytes) -> SegmentEvent | None:
    """None for a record that is not about a segment. Raises MalformedMessage."""
    try:
        kind = value[1]
        if value[0] != 1 or kind > _PARTITION_DELETION:
            raise MalformedMessage("the remote log metadata record has an unknown type")
        if kind == _PARTITION_DELETION:
            return None
        length, at = (value[3], 4) if value[3] < 0x80 else uvarint(value, 3)
        end = at + length - 1 + _PARTITION.size
        partition = _partition(value[at:end])
        if kind == 0:
            segment = _segment(partition, value, end)
            return partition, segment.segment_id, 0, segment
        return partition, value[end : end + 16], value[_behind_bytes(value, end + _OF_UPDATE.size)], None
    except IndexError, StructError, UnicodeDecodeError:
        raise MalformedMessage("the remote log metadata record is truncated") from None


@lru_cache(4096)
def _partition(encoded: bytes) -> RemotePartition:
    """The name becomes part of object keys, so it must not be a path."""
    topic = encoded[: -_PARTITION.size].decode("ascii")
    topic_id, number, tags = _PARTITION.unpack(encoded[-_PARTITION.size :])
    if tags or number < 0 or not topic.translate(_PUNCTUATION).isalnum():
        raise MalformedMessage("the remote log metadata record has no valid topic partition")
    return RemotePartition(topic, topic_id, number)


_PUNCTUATION: Final = str.maketrans("._-", "aaa")


def _segment(partition: RemotePartition, value: bytes, at: int) -> RemoteSegment:
    segment_id, tags, start, last, broker_id, max_timestamp_ms, event_ms = _OF_SEGMENT.unpack_from(value, at)
    at += _OF_SEGMENT.size
    count, at = (2, at + 1) if value[at] == 2 else uvarint(value, at)
    end = at + (count - 1) * _EPOCH.size
    if count == 2:  # one epoch, as nearly every segment has
        epochs: tuple[tuple[int, int], ...] = (_EPOCH.unpack_from(value, at),)
    else:
        epochs = tuple(sorted(_EPOCH.iter_unpack(value[at:end])))
    (size,) = _SIZE.unpack_from(value, end)
    at = _behind_bytes(value, end + _SIZE.size)
    if tags or value[at] or not epochs or size < 0 or not 0 <= start <= last:
        raise MalformedMessage("the remote log metadata record of a new segment has invalid fields")
    has_aborted = value[at + 2 : at + 5] != _NO_ABORTED
    fields = partition, segment_id, start, last + 1, size, max_timestamp_ms, epochs, has_aborted, broker_id, event_ms
    return tuple.__new__(RemoteSegment, fields)


def _behind_bytes(value: bytes, at: int) -> int:
    """The position behind a nullable field of bytes."""
    if not value[at]:
        return at + 1
    length, at = uvarint(value, at)
    return at + length - 1


def stored_values(data: bytes | memoryview, from_offset: int) -> Iterator[tuple[int, int, bytes | None]]:
    """(offset, leader epoch, value) of the records in the whole batches of `data`. A control batch yields its last
    offset without a value. Raises WireError for a damaged batch."""
    data, at = bytes(data), 0
    unpack, header_bytes = _OF_BATCH.unpack_from, records.HEADER_BYTES
    while len(data) - at >= header_bytes:
        base, length, epoch, crc, attributes, delta, count = unpack(data, at)
        end = at + length + records.LENGTH_PREFIX_BYTES
        if end > len(data):
            return
        if count == 1 and not attributes | delta and crc32c(data[at + records.CRC_START : end]) == crc:
            if base >= from_offset:
                yield base, epoch, _only_value(data, at + header_bytes, end)
        else:
            batch = data[at : max(end, at + header_bytes)]
            found = [one for one in records.iter_records(batch) if one.offset >= from_offset]
            yield from ((one.offset, epoch, one.value) for one in found if not attributes & records.CONTROL)
            yield base + delta, epoch, None
        at = end


def _only_value(data: bytes, start: int, end: int) -> bytes | None:
    """The value of the only record of a plain batch. Brokers write it with neither a key nor headers."""
    at = start + (1 if data[start] < 0x80 else 2)
    if end - at > 5 and data[at : at + 4] == b"\0\0\0\1" and (data[at + 4] < 0x80 or data[at + 5] < 0x80):
        length, at = data[at + 4], at + 5
        if length >= 0x80:
            length, at = length & 0x7F | data[at] << 7, at + 1
        if at + (length >> 1) == end - 1:
            return data[at : end - 1]
    return next(records.iter_records(data[start - records.HEADER_BYTES : end])).value
