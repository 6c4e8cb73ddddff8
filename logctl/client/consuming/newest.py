"""Reads the newest records of all partitions, by their timestamps.

Theory of operation
-------------------
Each partition is read backwards in growing windows, and the newest records so far are kept. Once there are enough, the
brokers are asked where the first record lies that is newer than the oldest kept record. Nothing before that offset can
be among the newest, so the result is exact also if timestamps are out of order. Such timestamps only lengthen the read.
"""

from __future__ import annotations

import heapq
from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import Final, NamedTuple

from logctl.client.consuming.consumer import ConsumeOptions, Consumer, Delivered
from logctl.client.consuming.span_reader import Notice
from logctl.client.deadline import Deadline
from logctl.client.positions import Range, TopicPartition, list_offsets
from logctl.client.routing import Cluster
from logctl.wire.records import Record

_GROWTH: Final = 4
_LARGEST_WINDOW: Final = 200_000
"""In offsets of one partition."""


class _Kept(NamedTuple):
    """A record with the fields that order it."""

    timestamp: int
    place: TopicPartition
    offset: int
    record: Record


class NewestConsumer(Consumer):
    """Delivers the newest `options.at_most` wanted records between the start and the stop, the oldest of them first."""

    def __init__(self, cluster: Cluster, topics: Sequence[str], options: ConsumeOptions) -> None:
        assert options.at_most is not None
        assert options.stop is not None
        super().__init__(cluster, topics, options)
        self._count = options.at_most
        self._options = options._replace(at_most=None)
        self._last_matches: dict[TopicPartition, Record] = {}

    def read(self) -> Iterator[Delivered | Notice]:
        """Yield an empty delivery for each batch that is read, and then the records. Raises as `Consumer.read`."""
        unread = {place: Range(cursor.offset, cursor.stop or 0) for place, cursor in self._cursors.items()}
        kept: list[_Kept] = []
        window = -(-self._count // max(1, len(unread)))
        while self._count and (unread := {place: span for place, span in unread.items() if span.first < span.end}):
            starts = {place: max(first, end - window) for place, (first, end) in unread.items()}
            self.drop(self._cursors)
            self.add({place: (starts[place], end) for place, (_, end) in unread.items()})
            for event in super().read():
                if isinstance(event, Delivered):
                    self._keep_newest(kept, event)
                yield event._replace(records=()) if isinstance(event, Delivered) else event
            unread = {place: Range(first, starts[place]) for place, (first, _) in unread.items()}
            if len(kept) == self._count:
                unread = self._after(kept[0].timestamp, unread)
            window = min(window * _GROWTH, _LARGEST_WINDOW)
        for (topic, number), run in groupby(sorted(kept), lambda entry: entry.place):
            yield Delivered(topic, number, [entry.record for entry in run])
        yield from self._superseded(kept)

    def _superseded(self, kept: list[_Kept]) -> Iterator[Notice]:
        """Yield a notice if the last match of a partition was left out, although it has the key of a kept record."""
        delivered = {(entry.place, entry.offset) for entry in kept}
        for entry in kept:
            last, (topic, number) = self._last_matches[entry.place], entry.place
            if last.key is not None and last.key == entry.record.key and (entry.place, last.offset) not in delivered:
                yield Notice(
                    f"{topic}:{number} has a later record with the key of offset {entry.offset}: offset {last.offset} "
                    "has an older timestamp, but holds the key's current value"
                )
                return

    def _keep_newest(self, kept: list[_Kept], event: Delivered) -> None:
        """Add the records to the heap, whose first entry is the oldest."""
        place = event.topic, event.partition
        for record in event.records:
            if record.offset >= self._last_matches.get(place, record).offset:
                self._last_matches[place] = record
            add = heapq.heappush if len(kept) < self._count else heapq.heappushpop
            add(kept, _Kept(record.timestamp, place, record.offset, record))

    def _after(self, timestamp_ms: int, unread: dict[TopicPartition, Range]) -> dict[TopicPartition, Range]:
        """Return the parts of the ranges that may hold a record after this time."""
        asked = {place: max(0, timestamp_ms + 1) for place, span in unread.items() if span.first < span.end}
        options = self._options
        firsts = list_offsets(self._cluster, asked, options.committed, Deadline(options.timeout_s)) if asked else {}
        return {
            place: Range(max(unread[place].first, first), unread[place].end)
            for place, first in firsts.items()
            if first >= 0
        }
