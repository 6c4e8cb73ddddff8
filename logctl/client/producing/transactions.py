"""Writes records to several topics, and a group's offsets, atomically.

    producer = TransactionalProducer(cluster, "mirror-1", ProduceOptions(), now_ms)
    producer.init(deadline)                        # fences the previous producer with this id
    orders = producer.topic("orders", deadline)    # a Producer
    producer.begin()
    try:
        orders.add(record, line)
        producer.send_offsets(GroupMetadata("mirror"), {("source", 0): 42})
        producer.commit()
    except TransactionAbortable:
        producer.abort()

Theory of operation
-------------------
    NEW -> READY -> OPEN -> READY                   commit, abort
                     |-> FAILED -> READY            TransactionAbortable, then abort
                     |-> COMMITTING -> READY        CommitUnknown, then commit again
                     `-> FENCED                     ProducerFenced

A request that was sent again may still arrive a second time, much later. With transaction.version 2 each transaction
has an epoch of its own, so brokers refuse the late copy. In the older protocol a late EndTxn would end the next
transaction (KAFKA-17754). There the epoch is bumped before the next transaction whenever a request to a coordinator
is in doubt, and after an abort, which leaves the sequence numbers unknown.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from enum import Enum
from typing import Final

from logctl.client.coordinators import GroupMetadata
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.producing.producer import ProduceOptions, Producer
from logctl.client.producing.transaction_errors import (
    CommitUnknown,
    InvalidTransactionTimeout,
    ProducerFenced,
    TransactionAbortable,
    TransactionTimedOut,
)
from logctl.client.producing.transaction_requests import NO_IDENTITY, VERSION_2, TransactionRequests, protocol_of
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError, OperationFailed, UsageError
from logctl.wire import errors

DEFAULT_TIMEOUT_MS: Final = 60_000
_MAX_TIMEOUT_MS: Final = 0x7FFFFFFF
_MAX_ID_BYTES: Final = 0x7FFF
_FENCED: Final = ("PRODUCER_FENCED", "INVALID_PRODUCER_EPOCH", "INVALID_PRODUCER_ID_MAPPING")
_NOT_OPEN: Final = "INVALID_TXN_STATE"


class TransactionPhase(Enum):
    NEW = "not initialised"
    READY = "between transactions"
    OPEN = "in a transaction"
    FAILED = "in a transaction that must be aborted"
    COMMITTING = "in a commit with an unknown outcome"
    FENCED = "fenced"


def check_transactional_id(transactional_id: str) -> None:
    """Raises UsageError."""
    try:
        size_bytes = len(transactional_id.encode())
    except UnicodeEncodeError:
        raise UsageError("the transactional id is not valid UTF-8") from None
    if not 0 < size_bytes <= _MAX_ID_BYTES:
        raise UsageError(f"the transactional id has {size_bytes:,} bytes, but must have 1 to {_MAX_ID_BYTES:,} bytes")


class TransactionalProducer:
    """See the module's theory of operation. `timeout_ms`: the time after a transaction's first write at which the
    coordinator aborts it. Each step may take `options.timeout_s`. The errors are in client/transaction_errors."""

    def __init__(
        self,
        cluster: Cluster,
        transactional_id: str,
        options: ProduceOptions,
        now_ms: Callable[[], int],
        timeout_ms: int = DEFAULT_TIMEOUT_MS,
    ) -> None:
        check_transactional_id(transactional_id)
        if options.acks != -1 or not options.idempotent:
            raise UsageError("a transaction needs acks=all and idempotence")
        if not 0 < timeout_ms <= _MAX_TIMEOUT_MS:
            raise UsageError("the transaction timeout must be between 1 ms and 24 days")
        self.transactional_id = transactional_id
        self.timeout_ms = timeout_ms
        self.identity: tuple[int, int] = NO_IDENTITY
        self.state = TransactionPhase.NEW
        self._cluster = cluster
        self._options = options
        self._now_ms = now_ms
        self._requests = TransactionRequests(cluster, transactional_id)
        self._producers: dict[str, Producer] = {}
        self._topic_ids: dict[str, bytes] = {}
        self._partitions: set[TopicPartition] = set()
        self._first_write_s: float | None = None
        self._needs_epoch = False
        self._error: LogctlError | None = None

    @property
    def uses_version_2(self) -> bool:
        return self._requests.protocol is VERSION_2

    def init(self, deadline: Deadline) -> None:
        """Fence earlier producers with this id, and wait until their open transaction is aborted.

        Raises InvalidTransactionTimeout, AccessDenied or NotOffered.
        """
        self._expect(TransactionPhase.NEW)
        self._requests.protocol = protocol_of(self._cluster, deadline)
        try:
            self.identity = self._requests.init_producer_id(self.timeout_ms, NO_IDENTITY, deadline)
        except LogctlError as error:
            if error.kafka_name != "INVALID_TRANSACTION_TIMEOUT":
                raise
            limit = "exceeds the cluster's transaction.max.timeout.ms"
            raise InvalidTransactionTimeout(f"the transaction timeout of {self._timeout_text} {limit}") from error
        self.state = TransactionPhase.READY

    def topic(
        self,
        name: str,
        deadline: Deadline,
        partition: int | None = None,
        on_done: Callable[[list[int]], None] | None = None,
    ) -> Producer:
        """The producer of a topic, opened on first use; it takes records between `begin` and `commit`. Its tally
        counts the current transaction. Raises as `Producer.open` does."""
        if name not in self._producers:
            producer = Producer(self._cluster, name, self._options, self._now_ms, on_done, self)
            producer.open(deadline, partition)
            self._producers[name] = producer
            if name in self._cluster.topic_ids:
                self._topic_ids[name] = self._cluster.topic_ids[name]
        return self._producers[name]

    # -- one transaction ---------------------------------------------------------------------------------------------

    def begin(self) -> None:
        """Raises ProducerFenced. After another error `begin` may be called again."""
        self._expect(TransactionPhase.READY)
        if self._needs_epoch:
            self._bump_epoch()
        for producer in self._producers.values():
            assert not producer.tally.taken, "records were added outside a transaction"
            producer.restart(self.identity)
        self._requests.in_doubt = False
        self.state = TransactionPhase.OPEN

    def send_offsets(
        self,
        group: GroupMetadata,
        offsets: Mapping[TopicPartition, int],
        metadata: Mapping[TopicPartition, str] | None = None,
    ) -> None:
        """Commit the next offsets to read with the transaction. `metadata`: a text to store with an offset."""
        self._expect(TransactionPhase.OPEN)
        if not offsets:
            return
        with self._writing() as deadline:
            if not self.uses_version_2:
                self._requests.add_group(self.identity, group.group_id, deadline)
            self._requests.commit_offsets(self.identity, group, offsets, deadline, metadata)

    def flush(self) -> None:
        """Wait until the records of all topics are acknowledged."""
        self._expect(TransactionPhase.OPEN)
        for producer in self._producers.values():
            producer.send()
        for producer in self._producers.values():
            producer.flush()

    def check_topics(self) -> None:
        """Raises TransactionAbortable if a topic was deleted since it was opened. Its records are lost then, and a
        commit would succeed all the same. This costs a Metadata request."""
        try:
            found = self._cluster.refresh(Deadline(self._options.timeout_s), self._topic_ids).topics
            for topic in found:
                is_gone = topic.error_code == errors.UNKNOWN_TOPIC_OR_PARTITION
                if is_gone or (not topic.error_code and topic.topic_id != self._topic_ids[topic.name]):
                    raise OperationFailed(
                        f"topic {topic.name} was deleted during the transaction, "
                        "so the transaction's records in that topic are lost"
                    )
        except LogctlError as error:
            raise self.fail(error) from error

    def commit(self) -> None:
        """Returns when the coordinator has confirmed the commit. After TransactionAbortable and ProducerFenced the
        transaction is not committed; after CommitUnknown it may be."""
        if self.state is not TransactionPhase.COMMITTING:
            self.flush()
            self._needs_epoch, self._requests.in_doubt = self._requests.in_doubt, False
            self.state = TransactionPhase.COMMITTING
        try:
            self._end(commit=True)
        except LogctlError as error:
            if self._requests.in_doubt:
                raise CommitUnknown(
                    f"the transaction's commit was sent, and its outcome is unknown: {error.message}"
                ) from error
            raise self.fail(error) from error
        self._finish(self._needs_epoch or self._requests.in_doubt)

    def abort(self) -> None:
        """Raises ProducerFenced, whose transaction is aborted too. After TransactionAbortable the abort is not
        confirmed, and may be repeated; the coordinator aborts the transaction at its timeout anyway."""
        if self.state is not TransactionPhase.FAILED:
            self._expect(TransactionPhase.OPEN)
        # A broker that does not verify writes (before KIP-890) would let a late batch open a hanging transaction.
        drain = Deadline(0.0 if self.uses_version_2 else self._options.timeout_s / 2)
        for producer in self._producers.values():
            producer.await_responses(drain)
        self._error = None
        try:
            self._end(commit=False)
        except LogctlError as error:
            if error.kafka_name != _NOT_OPEN or self.uses_version_2:
                raise self.fail(error) from error
        self._finish(needs_epoch=True)

    @contextmanager
    def aborting(self) -> Iterator[None]:
        """Tries to abort the open transaction when the block raises, so that consumers need not await its timeout."""
        try:
            yield
        except BaseException:
            if self.state in (TransactionPhase.OPEN, TransactionPhase.FAILED):
                with suppress(LogctlError):
                    self.abort()
            raise

    def _end(self, commit: bool) -> None:
        """The coordinator has no transaction to end until something was written."""
        if self._first_write_s is not None:
            self.identity = self._requests.end(self.identity, commit, Deadline(self._options.timeout_s))

    def _finish(self, needs_epoch: bool) -> None:
        self._needs_epoch = needs_epoch and not self.uses_version_2
        self._first_write_s = None
        self._partitions.clear()
        for producer in self._producers.values():
            producer.restart(self.identity)
        self.state = TransactionPhase.READY

    def _bump_epoch(self) -> None:
        deadline = Deadline(self._options.timeout_s)
        try:
            self.identity = self._requests.init_producer_id(self.timeout_ms, self.identity, deadline)
        except LogctlError as error:
            if error.kafka_name in _FENCED:
                raise self.fail(error) from error
            raise
        self._needs_epoch = False

    def _expect(self, state: TransactionPhase) -> None:
        if self._error is not None:
            raise self._error
        assert self.state is state, (
            f"this call needs a transactional producer that is {state.value}, but the producer is {self.state.value}"
        )

    @contextmanager
    def _writing(self) -> Iterator[Deadline]:
        if self._first_write_s is None:
            self._first_write_s = time.monotonic()
        try:
            yield Deadline(self._options.timeout_s)
        except LogctlError as error:
            raise self.fail(error) from error

    # -- for the producers of the topics -----------------------------------------------------------------------------

    @property
    def max_produce_version(self) -> int | None:
        return self._requests.protocol.produce

    def add_partitions(self, topic: str, numbers: Iterable[int]) -> None:
        self._expect(TransactionPhase.OPEN)
        new = [number for number in numbers if (topic, number) not in self._partitions]
        if new:
            with self._writing() as deadline:
                if not self.uses_version_2:
                    self._requests.add_partitions(self.identity, topic, new, deadline)
            self._partitions.update((topic, number) for number in new)

    def fail(self, error: LogctlError) -> LogctlError:
        """The first error of a transaction stays until the abort."""
        if self._error is None:
            self._error = self._classified(error)
            self.state = TransactionPhase.FENCED if isinstance(self._error, ProducerFenced) else TransactionPhase.FAILED
        return self._error

    def _classified(self, error: LogctlError) -> LogctlError:
        """Kafka has no error code for a transaction that timed out: the coordinator bumps the epoch, as for a new
        producer. With transaction.version 2 it answers a commit with INVALID_TXN_STATE then."""
        is_aborted = self.state is TransactionPhase.COMMITTING and error.kafka_name == _NOT_OPEN
        if error.kafka_name not in _FENCED and not is_aborted:
            return TransactionAbortable(error)
        open_s = 0.0 if self._first_write_s is None else time.monotonic() - self._first_write_s
        fenced: LogctlError
        if open_s * 1000 >= self.timeout_ms:
            fenced = TransactionTimedOut(
                f"the coordinator aborted the transaction of transactional id {self.transactional_id}: it was open "
                f"for longer than the transaction timeout of {self._timeout_text}"
            )
        else:
            fenced = ProducerFenced(
                f"the producer of transactional id {self.transactional_id} was fenced ({error.kafka_name}): another "
                "producer has taken the id, or an operator has terminated the transaction"
            )
        fenced.kafka_name, fenced.kafka_message = error.kafka_name, error.kafka_message
        return fenced

    @property
    def _timeout_text(self) -> str:
        return f"{self.timeout_ms / 1000:.10g} s"
