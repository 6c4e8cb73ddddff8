"""Turns fetched batches into batches for the targets.

Where a partition is copied as it is, the records are not decoded. Otherwise the decoded records only decide where each
record goes: the bytes of its key, value and headers are still those of the source.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator, Mapping, Sequence
from typing import Final, NamedTuple

import numpy as np

from logctl.admin.copying.arguments import RecordCopy
from logctl.admin.copying.origins import origin_headers
from logctl.admin.copying.source import destinations
from logctl.admin.records.filters import Keep
from logctl.client.consuming.read_errors import UnreadableBatch, partition_text
from logctl.client.consuming.span_reader import Portion
from logctl.client.deadline import now_ms
from logctl.client.positions import TopicPartition
from logctl.client.producing.batches import OutgoingBatch
from logctl.client.producing.batches_encoding import SourceRows, read_rows
from logctl.client.producing.batches_rewriter import BatchRewriter, DamagedRecords, PartitionRewrite, rewritten_rows
from logctl.common.errors import LogctlError, OperationFailed
from logctl.wire.compression import DEFAULT_LIMIT_BYTES
from logctl.wire.errors import WireError
from logctl.wire.record_list import read_records
from logctl.wire.records import BatchHeader, Record, check_batch, record_data, with_more_headers

_DECODED_BYTES: Final = 1 << 20
_DECODED_RECORDS: Final = 10_000
_PACE_S: Final = 0.25
"""With a rate, a chunk has the records of this time."""

_Checked = tuple[memoryview, BatchHeader]


class RefusedRecord(NamedTuple):
    """The partition and the offset of a source record that cannot be copied."""

    partition: int
    offset: int
    error: LogctlError


class CopyChunk(NamedTuple):
    """The copies of a source partition's next records, up to `until`. `unrouted`: the offsets of the dead letters
    that go nowhere. `refused`: the record at `until`, if the copy must stop there."""

    partition: int
    until: int
    batches: Sequence[tuple[TopicPartition, OutgoingBatch]] = ()
    unrouted: Sequence[int] = ()
    refused: RefusedRecord | None = None


class ChunkMaker:
    """`limits`: the largest batch of each target whose settings are known."""

    def __init__(self, copy: RecordCopy, keep: Keep | None, limits: Mapping[str, int]) -> None:
        self._copy, self._keep, self._limits = copy, keep, limits
        needs_records = keep or copy["to_origin"] or copy["origin_headers"] or copy["rate"]
        self._is_plain = copy["keeps_partitions"] and copy["keeps_timestamps"] and not needs_records
        self._most_records = max(1, int(copy["rate"] * _PACE_S)) if copy["rate"] else sys.maxsize

    def chunks(self, portion: Portion) -> Iterator[CopyChunk]:
        """Yield the chunks of a portion. Raises UnreadableBatch."""
        try:
            batches = [(batch, header) for batch in portion.batches if (header := check_batch(batch)).count]
            if self._is_plain and batches and batches[-1][1].last_offset < portion.until:
                yield self._whole(portion, batches)
                return
            for records, rows, codec in _decoded(batches, portion.since):
                yield from self._selected(portion, records, rows, codec)
        except WireError as error:
            where = f"{partition_text(portion.partition)}, offsets {portion.since} to {portion.until - 1}"
            hint = f"find the damage with `logctl record verify {portion.partition[0]}`"
            raise UnreadableBatch(f"{where}: a batch cannot be read: {error}", hint) from error
        yield CopyChunk(portion.partition[1], portion.until)

    def _whole(self, portion: Portion, batches: Sequence[_Checked]) -> CopyChunk:
        [target], number = self._copy["targets"], portion.partition[1]
        rewriter, rewrite = BatchRewriter(), PartitionRewrite(portion.since, self._limits.get(target, sys.maxsize))
        rewriter.add(rewrite)
        for batch, header in batches:
            rewriter.take(batch, header, is_alone=len(batches) == 1)
        rewriter.finish()
        refused = _refused(number, target, rewrite)
        placed = [((target, number), batch) for batch in rewrite.batches]
        return CopyChunk(number, refused.offset if refused else portion.until, placed, refused=refused)

    def _selected(self, portion: Portion, records: list[Record], rows: SourceRows, codec: int) -> Iterator[CopyChunk]:
        keep, data, ends = self._keep, rows.bodies.data, [0, *np.cumsum(rows.body_bytes).tolist()]
        kept = [
            row for row, record in enumerate(records) if record.offset < portion.until and (not keep or keep(record))
        ]
        for start in range(0, len(kept), self._most_records):
            part = kept[start : start + self._most_records]
            bodies: list[bytes | memoryview] = [data[ends[row] : ends[row + 1]] for row in part]
            if self._copy["origin_headers"]:
                headers = (origin_headers(portion.partition, records[row]) for row in part)
                bodies = list(map(with_more_headers, bodies, headers))
            yield self._routed(portion.partition[1], [records[row] for row in part], bodies, codec)

    def _routed(self, number: int, records: list[Record], bodies: list[bytes | memoryview], codec: int) -> CopyChunk:
        by_place: dict[TopicPartition | None, list[int]] = {}
        for row, place in enumerate(destinations(self._copy, number, records)):
            by_place.setdefault(place, []).append(row)
        offsets = np.array([record.offset for record in records], np.int64)
        times_ms = np.array([record.timestamp for record in records], np.int64)
        if not self._copy["keeps_timestamps"]:
            times_ms[:] = now_ms()
        sizes, batches = np.array(list(map(len, bodies)), np.int64), []
        for place in filter(None, by_place):
            joined, chosen = b"".join([bodies[row] for row in by_place[place]]), np.array(by_place[place])
            columns = offsets[chosen], times_ms[chosen], np.full(len(chosen), -1), sizes[chosen]
            rows = SourceRows(*columns, np.frombuffer(joined, np.uint8), [0, len(chosen)])
            rewrite = rewritten_rows(rows, codec, self._limits.get(place[0], sys.maxsize))
            if refused := _refused(number, place[0], rewrite):
                count = int(np.searchsorted(offsets, refused.offset))
                before = self._routed(number, records[:count], bodies[:count], codec) if count else CopyChunk(number, 0)
                return before if before.refused else before._replace(until=refused.offset, refused=refused)
            batches += [(place, batch) for batch in rewrite.batches]
        return CopyChunk(
            number, records[-1].offset + 1, batches, [records[row].offset for row in by_place.get(None, ())]
        )


def _decoded(batches: Sequence[_Checked], since: int) -> Iterator[tuple[list[Record], SourceRows, int]]:
    """Yield the records of a few batches at a time, the same records as rows, and a codec of those batches."""
    records, headers, payloads, size_bytes = list[Record](), list[BatchHeader](), list[memoryview](), 0
    for count, (batch, header) in enumerate(batches, 1):
        records += [record for record in read_records(batch) if record.offset >= since]
        headers.append(header)
        payloads.append(record_data(header, batch, DEFAULT_LIMIT_BYTES))
        size_bytes += len(payloads[-1])
        if size_bytes >= _DECODED_BYTES or len(records) >= _DECODED_RECORDS or count == len(batches):
            codec = max(header.compression for header in headers)
            yield records, read_rows(headers, payloads, [since] * len(headers)), codec
            records, headers, payloads, size_bytes = [], [], [], 0


def _refused(partition: int, target: str, rewrite: PartitionRewrite) -> RefusedRecord | None:
    if (fault := rewrite.fault) is None:
        return None
    if isinstance(fault, DamagedRecords):
        return RefusedRecord(partition, fault.offset, UnreadableBatch(f"its batch cannot be read: {fault.reason}"))
    limit = f"topic {target} has max.message.bytes={rewrite.max_batch_bytes}"
    return RefusedRecord(
        partition, fault.offset, OperationFailed(f"the record needs {fault.size_bytes} bytes, but {limit}")
    )
