"""The read position in one source partition, and how a Fetch response moves it.

Tombstones. The compaction that removes a key's earlier records keeps the key's tombstone for delete.retention.ms from
then on. A tombstone that the target needs is therefore still there until that time has passed since the copy started,
or since the copy last reached an end of the source. After that time, a gap in the offsets may have held such a
tombstone, and stops the partition.

Another history. A source that was restored from a backup may have the same leader epochs and other records. When its
log is in doubt, the Fetch therefore begins one offset early, and that batch is compared (model/source_history.py).
"""

from __future__ import annotations

from bisect import bisect_left
from contextlib import suppress
from itertools import takewhile
from typing import TYPE_CHECKING, NamedTuple

from logctl.client.consuming.aborted import batches_read
from logctl.client.consuming.fetch_session import FetchCursor
from logctl.client.consuming.message_sets import codec_of, is_message
from logctl.client.positions import TopicPartition
from logctl.client.producing.batches_rewriter import (
    BatchRewriter,
    DamagedRecords,
    OversizedRecord,
    PartitionRewrite,
)
from logctl.services.mirror.model.definition import MirroredTopic
from logctl.services.mirror.model.progress import CopyPosition, PartitionStop
from logctl.services.mirror.server import source_stops
from logctl.wire import compression
from logctl.wire.errors import WireError
from logctl.wire.records import (
    HEADER_BYTES,
    BatchHeader,
    CorruptBatch,
    check_batch,
    is_other_batch,
    iter_batches,
    read_header,
)

if TYPE_CHECKING:
    from logctl.wire.messages.fetch import PartitionData


class _SeenEnd(NamedTuple):
    offset: int
    seen_ms: int


