"""Fetches one partition of a cluster for a comparison."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final

from logctl.client.consuming.read_errors import LogTruncated
from logctl.client.consuming.span_reader import Portion, PositionMoved, SpanReader, fetch_options
from logctl.client.deadline import Deadline, wait_until
from logctl.client.positions import Range, TopicPartition, ranges
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, DeadlineExceeded, OperationFailed
from logctl.services.mirror.admin.verify.logs import ComparedBatch, EmptyUntil, LogCursor, LogEvent, LogStart

_FETCH: Final = fetch_options(committed=True)._replace(partition_bytes=2 << 20)


class FetchedLog:
    """`side`: source or target. `held`: the partition's log start and last stable offset, as read a moment ago.
    `timeout_s` limits each wait without progress. `on_fetch` gets the offset that reading has reached."""

    def __init__(
        self,
        cluster: Cluster,
        partition: TopicPartition,
        side: str,
        held: Range,
        timeout_s: float,
        on_fetch: Callable[[int], None],
    ) -> None:
        self.cluster, self.partition, self.timeout_s, self.on_fetch = cluster, partition, timeout_s, on_fetch
        self.place = f"partition {partition[1]} of topic {partition[0]} on the {side} cluster"
        self.side, self.held = side, held

    def read(self, start: int, end: int | None) -> LogCursor:
        if end is None:
            end = self._refresh().end
        elif end > self.held.end:
            end = self._wait_until_stable(end)
        return LogCursor(self._events(max(start, self.held.first), end), start, end, self.place)

    def _refresh(self) -> Range:
        self.held = ranges(self.cluster, [self.partition], True, Deadline(self.timeout_s))[self.partition]
        return self.held

    def _wait_until_stable(self, end: int) -> int:
        """The marker of a commit reaches partitions one after the other. Returns the log's end if that is lower."""
        deadline = Deadline(self.timeout_s)
        end = min(end, ranges(self.cluster, [self.partition], False, deadline)[self.partition].end)
        if not wait_until(lambda: self._refresh().end >= end, deadline):
            raise DeadlineExceeded(
                f"{self.place} cannot be read from offset {self.held.end} on: a transaction is still open",
                "find it with `txn producers --open` on that cluster; after it ends, repeat the command",
            )
        return end

    def _events(self, start: int, end: int) -> Iterator[LogEvent]:
        """Yields every batch, also markers and aborted ones, so that gaps are seen. At most two responses are held."""
        reader = SpanReader(self.cluster, _FETCH, self.timeout_s)
        reader.add({self.partition: (start, end)})
        yield LogStart(self.held.first)
        try:
            for event in reader.events():
                if isinstance(event, Portion):
                    self.on_fetch(event.until)
                    yield from map(ComparedBatch._make, event.walked) if event.walked else [EmptyUntil(event.until)]
                elif isinstance(event, PositionMoved):
                    self.held = self.held._replace(first=event.offset)
                    yield LogStart(event.offset)
        except LogTruncated as error:
            raise OperationFailed(f"{self.place} was truncated while it was read", "repeat the command") from error
        except AccessDenied as error:
            if error.kafka_name == "TOPIC_AUTHORIZATION_FAILED":
                error.message = f"the {self.side} cluster denies Read on topic {self.partition[0]}"
            raise
