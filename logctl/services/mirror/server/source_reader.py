"""Reads the committed records of source partitions as batches for the target.

Fetching, sessions and the check for truncation are in client/consuming/fetcher.py. The first Fetch after such a check
also compares the last batch read (`source_cursor.py`).

The responses of all leaders together are limited to a third of `memory_bytes`, because a response, its outgoing batches
and the next response exist at the same time. A broker exceeds its share for one batch.

A loss stops its partition. Other errors are retried without a time limit, and shown in `away`. The position moves only
over batches that were received: an empty response never counts as a gap. The exception is a repartition topic, whose
purged records are passed over (client/admin/repartitions.py).
"""

from __future__ import annotations

import time
from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.client.admin.repartitions import read_readers
from logctl.client.consuming.fetch_session import FetchOptions
from logctl.client.consuming.fetcher import Fetched, PartitionFetcher
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import TopicPartition
from logctl.client.producing.batches import OutgoingBatch
from logctl.client.producing.batches_rewriter import BatchRewriter
from logctl.client.routing import METADATA_MAX_AGE_S, Cluster, Metadata, leaderless, refusal
from logctl.common.errors import LogctlError
from logctl.services.mirror.model.definition import MirroredTopic
from logctl.services.mirror.model.progress import CopyPosition, PartitionStop
from logctl.services.mirror.server import source_stops
from logctl.services.mirror.server.source_cursor import SourceCursor
from logctl.services.mirror.server.source_holes import HoleFinder
from logctl.wire import errors
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.wire.messages.fetch import PartitionData

MEMORY_BYTES: Final = 24 << 20

_LEAST_FETCH_BYTES: Final = 16 << 10
_MOST_FETCH_BYTES: Final = 3584 << 10
"""A connection reuses its receive buffer for responses up to 4 MiB, which saves a sixth of the CPU time."""
_MAX_WAIT_MS: Final = 250
_LINGER_S: Final = 0.05
"""The least time between Fetch requests to a leader that has no backlog: a trickle of records costs few requests."""
_GROUPS_S: Final = 15.0
"""The time for reading the offsets of all groups, during which a transaction of the copier may be open."""
_HOLE_SEARCH_S: Final = 3.0
"""For how long the search for the end of damage may hold up the other partitions at a time."""
_MISSING_S: Final = 1.0
"""For how long a topic must be unknown to count as deleted. A broker may be behind with its metadata."""


class SourceBatches(NamedTuple):
    """The next batches of a partition. There may be none: the first response after `assign` or `seek` is always
    reported, and so is a change of `next_offset` or `stable_offset`.

    `next_offset` is behind the batches, and behind markers and aborted batches that follow them.
    `caught_up_ms` and `checksum` belong into the position at `next_offset`."""

    partition: TopicPartition
    batches: list[OutgoingBatch]
    next_offset: int
    source_epoch: int
    stable_offset: int
    caught_up_ms: int = -1
    checksum: int = -1


class SourceStopped(NamedTuple):
    """The partition cannot be read behind the batches that were returned. It is not read until `assign` or `seek`,
    which check the cause again: the result is this stop once more, or `SourceBatches`."""

    partition: TopicPartition
    stop: PartitionStop

    def at(self, position: CopyPosition) -> PartitionStop:
        """The stop, with the target's side of `resumed` taken from the position behind the returned batches."""
        if self.stop.resumed is None:
            return self.stop
        resumed = self.stop.resumed._replace(
            target_topic_id=position.target_topic_id,
            target_offset=position.target_offset,
            timestamp_ms=position.timestamp_ms,
        )
        return self.stop._replace(resumed=resumed)


