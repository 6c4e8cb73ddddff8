"""Fetches partitions from their leaders: routing, sessions, retries and the check for truncated logs.

Theory of operation
-------------------
Each partition has a cursor. Each leader has at most one request in flight, also between turns: a Fetch for all its
partitions (`fetch_session.py`), or an OffsetForLeaderEpoch. A subclass moves the cursors over what was fetched, and
decides what follows from a loss: `span_reader.py` for commands and SQL, and the mirror's source reader.

Before a partition is fetched from a leader, that leader must confirm that the epoch of the last batch read reaches the
read position (KIP-320). Every Fetch names the leader's epoch, so each new leader is checked. This finds a truncation
also after the log has grown again. The check is repeated on each new connection. A cursor that has seen no epoch yet
needs no check, so a read without errors sends nothing but Fetch requests.

An error holds back only its partitions, until the metadata was read again.
"""

from __future__ import annotations

import math
import time
from abc import ABC, abstractmethod
from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.client.connection.call import Call
from logctl.client.connection.link import Link, NotOffered, State
from logctl.client.consuming.fetch_session import ClientFetchSession, FetchCursor, FetchOptions
from logctl.client.consuming.read_errors import read_refusal
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import TopicPartition, offsets_request
from logctl.client.routing import Cluster, Leader, Metadata, refusal
from logctl.common.errors import DeadlineExceeded, LogctlError, Unreachable
from logctl.wire import errors
from logctl.wire.messages.fetch import FetchRequest, FetchResponse, PartitionData
from logctl.wire.primitives import ZERO_UUID
from logctl.wire.special_timestamps import EARLIEST, LATEST

if TYPE_CHECKING:
    from logctl.wire.messages.offset_for_leader_epoch import OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse

_LOOKUP_S: Final = 5.0
_SILENCE_S: Final = 15.0
_FIRST_RETRY_S: Final = 0.05
_LAST_RETRY_S: Final = 1.0
_LAST_FETCH_BY_NAME: Final = 12
_SESSION_ERRORS: Final = (errors.FETCH_SESSION_ID_NOT_FOUND, errors.INVALID_FETCH_SESSION_EPOCH)
_NO_LEADER: Final = Leader(-1, -1)


class Fetched[CursorT: FetchCursor](NamedTuple):
    """A Fetch response. `cursors`: the partitions that were fetched without an error; those that `answers` leaves out
    have not changed. `received_bytes` includes the records of partitions that are no longer read."""

    node: int
    response: FetchResponse
    cursors: dict[TopicPartition, CursorT]
    answers: list[tuple[CursorT, PartitionData]]
    received_bytes: int
    sent_ms: int


class _Flight[CursorT: FetchCursor](NamedTuple):
    call: Call[FetchResponse | OffsetForLeaderEpochResponse]
    cursors: dict[TopicPartition, CursorT]
    sent_s: float
    sent_ms: int

    def is_silent_for(self, limit_s: float) -> bool:
        link = self.call.link
        if link is None or link.throttled_s:
            return False
        return min(time.monotonic() - self.sent_s, link.silent_s) > limit_s


class _LeaderState[CursorT: FetchCursor]:
    """A broker, and the partitions that it leads."""

    def __init__(self) -> None:
        self.cursors: list[CursorT] = []
        self.session = ClientFetchSession()
        self.link: Link | None = None
        self.flight: _Flight[CursorT] | None = None
        self.next_request_s = 0.0

    def close(self) -> None:
        """End the session without waiting, if its connection is open."""
        if self.link is not None and self.link.state is State.READY and (request := self.session.closing_request()):
            self.link.submit(Call(request))


