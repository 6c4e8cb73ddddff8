"""Fetches one partition of a cluster for a comparison."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any, Final

from logctl.client.aborted import batches_read
from logctl.client.consumer import ConsumeOptions, Consumer, _Cursor, _header, _Portion
from logctl.client.deadline import Backoff, Deadline
from logctl.client.positions import Range, TopicPartition, ranges
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, DeadlineExceeded, OperationFailed
from logctl.services.mirror.admin.verify_logs import ComparedBatch, EmptyUntil, LogCursor, LogEvent, LogStart
from logctl.wire.errors import WireError
from logctl.wire.messages.fetch import FetchRequest

_FETCH_BYTES: Final = 2 << 20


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
        return LogCursor(_LogFetcher(self, max(start, self.held.first), end).events(), start, end, self.place)

    def _refresh(self) -> Range:
        self.held = ranges(self.cluster, [self.partition], True, Deadline(self.timeout_s))[self.partition]
        return self.held

    def _wait_until_stable(self, end: int) -> int:
        """The marker of a commit reaches partitions one after the other. Returns the log's end if that is lower."""
        deadline, backoff = Deadline(self.timeout_s), Backoff()
        end = min(end, ranges(self.cluster, [self.partition], False, deadline)[self.partition].end)
        while self._refresh().end < end:
            if deadline.expired:
                raise DeadlineExceeded(
                    f"{self.place} cannot be read from offset {self.held.end} on: a transaction is still open",
                    "find the open transaction with `logctl txn producers --open`; after it ends, repeat the command",
                )
            backoff.pause(deadline)
        return end


class _LogFetcher(Consumer):
    """Passes on every batch, markers and aborted batches too, so that gaps are seen. At most two responses are held."""

    def __init__(self, log: FetchedLog, start: int, end: int) -> None:
        super().__init__(log.cluster, [log.partition[0]], ConsumeOptions(committed=True, timeout_s=log.timeout_s))
        self._log = log
        self._cursors[log.partition] = _Cursor(log.partition, start, end)
        self._fetched: list[LogEvent] = [LogStart(log.held.first)]

    def events(self) -> Iterator[LogEvent]:
        yield from self._take_fetched()
        try:
            for _ in self._events():
                self._log.on_fetch(self._cursors[self._log.partition].offset)
                yield from self._take_fetched()
                for flight in self._flying.values():  # the time that the comparison took is not the broker's
                    flight.deadline.renew()
        except AccessDenied as error:
            if error.kafka_name == "TOPIC_AUTHORIZATION_FAILED":
                error.message = f"the {self._log.side} cluster denies Read on topic {self._log.partition[0]}"
            raise
        yield from self._take_fetched()

    def _take_fetched(self) -> list[LogEvent]:
        fetched, self._fetched = self._fetched, []
        return fetched

    def _request(self, partitions: list[TopicPartition]) -> FetchRequest:
        request = super()._request(partitions)
        request.topics[0].partitions[0].partition_max_bytes = _FETCH_BYTES
        return request

    def _walk(self, cursor: _Cursor, answer: Any) -> list[memoryview]:
        try:
            for batch, header, is_data in batches_read(answer, _header):
                self._fetched.append(ComparedBatch(batch, header, is_data))
                cursor.offset = max(cursor.offset, header.last_offset + 1)
                if cursor.finished:
                    break
        except WireError as error:
            raise self._unreadable(cursor.partition, cursor.offset, error) from error
        return []

    def _pass_gap(self, cursor: _Cursor, answer: Any) -> list[_Portion]:
        portions = super()._pass_gap(cursor, answer)
        self._fetched += [EmptyUntil(portion.until) for portion in portions]
        return portions

    def _unpack(self, portion: _Portion) -> Iterator[Any]:
        yield portion

    def _find_again(self, cursor: _Cursor) -> None:
        offset, stop = cursor.offset, cursor.stop
        super()._find_again(cursor)
        if cursor.offset > offset:
            self._fetched.append(LogStart(cursor.offset))
            self._log.held = self._log.held._replace(first=cursor.offset)
        elif cursor.stop != stop:
            raise OperationFailed(f"{self._log.place} was truncated while it was read", "repeat the command")
