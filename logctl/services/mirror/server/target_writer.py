"""Sends finished batches to the target's partitions, in order and without duplicates.

Theory of operation
-------------------
A lane holds the unacknowledged batches of one partition. A request has one batch from each of many lanes, and several
requests to a leader are in flight. A lane has at most five batches in flight, as a broker recognizes duplicates among a
producer's last five. The first batch of a transaction is sent alone: a broker without state of the producer accepts any
sequence number, so a second batch could overtake a first batch that has to be repeated.

After a failure the lane ignores the results of its later batches, waits for them, and sends all again with the same
sequence numbers. The response to a duplicate has the original offset. A batch is in doubt while it may have been
appended without an acknowledgement. A transaction must not commit with a batch in doubt; other batches may be left for
the next transaction.

The bytes in flight are limited by a window, which starts small, grows with quick responses, and shrinks when a broker
throttles or is slow. A broker's quota therefore does not keep a transaction open until its timeout.
"""

from __future__ import annotations

import math
import time
from collections import Counter, deque
from collections.abc import Iterable
from typing import Any, Final, NamedTuple

from logctl.client.deadline import Deadline, request_timeout_ms
from logctl.client.link import Call
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster, leaderless, refusal
from logctl.client.transaction_requests import NO_IDENTITY
from logctl.common.errors import DeadlineExceeded, LogctlError, Unreachable
from logctl.services.mirror.server.batches import OutgoingBatch
from logctl.services.mirror.server.copier_types import CopierLimits, CopierLost
from logctl.services.mirror.server.rate_limit import RateLimit
from logctl.services.mirror.server.target_transaction import EPOCH_LOST, TargetTransaction
from logctl.wire import errors
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from logctl.wire.primitives import ZERO_UUID

_MAX_IN_FLIGHT: Final = 5
_REQUEST_BYTES: Final = 2 << 20
_MIN_WINDOW_BYTES: Final = 128 << 10
_MAX_WINDOW_BYTES: Final = 12 << 20
_SLOW_RESPONSE_S: Final = 2.0
_FIRST_BACKOFF_S: Final = 0.005
_MAX_BACKOFF_S: Final = 0.5
_METADATA_INTERVAL_S: Final = 0.1
_SEQUENCE_MASK: Final = 0x7FFFFFFF
_BATCH_OBJECT_BYTES: Final = 250
_RUN_OBJECT_BYTES: Final = 100

_NOT_YET: Final = frozenset(
    (
        errors.CONCURRENT_TRANSACTIONS,
        errors.COORDINATOR_LOAD_IN_PROGRESS,
        errors.COORDINATOR_NOT_AVAILABLE,
        errors.NOT_COORDINATOR,
        errors.NOT_ENOUGH_REPLICAS,
    )
)
"""Returned before the append. Other retriable errors, NOT_LEADER_OR_FOLLOWER among them, may follow an append."""
RECORD_REFUSALS: Final = frozenset(
    (
        errors.MESSAGE_TOO_LARGE,
        errors.RECORD_LIST_TOO_LARGE,
        errors.CORRUPT_MESSAGE,
        errors.INVALID_RECORD,
        errors.INVALID_TIMESTAMP,
    )
)
"""Caused by single records, or by their size together."""
REFUSALS: Final = RECORD_REFUSALS | {
    errors.INVALID_TOPIC_EXCEPTION,
    errors.POLICY_VIOLATION,
    errors.TOPIC_AUTHORIZATION_FAILED,
    errors.UNSUPPORTED_COMPRESSION_TYPE,
    errors.UNSUPPORTED_FOR_MESSAGE_FORMAT,
}
"""The batch was not appended, and a repetition would be refused too."""


