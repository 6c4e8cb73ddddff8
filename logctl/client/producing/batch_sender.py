"""Sends record batches to the leaders of partitions, in order and without duplicates. Builds every Produce request.

Theory of operation
-------------------
A lane holds the unacknowledged batches of one partition. A request has one batch from each of many lanes, and several
requests to a leader are in flight. A lane has at most five batches in flight, as a broker recognizes duplicates among a
producer's last five. The first batch of a producer or transaction is sent alone: a broker without state of the producer
accepts any sequence number, so a second batch could overtake a first batch that has to be repeated.

After a failure the lane ignores the results of its later batches, waits for them, and sends all again with the same
sequence numbers. The response to a duplicate has the original offset. A batch is in doubt while it may have been
appended without an acknowledgement. Nothing is sent to a broker while its quota asks for a pause (KIP-219).

The sender retries without a time limit. Its subclasses set that limit, and decide what follows from a refusal: the
producer (`producer.py`), and the exact writer (`exact_writer.py`).
"""

from __future__ import annotations

import math
import struct
import time
from abc import ABC, abstractmethod
from collections import Counter, deque
from typing import TYPE_CHECKING, Any, Final, NamedTuple, Protocol

from logctl.client.connection.call import Call
from logctl.client.consuming.read_errors import partition_text
from logctl.client.deadline import Deadline, request_timeout_ms
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster, leaderless, refusal
from logctl.common.errors import DeadlineExceeded, LogctlError, Unreachable
from logctl.wire import errors
from logctl.wire.checksum import crc32c
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from logctl.wire.records import CRC_START

if TYPE_CHECKING:
    from logctl.wire.messages.produce import ProduceResponse

MAX_IN_FLIGHT: Final = 5
SEQUENCE_MASK: Final = 0x7FFFFFFF
_FIRST_BACKOFF_S: Final = 0.005
_MAX_BACKOFF_S: Final = 0.5
_METADATA_INTERVAL_S: Final = 0.1
_PRODUCER: Final = struct.Struct(">qhi")
_PRODUCER_AT: Final = 43
_CRC: Final = struct.Struct(">I")

NOT_YET: Final = frozenset(
    (
        errors.CONCURRENT_TRANSACTIONS,
        errors.COORDINATOR_LOAD_IN_PROGRESS,
        errors.COORDINATOR_NOT_AVAILABLE,
        errors.NOT_COORDINATOR,
        errors.NOT_ENOUGH_REPLICAS,
    )
)
"""Returned before the append. Other retriable errors, NOT_LEADER_OR_FOLLOWER among them, may follow an append."""
TOO_LARGE: Final = frozenset((errors.MESSAGE_TOO_LARGE, errors.RECORD_LIST_TOO_LARGE))
RECORD_REFUSALS: Final = TOO_LARGE | {errors.CORRUPT_MESSAGE, errors.INVALID_RECORD, errors.INVALID_TIMESTAMP}
"""Caused by single records, or by their size together."""


class SendableBatch(Protocol):
    count: int
    size_bytes: int

    def stamp(self, producer_id: int, epoch: int, sequence: int) -> bytearray:
        """Returns the batch as it is sent. May be repeated."""


class EncodedBatch:
    """A batch that is complete except for its producer. Its checksum is valid after `stamp`."""

    __slots__ = ("count", "data", "size_bytes")

    def __init__(self, data: bytearray, count: int) -> None:
        self.data = data
        self.count = count
        self.size_bytes = len(data)

    def stamp(self, producer_id: int, epoch: int, sequence: int) -> bytearray:
        _PRODUCER.pack_into(self.data, _PRODUCER_AT, producer_id, epoch, sequence)
        _CRC.pack_into(self.data, CRC_START - _CRC.size, crc32c(memoryview(self.data)[CRC_START:]))
        return self.data


class Lane[BatchT: SendableBatch]:
    """The batches for one partition. `identity`: producer id and epoch.

    `sequence` belongs to the first batch of `queue`. Of the queue's first batches, `sent` are in flight and `in_doubt`
    may have been appended. `pending` counts the responses that are awaited, ignored ones too."""

    def __init__(self, partition: TopicPartition, topic_id: bytes, identity: tuple[int, int] = (-1, -1)) -> None:
        self.partition = partition
        self.topic_id = topic_id
        self.identity = identity
        self.queue: deque[BatchT] = deque()
        self.sequence = self.next_sequence = 0
        self.sent = self.in_doubt = self.pending = self.ignored = 0
        self.leader = -1
        self.acknowledged_in = -1
        self.retry_at_s = 0.0
        self.failing_since_s: float | None = None
        self.problem = ""

    def may_send(self) -> bool:
        """Return whether the owner allows the next batch of the queue to be sent."""
        return True

    def stamped(self, batch: BatchT, sequence: int) -> bytearray:
        """Return a batch of the queue as it is sent."""
        return batch.stamp(*self.identity, sequence)


