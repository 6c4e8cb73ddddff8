"""Sends the batches of a copy, and halves a refused batch until the refused record is found."""

from __future__ import annotations

from typing import Any, Final

from logctl.admin.copying.chunks import CopyChunk, RefusedRecord
from logctl.admin.copying.pace import CopyPace
from logctl.admin.restoring.writer import new_producer
from logctl.client.consuming.read_errors import partition_text
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, by_topic
from logctl.client.producing.batch_sender import RECORD_REFUSALS, BatchRefused, BatchSender, Lane, SendFailure
from logctl.client.producing.batches import OutgoingBatch
from logctl.client.producing.batches_rewriter import halves
from logctl.client.producing.transactions import TransactionalProducer
from logctl.client.routing import Cluster, refusal
from logctl.common.errors import OperationFailed
from logctl.wire.primitives import ZERO_UUID
from logctl.wire.records import CRC_START, TRANSACTIONAL

_QUEUED_BATCHES: Final = 2000
_LOOK_AGAIN_S: Final = 0.2


class CopyWriter(BatchSender[OutgoingBatch]):
    """`count`: the acknowledged records. By source partition, `written` has the offset behind the last acknowledged
    record, and `dropped` the first offset that a refusal has kept from its target."""

    def __init__(self, cluster: Cluster, transaction: TransactionalProducer | None, deadline: Deadline) -> None:
        super().__init__(cluster, deadline.timeout_s, transaction=transaction)
        self.count = 0
        self.pace = CopyPace()
        self.written: dict[int, int] = {}
        self.dropped: dict[int, int] = {}
        self.refused: list[RefusedRecord] = []
        self._transaction, self._deadline = transaction, deadline
        self._identity = transaction.identity if transaction else new_producer(cluster, deadline)
        self._topic_ids = dict(cluster.topic_ids)
        self._lanes: dict[TopicPartition, Lane[OutgoingBatch]] = {}
        self._sources: dict[OutgoingBatch, int] = {}
        """The source partition of each queued batch."""
        self._queued_bytes = 0

    def write(self, chunk: CopyChunk) -> None:
        """Queue the chunk's batches, and wait while more is queued than the pace allows."""
        if self._transaction:
            for topic, numbers in by_topic({place for place, _ in chunk.batches}).items():
                self._transaction.add_partitions(topic, numbers)
            if self._identity != self._transaction.identity:  # sequence numbers begin anew with each epoch
                self._identity, self._lanes = self._transaction.identity, {}
        for place, batch in chunk.batches:
            if place not in self._lanes:
                self._lanes[place] = Lane(place, self._topic_ids.get(place[0], ZERO_UUID), self._identity)
            self.enqueue(self._lanes[place], self._tracked(batch, chunk.partition))
        self.refused += filter(None, [chunk.refused])
        self._wait_until_queued(self.pace.window_bytes)

    def flush(self) -> None:
        """Wait until each batch is acknowledged or dropped."""
        self._wait_until_queued(0)
        self.next_transaction()

    def _tracked(self, batch: OutgoingBatch, source: int) -> OutgoingBatch:
        if not self._transaction:
            batch.data[CRC_START + 1] &= ~TRANSACTIONAL
        self._sources[batch] = source
        self._queued_bytes += batch.size_bytes
        return batch

    def _release(self, batch: OutgoingBatch) -> int:
        """Stop tracking the batch, and return its source partition."""
        self._queued_bytes -= batch.size_bytes
        return self._sources.pop(batch)

    def _wait_until_queued(self, most_bytes: int) -> None:
        cluster, patience = self._cluster, Deadline(self._deadline.timeout_s)
        while True:
            results = self.collect()
            for result in results:
                if isinstance(result, BatchRefused):
                    self._on_refused(result)
                else:
                    source = self._release(result.batch)
                    self.written[source] = max(self.written.get(source, 0), result.batch.next_offset)
                    self.count += result.batch.count
                    self.pace.acknowledge(result.batch.size_bytes)
            self.dispatch()
            if self._queued_bytes <= most_bytes and len(self._sources) <= _QUEUED_BATCHES:
                return
            if results or any(cluster.client.throttled_s(broker.address) for broker in cluster.brokers.values()):
                patience.renew()
            if patience.expired:
                problem = next((lane.problem for lane in self.failing), "a leader did not answer")
                raise OperationFailed(f"the target accepted no records {patience.limit}: {problem}")
            if not self.has_results:
                self.await_results(_LOOK_AGAIN_S)

    def _on_refused(self, refused: BatchRefused[OutgoingBatch]) -> None:
        lane, batch = refused.lane, refused.lane.queue[0]
        error = refusal(partition_text(lane.partition), refused.code, refused.message, name=lane.partition[0])
        if refused.code not in RECORD_REFUSALS:
            raise self._transaction.fail(error) if self._transaction else error
        if batch.count > 1:
            source = self._release(batch)
            self.replace_first(lane, [self._tracked(half, source) for half in halves(batch)])
            return
        self.refused.append(RefusedRecord(self._sources[batch], batch.first_offset, error))
        for unsent in lane.queue:
            source = self._release(unsent)
            self.dropped[source] = min(self.dropped.get(source, unsent.first_offset), unsent.first_offset)
        self.drop(lane)

    def _judge(self, lane: Lane[OutgoingBatch], code: int, result: Any) -> SendFailure:
        failure = super()._judge(lane, code, result)
        return failure._replace(may_be_appended=False, is_final=True) if code in RECORD_REFUSALS else failure

    def _lookup_deadline(self) -> Deadline:
        return Deadline(min(5.0, self._deadline.timeout_s))