class SourceReader(PartitionFetcher[SourceCursor]):
    """Partitions have the source's topic names. A Fetch may wait on the connections of `cluster` between polls."""

    _FETCH_REFUSED = "the source cluster refused a Fetch request"

    def __init__(
        self,
        cluster: Cluster,
        partitions: Mapping[TopicPartition, tuple[MirroredTopic, CopyPosition]],
        memory_bytes: int = MEMORY_BYTES,
    ) -> None:
        super().__init__(cluster, timeout_s=None)
        self._memory_bytes = memory_bytes
        self._topics: dict[str, MirroredTopic] = {}
        self._events: list[SourceBatches | SourceStopped] = []
        self._overtaken: dict[SourceCursor, int] = {}
        """Cursors in repartition topics that lie before the log's first offset, with that offset."""
        self._damaged: list[SourceCursor] = []
        self._holes = HoleFinder(cluster)
        self.assign(partitions)

    @property
    def away(self) -> LogctlError | None:
        """Why the source, or the leader of some partition, does not answer; None while all do."""
        return next((error for partition, error in self._failures.items() if partition not in self._paused), None)

    def is_failing(self, partition: TopicPartition) -> bool:
        """Whether the last attempt to read the partition failed. From any thread."""
        return partition in self._failures

    def assign(self, partitions: Mapping[TopicPartition, tuple[MirroredTopic, CopyPosition]]) -> None:
        """Read these partitions too, or again, from these positions."""
        for partition, (topic, position) in partitions.items():
            self._topics[partition[0]] = topic
            self._add(SourceCursor(partition, topic, position))
            self._paused.discard(partition)
            self._held.add(partition)
            self._schedule_refresh(0.0)

    def seek(self, partition: TopicPartition, position: CopyPosition) -> None:
        """Read an assigned partition from `position`. Fetched batches are dropped."""
        self.assign({partition: (self._topics[partition[0]], position)})

    def update_topics(self, topics: Iterable[MirroredTopic]) -> None:
        """Adopt changed settings, and keep the positions."""
        changed = {topic.source: topic for topic in topics}
        self._topics |= changed
        for (name, _), cursor in self._cursors.items():
            cursor.topic = changed.get(name, cursor.topic)

    def pause(self, partitions: Iterable[TopicPartition]) -> None:
        """Send no further Fetch for these partitions until `resume`. Batches already requested are still returned."""
        self._paused.update(partitions)

    def resume(self, partitions: Iterable[TopicPartition]) -> None:
        self._paused.difference_update(partitions)

    def poll(self, max_wait_s: float) -> list[SourceBatches | SourceStopped]:
        """Returns as soon as there is news. The caller bounds its memory by not polling. A source that does not answer
        a request for metadata delays the return by some seconds."""
        wait = Deadline(max_wait_s)
        while True:
            self._send()
            self._receive(0.0 if self._events else wait.left_s)
            if self._overtaken:
                self._pass_purged()
            while self._damaged:
                self._stop_damaged(self._damaged.pop())
            if self._events or wait.expired:
                self._dispatch()
                events, self._events = self._events, []
                return events

    # -- reading -------------------------------------------------------------------------------------------------------

    @property
    def _fetch_bytes(self) -> int:
        return max(_LEAST_FETCH_BYTES, min(_MOST_FETCH_BYTES, self._memory_bytes // 3 // len(self._leaders)))

    def _fetch_options(self, cursors: Mapping[TopicPartition, SourceCursor], *, is_complete: bool) -> FetchOptions:
        wait_ms = _MAX_WAIT_MS if is_complete else int(_LINGER_S * 1000)
        return FetchOptions(self._fetch_bytes, self._fetch_bytes // 2, wait_ms, committed=True, uses_session=True)

    def _on_fetched(self, fetched: Fetched[SourceCursor]) -> float:
        if fetched.response.responses and fetched.response.responses[0].topic:
            self._schedule_refresh(METADATA_MAX_AGE_S)  # only the metadata shows that such a topic was created again
        rewriter, time_ms = BatchRewriter(), now_ms()
        read = [
            (cursor, cursor.read(answer, rewriter, time_ms))
            for cursor, answer in fetched.answers
            if not cursor.is_in_doubt or self._passes_comparison(cursor, answer)
            if answer.records or answer.last_stable_offset != cursor.stable_offset
        ]
        rewriter.finish()
        stops = [cursor.settle(rewrite) for cursor, rewrite in read]
        for partition, cursor in fetched.cursors.items():
            if cursor.topic.delete_retention_ms is not None and partition not in self._held:
                cursor.note_end(fetched.sent_ms)
        for (cursor, rewrite), stop in zip(read, stops, strict=True):
            if stop is None or cursor.offset > rewrite.since:
                state = cursor.offset, cursor.epoch, cursor.stable_offset, cursor.caught_up_ms, cursor.checksum
                self._events.append(SourceBatches(cursor.partition, rewrite.batches, *state))
            if stop is not None:
                self._stop(cursor, stop)
        has_moved = any(cursor.offset > rewrite.since for cursor, rewrite in read)
        is_large = fetched.received_bytes >= self._fetch_bytes // 8
        is_behind = any(cursor.offset < cursor.stable_offset for cursor in fetched.cursors.values())
        return 0.0 if has_moved and (is_large or is_behind) else _LINGER_S

    def _passes_comparison(self, cursor: SourceCursor, answer: PartitionData) -> bool:
        try:
            stop = cursor.compare(answer)
        except WireError:  # the next Fetch begins at the read position, and finds damage that matters
            return False
        if stop is not None and self._confirm_topic(cursor):
            self._stop(cursor, stop)
        return stop is None

    # -- losses and errors ---------------------------------------------------------------------------------------------

    def _stop(self, cursor: SourceCursor, stop: PartitionStop) -> None:
        self.drop([cursor.partition])
        self._events.append(SourceStopped(cursor.partition, stop))

    def _on_metadata(self, metadata: Metadata) -> None:
        """Stop the partitions that must not be read, or no longer exist."""
        codes = {topic.name: topic.error_code for topic in metadata.topics}
        sound = [topic for topic in metadata.topics if not topic.error_code]
        listed = {(topic.name, entry.partition_index) for topic in sound for entry in topic.partitions}
        now_s, unlisted = time.monotonic(), []
        for partition, cursor in list(self._cursors.items()):
            code = codes.get(partition[0], errors.UNKNOWN_TOPIC_OR_PARTITION)
            if partition in listed or code not in (errors.NONE, errors.UNKNOWN_TOPIC_OR_PARTITION):
                cursor.missing_since_s = None
            elif cursor.missing_since_s is None:
                cursor.missing_since_s = now_s
            if code == errors.TOPIC_AUTHORIZATION_FAILED:
                self._stop(cursor, source_stops.not_authorized(partition))
            elif now_s - (cursor.missing_since_s or now_s) >= _MISSING_S:
                self._stop(cursor, source_stops.deleted(partition, cursor.topic.target))
            elif partition not in listed:
                unlisted.append(cursor)
        if unlisted:
            self._on_leaderless(unlisted)

    def _on_leaderless(self, cursors: list[SourceCursor]) -> None:
        self._delay(cursors, leaderless(cursor.partition for cursor in cursors[:5]))

    def _on_refused(self, cursor: SourceCursor, code: int) -> None:
        if code == errors.TOPIC_AUTHORIZATION_FAILED:
            self._stop(cursor, source_stops.not_authorized(cursor.partition))
        elif code == errors.CORRUPT_MESSAGE:
            self._damaged.append(cursor)
        else:
            self._delay([cursor], refusal(f"partition {cursor.partition[1]} of {cursor.partition[0]}", code))

    def _stop_damaged(self, cursor: SourceCursor) -> None:
        """While in doubt, the refused offset is the one before the read position, which was copied already."""
        if not self._is_current(cursor):
            return
        try:
            hole = self._holes.find(cursor.partition, cursor.fetch_offset, Deadline(_HOLE_SEARCH_S))
        except LogctlError as error:
            self._delay([cursor], error)
            return
        if hole.next_offset <= cursor.offset:
            cursor.is_in_doubt = False
        else:
            self._stop(cursor, source_stops.unreadable(cursor.partition, cursor.position, hole))

    def _on_expired(self, cursor: SourceCursor, first_offset: int) -> None:
        if cursor.offset == first_offset:  # only the batch to compare is gone
            cursor.is_in_doubt = False
        elif cursor.is_new:
            cursor.offset = first_offset
        elif cursor.topic.may_be_repartition:
            self._overtaken[cursor] = first_offset
        else:
            self._stop(cursor, source_stops.records_expired(cursor.partition, cursor.position, first_offset))

    def _pass_purged(self) -> None:
        """Move the overtaken cursors behind the purged records, and stop those whose records a group has not read."""
        overtaken, self._overtaken = self._overtaken, {}
        firsts = {cursor.partition: first_offset for cursor, first_offset in overtaken.items()}
        try:
            readers = read_readers(self._cluster, firsts, Deadline(_GROUPS_S))
        except LogctlError as error:
            self._delay(overtaken, error)
            return
        for cursor, first_offset in overtaken.items():
            if not self._is_current(cursor) or not self._confirm_topic(cursor):
                continue
            if readers[cursor.partition].have_purged(first_offset):
                cursor.pass_to(first_offset)
            else:
                groups = readers[cursor.partition].behind(first_offset)
                self._stop(
                    cursor, source_stops.records_expired(cursor.partition, cursor.position, first_offset, groups)
                )

    def _on_truncated(self, cursor: SourceCursor, end_offset: int, *, is_exact: bool) -> None:
        self._stop(cursor, source_stops.truncated(cursor.partition, cursor.position, end_offset, is_exact=is_exact))

    def _on_recreated(self, cursor: SourceCursor, topic_id: bytes) -> None:
        self._stop(cursor, source_stops.recreated(cursor.partition, cursor.position, topic_id, cursor.topic.target))
