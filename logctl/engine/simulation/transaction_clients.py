"""The clients of the simulation of transactions (`transactions.py`).

Producers speak either protocol, chosen for each instance. Version 1 adds partitions and offsets with requests of their
own and keeps its epoch; version 2 (KIP-890) adds them implicitly, and each EndTxn gives it a new epoch.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import count
from typing import Any, Final, Protocol

from logctl.engine.simulation.client_ledger import ExpectedTopic, Partition
from logctl.engine.simulation.clients import BASE_TOPIC, SimulationContext
from logctl.engine.simulation.scripted_client import (
    GROUP,
    TRANSACTION,
    CoordinatorOf,
    Script,
    ScriptedClient,
    ScriptedRequest,
)
from logctl.engine.simulation.storage_clients import TopicRecreator, keyed_record
from logctl.engine.simulation.transaction_invariants import (
    ABORT,
    COMMIT,
    ExpectedTransaction,
    ProducerEpoch,
    TransactionLedger,
)
from logctl.wire.messages.add_offsets_to_txn import AddOffsetsToTxnRequest
from logctl.wire.messages.add_partitions_to_txn import AddPartitionsToTxnRequest, AddPartitionsToTxnTopic
from logctl.wire.messages.end_txn import EndTxnRequest
from logctl.wire.messages.fetch import FetchPartition, FetchRequest, FetchTopic
from logctl.wire.messages.init_producer_id import InitProducerIdRequest
from logctl.wire.messages.offset_fetch import OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopics
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from logctl.wire.messages.txn_offset_commit import (
    TxnOffsetCommitRequest,
    TxnOffsetCommitRequestPartition,
    TxnOffsetCommitRequestTopic,
)
from logctl.wire.records import (
    CONTROL_ABORT,
    Record,
    build_batch,
    control_type,
    iter_batches,
    iter_records,
    read_header,
)

_NO_PRODUCER: Final = ProducerEpoch(-1, -1)
_READ_COMMITTED: Final = 1
_TIMEOUTS_MS: Final = (1500, 4000)


class TransactionContext(SimulationContext, Protocol):
    """What transactional clients need of a simulation."""

    @property
    def ledger(self) -> TransactionLedger: ...
    def commit_in_progress(self) -> None:
        """A commit is about to be requested, or has just been answered: a good moment for a fault."""


class TopicKeeper(TopicRecreator):
    """Also creates the input of the processors, which is never deleted."""

    delete_probability = 0.02

    def act(self) -> None:
        if BASE_TOPIC in self.world.ledger.topics:
            super().act()
        elif not self.session.pending:
            self.create(BASE_TOPIC, 2)


class CommittedReader(ScriptedClient):
    """Reads every partition with `read_committed`, and begins again from time to time, after compaction."""

    world: TransactionContext

    def script(self) -> Script[None]:
        positions: dict[Partition, int] = {}
        while True:
            yield None
            if (topic := self.some_topic()) is not None:
                partition = topic.topic_id, self.random.randrange(topic.partitions)
                position = positions.get(partition, 0)
                if self.random.random() < 0.3:
                    position = self.random.randint(0, position)
                _, positions[partition] = yield from self.read(partition, position)
                self.progress += positions[partition] != position

    def read(self, partition: Partition, position: int) -> Script[tuple[list[Record], int]]:
        """One fetch. Returns the records outside of aborted transactions, and the next position."""
        position = max(position, self.world.ledger.start_offset(partition))
        wanted = FetchPartition(
            partition[1], fetch_offset=position, partition_max_bytes=self.random.choice((1, 2000, 50_000))
        )
        request = FetchRequest(
            max_wait_ms=self.random.choice((0, 10, 200)),
            min_bytes=1,
            isolation_level=_READ_COMMITTED,
            topics=[FetchTopic(topic_id=partition[0], partitions=[wanted])],
        )
        code, response = yield from self.attempt(ScriptedRequest(partition, request, 17, _code_of_fetch))
        if code:
            return [], position
        answer = response.responses[0].partitions[0]
        ends = [read_header(batch).last_offset + 1 for batch in iter_batches(answer.records or b"")]
        return [record for record in self._filter(partition, answer) if record.offset >= position], max(
            [position, *ends]
        )

    def _filter(self, partition: Partition, answer: Any) -> Iterator[Record]:
        """A producer's batches are dropped from the first offset of an aborted transaction to its next abort marker."""
        coming = sorted(answer.aborted_transactions or (), key=lambda entry: -entry.first_offset)
        aborted: set[int] = set()
        for batch in iter_batches(answer.records or b""):
            header = read_header(batch)
            while coming and coming[-1].first_offset <= header.last_offset:
                aborted.add(coming.pop().producer_id)
            if header.is_control:
                if header.count and control_type(batch)[0] == CONTROL_ABORT:
                    aborted.discard(header.producer_id)
                continue
            kept = not header.is_transactional or header.producer_id not in aborted
            for record in iter_records(batch):
                if header.is_transactional:
                    self.world.ledger.consumed(partition, record, kept=kept)
                if kept:
                    yield record