class TargetLane:
    """The batches for one target partition.

    `sequence` belongs to the first batch of `queue`. Of the queue's first batches, `sent` are in flight and `in_doubt`
    may have been appended. `pending` counts the responses that are awaited, ignored ones too."""

    def __init__(self, partition: TopicPartition, topic_id: bytes) -> None:
        self.partition = partition
        self.topic_id = topic_id
        self.queue: deque[OutgoingBatch] = deque()
        self.identity = NO_IDENTITY
        self.sequence = 0
        self.next_sequence = 0
        self.sent = 0
        self.in_doubt = 0
        self.pending = 0
        self.ignored = 0
        self.leader = -1
        self.acknowledged_in = -1
        self.retry_at_s = 0.0
        self.failing_since_s: float | None = None
        self.problem = ""


class BatchAppended(NamedTuple):
    """`result` is the partition's part of the Produce response."""

    lane: TargetLane
    batch: OutgoingBatch
    result: Any


class BatchRefused(NamedTuple):
    """The lane sends no more until `drop` or `replace_first`. With `is_clean`, no batch of its queue was appended."""

    lane: TargetLane
    code: int
    message: str | None
    is_clean: bool


class _ProduceFlight(NamedTuple):
    call: Call
    node: int
    lanes: list[TargetLane]
    size_bytes: int
    deadline: Deadline


