"""Turns fetched batches into batches for the targets.

Where a partition is copied as it is, the records are not decoded. Otherwise their keys, or for filters and origins the
whole records, decide where each record goes. The bytes of key, value and headers are always those of the source.
"""

from __future__ import annotations

import sys
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise, repeat
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from logctl.admin.copying.arguments import RecordCopy
from logctl.admin.copying.origins import origin_headers
from logctl.admin.copying.source import destinations, examined, key_destinations
from logctl.client.consuming.read_errors import UnreadableBatch, partition_text
from logctl.client.consuming.span_reader import Portion
from logctl.client.deadline import now_ms
from logctl.client.positions import TopicPartition
from logctl.client.producing.batches import OutgoingBatch
from logctl.client.producing.batches_encoding import SourceRows, chosen_rows, read_rows
from logctl.client.producing.batches_rewriter import BatchRewriter, DamagedRecords, PartitionRewrite, rewritten_rows
from logctl.common.errors import LogctlError, OperationFailed
from logctl.wire.compression import DEFAULT_LIMIT_BYTES
from logctl.wire.errors import WireError
from logctl.wire.record_columns import Numbers
from logctl.wire.record_list import read_records
from logctl.wire.records import BatchHeader, Record, check_batch, read_varint, record_data, with_more_headers

if TYPE_CHECKING:
    from logctl.admin.records.selection import RecordSelection

_DECODED_BYTES: Final = 3 << 20
_RECORD_OBJECT_BYTES: Final = 200
_PACE_S: Final = 0.25
"""With a rate, a chunk has the records of this time."""

_Checked = tuple[memoryview, BatchHeader]


class UnexaminedRecord(OperationFailed):
    """The filters cannot examine a record."""


class RefusedRecord(NamedTuple):
    """The partition and the offset of a source record that cannot be copied."""

    partition: int
    offset: int
    error: LogctlError


class CopyChunk(NamedTuple):
    """The copies of a source partition's next records, up to `until`. `unrouted`: the offsets of the dead letters
    that go nowhere. `refused`: the record at `until`, if the copy must stop there. `unexamined`: the offset and
    the reason of each record that is left out because the filters cannot examine it."""

    partition: int
    until: int
    batches: Sequence[tuple[TopicPartition, OutgoingBatch]] = ()
    unrouted: Sequence[int] = ()
    refused: RefusedRecord | None = None
    unexamined: Sequence[tuple[int, str]] = ()


class ChunkMaker:
    """`limits`: the largest batch of each target whose settings are known."""

    def __init__(self, copy: RecordCopy, selection: RecordSelection | None, limits: Mapping[str, int]) -> None:
        self._copy, self._selection, self._limits = copy, selection, limits
        self._needs_records = bool(selection or copy["to_origin"] or copy["origin_headers"])
        is_altered = self._needs_records or copy["rate"]
        self._is_plain = copy["keeps_partitions"] and copy["keeps_timestamps"] and not is_altered
        self._most_records = max(1, int(copy["rate"] * _PACE_S)) if copy["rate"] else sys.maxsize

    def chunks(self, portion: Portion) -> Iterator[CopyChunk]:
        """Yield the chunks of a portion. Raises UnreadableBatch."""
        try:
            batches = [(batch, header) for batch in portion.batches if (header := check_batch(batch)).count]
            if self._is_plain and batches and batches[-1][1].last_offset < portion.until:
                yield self._whole(portion, batches)
                return
            for records, rows, codec in _decoded(batches, portion.since, self._needs_records):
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
        copy, number = self._copy, portion.partition[1]
        kept = np.flatnonzero(rows.offsets < portion.until)
        doubts: list[tuple[int, str]] = []
        refused = None
        if self._selection:
            matching, doubts = examined(self._selection, copy["source"], records[: len(kept)])
            kept = np.array(matching, np.int64)
        if doubts and not copy.get("skips_unreadable"):
            (offset, reason), doubts = doubts[0], []
            refused = RefusedRecord(number, offset, UnexaminedRecord(f"the record could not be examined: {reason}"))
            kept = kept[rows.offsets[kept] < offset]
        if records:
            places = destinations(copy, number, [records[row] for row in kept.tolist()])
        else:
            places = key_destinations(copy, number, _keys(rows)[: len(kept)])
        if copy["origin_headers"]:
            rows = _with_origins(rows, portion.partition, records)
        for start in range(0, len(kept), self._most_records):
            part = slice(start, start + self._most_records)
            chunk = self._routed(number, rows, kept[part], places[part], codec)
            passed = bisect_left(doubts, (chunk.until, ""))
            yield chunk._replace(unexamined=doubts[:passed])
            doubts = doubts[passed:]
        if refused:
            yield CopyChunk(number, refused.offset, refused=refused)
        elif doubts:
            yield CopyChunk(number, doubts[-1][0] + 1, unexamined=doubts)

    def _routed(
        self, number: int, rows: SourceRows, kept: Numbers, places: Sequence[TopicPartition | None], codec: int
    ) -> CopyChunk:
        """Return the chunk of the `kept` rows, which go to these places."""
        by_place: dict[TopicPartition | None, list[int]] = defaultdict(list)
        for row, place in zip(kept.tolist(), places, strict=True):
            by_place[place].append(row)
        batches = []
        for place in filter(None, by_place):
            chosen = chosen_rows(rows, np.array(by_place[place]))
            if not self._copy["keeps_timestamps"]:
                chosen.timestamps_ms[:] = now_ms()
            rewrite = rewritten_rows(chosen, codec, self._limits.get(place[0], sys.maxsize))
            if refused := _refused(number, place[0], rewrite):
                count = int(np.searchsorted(rows.offsets[kept], refused.offset))
                before = (
                    self._routed(number, rows, kept[:count], places[:count], codec) if count else CopyChunk(number, 0)
                )
                return before if before.refused else before._replace(until=refused.offset, refused=refused)
            batches += [(place, batch) for batch in rewrite.batches]
        return CopyChunk(number, int(rows.offsets[kept[-1]]) + 1, batches, rows.offsets[by_place[None]].tolist())


