"""Keeps the batches of an idempotent producer in order when a partition refuses one of them only for the moment.

A producer has up to five requests in flight. A broker that becomes the leader between two of them refuses the first
batch and would find a gap before the second. librdkafka answers OUT_OF_ORDER_SEQUENCE_NUMBER with a new producer epoch,
and sends the first batch again under that epoch: a duplicate, if the former leader had replicated the batch. And a
partition without state of the producer would append the second batch, after which the first can never be written.

So a batch that directly follows a refused batch of its connection gets the same retriable error. The producer's retry
begins with an earlier batch, which is handled as usual.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from logctl.engine.controller.names import MAX_LENGTH
from logctl.engine.log.producers import MAX_SEQUENCE
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.records import HEADER_BYTES, read_header

_TEMPORARY: Final = frozenset(
    (
        errors.KAFKA_STORAGE_ERROR,
        errors.NOT_ENOUGH_REPLICAS,
        errors.NOT_LEADER_OR_FOLLOWER,
        errors.UNKNOWN_TOPIC_ID,
        errors.UNKNOWN_TOPIC_OR_PARTITION,
    )
)
_PARTITIONS_MAX: Final = 10_000

RequestedPartition = tuple[str, bytes, int]
"""Topic name, topic id and partition, as the request has them."""


class _NextBatch(NamedTuple):
    producer_id: int
    epoch: int
    sequence: int


class RefusedBatches:
    """The last refused batch of each partition on one connection. `count`: how many were recorded."""

    __slots__ = ("count", "refusals")

    def __init__(self) -> None:
        self.count = 0
        self.refusals: dict[RequestedPartition, tuple[_NextBatch, int]] = {}

    def check(self, partition: RequestedPartition, batch: memoryview) -> None:
        """Raises WireError if the batch directly follows a refused batch."""
        refusal = self.refusals.pop(partition, None) if self.refusals else None
        if refusal is None or len(batch) < HEADER_BYTES:
            return
        (expected, code), header = refusal, read_header(batch)
        if expected == (header.producer_id, header.producer_epoch, header.base_sequence):
            raise WireError(code, "The producer's previous batch was refused and must be sent again first")

    def record(self, partition: RequestedPartition, batch: memoryview | None, code: int) -> None:
        if code not in _TEMPORARY or batch is None or len(batch) < HEADER_BYTES:
            return
        header = read_header(batch)
        if header.producer_id < 0 or len(partition[0]) > MAX_LENGTH:
            return
        if len(self.refusals) >= _PARTITIONS_MAX:
            self.refusals.clear()
        sequence = (header.base_sequence + header.last_offset_delta + 1) & MAX_SEQUENCE
        self.refusals[partition] = _NextBatch(header.producer_id, header.producer_epoch, sequence), code
        self.count += 1
