"""Finds where the last N records of partitions begin.

Compaction, transaction markers and aborted transactions leave offsets without a record, so N offsets may hold fewer
than N records. The records are counted in growing windows from the end backwards, by the headers of batches where these
have no gaps.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from logctl.client.consumer import ConsumeOptions, Consumer, Delivered, UnreadableBatch
from logctl.client.deadline import Deadline
from logctl.client.positions import Range, TopicPartition
from logctl.client.routing import Cluster
from logctl.wire.errors import WireError
from logctl.wire.records import iter_records, read_header

_GROWTH: Final = 4


def last_records_start(
    cluster: Cluster, held: Mapping[TopicPartition, Range], count: int, options: ConsumeOptions
) -> dict[TopicPartition, int]:
    """The offset of the `count`th record before the end of each partition, or its first offset."""
    starts = {partition: end if end - first > count else first for partition, (first, end) in held.items()}
    lacking, window = dict.fromkeys(held, count), count
    counting = ConsumeOptions(committed=options.committed, timeout_s=options.timeout_s, at_most=count)
    while ends := {
        partition: start for partition, start in starts.items() if lacking[partition] and start > held[partition].first
    }:
        starts |= {partition: max(held[partition].first, end - window) for partition, end in ends.items()}
        counter = _OffsetCounter(cluster, {partition: lacking[partition] for partition in ends}, counting)
        counter.take(list(ends), starts, Deadline(options.timeout_s), ends)
        try:
            deque(counter.read(), maxlen=0)
        except UnreadableBatch:
            break  # the batch lies behind `starts`, so the caller's reading reports it
        for partition, surplus in counter.surplus.items():
            lacking[partition] = max(0, -surplus)
            if surplus >= 0:
                starts[partition] = counter.offsets[partition][0][surplus]
        window *= _GROWTH
    return starts


class _OffsetCounter(Consumer):
    """Delivers nothing. `offsets`: those of the last batches that hold the wanted number of records; `surplus`: how
    many more than wanted these are."""

    def __init__(self, cluster: Cluster, wanted: Mapping[TopicPartition, int], options: ConsumeOptions) -> None:
        super().__init__(cluster, [topic for topic, _ in wanted], options)
        self.surplus = {partition: -count for partition, count in wanted.items()}
        self.offsets: dict[TopicPartition, deque[Sequence[int]]] = {partition: deque() for partition in wanted}

    def _unpack(self, portion: Any) -> Iterator[Delivered]:
        partition = portion.cursor.partition
        kept = self.offsets[partition]
        for batch in portion.batches:
            kept.append(_offsets(batch, portion.since, portion.cursor.stop))
            self.surplus[partition] += len(kept[-1])
            while self.surplus[partition] >= len(kept[0]):
                self.surplus[partition] -= len(kept.popleft())
        return iter(())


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