class TargetWriter:
    """See the module's theory of operation. `queued_bytes`: the memory of all lanes' batches. `failing`: the lanes
    whose last attempt failed."""

    def __init__(self, cluster: Cluster, transaction: TargetTransaction, limits: CopierLimits) -> None:
        self.queued_bytes = 0
        self.failing: set[TargetLane] = set()
        self._cluster = cluster
        self._transaction = transaction
        self._timeout_s = limits.request_timeout_s
        self._rate = RateLimit(limits.rate_bytes_per_s)
        self._window_bytes = _MIN_WINDOW_BYTES
        self._waiting: dict[TargetLane, None] = {}
        self._flights: list[_ProduceFlight] = []
        self._refused: dict[TargetLane, BatchRefused] = {}
        self._transactions = 0
        self._stale_topics: set[str] = set()
        self._metadata_at_s = 0.0
        self._wake_at_s = math.inf

    @property
    def is_sending(self) -> bool:
        return bool(self._flights)

    @property
    def lanes_in_doubt(self) -> list[TargetLane]:
        return [lane for lane in self.failing if lane.in_doubt]

    @property
    def wait_s(self) -> float:
        """The time until `send` can go on without a response."""
        return max(0.0, self._wake_at_s - time.monotonic())

    def add(self, lane: TargetLane, batches: Iterable[OutgoingBatch]) -> None:
        for batch in batches:
            lane.queue.append(batch)
            self.queued_bytes += _memory_bytes(batch)
            self._waiting[lane] = None

    def drop(self, lane: TargetLane) -> None:
        """Forget the lane's batches. None is in flight, and none is in doubt unless the transaction is aborted."""
        assert not lane.pending, "the lane has requests in flight"
        self.queued_bytes -= sum(map(_memory_bytes, lane.queue))
        lane.queue.clear()
        lane.sent = lane.in_doubt = 0
        self._waiting.pop(lane, None)
        self._refused.pop(lane, None)
        self._recovered(lane)

    def replace_first(self, lane: TargetLane, parts: list[OutgoingBatch]) -> None:
        """Go on after a clean refusal, with these batches in place of the refused batch."""
        batches = [*parts, *list(lane.queue)[1:]]
        self.drop(lane)
        self.add(lane, batches)

    def reset(self) -> None:
        """Forget all lanes. Their connections are closed, so that no request waits behind theirs."""
        for flight in self._flights:
            if flight.call.link is not None and not flight.call.done:
                flight.call.link.close()
        self._flights, self._waiting, self._refused = [], {}, {}
        self.failing.clear()
        self.queued_bytes = 0

    def next_transaction(self) -> None:
        self._transactions += 1

    # -- sending -----------------------------------------------------------------------------------------------------

    def send(self, only: Iterable[TargetLane] | None = None) -> None:
        """Send the batches that the window and the rate limit allow. `only` names the lanes that a commit waits for,
        which the rate limit does not delay; a lane in doubt then sends only the batches in doubt."""
        self._wake_at_s = math.inf
        self._refresh_leaders()
        lanes = None if only is None else list(only)
        while self._send_round(lanes):
            pass

    def _send_round(self, only: list[TargetLane] | None) -> bool:
        """At most one request for each leader."""
        chosen = self._choose(only)
        if not chosen:
            return False
        refused = self._transaction.add(lane.partition for lanes in chosen.values() for lane in lanes)
        for node, lanes in chosen.items():
            for lane in lanes if refused else ():
                if code := refused.get(lane.partition):
                    self._failed(lane, code, None, may_be_appended=False)
            if lanes := [lane for lane in lanes if lane.partition not in refused]:
                self._submit(node, lanes)
        return True

    def _choose(self, only: list[TargetLane] | None) -> dict[int, list[TargetLane]]:
        chosen: dict[int, list[TargetLane]] = {}
        room_bytes = self._window_bytes - sum(flight.size_bytes for flight in self._flights)
        if room_bytes <= 0 or not self._waiting:
            return chosen
        now_s, room_by_node = time.monotonic(), self._room_by_node()
        for lane in self._waiting if only is None else only:
            if only is None and (wait_s := self._rate.wait_s):
                self._wake_at_s = min(self._wake_at_s, now_s + wait_s)
                break
            if only is not None and lane.sent >= (lane.in_doubt or len(lane.queue)):
                continue
            node = self._leader_if_ready(lane, now_s)
            if room_by_node.get(node, 0) > 0:
                size_bytes = len(lane.queue[lane.sent].data)
                chosen.setdefault(node, []).append(lane)
                if only is None:
                    self._rate.charge(size_bytes)
                room_by_node[node] -= size_bytes
                room_bytes -= size_bytes
                if room_bytes <= 0:
                    break
        return chosen

    def _room_by_node(self) -> dict[int, int]:
        flights = Counter(flight.node for flight in self._flights)
        room = {}
        for node, broker in self._cluster.brokers.items():
            if wait_s := self._cluster.client.throttled_s(broker.address):
                self._wake_at_s = min(self._wake_at_s, time.monotonic() + wait_s)
            elif flights[node] < _MAX_IN_FLIGHT:
                room[node] = _REQUEST_BYTES
        return room

    def _leader_if_ready(self, lane: TargetLane, now_s: float) -> int:
        """The broker that may get the lane's next batch now, or -1."""
        if lane.pending:
            may_follow = lane.acknowledged_in == self._transactions and not lane.ignored and lane.sent < _MAX_IN_FLIGHT
            return lane.leader if may_follow else -1
        if now_s >= lane.retry_at_s:
            leader = self._cluster.leaders.get(lane.partition)
            if leader is not None and leader.node_id in self._cluster.brokers:
                return leader.node_id
            self._stale_topics.add(lane.partition[0])
            self._retry_later(lane, leaderless([lane.partition]).message)
        self._wake_at_s = min(self._wake_at_s, lane.retry_at_s)
        return -1

    def _submit(self, node: int, lanes: list[TargetLane]) -> None:
        transaction, size_bytes = self._transaction, 0
        identity = transaction.identity
        topics: dict[str, TopicProduceData] = {}
        for lane in lanes:
            if lane.identity != identity:
                lane.identity, lane.sequence = identity, 0
            batch = lane.queue[lane.sent]
            sequence = lane.next_sequence if lane.sent else lane.sequence
            lane.next_sequence = (sequence + batch.count) & _SEQUENCE_MASK
            lane.sent += 1
            lane.pending += 1
            lane.leader = node
            del self._waiting[lane]
            if lane.sent < len(lane.queue):
                self._waiting[lane] = None
            name, number = lane.partition
            if name not in topics:
                topics[name] = TopicProduceData(name=name, topic_id=lane.topic_id, partition_data=[])
            topics[name].partition_data.append(PartitionProduceData(number, batch.stamp(*identity, sequence)))
            size_bytes += len(batch.data)
        request = ProduceRequest(
            transactional_id=transaction.transactional_id,
            acks=-1,
            timeout_ms=request_timeout_ms(self._timeout_s / 2),
            topic_data=list(topics.values()),
        )
        call = self._cluster.client.submit(self._cluster.address(node), request, transaction.max_produce_version)
        self._flights.append(_ProduceFlight(call, node, lanes, size_bytes, Deadline(self._timeout_s)))
        if call.done:
            self._wake_at_s = 0.0

    def _refresh_leaders(self) -> None:
        """Also refuses the failing lanes whose topic was deleted or created again."""
        if not self._stale_topics or time.monotonic() < self._metadata_at_s:
            return
        try:
            topics = self._cluster.refresh(Deadline(self._timeout_s / 2), self._stale_topics).topics
        except (Unreachable, DeadlineExceeded):
            topics = []
        self._stale_topics.clear()
        self._metadata_at_s = time.monotonic() + _METADATA_INTERVAL_S
        found = {topic.name: topic for topic in topics}
        for lane in self.failing:
            topic = found.get(lane.partition[0])
            if topic is None or lane in self._refused:
                continue
            is_other = not topic.error_code and lane.topic_id not in (topic.topic_id, ZERO_UUID)
            if is_other or topic.error_code == errors.UNKNOWN_TOPIC_OR_PARTITION:
                self._refuse(BatchRefused(lane, errors.UNKNOWN_TOPIC_ID, None, is_clean=False))
                self._wake_at_s = 0.0

    # -- responses ---------------------------------------------------------------------------------------------------

    @property
    def has_results(self) -> bool:
        """Whether `collect` has work. Any wait on the target's connections may have received responses."""
        is_refused = any(not lane.pending for lane in self._refused)
        return is_refused or any(flight.call.done for flight in self._flights)

    def collect(self) -> list[BatchAppended | BatchRefused]:
        """The results that have arrived, in each lane's order. Raises CopierLost, and refusals of the whole request."""
        results: list[BatchAppended | BatchRefused] = []
        for flight in self._flights:
            self._expire(flight)
        done = [flight for flight in self._flights if flight.call.done]
        self._flights = [flight for flight in self._flights if not flight.call.done]
        for flight in done:
            if flight.call.error is None:
                self._adjust_window(flight)
                self._answered(flight, results)
            else:
                self._lost(flight, flight.call.error)
        for lane in [lane for lane in self._refused if not lane.pending]:
            refused = self._refused.pop(lane)
            results.append(refused._replace(is_clean=refused.is_clean and not lane.in_doubt))
        return results

    def _expire(self, flight: _ProduceFlight) -> None:
        link = flight.call.link
        if link is None or flight.call.done:
            return
        if link.throttled_s:
            flight.deadline.renew()
        elif flight.deadline.expired and link.silent_s >= self._timeout_s:
            link.give_up(flight.deadline.limit)

    def _adjust_window(self, flight: _ProduceFlight) -> None:
        if flight.call.response.throttle_time_ms > 0:
            self._window_bytes = _MIN_WINDOW_BYTES
        elif flight.deadline.elapsed_s > _SLOW_RESPONSE_S:
            self._window_bytes = max(_MIN_WINDOW_BYTES, self._window_bytes // 2)
        else:
            self._window_bytes = min(_MAX_WINDOW_BYTES, self._window_bytes + flight.size_bytes // 2)

    def _lost(self, flight: _ProduceFlight, error: LogctlError) -> None:
        if not isinstance(error, Unreachable | DeadlineExceeded):
            raise error
        for lane in flight.lanes:
            self._stale_topics.add(lane.partition[0])
            if not self._is_ignored(lane, flight.call.sent):
                self._go_back(lane, flight.call.sent, error.message)

    def _answered(self, flight: _ProduceFlight, results: list[BatchAppended | BatchRefused]) -> None:
        names = {topic.topic_id: topic.name for topic in flight.call.request.topic_data}  # type: ignore[attr-defined]
        by_partition = {
            (topic.name or names.get(topic.topic_id), result.index): result
            for topic in flight.call.response.responses
            for result in topic.partition_responses
        }
        for lane in flight.lanes:
            result = by_partition.get(lane.partition)
            code = errors.NETWORK_EXCEPTION if result is None else result.error_code
            if code == errors.NONE and not lane.ignored:
                lane.pending -= 1
                results.append(BatchAppended(lane, self._acknowledged(lane), result))
                continue
            self._check_producer(code)
            is_definite = code in _NOT_YET or code in REFUSALS or code == errors.OUT_OF_ORDER_SEQUENCE_NUMBER
            if not self._is_ignored(lane, not is_definite):
                self._failed(lane, code, result, not is_definite)

    def _check_producer(self, code: int) -> None:
        subject = f"transactional id {self._transaction.transactional_id}"
        if code in EPOCH_LOST:
            raise CopierLost(f"target cluster: {refusal(subject, code).message}")
        if code in (errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED, errors.CLUSTER_AUTHORIZATION_FAILED):
            raise refusal(subject, code, hint=f"on the target cluster, grant the mirror's user WRITE on {subject}")

    def _acknowledged(self, lane: TargetLane) -> OutgoingBatch:
        batch = lane.queue.popleft()
        self.queued_bytes -= _memory_bytes(batch)
        lane.sequence = (lane.sequence + batch.count) & _SEQUENCE_MASK
        lane.sent -= 1
        lane.acknowledged_in = self._transactions
        lane.in_doubt = max(0, lane.in_doubt - 1)
        if lane.failing_since_s is not None and not lane.in_doubt:
            self._recovered(lane)
        return batch

    def _recovered(self, lane: TargetLane) -> None:
        lane.failing_since_s, lane.retry_at_s = None, 0.0
        self.failing.discard(lane)

    def _is_ignored(self, lane: TargetLane, may_be_appended: bool) -> bool:
        """Count a response that acknowledges no batch; True if it follows a failure of its lane."""
        lane.pending -= 1
        if not lane.ignored:
            return False
        if may_be_appended:
            lane.in_doubt = max(lane.in_doubt, 1 + lane.ignored - lane.pending)
        if not lane.pending:
            lane.ignored = 0
        return True

    def _failed(self, lane: TargetLane, code: int, result: Any, may_be_appended: bool) -> None:
        message = None if result is None else result.error_message
        topic, number = lane.partition
        self._go_back(lane, may_be_appended, refusal(f"partition {number} of {topic}", code, message).message)
        if code in REFUSALS or not errors.describe(code).retriable:
            self._refuse(BatchRefused(lane, code, message, is_clean=code in REFUSALS))
        elif code not in _NOT_YET:
            self._stale_topics.add(topic)

    def _refuse(self, refused: BatchRefused) -> None:
        self._refused[refused.lane] = refused
        refused.lane.retry_at_s = math.inf
        refused.lane.acknowledged_in = -1

    def _go_back(self, lane: TargetLane, may_be_appended: bool, problem: str) -> None:
        """The first batch has failed; it and the later batches are sent again."""
        lane.in_doubt = max(lane.in_doubt, int(may_be_appended))
        lane.ignored, lane.sent = lane.pending, 0
        self._waiting[lane] = None
        self._retry_later(lane, problem)

    def _retry_later(self, lane: TargetLane, problem: str) -> None:
        now_s = time.monotonic()
        if lane.failing_since_s is None:
            lane.failing_since_s = now_s
            self.failing.add(lane)
        backoff_s = min(_MAX_BACKOFF_S, max(_FIRST_BACKOFF_S, (now_s - lane.failing_since_s) / 2))
        lane.retry_at_s = max(lane.retry_at_s, now_s + backoff_s)
        lane.problem = problem


def _memory_bytes(batch: OutgoingBatch) -> int:
    """The runs of a compacted source can take more memory than its records."""
    return len(batch.data) + _BATCH_OBJECT_BYTES + _RUN_OBJECT_BYTES * len(batch.source_runs)
