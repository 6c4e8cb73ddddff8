"""Record batches with some of their records left out.

A batch that loses records keeps its header: base and last offset, producer, sequence numbers, leader epoch. So the
records that stay are copied as bytes. Only the first time that a batch is found to hold a tombstone, or the marker of a
transaction without records, its records are written anew: the base timestamp becomes the *delete horizon*, the time
from which on the tombstone may go, and the records' timestamps are stored relative to it (KIP-534).
"""

from __future__ import annotations

import struct
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple, cast

import numpy as np

from logctl.wire import compression, record_columns, records
from logctl.wire.checksum import crc32c
from logctl.wire.record_columns import PADDING, Columns, Flags, Numbers
from logctl.wire.records import HEADER_BYTES, BatchHeader

Buffer = bytes | bytearray | memoryview

_CRC: Final = struct.Struct(">I")
_UNPACKED_TOGETHER_BYTES: Final = 8 << 20
"""Twice what the cleaner reads at once, since each call of `record_columns.read_joined` has a fixed cost."""
_USUAL_BATCH_BYTES_MAX: Final = 1 << 20
_EARLIEST: Final = -(1 << 63)
_NO_ATTRIBUTES: Final = b"\x00"


class FoundBatch(NamedTuple):
    """A batch as it was read."""

    header: BatchHeader
    data: memoryview


class UnpackedBatches:
    """The records of batches without compression, back to back in one buffer: lz4 is unpacked there without a copy."""

    def __init__(self) -> None:
        self.batches: list[FoundBatch] = []
        self.size = 0
        self._sizes: list[int] = []
        self._buffer = np.empty(_UNPACKED_TOGETHER_BYTES + _USUAL_BATCH_BYTES_MAX, np.uint8).data

    def add(self, batch: FoundBatch) -> None:
        """Raises WireError."""
        codec, payload = batch.header.attributes & records.COMPRESSION_MASK, batch.data[HEADER_BYTES:]
        size = compression.lz4_blocks_into(payload, self._buffer[self.size :]) if codec == compression.LZ4 else None
        if size is None:
            unpacked = compression.decompress(codec, payload) if codec else payload
            size = len(unpacked)
            self._put(unpacked)
        self.batches.append(batch)
        self._sizes.append(size)
        self.size += size

    def columns(self) -> Columns:
        """Raises WireError."""
        self._put(PADDING)
        joined = cast("bytes", self._buffer[: self.size + len(PADDING)])
        return record_columns.read_joined(joined, self._sizes, [header.count for header, _ in self.batches])

    def _put(self, data: Buffer) -> None:
        """Copy `data` behind the records, into a larger buffer if need be."""
        end = self.size + len(data)
        if end > len(self._buffer):
            filled, self._buffer = self._buffer[: self.size], np.empty(end + len(PADDING), np.uint8).data
            self._buffer[: self.size] = filled
        self._buffer[self.size : end] = data


def read_together(found: Sequence[FoundBatch]) -> Iterator[tuple[Sequence[FoundBatch], Columns]]:
    """The records of batches, as many batches at a time as memory allows when they are unpacked. Raises WireError."""
    done = 0
    while done < len(found):
        unpacked = UnpackedBatches()
        while done < len(found) and unpacked.size < _UNPACKED_TOGETHER_BYTES:
            unpacked.add(found[done])
            done += 1
        yield unpacked.batches, unpacked.columns()


