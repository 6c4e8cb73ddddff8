"""Sends records to one topic: batched by partition, acknowledged, retried without duplicates.

Theory of operation
-------------------
`add` puts a record into the open batch of its partition's lane; a full batch is sealed, and sent as `batch_sender.py`
describes. Each lane has at most one batch on its way, so the order of a partition cannot change when a batch is
repeated, also without a producer id. While answers are awaited the caller goes on adding; when a lane has two sealed
batches waiting, `add` waits with it.

With acks=all and a cluster that hands out producer ids, batches carry (producer id, epoch, sequence): the broker drops
what it already has (KIP-98), so every batch without an answer may be sent again. Without that, a batch is repeated only
when the broker answered that it did not append it; every other lost batch is counted as unknown.

    sealed -> on its way -> acknowledged
                  |-> repeated   (moved leader, lost connection, ...: until the batch's deadline)
                  |-> split      (MESSAGE_TOO_LARGE, more than one record)
                  |-> failed     (the broker refused these records: counted, with their line numbers)
                  `-> unknown    (time ran out with an attempt unanswered: production halts)

A leader whose quota is exceeded returns a throttle time (KIP-219). Until it has passed nothing is sent there, and the
time does not count against the batches that wait for it.

Between batches the metadata is read again every few seconds, so that keys are placed among added partitions as other
clients place them.

A batch with an unknown outcome must not be followed by one with the same sequence numbers: the broker could treat the
second as a duplicate of the first. So production halts there; what was not sent is counted as such.

The producers of a `TransactionalProducer` (client/transactions) take their producer id and epoch from it. A transaction
must not commit without one of its records, so there the first refused record halts production too.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Final, NamedTuple, Protocol

from logctl.client.connection.dial import AdvertisedUnreachable
from logctl.client.consuming.read_errors import partition_text
from logctl.client.deadline import Deadline
from logctl.client.names import check_name, unknown_topics
from logctl.client.producing.auto_created import request_creation
from logctl.client.producing.batch_sender import (
    NOT_YET,
    TOO_LARGE,
    BatchAppended,
    BatchRefused,
    BatchSender,
    Lane,
    ProduceFlight,
    SendFailure,
    SendingTransaction,
)
from logctl.client.producing.lanes import Batch, OpenLane, fill_open_batches, position_text, record_bytes
from logctl.client.producing.partitioner import DEFAULT_PARTITIONER, Sticky, key_hashes, partition_for
from logctl.client.routing import METADATA_MAX_AGE_S, Cluster, refusal
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, DeadlineExceeded, LogctlError, OperationFailed, Unreachable, UsageError
from logctl.security.route import TunnelDown
from logctl.wire import errors
from logctl.wire.primitives import ZERO_UUID
from logctl.wire.records import NewRecord, RecordRun

BATCH_BYTES: Final = 768 << 10
_SEALED_MAX: Final = 2
_IDLE_S: Final = 1.0
_SENTENCES_MAX: Final = 20

_NOT_APPENDED: Final = NOT_YET | {
    errors.NOT_LEADER_OR_FOLLOWER,
    errors.LEADER_NOT_AVAILABLE,
    errors.FENCED_LEADER_EPOCH,
    errors.UNKNOWN_TOPIC_OR_PARTITION,
    errors.UNKNOWN_TOPIC_ID,
    errors.KAFKA_STORAGE_ERROR,
    errors.THROTTLING_QUOTA_EXCEEDED,
    errors.BROKER_NOT_AVAILABLE,
    errors.CORRUPT_MESSAGE,
}
"""The broker did not take the batch, and may do so later or elsewhere: repeated whatever the guarantees."""

_PERHAPS_APPENDED: Final = frozenset(
    (errors.REQUEST_TIMED_OUT, errors.NOT_ENOUGH_REPLICAS_AFTER_APPEND, errors.NETWORK_EXCEPTION)
)
_SEQUENCE_LOST: Final = frozenset((errors.OUT_OF_ORDER_SEQUENCE_NUMBER, errors.UNKNOWN_PRODUCER_ID))


class ProduceOptions(NamedTuple):
    """acks: 0, 1 or -1 (all). `timeout_s`: how long one batch may take, repetitions included. `idempotent`: ask for a
    producer id where acks and cluster allow it. `batch_bytes`: when a batch is full. `input_unit`: what a record's
    number counts, such as 'input line'; without a unit, failures do not show the number."""

    acks: int = -1
    compression: str = "none"
    timeout_s: float = 30.0
    idempotent: bool = True
    batch_bytes: int = BATCH_BYTES
    input_unit: str = ""
    partitioner: str = DEFAULT_PARTITIONER


@dataclass(slots=True)
class Tally:
    """What became of the records so far. `failures` are the first sentences, one per refusal."""

    taken: int = 0
    acknowledged: int = 0
    failed: int = 0
    unknown: int = 0
    failures: list[str] = field(default_factory=list)
    offsets: dict[int, tuple[int, int]] = field(default_factory=dict)
    kafka_names: set[str] = field(default_factory=set)
    """Kafka's names of the refusals."""

    @property
    def unsent(self) -> int:
        return self.taken - self.acknowledged - self.failed - self.unknown


