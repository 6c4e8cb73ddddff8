"""Reads committed records as columns, many at a time: the input of SQL.

Fetching, leader changes and retries are the consumer's. Fetched batches wait, still compressed, in a queue; a poll
unpacks a bounded number of bytes from it, and the next Fetch is sent only when the queue was empty. Where a consumer
gives a notice and goes on (offsets deleted, a topic created again), this reader raises.

A Fetch waits at the broker no longer than the poll that sent it, so other requests on the same connection are not held
up between polls.
"""

from __future__ import annotations

import time
from collections import deque
from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from logctl.client.consumer import ConsumeOptions, Consumer, UnreadableBatch, _Cursor, _Portion
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, ranges
from logctl.client.routing import Cluster, leaderless
from logctl.common.errors import OperationFailed
from logctl.wire import compression
from logctl.wire.errors import WireError
from logctl.wire.messages.fetch import FetchRequest
from logctl.wire.record_chunk import RecordChunk, UnpackedBatch, chunk_of
from logctl.wire.records import HEADER_BYTES, InvalidRecord, check_batch

FETCH_BYTES: Final = 8 << 20
_LEAST_BYTES: Final = 1100 << 10
"""Asked of one leader or partition, however many share `fetch_bytes`: a batch of the usual largest size fits."""
_POLL_BYTES: Final = 8 << 20
"""Unpacked. A poll exceeds this, or a larger `fetch_bytes`, by one batch at most."""
_LONGEST_WAIT_S: Final = 0.5
_SMALLEST_RECORD_BYTES: Final = 7


class OffsetsGone(OperationFailed):
    """The partition does not hold offset `wanted`. It begins at `first`; `end` is given if it ends before `wanted`."""

    def __init__(self, partition: TopicPartition, wanted: int, first: int, end: int | None = None) -> None:
        where = f"partition {partition[1]} of {partition[0]}"
        if end is None:
            lost = f"offsets {wanted} to {first - 1} were deleted before they were read"
            message = f"{where} begins at offset {first}: {lost}"
        else:
            message = f"{where} now ends at offset {end}, before the read position {wanted}: records were lost"
        super().__init__(message, f"repeat the command to read the records that topic {partition[0]} holds now")
        self.partition, self.wanted, self.first = partition, wanted, first


class TopicCreatedAgain(OperationFailed):
    """The offsets that were being read belong to a deleted topic of the same name."""

    def __init__(self, topic: str) -> None:
        super().__init__(
            f"topic {topic} was deleted and created again while it was read",
            f"repeat the command to read the newly created topic {topic}",
        )
        self.topic = topic


class _QueuedBatches(NamedTuple):
    """Fetched batches of a partition. `until`: the position behind them."""

    partition: TopicPartition
    batches: deque[memoryview]
    until: int