class BatchAppended[BatchT: SendableBatch](NamedTuple):
    """`result` is the partition's part of the Produce response; None with acks=0. `skipped`: in an exact lane, the
    distance from the offset at which the batch was expected."""

    lane: Lane[BatchT]
    batch: BatchT
    result: Any
    skipped: int = 0


class BatchRefused[BatchT: SendableBatch](NamedTuple):
    """The first batch of the lane, which sends no more until `drop` or `replace_first`. `result` may be None."""

    lane: Lane[BatchT]
    code: int
    result: Any

    @property
    def message(self) -> str | None:
        return None if self.result is None else self.result.error_message


class SendFailure(NamedTuple):
    """What an error code means for a batch. Unless `is_final`, the batch is sent again."""

    error: LogctlError
    may_be_appended: bool
    is_final: bool


class ProduceFlight[BatchT: SendableBatch](NamedTuple):
    call: Call[ProduceResponse]
    node: int
    lanes: list[Lane[BatchT]]
    size_bytes: int
    sent_s: float


class SendingTransaction(Protocol):
    transactional_id: str

    @property
    def max_produce_version(self) -> int | None: ...


class BatchSender[BatchT: SendableBatch](ABC):
    """See the module's theory of operation. `request_timeout_s`: how long a leader may wait for its replicas.
    `failing`: the lanes whose last attempt failed."""

    _BATCHES_IN_FLIGHT = MAX_IN_FLIGHT
    _REQUEST_BYTES = 2 << 20
    _ACKNOWLEDGING: tuple[int, ...] = (errors.NONE, errors.DUPLICATE_SEQUENCE_NUMBER)

    def __init__(
        self, cluster: Cluster, request_timeout_s: float, acks: int = -1, transaction: SendingTransaction | None = None
    ) -> None:
        self.acks = acks
        self.failing: set[Lane[BatchT]] = set()
        self._cluster = cluster
        self._request_timeout_ms = request_timeout_ms(request_timeout_s)
        self._transactional = transaction
        self._waiting: dict[Lane[BatchT], None] = {}
        self._flights: list[ProduceFlight[BatchT]] = []
        self._refusals: dict[Lane[BatchT], BatchRefused[BatchT]] = {}
        self._trouble: LogctlError | None = None
        """The last error of any lane."""
        self._transactions = 0
        self._stale_topics: set[str] = set()
        self._metadata_at_s = 0.0
        self._wake_at_s = math.inf

    @property
    def is_sending(self) -> bool:
        return bool(self._flights)

    @property
    def wait_s(self) -> float:
        """The time until `dispatch` can go on without a response."""
        return max(0.0, self._wake_at_s - time.monotonic())

    def enqueue(self, lane: Lane[BatchT], batch: BatchT) -> None:
        lane.queue.append(batch)
        self._waiting[lane] = None

    def drop(self, lane: Lane[BatchT]) -> None:
        """Forget the lane's batches. None may be in flight."""
        assert not lane.pending, "the lane has requests in flight"
        lane.queue.clear()
        lane.sent = lane.in_doubt = 0
        self._waiting.pop(lane, None)
        self._refusals.pop(lane, None)
        self._recovered(lane)

    def replace_first(self, lane: Lane[BatchT], parts: list[BatchT]) -> None:
        """Go on after a refusal, with these batches in place of the refused batch."""
        batches = [*parts, *list(lane.queue)[1:]]
        self.drop(lane)
        for batch in batches:
            self.enqueue(lane, batch)

    def reset(self) -> None:
        """Forget all lanes, which must not be used again. The connections of requests in flight are closed, so that no
        request waits behind them."""
        for flight in self._flights:
            if flight.call.link is not None and not flight.call.done:
                flight.call.link.close()
        self._flights, self._waiting, self._refusals, self._trouble = [], {}, {}, None
        self.failing.clear()

    def next_transaction(self) -> None:
        self._transactions += 1

    # -- for subclasses ----------------------------------------------------------------------------------------------

    @abstractmethod
    def _lookup_deadline(self) -> Deadline:
        """Returns the deadline for a refresh of the metadata."""

    def _on_metadata(self, topics: list[Any]) -> None:  # noqa: B027 - an optional hook
        """The metadata of the failing lanes' topics was read again."""

    def _admits(self, batch: BatchT) -> bool:
        """Whether a batch that is ready may be sent now. After False, no further lane is looked at in this round."""
        return True

    def _prepare(self, lanes: list[Lane[BatchT]]) -> list[Lane[BatchT]]:
        """Called before a batch of each of these lanes is sent. Returns the lanes that may send."""
        return lanes

    def _judge(self, lane: Lane[BatchT], code: int, result: Any) -> SendFailure:
        """`result` is None if the response omits the partition."""
        error = refusal(
            partition_text(lane.partition),
            code,
            None if result is None else result.error_message,
            name=lane.partition[0],
        )
        return SendFailure(error, may_be_appended=code not in NOT_YET, is_final=not errors.describe(code).retriable)

    # -- sending -----------------------------------------------------------------------------------------------------

    def dispatch(self) -> None:
        """Send the batches that may be sent now."""
        self._wake_at_s = math.inf
        self._refresh_leaders()
        while chosen := self._choose():
            allowed = set(self._prepare([lane for lanes in chosen.values() for lane in lanes]))
            for node, lanes in chosen.items():
                if lanes := [lane for lane in lanes if lane in allowed]:
                    self._submit(node, lanes)

    def _choose(self) -> dict[int, list[Lane[BatchT]]]:
        """Returns the lanes of at most one request for each leader."""
        chosen: dict[int, list[Lane[BatchT]]] = {}
        if not self._waiting:
            return chosen
        now_s, room_by_node = time.monotonic(), self._room_by_node()
        for lane in self._waiting:
            node = self._leader_if_ready(lane, now_s)
            if room_by_node.get(node, 0) > 0:
                if not self._admits(batch := lane.queue[lane.sent]):
                    break
                chosen.setdefault(node, []).append(lane)
                room_by_node[node] -= batch.size_bytes
        return chosen

    def _room_by_node(self) -> dict[int, int]:
        flights = Counter(flight.node for flight in self._flights)
        room = {}
        for node, broker in self._cluster.brokers.items():
            if wait_s := self._cluster.client.throttled_s(broker.address):
                self._wake_at_s = min(self._wake_at_s, time.monotonic() + wait_s)
            elif flights[node] < MAX_IN_FLIGHT:
                room[node] = self._REQUEST_BYTES
        return room

    def _leader_if_ready(self, lane: Lane[BatchT], now_s: float) -> int:
        """The broker that may get the lane's next batch now, or -1."""
        if not lane.may_send():
            return -1
        if lane.pending:
            may_follow = lane.acknowledged_in == self._transactions and not lane.ignored
            return lane.leader if may_follow and lane.sent < self._BATCHES_IN_FLIGHT else -1
        if now_s >= lane.retry_at_s:
            leader = self._cluster.leaders.get(lane.partition)
            if leader is not None and leader.node_id in self._cluster.brokers:
                return leader.node_id
            self._stale_topics.add(lane.partition[0])
            self._retry_later(lane, leaderless([lane.partition]).message)
        self._wake_at_s = min(self._wake_at_s, lane.retry_at_s)
        return -1

    def _submit(self, node: int, lanes: list[Lane[BatchT]]) -> None:
        transaction, size_bytes = self._transactional, 0
        topics: dict[str, TopicProduceData] = {}
        for lane in lanes:
            batch = lane.queue[lane.sent]
            sequence = lane.next_sequence if lane.sent else lane.sequence
            name, number = lane.partition
            if name not in topics:
                topics[name] = TopicProduceData(name=name, topic_id=lane.topic_id, partition_data=[])
            topics[name].partition_data.append(PartitionProduceData(number, lane.stamped(batch, sequence)))
            size_bytes += batch.size_bytes
            lane.next_sequence = (sequence + batch.count) & SEQUENCE_MASK
            lane.sent += 1
            lane.pending += 1
            lane.leader = node
            del self._waiting[lane]
            if lane.sent < len(lane.queue):
                self._waiting[lane] = None
        request = ProduceRequest(
            transactional_id=None if transaction is None else transaction.transactional_id,
            acks=self.acks,
            timeout_ms=self._request_timeout_ms,
            topic_data=list(topics.values()),
        )
        max_version = None if transaction is None else transaction.max_produce_version
        call = self._cluster.client.submit(self._cluster.address(node), request, max_version)
        self._flights.append(ProduceFlight(call, node, lanes, size_bytes, time.monotonic()))
        if call.done:
            self._wake_at_s = 0.0

    def _refresh_leaders(self) -> None:
        if not self._stale_topics or time.monotonic() < self._metadata_at_s:
            return
        try:
            self._on_metadata(self._cluster.refresh(self._lookup_deadline(), self._stale_topics).topics)
        except (Unreachable, DeadlineExceeded) as error:
            self._trouble = self._trouble or error
        self._stale_topics.clear()
        self._metadata_at_s = time.monotonic() + _METADATA_INTERVAL_S

    # -- responses ---------------------------------------------------------------------------------------------------

    @property
    def has_results(self) -> bool:
        """Whether `collect` has work. Any wait on the cluster's connections may have received responses."""
        is_refused = any(not lane.pending for lane in self._refusals)
        return is_refused or any(flight.call.done for flight in self._flights)

    def await_results(self, wait_s: float) -> None:
        """Wait at most `wait_s` for a response, or until `dispatch` can go on."""
        if self._flights:
            self._cluster.client.turn([flight.call for flight in self._flights], min(wait_s, self.wait_s))
        elif self._waiting:
            time.sleep(min(wait_s, self.wait_s))

    def collect(self) -> list[BatchAppended[BatchT] | BatchRefused[BatchT]]:
        """Returns the results that have arrived, in each lane's order. Raises refusals of a whole request."""
        results: list[BatchAppended[BatchT] | BatchRefused[BatchT]] = []
        done = [flight for flight in self._flights if flight.call.done]
        self._flights = [flight for flight in self._flights if not flight.call.done]
        for flight in done:
            if flight.call.error is None:
                results += self._answered(flight)
            else:
                self._lost(flight, flight.call.error)
        return results + [self._refusals.pop(lane) for lane in list(self._refusals) if not lane.pending]

    def _lost(self, flight: ProduceFlight[BatchT], error: LogctlError) -> None:
        if not isinstance(error, Unreachable | DeadlineExceeded):
            raise error
        for lane in flight.lanes:
            self._stale_topics.add(lane.partition[0])
            if not self._is_ignored(lane, flight.call.sent):
                self._go_back(lane, flight.call.sent, error)

    def _answered(self, flight: ProduceFlight[BatchT]) -> list[BatchAppended[BatchT]]:
        if self.acks == 0:
            return [self._acknowledged(lane, None) for lane in flight.lanes]
        names = {lane.topic_id: lane.partition[0] for lane in flight.lanes}
        by_partition = {
            (topic.name or names.get(topic.topic_id), result.index): result
            for topic in flight.call.result().responses
            for result in topic.partition_responses
        }
        appended = []
        for lane in flight.lanes:
            result = by_partition.get(lane.partition)
            code = errors.NETWORK_EXCEPTION if result is None else result.error_code
            if code in self._ACKNOWLEDGING and not lane.ignored:
                appended.append(self._acknowledged(lane, result))
                continue
            failure = self._judge(lane, code, result)
            if not self._is_ignored(lane, failure.may_be_appended):
                self._failed(lane, code, result, failure)
        return appended

    def _acknowledged(self, lane: Lane[BatchT], result: Any) -> BatchAppended[BatchT]:
        batch = lane.queue.popleft()
        lane.sequence = (lane.sequence + batch.count) & SEQUENCE_MASK
        lane.sent -= 1
        lane.pending -= 1
        lane.acknowledged_in = self._transactions
        lane.in_doubt = max(0, lane.in_doubt - 1)
        if lane.failing_since_s is not None and not lane.in_doubt:
            self._recovered(lane)
        return BatchAppended(lane, batch, result)

    def _recovered(self, lane: Lane[BatchT]) -> None:
        lane.failing_since_s, lane.retry_at_s = None, 0.0
        self.failing.discard(lane)

    def _is_ignored(self, lane: Lane[BatchT], may_be_appended: bool) -> bool:
        """Count a response that acknowledges no batch; True if it follows a failure of its lane."""
        lane.pending -= 1
        if not lane.ignored:
            return False
        if may_be_appended:
            lane.in_doubt = max(lane.in_doubt, 1 + lane.ignored - lane.pending)
        if not lane.pending:
            lane.ignored = 0
        return True

    def _failed(self, lane: Lane[BatchT], code: int, result: Any, failure: SendFailure) -> None:
        self._go_back(lane, failure.may_be_appended, failure.error)
        if failure.is_final:
            self._refuse(lane, code, result)
        elif code not in NOT_YET:
            self._stale_topics.add(lane.partition[0])

    def _refuse(self, lane: Lane[BatchT], code: int, result: Any) -> None:
        self._refusals[lane] = BatchRefused(lane, code, result)
        lane.retry_at_s, lane.acknowledged_in = math.inf, -1

    def _go_back(self, lane: Lane[BatchT], may_be_appended: bool, error: LogctlError) -> None:
        """The first batch has failed; it and the later batches are sent again."""
        lane.in_doubt = max(lane.in_doubt, int(may_be_appended))
        lane.ignored, lane.sent = lane.pending, 0
        self._waiting[lane], self._trouble = None, error
        self._retry_later(lane, error.message)

    def _retry_later(self, lane: Lane[BatchT], problem: str) -> None:
        now_s = time.monotonic()
        if lane.failing_since_s is None:
            lane.failing_since_s = now_s
            self.failing.add(lane)
        backoff_s = min(_MAX_BACKOFF_S, max(_FIRST_BACKOFF_S, (now_s - lane.failing_since_s) / 2))
        lane.retry_at_s = max(lane.retry_at_s, now_s + backoff_s)
        lane.problem = problem