class SourceCursor(FetchCursor):
    """`is_new`: nothing was ever read, so the copy starts at the first record that the source has.
    `checksum`: of the batch with the offset before `offset`, or -1. `is_in_doubt`: that batch has to be compared."""

    def __init__(self, partition: TopicPartition, topic: MirroredTopic, position: CopyPosition) -> None:
        super().__init__(partition, position.source_offset)
        self.topic = topic
        self.epoch = position.source_epoch
        self.topic_id = position.source_topic_id
        self.stable_offset = -1
        self.caught_up_ms = position.caught_up_ms if position.caught_up_ms >= 0 else position.updated_ms
        self.is_new = position.source_offset <= 0 and (position.updated_ms < 0 or _is_unread(position))
        self.checksum = position.source_checksum
        self.is_in_doubt = False
        self.missing_since_s: float | None = None
        self._assigned = position
        self._seen_end: _SeenEnd | None = None
        self._exceeded_watermark = -1
        self._lacks_tombstones = False
        self._epoch_before = self.epoch
        self._headers: list[BatchHeader] = []

    @property
    def position(self) -> CopyPosition:
        """Without the times, which would make equal stops differ."""
        return self._assigned._replace(
            source_offset=self.offset, source_epoch=self.epoch, updated_ms=-1, caught_up_ms=-1, source_checksum=-1
        )

    @property
    def fetch_offset(self) -> int:
        return self.offset - 1 if self.is_in_doubt else self.offset

    def begin_check(self, leader_epoch: int) -> int:
        """Also a leader with a lower epoch is checked: the source may have been restored."""
        self.is_in_doubt = self.checksum >= 0 and self.offset > 0
        return self.epoch

    def compare(self, answer: PartitionData) -> PartitionStop | None:
        """While in doubt, before `read`: the stop if `answer` shows another history. An answer without a batch leaves
        the doubt. Raises WireError if the first batch is damaged; the answer must not be read then."""
        self.is_in_doubt = False
        batch = next(iter_batches(answer.records or b""), None)
        if batch is None:
            self.is_in_doubt = True
        elif not is_message(batch):
            header = check_batch(batch)
            if is_other_batch(header, self.offset, self.checksum):
                self.is_in_doubt = True
                return source_stops.replaced(self.partition, self.position, header.base_offset)
        return None

    def pass_to(self, offset: int) -> None:
        """Continue behind purged records. The next response is reported, also if it has no batch."""
        self.offset, self.is_in_doubt = offset, False
        self.epoch = self.checksum = self.stable_offset = -1

    def note_end(self, requested_ms: int) -> None:
        """A response to a request sent at this time has confirmed `stable_offset`, and has been read."""
        if self._seen_end is not None and self.offset >= self._seen_end.offset:
            self.caught_up_ms, self._seen_end = self._seen_end.seen_ms, None
        if self.offset >= self.stable_offset >= 0:
            self.caught_up_ms, self._seen_end = requested_ms, None
        elif self._seen_end is None and self.stable_offset >= 0:
            self._seen_end = _SeenEnd(self.stable_offset, requested_ms)

    def read(self, answer: PartitionData, rewriter: BatchRewriter, now_ms: int) -> PartitionRewrite:
        """Pass the committed batches of `answer` to the rewriter, and move behind them. `settle` must follow."""
        rewrite = PartitionRewrite(self.offset, self.topic.max_batch_bytes)
        rewriter.add(rewrite)
        if self.caught_up_ms < 0 or self.is_new:
            self.caught_up_ms = now_ms
        self.is_new, self.was_out_of_range, self._epoch_before = False, False, self.epoch
        if answer.records:
            try:
                self._walk(answer, rewriter, now_ms)
            except WireError as error:
                rewrite.fail(DamagedRecords(self.offset, _behind_damage(answer, self.offset), -1, str(error)))
        self.stable_offset = max(answer.last_stable_offset, self.offset)
        return rewrite

    def settle(self, rewrite: PartitionRewrite) -> PartitionStop | None:
        """After the rewriter has finished: move back to the first fault, and return its stop."""
        fault = rewrite.fault
        if fault is not None and fault.offset < self.offset:
            self.offset = fault.offset
            self.epoch = fault.source_epoch if fault.offset > rewrite.since else self._epoch_before
        for batch in rewrite.batches:
            batch.source_checksum = self._checksum_before(batch.next_offset)
        if self.offset > rewrite.since:
            self.checksum = self._checksum_before(self.offset)
        self._headers = []
        if isinstance(fault, OversizedRecord):
            return source_stops.too_large(self.partition, self.position, self.topic, fault)
        if fault is not None:
            return source_stops.damaged(self.partition, self.position, fault)
        if self._lacks_tombstones:
            return source_stops.tombstones_expired(self.partition, self.position, self.topic.delete_retention_ms or 0)
        return None

    def _checksum_before(self, offset: int) -> int:
        """Batches that were converted from an old message format have no leader epoch, and no lasting checksum."""
        at = bisect_left(self._headers, offset, key=lambda header: header.base_offset) - 1
        if at < 0 or self._headers[at].last_offset < offset - 1 or self._headers[at].leader_epoch < 0:
            return -1
        return self._headers[at].crc

    def _walk(self, answer: PartitionData, rewriter: BatchRewriter, now_ms: int) -> None:
        retention_ms, since, total_bytes = self.topic.delete_retention_ms, self.offset, len(answer.records)
        is_overdue = (
            retention_ms is not None
            and self.caught_up_ms != source_stops.TOMBSTONES_GIVEN_UP
            and now_ms - self.caught_up_ms > retention_ms
        )
        old_codec = _old_codec(answer.records)
        for batch, header, is_read in batches_read(answer, check_batch):
            next_offset = header.base_offset + header.last_offset_delta + 1
            if header.last_offset_delta < 0 or (header.base_offset < self.offset and self.offset > since):
                raise CorruptBatch(
                    f"A record batch has the offsets {header.base_offset} to {next_offset - 1}, which are out of order"
                )
            if next_offset <= since:
                continue
            if next_offset > answer.high_watermark:
                self._check_excess(header, answer.high_watermark)
                return
            if is_overdue and (header.base_offset > self.offset or (is_read and _has_gaps(header))):
                self._lacks_tombstones = True
                return
            if is_read and header.count:
                codec = old_codec if header.leader_epoch < 0 and not header.compression else 0
                rewriter.take(batch, header, is_alone=header.length == total_bytes, codec=codec)
            self.offset, self.epoch = next_offset, header.leader_epoch
            self._headers.append(header)

    def _check_excess(self, header: BatchHeader, high_watermark: int) -> None:
        """Apache Kafka notes the high watermark before it reads the log, so a new batch may lie beyond it once. The
        checksum does not cover the base offset."""
        if high_watermark == self._exceeded_watermark:
            raise CorruptBatch(f"A record batch ends at offset {header.last_offset}, beyond the end of the source log")
        self._exceeded_watermark = high_watermark


def _is_unread(position: CopyPosition) -> bool:
    """`mirror resume` may store a position before the first read."""
    return position.caught_up_ms < 0 and position.timestamp_ms < 0


def _has_gaps(header: BatchHeader) -> bool:
    return header.count <= header.last_offset_delta


def _old_codec(records: memoryview) -> int:
    """The codec of a response in message format 0 or 1, whose converted batches are not compressed."""
    with suppress(WireError):  # the walk over the batches reports the damage at its offset
        for message in takewhile(is_message, iter_batches(records)):
            if len(message) > HEADER_BYTES and 0 < codec_of(message) < len(compression.NAMES):
                return codec_of(message)
    return compression.NONE


def _behind_damage(answer: PartitionData, offset: int) -> int:
    """Where to continue behind the damaged batch at `offset`: at the end that its header claims, if the header is
    consistent, but no later than the next sound batch."""
    claimed = None
    with suppress(WireError):  # a damaged length hides the batches behind it
        for batch in iter_batches(answer.records):
            if len(batch) < HEADER_BYTES or is_message(batch):
                continue
            header = read_header(batch)
            if header.last_offset < offset or header.last_offset >= answer.high_watermark:
                continue
            if header.base_offset > offset and _is_sound(batch):
                return header.base_offset if claimed is None else min(claimed, header.base_offset)
            if claimed is None and header.count == header.last_offset_delta + 1:
                claimed = header.last_offset + 1
    return offset + 1 if claimed is None else claimed


def _is_sound(batch: memoryview) -> bool:
    try:
        check_batch(batch)
    except WireError:
        return False
    return True
