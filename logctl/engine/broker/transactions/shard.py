"""The transactional ids in one partition of `__transaction_state`: a pure state machine.

    Empty, Complete*  --AddPartitionsToTxn-->  Ongoing  --EndTxn, timeout, fencing-->  Prepare*  --markers-->  Complete*

Every transition is one record, and takes effect here at once. The coordinator sends responses and markers only when the
records before them are durable, so no client and no partition sees a state that the log may lose. The durable Prepare
record is the decision: whichever node loads it writes the markers.

In the older protocol a producer keeps its epoch from transaction to transaction. In transaction.version 2 (KIP-890)
every EndTxn raises the epoch, so that a delayed request of one transaction cannot be taken for part of the next one.

A refused step raises WireError and changes nothing. InitProducerId is the exception: it aborts the transaction of the
previous producer, and then raises CONCURRENT_TRANSACTIONS.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from typing import Any, NamedTuple

from logctl.engine.broker.coordinators.result import CoordinatorResult, RecordToAppend
from logctl.engine.broker.partitions.arrival_times import ArrivalTimes
from logctl.engine.broker.transactions.transaction import (
    ABORTED,
    COMMITTED,
    EPOCH_PER_TRANSACTION,
    MAX_EPOCH,
    NO_EPOCH,
    NO_PARTITIONS,
    NO_PRODUCER_ID,
    NOT_STARTED,
    PREPARED,
    UNFINISHED,
    TopicPartition,
    Transaction,
    TransactionState,
)
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.records import NewRecord
from logctl.wire.stored.framing import TRANSACTIONS, coordinator_record_bytes
from logctl.wire.stored.transaction_log import TransactionLogKey, TransactionLogValue


class ProducerIdentity(NamedTuple):
    """The producer that a request names."""

    transactional_id: str
    producer_id: int
    epoch: int


class TransactionShard:
    """`new_producer_id` may raise, before anything has changed. `feature_level` returns the cluster's
    transaction.version. `on_prepared(shard, result, transaction)` is called for every transaction that needs markers.
    """

    def __init__(
        self,
        partition: int,
        arrivals: ArrivalTimes,
        new_producer_id: Callable[[], int],
        feature_level: Callable[[], int],
        on_prepared: Callable[[TransactionShard, CoordinatorResult, Transaction], None],
    ) -> None:
        self.transactions: dict[str, Transaction] = {}
        self.unfinished: dict[str, Transaction] = {}
        self.is_active = False
        self.partition = partition
        self._arrivals = arrivals
        self._first_offsets: dict[str, int] = {}
        """While loading: where each unfinished transaction began."""
        self._new_producer_id = new_producer_id
        self._feature_level = feature_level
        self._on_prepared = on_prepared

    # Requests.

    def init_producer(self, result: CoordinatorResult, producer: ProducerIdentity, timeout_ms: int) -> ProducerIdentity:
        """Give the next epoch, which fences all earlier producers. A producer that names its id and epoch recovers from
        an error (KIP-360), and must not have been replaced."""
        transaction = self.transactions.get(producer.transactional_id)
        if transaction is None:
            transaction = Transaction(producer.transactional_id, self._new_producer_id(), epoch=0)
            self.transactions[producer.transactional_id] = transaction
        else:
            self._next_epoch(result, transaction, producer)
        transaction.timeout_ms, transaction.started_ms = timeout_ms, NOT_STARTED
        self._write(result, transaction, TransactionState.EMPTY)
        return _producer_of(transaction)

    def _next_epoch(self, result: CoordinatorResult, transaction: Transaction, producer: ProducerIdentity) -> None:
        is_new = producer.producer_id == NO_PRODUCER_ID
        if not (is_new or producer.producer_id == transaction.producer_id or _is_rotated(transaction, producer)):
            raise WireError(errors.PRODUCER_FENCED)
        if transaction.state in PREPARED:
            raise WireError(errors.CONCURRENT_TRANSACTIONS)
        is_current = is_new or producer == _producer_of(transaction)
        if not is_current and (producer.epoch != transaction.last_epoch or transaction.state in UNFINISHED):
            raise WireError(errors.PRODUCER_FENCED)
        if transaction.state is TransactionState.ONGOING:
            self.abort(result, transaction)
            transaction.last_epoch = producer.epoch
            raise WireError(errors.CONCURRENT_TRANSACTIONS)
        if transaction.epoch == MAX_EPOCH or (is_current and transaction.is_exhausted):
            _rotate(transaction, self._new_producer_id())
        elif is_current:
            transaction.epoch += 1
        transaction.last_epoch = producer.epoch

    def add_partitions(
        self,
        result: CoordinatorResult,
        producer: ProducerIdentity,
        partitions: Collection[TopicPartition],
        version: int,
    ) -> None:
        """The first partitions begin a transaction."""
        transaction = self._writable(producer)
        if transaction.state is not TransactionState.ONGOING:
            transaction.started_ms, transaction.began_ms = result.wall_ms, result.now_ms
        elif transaction.partitions.issuperset(partitions):
            return
        transaction.partitions = transaction.partitions.union(partitions)
        transaction.version = version
        self._write(result, transaction, TransactionState.ONGOING)

    def partitions_of(self, producer: ProducerIdentity) -> frozenset[TopicPartition]:
        """The partitions to which the producer may write now."""
        return self._writable(producer).partitions

    def _writable(self, producer: ProducerIdentity) -> Transaction:
        transaction = self.transactions.get(producer.transactional_id)
        if transaction is not None and producer.producer_id == transaction.next_producer_id != NO_PRODUCER_ID:
            raise WireError(errors.CONCURRENT_TRANSACTIONS)
        if transaction is None or producer.producer_id != transaction.producer_id:
            raise WireError(errors.INVALID_PRODUCER_ID_MAPPING)
        if producer.epoch != transaction.epoch or producer.epoch == MAX_EPOCH:
            raise WireError(errors.PRODUCER_FENCED)
        if transaction.state in PREPARED:
            raise WireError(errors.CONCURRENT_TRANSACTIONS)
        return transaction

    def end(
        self, result: CoordinatorResult, producer: ProducerIdentity, *, commit: bool, version: int
    ) -> ProducerIdentity:
        """EndTxn. Returns the id and epoch for the next transaction."""
        transaction = self.transactions.get(producer.transactional_id)
        if transaction is None:
            raise WireError(errors.INVALID_PRODUCER_ID_MAPPING)
        has_new_epoch = version >= EPOCH_PER_TRANSACTION
        if _is_retry_of_end(transaction, producer, has_new_epoch):
            _check_outcome(transaction, commit)
            return _producer_of(transaction)
        self._writable(producer)
        # A producer of version 2 may abort without a transaction: it cannot know whether a failed write has begun one.
        if transaction.state is not TransactionState.ONGOING and (commit or not has_new_epoch):
            raise WireError(errors.INVALID_TXN_STATE)
        if has_new_epoch and transaction.is_exhausted:
            transaction.next_producer_id = self._new_producer_id()
        if transaction.state is not TransactionState.ONGOING:
            transaction.started_ms, transaction.began_ms = result.wall_ms, result.now_ms
        if has_new_epoch:
            transaction.last_epoch = transaction.epoch
            transaction.epoch += 1
        self._prepare(result, transaction, commit, version)
        if transaction.next_producer_id != NO_PRODUCER_ID:
            return ProducerIdentity(transaction.transactional_id, transaction.next_producer_id, 0)
        return _producer_of(transaction)

    # Steps of the coordinator.

    def abort(self, result: CoordinatorResult, transaction: Transaction) -> None:
        """Abort an ongoing transaction without its producer. The markers have a new epoch, which stops late writes."""
        version = self._feature_level()
        transaction.last_epoch = transaction.epoch if version >= EPOCH_PER_TRANSACTION else NO_EPOCH
        transaction.epoch = min(transaction.epoch + 1, MAX_EPOCH)
        self._prepare(result, transaction, False, version)

    def timed_out(self, now_ms: int) -> list[Transaction]:
        """The ongoing transactions that began more than their timeout ago."""
        ongoing = (transaction for transaction in self.unfinished.values() if transaction.state not in PREPARED)
        return [transaction for transaction in ongoing if transaction.began_ms + transaction.timeout_ms < now_ms]

    def _prepare(self, result: CoordinatorResult, transaction: Transaction, commit: bool, version: int) -> None:
        transaction.version = version
        self._write(result, transaction, TransactionState.PREPARE_COMMIT if commit else TransactionState.PREPARE_ABORT)
        self._on_prepared(self, result, transaction)

    def complete(self, result: CoordinatorResult, transaction: Transaction) -> None:
        """All partitions of a prepared transaction have their markers."""
        if transaction.next_producer_id != NO_PRODUCER_ID:
            _rotate(transaction, transaction.next_producer_id)
        transaction.partitions, transaction.unmarked = NO_PARTITIONS, None
        is_committed = transaction.state in COMMITTED
        state = TransactionState.COMPLETE_COMMIT if is_committed else TransactionState.COMPLETE_ABORT
        self._write(result, transaction, state)

    def expire(self, result: CoordinatorResult, expiration_ms: int) -> None:
        """Delete the ids that have had no transaction for that long."""
        for transactional_id, transaction in list(self.transactions.items()):
            if transaction.updated_ms + expiration_ms <= result.wall_ms and transaction.state not in UNFINISHED:
                del self.transactions[transactional_id]
                result.append(TransactionLogKey(transactional_id))

    def _write(self, result: CoordinatorResult, transaction: Transaction, state: TransactionState) -> None:
        transaction.state, transaction.updated_ms = state, result.wall_ms
        self._index(transaction)
        result.append(TransactionLogKey(transaction.transactional_id), transaction.to_record())

    def _index(self, transaction: Transaction) -> None:
        if transaction.state in UNFINISHED:
            self.unfinished[transaction.transactional_id] = transaction
        else:
            self.unfinished.pop(transaction.transactional_id, None)

    # The log.

    def count(self) -> int:
        return len(self.transactions)

    def encode(self, entry: RecordToAppend, timestamp: int) -> NewRecord:
        """Values have tagged fields from transaction.version 1 on."""
        key, value = coordinator_record_bytes(entry.key, entry.value, min(self._feature_level(), 1))
        return NewRecord(key, value, (), timestamp)

    def replay_record(self, key: Any, value: Any, wall_ms: int, producer_id: int = -1, offset: int = -1) -> None:
        record = TRANSACTIONS.read(key or b"", value)
        if not isinstance(record.key, TransactionLogKey):
            return
        transactional_id = record.key.transactional_id
        if record.value is None:
            self.transactions.pop(transactional_id, None)
            self.unfinished.pop(transactional_id, None)
        elif isinstance(record.value, TransactionLogValue):
            transaction = self.transactions[transactional_id] = Transaction.from_record(transactional_id, record.value)
            earlier = self.unfinished.get(transactional_id)
            if earlier is None or earlier.started_ms != transaction.started_ms:
                self._first_offsets[transactional_id] = offset
            self._index(transaction)
        else:
            raise ValueError(f"the record's value has version {record.version}, which is too new for this node")

    def replay_marker(self, producer_id: int, commit: bool) -> None:
        """No transaction writes to this topic."""

    def loaded(self, result: CoordinatorResult) -> None:
        """Take over the timeouts of an earlier coordinator, and finish the transactions that it has decided."""
        self.is_active = True
        for transaction in self.unfinished.values():
            transaction.began_ms = self._began_ms(result, transaction)
            if transaction.state in PREPARED:
                self._on_prepared(self, result, transaction)
        self._first_offsets.clear()

    def _began_ms(self, result: CoordinatorResult, transaction: Transaction) -> int:
        """When a loaded transaction began. The stored start time is by the clock of the node that wrote it, so it
        counts only for a record that is older than this process."""
        arrived_ms = self._arrivals.time_of(self._first_offsets[transaction.transactional_id])
        return result.now_ms - max(result.wall_ms - transaction.started_ms, 0) if arrived_ms is None else arrived_ms

    def unload(self, result: CoordinatorResult) -> None:
        self.is_active = False


def _producer_of(transaction: Transaction) -> ProducerIdentity:
    return ProducerIdentity(transaction.transactional_id, transaction.producer_id, transaction.epoch)


def _rotate(transaction: Transaction, producer_id: int) -> None:
    transaction.previous_producer_id, transaction.next_producer_id = transaction.producer_id, NO_PRODUCER_ID
    transaction.producer_id, transaction.epoch = producer_id, 0


def _is_rotated(transaction: Transaction, producer: ProducerIdentity) -> bool:
    """Whether the producer has the last epoch of the previous producer id, and the new id is in its first epoch."""
    is_previous = producer.producer_id == transaction.previous_producer_id != NO_PRODUCER_ID
    return is_previous and producer.epoch == MAX_EPOCH - 1 and transaction.epoch == 0


def _is_retry_of_end(transaction: Transaction, producer: ProducerIdentity, has_new_epoch: bool) -> bool:
    """Whether an EndTxn is about the transaction that was decided last."""
    if transaction.state not in COMMITTED and transaction.state not in ABORTED:
        return False
    if not has_new_epoch:
        return producer == _producer_of(transaction)
    if transaction.version < EPOCH_PER_TRANSACTION:
        return False  # that end has raised no epoch, so the present epoch is a successor's
    if transaction.epoch == MAX_EPOCH and transaction.next_producer_id == NO_PRODUCER_ID:
        return False  # the coordinator has aborted, and has no epoch left for this producer
    is_bumped = producer.producer_id == transaction.producer_id and producer.epoch + 1 == transaction.epoch
    return is_bumped or _is_rotated(transaction, producer)


def _check_outcome(transaction: Transaction, commit: bool) -> None:
    """A retried EndTxn succeeds when the transaction has ended as it asks."""
    if commit != (transaction.state in COMMITTED):
        raise WireError(errors.INVALID_TXN_STATE)
    if transaction.state in PREPARED:
        raise WireError(errors.CONCURRENT_TRANSACTIONS)
