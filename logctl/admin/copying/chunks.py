"""Turns fetched batches into batches for the targets.

Where a partition is copied as it is, the records are not decoded. Otherwise their keys, or for filters and origins the
whole records, decide where each record goes. The bytes of key and value are always those of the source;
`rewriting.py` changes headers. A chunk has about the bytes that `pace.py` allows, or else a single record.
"""

from __future__ import annotations

import sys
import zlib
from bisect import bisect_left
from collections import deque
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import compress
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from logctl.admin.copying.arguments import RecordCopy
from logctl.admin.copying.intent import SentSpans
from logctl.admin.copying.ledger import LeftOut
from logctl.admin.copying.pace import CopyPace
from logctl.admin.copying.rewriting import changed_rows, changes_records
from logctl.admin.copying.source import destinations, examined
from logctl.client.consuming.read_errors import UnreadableBatch, partition_text
from logctl.client.consuming.span_reader import Portion
from logctl.client.deadline import now_ms
from logctl.client.positions import TopicPartition
from logctl.client.producing.batches import OutgoingBatch
from logctl.client.producing.batches_encoding import LONGEST_HEAD_BYTES, SourceRows, read_rows
from logctl.client.producing.batches_rewriter import (
    BatchRewriter,
    DamagedRecords,
    PartitionRewrite,
    halves,
    rewritten_rows,
)
from logctl.client.producing.partitioner import DEFAULT_PARTITIONER, key_hashes
from logctl.common.advice import AdvisedCluster, Command
from logctl.common.errors import LogctlError, OperationFailed
from logctl.wire.compression import DEFAULT_LIMIT_BYTES
from logctl.wire.errors import WireError
from logctl.wire.murmur_rows import murmur2_at
from logctl.wire.record_columns import Numbers, signed_numbers
from logctl.wire.record_list import read_records
from logctl.wire.record_rows import RecordRows
from logctl.wire.records import BatchHeader, InvalidRecord, Record, check_batch, record_data

if TYPE_CHECKING:
    from logctl.admin.records.search.selection import RecordSelection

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
    the reason of each record that is left out because the filters cannot examine it. `copied`: the offsets of the
    records in `batches`, if filters have selected them."""

    partition: int
    until: int
    batches: Sequence[tuple[TopicPartition, OutgoingBatch]] = ()
    unrouted: Sequence[int] = ()
    refused: RefusedRecord | None = None
    unexamined: Sequence[tuple[int, str]] = ()
    copied: Sequence[int] = ()


class _Unpacked(NamedTuple):
    """A few batches of a partition, and their records without compression."""

    batches: Sequence[memoryview]
    headers: Sequence[BatchHeader]
    payloads: Sequence[memoryview]


class _Routes(NamedTuple):
    """`numbers` has the index in `places` of each row's place. The place None is for rows that go nowhere."""

    places: Sequence[TopicPartition | None]
    numbers: Numbers


