"""Appends whole batches to one partition, each at an offset that is known beforehand.

The sequence number of a batch is its offset, and every run of a restore uses the same producer id. So the broker takes
each offset once, even if a request of a killed run arrives late or two runs overlap. Five requests are in flight, as
many as a broker can recognise again. Batches of a few records are merged, because a request carries one batch.
"""

from __future__ import annotations

from collections import deque
from struct import Struct
from typing import Final, NamedTuple

from logctl.admin.tier.restore_batches import PlainBatch, built_batch
from logctl.client.deadline import Backoff, Deadline, request_timeout_ms
from logctl.client.lanes import record_bytes
from logctl.client.link import Call
from logctl.client.routing import Cluster, leaderless, refusal
from logctl.common.errors import DeadlineExceeded, LogctlError, OperationFailed, Unreachable
from logctl.wire import errors, records
from logctl.wire.checksum import crc32c
from logctl.wire.messages.init_producer_id import InitProducerIdRequest
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData

SEQUENCE_MASK: Final = 0x7FFFFFFF
_IN_FLIGHT: Final = 5
_SMALL_COUNT: Final = 16
_SMALL_BYTES: Final = 16 << 10
_MERGED_BYTES: Final = 256 << 10
_CRC_AND_ATTRIBUTES: Final = Struct(">Ih")
_PRODUCER: Final = Struct(">qhi")
_TOO_LARGE: Final = (errors.MESSAGE_TOO_LARGE, errors.RECORD_LIST_TOO_LARGE)


def new_producer(cluster: Cluster, deadline: Deadline) -> tuple[int, int]:
    """A producer id and its epoch."""
    request, backoff = InitProducerIdRequest(transactional_id=None, transaction_timeout_ms=0x7FFFFFFF), Backoff()
    while code := (response := cluster.ask(request, deadline)).error_code:
        if deadline.expired or not errors.describe(code).retriable:
            raise refusal("cannot get a producer id for the restore", code)
        backoff.pause(deadline)
    return response.producer_id, response.producer_epoch


class _SentBatch(NamedTuple):
    offset: int
    data: bytearray
    call: Call | None


class PartitionAppender:
    """`end_offset`: behind the last batch that was sent. The deadline is renewed for each wait."""

    def __init__(
        self, cluster: Cluster, place: tuple[str, int], producer: tuple[int, int], end_offset: int, deadline: Deadline
    ) -> None:
        self.end_offset = end_offset
        self._cluster = cluster
        self._place = place
        self._topic_id = cluster.topic_ids.get(place[0], bytes(16))
        self._producer = producer
        self._deadline = deadline
        self._sent: deque[_SentBatch] = deque()
        self._window = 1
        """A broker accepts any first sequence number of a producer, so the first batch travels alone."""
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
        while self._sent:
            self._settle_oldest()

    def _send_merged(self) -> None:
        if self._small:
            self._send(built_batch(self._small, self._small_codec))
            self._small, self._small_bytes = [], 0

    def _send(self, batch: PlainBatch) -> None:
        data = bytearray(batch.data)
        records.stamp(data, 0, 0, -1)
        _PRODUCER.pack_into(data, 43, *self._producer, self.end_offset & SEQUENCE_MASK)
        _CRC_AND_ATTRIBUTES.pack_into(data, 17, 0, batch.header.compression)
        checksum = crc32c(memoryview(data)[records.CRC_START :])
        _CRC_AND_ATTRIBUTES.pack_into(data, 17, checksum, batch.header.compression)
        while len(self._sent) >= self._window:
            self._settle_oldest()
        self._sent.append(_SentBatch(self.end_offset, data, self._submit(data)))
        self.end_offset += batch.header.count

    def _submit(self, data: bytearray) -> Call | None:
        """None while the partition has no leader."""
        cluster, (topic, number) = self._cluster, self._place
        [leader] = cluster.by_leader([self._place])
        if leader not in cluster.brokers:
            return None
        load = TopicProduceData(topic, self._topic_id, [PartitionProduceData(index=number, records=data)])
        timeout_ms = request_timeout_ms(self._deadline.timeout_s)
        request = ProduceRequest(transactional_id=None, acks=-1, timeout_ms=timeout_ms, topic_data=[load])
        return cluster.client.submit(cluster.address(leader), request)

    def _settle_oldest(self) -> None:
        deadline, backoff = self._deadline, Backoff()
        deadline.renew()
        while (trouble := self._outcome(self._sent[0])) is not None:
            self._cluster.client.wait([one.call for one in self._sent if one.call], deadline)
            backoff.pause(deadline)
            if deadline.expired:
                raise OperationFailed(f"{self._where} accepted no records {deadline.limit}: {trouble.message}")
            try:
                self._cluster.refresh(deadline.at_most(5.0), self._place[:1])
            except (Unreachable, DeadlineExceeded):
                continue
            self._sent = deque(one._replace(call=None) for one in self._sent)
            self._sent[0] = self._sent[0]._replace(call=self._submit(self._sent[0].data))
        self._sent.popleft()
        self._window = _IN_FLIGHT
        if self._sent and self._sent[0].call is None:
            self._sent = deque(one._replace(call=one.call or self._submit(one.data)) for one in self._sent)

    def _outcome(self, sent: _SentBatch) -> LogctlError | None:
        """The reason to send the batch again; None if it is at its offset. Raises for a refusal."""
        if sent.call is None:
            return leaderless([self._place])
        self._cluster.client.wait([sent.call], self._deadline)
        if sent.call.error is not None and not isinstance(sent.call.error, Unreachable):
            raise sent.call.error
        if sent.call.response is None:
            return sent.call.error or DeadlineExceeded(f"the leader of {self._where} did not answer")
        answer = sent.call.response.responses[0].partition_responses[0]
        code = answer.error_code
        if code in _TOO_LARGE:
            hint = (
                f"raise max.message.bytes and segment.bytes of the restored topic to {len(sent.data)}, "
                "and repeat the restore"
            )
            raise refusal(self._where, code, answer.error_message, hint)
        if code == errors.OUT_OF_ORDER_SEQUENCE_NUMBER:
            hint = "repeat the command when no other restore of this topic is running"
            message = (
                f"the restore from remote storage cannot continue at offset {sent.offset}: "
                f"the end offset of {self._where} has changed"
            )
            raise OperationFailed(message, hint)
        if code and errors.describe(code).retriable:
            return refusal(self._where, code, answer.error_message)
        if code not in (errors.NONE, errors.DUPLICATE_SEQUENCE_NUMBER):
            raise refusal(self._where, code, answer.error_message)
        if not code and answer.base_offset != sent.offset:
            raise OperationFailed(
                f"another producer writes to {self._where}: the batch for offset {sent.offset} was appended at offset "
                f"{answer.base_offset}",
                "use --as NAME to restore the records into a topic that no producer writes to",
            )
        return None

    @property
    def _where(self) -> str:
        return f"partition {self._place[1]} of {self._place[0]}"
