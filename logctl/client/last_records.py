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
from logctl.client.positions import Place, Range
from logctl.client.routing import Cluster
from logctl.wire.errors import WireError
from logctl.wire.records import iter_records, read_header

_GROWTH: Final = 4


def last_records_start(
    cluster: Cluster, held: Mapping[Place, Range], count: int, options: ConsumeOptions
) -> dict[Place, int]:
    """The offset of the `count`th record before the end of each partition, or its first offset."""
    starts = {place: end if end - first > count else first for place, (first, end) in held.items()}
    lacking, window = dict.fromkeys(held, count), count
    counting = ConsumeOptions(committed=options.committed, timeout_s=options.timeout_s, at_most=count)
    while ends := {place: start for place, start in starts.items() if lacking[place] and start > held[place].first}:
        starts |= {place: max(held[place].first, end - window) for place, end in ends.items()}
        counter = _OffsetCounter(cluster, {place: lacking[place] for place in ends}, counting)
        counter.take(list(ends), starts, Deadline(options.timeout_s), ends)
        try:
            deque(counter.read(), maxlen=0)
        except UnreadableBatch:
            break  # the batch lies behind `starts`, so the caller's reading reports it
        for place, surplus in counter.surplus.items():
            lacking[place] = max(0, -surplus)
            if surplus >= 0:
                starts[place] = counter.offsets[place][0][surplus]
        window *= _GROWTH
    return starts


class _OffsetCounter(Consumer):
    """Delivers nothing. `offsets`: those of the last batches that hold the wanted number of records; `surplus`: how
    many more than wanted these are."""

    def __init__(self, cluster: Cluster, wanted: Mapping[Place, int], options: ConsumeOptions) -> None:
        super().__init__(cluster, [topic for topic, _ in wanted], options)
        self.surplus = {place: -count for place, count in wanted.items()}
        self.offsets: dict[Place, deque[Sequence[int]]] = {place: deque() for place in wanted}

    def _unpack(self, portion: Any) -> Iterator[Delivered]:
        place = portion.cursor.place
        kept = self.offsets[place]
        for batch in portion.batches:
            kept.append(_offsets(batch, portion.since, portion.cursor.stop))
            self.surplus[place] += len(kept[-1])
            while self.surplus[place] >= len(kept[0]):
                self.surplus[place] -= len(kept.popleft())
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
