"""Turns the checked batches of a Fetch response into batches that the target accepts.

Theory of operation
-------------------
A batch is copied unchanged, with a new header, unless its records have to be written anew:

- compaction has left gaps between its offsets, or has put a delete horizon in place of its base timestamp;
- the copy starts inside the batch;
- its timestamps are the broker's (LogAppendTime), which the records do not hold;
- it is larger than the target's limit, and is split;
- it is small and has small neighbours. A Produce request carries one batch for a partition, so they are merged.

Such batches are unpacked and collected, across partitions, and encoded together (`batches_encoding.py`) whenever
`_ROUND_BYTES` have gathered. New batches are compressed with the codec of their source.
"""

from __future__ import annotations

import sys
from bisect import bisect_right
from collections.abc import Iterator, Sequence
from itertools import groupby, pairwise
from typing import Final, NamedTuple

import numpy as np

from logctl.client.producing.batches import OutgoingBatch
from logctl.client.producing.batches_encoding import (
    LONGEST_HEAD_BYTES,
    EncodedRecords,
    SourceRows,
    encode,
    read_rows,
)
from logctl.wire import compression
from logctl.wire.errors import WireError
from logctl.wire.records import (
    COMPRESSION_MASK,
    DELETE_HORIZON,
    HEADER,
    HEADER_BYTES,
    LENGTH_PREFIX_BYTES,
    LOG_APPEND_TIME,
    MAGIC,
    BatchHeader,
    InvalidRecord,
    read_header,
)

_ROUND_BYTES: Final = 1 << 20
_LARGEST_NEW_BYTES: Final = 1 << 20
"""Before compression, unless one record is larger."""
_SMALL_BYTES: Final = 48 << 10
_SMALL_GZIP_BYTES: Final = 4 << 10
"""Below these sizes a request for a batch costs more than writing its records anew."""
_SMALLEST_RECORD_BYTES: Final = 7
_LATEST_MERGED_MS: Final = 1 << 62
"""The difference between two timestamps of a batch must fit into 64 bits."""


class DamagedRecords(NamedTuple):
    """The offsets from `offset` up to `next_offset`, exclusive, cannot be decoded."""

    offset: int
    next_offset: int
    source_epoch: int
    reason: str


class OversizedRecord(NamedTuple):
    """`size_bytes` is the size of a batch with this record alone."""

    offset: int
    source_epoch: int
    size_bytes: int


class PartitionRewrite:
    """The work for one partition: its records from `since` on. `batches` ends in front of `fault`."""

    __slots__ = ("batches", "fault", "max_batch_bytes", "since")

    def __init__(self, since: int, max_batch_bytes: int) -> None:
        self.since = since
        self.max_batch_bytes = max_batch_bytes
        self.batches: list[OutgoingBatch] = []
        self.fault: DamagedRecords | OversizedRecord | None = None

    def fail(self, fault: DamagedRecords | OversizedRecord) -> None:
        if self.fault is None or fault.offset < self.fault.offset:
            self.fault = fault

    def fail_to_decode(self, header: BatchHeader, error: WireError) -> None:
        offset = max(self.since, header.base_offset)
        self.fail(DamagedRecords(offset, header.last_offset + 1, header.leader_epoch, str(error)))


class _Unpacked(NamedTuple):
    """Neighbours with the same `group` may share a new batch."""

    rewrite: PartitionRewrite
    group: int
    codec: int
    header: BatchHeader
    payload: memoryview


