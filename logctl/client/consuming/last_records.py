"""Finds where the last N records of partitions begin.

Compaction, transaction markers and aborted transactions leave offsets without a record, so N offsets may hold fewer
than N records. The records are counted in growing windows from the end backwards, by the headers of batches where these
have no gaps.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Mapping, Sequence
from typing import Final

from logctl.client.consuming.read_errors import UnreadableBatch
from logctl.client.consuming.span_reader import Portion, SpanReader, fetch_options
from logctl.client.positions import Range, TopicPartition
from logctl.client.routing import Cluster
from logctl.wire.errors import WireError
from logctl.wire.records import iter_records, read_header

_GROWTH: Final = 4


def last_records_start(
    cluster: Cluster, held: Mapping[TopicPartition, Range], count: int, committed: bool, timeout_s: float
) -> dict[TopicPartition, int]:
    """The offset of the `count`th record before the end of each partition, or its first offset."""
    starts = {partition: end if end - first > count else first for partition, (first, end) in held.items()}
    lacking, window = dict.fromkeys(held, count), count
    while ends := {
        partition: start for partition, start in starts.items() if lacking[partition] and start > held[partition].first
    }:
        starts |= {partition: max(held[partition].first, end - window) for partition, end in ends.items()}
        reader = SpanReader(cluster, fetch_options(committed=committed, count=count), timeout_s)
        reader.add({partition: (starts[partition], end) for partition, end in ends.items()})
        surplus = {partition: -lacking[partition] for partition in ends}
        try:
            offsets = _last_offsets(reader, surplus)
        except UnreadableBatch:
            break  # the batch lies behind `starts`, so the caller's reading reports it
        for partition, more in surplus.items():
            lacking[partition] = max(0, -more)
            if more >= 0:
                starts[partition] = offsets[partition][0][more]
        window *= _GROWTH
    return starts


def _last_offsets(reader: SpanReader, surplus: dict[TopicPartition, int]) -> dict[TopicPartition, deque[Sequence[int]]]:
    """Returns the offsets of the last batches that hold the wanted number of records. `surplus` begins at minus that
    number, and ends as the number of further records in these batches."""
    offsets: dict[TopicPartition, deque[Sequence[int]]] = {partition: deque() for partition in surplus}
    for portion in (event for event in reader.events() if isinstance(event, Portion)):
        partition, kept = portion.partition, offsets[portion.partition]
        for batch in portion.batches:
            kept.append(_offsets(batch, portion.since, portion.until))
            surplus[partition] += len(kept[-1])
            while surplus[partition] >= len(kept[0]):
                surplus[partition] -= len(kept.popleft())
    return offsets


def _offsets(batch: memoryview, first: int, end: int) -> Sequence[int]:
    """The offsets of the batch's records between `first` and `end`."""
    header = read_header(batch)
    covered = range(max(first, header.base_offset), min(end, header.last_offset + 1))
    if header.count == header.last_offset_delta + 1:
        return covered
    try:
        return [record.offset for record in iter_records(batch) if record.offset in covered]
    except WireError:
        return covered
