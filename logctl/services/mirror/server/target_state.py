"""Commits positions, intents and chunks of the offset map to the mirror's state topics, in the copier's transactions.

The protocols are described in client/producing/transactions.py. Every unknown outcome becomes CopierLost here: the next
InitProducerId ends the transaction and fences late requests, and the stored positions then show whether it committed.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any, Final

from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.producing.batch_sender import BatchRefused, BatchSender, EncodedBatch, Lane, SendFailure
from logctl.client.producing.exact_writer import REFUSALS
from logctl.client.producing.lanes import encoded_batches
from logctl.client.producing.transaction_requests import (
    NO_IDENTITY,
    VERSION_2,
    Identity,
    TransactionRequests,
    protocol_of,
)
from logctl.client.routing import Cluster, refusal
from logctl.common.errors import DeadlineExceeded, LogctlError, Unreachable
from logctl.common.system.clocks import boot_time_s
from logctl.services.mirror.model.names import offsets_topic, positions_topic
from logctl.services.mirror.model.positions import PositionLog, PositionUpdate
from logctl.services.mirror.server.copier_types import CopierLimits, CopierLost
from logctl.wire import errors
from logctl.wire.records import NewRecord

_EPOCH_LOST: Final = frozenset(
    (
        errors.PRODUCER_FENCED,
        errors.INVALID_PRODUCER_EPOCH,
        errors.INVALID_PRODUCER_ID_MAPPING,
        errors.INVALID_TXN_STATE,
        errors.TRANSACTION_ABORTABLE,
        errors.TRANSACTION_COORDINATOR_FENCED,
    )
)
_PASSING: Final = frozenset(
    info.name
    for code, info in errors.ERRORS.items()
    if info.retriable or code in _EPOCH_LOST or code == errors.UNKNOWN_SERVER_ERROR
)
_BATCH_BYTES: Final = 256 << 10
_LOOK_AGAIN_S: Final = 0.2


def is_away(error: LogctlError) -> bool:
    """Whether a later attempt may succeed without an operator."""
    return isinstance(error, Unreachable | DeadlineExceeded) or error.kafka_name in _PASSING


@contextmanager
def lost_when_away() -> Iterator[None]:
    try:
        yield
    except LogctlError as error:
        if not is_away(error):
            raise
        raise CopierLost(f"target cluster: {error.message}", error.hint) from error


class StateWriter(BatchSender[EncodedBatch]):
    """Each method raises CopierLost, or the target's refusal. Only `fence` and `open` lead on after that."""

    _ACKNOWLEDGING = (errors.NONE,)  # the offset map needs the offset of each chunk

    def __init__(self, cluster: Cluster, name: str, transactional_id: str, limits: CopierLimits) -> None:
        super().__init__(cluster, limits.request_timeout_s / 2, transaction=self)
        self.transactional_id = transactional_id
        self._identity: Identity = NO_IDENTITY
        self._limits = limits
        self._requests = TransactionRequests(cluster, transactional_id)
        self._topics = positions_topic(name), offsets_topic(name)
        self._lanes: list[Lane[EncodedBatch]] = []

    @property
    def max_produce_version(self) -> int | None:
        return self._requests.protocol.produce

    def fence(self, deadline: Deadline) -> None:
        self.reset()
        self._identity = NO_IDENTITY
        with lost_when_away():
            self._requests.protocol = protocol_of(self._cluster, deadline)
            self._next_epoch(deadline)

    def open(self, deadline: Deadline) -> None:
        """Find the state topics, and begin with empty lanes."""
        for topic in self._cluster.refresh(deadline, self._topics).topics:
            if topic.error_code:
                raise _state_refusal(topic.name, topic.error_code, None)
        self._lanes = [Lane((topic, 0), self._cluster.topic_ids[topic]) for topic in self._topics]

    def commit(self, log: PositionLog, updates: Mapping[TopicPartition, PositionUpdate]) -> float:
        """Return a `boot_time_s` at which no other writer had fenced this writer."""
        positions, chunks = self._lanes
        with lost_when_away():
            self.next_transaction()
            chunk_offsets = self._append(chunks, log.prepare(updates))
            self._append(positions, log.position_records(chunk_offsets))
            committed_s = boot_time_s()
            self._identity = self._requests.end(self._identity, True, self._lookup_deadline())
            if self._requests.in_doubt and self._requests.protocol is not VERSION_2:
                self._next_epoch(self._lookup_deadline())  # a late request must not reach the next transaction
        log.committed()
        return committed_s

    def _next_epoch(self, deadline: Deadline) -> None:
        self._identity = self._requests.init_producer_id(self._limits.transaction_timeout_ms, self._identity, deadline)
        self._requests.in_doubt = False

    def _append(self, lane: Lane[EncodedBatch], records: list[NewRecord]) -> list[int]:
        """Return the offsets of the records."""
        offsets: list[int] = []
        topic, deadline = lane.partition[0], self._lookup_deadline()
        if records and self._requests.protocol is not VERSION_2:
            self._requests.add_partitions(self._identity, topic, [0], deadline)
        if lane.identity != self._identity:
            lane.identity, lane.sequence = self._identity, 0
        for batch in encoded_batches(records, _BATCH_BYTES, transactional=True):
            self.enqueue(lane, batch)
        while lane.queue:
            self.dispatch()
            if not self.has_results:
                self.await_results(_LOOK_AGAIN_S)
            for result in self.collect():
                if isinstance(result, BatchRefused) and result.code in REFUSALS:
                    raise _state_refusal(topic, result.code, result.message)
                if isinstance(result, BatchRefused) or result.result.base_offset < 0:
                    raise CopierLost(f"target cluster: the mirror could not store its progress: {lane.problem}")
                offsets += range(result.result.base_offset, result.result.base_offset + result.batch.count)
                deadline.renew()
            if any(self._cluster.client.throttled_s(broker.address) for broker in self._cluster.brokers.values()):
                deadline.renew()
            if deadline.expired:
                problem = lane.problem or f"topic {topic} did not acknowledge the write {deadline.limit}"
                raise DeadlineExceeded(f"the mirror could not store its progress: {problem}")
        return offsets

    def _lookup_deadline(self) -> Deadline:
        return Deadline(self._limits.request_timeout_s)

    def _judge(self, lane: Lane[EncodedBatch], code: int, result: Any) -> SendFailure:
        subject = f"transactional id {self.transactional_id}"
        if code in _EPOCH_LOST:
            raise refusal(subject, code)
        if code in (errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED, errors.CLUSTER_AUTHORIZATION_FAILED):
            raise refusal(subject, code, hint=f"on the target cluster, grant the mirror's user WRITE on {subject}")
        failure = super()._judge(lane, code, result)
        return failure._replace(is_final=True) if code in REFUSALS else failure


def _state_refusal(topic: str, code: int, message: str | None) -> LogctlError:
    hint = (
        "grant the mirror's user READ and WRITE on the mirror's state topics on the target cluster, "
        "and undo any change to these topics' settings"
    )
    return refusal(f"state topic {topic} on the target cluster", code, message, hint, name=topic)