class ChunkMaker:
    """`limits`: the largest batch of each target whose settings are known."""

    source: AdvisedCluster | None = None
    """The source's cluster, for advised commands."""

    def __init__(
        self,
        copy: RecordCopy,
        selection: RecordSelection | None,
        limits: Mapping[str, int],
        pace: CopyPace,
        left_out: LeftOut = LeftOut(),  # noqa: B008 - immutable
        sent: SentSpans | None = None,
    ) -> None:
        self._left_out, self._sent = left_out, list(sent or ())
        self._copy, self._selection, self._limits, self._pace = copy, selection, limits, pace
        self._needs_records = bool(selection or copy["to_origin"] or changes_records(copy))
        is_altered = self._needs_records or copy["rate"]
        self._is_plain = copy["keeps_partitions"] and copy["keeps_timestamps"] and not is_altered
        self._most_records = max(1, int(copy["rate"] * _PACE_S)) if copy["rate"] else sys.maxsize

    def chunks(self, portion: Portion) -> Iterator[CopyChunk]:
        """Yield the chunks of a portion, each sized by the pace at that moment. Raises UnreadableBatch."""
        number = portion.partition[1]
        try:
            batches = [(batch, header) for batch in portion.batches if (header := check_batch(batch)).count]
            has_gaps = self._left_out.shared([(number, portion.since, portion.until)])
            self._sent = [entry for entry in self._sent if entry[1].number != number or entry[1].end > portion.since]
            is_new = all(span.number != number for _, span in self._sent)
            if self._is_plain and is_new and not has_gaps and batches and batches[-1][1].last_offset < portion.until:
                yield from self._whole(portion, batches)
                return
            for unpacked in _unpacked(batches):
                yield from self._selected(portion, unpacked)
        except WireError as error:
            where = f"{partition_text(portion.partition)}, offsets {portion.since} to {portion.until - 1}"
            verify = Command(t"record verify {portion.partition[0]}", on=self.source)
            hint = f"find the damage with {verify}"
            raise UnreadableBatch(f"{where}: a batch cannot be read: {error}", hint) from error
        yield CopyChunk(number, portion.until)

    def _whole(self, portion: Portion, batches: Sequence[_Checked]) -> Iterator[CopyChunk]:
        [target], number = self._copy["targets"], portion.partition[1]
        rewriter, rewrite = BatchRewriter(), PartitionRewrite(portion.since, self._limits.get(target, sys.maxsize))
        rewriter.add(rewrite)
        for batch, header in batches:
            rewriter.take(batch, header, is_alone=len(batches) == 1)
        rewriter.finish()
        refused, left = _refused(number, target, rewrite), deque(rewrite.batches)
        while True:
            placed = [((target, number), batch) for batch in _take_batches(left, self._pace.window_bytes)]
            if not left:
                break
            yield CopyChunk(number, left[0].first_offset, placed)
        yield CopyChunk(number, refused.offset if refused else portion.until, placed, refused=refused)

    def _selected(self, portion: Portion, unpacked: _Unpacked) -> Iterator[CopyChunk]:
        copy, number = self._copy, portion.partition[1]
        rows = read_rows(unpacked.headers, unpacked.payloads, [portion.since] * len(unpacked.headers))
        kept, records = np.flatnonzero(rows.offsets < portion.until), list[Record]()
        doubts: list[tuple[int, str]] = []
        refused = None
        if self._needs_records:
            kept, records = self._candidates(unpacked, portion.since, len(kept))
        if bounds := self._left_out.of(number).bounds:
            is_wanted = np.searchsorted(bounds, rows.offsets[kept], "right") % 2 == 0
            kept, records = kept[is_wanted], list(compress(records, is_wanted))
        if self._needs_records:
            matching, doubts = examined(self._selection, copy["source"], records)
            if doubts and not copy.get("skips_unreadable"):
                (offset, reason), doubts = doubts[0], []
                error = UnexaminedRecord(f"the record could not be examined: {reason}")
                refused = RefusedRecord(number, offset, error)
                matching = [index for index in matching if records[index].offset < offset]
            kept, records = kept[matching], [records[index] for index in matching]
        rows = rows.chosen(kept)
        routes = self._routes(number, rows, records)
        if changes_records(copy):
            rows = changed_rows(copy, portion.partition, rows, records)
        codec = max(header.compression for header in unpacked.headers)
        for part in self._parts(rows, unpacked):
            chunk = self._routed(number, rows, part, routes, codec)
            passed = bisect_left(doubts, (chunk.until, ""))
            yield chunk._replace(unexamined=doubts[:passed])
            doubts = doubts[passed:]
        if refused:
            yield CopyChunk(number, refused.offset, refused=refused)
        elif doubts:
            yield CopyChunk(number, doubts[-1][0] + 1, unexamined=doubts)

    def _candidates(self, unpacked: _Unpacked, since: int, count: int) -> tuple[Numbers, list[Record]]:
        """Return the row numbers and the records that the filters may select, of `count` records from `since` on."""
        if self._selection and (prefilter := self._selection.prefilter_in(self._copy["source"])):
            with suppress(InvalidRecord):  # `read_records` accepts a few more batches, and names any damage
                rows = RecordRows(unpacked.headers, unpacked.payloads)
                within = np.flatnonzero(rows.offsets >= since)[:count]
                flagged = np.flatnonzero(prefilter(rows)[within])
                return flagged, rows.records(within[flagged])
        records = [record for batch in unpacked.batches for record in read_records(batch) if record.offset >= since]
        return np.arange(count), records[:count]

    def _routes(self, number: int, rows: SourceRows, records: Sequence[Record]) -> _Routes:
        copy = self._copy
        if not copy["to_origin"]:
            [(topic, target)] = copy["targets"].items()
            used, numbers = np.unique(_partitions(copy, number, rows, target["partitions"]), return_inverse=True)
            return _Routes([(topic, partition) for partition in used.tolist()], numbers)
        found = destinations(copy, number, records)
        indexes = {place: index for index, place in enumerate(dict.fromkeys(found))}
        return _Routes(list(indexes), np.fromiter(map(indexes.__getitem__, found), np.int64, len(found)))

    def _parts(self, rows: SourceRows, unpacked: _Unpacked) -> Iterator[Numbers]:
        """Yield the row numbers of each chunk. The copies are expected to compress as their source has."""
        ratio = max(1.0, sum(map(len, unpacked.payloads)) / sum(map(len, unpacked.batches)))
        totals, start = np.append(0, np.cumsum(rows.body_bytes + LONGEST_HEAD_BYTES)), 0
        while start < len(rows.offsets):
            fitting = int(np.searchsorted(totals, totals[start] + int(self._pace.window_bytes * ratio), "right")) - 1
            end = min(max(fitting, start + 1), start + self._most_records)
            yield np.arange(start, end)
            start = end

    def _routed(self, number: int, rows: SourceRows, part: Numbers, routes: _Routes, codec: int) -> CopyChunk:
        """Return the chunk of the rows with the numbers in `part`, which ascend."""
        is_routed = np.array([place is not None for place in routes.places])[routes.numbers[part]]
        routed = part[is_routed]
        unsent = self._unsent(number, rows, routed, routes)
        ordered = unsent[np.argsort(routes.numbers[unsent], kind="stable")]
        firsts = np.flatnonzero(np.diff(routes.numbers[ordered], prepend=-1))
        places = [place for index in routes.numbers[ordered[firsts]].tolist() if (place := routes.places[index])]
        chosen = rows.chosen(ordered)._replace(first_rows=[*firsts.tolist(), len(ordered)])
        if not self._copy["keeps_timestamps"]:
            chosen.timestamps_ms[:] = now_ms()
        rewrites = rewritten_rows(chosen, codec, [self._limits.get(topic, sys.maxsize) for topic, _ in places])
        batches = []
        for place, rewrite in zip(places, rewrites, strict=True):
            if refused := _refused(number, place[0], rewrite):
                earlier = part[rows.offsets[part] < refused.offset]
                before = self._routed(number, rows, earlier, routes, codec) if len(earlier) else CopyChunk(number, 0)
                return before if before.refused else before._replace(until=refused.offset, refused=refused)
            batches += [(place, batch) for batch in rewrite.batches]
        chunk = CopyChunk(number, int(rows.offsets[part[-1]]) + 1, batches, rows.offsets[part[~is_routed]].tolist())
        return chunk._replace(copied=rows.offsets[routed].tolist()) if self._selection else chunk

    def _unsent(self, number: int, rows: SourceRows, routed: Numbers, routes: _Routes) -> Numbers:
        """Return the row numbers without those that an earlier run has sent."""
        for place, span in self._sent:
            if span.number == number and place in routes.places:
                offsets, is_there = rows.offsets[routed], routes.numbers[routed] == routes.places.index(place)
                routed = routed[~(is_there & (offsets >= span.first) & (offsets < span.end))]
        return routed


