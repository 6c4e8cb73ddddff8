"""Polls a mirror's source reader until something has happened, and keeps its events."""

from __future__ import annotations

from collections.abc import Callable

from support.generators.source_logs import copied

from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.services.mirror.model.progress import PartitionStop
from logctl.services.mirror.server.source_reader import SourceBatches, SourceReader, SourceStopped
from logctl.wire.records import Record


class Reading:
    """Of one topic."""

    def __init__(self, reader: SourceReader, cluster: Cluster) -> None:
        self.reader = reader
        self.cluster = cluster
        self.events: list[SourceBatches] = []
        self.stops: list[SourceStopped] = []
        self.largest_poll_bytes = 0

    def until(self, has_happened: Callable[[], object]) -> None:
        deadline = Deadline(60)
        while not has_happened():
            assert not deadline.expired, (self.reader.away, self.stops, self.events[-3:])
            polled = self.reader.poll(0.02)
            events = [event for event in polled if isinstance(event, SourceBatches)]
            self.events += events
            self.stops += [event for event in polled if isinstance(event, SourceStopped)]
            polled_bytes = sum(len(batch.data) for event in events for batch in event.batches)
            self.largest_poll_bytes = max(self.largest_poll_bytes, polled_bytes)

    def until_offset(self, offset: int, partition: int = 0) -> None:
        self.until(lambda: (last := self.last(partition)) and last.next_offset >= offset)

    def until_stop(self) -> PartitionStop:
        self.until(lambda: self.stops)
        return self.stops.pop(0).stop

    def last(self, partition: int = 0) -> SourceBatches | None:
        return next((event for event in reversed(self.events) if event.partition[1] == partition), None)

    def records(self, partition: int = 0) -> list[Record]:
        return copied(batch for event in self.events if event.partition[1] == partition for batch in event.batches)
