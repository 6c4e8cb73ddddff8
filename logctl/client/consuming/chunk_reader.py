"""Reads committed records as columns, many at a time: the input of SQL.

Fetched batches wait, still compressed, in a queue; a poll unpacks a bounded number of bytes from it, and the next Fetch
is sent only when the queue was empty. Where a consumer gives a notice and goes on (offsets deleted, a log truncated, a
topic created again), this reader raises.

A Fetch waits at the broker no longer than the poll that sent it, so other requests on the same connection are not held
up between polls.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Collection, Mapping
from typing import Final, NamedTuple

from logctl.client.consuming.consumer import partition_counts
from logctl.client.consuming.fetch_session import FetchCursor, FetchOptions
from logctl.client.consuming.fetcher import Fetched
from logctl.client.consuming.read_errors import OffsetsGone, UnreadableBatch
from logctl.client.consuming.span_reader import MAX_WAIT_S, Portion, SpanReader, fetch_options
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.wire import compression
from logctl.wire.errors import WireError
from logctl.wire.record_chunk import RecordChunk, UnpackedBatch, chunk_of
from logctl.wire.records import HEADER_BYTES, InvalidRecord, check_batch

FETCH_BYTES: Final = 8 << 20
_LEAST_BYTES: Final = 1100 << 10
"""Asked of one leader or partition, however many share `fetch_bytes`: a batch of the usual largest size fits."""
_POLL_BYTES: Final = 8 << 20
"""Unpacked. A poll exceeds this, or a larger `fetch_bytes`, by one batch at most."""
_SMALLEST_RECORD_BYTES: Final = 7


class _QueuedBatches(NamedTuple):
    """Fetched batches of a partition. `until`: the position behind them."""

    partition: TopicPartition
    batches: deque[memoryview]
    until: int


class ChunkReader(SpanReader):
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
        super().__init__(cluster, fetch_options(committed=True), timeout_s)
        self.positions: dict[TopicPartition, int] = {}
        """The offset behind the records that were returned, and behind markers and aborted batches."""
        self.fetch_bytes = fetch_bytes
        self.partition_bytes: int | None = None
        """If set, a poll fetches and unpacks this much of a partition, and at most one batch more."""
        self._parts = {"with_keys": with_keys, "with_values": with_values, "with_headers": with_headers}
        self._parts["pads_json"] = pads_json
        self._queue: deque[_QueuedBatches] = deque()
        self._paused_topics: set[str] = set()
        self._skipped: set[TopicPartition] = set()
        self._unknown_ends: set[TopicPartition] = set()
        """Not fetched since they were added or skipped."""
        self._unknown_topics: dict[str, None] = {}
        self._wait_s = 0.0
        self._stops: dict[TopicPartition, int | None] = {}
        self.add(spans)

    def add(self, spans: Mapping[TopicPartition, tuple[int, int | None]], epoch: int = -1) -> None:
        """Read these partitions too. Partitions that are being read already are left as they are."""
        new = {partition: span for partition, span in spans.items() if partition not in self.positions}
        super().add(new, epoch)
        self._unknown_ends.update(new)
        for partition, (start, end) in new.items():
            self.positions[partition], self._stops[partition] = start, end
            if partition[0] in self._paused_topics:
                self._paused.add(partition)
            if partition not in self._cluster.leaders:
                self._unknown_topics[partition[0]] = None

    @property
    def is_finished(self) -> bool:
        return all(end is not None and self.positions[partition] >= end for partition, end in self._stops.items())

    @property
    def backlog(self) -> set[TopicPartition]:
        """The partitions that may have further committed records by now, without those of paused topics."""
        return {key for key in self.positions if key[0] not in self._paused_topics and self._has_more(key)}

    @property
    def failing(self) -> Collection[TopicPartition]:
        """The partitions that have no leader, or whose last fetch has failed."""
        return self._failures.keys()

    def _has_more(self, partition: TopicPartition) -> bool:
        if (stop := self._stops[partition]) is not None:
            return self.positions[partition] < stop
        return partition in self._unknown_ends or self.positions[partition] < self.end_offsets.get(partition, 0)

    def pause(self, topic: str) -> None:
        """Return no records of the topic until `resume`."""
        self._paused_topics.add(topic)
        self._update_paused()

    def resume(self, topic: str) -> None:
        self._paused_topics.discard(topic)
        self._update_paused()

    def skip(self, partitions: set[TopicPartition]) -> None:
        """Return no records of these partitions until the next call. Their queued batches are copied, so that they do
        not keep whole responses in memory."""
        for queued in self._queue:
            if queued.partition in partitions and queued.partition not in self._skipped:
                for _ in range(len(queued.batches)):
                    queued.batches.append(memoryview(bytes(queued.batches.popleft())))
        self._skipped = partitions
        self._unknown_ends |= partitions
        self._update_paused()

    def _update_paused(self) -> None:
        self._paused = self._skipped | {partition for partition in self._cursors if partition[0] in self._paused_topics}

    def close(self) -> None:
        super().close()
        self._queue.clear()

    def poll(self, max_wait_s: float) -> list[tuple[str, RecordChunk]]:
        """At most one chunk for each topic. Returns as soon as a position has moved or a partition's end has become
        known, perhaps without records.

        Raises OffsetsGone, and as `SpanReader.events`."""
        if self._unknown_topics:
            partition_counts(self._cluster, list(self._unknown_topics), Deadline(self._request_timeout_s))
            self._unknown_topics.clear()
        wait, unknown_count = Deadline(max_wait_s), len(self._unknown_ends)
        while not self._has_queued() and not self.is_finished:
            self._wait_s = min(wait.left_s, MAX_WAIT_S)
            self._turn()
            if wait.expired or len(self._unknown_ends) < unknown_count:
                break
        return self._take_chunks()

    # -- fetching ------------------------------------------------------------------------------------------------------

    def _has_queued(self) -> bool:
        return any(queued.partition not in self._paused for queued in self._queue)

    def _turn(self) -> None:
        self._send()
        self._receive(max(self._wait_s, 0.001))
        for portion in (event for event in self._take_events() if isinstance(event, Portion)):
            self._queue.append(_QueuedBatches(portion.partition, deque(portion.batches), portion.until))
        if self._has_queued() and self._may_read_ahead() and self._is_behind():
            self._wait_s = 0.0
            self._dispatch()

    def _on_fetched(self, fetched: Fetched[FetchCursor]) -> float:
        self._unknown_ends -= fetched.cursors.keys() - self._skipped
        return super()._on_fetched(fetched)

    def _is_behind(self) -> bool:
        ends = self.end_offsets
        return any(cursor.offset < ends.get(key, 0) for key, cursor in self._cursors.items() if key not in self._paused)

    def _fetch_options(self, cursors: Mapping[TopicPartition, FetchCursor], *, is_complete: bool) -> FetchOptions:
        least_bytes = min(_LEAST_BYTES, self.fetch_bytes)
        max_bytes = max(least_bytes, self.fetch_bytes // max(1, len(self._cluster.brokers)))
        following = sum(cursor.stop is None for cursor in cursors.values())
        return FetchOptions(
            max_bytes=max_bytes,
            partition_bytes=min(max(least_bytes, max_bytes // max(1, following)), self.partition_bytes or max_bytes),
            max_wait_ms=int(self._wait_s * 1000) if self._unknown_ends.isdisjoint(cursors) else 0,
            committed=True,
            uses_session=following > 0 and len(self._cursors) > 1,
        )

    def _gap_limit(self, cursor: FetchCursor, end_before: int) -> int:
        """Without an end, only offsets that were stable before the request was sent count as removed by compaction."""
        return end_before if cursor.stop is None else cursor.stop

    def _on_expired(self, cursor: FetchCursor, first_offset: int) -> None:
        if self._confirm_topic(cursor):
            raise OffsetsGone(cursor.partition, cursor.offset, first_offset)

    # -- unpacking -----------------------------------------------------------------------------------------------------

    def _take_chunks(self) -> list[tuple[str, RecordChunk]]:
        unpacked: dict[str, list[UnpackedBatch]] = {}
        reached: dict[TopicPartition, int] = {}
        left_bytes = max(_POLL_BYTES, self.fetch_bytes)
        share_bytes = self.partition_bytes or left_bytes
        taken_bytes: Counter[TopicPartition] = Counter()
        unfinished: set[TopicPartition] = set()
        for queued in [queued for queued in self._queue if queued.partition not in self._paused]:
            partition = queued.partition
            while queued.batches and left_bytes > 0 and taken_bytes[partition] < share_bytes:
                batch = self._unpacked(queued)
                reached[partition] = min(batch.header.last_offset + 1, queued.until)
                left_bytes -= len(batch.payload)
                taken_bytes[partition] += len(batch.payload)
                if batch.header.count:
                    unpacked.setdefault(partition[0], []).append(batch)
            if queued.batches:
                unfinished.add(partition)
            elif partition not in unfinished:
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
        f"run {Command(t'record verify {partition[0]}')} to list the damaged batches",
    )
