"""Reads the committed records of source partitions as batches for the target.

Theory of operation
-------------------
Each leader has at most one request in flight, also between polls: a Fetch in a session (`source_session.py`), or an
OffsetForLeaderEpoch. The responses of all leaders together are limited to a third of `memory_bytes`, because a
response, its outgoing batches and the next response exist at the same time. A broker exceeds its share for one batch.

Before a partition is fetched from a leader, that leader must confirm that the epoch of the last batch read reaches the
read position (KIP-320). Every Fetch names the leader's epoch, so each new leader is checked. This finds a truncation
also after the log has grown again. The check is repeated on each new connection, and the first Fetch after it compares
the last batch read (`source_cursor.py`).

An error delays only its partition, and the metadata is read again. Errors are retried without a time limit, and shown
in `away`. The position moves only over batches that were received: an empty response never counts as a gap.
"""

from __future__ import annotations

import time
from collections.abc import Iterable, Mapping
from typing import Any, Final, NamedTuple

from logctl.client.deadline import Deadline, now_ms
from logctl.client.link import Call, Link, NotOffered
from logctl.client.positions import TopicPartition, offsets_request
from logctl.client.routing import METADATA_MAX_AGE_S, Cluster, Leader, leaderless, refusal
from logctl.common.errors import LogctlError
from logctl.services.mirror.model.definition import MirroredTopic
from logctl.services.mirror.model.progress import CopyPosition, PartitionStop
from logctl.services.mirror.server import source_stops
from logctl.services.mirror.server.batches import OutgoingBatch
from logctl.services.mirror.server.batches_rewriter import BatchRewriter
from logctl.services.mirror.server.source_cursor import SourceCursor
from logctl.services.mirror.server.source_session import SourceSession
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.fetch import FetchRequest
from logctl.wire.messages.offset_for_leader_epoch import (
    OffsetForLeaderEpochRequest,
    OffsetForLeaderPartition,
    OffsetForLeaderTopic,
)
from logctl.wire.primitives import ZERO_UUID
from logctl.wire.special_timestamps import EARLIEST, LATEST

MEMORY_BYTES: Final = 24 << 20

_LEAST_FETCH_BYTES: Final = 16 << 10
_MOST_FETCH_BYTES: Final = 3584 << 10
"""A connection reuses its receive buffer for responses up to 4 MiB, which saves a sixth of the CPU time."""
_MAX_WAIT_MS: Final = 250
_LINGER_S: Final = 0.05
"""The least time between Fetch requests to a leader that has no backlog: a trickle of records costs few requests."""
_SILENCE_S: Final = 15.0
_LOOKUP_S: Final = 5.0
_FIRST_RETRY_S: Final = 0.05
_LAST_RETRY_S: Final = 1.0
_MISSING_S: Final = 1.0
"""For how long a topic must be unknown to count as deleted. A broker may be behind with its metadata."""
_LAST_FETCH_BY_NAME: Final = 12
_SESSION_ERRORS: Final = (errors.FETCH_SESSION_ID_NOT_FOUND, errors.INVALID_FETCH_SESSION_EPOCH)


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


class _SourceFlight(NamedTuple):
    call: Call
    cursors: dict[TopicPartition, SourceCursor]
    sent_s: float
    sent_ms: int


class _SourceLeader:
    """A broker, and the partitions that it leads."""

    def __init__(self) -> None:
        self.cursors: list[SourceCursor] = []
        self.session = SourceSession()
        self.link: Link | None = None
        self.flight: _SourceFlight | None = None
        self.next_request_s = 0.0