class BatchRewriter:
    """Call `add` for each partition of a response, then `finish`."""

    def __init__(self) -> None:
        self._rewrites: list[PartitionRewrite] = []
        self._unpacked: list[_Unpacked] = []
        self._unpacked_bytes = 0
        self._group = 0

    def add(self, rewrite: PartitionRewrite) -> None:
        """Begin the next partition."""
        self._rewrites.append(rewrite)
        self._group += 1

    def finish(self) -> None:
        """Complete `batches` and `fault` of all partitions."""
        self._encode_round()
        for rewrite in self._rewrites:
            if (fault := rewrite.fault) is not None:
                rewrite.batches = [batch for batch in rewrite.batches if batch.first_offset < fault.offset]
            rewrite.batches.sort(key=lambda batch: batch.first_offset)
        self._rewrites = []

    def take(self, batch: memoryview, header: BatchHeader, *, is_alone: bool = False, codec: int = 0) -> None:
        """The next batch of the partition; it has records and a correct checksum. `is_alone`: there is no batch to
        merge it with. `codec` compresses a batch that was converted from an old message format."""
        rewrite = self._rewrites[-1]
        if rewrite.fault is not None:
            return
        own_codec = header.attributes & COMPRESSION_MASK
        is_fit = (
            header.count == header.last_offset_delta + 1
            and header.base_offset >= rewrite.since
            and header.length <= rewrite.max_batch_bytes
            and not header.attributes & (LOG_APPEND_TIME | DELETE_HORIZON)
            and not codec
        )
        is_usual_time = -1 <= header.base_timestamp < _LATEST_MERGED_MS and header.max_timestamp < _LATEST_MERGED_MS
        is_small = header.length < (_SMALL_GZIP_BYTES if own_codec == compression.GZIP else _SMALL_BYTES)
        if is_fit and (is_alone or not is_small or not is_usual_time):
            self._keep(rewrite, batch, header)
            return
        try:
            payload = compression.decompress(own_codec, batch[HEADER_BYTES:])
            if not 0 < header.count * _SMALLEST_RECORD_BYTES <= len(payload):
                raise InvalidRecord(
                    f"The batch header counts {header.count} records, which is impossible for {len(payload)} bytes"
                )
        except WireError as error:
            rewrite.fail_to_decode(header, error)
            return
        if is_fit and HEADER_BYTES + len(payload) > min(rewrite.max_batch_bytes, _LARGEST_NEW_BYTES):
            self._keep(rewrite, batch, header)
            return
        self._group += not is_usual_time
        self._unpacked.append(_Unpacked(rewrite, self._group, own_codec or codec, header, payload))
        self._group += not is_usual_time
        self._unpacked_bytes += len(payload)
        if self._unpacked_bytes >= _ROUND_BYTES:
            self._encode_round()

    def _keep(self, rewrite: PartitionRewrite, batch: memoryview, header: BatchHeader) -> None:
        data = bytearray(batch)
        _write_header(data, header.compression, header.count, header.base_timestamp, header.max_timestamp)
        latest_ms = max(header.base_timestamp, header.max_timestamp)  # Sarama leaves the max timestamp at -1
        runs = [(header.base_offset, header.count)]
        rewrite.batches.append(OutgoingBatch(data, header.count, runs, latest_ms, header.leader_epoch))
        self._group += 1

    def _encode_round(self) -> None:
        unpacked, self._unpacked, self._unpacked_bytes = self._unpacked, [], 0
        if not unpacked:
            return
        try:
            rows = _rows(unpacked)
        except WireError:
            if not (unpacked := _undamaged(unpacked)):
                return
            rows = _rows(unpacked)
        cuts, owners = _cuts(unpacked, rows)
        for records, (rewrite, codec) in zip(encode(rows, cuts) if cuts else (), owners, strict=True):
            _append(rewrite, records, codec)