class TransactionWriter(ScriptedClient):
    """A series of instances. Each runs transactions until it is fenced or crashes; it commits, aborts, stays silent
    beyond its timeout, and has requests delivered late. Two producers with the same id fence each other."""

    world: TransactionContext
    allows_anomalies = True
    """Whether an EndTxn of version 1 may be delivered during a later transaction."""

    def __init__(self, world: TransactionContext, name: str, transactional_id: str, versions: tuple[int, ...]) -> None:
        """`versions`: of the protocol. An id that ends with a hyphen gets a new number for some instances, so that only
        the timeout ends an open transaction."""
        super().__init__(world, name)
        self._id_prefix = self._id = transactional_id
        self._versions = versions
        self._version = versions[0]
        self._instance = name
        self._timeout_ms = _TIMEOUTS_MS[0]
        self._producer = _NO_PRODUCER
        self._sequences: dict[tuple[str, int], int] = {}
        self._added: set[tuple[str, int]] = set()
        self._late: list[ScriptedRequest] = []

    def script(self) -> Script[None]:
        for number in count(1):
            self._instance, self._producer = f"{self.name}/{number}", _NO_PRODUCER
            self._version, self._timeout_ms = self.random.choice(self._versions), self.random.choice(_TIMEOUTS_MS)
            self._late.clear()
            if self._id_prefix.endswith("-") and self.random.random() < 0.5:
                self._id = f"{self._id_prefix}{number}"
            is_alive = not self.finishing and (yield from self._initialize())
            while is_alive and not self.finishing:
                is_alive = yield from self._run_transaction()
                yield from self.sleep(self.random.choice((0.0, 0.0, 0.01)))
            yield from self.sleep(self.random.choice((0.01, 0.5, 3.0)))

    @property
    def _coordinator(self) -> CoordinatorOf:
        return CoordinatorOf(TRANSACTION, self._id)

    def _initialize(self) -> Script[bool]:
        """Get the first epoch of this instance, or its next one (KIP-360)."""
        ledger = self.world.ledger
        call = ScriptedRequest(self._coordinator, InitProducerIdRequest(self._id, self._timeout_ms, *self._producer), 5)
        lost_responses = self.lost_responses
        ledger.initializing(self._id)
        response = yield from self.request(call)
        ledger.initialized(self._id, is_certain=lost_responses == self.lost_responses)
        if response is not None:
            self._take_epoch(response)
            self.note("initialized", f"{self._id} {tuple(self._producer)} version {self._version}")
        return response is not None

    def _take_epoch(self, response: Any) -> None:
        self._producer = ProducerEpoch(response.producer_id, response.producer_epoch)
        self._sequences.clear()
        self.world.ledger.granted(self._instance, self._producer)

    def _run_transaction(self) -> Script[bool]:
        """Returns whether the instance can go on."""
        transaction = self.world.ledger.begin(self._id, self._producer, self._timeout_ms)
        lost_responses, chance = self.lost_responses, self.random.random()
        self._added.clear()
        is_complete = yield from self.work(transaction)
        if chance < 0.04 or (self.finishing and chance < 0.5):
            self.note("crashes", str(transaction))
            return False
        if chance < 0.07:
            self.note("is silent", str(transaction))
            yield from self.sleep(self._timeout_ms / 1000 + self.random.uniform(-0.3, 1.0))
        late_batch = self._late_batch(transaction) if chance > 0.85 else None
        outcome = COMMIT if is_complete and chance < 0.75 else ABORT
        is_ended = yield from self._end(transaction, outcome)
        if is_ended and late_batch is not None:
            yield from self._deliver_late(late_batch)
        is_sound = is_complete and late_batch is None and lost_responses == self.lost_responses
        if is_ended and (self._version == 2 or is_sound):
            return True
        return (yield from self._initialize())

    def work(self, transaction: ExpectedTransaction) -> Script[bool]:
        """The body of a transaction; returns whether everything was acknowledged."""
        for _ in range(self.random.randint(1, 4)):
            if not (yield from self.write(transaction, self.random.choice((1, 1, 3)))):
                return False
            if self._late and self.random.random() < 0.3:
                transaction.is_unprotected |= self._version == 1
                yield from self.attempt(self._late.pop(self.random.randrange(len(self._late))))
            yield from self.sleep(self.random.choice((0.0, 0.01)))
        return True

    def write(self, transaction: ExpectedTransaction, records: int) -> Script[bool]:
        """One batch to any partition."""
        while (topic := self.some_topic()) is None:
            yield None
        index = self.random.randrange(topic.partitions)
        if self._version == 1 and (topic.name, index) not in self._added and not (yield from self._add(topic, index)):
            return False
        self._added.add((topic.name, index))
        call, numbers = self._produce(transaction, topic, index, records)
        response = yield from self.request(call, self.random.choice((2, 10, 10)))
        if response is None:
            return False
        base_offset = response.responses[0].partition_responses[0].base_offset
        self.note("acknowledged", f"{topic.name}-{index} {base_offset}..{base_offset + records - 1} in {transaction}")
        if not topic.may_be_gone:  # else a request by name may have reached the topic's successor
            self.world.ledger.answered((topic.topic_id, index), base_offset, numbers, -1)
        return True

    def _add(self, topic: ExpectedTopic, index: int) -> Script[bool]:
        request = AddPartitionsToTxnRequest(
            [], self._id, *self._producer, [AddPartitionsToTxnTopic(topic.name, [index])]
        )
        return (
            yield from self.request(ScriptedRequest(self._coordinator, request, 3, _code_of_addition), 10)
        ) is not None

    def _produce(
        self, transaction: ExpectedTransaction, topic: ExpectedTopic, index: int, records: int
    ) -> tuple[ScriptedRequest, list[int]]:
        numbers = [self.world.next_value() for _ in range(records)]
        self.world.ledger.writing(transaction, numbers)
        sequence = self._sequences.get((topic.name, index), 0)
        self._sequences[topic.name, index] = sequence + records
        batch = build_batch(
            [keyed_record(self.world, self.random, number) for number in numbers],
            producer_id=self._producer.producer_id,
            producer_epoch=self._producer.epoch,
            base_sequence=sequence,
            transactional=True,
        )
        data = TopicProduceData(topic.name, topic.topic_id, [PartitionProduceData(index, bytes(batch))])
        version = self.random.choice((9, 11) if self._version == 1 else (12, 13))
        request = ProduceRequest(self._id, -1, 1000, [data])
        return ScriptedRequest((topic.topic_id, index), request, version, _code_of_produce), numbers

    def _late_batch(self, transaction: ExpectedTransaction) -> ScriptedRequest | None:
        """A batch that is stuck in the network while its transaction is aborted."""
        topic = self.some_topic()
        return None if topic is None else self._produce(transaction, topic, 0, 1)[0]

    def _deliver_late(self, call: ScriptedRequest) -> Script[None]:
        """Version 1 cannot keep a late batch out of the next transaction, so the batch arrives before that begins."""
        if self._version == 2 and self.random.random() < 0.5:
            self._late.append(call)
        else:
            yield from self.sleep(self.random.choice((0.0, 0.01)))
            yield from self.attempt(call)

    def _end(self, transaction: ExpectedTransaction, outcome: str) -> Script[bool]:
        request = EndTxnRequest(self._id, *self._producer, outcome == COMMIT)
        call = ScriptedRequest(self._coordinator, request, 5 if self._version == 2 else self.random.choice((3, 4)))
        self.world.ledger.ending(transaction, outcome)
        self.note(f"requests {outcome}", str(transaction))
        if outcome == COMMIT:
            self.world.commit_in_progress()
        response = yield from self.request(call)
        if response is None:
            return False
        self.note("committed" if outcome == COMMIT else "aborted", str(transaction))
        self.world.ledger.ended(transaction)
        if self._version == 2:
            self._take_epoch(response)
        if (self._version == 2 or self.allows_anomalies) and self.random.random() < 0.2:
            self._late.append(call)
        if outcome == COMMIT:
            self.progress += 1
            self.world.commit_in_progress()
        return True