def _partitions(copy: RecordCopy, source: int, rows: SourceRows, count: int) -> Numbers:
    """Return each row's partition among the `count` of a named target, by the rule of `destinations`."""
    if copy["keeps_partitions"]:
        return np.full(len(rows.offsets), source)
    lengths, starts = signed_numbers(rows.data, rows.body_starts)
    is_null, lengths = lengths < 0, np.maximum(lengths, 0)
    if copy["partitioner"] == DEFAULT_PARTITIONER:
        hashes = murmur2_at(rows.data, starts, lengths) & 0x7FFFFFFF
    else:
        view, ends = rows.data.data, (starts + lengths).tolist()
        keys = [view[start:end] for start, end in zip(starts.tolist(), ends, strict=True)]
        if copy["partitioner"] == "crc32":  # takes views, and needs no call in Python for a key
            hashes = np.fromiter(map(zlib.crc32, keys), np.int64, len(keys))
        else:
            hashes = np.array(key_hashes(list(map(bytes, keys)), copy["partitioner"]), np.int64)
    return np.where(is_null, source, hashes) % count


def _take_batches(left: deque[OutgoingBatch], most_bytes: int) -> list[OutgoingBatch]:
    """Remove and return the first batches, up to this size. A first batch that is larger is halved until it fits."""
    with suppress(WireError):  # a damaged batch stays whole, for the target to judge
        while left and left[0].size_bytes > most_bytes and left[0].count > 1:
            first, left[0] = halves(left[0])
            left.appendleft(first)
    taken: list[OutgoingBatch] = []
    while left and (not taken or left[0].size_bytes <= most_bytes):
        most_bytes -= left[0].size_bytes
        taken.append(left.popleft())
    return taken


def _unpacked(batches: Sequence[_Checked]) -> Iterator[_Unpacked]:
    """Yield a few batches at a time."""
    group, size_bytes = list[tuple[memoryview, BatchHeader, memoryview]](), 0
    for count, (batch, header) in enumerate(batches, 1):
        payload = record_data(header, batch, DEFAULT_LIMIT_BYTES)
        group.append((batch, header, payload))
        size_bytes += len(payload) + header.count * _RECORD_OBJECT_BYTES
        if size_bytes >= _DECODED_BYTES or count == len(batches):
            yield _Unpacked(*zip(*group, strict=True))
            group, size_bytes = [], 0


def _refused(partition: int, target: str, rewrite: PartitionRewrite) -> RefusedRecord | None:
    if (fault := rewrite.fault) is None:
        return None
    if isinstance(fault, DamagedRecords):
        return RefusedRecord(partition, fault.offset, UnreadableBatch(f"its batch cannot be read: {fault.reason}"))
    limit = f"topic {target} has max.message.bytes={rewrite.max_batch_bytes}"
    return RefusedRecord(
        partition, fault.offset, OperationFailed(f"the record needs {fault.size_bytes} bytes, but {limit}")
    )
