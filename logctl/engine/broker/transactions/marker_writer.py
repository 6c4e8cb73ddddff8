"""Appending the markers of transactions to partitions that this node leads, and waiting for their replication."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, NamedTuple

from logctl.engine.broker.groups.names import OFFSETS_TOPIC
from logctl.engine.broker.partition_lookup import replica_of
from logctl.engine.broker.partitions.purgatory import DelayedOperationPurgatory, Watcher
from logctl.engine.broker.transactions.transaction import EPOCH_PER_TRANSACTION, MAX_EPOCH, Codes, TopicPartition
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.records import build_batch, end_txn_marker

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.partitions.replica import Replica


class Marker(NamedTuple):
    """The outcome of a transaction. `version` is the transaction's transaction.version."""

    producer_id: int
    epoch: int
    commit: bool
    coordinator_epoch: int
    version: int


class _MarkerWrite(Watcher):
    """The markers of one transaction. The purgatory calls `done`, when no replica is in the middle of a change."""

    __slots__ = ("_done", "_waiting", "codes", "undecided")

    def __init__(self, waiting: DelayedOperationPurgatory, done: Callable[[Codes], None]) -> None:
        self._waiting = waiting
        self._done = done
        self.codes: Codes = {}
        self.undecided = 0

    def decide(self, partition: TopicPartition, code: int) -> None:
        self.codes[partition] = code
        self.undecided -= 1
        if not self.undecided:
            self._waiting.look_at(self)

    def stirred(self, waiting: DelayedOperationPurgatory, now_ms: int) -> None:
        self._done(self.codes)


class _PendingMarker(NamedTuple):
    """Waits with its replica like a produced batch (`partitions/delayed_produce.py`)."""

    write: _MarkerWrite
    partition: TopicPartition
    last_offset: int
    deadline_ms: int

    def decide(self, error: WireError | None) -> None:
        self.write.decide(self.partition, error.code if error else errors.NONE)


def write_markers(
    broker: Broker, marker: Marker, partitions: Iterable[TopicPartition], done: Callable[[Codes], None], now_ms: int
) -> None:
    """Calls `done` with the error code of each partition, when all markers are replicated or have failed."""
    wall_ms = broker.wall.at(now_ms)
    record = end_txn_marker(commit=marker.commit, coordinator_epoch=marker.coordinator_epoch, timestamp=wall_ms)
    batch = build_batch(
        [record], producer_id=marker.producer_id, producer_epoch=marker.epoch, transactional=True, control=True
    )
    deadline_ms = now_ms + broker.settings.integer("request.timeout.ms")
    write, distinct = _MarkerWrite(broker.waiting, done), dict.fromkeys(partitions)
    write.undecided = len(distinct)
    if not distinct:
        broker.waiting.look_at(write)
    for partition in distinct:
        try:
            replica = replica_of(broker, *partition)
            _append(broker, replica, marker, memoryview(bytearray(batch)), now_ms)
        except WireError as error:
            write.decide(partition, error.code)
        else:
            replica.add_pending(_PendingMarker(write, partition, replica.log.end_offset - 1, deadline_ms))


def _append(broker: Broker, replica: Replica, marker: Marker, batch: memoryview, now_ms: int) -> None:
    """Raises WireError."""
    replica.check_serving()
    ends_earlier_epoch = marker.version >= EPOCH_PER_TRANSACTION and marker.epoch < MAX_EPOCH
    if ends_earlier_epoch and replica.log.producers.is_in_transaction(marker.producer_id, marker.epoch):
        raise WireError(errors.INVALID_PRODUCER_EPOCH)  # a late marker must not end the next transaction (KIP-1228)
    if replica.topic == OFFSETS_TOPIC:
        _append_to_offsets(broker, replica, marker, batch, now_ms)
    else:
        replica.append_own(batch, now_ms)
    replica.log.producers.forget_stable(replica.high_watermark)
    if not ends_earlier_epoch:
        broker.verifier.invalidate(replica, marker.producer_id)


def _append_to_offsets(broker: Broker, replica: Replica, marker: Marker, batch: memoryview, now_ms: int) -> None:
    """The group coordinator must see the marker in the order of its log. While it loads, the sender retries."""
    try:
        coordinator = broker.groups.coordinator_at(replica.partition)
    except WireError:
        raise WireError(errors.NOT_LEADER_OR_FOLLOWER) from None
    coordinator.append_marker(batch, marker.producer_id, marker.commit, now_ms)