class SourceReader:
    """Partitions have the source's topic names. A Fetch may wait on the connections of `cluster` between polls."""

    def __init__(
        self,
        cluster: Cluster,
        partitions: Mapping[TopicPartition, tuple[MirroredTopic, CopyPosition]],
        memory_bytes: int = MEMORY_BYTES,
    ) -> None:
        self._cluster = cluster
        self._memory_bytes = memory_bytes
        self._topics: dict[TopicPartition, MirroredTopic] = {}
        self._cursors: dict[TopicPartition, SourceCursor] = {}
        self._unrouted: set[TopicPartition] = set()
        self._paused: set[TopicPartition] = set()
        self._leaders: dict[int, _SourceLeader] = {}
        self._routes: dict[TopicPartition, Leader] = {}
        self._failures: dict[TopicPartition, LogctlError] = {}
        self._events: list[SourceBatches | SourceStopped] = []
        self._refresh_at_s: float | None = None
        self._retry_s = _FIRST_RETRY_S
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
            self._topics[partition] = topic
            self._cursors[partition] = SourceCursor(partition, topic, position)
            self._paused.discard(partition)
            self._unrouted.add(partition)
            self._refresh_at_s = 0.0

    def remove(self, partitions: Iterable[TopicPartition]) -> None:
        for partition in list(partitions):
            self._topics.pop(partition, None)
            self._drop(partition)

    def seek(self, partition: TopicPartition, position: CopyPosition) -> None:
        """Read an assigned partition from `position`. Fetched batches are dropped."""
        self.assign({partition: (self._topics[partition], position)})

    def update_topics(self, topics: Iterable[MirroredTopic]) -> None:
        """Adopt changed settings, and keep the positions."""
        by_name = {topic.source: topic for topic in topics}
        for partition in self._topics:
            if (topic := by_name.get(partition[0])) is not None:
                self._topics[partition] = topic
                if partition in self._cursors:
                    self._cursors[partition].topic = topic

    def pause(self, partitions: Iterable[TopicPartition]) -> None:
        """Send no further Fetch for these partitions until `resume`. Batches already requested are still returned."""
        self._paused.update(partitions)

    def resume(self, partitions: Iterable[TopicPartition]) -> None:
        self._paused.difference_update(partitions)

    def close(self) -> None:
        """Responses that are still on their way are received and dropped with the cluster's next request."""
        self.remove(self._topics)
        self._leaders.clear()

    def poll(self, max_wait_s: float) -> list[SourceBatches | SourceStopped]:
        """Returns as soon as there is news. The caller bounds its memory by not polling. A source that does not answer
        a request for metadata delays the return by some seconds."""
        wait = Deadline(max_wait_s)
        while True:
            if self._refresh_at_s is not None and time.monotonic() >= self._refresh_at_s:
                self._refresh()
            self._dispatch()
            self._receive(0.0 if self._events else wait.left_s)
            if self._events or wait.expired:
                self._dispatch()
                events, self._events = self._events, []
                return events

    # -- metadata ------------------------------------------------------------------------------------------------------

    def _refresh(self) -> None:
        """Find the leaders, and stop the partitions whose topic is not the one that was read."""
        self._refresh_at_s = None
        if not self._cursors:
            return
        try:
            metadata = self._cluster.refresh(Deadline(_LOOKUP_S), sorted({topic for topic, _ in self._cursors}))
        except LogctlError as error:
            self._delay([self._cursors[partition] for partition in self._unrouted], error)
            self._schedule_refresh(self._retry_s)
            return
        topics = {topic.name: topic for topic in metadata.topics}
        leaders = {(topic.name, one.partition_index): one for topic in metadata.topics for one in topic.partitions}
        for leader in self._leaders.values():
            leader.cursors = []
        without_leader = []
        for partition, cursor in list(self._cursors.items()):
            found = leaders.get(partition)
            self._unrouted.add(partition)
            if stop := self._check_topic(cursor, topics.get(partition[0]), has_partition=found is not None):
                self._stop(cursor, stop)
            elif found is None or found.leader_id not in metadata.brokers:
                without_leader.append(cursor)
            else:
                if found.leader_id not in self._leaders:
                    self._leaders[found.leader_id] = _SourceLeader()
                self._leaders[found.leader_id].cursors.append(cursor)
                self._routes[partition] = Leader(found.leader_id, found.leader_epoch)
                self._unrouted.discard(partition)
        if without_leader:
            self._delay(without_leader, leaderless(cursor.partition for cursor in without_leader[:5]))
        self._leaders = {node: leader for node, leader in self._leaders.items() if leader.cursors}
        self._retry_s = min(_LAST_RETRY_S, self._retry_s * 2) if self._failures else _FIRST_RETRY_S

    def _check_topic(self, cursor: SourceCursor, topic: Any, *, has_partition: bool) -> PartitionStop | None:
        code = errors.UNKNOWN_TOPIC_OR_PARTITION if topic is None else topic.error_code
        if code == errors.TOPIC_AUTHORIZATION_FAILED:
            return source_stops.not_authorized(cursor.partition)
        if code == errors.UNKNOWN_TOPIC_OR_PARTITION or (not code and not has_partition):
            if cursor.missing_since_s is None:
                cursor.missing_since_s = time.monotonic()
            is_deleted = time.monotonic() - cursor.missing_since_s >= _MISSING_S
            return source_stops.deleted(cursor.partition) if is_deleted else None
        cursor.missing_since_s = None
        if not code and topic.topic_id != cursor.topic_id:
            if ZERO_UUID not in (topic.topic_id, cursor.topic_id):
                return source_stops.recreated(cursor.partition, cursor.position, topic.topic_id)
            cursor.topic_id = topic.topic_id
        return None

    def _schedule_refresh(self, delay_s: float) -> None:
        at_s = time.monotonic() + delay_s
        self._refresh_at_s = at_s if self._refresh_at_s is None else min(self._refresh_at_s, at_s)

    def _delay(self, cursors: Iterable[SourceCursor], error: LogctlError) -> None:
        """Try these partitions again after the next refresh of the metadata."""
        self._schedule_refresh(self._retry_s)
        for cursor in cursors:
            if self._is_current(cursor):
                cursor.checked_epoch = None
                self._unrouted.add(cursor.partition)
                self._failures[cursor.partition] = error

    def _is_current(self, cursor: SourceCursor) -> bool:
        return self._cursors.get(cursor.partition) is cursor

    def _stop(self, cursor: SourceCursor, stop: PartitionStop) -> None:
        self._drop(cursor.partition)
        self._events.append(SourceStopped(cursor.partition, stop))

    def _drop(self, partition: TopicPartition) -> None:
        self._cursors.pop(partition, None)
        self._failures.pop(partition, None)
        self._routes.pop(partition, None)
        self._unrouted.discard(partition)
        self._paused.discard(partition)

    # -- requests ------------------------------------------------------------------------------------------------------

    @property
    def _fetch_bytes(self) -> int:
        return max(_LEAST_FETCH_BYTES, min(_MOST_FETCH_BYTES, self._memory_bytes // 3 // len(self._leaders)))

    def _dispatch(self) -> None:
        now_s = time.monotonic()
        for node, leader in self._leaders.items():
            if leader.flight is not None or now_s < leader.next_request_s:
                continue
            if node not in self._cluster.brokers:
                self._delay(leader.cursors, leaderless(cursor.partition for cursor in leader.cursors[:5]))
                continue
            cursors = self._ready(leader)
            if not cursors:
                continue
            address, client = self._cluster.address(node), self._cluster.client
            if (link := client.connection(address)) is not leader.link:  # the broker may have restarted unnoticed
                leader.link = link
                for cursor in leader.cursors:
                    cursor.checked_epoch = None
            if unchecked := self._unchecked(cursors):
                call, cursors = client.submit(address, self._epochs_request(unchecked)), unchecked
            else:
                wait_ms = _MAX_WAIT_MS if len(cursors) == len(leader.cursors) else int(_LINGER_S * 1000)
                has_ids = all(cursor.topic_id != ZERO_UUID for cursor in cursors.values())
                request = leader.session.request(cursors, self._fetch_bytes, wait_ms)
                call = client.submit(address, request, None if has_ids else _LAST_FETCH_BY_NAME)
            leader.flight = _SourceFlight(call, cursors, now_s, now_ms())

    def _ready(self, leader: _SourceLeader) -> dict[TopicPartition, SourceCursor]:
        leader.cursors = [cursor for cursor in leader.cursors if self._cursors.get(cursor.partition) is cursor]
        waiting = self._paused | self._unrouted
        return {cursor.partition: cursor for cursor in leader.cursors if cursor.partition not in waiting}

    def _unchecked(self, cursors: Mapping[TopicPartition, SourceCursor]) -> dict[TopicPartition, SourceCursor]:
        """The partitions whose leader has to confirm the read position. Without epochs there is nothing to confirm."""
        unchecked = {}
        for partition, cursor in cursors.items():
            if cursor.checked_epoch != (leader_epoch := self._routes[partition].epoch):
                cursor.doubt()
                if cursor.epoch < 0:
                    cursor.checked_epoch = leader_epoch
                else:
                    unchecked[partition] = cursor
        return unchecked

    def _epochs_request(self, cursors: Mapping[TopicPartition, SourceCursor]) -> OffsetForLeaderEpochRequest:
        topics: dict[str, list[OffsetForLeaderPartition]] = {}
        for (topic, number), cursor in cursors.items():
            entry = OffsetForLeaderPartition(number, self._routes[topic, number].epoch, cursor.epoch)
            topics.setdefault(topic, []).append(entry)
        return OffsetForLeaderEpochRequest(-1, [OffsetForLeaderTopic(*entry) for entry in topics.items()])

    # -- responses -----------------------------------------------------------------------------------------------------

    def _receive(self, wait_s: float) -> None:
        now_s = time.monotonic()
        due_s = [one.next_request_s for one in self._leaders.values() if one.next_request_s > now_s and not one.flight]
        due_s += [] if self._refresh_at_s is None else [self._refresh_at_s]
        wait_s = max(0.0, min([wait_s, _LAST_RETRY_S, *(at_s - now_s for at_s in due_s)]))
        calls = [leader.flight.call for leader in self._leaders.values() if leader.flight]
        if calls:
            self._cluster.client.turn(calls, wait_s)
        else:
            time.sleep(wait_s)
        for node, leader in self._leaders.items():
            flight = leader.flight
            if flight is None or not (flight.call.done or _is_silent(flight)):
                continue
            leader.flight = None
            routes = self._routes
            cursors = {
                partition: cursor
                for partition, cursor in flight.cursors.items()
                if self._cursors.get(partition) is cursor and routes[partition].node_id == node
            }
            self._absorb(node, flight._replace(cursors=cursors))

    def _absorb(self, node: int, flight: _SourceFlight) -> None:
        """`flight` has only the partitions that are still read from this leader and position."""
        is_fetch = isinstance(flight.call.request, FetchRequest)
        try:
            response = self._cluster.client.finish(flight.call, Deadline(_SILENCE_S))
        except LogctlError as error:
            if isinstance(error, NotOffered) and not is_fetch:
                for partition, cursor in flight.cursors.items():
                    cursor.checked_epoch = self._routes[partition].epoch
            else:
                self._leaders[node].session.reset()
                self._delay(flight.cursors.values(), error)
            return
        if is_fetch:
            self._absorb_fetch(node, flight, response)
        else:
            self._absorb_epochs(node, flight, response)

    def _absorb_epochs(self, node: int, flight: _SourceFlight, response: Any) -> None:
        request: Any = flight.call.request
        asked = {(topic.topic, one.partition): one for topic in request.topics for one in topic.partitions}
        answers = {(topic.topic, one.partition): one for topic in response.topics for one in topic.partitions}
        restored = []
        for partition, cursor in flight.cursors.items():
            answer, leader_epoch = answers.get(partition), asked[partition].current_leader_epoch
            if answer is None or answer.error_code:
                self._refused(cursor, errors.UNKNOWN_SERVER_ERROR if answer is None else answer.error_code)
            elif answer.end_offset < 0 and 0 <= leader_epoch < cursor.epoch:
                restored.append(cursor)
            elif answer.end_offset >= 0 and (answer.end_offset < cursor.offset or answer.leader_epoch < cursor.epoch):
                self._stop_truncated(cursor, answer.end_offset, is_exact=answer.leader_epoch == cursor.epoch)
            else:
                cursor.checked_epoch = leader_epoch
        for cursor, end_offset in self._list_offsets(node, restored, LATEST):
            self._stop_truncated(cursor, end_offset, is_exact=False)

    def _stop_truncated(self, cursor: SourceCursor, end_offset: int, *, is_exact: bool) -> None:
        stop = source_stops.truncated(cursor.partition, cursor.position, end_offset, is_exact=is_exact)
        self._stop_unless_recreated(cursor, stop)

    def _stop_unless_recreated(self, cursor: SourceCursor, stop: PartitionStop) -> None:
        """The response may have named the topic without its id, so the log may be that of a new topic."""
        try:
            [topic] = self._cluster.refresh(Deadline(_LOOKUP_S), [cursor.partition[0]]).topics
        except LogctlError as error:
            self._delay([cursor], error)
            return
        if topic.error_code:
            self._refused(cursor, topic.error_code)
            return
        self._stop(cursor, self._check_topic(cursor, topic, has_partition=True) or stop)

    def _absorb_fetch(self, node: int, flight: _SourceFlight, response: Any) -> None:
        leader = self._leaders[node]
        answers = leader.session.answers(response)
        if response.error_code:
            if response.error_code in _SESSION_ERRORS:
                leader.next_request_s = flight.sent_s + _LINGER_S
            else:
                self._delay(
                    flight.cursors.values(), refusal("the source cluster refused a Fetch request", response.error_code)
                )
            return
        if response.responses and response.responses[0].topic:
            self._schedule_refresh(METADATA_MAX_AGE_S)  # only the metadata shows that such a topic was created again
        is_withheld = response.throttle_time_ms > 0 and not response.responses
        has_moved = not is_withheld and self._read(node, flight, answers)
        received_bytes = sum(len(answer.records or b"") for _, answer in answers)
        is_large = received_bytes >= self._fetch_bytes // 8
        is_behind = any(cursor.offset < cursor.stable_offset for cursor in flight.cursors.values())
        leader.next_request_s = 0.0 if has_moved and (is_large or is_behind) else flight.sent_s + _LINGER_S

    def _read(self, node: int, flight: _SourceFlight, answers: list[tuple[TopicPartition, Any]]) -> bool:
        """Make the events of a Fetch response. Returns whether a position has moved."""
        rewriter, time_ms = BatchRewriter(), now_ms()
        read, out_of_range = [], []
        for partition, answer in answers:
            cursor = flight.cursors.get(partition)
            if cursor is None:
                continue
            if answer.error_code == errors.OFFSET_OUT_OF_RANGE:
                out_of_range.append(cursor)
            elif answer.error_code:
                self._refused(cursor, answer.error_code)
            elif cursor.is_in_doubt and not self._passes_comparison(cursor, answer):
                continue
            elif answer.records or answer.last_stable_offset != cursor.stable_offset:
                read.append((cursor, cursor.read(answer, rewriter, time_ms)))
        rewriter.finish()
        stops = [cursor.settle(rewrite) for cursor, rewrite in read]
        self._find_range(node, out_of_range)
        self._note_success(flight)
        for (cursor, rewrite), stop in zip(read, stops, strict=True):
            if stop is None or cursor.offset > rewrite.since:
                state = cursor.offset, cursor.epoch, cursor.stable_offset, cursor.caught_up_ms, cursor.checksum
                self._events.append(SourceBatches(cursor.partition, rewrite.batches, *state))
            if stop is not None:
                self._stop(cursor, stop)
        return any(cursor.offset > rewrite.since for cursor, rewrite in read)

    def _passes_comparison(self, cursor: SourceCursor, answer: Any) -> bool:
        try:
            stop = cursor.compare(answer)
        except WireError:  # the next Fetch begins at the read position, and finds damage that matters
            return False
        if stop is not None:
            self._stop_unless_recreated(cursor, stop)
        return stop is None

    def _note_success(self, flight: _SourceFlight) -> None:
        """A partition that the response leaves out has not changed."""
        for partition, cursor in flight.cursors.items():
            if cursor.topic.delete_retention_ms is not None and partition not in self._unrouted:
                cursor.note_end(flight.sent_ms)
        for partition in self._failures.keys() & flight.cursors.keys() - self._unrouted:
            del self._failures[partition]

    def _refused(self, cursor: SourceCursor, code: int) -> None:
        if code == errors.TOPIC_AUTHORIZATION_FAILED:
            self._stop(cursor, source_stops.not_authorized(cursor.partition))
        elif code == errors.CORRUPT_MESSAGE:
            self._stop(cursor, source_stops.unreadable(cursor.partition, cursor.position))
        else:
            self._delay([cursor], refusal(f"partition {cursor.partition[1]} of {cursor.partition[0]}", code))

    def _find_range(self, node: int, cursors: list[SourceCursor]) -> None:
        """The read position is outside the log. Beyond the end, the check of the epoch gives the exact offset."""
        beyond = []
        for cursor, first_offset in self._list_offsets(node, cursors, EARLIEST):
            if cursor.is_in_doubt and cursor.offset == first_offset:
                cursor.is_in_doubt = False
            elif cursor.offset >= first_offset:
                beyond.append(cursor)
            elif cursor.is_new:
                cursor.offset = first_offset
            else:
                self._stop(cursor, source_stops.records_expired(cursor.partition, cursor.position, first_offset))
        for cursor, end_offset in self._list_offsets(node, beyond, LATEST):
            if cursor.offset > end_offset and (cursor.epoch < 0 or cursor.was_out_of_range):
                self._stop_truncated(cursor, end_offset, is_exact=False)
            else:
                cursor.was_out_of_range = True
                self._refused(cursor, errors.OFFSET_OUT_OF_RANGE)

    def _list_offsets(self, node: int, cursors: list[SourceCursor], timestamp: int) -> list[tuple[SourceCursor, int]]:
        """The first or end offsets of these partitions. Partitions without an answer are delayed and left out."""
        if not cursors:
            return []
        deadline, partitions = Deadline(_LOOKUP_S), [cursor.partition for cursor in cursors]
        request = offsets_request(partitions, dict.fromkeys(partitions, timestamp), False, deadline)
        try:
            response = self._cluster.client.ask(self._cluster.address(node), request, deadline)
        except LogctlError as error:
            self._delay(cursors, error)
            return []
        answers = {(topic.name, one.partition_index): one for topic in response.topics for one in topic.partitions}
        found = []
        for cursor in cursors:
            answer = answers.get(cursor.partition)
            if answer is None or answer.error_code or answer.offset < 0:
                self._refused(cursor, (answer and answer.error_code) or errors.OFFSET_NOT_AVAILABLE)
            else:
                found.append((cursor, answer.offset))
        return found


def _is_silent(flight: _SourceFlight) -> bool:
    link = flight.call.link
    if link is None or link.throttled_s:
        return False
    return min(time.monotonic() - flight.sent_s, link.silent_s) > _SILENCE_S
