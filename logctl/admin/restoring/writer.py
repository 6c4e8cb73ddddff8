"""Appends whole batches to one partition, each at an offset that is known beforehand.

The sequence number of a batch is its offset, and every run of a restore uses the same producer id. So the broker takes
each offset once, even if a request of a killed run arrives late or two runs overlap. Batches of a few records are
merged, because a request carries one batch.
"""

from __future__ import annotations

from struct import Struct
from typing import Final

from logctl.admin.restoring.batches import PlainBatch, built_batch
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
from logctl.common.errors import LogctlError, OperationFailed
from logctl.wire import errors, records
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
            raise refusal("cannot get a producer id for the restore", code)
        backoff.pause(deadline)


class PartitionAppender(BatchSender[EncodedBatch]):
    """`end_offset`: behind the last batch that was queued. The deadline is renewed for each wait."""

    def __init__(
        self, cluster: Cluster, place: tuple[str, int], producer: tuple[int, int], end_offset: int, deadline: Deadline
    ) -> None:
        super().__init__(cluster, deadline.timeout_s)
        self.end_offset = self._acknowledged_offset = end_offset
        self._where = partition_text(place)
        self._lane = Lane[EncodedBatch](place, cluster.topic_ids.get(place[0], ZERO_UUID), producer)
        self._lane.sequence = end_offset & SEQUENCE_MASK
        self._deadline = deadline
        self._small: list[records.NewRecord] = []
        self._small_bytes = self._small_codec = 0

    def append(self, batch: PlainBatch) -> None:
        header = batch.header
        if header.count > _SMALL_COUNT or header.length > _SMALL_BYTES:
            self._send_merged()
            self._send(batch)
            return
        new = batch.new_records()
        size_bytes = sum(map(record_bytes, new))
        if self._small_bytes + size_bytes > _MERGED_BYTES or header.compression != self._small_codec:
            self._send_merged()
        self._small += new
        self._small_bytes += size_bytes
        self._small_codec = header.compression

    def flush(self) -> None:
        """Returns when all in-sync replicas have every batch."""
        self._send_merged()
        self._wait_until_queued(0)

    def _send_merged(self) -> None:
        if self._small:
            self._send(built_batch(self._small, self._small_codec))
            self._small, self._small_bytes = [], 0

    def _send(self, batch: PlainBatch) -> None:
        data = bytearray(batch.data)
        records.stamp(data, 0, 0, -1)
        _ATTRIBUTES.pack_into(data, records.CRC_START, batch.header.compression)
        self.enqueue(self._lane, EncodedBatch(data, batch.header.count))
        self.end_offset += batch.header.count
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
        offset, result = self._acknowledged_offset, appended.result
        if not result.error_code and result.base_offset != offset:
            raise OperationFailed(
                f"another producer writes to {self._where}: the batch for offset {offset} was appended at offset "
                f"{result.base_offset}",
                "use --as NAME to restore the records into a topic that no producer writes to",
            )
        self._acknowledged_offset += appended.batch.count

    def _refusal(self, refused: BatchRefused[EncodedBatch]) -> LogctlError:
        if refused.code == errors.OUT_OF_ORDER_SEQUENCE_NUMBER:
            return OperationFailed(
                f"the restore cannot continue at offset {self._acknowledged_offset}: "
                f"the end offset of {self._where} has changed",
                "repeat the command when no other restore of this topic is running",
            )
        hint = (
            f"raise max.message.bytes and segment.bytes of the restored topic to {self._lane.queue[0].size_bytes}, "
            "and repeat the restore"
        )
        return refusal(self._where, refused.code, refused.message, hint if refused.code in TOO_LARGE else "")
