"""The clients of a simulation, each a small state machine with one session.

`turn` is called every few milliseconds, and responses are handled between turns. A client records them in
`ClientLedger`, and raises `InvariantViolation` for a wrong one. A missing response is never taken for a failed request.

Client ids travel in requests: a name of another length changes the course of every seed.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from random import Random
from typing import Any, Protocol

from logctl.engine.simulation.client_ledger import (
    ClientLedger,
    ConsumedRecords,
    ExpectedTopic,
    Partition,
    ProducedRecord,
    ensure,
)
from logctl.engine.simulation.session import ClusterSession, SimulatedNodes
from logctl.engine.simulation.trace import Trace
from logctl.wire import errors
from logctl.wire.messages.fetch import FetchPartition, FetchRequest, FetchTopic
from logctl.wire.messages.find_coordinator import FindCoordinatorRequest
from logctl.wire.messages.init_producer_id import InitProducerIdRequest
from logctl.wire.messages.offset_commit import (
    OffsetCommitRequest,
    OffsetCommitRequestPartition,
    OffsetCommitRequestTopic,
)
from logctl.wire.messages.offset_fetch import OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopics
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from logctl.wire.records import NewRecord, build_batch, iter_batches, iter_records

IN_FLIGHT_MAX = 5
BASE_TOPIC = "orders"
_SEQUENCE_ERRORS = frozenset(
    {
        errors.OUT_OF_ORDER_SEQUENCE_NUMBER,
        errors.INVALID_PRODUCER_EPOCH,
        errors.UNKNOWN_PRODUCER_ID,
        errors.DUPLICATE_SEQUENCE_NUMBER,
    }
)


class SimulationContext(SimulatedNodes, Protocol):
    """What clients need of a simulation."""

    trace: Trace
    ends: int

    @property
    def ledger(self) -> ClientLedger: ...
    def now_ms(self) -> int: ...
    def next_value(self) -> int: ...
    def new_session(self, name: str, on_close: Callable[[], None]) -> ClusterSession: ...


class SimulatedClient:
    """`turn` is called periodically until the simulation ends."""

    uses_lossy_topics = True
    """Whether it uses topics that may lose records."""

    def __init__(self, world: SimulationContext, name: str) -> None:
        self.world = world
        self.name = name
        self.random = Random(world.random.random())
        self.session = world.new_session(name, self._on_close)
        self.progress = 0
        """The number of operations that succeeded."""
        self.finishing = False
        """Start no new operations."""

    def turn(self) -> None:
        if self.session.timed_out():
            self.note("gave up", "the simulated client's request to the broker timed out")
            self.session.close()
        elif self.session.connected:
            self.act()
        elif self.session.open():
            self.connected()

    def note(self, what: str, details: str = "") -> None:
        self.world.trace.note(self.name, what, details)

    def connected(self) -> None:
        """A connection was opened."""

    def act(self) -> None:
        raise NotImplementedError

    def disconnected(self) -> None:
        """The connection has ended."""

    def _on_close(self) -> None:
        self.note("disconnected")
        self.disconnected()

    def some_topic(self) -> ExpectedTopic | None:
        certain = [topic for topic in self.world.ledger.certain() if not topic.lossy or self.uses_lossy_topics]
        return self.random.choice(certain) if certain else None


@dataclass(slots=True, eq=False)
class SentBatch:
    values: list[int]
    sequence: int
    data: bytes
    began_s: float
    incarnation: int = 0
    in_flight: bool = False


class SimulatedProducer(SimulatedClient):
    """Produces with `acks`, each batch once. Without a response the outcome is unknown."""

    def __init__(self, world: SimulationContext, name: str, acks: int) -> None:
        super().__init__(world, name)
        self.acks = acks
        self._unanswered: list[tuple[Partition, SentBatch]] = []

    def act(self) -> None:
        topic = self.some_topic()
        if topic is not None and self.session.pending < IN_FLIGHT_MAX:
            partition = topic.topic_id, self.random.randrange(topic.partitions)
            if self.session.reaches_leader(partition):
                self.send(partition, self.new_batch(partition, -1, -1, -1))

    def new_batch(self, partition: Partition, producer_id: int, epoch: int, sequence: int) -> SentBatch:
        values = [self.world.next_value() for _ in range(self.random.choice((1, 1, 2, 5)))]
        padding = b"x" * self.random.choice((0, 0, 20, 400))
        records = [NewRecord(padding, b"%d" % value, (), self.world.now_ms()) for value in values]
        data = build_batch(records, producer_id=producer_id, producer_epoch=epoch, base_sequence=sequence)
        self.world.ledger.sending(partition, values)
        return SentBatch(values, sequence, bytes(data), self.world.time())

    def send(self, partition: Partition, batch: SentBatch) -> None:
        batch.in_flight = True
        batch.incarnation = self.world.ends
        self._unanswered.append((partition, batch))
        one = PartitionProduceData(partition[1], batch.data)
        request = ProduceRequest(
            acks=self.acks, timeout_ms=1000, topic_data=[TopicProduceData(topic_id=partition[0], partition_data=[one])]
        )
        self.session.ask_leader(partition, request, 13, lambda response: self._answered(partition, batch, response))

    def _answered(self, partition: Partition, batch: SentBatch, response: Any) -> None:
        self._unanswered.remove((partition, batch))
        batch.in_flight = False
        answer = response.responses[0].partition_responses[0]
        name = self.world.ledger.name_of(partition)
        if answer.error_code:
            self.note("refused", f"{name} {errors.describe(answer.error_code).name}")
            self.session.wrong_node(answer.error_code)
            self.refused(partition, batch, answer.error_code)
            return
        base = answer.base_offset
        self.note("acknowledged" if self.acks == -1 else "written", f"{name} {base}..{base + len(batch.values) - 1}")
        if self.acks == -1 or batch.incarnation == self.world.ends:
            self.world.ledger.answered(partition, base, batch.values, self.acks)
        self.record(partition, batch, "ok", base)
        self.progress += 1
        self.accepted(partition, batch)

    def accepted(self, partition: Partition, batch: SentBatch) -> None:
        pass

    def refused(self, partition: Partition, batch: SentBatch, code: int) -> None:
        self.record(partition, batch, "info", None)

    def disconnected(self) -> None:
        for partition, batch in self._unanswered:
            self.record(partition, batch, "info", None)
        self._unanswered.clear()

    def record(self, partition: Partition, batch: SentBatch, outcome: str, base: int | None) -> None:
        now_s = self.world.time()
        for number, value in enumerate(batch.values):
            offset = None if base is None else base + number
            sent = ProducedRecord(self.name, partition, value, batch.began_s, now_s, outcome, offset, self.acks)
            self.world.ledger.history.append(sent)


@dataclass(slots=True)
class Queue:
    """One partition of an idempotent producer: unacknowledged batches, oldest first. While `broken` no new batch is
    sent: once all responses are there, all batches are sent again in order."""

    batches: list[SentBatch] = field(default_factory=list)
    next_sequence: int = 0
    broken: bool = False
    is_known: bool = False
    """A batch was acknowledged. Until then one batch is sent at a time: a leader takes any sequence as the first."""
    recent: list[SentBatch] = field(default_factory=list)

    def add(self, batch: SentBatch) -> None:
        self.next_sequence += len(batch.values)
        self.batches.append(batch)
        self.recent = [*self.recent, batch][-IN_FLIGHT_MAX:]

    @property
    def is_full(self) -> bool:
        """Whether a new batch must wait. A leader recognises a repetition only among a producer's last five batches,
        so an acknowledgement behind an unacknowledged batch makes no room."""
        if not self.batches:
            return False
        return not self.is_known or (len(self.recent) == IN_FLIGHT_MAX and self.batches[0] is self.recent[0])


class IdempotentProducer(SimulatedProducer):
    """Sends each batch until it is acknowledged; the node must keep the order and write each batch once."""

    uses_lossy_topics = False

    def __init__(self, world: SimulationContext, name: str) -> None:
        super().__init__(world, name, -1)
        self.producer_id = -1
        self._asked_id = False
        self._queues: dict[Partition, Queue] = {}

    def connected(self) -> None:
        """Sometimes takes a new producer id, when no batch is unacknowledged."""
        self._asked_id = False
        if self.random.random() < 0.3 and not any(queue.batches for queue in self._queues.values()):
            self.producer_id = -1
            self._queues.clear()

    def disconnected(self) -> None:
        self._unanswered.clear()
        for queue in self._queues.values():
            queue.broken = True
            for batch in queue.batches:
                batch.in_flight = False

    def act(self) -> None:
        if self.producer_id < 0:
            if not self._asked_id:
                self._asked_id = True
                self.session.ask(InitProducerIdRequest(transactional_id=None, transaction_timeout_ms=1000), 5, self._id)
            return
        self._drop_deleted()
        certain = {topic.topic_id for topic in self.world.ledger.certain()}
        for partition, queue in self._queues.items():
            waits = any(batch.in_flight for batch in queue.batches)
            if queue.broken and not waits and partition[0] in certain and self.session.reaches_leader(partition):
                queue.broken = False
                self._again(partition, queue)
        topic = self.some_topic()
        if topic is not None and not self.finishing and self.random.random() < 0.8:
            self._one_more((topic.topic_id, self.random.randrange(topic.partitions)))

    def _id(self, response: Any) -> None:
        self._asked_id = False
        if not response.error_code:
            self.producer_id = response.producer_id
            self.world.ledger.new_producer(self.producer_id)
            self.note("producer id", str(self.producer_id))

    def _again(self, partition: Partition, queue: Queue) -> None:
        if queue.batches:
            self.note("sends again", f"{self.world.ledger.name_of(partition)} {len(queue.batches)} batches")
        for batch in queue.batches:
            self.send(partition, batch)

    def _one_more(self, partition: Partition) -> None:
        queue = self._queues.setdefault(partition, Queue())
        if queue.broken or queue.is_full or not self.session.reaches_leader(partition):
            return
        batch = self.new_batch(partition, self.producer_id, 0, queue.next_sequence)
        queue.add(batch)
        self.send(partition, batch)

    def accepted(self, partition: Partition, batch: SentBatch) -> None:
        queue = self._queues.get(partition)
        if queue is not None:
            queue.batches.remove(batch)
            queue.is_known = True

    def refused(self, partition: Partition, batch: SentBatch, code: int) -> None:
        queue = self._queues.get(partition)
        if queue is None:
            return
        is_gap = code == errors.OUT_OF_ORDER_SEQUENCE_NUMBER and queue.batches[0] is batch
        if is_gap and self.world.ledger.is_lossy(partition):
            # The error is right if an acknowledged batch was destroyed. Real clients get a new id or epoch too.
            self.producer_id = -1
            self._queues.clear()
            self.session.close()
            return
        # A deposed leader may lack batches: with several replicas only liveness is checked.
        oldest = queue.batches[0] is batch and self.world.ledger.replica_count(partition) == 1
        name = self.world.ledger.name_of(partition)
        ensure(
            not (oldest and code in _SEQUENCE_ERRORS),
            f"once: {self.name} sent its oldest pending batch to {name} in order, but got {errors.describe(code).name}",
        )
        queue.broken = True

    def _drop_deleted(self) -> None:
        kept = {topic.topic_id for topic in self.world.ledger.topics.values() if not topic.lossy}
        for partition in [partition for partition in self._queues if partition[0] not in kept]:
            del self._queues[partition]

    @property
    def idle(self) -> bool:
        """Whether all batches to existing topics are acknowledged."""
        certain = {topic.topic_id for topic in self.world.ledger.certain() if not topic.lossy}
        return not any(queue.batches for partition, queue in self._queues.items() if partition[0] in certain)


class SimulatedConsumer(SimulatedClient):
    """Reads every partition of every topic, one or two at a time, each from its beginning."""

    def __init__(self, world: SimulationContext, name: str) -> None:
        super().__init__(world, name)
        self._positions: dict[Partition, int] = {}
        self._high_watermarks: dict[Partition, int] = {}

    def act(self) -> None:
        topic = self.some_topic()
        if topic is None or self.session.pending:
            return
        numbers = self.random.sample(range(topic.partitions), min(2, topic.partitions))
        numbers = [
            number for number in numbers if self.session.reaches_leader((topic.topic_id, number), also=numbers[0])
        ]
        if not numbers:
            return
        partitions = [
            FetchPartition(
                number,
                fetch_offset=self._positions.get((topic.topic_id, number), 0),
                partition_max_bytes=self.random.choice((1, 2000, 50_000)),
            )
            for number in numbers
        ]
        request = FetchRequest(
            max_wait_ms=self.random.choice((0, 10, 200)),
            min_bytes=1,
            max_bytes=100_000,
            topics=[FetchTopic(topic_id=topic.topic_id, partitions=partitions)],
        )
        positions = {one.partition: one.fetch_offset for one in partitions}
        self.session.ask_leader((topic.topic_id, numbers[0]), request, 17, partial(self._fetched, topic, positions))

    def _fetched(self, topic: ExpectedTopic, positions: dict[int, int], response: Any) -> None:
        for answer in (one for each in response.responses for one in each.partitions):
            partition = topic.topic_id, answer.partition_index
            if not answer.error_code:
                self._take(partition, positions[answer.partition_index], answer)
                continue
            self.session.wrong_node(answer.error_code)
            if answer.error_code != errors.OFFSET_OUT_OF_RANGE:
                continue
            cut = self.world.ledger.cut_at_most.get(partition, 0)
            if positions[answer.partition_index] < cut or self.world.ledger.is_lossy(partition):
                self._positions[partition] = 0 if positions[answer.partition_index] >= cut else cut
            elif self.world.ledger.replica_count(partition) == 1:
                where = f"{topic.name}-{partition[1]}"
                ensure(False, f"shown: {where} lacks offset {positions[partition[1]]}, which a consumer read before")

    def _take(self, partition: Partition, position: int, answer: Any) -> None:
        records = [
            (one.offset, int(one.value or b"-1"))
            for batch in iter_batches(answer.records or b"")
            for one in iter_records(batch)
            if one.offset >= position
        ]
        expected = list(range(position, position + len(records)))
        name = self.world.ledger.name_of(partition)
        ensure(
            [offset for offset, _ in records] == expected,
            f"dense: a fetch of {name} from offset {position} returned non-consecutive offsets: {records}",
        )
        before = self._high_watermarks.get(partition, 0)
        now = self._high_watermarks[partition] = answer.high_watermark
        replica_count = self.world.ledger.replica_count(partition)
        ensure(now >= before or replica_count > 1, f"shown: the high watermark of {name} fell from {before} to {now}")
        self.world.ledger.seen(partition, records, now)
        self._positions[partition] = position + len(records)
        self.progress += 1
        if records:
            self.note("read", f"{name} {position}..{records[-1][0]} of {answer.high_watermark}")
            self.world.ledger.history.append(ConsumedRecords(self.name, partition, tuple(records), False))


class GroupClient(SimulatedClient):
    """Commits offsets of the base topic for a group, one request at a time."""

    def __init__(self, world: SimulationContext, name: str, group: str) -> None:
        super().__init__(world, name)
        self.group = group
        self._ready = False

    def act(self) -> None:
        topic = self.world.ledger.topics.get(BASE_TOPIC)
        if topic is None or self.session.pending:
            return
        if self._ready and self.session.has_coordinator:
            self.ask_coordinator(topic)
        else:
            self.session.ask(FindCoordinatorRequest(coordinator_keys=[self.group]), 6, self._coordinator)

    def ask_coordinator(self, topic: ExpectedTopic) -> None:
        raise NotImplementedError

    def _coordinator(self, response: Any) -> None:
        found = response.coordinators[0]
        self._ready = not found.error_code and self.session.connect_coordinator(found.node_id)

    def fetch_request(self, topic: ExpectedTopic, numbers: list[int], **member: Any) -> OffsetFetchRequest:
        topics = [OffsetFetchRequestTopics(topic_id=topic.topic_id, partition_indexes=numbers)]
        return OffsetFetchRequest(groups=[OffsetFetchRequestGroup(group_id=self.group, topics=topics, **member)])

    def commit_request(self, topic: ExpectedTopic, number: int, offset: int, **member: Any) -> OffsetCommitRequest:
        """Returns the request, and notes the attempt in the ledger."""
        attempted = self.world.ledger.attempted
        attempted[self.group, number] = max(offset, attempted.get((self.group, number), -1))
        partition = OffsetCommitRequestPartition(number, committed_offset=offset, committed_metadata="")
        topics = [OffsetCommitRequestTopic(topic_id=topic.topic_id, partitions=[partition])]
        return OffsetCommitRequest(group_id=self.group, topics=topics, **member)


class Committer(GroupClient):
    """Commits increasing offsets for a group, and fetches the committed offset after each connection."""

    def __init__(self, world: SimulationContext, name: str) -> None:
        super().__init__(world, name, f"group-{name}")
        self._next = 0
        self._found = False

    def connected(self) -> None:
        self._found = False

    def ask_coordinator(self, topic: ExpectedTopic) -> None:
        if self._found:
            self._commit(topic)
        else:
            self.session.ask(self.fetch_request(topic, list(range(topic.partitions))), 10, self._fetched)

    def _fetched(self, response: Any) -> None:
        group = response.groups[0]
        if group.error_code:
            self._ready = not self.session.wrong_node(group.error_code)
            return
        found = {one.partition_index: one for topic in group.topics for one in topic.partitions}
        if any(one.error_code for one in found.values()):
            return
        self._found = True
        for number, one in found.items():
            self.world.ledger.commit_found(self.group, number, one.committed_offset)
        self.note("finds", " ".join(f"{number}:{one.committed_offset}" for number, one in found.items()))

    def _commit(self, topic: ExpectedTopic) -> None:
        number = self.random.randrange(topic.partitions)
        self._next += 1
        offset = self._next

        def answered(response: Any) -> None:
            code = response.topics[0].partitions[0].error_code
            if code:
                self.note("commit refused", errors.describe(code).name)
                self._ready = not self.session.wrong_node(code)
                return
            self.note("committed", f"{BASE_TOPIC}-{number} {offset}")
            self.progress += 1
            self.world.ledger.commit_answered(self.group, number, offset)

        self.session.ask(self.commit_request(topic, number, offset), 10, answered)