class ProducerTransaction(SendingTransaction, Protocol):
    """The transaction that a producer writes in. `identity`: producer id and epoch."""

    identity: tuple[int, int]

    def add_partitions(self, topic: str, numbers: Iterable[int]) -> None:
        """Called before records are sent to these partitions."""

    def fail(self, error: LogctlError) -> LogctlError:
        """Mark the transaction as failed, and return the error to raise."""


def new_producer_id(cluster: Cluster, deadline: Deadline) -> tuple[int, tuple[int, int]]:
    """Ask for the id and epoch of an idempotent producer; returns the error code and both."""
    from logctl.wire.messages.init_producer_id import InitProducerIdRequest

    response = cluster.ask(InitProducerIdRequest(transactional_id=None, transaction_timeout_ms=0x7FFFFFFF), deadline)
    return response.error_code, (response.producer_id, response.producer_epoch)


class Producer(BatchSender[Batch]):
    """Sends to one topic; see the module's theory of operation. `now_ms` gives timestamps and chance; `on_done` is
    called with the lines of each acknowledged batch."""

    _BATCHES_IN_FLIGHT = 1
    _REQUEST_BYTES = 16 << 20

    def __init__(
        self,
        cluster: Cluster,
        topic: str,
        options: ProduceOptions,
        now_ms: Callable[[], int],
        on_done: Callable[[list[int]], None] | None = None,
        transaction: ProducerTransaction | None = None,
    ) -> None:
        check_name(topic)
        super().__init__(cluster, options.timeout_s, options.acks, transaction)
        self._transaction = transaction
        self._turned_s = time.monotonic()
        self._on_done = on_done
        self.topic = topic
        self.tally = Tally()
        self._options = options
        self._now_ms = now_ms
        self._sticky = Sticky(now_ms())
        self._sticky_place = -1
        self._lanes: list[OpenLane] = []
        self._metadata_age = Deadline(METADATA_MAX_AGE_S)
        self._between_batches = True
        self._halted: LogctlError | None = None

    @property
    def idempotent(self) -> bool:
        return bool(self._lanes) and self._lanes[0].identity[0] >= 0

    @property
    def options(self) -> ProduceOptions:
        return self._options

    def use_partitioner(self, name: str) -> None:
        """Place the keys of further records by this partitioner."""
        self._options = self._options._replace(partitioner=name)

    def partition_of(self, key: bytes) -> int:
        """Return the partition that the partitioner gives a key."""
        return partition_for(key, len(self._lanes), self._options.partitioner)

    def open(self, deadline: Deadline, partition: int | None = None) -> None:
        """Fetch the partitions and a producer id; `partition` is one that will be asked for. Where the cluster
        creates topics by itself, one that does not exist is created.

        Raises OperationFailed, with near names, for an unknown topic, and UsageError for a partition it does not have.
        """
        found = self._cluster.refresh(deadline, (self.topic,)).topics[0]
        if found.error_code == errors.UNKNOWN_TOPIC_OR_PARTITION:
            names = [entry.name for entry in self._cluster.refresh(deadline, None).topics]
            found = request_creation(self._cluster, self.topic, deadline)
            if found is None:
                raise unknown_topics([self.topic], names)
        if found.error_code not in (errors.NONE, errors.LEADER_NOT_AVAILABLE):
            raise refusal(f"topic {self.topic}", found.error_code, name=self.topic)
        identity = self._new_identity(deadline)
        self._lanes = [OpenLane((self.topic, number), identity) for number in range(len(found.partitions))]
        self._place(None, partition)

    def _new_identity(self, deadline: Deadline) -> tuple[int, int]:
        if self._transaction is not None:
            return self._transaction.identity
        wanted = self._options.idempotent and self._options.acks == -1
        if not wanted or not self._cluster.offers("InitProducerId"):
            return -1, -1
        code, identity = new_producer_id(self._cluster, deadline)
        if code not in (errors.NONE, errors.CLUSTER_AUTHORIZATION_FAILED):
            raise refusal("cannot get a producer id", code)
        return (-1, -1) if code else identity

    # -- taking records ----------------------------------------------------------------------------------------------

    def add(self, record: NewRecord, line: int, partition: int | None = None) -> None:
        """Take one record; `line` names it in failures. Waits while its partition is too far behind.

        Raises UsageError for a partition the topic does not have, and what halted production, if anything did.
        """
        is_unknown = partition is not None and partition >= len(self._lanes)
        if is_unknown or (self._between_batches and self._metadata_age.expired):
            self._add_new_partitions()
        self._between_batches = False
        key, value, headers, timestamp = record
        lane = self._lanes[self._place(key, partition, line)]
        lane.records.append((key, value, headers, self._now_ms()) if timestamp < 0 else record)
        lane.lines.append(line)
        lane.open_bytes += record_bytes(record)
        self.tally.taken += 1
        if lane.open_bytes >= self._options.batch_bytes:
            self._seal(lane)
            self._turn(0.0)
            while len(lane.queue) - lane.sent >= _SEALED_MAX:
                self._turn(1.0)

    def add_run(self, run: RecordRun, first_line: int, partition: int | None = None) -> None:
        """As `add` for the records of consecutive lines, but the clock is read once between two full batches."""
        end_line, place = first_line + len(run.keys), partial(self._place, None, partition)
        hashes = key_hashes(run.keys, self._options.partitioner) if partition is None else [None] * len(run.keys)
        rows = zip(range(first_line, end_line), run.keys, run.values, hashes, strict=True)
        row = next(rows, None)
        while row is not None:
            line, key, value, _ = row
            self.add(NewRecord(key, value, run.headers, run.timestamp), line, partition)
            if self._between_batches:
                row = next(rows, None)
                continue
            shared = run.headers, self._now_ms() if run.timestamp < 0 else run.timestamp
            row = fill_open_batches(self._lanes, rows, shared, self._options.batch_bytes, place)
            self.tally.taken += (end_line if row is None else row[0]) - line - 1

    def _add_new_partitions(self) -> None:
        """A Metadata request that times out closes its connection, so it waits until no batch is on its way."""
        while self._flights:
            self._turn(1.0)
        try:
            found = self._cluster.refresh(Deadline(METADATA_MAX_AGE_S), (self.topic,)).topics[0]
        except Unreachable, DeadlineExceeded:
            return  # sending reports a cluster that stays away
        finally:
            self._metadata_age.renew()
        identity, added = self._lanes[0].identity, range(len(self._lanes), len(found.partitions))
        self._lanes += [OpenLane((self.topic, number), identity) for number in added]

    def _place(self, key: bytes | None, partition: int | None, line: int | None = None) -> int:
        count = len(self._lanes)
        if partition is not None:
            if not 0 <= partition < count:
                held = f"topic {self.topic} has partitions 0 to {count - 1}"
                where = "" if line is None else position_text(self._options.input_unit, [line])
                raise UsageError(f"{where}{held}; there is no partition {partition}")
            return partition
        if key is not None:
            return self.partition_of(key)
        if self._sticky_place < 0:
            self._sticky_place = self._sticky.current(self._available())
        return self._sticky_place

    def _available(self) -> list[int]:
        leaders = self._cluster.leaders
        numbers = range(len(self._lanes))
        return [number for number in numbers if leaders[self.topic, number].node_id >= 0] or list(numbers)

    def _seal(self, lane: OpenLane) -> None:
        if not lane.records:
            return
        deadline, encoding = Deadline(self._options.timeout_s), (self._options.compression, bool(self._transaction))
        self.enqueue(lane, Batch(lane.records, lane.lines, lane.open_bytes, deadline, encoding))
        lane.records, lane.lines, lane.open_bytes = [], [], 0
        self._between_batches = True
        self._sticky.move_on()
        self._sticky_place = -1

    def send(self) -> None:
        """Start sending everything taken so far, without waiting. Raises what halted production."""
        for lane in self._lanes:
            self._seal(lane)
        self._turn(0.0)

    def flush(self) -> None:
        """Send everything taken so far and wait for what becomes of it. Raises what halted production."""
        for lane in self._lanes:
            self._seal(lane)
        while self._flights or self._waiting:
            self._turn(1.0)
        if self._halted is not None:
            raise self._halted

    def pause(self, wait_s: float) -> None:
        """Send what was taken so far, but for what lies behind a batch on its way, and let at most `wait_s` pass while
        answers come in."""
        for lane in self._lanes:
            if not lane.queue:
                self._seal(lane)
        if self._flights or self._waiting:
            self._turn(wait_s)
        else:
            Deadline(wait_s).pause(wait_s)

    def abandon(self) -> None:
        """Stop here: what is on its way counts as unknown."""
        self.tally.unknown += sum(lane.queue[0].count for flight in self._flights for lane in flight.lanes)
        self._flights.clear()

    def await_responses(self, deadline: Deadline) -> None:
        """Wait for the requests on their way, and send no more."""
        self._cluster.client.wait([flight.call for flight in self._flights], deadline)

    def restart(self, identity: tuple[int, int]) -> None:
        """Begin the next transaction: without queued records, with a new tally, and no longer halted."""
        for number, old in enumerate(self._lanes):
            self._lanes[number] = lane = OpenLane(old.partition, identity)
            lane.sequence = old.sequence if identity == old.identity else 0
        self.reset()
        self._halted = None
        self.tally = Tally()

    # -- sending -----------------------------------------------------------------------------------------------------

    def _turn(self, wait_s: float) -> None:
        """Send what may be sent, wait at most `wait_s` for an answer, and settle what came. Raises what halts."""
        if self._halted is not None:
            raise self._halted
        self._discount_idle_time()
        self.dispatch()
        throttled = self._throttled_lanes()
        self.await_results(wait_s)
        self._settle()
        for lane in throttled + self._throttled_lanes():
            for batch in lane.queue:
                batch.deadline.renew()
        self._expire()
        self._turned_s = time.monotonic()

    def _throttled_lanes(self) -> list[OpenLane]:
        """Returns the lanes whose leader's quota asks for a pause, and reports the pause where it keeps a batch back.
        A throttling broker also leaves the requests unread that were sent before the throttle time was known."""
        cluster, throttled = self._cluster, []
        for node, broker in cluster.brokers.items():
            if wait_s := cluster.client.throttled_s(broker.address):
                led = [lane for lane in self._lanes if lane.queue and cluster.leaders[lane.partition].node_id == node]
                if not all(lane.sent for lane in led):
                    cluster.client.on_throttle(broker.address, wait_s)
                throttled += led
        return throttled

    def _discount_idle_time(self) -> None:
        """Nothing is sent while the caller does other work, so that time does not count against the batches."""
        idle_s = time.monotonic() - self._turned_s
        if idle_s >= _IDLE_S:
            for deadline in {batch.deadline for lane in self._lanes for batch in lane.queue}:
                deadline.extend(min(idle_s, deadline.elapsed_s))

    def _lookup_deadline(self) -> Deadline:
        deadlines = [lane.queue[0].deadline for lane in self._waiting]
        earliest = min(deadlines, key=lambda deadline: deadline.left_s, default=Deadline(self._options.timeout_s))
        return earliest.at_most(5.0)

    def _prepare(self, lanes: list[Lane[Batch]]) -> list[Lane[Batch]]:
        if self._transaction is not None:
            self._transaction.add_partitions(self.topic, [lane.partition[1] for lane in lanes])
        for lane in lanes:
            lane.topic_id = self._cluster.topic_ids.get(self.topic, ZERO_UUID)
        return lanes

    # -- settling ----------------------------------------------------------------------------------------------------

    def _lost(self, flight: ProduceFlight[Batch], error: LogctlError) -> None:
        if isinstance(error, Unreachable) and not self._cluster.is_cut_off(error):
            super()._lost(flight, error)
            return
        self._halt(error)
        for lane in flight.lanes:
            lane.sent = lane.pending = 0

    def _judge(self, lane: Lane[Batch], code: int, result: Any) -> SendFailure:
        may_be_appended = result is not None and code in _PERHAPS_APPENDED
        is_final = not (may_be_appended or code in _NOT_APPENDED)
        return SendFailure(super()._judge(lane, code, result).error, may_be_appended, is_final)

    def _settle(self) -> None:
        for outcome in self.collect():
            if isinstance(outcome, BatchAppended):
                self._count_acknowledged(outcome.lane, outcome.batch, outcome.result)
            else:
                self.replace_first(outcome.lane, self._remainder(outcome))
        for lane in [lane for lane in self.failing if lane.in_doubt]:
            if lane.identity[0] < 0:
                self._count_unknown(lane)
                hint = "use --acks all, without --no-idempotent: an idempotent producer can retry safely"
                self._halt(DeadlineExceeded(f"{lane.problem}; not retried: a retry could duplicate records", hint))

    def _count_acknowledged(self, lane: Lane[Batch], batch: Batch, result: Any) -> None:
        self.tally.acknowledged += batch.count
        if self._on_done is not None:
            self._on_done(batch.lines)
        if result is not None and result.base_offset >= 0:
            first, _ = self.tally.offsets.get(lane.partition[1], (result.base_offset, 0))
            self.tally.offsets[lane.partition[1]] = first, result.base_offset + batch.count - 1

    def _count_unknown(self, lane: Lane[Batch]) -> None:
        self.tally.unknown += lane.queue[0].count
        self.replace_first(lane, [])

    def _remainder(self, refused: BatchRefused[Batch]) -> list[Batch]:
        """Returns what is sent in place of a refused batch, and counts the other records."""
        lane, code, result = refused
        batch, where = lane.queue[0], partition_text(lane.partition)
        error = refusal(where, code, refused.message, name=self.topic)
        if result is None:
            self._fail_batch(batch, f"write unconfirmed: the produce response omits {where}")
        elif code in TOO_LARGE and batch.count > 1:
            return [batch.part(range(batch.count // 2)), batch.part(range(batch.count // 2, batch.count))]
        elif code == errors.INVALID_RECORD and result.record_errors:
            return self._without_refused(batch, result.record_errors)
        elif code in _SEQUENCE_LOST and not lane.in_doubt and self._transaction is None:
            lane.identity, lane.sequence = self._new_identity(batch.deadline), 0
            return [batch]
        elif isinstance(error, AccessDenied) or lane.in_doubt:
            self.tally.unknown += batch.count if lane.in_doubt else 0
            self._halt(error)
        elif code == errors.UNSUPPORTED_FOR_MESSAGE_FORMAT and self.idempotent and self._transaction is None:
            hint = "the topic's message.format.version is older than 0.11: add --no-idempotent"
            self._fail_batch(batch, f"{error} ({hint})")
        else:
            self._fail_batch(batch, str(error), error.kafka_name)
        return []

    def _without_refused(self, batch: Batch, record_errors: Iterable[Any]) -> list[Batch]:
        refused = {entry.batch_index: entry.batch_index_error_message for entry in record_errors}
        for index, message in refused.items():
            if 0 <= index < batch.count:
                reason = message or "the broker refused the record"
                self._fail(1, position_text(self._options.input_unit, [batch.lines[index]]) + reason, "INVALID_RECORD")
        kept = [index for index in range(batch.count) if index not in refused]
        return [batch.part(kept)] if 0 < len(kept) < batch.count else []

    def _fail_batch(self, batch: Batch, sentence: str, kafka_name: str = "") -> None:
        self._fail(batch.count, position_text(self._options.input_unit, batch.lines) + sentence, kafka_name)

    def _fail(self, count: int, sentence: str, kafka_name: str = "") -> None:
        self.tally.failed += count
        self.tally.kafka_names.add(kafka_name)
        if len(self.tally.failures) < _SENTENCES_MAX:
            self.tally.failures.append(sentence)
        if self._transaction is not None:
            error = OperationFailed(sentence)
            error.kafka_name, error.resource_name = kafka_name, self.topic
            self._halt(error)

    def _expire(self) -> None:
        """End the batches that have passed their deadline: those on their way are unknown, the others were not sent."""
        for flight in self._flights:
            if flight.lanes[0].queue[0].deadline.expired:
                link = flight.call.link
                self._halt(DeadlineExceeded(link.explain_silence() if link else "the broker did not answer in time"))
                return
        for lane in self._waiting:
            if not lane.sent and lane.queue[0].deadline.expired:
                self._halt(self._too_late(lane))
                if lane.in_doubt:
                    self._count_unknown(lane)
                return

    def _too_late(self, lane: Lane[Batch]) -> LogctlError:
        leader, where = self._cluster.leaders[lane.partition].node_id, partition_text(lane.partition)
        why = (
            "the partition has no leader"
            if leader < 0
            else f"the partition's leader, broker {leader}, did not accept the records ({self._trouble})"
        )
        kind = Unreachable if isinstance(self._trouble, Unreachable) else OperationFailed
        return kind(
            f"{where}: records could not be written within {self._options.timeout_s:g} s; {why}",
            self._trouble.hint
            if isinstance(self._trouble, AdvertisedUnreachable | TunnelDown)
            else f"check the partition's leader and replicas with {Command('topic describe')}",
        )

    def _halt(self, error: LogctlError) -> None:
        if self._halted is None:
            self._halted = error if self._transaction is None else self._transaction.fail(error)