def _decoded(
    batches: Sequence[_Checked], since: int, needs_records: bool
) -> Iterator[tuple[list[Record], SourceRows, int]]:
    """Yield the records of a few batches at a time, the same records as rows, and a codec of those batches.
    The list of records stays empty unless `needs_records`."""
    records, headers, payloads, size_bytes = list[Record](), list[BatchHeader](), list[memoryview](), 0
    for count, (batch, header) in enumerate(batches, 1):
        if needs_records:
            records += [record for record in read_records(batch) if record.offset >= since]
        headers.append(header)
        payloads.append(record_data(header, batch, DEFAULT_LIMIT_BYTES))
        size_bytes += len(payloads[-1]) + header.count * _RECORD_OBJECT_BYTES
        if size_bytes >= _DECODED_BYTES or count == len(batches):
            codec = max(header.compression for header in headers)
            if len((rows := read_rows(headers, payloads, [since] * len(headers))).offsets):
                yield records, rows, codec
            records, headers, payloads, size_bytes = [], [], [], 0


def _keys(rows: SourceRows) -> list[bytes | None]:
    data, starts = rows.bodies.data, (np.cumsum(rows.body_bytes) - rows.body_bytes).tolist()
    return [None if size < 0 else data[at : at + size].tobytes() for size, at in map(read_varint, repeat(data), starts)]


def _with_origins(rows: SourceRows, source: TopicPartition, records: Sequence[Record]) -> SourceRows:
    data, bounds = rows.bodies.data, pairwise([0, *np.cumsum(rows.body_bytes).tolist()])
    bodies = [
        with_more_headers(data[start:end], origin_headers(source, record))
        for (start, end), record in zip(bounds, records, strict=True)
    ]
    return rows._replace(
        body_bytes=np.fromiter(map(len, bodies), np.int64), bodies=np.frombuffer(b"".join(bodies), np.uint8)
    )


def _refused(partition: int, target: str, rewrite: PartitionRewrite) -> RefusedRecord | None:
    if (fault := rewrite.fault) is None:
        return None
    if isinstance(fault, DamagedRecords):
        return RefusedRecord(partition, fault.offset, UnreadableBatch(f"its batch cannot be read: {fault.reason}"))
    limit = f"topic {target} has max.message.bytes={rewrite.max_batch_bytes}"
    return RefusedRecord(
        partition, fault.offset, OperationFailed(f"the record needs {fault.size_bytes} bytes, but {limit}")
    )