class PartitionFetcher[CursorT: FetchCursor](ABC):
    """See the module's theory of operation. Errors that may pass are retried until no partition was fetched for
    `timeout_s`; with None, all errors are retried without a limit."""

    _FETCH_REFUSED = "the broker refused the fetch request"

    def __init__(self, cluster: Cluster, timeout_s: float | None) -> None:
        self._cluster = cluster
        self._timeout_s = timeout_s
        self._silence_s = _SILENCE_S if timeout_s is None else timeout_s
        self._cursors: dict[TopicPartition, CursorT] = {}
        self._held: set[TopicPartition] = set()
        """Not fetched until the next refresh of the metadata."""
        self._paused: set[TopicPartition] = set()
        self._failures: dict[TopicPartition, LogctlError] = {}
        self._leaders: dict[int, _LeaderState[CursorT]] = {}
        self._routes: dict[TopicPartition, Leader] = {}
        self._routed_by: Metadata | None = None
        self._needs_routing = False
        self._refresh_at_s = math.inf
        self._retry_s = _FIRST_RETRY_S
        self._trouble: tuple[Deadline, LogctlError] | None = None

    def drop(self, partitions: Iterable[TopicPartition]) -> None:
        """Read these partitions no longer; what is on its way from them is not delivered."""
        for partition in list(partitions):
            self._cursors.pop(partition, None)
            self._failures.pop(partition, None)
            self._routes.pop(partition, None)
            self._held.discard(partition)
            self._paused.discard(partition)

    def close(self) -> None:
        """Responses that are still on their way are received and dropped with the cluster's next request."""
        self.drop(self._cursors)
        self._end_sessions()

    # -- for subclasses ------------------------------------------------------------------------------------------------

    @abstractmethod
    def _fetch_options(self, cursors: Mapping[TopicPartition, CursorT], *, is_complete: bool) -> FetchOptions:
        """Returns the options of the next Fetch. `is_complete`: no partition of the leader is held back or paused."""

    @abstractmethod
    def _on_fetched(self, fetched: Fetched[CursorT]) -> float:
        """Move the cursors. Returns the least time from this request to the leader's next, in seconds."""

    @abstractmethod
    def _on_refused(self, cursor: CursorT, code: int) -> None:
        """The leader has answered with an error code; `_delay` retries."""

    @abstractmethod
    def _on_leaderless(self, cursors: list[CursorT]) -> None:
        """No broker leads these partitions; `_delay` retries."""

    @abstractmethod
    def _on_expired(self, cursor: CursorT, first_offset: int) -> None:
        """The log begins behind the cursor's `fetch_offset`."""

    @abstractmethod
    def _on_truncated(self, cursor: CursorT, end_offset: int, *, is_exact: bool) -> None:
        """The log diverges from what was read: at `end_offset` if `is_exact`, and else there or before."""

    @abstractmethod
    def _on_recreated(self, cursor: CursorT, topic_id: bytes) -> None:
        """The cursor's offset belongs to a deleted topic of the same name."""

    def _on_metadata(self, metadata: Metadata) -> None:  # noqa: B027 - an optional hook
        """The metadata of the topics was read again, and no partition is held back."""

    def _add(self, cursor: CursorT) -> None:
        self._cursors[cursor.partition] = cursor
        self._needs_routing = True

    def _is_current(self, cursor: CursorT) -> bool:
        return self._cursors.get(cursor.partition) is cursor

    def _end_sessions(self) -> None:
        for leader in self._leaders.values():
            leader.close()
        self._leaders, self._needs_routing = {}, True

    @property
    def _calls(self) -> list[Call[Any]]:
        return [leader.flight.call for leader in self._leaders.values() if leader.flight]

    # -- errors and metadata -------------------------------------------------------------------------------------------

    def _delay(self, cursors: Iterable[CursorT], error: LogctlError, *, counts: bool = True) -> None:
        """Try these partitions again after the next refresh of the metadata. Raises when the errors that `counts`
        have lasted for the timeout."""
        for cursor in cursors:
            if self._is_current(cursor):
                cursor.checked_epoch = None
                self._held.add(cursor.partition)
                self._failures[cursor.partition] = error
        self._schedule_refresh(min(self._retry_s, self._trouble[0].left_s if self._trouble else math.inf))
        if self._timeout_s is None or not counts:
            return
        if self._trouble is None:
            if self._cluster.is_cut_off(error):
                raise error
            self._trouble = Deadline(self._timeout_s), error
        elif self._trouble[0].expired:
            raise self._trouble[1]
        elif not isinstance(error, DeadlineExceeded):
            self._trouble = self._trouble[0], error

    def _lookup_failed(self, cursors: Iterable[CursorT], error: LogctlError) -> None:
        if self._timeout_s is not None and not isinstance(error, Unreachable | DeadlineExceeded):
            raise error
        self._delay(cursors, error)

    def _lookup_deadline(self) -> Deadline:
        return Deadline(_LOOKUP_S) if self._trouble is None else self._trouble[0].at_most(_LOOKUP_S)

    def _schedule_refresh(self, delay_s: float) -> None:
        self._refresh_at_s = min(self._refresh_at_s, time.monotonic() + delay_s)

    def _refresh(self) -> None:
        self._refresh_at_s, self._needs_routing = math.inf, True
        topics = sorted({topic for (topic, _), cursor in self._cursors.items() if not cursor.finished})
        if not topics:
            return
        try:
            metadata = self._cluster.refresh(self._lookup_deadline(), topics)
        except LogctlError as error:
            self._lookup_failed([self._cursors[partition] for partition in self._held], error)
            if self._timeout_s is not None:
                self._held.clear()  # the error that ends the reading should be that of the leader
        else:
            self._held.clear()
            self._on_metadata(metadata)
        self._retry_s = min(_LAST_RETRY_S, self._retry_s * 2) if self._failures else _FIRST_RETRY_S

    def _route(self) -> None:
        """Give each leader of the cluster's last metadata its partitions."""
        for cursor in list(self._cursors.values()):
            if self._is_current(cursor) and not cursor.finished and cursor.partition not in self._held:
                self._has_same_topic(cursor)
        cluster, without_leader = self._cluster, []
        self._routed_by, self._needs_routing = cluster.metadata, False
        for leader in self._leaders.values():
            leader.cursors = []
        for partition, cursor in self._cursors.items():
            node, _ = self._routes[partition] = cluster.leaders.get(partition, _NO_LEADER)
            if cursor.finished:
                continue
            if node in cluster.brokers:
                if node not in self._leaders:
                    self._leaders[node] = _LeaderState()
                self._leaders[node].cursors.append(cursor)
            elif partition not in self._held:
                without_leader.append(cursor)
        for node in [node for node, leader in self._leaders.items() if not leader.cursors]:
            self._leaders.pop(node).close()
        if without_leader:
            self._on_leaderless(without_leader)

    def _has_same_topic(self, cursor: CursorT) -> bool:
        """Compare the topic id with the cluster's last metadata. Brokers before Apache Kafka 2.8 have no ids."""
        topic_id = self._cluster.topic_ids.get(cursor.partition[0], cursor.topic_id)
        if topic_id != cursor.topic_id and ZERO_UUID not in (topic_id, cursor.topic_id):
            self._on_recreated(cursor, topic_id)
            return False
        cursor.topic_id = topic_id
        return True

    def _confirm_topic(self, cursor: CursorT) -> bool:
        """Whether a loss concerns the cursor's topic. A response that names no topic id may be that of a new topic."""
        try:
            [topic] = self._cluster.refresh(self._lookup_deadline(), [cursor.partition[0]]).topics
        except LogctlError as error:
            self._lookup_failed([cursor], error)
            return False
        if topic.error_code:
            self._on_refused(cursor, topic.error_code)
        return not topic.error_code and self._is_current(cursor) and self._has_same_topic(cursor)

    # -- requests ------------------------------------------------------------------------------------------------------

    def _send(self) -> None:
        """Refresh the metadata if that is due, and send a request to each leader that has none in flight."""
        if time.monotonic() >= self._refresh_at_s:
            self._refresh()
        self._dispatch()

    def _dispatch(self) -> None:
        if self._needs_routing or self._routed_by is not self._cluster.metadata:
            self._route()
        now_s, client = time.monotonic(), self._cluster.client
        for node, leader in self._leaders.items():
            if leader.flight is not None or now_s < leader.next_request_s or not (cursors := self._ready(leader)):
                continue
            address = self._cluster.address(node)
            if (link := client.connection(address)) is not leader.link:  # the broker may have restarted unnoticed
                leader.link = link
                for cursor in leader.cursors:
                    cursor.checked_epoch = None
            call: Call[FetchResponse | OffsetForLeaderEpochResponse]
            if epochs := self._epochs_to_check(cursors):
                cursors = {partition: cursors[partition] for partition in epochs}
                call = client.submit(address, self._epochs_request(epochs))
            else:
                options = self._fetch_options(cursors, is_complete=len(cursors) == len(leader.cursors))
                has_ids = all(cursor.topic_id != ZERO_UUID for cursor in cursors.values())
                request = leader.session.request(cursors, options)
                call = client.submit(address, request, None if has_ids else _LAST_FETCH_BY_NAME)
            leader.flight = _Flight(call, cursors, now_s, now_ms())

    def _ready(self, leader: _LeaderState[CursorT]) -> dict[TopicPartition, CursorT]:
        current, waiting = self._cursors, self._paused | self._held
        leader.cursors = [
            cursor for cursor in leader.cursors if current.get(cursor.partition) is cursor and not cursor.finished
        ]
        return {cursor.partition: cursor for cursor in leader.cursors if cursor.partition not in waiting}

    def _epochs_to_check(self, cursors: Mapping[TopicPartition, CursorT]) -> dict[TopicPartition, int]:
        """Returns the epochs whose end the leader has to report before these partitions are fetched."""
        epochs = {}
        for partition, cursor in cursors.items():
            if cursor.checked_epoch != (leader_epoch := self._routes[partition].epoch):
                if (epoch := cursor.begin_check(leader_epoch)) < 0:
                    cursor.checked_epoch = leader_epoch
                else:
                    epochs[partition] = epoch
        return epochs

    def _epochs_request(self, epochs: Mapping[TopicPartition, int]) -> OffsetForLeaderEpochRequest:
        from logctl.wire.messages import offset_for_leader_epoch as messages

        topics: dict[str, list[Any]] = {}
        for (topic, number), epoch in epochs.items():
            entry = messages.OffsetForLeaderPartition(number, self._routes[topic, number].epoch, epoch)
            topics.setdefault(topic, []).append(entry)
        return messages.OffsetForLeaderEpochRequest(-1, [messages.OffsetForLeaderTopic(*row) for row in topics.items()])

    # -- responses -----------------------------------------------------------------------------------------------------

    def _receive(self, wait_s: float) -> None:
        """Wait at most `wait_s` for a response or for the next retry, and pass on the responses that have arrived."""
        now_s, leaders = time.monotonic(), self._leaders
        due_s = [idle.next_request_s for idle in leaders.values() if idle.next_request_s > now_s and not idle.flight]
        wait_s = max(0.0, min(wait_s, _LAST_RETRY_S, min([*due_s, self._refresh_at_s]) - now_s))
        if calls := self._calls:
            self._cluster.client.turn(calls, wait_s)
        else:
            time.sleep(wait_s)
        for node, leader in leaders.items():
            flight = leader.flight
            if flight is None or not (flight.call.done or flight.is_silent_for(self._silence_s)):
                continue
            leader.flight, routes = None, self._routes
            cursors = {
                partition: cursor
                for partition, cursor in flight.cursors.items()
                if self._cursors.get(partition) is cursor and routes[partition].node_id == node
            }
            self._absorb(node, flight._replace(cursors=cursors))

    def _absorb(self, node: int, flight: _Flight[CursorT]) -> None:
        """`flight` has only the partitions that are still read from this leader and position."""
        is_fetch = isinstance(flight.call.request, FetchRequest)
        try:
            response = self._cluster.client.finish(flight.call, Deadline(self._silence_s))
        except LogctlError as error:
            if isinstance(error, NotOffered) and not is_fetch:
                for partition, cursor in flight.cursors.items():
                    cursor.checked_epoch = self._routes[partition].epoch
                return
            self._leaders[node].session.reset()
            if self._timeout_s is not None and not isinstance(error, Unreachable):
                raise
            self._delay(flight.cursors.values(), error)
            return
        if isinstance(response, FetchResponse):
            self._absorb_fetch(node, flight, response)
        else:
            self._absorb_epochs(node, flight, response)

    def _absorb_epochs(self, node: int, flight: _Flight[CursorT], response: OffsetForLeaderEpochResponse) -> None:
        request: Any = flight.call.request
        asked = {(topic.topic, entry.partition): entry for topic in request.topics for entry in topic.partitions}
        answers = {(topic.topic, entry.partition): entry for topic in response.topics for entry in topic.partitions}
        restored = []
        for partition, cursor in flight.cursors.items():
            answer = answers.get(partition)
            epoch, leader_epoch = asked[partition].leader_epoch, asked[partition].current_leader_epoch
            if answer is None or answer.error_code:
                self._on_refused(cursor, errors.UNKNOWN_SERVER_ERROR if answer is None else answer.error_code)
            elif answer.end_offset < 0 and 0 <= leader_epoch < epoch:
                restored.append(cursor)
            elif answer.end_offset >= 0 and (answer.end_offset < cursor.offset or answer.leader_epoch < cursor.epoch):
                self._truncated(cursor, answer.end_offset, is_exact=answer.leader_epoch == epoch)
            else:
                cursor.checked_epoch = leader_epoch
        for cursor, end_offset in self._list_offsets(node, restored, LATEST):
            self._truncated(cursor, end_offset, is_exact=False)

    def _truncated(self, cursor: CursorT, end_offset: int, *, is_exact: bool) -> None:
        if self._confirm_topic(cursor):
            self._on_truncated(cursor, min(end_offset, cursor.offset), is_exact=is_exact)

    def _absorb_fetch(self, node: int, flight: _Flight[CursorT], response: FetchResponse) -> None:
        request: Any = flight.call.request
        leader, is_incremental = self._leaders[node], request.session_epoch > 0
        partitions = leader.session.answers(response)
        if is_incremental and response.error_code in _SESSION_ERRORS:
            leader.next_request_s = flight.sent_s + _FIRST_RETRY_S
            return
        if response.error_code:
            self._delay(flight.cursors.values(), refusal(self._FETCH_REFUSED, response.error_code))
            return
        is_withheld = response.throttle_time_ms > 0 and not partitions
        cursors = dict(flight.cursors) if is_incremental and not is_withheld else {}
        answers, refused = [], []
        for partition, answer in partitions:
            if (cursor := flight.cursors.get(partition)) is None:
                continue
            if answer.error_code:
                cursors.pop(partition, None)
                refused.append((cursor, answer.error_code))
            else:
                cursors[partition] = cursor
                answers.append((cursor, answer))
        if cursors:
            self._trouble = None
        for partition in (self._failures.keys() & cursors.keys()) - self._held:
            del self._failures[partition]
        if not self._failures:
            self._retry_s = _FIRST_RETRY_S
        received_bytes = sum(len(answer.records or b"") for _, answer in partitions)
        pause_s = self._on_fetched(Fetched(node, response, cursors, answers, received_bytes, flight.sent_ms))
        leader.next_request_s = flight.sent_s + pause_s
        for cursor, code in refused:
            if code != errors.OFFSET_OUT_OF_RANGE:
                self._on_refused(cursor, code)
        self._find_range(node, [cursor for cursor, code in refused if code == errors.OFFSET_OUT_OF_RANGE])

    def _find_range(self, node: int, cursors: list[CursorT]) -> None:
        """The read position is outside the log. Beyond the end, the check of the epoch gives the exact offset."""
        beyond = []
        for cursor, first_offset in self._list_offsets(node, cursors, EARLIEST):
            if cursor.fetch_offset < first_offset:
                self._on_expired(cursor, first_offset)
            else:
                beyond.append(cursor)
        for cursor, end_offset in self._list_offsets(node, beyond, LATEST):
            if cursor.offset > end_offset and (cursor.epoch < 0 or cursor.was_out_of_range):
                self._truncated(cursor, end_offset, is_exact=False)
            else:
                cursor.was_out_of_range = True
                self._delay([cursor], read_refusal(cursor.partition, errors.OFFSET_OUT_OF_RANGE))

    def _list_offsets(self, node: int, cursors: list[CursorT], timestamp: int) -> list[tuple[CursorT, int]]:
        """Returns the first or end offsets at one leader. Partitions without an answer are delayed and left out."""
        if not cursors:
            return []
        deadline, partitions = self._lookup_deadline(), [cursor.partition for cursor in cursors]
        request = offsets_request(partitions, dict.fromkeys(partitions, timestamp), False, deadline)
        try:
            response = self._cluster.client.ask(self._cluster.address(node), request, deadline)
        except LogctlError as error:
            self._lookup_failed(cursors, error)
            return []
        answers = {(topic.name, row.partition_index): row for topic in response.topics for row in topic.partitions}
        offsets = []
        for cursor in cursors:
            answer = answers.get(cursor.partition)
            if answer is None or answer.error_code or answer.offset < 0:
                self._on_refused(cursor, (answer and answer.error_code) or errors.OFFSET_NOT_AVAILABLE)
            else:
                offsets.append((cursor, answer.offset))
        return offsets
