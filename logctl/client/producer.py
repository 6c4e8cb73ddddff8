"""Sends records to one topic: batched by partition, acknowledged, retried without duplicates.

Theory of operation
-------------------
`add` puts a record into the open batch of its partition's lane; a full batch is sealed. Each lane has at most one batch
on its way, so the order of a partition cannot change when a batch is repeated. All sealed batches for
one leader share one request. While answers are awaited the caller goes on adding; when a lane has two sealed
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

from logctl.client.auto_created import request_creation
from logctl.client.connections import Lost
from logctl.client.deadline import Backoff, Deadline, request_timeout_ms
from logctl.client.lanes import Batch, Flight, Lane, fill_open_batches, position_text, record_bytes
from logctl.client.names import check_name, near_names, unknown_topics
from logctl.client.partitioner import Sticky, key_hashes, partition_for
from logctl.client.routing import METADATA_MAX_AGE_S, Cluster, refusal
from logctl.common.errors import AccessDenied, DeadlineExceeded, LogctlError, OperationFailed, Unreachable, UsageError
from logctl.wire import errors
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from logctl.wire.records import NewRecord, RecordRun, build_batch

BATCH_BYTES: Final = 768 << 10
_REQUEST_BYTES: Final = 16 << 20
_SEALED_MAX: Final = 2
_IDLE_S: Final = 1.0
_SENTENCES_MAX: Final = 20

_NOT_APPENDED: Final = frozenset(
    (
        errors.NOT_LEADER_OR_FOLLOWER,
        errors.LEADER_NOT_AVAILABLE,
        errors.FENCED_LEADER_EPOCH,
        errors.UNKNOWN_TOPIC_OR_PARTITION,
        errors.UNKNOWN_TOPIC_ID,
        errors.NOT_ENOUGH_REPLICAS,
        errors.KAFKA_STORAGE_ERROR,
        errors.THROTTLING_QUOTA_EXCEEDED,
        errors.BROKER_NOT_AVAILABLE,
        errors.CORRUPT_MESSAGE,
        errors.CONCURRENT_TRANSACTIONS,
        errors.COORDINATOR_LOAD_IN_PROGRESS,
        errors.COORDINATOR_NOT_AVAILABLE,
        errors.NOT_COORDINATOR,
    )
)
"""The broker did not take the batch, and may do so later or elsewhere: repeated whatever the guarantees."""

_PERHAPS_APPENDED: Final = frozenset(
    (errors.REQUEST_TIMED_OUT, errors.NOT_ENOUGH_REPLICAS_AFTER_APPEND, errors.NETWORK_EXCEPTION)
)
_TOO_LARGE: Final = frozenset((errors.MESSAGE_TOO_LARGE, errors.RECORD_LIST_TOO_LARGE))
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


@dataclass(slots=True)
class Tally:
    """What became of the records so far. `failures` are the first sentences, one per refusal."""

    taken: int = 0
    acknowledged: int = 0
    failed: int = 0
    unknown: int = 0
    failures: list[str] = field(default_factory=list)
    offsets: dict[int, tuple[int, int]] = field(default_factory=dict)

    @property
    def unsent(self) -> int:
        return self.taken - self.acknowledged - self.failed - self.unknown


class ProducerTransaction(Protocol):
    """The transaction that a producer writes in. `identity`: producer id and epoch."""

    transactional_id: str
    identity: tuple[int, int]

    @property
    def max_produce_version(self) -> int | None: ...

    def add_partitions(self, topic: str, numbers: Iterable[int]) -> None:
        """Called before records are sent to these partitions."""

    def fail(self, error: LogctlError) -> LogctlError:
        """Mark the transaction as failed, and return the error to raise."""


class Producer:
    """Sends to one topic; see the module's theory of operation. `now_ms` gives timestamps and chance; `on_done` is
    called with the lines of each acknowledged batch."""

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
        self._transaction = transaction
        self._turned_s = time.monotonic()
        self._on_done = on_done
        self.topic = topic
        self.tally = Tally()
        self.created: list[str] | None = None
        self._cluster = cluster
        self._options = options
        self.acks = options.acks
        self._now_ms = now_ms
        self._sticky = Sticky(now_ms())
        self._sticky_place = -1
        self._lanes: list[Lane] = []
        self._flights: list[Flight] = []
        self._leaders_stale = False
        self._metadata_age = Deadline(METADATA_MAX_AGE_S)
        self._between_batches = True
        self._backoff = Backoff()
        self._halted: LogctlError | None = None
        self._trouble: LogctlError | None = None

    @property
    def idempotent(self) -> bool:
        return bool(self._lanes) and self._lanes[0].identity[0] >= 0

    def open(self, deadline: Deadline, partition: int | None = None) -> None:
        """Fetch the partitions and a producer id; `partition` is one that will be asked for. Where the cluster
        creates topics by itself, one that does not exist is created; `created` holds existing names like it then.

        Raises OperationFailed, with near names, for an unknown topic, and UsageError for a partition it does not have.
        """
        found = self._cluster.refresh(deadline, (self.topic,)).topics[0]
        if found.error_code == errors.UNKNOWN_TOPIC_OR_PARTITION:
            names = [entry.name for entry in self._cluster.refresh(deadline, None).topics]
            found = request_creation(self._cluster, self.topic, deadline)
            if found is None:
                raise unknown_topics([self.topic], names)
            self.created = near_names(self.topic, names)
        if found.error_code not in (errors.NONE, errors.LEADER_NOT_AVAILABLE):
            raise refusal(f"topic {self.topic}", found.error_code)
        identity = self._new_identity(deadline)
        self._lanes = [Lane(number, identity) for number in range(len(found.partitions))]
        self._place(None, partition)

    def _new_identity(self, deadline: Deadline) -> tuple[int, int]:
        if self._transaction is not None:
            return self._transaction.identity
        wanted = self._options.idempotent and self._options.acks == -1
        if not wanted or not self._cluster.offers("InitProducerId"):
            return -1, -1
        from logctl.wire.messages.init_producer_id import InitProducerIdRequest

        request = InitProducerIdRequest(transactional_id=None, transaction_timeout_ms=0x7FFFFFFF)
        response = self._cluster.ask(request, deadline)
        if response.error_code == errors.CLUSTER_AUTHORIZATION_FAILED:
            return -1, -1
        if response.error_code:
            raise refusal("cannot get a producer id", response.error_code)
        return response.producer_id, response.producer_epoch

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
            while len(lane.sealed) >= _SEALED_MAX:
                self._turn(1.0)

    def add_run(self, run: RecordRun, first_line: int, partition: int | None = None) -> None:
        """As `add` for the records of consecutive lines, but the clock is read once between two full batches."""
        end_line, place = first_line + len(run.keys), partial(self._place, None, partition)
        hashes = key_hashes(run.keys) if partition is None else [None] * len(run.keys)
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
        except (Unreachable, DeadlineExceeded):
            return  # sending reports a cluster that stays away
        finally:
            self._metadata_age.renew()
        identity = self._lanes[0].identity
        self._lanes += [Lane(number, identity) for number in range(len(self._lanes), len(found.partitions))]

    def _place(self, key: bytes | None, partition: int | None, line: int | None = None) -> int:
        count = len(self._lanes)
        if partition is not None:
            if not 0 <= partition < count:
                held = f"topic {self.topic} has partitions 0 to {count - 1}"
                where = "" if line is None else position_text(self._options.input_unit, [line])
                raise UsageError(f"{where}{held}; there is no partition {partition}")
            return partition
        if key is not None:
            return partition_for(key, count)
        if self._sticky_place < 0:
            self._sticky_place = self._sticky.current(self._available())
        return self._sticky_place

    def _available(self) -> list[int]:
        leaders = self._cluster.leaders
        led = [lane.number for lane in self._lanes if leaders[self.topic, lane.number].node_id >= 0]
        return led or [lane.number for lane in self._lanes]

    def _seal(self, lane: Lane) -> None:
        if not lane.records:
            return
        deadline = Deadline(self._options.timeout_s)
        lane.sealed.append(Batch(lane.records, lane.lines, lane.open_bytes, deadline))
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
        while self._flights or any(lane.sealed for lane in self._lanes):
            self._turn(1.0)
        if self._halted is not None:
            raise self._halted

    def pause(self, wait_s: float) -> None:
        """Send what was taken so far, but for what lies behind a batch on its way, and let at most `wait_s` pass while
        answers come in."""
        for lane in self._lanes:
            if not lane.sealed and not lane.flying:
                self._seal(lane)
        if self._flights or any(lane.sealed for lane in self._lanes):
            self._turn(wait_s)
        else:
            Deadline(wait_s).pause(wait_s)

    def abandon(self) -> None:
        """Stop here: what is on its way counts as unknown."""
        for flight in self._flights:
            for _, batch in flight.loads:
                self.tally.unknown += len(batch.records)
        self._flights.clear()

    def await_responses(self, deadline: Deadline) -> None:
        """Wait for the requests on their way, and send no more."""
        self._cluster.client.wait([flight.call for flight in self._flights], deadline)

    def restart(self, identity: tuple[int, int]) -> None:
        """Begin the next transaction: without queued records, with a new tally, and no longer halted."""
        for lane in self._lanes:
            lane.restart(identity)
        self._flights.clear()
        self._halted = self._trouble = None
        self.tally = Tally()

    # -- sending -----------------------------------------------------------------------------------------------------

    def _turn(self, wait_s: float) -> None:
        """Send what may be sent, wait at most `wait_s` for an answer, and settle what came. Raises what halts."""
        if self._halted is not None:
            raise self._halted
        self._discount_idle_time()
        if self._leaders_stale:
            self._relearn()
        throttled_s = self._dispatch()
        if self._flights:
            self._cluster.client.turn([flight.call for flight in self._flights], wait_s)
            self._collect()
        elif throttled_s:
            Deadline(wait_s).pause(min(throttled_s.values()))
        self._discount_throttle(throttled_s)
        self._expire()
        self._turned_s = time.monotonic()

    def _discount_throttle(self, waiting: Iterable[int]) -> None:
        """A throttling broker also leaves the requests unread that were sent before the throttle time was known."""
        unread = [load for one in self._flights if one.call.link and one.call.link.throttled_s for load in one.loads]
        lanes = [*(self._lanes[number] for number in waiting), *(lane for lane, _ in unread)]
        for batch in [*(batch for _, batch in unread), *(batch for lane in lanes for batch in lane.sealed)]:
            batch.deadline.renew()

    def _discount_idle_time(self) -> None:
        """Nothing is sent while the caller does other work, so that time does not count against the batches."""
        idle_s = time.monotonic() - self._turned_s
        if idle_s >= _IDLE_S:
            flying = [batch for flight in self._flights for _, batch in flight.loads]
            batches = [*flying, *(batch for lane in self._lanes for batch in lane.sealed)]
            for deadline in {batch.deadline for batch in batches}:
                deadline.extend(min(idle_s, deadline.elapsed_s))

    def _relearn(self) -> None:
        waiting = [lane.sealed[0].deadline for lane in self._lanes if lane.sealed]
        deadline = min(waiting, key=lambda one: one.left_s, default=Deadline(self._options.timeout_s))
        self._backoff.pause(deadline)
        try:
            self._cluster.refresh(deadline.at_most(5.0), (self.topic,))
        except (Unreachable, DeadlineExceeded) as failure:
            self._trouble = self._trouble or failure
            return
        self._leaders_stale = False

    def _dispatch(self) -> dict[int, float]:
        """Send what each leader may get; answers the partitions that a quota has wait, and for how long."""
        ready = {lane.number: lane for lane in self._lanes if lane.sealed and not lane.flying}
        if ready and self._transaction is not None:
            self._transaction.add_partitions(self.topic, ready)
        grouped = self._cluster.by_leader((self.topic, number) for number in ready)
        if grouped.pop(-1, None):
            self._leaders_stale = True
        throttled_s: dict[int, float] = {}
        for node, places in grouped.items():
            if wait_s := self._throttled_s(node):
                throttled_s.update({number: wait_s for _, number in places})
                continue
            loads: list[tuple[Lane, Batch]] = []
            size_bytes = 0
            for _, number in places:
                batch = ready[number].sealed[0]
                if loads and size_bytes + batch.size_bytes > _REQUEST_BYTES:
                    break
                loads.append((ready[number], ready[number].sealed.popleft()))
                size_bytes += batch.size_bytes
            self._send(node, loads)
        return throttled_s

    def _throttled_s(self, node: int) -> float:
        """How long the quota of a broker still has its partitions wait; reported to the client's observer."""
        client, address = self._cluster.client, self._cluster.address(node)
        wait_s = client.throttled_s(address)
        if wait_s:
            client.on_throttle(address, wait_s)
        return wait_s

    def _send(self, node: int, loads: list[tuple[Lane, Batch]]) -> None:
        data, transaction = [], self._transaction
        for lane, batch in loads:
            lane.flying = True
            producer_id, epoch = lane.identity
            records = build_batch(
                batch.records,
                compression=self._options.compression,
                producer_id=producer_id,
                producer_epoch=epoch,
                base_sequence=lane.sequence if producer_id >= 0 else -1,
                transactional=transaction is not None,
            )
            data.append(PartitionProduceData(index=lane.number, records=records))
        topic_id = self._cluster.topic_ids.get(self.topic, bytes(16))
        request = ProduceRequest(
            transactional_id=None if transaction is None else transaction.transactional_id,
            acks=self._options.acks,
            timeout_ms=request_timeout_ms(self._options.timeout_s),
            topic_data=[TopicProduceData(name=self.topic, topic_id=topic_id, partition_data=data)],
        )
        max_version = None if transaction is None else transaction.max_produce_version
        call = self._cluster.client.submit(self._cluster.address(node), request, max_version)
        self._flights.append(Flight(call, loads))

    # -- settling ----------------------------------------------------------------------------------------------------

    def _collect(self) -> None:
        landed = [flight for flight in self._flights if flight.call.done]
        self._flights = [flight for flight in self._flights if not flight.call.done]
        for flight in landed:
            for lane, _ in flight.loads:
                lane.flying = False
            if flight.call.error is not None:
                self._lost(flight)
            elif self._options.acks == 0:
                for _, batch in flight.loads:
                    self.tally.acknowledged += len(batch.records)
                    self._tell_done(batch)
            else:
                self._settle(flight)

    def _look_again(self, trouble: LogctlError) -> None:
        self._leaders_stale = True
        self._trouble = trouble

    def _lost(self, flight: Flight) -> None:
        error = flight.call.error
        assert error is not None
        if not isinstance(error, Unreachable):
            self._halt(error)
            for lane, batch in flight.loads:
                lane.sealed.appendleft(batch)
            return
        self._look_again(error)
        for lane, batch in flight.loads:
            self._doubt_or_repeat(lane, batch, flight.call.sent, Lost(str(error)))

    def _doubt_or_repeat(self, lane: Lane, batch: Batch, perhaps_appended: bool, error: LogctlError) -> None:
        batch.doubtful = batch.doubtful or perhaps_appended
        if not perhaps_appended or lane.identity[0] >= 0:
            lane.sealed.appendleft(batch)
        else:
            self.tally.unknown += len(batch.records)
            hint = "use --acks all, without --no-idempotent: an idempotent producer can retry safely"
            self._halt(DeadlineExceeded(f"{error.message}; not retried: a retry could duplicate records", hint))

    def _settle(self, flight: Flight) -> None:
        answers = {
            entry.index: entry for topic in flight.call.response.responses for entry in topic.partition_responses
        }
        for lane, batch in flight.loads:
            answer = answers.get(lane.number)
            if answer is None:
                where = f"partition {lane.number} of {self.topic}"
                self._refused(lane, batch, f"write unconfirmed: the produce response omits {where}")
            else:
                self._settle_one(lane, batch, answer)

    def _settle_one(self, lane: Lane, batch: Batch, answer: Any) -> None:
        code = answer.error_code
        if code in (errors.NONE, errors.DUPLICATE_SEQUENCE_NUMBER):
            self._acknowledged(lane, batch, answer.base_offset)
        elif code in _NOT_APPENDED:
            self._look_again(refusal(self._where(lane), code))
            lane.sealed.appendleft(batch)
        elif code in _PERHAPS_APPENDED:
            self._look_again(refusal(self._where(lane), code))
            self._doubt_or_repeat(lane, batch, True, refusal(self._where(lane), code))
        elif code in _TOO_LARGE and len(batch.records) > 1:
            self._split(lane, batch)
        elif code == errors.INVALID_RECORD and answer.record_errors:
            self._drop_refused(lane, batch, answer.record_errors)
        elif code in _SEQUENCE_LOST and not batch.doubtful and self._transaction is None:
            lane.identity, lane.sequence = self._new_identity(batch.deadline), 0
            lane.sealed.appendleft(batch)
        else:
            self._refused_by_code(lane, batch, code, answer.error_message)

    def _acknowledged(self, lane: Lane, batch: Batch, base_offset: int) -> None:
        count = len(batch.records)
        self._backoff = Backoff()
        self.tally.acknowledged += count
        self._tell_done(batch)
        lane.sequence = (lane.sequence + count) & 0x7FFFFFFF
        if base_offset >= 0:
            first, _ = self.tally.offsets.get(lane.number, (base_offset, 0))
            self.tally.offsets[lane.number] = first, base_offset + count - 1

    def _tell_done(self, batch: Batch) -> None:
        if self._on_done is not None:
            self._on_done(batch.lines)

    def _split(self, lane: Lane, batch: Batch) -> None:
        half = len(batch.records) // 2
        parts = (batch.records[:half], batch.lines[:half]), (batch.records[half:], batch.lines[half:])
        for records, lines in reversed(parts):
            lane.sealed.appendleft(Batch(records, lines, sum(map(record_bytes, records)), batch.deadline))

    def _drop_refused(self, lane: Lane, batch: Batch, record_errors: Iterable[Any]) -> None:
        refused = {entry.batch_index: entry.batch_index_error_message for entry in record_errors}
        for index, message in refused.items():
            if 0 <= index < len(batch.records):
                reason = message or "the broker refused the record"
                self._fail(1, position_text(self._options.input_unit, [batch.lines[index]]) + reason, "INVALID_RECORD")
        kept = [index for index in range(len(batch.records)) if index not in refused]
        if kept and len(kept) < len(batch.records):
            records = [batch.records[index] for index in kept]
            lines = [batch.lines[index] for index in kept]
            lane.sealed.appendleft(Batch(records, lines, sum(map(record_bytes, records)), batch.deadline))

    def _refused_by_code(self, lane: Lane, batch: Batch, code: int, said: str | None) -> None:
        error = refusal(self._where(lane), code, said)
        if isinstance(error, AccessDenied) or batch.doubtful:
            self.tally.unknown += len(batch.records) if batch.doubtful else 0
            self._halt(error)
        elif code == errors.UNSUPPORTED_FOR_MESSAGE_FORMAT and self.idempotent and self._transaction is None:
            hint = "the topic's message.format.version is older than 0.11: add --no-idempotent"
            self._refused(lane, batch, f"{error} ({hint})")
        else:
            self._refused(lane, batch, str(error), error.kafka_name)

    def _refused(self, lane: Lane, batch: Batch, sentence: str, kafka_name: str = "") -> None:
        self._fail(len(batch.records), position_text(self._options.input_unit, batch.lines) + sentence, kafka_name)

    def _fail(self, count: int, sentence: str, kafka_name: str = "") -> None:
        self.tally.failed += count
        if len(self.tally.failures) < _SENTENCES_MAX:
            self.tally.failures.append(sentence)
        if self._transaction is not None:
            error = OperationFailed(sentence)
            error.kafka_name = kafka_name
            self._halt(error)

    def _expire(self) -> None:
        """End the batches that have passed their deadline: those on their way are unknown, the others were not sent."""
        for flight in self._flights:
            if flight.loads[0][1].deadline.expired:
                link = flight.call.link
                self._halt(DeadlineExceeded(link.explain_silence() if link else "the broker did not answer in time"))
                return
        for lane in self._lanes:
            if lane.sealed and not lane.flying and lane.sealed[0].deadline.expired:
                batch = lane.sealed[0]
                if batch.doubtful:
                    lane.sealed.popleft()
                    self.tally.unknown += len(batch.records)
                self._halt(self._too_late(lane))
                return

    def _too_late(self, lane: Lane) -> LogctlError:
        leader = self._cluster.leaders[self.topic, lane.number].node_id
        why = (
            "the partition has no leader"
            if leader < 0
            else f"the partition's leader, broker {leader}, did not accept the records ({self._trouble})"
        )
        kind = Unreachable if isinstance(self._trouble, Unreachable) else OperationFailed
        return kind(
            f"{self._where(lane)}: records could not be written within {self._options.timeout_s:g} s; {why}",
            "check the partition's leader and replicas with `logctl topic describe`",
        )

    def _halt(self, error: LogctlError) -> None:
        if self._halted is None:
            self._halted = error if self._transaction is None else self._transaction.fail(error)

    def _where(self, lane: Lane) -> str:
        return f"partition {lane.number} of {self.topic}"