class Processor(TransactionWriter, CommittedReader):
    """Read, process, write: each transaction reads from the group's stable offset, writes output, and commits the next
    offset with its own number as metadata."""

    allows_anomalies = False

    def work(self, transaction: ExpectedTransaction) -> Script[bool]:
        ledger, group = self.world.ledger, f"group-{self._id}"
        while (topic := ledger.topics.get(BASE_TOPIC)) is None:
            yield None
        least = ledger.last_committed.get(group, 0)
        wanted = OffsetFetchRequestGroup(group, topics=[OffsetFetchRequestTopics(topic.name, partition_indexes=[0])])
        request = OffsetFetchRequest(groups=[wanted], require_stable=True)
        response = yield from self.request(ScriptedRequest(CoordinatorOf(GROUP, group), request, 9, _code_of_offset))
        if response is None:
            return False
        found = response.groups[0].topics[0].partitions[0]
        transaction.group, transaction.predecessor = group, int(found.metadata or 0)
        fetched = f"OffsetFetch returned offset {found.committed_offset} of {topic.name}-0 for group {group}"
        self.note("group offset", f"{fetched}, committed by simulated transaction {transaction.predecessor}")
        ledger.offset_fetched(group, transaction.predecessor, least)
        records, position = yield from self.read((topic.topic_id, 0), max(found.committed_offset, 0))
        if not (yield from self.write(transaction, 1 + min(len(records), 3))):
            return False
        return (yield from self._commit_offset(transaction, position)) and (yield from super().work(transaction))

    def _commit_offset(self, transaction: ExpectedTransaction, position: int) -> Script[bool]:
        group = transaction.group
        addition = ScriptedRequest(self._coordinator, AddOffsetsToTxnRequest(self._id, *self._producer, group), 3)
        if self._version == 1 and (yield from self.request(addition, 10)) is None:
            return False
        offset = TxnOffsetCommitRequestPartition(0, position, committed_metadata=str(transaction.number))
        topics = [TxnOffsetCommitRequestTopic(BASE_TOPIC, partitions=[offset])]
        request = TxnOffsetCommitRequest(self._id, group, *self._producer, topics=topics)
        version = 5 if self._version == 2 else self.random.choice((3, 4))
        call = ScriptedRequest(CoordinatorOf(GROUP, group), request, version, _code_of_offset_commit)
        return (yield from self.request(call, 10)) is not None


def _code_of_fetch(response: Any) -> int:
    return int(response.error_code or response.responses[0].partitions[0].error_code)


def _code_of_produce(response: Any) -> int:
    return int(response.responses[0].partition_responses[0].error_code)


def _code_of_addition(response: Any) -> int:
    return int(response.results_by_topic_v3_and_below[0].results_by_partition[0].partition_error_code)


def _code_of_offset(response: Any) -> int:
    return int(response.groups[0].error_code or response.groups[0].topics[0].partitions[0].error_code)


def _code_of_offset_commit(response: Any) -> int:
    return int(response.topics[0].partitions[0].error_code)
