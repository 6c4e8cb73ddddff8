"""Appends whole batches to one partition, and checks that no other producer's record comes before any of them.

The backup is the restore's intent: it never changes, and a later run compares it with the partition. Sequence numbers
follow the offsets, and every run of a restore uses the same producer id. So the broker takes each record once, even if
a request of a killed run arrives late or two runs overlap. Transaction markers of refused producers may take offsets
between the batches. Batches of a few records are merged, because a request carries one batch.

In a topic that the brokers do not close, one batch is in flight at a time, so no more than that batch can follow
another producer's record.
"""

from __future__ import annotations

import math
from bisect import bisect_right
from collections.abc import Mapping
from struct import Struct
from typing import Final

from logctl.admin.restoring.batches import PlainBatch, built_batch
from logctl.admin.restoring.interim import limit_of
from logctl.admin.restoring.other_producers import OtherProducer, producers_between, refuse_records
from logctl.admin.restoring.read_back import RecordsAltered, has_other_timestamps
from logctl.client.admin.transactions import producers_of
from logctl.client.consuming.read_errors import partition_text
from logctl.client.deadline import Deadline
from logctl.client.positions import list_offsets
from logctl.client.producing.batch_sender import (
    MAX_IN_FLIGHT,
    TOO_LARGE,
    BatchAppended,
    BatchRefused,
    EncodedBatch,
)
from logctl.client.producing.exact_writer import CONFLICTS, ExactLane, ExactWriter
from logctl.client.producing.intents import Intent
from logctl.client.producing.lanes import record_bytes
from logctl.client.routing import Cluster, refusal
from logctl.common.advice import Command
from logctl.common.errors import LogctlError, OperationFailed
from logctl.wire import errors, records
from logctl.wire.closed_topics import RESTORE_EPOCH
from logctl.wire.primitives import ZERO_UUID
from logctl.wire.special_timestamps import LATEST

_SMALL_COUNT: Final = 16
_SMALL_BYTES: Final = 16 << 10
_MERGED_BYTES: Final = 256 << 10
_ATTRIBUTES: Final = Struct(">h")


class _ClosedLane(ExactLane[EncodedBatch]):
    def condition(self, sequence: int) -> int:
        return RESTORE_EPOCH


class PartitionAppender(ExactWriter[EncodedBatch]):
    """`end_offset`: behind the last acknowledged batch. `is_closed`: the brokers keep other producers out.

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
        is_closed: bool = False,
    ) -> None:
        super().__init__(cluster, deadline.timeout_s, math.inf)
        self.lease(0.0)
        self.end_offset = end_offset
        self._BATCHES_IN_FLIGHT = MAX_IN_FLIGHT if is_closed else 1
        self._has_begun = False
        self.count = 0
        self._runs = [(0, end_offset)]
        """Index and offset of the first record of each run of consecutive offsets."""
        self._where = partition_text(place)
        lane = _ClosedLane if is_closed else ExactLane[EncodedBatch]
        self._lane = lane(place, cluster.topic_ids.get(place[0], ZERO_UUID), is_exclusive=True)
        self._lane.continue_intent(Intent(*producer, end_offset, end_offset, 0))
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
        """Returns when all in-sync replicas have every batch."""
        self._send_merged()
        self._wait_until_queued(0)
        self._check_timestamps()

    def offset_of(self, index: int) -> int:
        """Return the offset of the appended record with this index, from 0, or else the end. Call `flush` first."""
        if index >= self.count:
            return self.end_offset
        first, offset = self._runs[bisect_right(self._runs, index, key=lambda run: run[0]) - 1]
        return offset + index - first

    def _begin(self) -> None:
        lane, self._has_begun = self._lane, True
        self._deadline.renew()
        if self.end_offset and self._cluster.offers("DescribeProducers"):  # markers take no sequence numbers
            for state in producers_of(self._cluster, [lane.partition], self._deadline).states:
                if (state.producer_id, state.producer_epoch) == lane.identity:
                    lane.sequence = min(lane.sequence, state.last_sequence + 1)
        self._refuse_new_records()

    def _refuse_new_records(self) -> None:
        """Raise OtherProducer if the next record is not of this restore."""
        cluster, place, deadline = self._cluster, self._lane.partition, self._deadline
        span = self.end_offset, list_offsets(cluster, {place: LATEST}, False, deadline)[place]
        if next(producers_between(cluster, place, span, deadline), None) == self._lane.identity[0]:
            raise self._end_has_changed()
        refuse_records(cluster, place, span, deadline)

    def _send_merged(self) -> None:
        if self._small:
            self._send(built_batch(self._small, self._small_codec))
            self._small, self._small_bytes = [], 0

    def _send(self, batch: PlainBatch) -> None:
        if not self._has_begun:
            self._begin()
        data = bytearray(batch.data)
        _ATTRIBUTES.pack_into(data, records.CRC_START, batch.header.compression)
        self.enqueue(self._lane, EncodedBatch(data, batch.header.count))
        self._lane.announced += 1
        self._wait_until_queued(MAX_IN_FLIGHT)

    def _wait_until_queued(self, most_batches: int) -> None:
        for result in self.results_until(lambda: len(self._lane.queue) <= most_batches, self._deadline):
            if isinstance(result, BatchRefused):
                raise self._refusal(result)
            self._check_offset(result)

    def _check_offset(self, appended: BatchAppended[EncodedBatch]) -> None:
        offset, place = appended.result.base_offset, self._lane.partition
        if offset < self.end_offset:
            raise self._end_has_changed()
        written, gap = f"offsets {offset} to {offset + appended.batch.count - 1}", (self.end_offset, offset)
        if appended.skipped and self._lane.identity[0] in producers_between(self._cluster, place, gap, self._deadline):
            raise RecordsAltered(
                place[0], f"{self._where} has records twice: those at {written} repeat what another run has written"
            )
        try:
            refuse_records(self._cluster, place, gap, self._deadline)
        except OtherProducer as error:
            raise OtherProducer(f"{error.message}; the restored {written} lie behind its records", error.hint) from None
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
            raise RecordsAltered(place[0], message)

    def _end_has_changed(self) -> OperationFailed:
        return OperationFailed(
            f"the restore cannot continue at offset {self.end_offset}: the end offset of {self._where} has changed",
            "repeat the command when no other restore of this topic is running",
        )

    def _refusal(self, refused: BatchRefused[EncodedBatch]) -> LogctlError:
        if refused.code in CONFLICTS:
            self._refuse_new_records()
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
