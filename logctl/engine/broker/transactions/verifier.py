"""A leader's check that the coordinator knows a partition, before a transaction's first write to it (KIP-890).

Records that the coordinator does not know of would never get a marker, and would block read_committed consumers. In the
older protocol the producer has added the partition, and the coordinator only verifies that. In transaction.version 2
this request adds the partition. Later writes find the transaction open in the log, and need no check.

The transaction may end between the coordinator's response and the append. A marker with a new epoch makes the log
refuse the write. A marker with the same epoch makes the check begin again (`invalidate`), as does a new leader epoch.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.broker.node_channel import NodeChannel
from logctl.engine.broker.request import VERIFICATION_LANE
from logctl.engine.broker.transactions.shard import ProducerIdentity
from logctl.engine.broker.transactions.transaction import EPOCH_PER_TRANSACTION, Codes, TopicPartition, by_topic
from logctl.wire import errors
from logctl.wire.closed_topics import MARKER_SETTING
from logctl.wire.errors import WireError
from logctl.wire.messages.add_partitions_to_txn import (
    AddPartitionsToTxnRequest,
    AddPartitionsToTxnTopic,
    AddPartitionsToTxnTransaction,
)

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.partitions.replica import Replica

_REMEMBERED_SEQUENCES: Final = 10_000


@dataclass(slots=True, eq=False)
class _Check:
    """`leader_epochs`: the replicas, each with its leader epoch when the coordinator was asked."""

    producer: ProducerIdentity
    adds: bool
    done: Callable[[Codes], None]
    leader_epochs: dict[Replica, int] = field(default_factory=dict)
    is_valid: bool = True
    is_wanted = True

    @property
    def key(self) -> str:
        return self.producer.transactional_id

    @property
    def partitions(self) -> list[TopicPartition]:
        return [(replica.topic, replica.partition) for replica in self.leader_epochs]


class TransactionVerifier:
    """See above."""

    def __init__(self, broker: Broker) -> None:
        self._broker = broker
        self._channel = NodeChannel(broker, VERIFICATION_LANE, _request, self._on_response)
        self._in_flight: dict[int, list[_Check]] = {}
        """By producer id."""
        self._first_sequences: dict[tuple[bytes, int, int, int], tuple[int, int]] = {}

    def is_needed(self, replica: Replica, producer_id: int, epoch: int, *, adds: bool) -> bool:
        """Whether a write to a replica that this node leads needs the check. The log refuses an old epoch by itself."""
        producers = replica.log.producers
        if producers.is_in_transaction(producer_id, epoch) or producers.is_fenced(producer_id, epoch):
            return False
        return adds or self._broker.settings.flag("transaction.partition.verification.enable")

    def verify(
        self, producer: ProducerIdentity, replicas: Collection[Replica], done: Callable[[Codes], None], *, adds: bool
    ) -> None:
        """Calls `done` with an error code for each partition, possibly before returning. `done` must append at once."""
        check = _Check(producer, adds, done, {replica: replica.leader_epoch for replica in replicas})
        self._in_flight.setdefault(producer.producer_id, []).append(check)
        leader = self._broker.transactions.leader_for(producer.transactional_id)
        if leader == self._broker.node_id:
            on_codes = partial(self._on_codes, check)
            add_or_verify(self._broker, producer, check.partitions, on_codes, version=_version(check))
        elif leader < 0:
            self._on_codes(check, dict.fromkeys(check.partitions, errors.COORDINATOR_NOT_AVAILABLE))
        else:
            self._channel.add(leader, check)

    def invalidate(self, replica: Replica, producer_id: int) -> None:
        """A marker of the producer was appended to the replica."""
        for check in self._in_flight.get(producer_id, ()):
            if replica in check.leader_epochs:
                check.is_valid = False

    def _on_response(self, checks: list[_Check], response: Any) -> None:
        results = {result.transactional_id: result for result in response.results_by_transaction} if response else {}
        fallback = response.error_code if response and response.error_code else errors.NETWORK_EXCEPTION
        if fallback == errors.CLUSTER_AUTHORIZATION_FAILED:
            fallback = errors.INVALID_TXN_STATE  # the right that is missing is this broker's, not the producer's
        for check in checks:
            codes = dict.fromkeys(check.partitions, fallback)
            for topic in results[check.key].topic_results if check.key in results else ():
                for partition in topic.results_by_partition:
                    codes[topic.name, partition.partition_index] = partition.partition_error_code
            self._on_codes(check, codes)

    def _on_codes(self, check: _Check, codes: Codes) -> None:
        producer_id = check.producer.producer_id
        self._in_flight[producer_id].remove(check)
        if not self._in_flight[producer_id]:
            del self._in_flight[producer_id]
        epochs = check.leader_epochs.items()
        if check.is_valid and all(replica.leader_epoch == epoch for replica, epoch in epochs):
            check.done({partition: _FOR_WRITERS.get(code, code) for partition, code in codes.items()})
        else:
            self.verify(check.producer, check.leader_epochs, check.done, adds=check.adds)

    def first_sequence(self, replica: Replica, producer_id: int, epoch: int, sequence: int) -> int:
        """The lowest sequence number, this one included, that a producer unknown to the log has tried lately.

        The log accepts any first number, because a producer's state may have expired. But a batch that follows a
        refused batch on the connection must wait for it, or the refused batch could never be written.
        """
        key, now_ms = (replica.topic_id, replica.partition, producer_id, epoch), self._broker.clock()
        lowest, tried_ms = self._first_sequences.pop(key, (sequence, now_ms))
        if sequence < lowest or now_ms - tried_ms >= replica.log.config.producer_id_expiration_ms:
            lowest = sequence
        self._first_sequences[key] = lowest, now_ms
        if len(self._first_sequences) > _REMEMBERED_SEQUENCES:
            del self._first_sequences[next(iter(self._first_sequences))]
        return lowest


_FOR_WRITERS: Final = {
    errors.PRODUCER_FENCED: errors.INVALID_PRODUCER_EPOCH,
    errors.OPERATION_NOT_ATTEMPTED: errors.COORDINATOR_NOT_AVAILABLE,
}
"""Codes of the coordinator that Produce and TxnOffsetCommit do not have."""


def add_or_verify(
    broker: Broker,
    producer: ProducerIdentity,
    partitions: Collection[TopicPartition],
    done: Callable[[Codes], None],
    *,
    version: int | None,
) -> None:
    """At the coordinator: add the partitions to a transaction of that version; without a version, only verify them."""

    def respond(code: int, known: Any) -> None:
        if code or known is None:
            done(dict.fromkeys(partitions, code))
        else:
            done({each: errors.NONE if each in known else errors.TRANSACTION_ABORTABLE for each in partitions})

    def step(shard: Any, result: Any) -> Any:
        if version is None:
            return shard.partitions_of(producer)
        closed = {topic for topic, _ in partitions if _is_closed(broker, topic)}
        if closed and not closed <= {topic for topic, _ in shard.partitions_of(producer)}:
            raise WireError(errors.COORDINATOR_LOAD_IN_PROGRESS)  # which every client retries
        return shard.add_partitions(result, producer, partitions, version)

    broker.transactions.submit(producer.transactional_id, step, respond, broker.clock())


def _is_closed(broker: Broker, topic: str) -> bool:
    return MARKER_SETTING in broker.image.topic_configs(topic) and broker.replicas.config_of(topic).is_closed


def _version(check: _Check) -> int | None:
    return EPOCH_PER_TRANSACTION if check.adds else None


def _request(checks: list[_Check]) -> AddPartitionsToTxnRequest:
    transactions = []
    for check in checks:
        topics = [AddPartitionsToTxnTopic(name, numbers) for name, numbers in by_topic(check.partitions).items()]
        transactions.append(AddPartitionsToTxnTransaction(*check.producer, not check.adds, topics))
    return AddPartitionsToTxnRequest(transactions)
