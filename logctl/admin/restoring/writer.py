"""Appends whole batches to one partition, and checks that no other producer's record comes before any of them.

Outside a transaction, sequence numbers follow the offsets, and every run of a restore uses the same producer id. So the
broker takes each record once, even if a request of a killed run arrives late or two runs overlap. Transaction markers,
also those of refused producers, may take offsets between the batches. Batches of a few records are merged, because a
request carries one batch.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Mapping
from struct import Struct
from typing import Final

from logctl.admin.restoring.batches import PlainBatch, built_batch
from logctl.admin.restoring.interim import limit_of
from logctl.admin.restoring.other_producers import OtherProducer, refuse_new_records, refuse_records
from logctl.admin.restoring.read_back import RecordsAltered, has_other_timestamps
from logctl.admin.restoring.transaction import RestoreTransaction
from logctl.client.admin.transactions import producers_of
from logctl.client.consuming.read_errors import partition_text
from logctl.client.deadline import Backoff, Deadline
from logctl.client.producing.batch_sender import (
    MAX_IN_FLIGHT,
    SEQUENCE_MASK,
    TOO_LARGE,
    BatchAppended,
    BatchRefused,
    BatchSender,
    EncodedBatch,
    Lane,
)
from logctl.client.producing.lanes import record_bytes
from logctl.client.producing.producer import new_producer_id
from logctl.client.routing import Cluster, refusal
from logctl.common.advice import Command
from logctl.common.errors import LogctlError, OperationFailed
from logctl.wire import errors, records
from logctl.wire.closed_topics import RESTORE_EPOCH
from logctl.wire.primitives import ZERO_UUID

_SMALL_COUNT: Final = 16
_SMALL_BYTES: Final = 16 << 10
_MERGED_BYTES: Final = 256 << 10
_LOOK_AGAIN_S: Final = 0.2
_ATTRIBUTES: Final = Struct(">h")


def new_producer(cluster: Cluster, deadline: Deadline) -> tuple[int, int]:
    """Returns a producer id and its epoch."""
    backoff = Backoff()
    while True:
        code, identity = new_producer_id(cluster, deadline)
        if not code:
            return identity
        if deadline.expired or not errors.describe(code).retriable:
            raise refusal("cannot get a producer id", code)
        backoff.pause(deadline)


class PartitionAppender(BatchSender[EncodedBatch]):
    """`end_offset`: behind the last acknowledged batch or commit. `is_closed`: the brokers keep other producers out.

    `count`: the acknowledged records. `append` and `flush` raise OtherProducer. The deadline is renewed for each wait.
    """

    def __init__(
        self,
        cluster: Cluster,
        place: tuple[str, int],
        producer: tuple[int, int],
        end_offset: int,
        deadline: Deadline,
        *,
        transaction: RestoreTransaction | None = None,
        is_closed: bool = False,
    ) -> None:
        super().__init__(cluster, deadline.timeout_s, transaction=transaction)
        self.end_offset = end_offset
        self._transaction, self._is_closed = transaction, is_closed
        self._has_begun = False
        self.count = 0
        self._runs = [(0, end_offset)]
        """Index and offset of the first record of each run of consecutive offsets."""
        self._where = partition_text(place)
        self._lane = Lane[EncodedBatch](place, cluster.topic_ids.get(place[0], ZERO_UUID), producer)
        self._lane.sequence = end_offset & SEQUENCE_MASK
        self._deadline = deadline
        self._small: list[records.NewRecord] = []
        self._small_bytes = self._small_codec = 0
        self._merged_bytes = _MERGED_BYTES
        self._unread: tuple[int, records.BatchHeader] | None = None
        """The offset and the header of the last acknowledged batch, until that batch is read back."""

    def fit_batches_to(self, values: Mapping[str, str]) -> None:
        """Merge batches only up to a size that a topic with these settings accepts."""
        limit = min(limit_of(values, "max.message.bytes"), limit_of(values, "segment.bytes"))
        self._merged_bytes = min(_MERGED_BYTES, limit // 2)

    def append(self, batch: PlainBatch) -> None:
        header = batch.header
        new = batch.new_records() if header.count <= _SMALL_COUNT and header.length <= _SMALL_BYTES else []
        size_bytes = sum(map(record_bytes, new))
        if not new or size_bytes > self._merged_bytes:
            self._send_merged()
            self._send(batch)
            return
        if self._small_bytes + size_bytes > self._merged_bytes or header.compression != self._small_codec:
            self._send_merged()
        self._small += new
        self._small_bytes += size_bytes
        self._small_codec = header.compression

    def flush(self) -> None:
        """Returns when all in-sync replicas have every batch, and the transaction is committed."""
        self._send_merged()
        self._commit()

    def offset_of(self, index: int) -> int:
        """Return the offset of the appended record with this index, from 0, or else the end. Call `flush` first."""
        if index >= self.count:
            return self.end_offset
        first, offset = self._runs[bisect_right(self._runs, index, key=lambda run: run[0]) - 1]
        return offset + index - first

    def _begin(self) -> None:
        lane, self._has_begun = self._lane, True
        self._deadline.renew()
        if self._is_closed and self.end_offset:  # markers have taken offsets, but no sequence numbers
            for state in producers_of(self._cluster, [lane.partition], self._deadline).states:
                if (state.producer_id, state.producer_epoch) == lane.identity:
                    lane.sequence = min(lane.sequence, state.last_sequence + 1)
        refuse_new_records(self._cluster, {lane.partition: self.end_offset}, self._deadline)
        if self._transaction:
            self._transaction.begin(lane.partition, self._deadline)
            lane.identity, lane.sequence = self._transaction.identity, 0
            self.next_transaction()

    def _commit(self) -> None:
        self._wait_until_queued(0)
        self._check_timestamps()
        if self._transaction and self._has_begun:
            place, self._has_begun = self._lane.partition, False
            if self._transaction.commit(place, self.end_offset, self._deadline) == self.end_offset + 1:
                self.end_offset += 1  # only the commit marker follows

    def _send_merged(self) -> None:
        if self._small:
            self._send(built_batch(self._small, self._small_codec))
            self._small, self._small_bytes = [], 0

    def _send(self, batch: PlainBatch) -> None:
        if self._transaction and self._transaction.is_due:
            self._commit()
        if not self._has_begun:
            self._begin()
        data = bytearray(batch.data)
        records.stamp(data, 0, 0, RESTORE_EPOCH if self._is_closed else -1)
        attributes = batch.header.compression | (records.TRANSACTIONAL if self._transaction else 0)
        _ATTRIBUTES.pack_into(data, records.CRC_START, attributes)
        self.enqueue(self._lane, EncodedBatch(data, batch.header.count))
        self._wait_until_queued(MAX_IN_FLIGHT)

    def _wait_until_queued(self, most_batches: int) -> None:
        cluster, deadline = self._cluster, self._deadline
        deadline.renew()
        self.dispatch()
        while len(self._lane.queue) > most_batches:
            if deadline.expired:
                problem = self._lane.problem if self.failing else f"the leader of {self._where} did not answer"
                raise OperationFailed(f"{self._where} accepted no records {deadline.limit}: {problem}")
            is_throttled = any(cluster.client.throttled_s(broker.address) for broker in cluster.brokers.values())
            self.await_results(min(_LOOK_AGAIN_S, deadline.left_s))
            outcomes = self.collect()
            for outcome in outcomes:
                if isinstance(outcome, BatchRefused):
                    raise self._refusal(outcome)
                self._check_offset(outcome)
            if outcomes or is_throttled:
                deadline.renew()
            self.dispatch()

    def _lookup_deadline(self) -> Deadline:
        return self._deadline.at_most(5.0)

    def _check_offset(self, appended: BatchAppended[EncodedBatch]) -> None:
        offset = self.end_offset if appended.result.error_code else appended.result.base_offset
        if offset < self.end_offset:
            raise self._end_has_changed()
        try:
            refuse_records(self._cluster, self._lane.partition, (self.end_offset, offset), self._deadline)
        except OtherProducer as error:
            effect = "restored records lie behind that producer's records"
            if self._transaction:
                self._transaction.abort(self._deadline)
                effect = "the restore has aborted its transaction, whose records only read_uncommitted consumers see"
            raise OtherProducer(f"{error.message}; {effect}", error.hint) from None
        first, first_offset = self._runs[-1]
        if offset - first_offset != self.count - first:
            self._runs.append((self.count, offset))
        self.count += appended.batch.count
        self.end_offset = offset + appended.batch.count
        self._unread = offset, records.read_header(appended.batch.data)
        if appended.result.log_append_time_ms > 0:  # Apache Kafka also gives a time for a repeated batch
            self._check_timestamps()

    def _check_timestamps(self) -> None:
        unread, self._unread, place = self._unread, None, self._lane.partition
        if unread and has_other_timestamps(self._cluster, place, *unread, self._deadline):
            message = f"{self._where} has replaced the timestamps of restored records (message.timestamp.type)"
            if not self._transaction:
                raise RecordsAltered(place[0], message)
            self._transaction.abort(self._deadline)
            raise OperationFailed(f"{message}, so the restore has aborted its transaction")

    def _end_has_changed(self) -> OperationFailed:
        return OperationFailed(
            f"the restore cannot continue at offset {self.end_offset}: the end offset of {self._where} has changed",
            "repeat the command when no other restore of this topic is running",
        )

    def _refusal(self, refused: BatchRefused[EncodedBatch]) -> LogctlError:
        if refused.code == errors.OUT_OF_ORDER_SEQUENCE_NUMBER:
            return self._end_has_changed()
        size_bytes = self._lane.queue[0].size_bytes
        remedies = {
            **dict.fromkeys(TOO_LARGE, f"a max.message.bytes and segment.bytes of at least {size_bytes}"),
            errors.INVALID_TIMESTAMP: "a higher message.timestamp.before.max.ms or message.timestamp.after.max.ms",
        }
        hint = ""
        if remedy := remedies.get(refused.code):
            hint = (
                f"the topic needs {remedy}: repeat `backup restore` with --config NAME=VALUE, or `tier restore` after "
                f"{Command('config set')}"
            )
        return refusal(self._where, refused.code, refused.message, hint)