class ChunkReader(Consumer):
    """`spans`: the first offset and the end of each partition; the end None follows the log. Keys or values that are
    not asked for are empty; `pads_json` is explained at `chunk_of`. `fetch_bytes` may be changed between polls. Nothing
    is sent before the first poll."""

    def __init__(
        self,
        cluster: Cluster,
        spans: Mapping[TopicPartition, tuple[int, int | None]],
        *,
        with_headers: bool = False,
        with_keys: bool = True,
        with_values: bool = True,
        pads_json: bool = False,
        timeout_s: float = 30.0,
        fetch_bytes: int = FETCH_BYTES,
    ) -> None:
        super().__init__(cluster, [topic for topic, _ in spans], ConsumeOptions(committed=True, timeout_s=timeout_s))
        self.positions: dict[TopicPartition, int] = {}
        """The offset behind the records that were returned, and behind markers and aborted batches."""
        self.end_offsets: dict[TopicPartition, int] = {}
        """The last stable offsets of the last responses. A partition is missing until its leader has responded."""
        self.fetch_bytes = fetch_bytes
        self._parts = {"with_keys": with_keys, "with_values": with_values, "with_headers": with_headers}
        self._parts["pads_json"] = pads_json
        self._queue: deque[_QueuedBatches] = deque()
        self._paused: dict[str, list[_Cursor]] = {}
        self._needs_metadata = False
        self._wait_s = 0.0
        self._requests = 0
        self._last_served: dict[TopicPartition, int] = {}
        self._left_at_s = time.monotonic()
        self._stable_before: dict[TopicPartition, int] = {}
        self._stops: dict[TopicPartition, int | None] = {}
        self.add(spans)

    def add(self, spans: Mapping[TopicPartition, tuple[int, int | None]]) -> None:
        """Read these partitions too. Partitions that are being read already are left as they are."""
        for partition, (start, end) in spans.items():
            if partition in self.positions:
                continue
            topic = partition[0]
            self.topics = self.topics if topic in self.topics else (*self.topics, topic)
            self.positions[partition], self._stops[partition] = start, end
            if topic in self._paused:
                self._paused[topic].append(_Cursor(partition, start, end))
            else:
                self._cursors[partition] = _Cursor(partition, start, end)
            if topic in self._cluster.topic_ids:
                self._topic_ids.setdefault(topic, self._cluster.topic_ids[topic])
            self._needs_metadata |= partition not in self._cluster.leaders

    @property
    def is_finished(self) -> bool:
        return all(end is not None and self.positions[partition] >= end for partition, end in self._stops.items())

    def pause(self, topic: str) -> None:
        """Return no records of the topic until `resume`."""
        if topic not in self._paused:
            partitions = [partition for partition in self._cursors if partition[0] == topic]
            cursors = [self._cursors.pop(partition) for partition in partitions]
            self._paused[topic] = [_Cursor(cursor.partition, cursor.offset, cursor.stop) for cursor in cursors]

    def resume(self, topic: str) -> None:
        self._cursors.update((cursor.partition, cursor) for cursor in self._paused.pop(topic, ()))

    def close(self) -> None:
        """Responses that are still on their way are received and dropped with the cluster's next request."""
        self._flying.clear()
        self._queue.clear()
        self._cursors.clear()

    def poll(self, max_wait_s: float) -> list[tuple[str, RecordChunk]]:
        """At most one chunk for each topic. Returns as soon as a position has moved, perhaps without records.

        Raises OffsetsGone, TopicCreatedAgain, UnreadableBatch, AccessDenied, and Unreachable or OperationFailed when
        errors last longer than the timeout."""
        away_s = time.monotonic() - self._left_at_s
        for flight in self._flying.values():
            flight.deadline.extend(away_s)
        try:
            if self._needs_metadata:
                self.partitions(Deadline(self._options.timeout_s))
                self._needs_metadata = False
            wait = Deadline(max_wait_s)
            while not self._has_queued() and not self.is_finished:
                self._fetch(wait)
                if wait.expired:
                    break
            return self._take_chunks()
        finally:
            self._left_at_s = time.monotonic()

    # -- fetching ------------------------------------------------------------------------------------------------------

    def _has_queued(self) -> bool:
        return any(queued.partition[0] not in self._paused for queued in self._queue)

    def _fetch(self, wait: Deadline) -> None:
        if self._stale:
            self._relearn()
        self._wait_s = min(wait.left_s, _LONGEST_WAIT_S)
        self._dispatch()
        if not self._flying:
            if self._leaderless:
                self._note_failure(leaderless(self._leaderless))
            else:
                wait.pause(_LONGEST_WAIT_S)
            return
        calls = [flight.call for flight in self._flying.values()]
        self._cluster.client.turn(calls, max(self._wait_s, 0.001))
        if any(call.throttled_s for call in calls):
            for flight in self._flying.values():
                flight.deadline.renew()
        for node in self._landed():
            for cursor, _, until, batches in self._absorb(node):
                end = until if cursor.stop is None else min(until, cursor.stop)
                self._queue.append(_QueuedBatches(cursor.partition, deque(batches), end))
        self._notices.clear()
        if self._has_queued() and not self._stale and self._is_behind():
            self._wait_s = 0.0
            self._dispatch()

    def _is_behind(self) -> bool:
        return any(cursor.offset < self.end_offsets.get(partition, 0) for partition, cursor in self._cursors.items())

    def _request(self, partitions: list[TopicPartition]) -> FetchRequest:
        """A broker fills its response in the order of the request, so the partitions take turns at the front."""
        self._requests += 1
        partitions = sorted(partitions, key=lambda partition: self._last_served.get(partition, 0))
        request = super()._request(partitions)
        request.max_wait_ms = int(self._wait_s * 1000)
        least_bytes = min(_LEAST_BYTES, self.fetch_bytes)
        request.max_bytes = max(least_bytes, self.fetch_bytes // max(1, len(self._cluster.brokers)))
        sharing = sum(self._stops[partition] is None for partition in partitions) or 1
        for topic in request.topics:
            for entry in topic.partitions:
                entry.partition_max_bytes = max(least_bytes, request.max_bytes // sharing)
        return request

    def _absorb_one(self, cursor: _Cursor, answer: Any) -> list[_Portion]:
        if not answer.error_code:
            self._stable_before[cursor.partition] = self.end_offsets.get(cursor.partition, 0)
            self.end_offsets[cursor.partition] = answer.last_stable_offset
        portions = super()._absorb_one(cursor, answer)
        if portions:
            self._last_served[cursor.partition] = self._requests
        return portions

    def _pass_gap(self, cursor: _Cursor, answer: Any) -> list[_Portion]:
        """Without an end, only offsets that were stable before the request was sent count as removed by compaction."""
        if cursor.stop is not None:
            return super()._pass_gap(cursor, answer)
        since = cursor.offset
        cursor.offset = max(since, min(self._stable_before[cursor.partition], answer.last_stable_offset))
        return [_Portion(cursor, since, cursor.offset, [])] if cursor.offset > since else []

    def _restart_recreated_topics(self) -> None:
        for topic in self.topics:
            now = self._cluster.topic_ids.get(topic)
            if now is not None and self._topic_ids.setdefault(topic, now) != now:
                raise TopicCreatedAgain(topic)

    def _find_again(self, cursor: _Cursor) -> None:
        deadline = Deadline(self._options.timeout_s)
        self._cluster.refresh(deadline, self.topics)
        self._restart_recreated_topics()
        held = ranges(self._cluster, [cursor.partition], False, deadline)[cursor.partition]
        if cursor.offset < held.first:
            raise OffsetsGone(cursor.partition, cursor.offset, held.first)
        if cursor.offset > held.end:
            raise OffsetsGone(cursor.partition, cursor.offset, held.first, held.end)

    # -- unpacking -----------------------------------------------------------------------------------------------------

    def _take_chunks(self) -> list[tuple[str, RecordChunk]]:
        unpacked: dict[str, list[UnpackedBatch]] = {}
        reached: dict[TopicPartition, int] = {}
        left_bytes = max(_POLL_BYTES, self.fetch_bytes)
        for queued in [queued for queued in self._queue if queued.partition[0] not in self._paused]:
            partition = queued.partition
            while queued.batches and left_bytes > 0:
                batch = self._unpacked(queued)
                reached[partition] = min(batch.header.last_offset + 1, queued.until)
                left_bytes -= len(batch.payload)
                if batch.header.count:
                    unpacked.setdefault(partition[0], []).append(batch)
            if queued.batches:
                break
            reached[partition] = queued.until
        self._queue = deque(
            queued for queued in self._queue if queued.batches or reached.get(queued.partition, -1) < queued.until
        )
        chunks = [(topic, self._chunk(topic, batches)) for topic, batches in unpacked.items()]
        self.positions.update(reached)
        return [(topic, chunk) for topic, chunk in chunks if chunk.rows]

    def _unpacked(self, queued: _QueuedBatches) -> UnpackedBatch:
        batch = queued.batches.popleft()
        try:
            header = check_batch(batch)
            payload = compression.decompress(header.compression, batch[HEADER_BYTES:])
            if not 0 <= header.count * _SMALLEST_RECORD_BYTES <= len(payload):
                raise InvalidRecord(f"The record count {header.count} is impossible for {len(payload)} bytes of data")
        except WireError as error:
            raise _damaged(queued.partition, int.from_bytes(batch[:8], "big"), error) from error
        return UnpackedBatch(queued.partition[1], header, payload, self.positions[queued.partition], queued.until)

    def _chunk(self, topic: str, batches: list[UnpackedBatch]) -> RecordChunk:
        try:
            return chunk_of(batches, **self._parts)
        except WireError as error:
            if len(batches) > 1:
                for batch in batches:
                    self._chunk(topic, [batch])
            raise _damaged((topic, batches[0].partition), batches[0].header.base_offset, error) from error


def _damaged(partition: TopicPartition, offset: int, error: WireError) -> UnreadableBatch:
    return UnreadableBatch(
        f"partition {partition[1]} of {partition[0]}, offset {offset}: the batch cannot be read: {error}",
        f"run `logctl record verify {partition[0]}` to list the damaged batches",
    )