def halves(batch: OutgoingBatch) -> list[OutgoingBatch]:
    """Two batches in place of a finished batch of several records. Raises WireError for damaged records."""
    header = read_header(batch.data)
    payload = compression.decompress(header.compression, memoryview(batch.data)[HEADER_BYTES:])
    offsets = np.concatenate([np.arange(first, first + length) for first, length in batch.source_runs])
    rows = read_rows([header._replace(leader_epoch=batch.source_epoch)], [payload], [0])._replace(offsets=offsets)
    rewrite = PartitionRewrite(0, sys.maxsize)
    for records in encode(rows, [0, batch.count // 2]):
        _append(rewrite, records, header.compression)
    rewrite.batches[-1].source_checksum = batch.source_checksum
    return rewrite.batches


def rewritten_rows(rows: SourceRows, codec: int, limits: Sequence[int]) -> list[PartitionRewrite]:
    """Return the batches for several partitions. `rows.first_rows` has the first row of each partition, and `limits`
    the size of its largest batch. With a `fault`, the batches also have the records behind the fault."""
    rewrites, ends = [PartitionRewrite(0, limit) for limit in limits], np.cumsum(rows.body_bytes + LONGEST_HEAD_BYTES)
    owners = {
        start: rewrite
        for rewrite, (row, end) in zip(rewrites, pairwise(rows.first_rows), strict=True)
        for start in _batch_starts(ends.data, row, end, rewrite.max_batch_bytes)
    }
    for rewrite, records in zip(owners.values(), encode(rows, list(owners)) if owners else (), strict=True):
        _append(rewrite, records, codec)
    return rewrites


def _rows(unpacked: list[_Unpacked]) -> SourceRows:
    rewrites, _, _, headers, payloads = zip(*unpacked, strict=True)
    return read_rows(headers, payloads, [rewrite.since for rewrite in rewrites])


def _undamaged(unpacked: list[_Unpacked]) -> list[_Unpacked]:
    """The batches in front of each partition's first fault. The damaged batches are found by halving."""
    try:
        _rows(unpacked)
    except WireError as error:
        if len(unpacked) == 1:
            unpacked[0].rewrite.fail_to_decode(unpacked[0].header, error)
            return []
        half = len(unpacked) // 2
        sound = _undamaged(unpacked[:half])
        rest = [one for one in unpacked[half:] if _is_before_fault(one)]
        return sound + (_undamaged(rest) if rest else [])
    return unpacked


def _is_before_fault(one: _Unpacked) -> bool:
    return one.rewrite.fault is None or one.header.last_offset < one.rewrite.fault.offset


def _cuts(unpacked: list[_Unpacked], rows: SourceRows) -> tuple[list[int], list[tuple[PartitionRewrite, int]]]:
    """The first row of each new batch, and its partition and codec. Several records fit even without compression."""
    ends = np.cumsum(rows.body_bytes + LONGEST_HEAD_BYTES).data
    cuts: list[int] = []
    owners: list[tuple[PartitionRewrite, int]] = []
    batch = 0
    for _, grouped in groupby(unpacked, lambda one: one.group):
        members = list(grouped)
        row, end = rows.first_rows[batch], rows.first_rows[batch + len(members)]
        batch += len(members)
        rewrite, codec = members[0].rewrite, max(member.codec for member in members)
        for start in _batch_starts(ends, row, end, rewrite.max_batch_bytes):
            cuts.append(start)
            owners.append((rewrite, codec))
    return cuts, owners


def _batch_starts(ends: memoryview, row: int, end: int, max_batch_bytes: int) -> Iterator[int]:
    """Yield the first row of each batch for a range of rows. `ends`: the running total of the rows' sizes."""
    room_bytes = min(max_batch_bytes, _LARGEST_NEW_BYTES) - HEADER_BYTES
    while row < end:
        yield row
        row = max(row + 1, bisect_right(ends, (ends[row - 1] if row else 0) + room_bytes, row, end))


def _append(rewrite: PartitionRewrite, records: EncodedRecords, codec: int) -> None:
    payload: bytes | memoryview = records.payload
    if codec and len(packed := compression.compress(compression.NAMES[codec], payload)) < len(payload):
        payload = packed
    else:
        codec = compression.NONE
    if HEADER_BYTES + len(payload) > rewrite.max_batch_bytes:
        rewrite.fail(OversizedRecord(records.source_runs[0][0], records.source_epoch, HEADER_BYTES + len(payload)))
        return
    data = bytearray(HEADER_BYTES)
    data += payload
    count, latest_ms = records.record_count, records.max_timestamp_ms
    _write_header(data, codec, count, records.base_timestamp_ms, latest_ms)
    rewrite.batches.append(OutgoingBatch(data, count, records.source_runs, latest_ms, records.source_epoch))


def _write_header(data: bytearray, codec: int, count: int, base_timestamp_ms: int, max_timestamp_ms: int) -> None:
    length, times = len(data) - LENGTH_PREFIX_BYTES, (base_timestamp_ms, max_timestamp_ms)
    HEADER.pack_into(data, 0, 0, length, -1, MAGIC, 0, codec, count - 1, *times, -1, -1, -1, count)