def filtered(found: Sequence[FoundBatch], columns: Columns, kept: Flags, horizon_ms: int) -> list[Buffer | None]:
    """The batches with the records of `columns` that are kept; None for a batch that keeps none.

    A batch that loses nothing is answered as it is, unless it gets a delete horizon now: the first time that it is left
    with a tombstone, and for each marker among the batches.
    """
    rows = columns.first_rows
    counts = np.add.reduceat(kept, rows, dtype=np.int64).tolist()
    tombstones = np.add.reduceat(kept & ~columns.has_value, rows, dtype=np.int64).tolist()
    latest = np.maximum.reduceat(np.where(kept, columns.since, _EARLIEST), rows).tolist()
    runs = _Runs(columns, kept)
    made: list[Buffer | None] = []
    for number, (header, data) in enumerate(found):
        count = counts[number]
        needs_horizon = not header.attributes & records.DELETE_HORIZON and (tombstones[number] or header.is_control)
        if not count:
            made.append(None)
        elif needs_horizon:
            first = int(rows[number])
            stay = first + np.flatnonzero(kept[first : first + header.count])
            body = b"".join(_moved(columns, stay, header.base_timestamp - horizon_ms))
            made.append(_with_records(header, body, count, header.base_timestamp + latest[number], horizon_ms))
        elif count == header.count:
            made.append(data)
        else:
            made.append(_with_records(header, runs.of(number), count, header.base_timestamp + latest[number]))
    return made


class _Runs:
    """Which bytes stay of each batch: neighbouring records are copied together."""

    def __init__(self, columns: Columns, kept: Flags) -> None:
        rows = columns.first_rows
        joined = np.append(False, kept[:-1]) & kept
        joined[rows] = False
        begins = np.flatnonzero(kept & ~joined)
        self._data = memoryview(columns.data)
        self._begins = columns.start[begins].tolist()
        self._ends = columns.end[kept & ~np.append(joined[1:], False)].tolist()
        self._bounds = [*np.searchsorted(begins, rows).tolist(), len(begins)]

    def of(self, number: int) -> bytes:
        data, within = self._data, slice(self._bounds[number], self._bounds[number + 1])
        return b"".join([data[begin:end] for begin, end in zip(self._begins[within], self._ends[within], strict=True)])


def _with_records(
    header: BatchHeader, body: bytes, count: int, latest: int, horizon_ms: int | None = None
) -> bytearray:
    base_timestamp, attributes = header.base_timestamp, header.attributes
    if horizon_ms is not None:
        base_timestamp, attributes = horizon_ms, attributes | records.DELETE_HORIZON
    if header.has_log_append_time:
        latest = header.max_timestamp
    payload = compression.compress(compression.NAMES[header.compression], body)
    return _batch(header, attributes, (base_timestamp, latest), count, payload)


def without_records(header: BatchHeader) -> bytearray:
    """The header alone: it keeps a producer's last sequence number, or the end of the log, known."""
    attributes = header.attributes & ~(records.COMPRESSION_MASK | records.DELETE_HORIZON)
    return _batch(header, attributes, (records.NO_TIMESTAMP, header.max_timestamp), 0, b"")


def _batch(header: BatchHeader, attributes: int, timestamps: tuple[int, int], count: int, payload: bytes) -> bytearray:
    made = bytearray(HEADER_BYTES)
    length = HEADER_BYTES + len(payload) - records.LENGTH_PREFIX_BYTES
    producer = (header.producer_id, header.producer_epoch, header.base_sequence)
    fields = (header.leader_epoch, records.MAGIC, 0, attributes, header.last_offset_delta)
    records.HEADER.pack_into(made, 0, header.base_offset, length, *fields, *timestamps, *producer, count)
    made += payload
    _CRC.pack_into(made, 17, crc32c(memoryview(made)[records.CRC_START :]))
    return made


def _moved(columns: Columns, rows: Numbers, shift_ms: int) -> Iterator[bytes]:
    """Records with timestamps relative to another base."""
    data = columns.data
    since_base, tails, ends = (column[rows].tolist() for column in (columns.since, columns.tail, columns.end))
    for since, tail, end in zip(since_base, tails, ends, strict=True):
        body = _NO_ATTRIBUTES + _stored(since + shift_ms) + data[tail:end]
        yield _stored(len(body))
        yield body


def _stored(number: int) -> bytes:
    """A number as a varint with its sign in the lowest bit."""
    number = (number << 1) ^ (number >> 63)
    out = bytearray()
    while number >= 0x80:
        out.append(number & 0x7F | 0x80)
        number >>= 7
    out.append(number)
    return bytes(out)
