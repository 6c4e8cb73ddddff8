"""The copier's state of one partition."""

from __future__ import annotations

from collections.abc import Callable
from enum import Enum
from typing import Final

from logctl.client.positions import TopicPartition
from logctl.client.producing.batches import OutgoingBatch
from logctl.services.mirror.model.definition import MirroredTopic
from logctl.services.mirror.model.progress import CopyPosition, OffsetRun, PartitionStop, StopCause, offset_runs
from logctl.services.mirror.server.source_reader import SourceBatches
from logctl.services.mirror.server.target_writer import TargetLane

UNKNOWN_OFFSET: Final = -1


class StopOrigin(Enum):
    """The step that found a stop. The stop ends when this step succeeds."""

    CHECK = "check of the target"
    READ = "read from the source"
    WRITE = "write to the target cluster"


class CopiedPartition(TargetLane):
    """A lane with its positions. `position` is the committed position if `is_stored`, else the first position.

    The target has no foreign records from `position.target_offset` up to `checked_offset`. `markers_due` offsets behind
    that belong to the marker of the mirror's last commit. `gaps` are other offsets that the open transaction's batches
    have passed over. With `is_suspect`, the next check reads the target whatever its end offset.

    `aborts` counts the transactions that the partition has failed since its last commit of records.
    """

    def __init__(
        self, source: TopicPartition, topic: MirroredTopic, stored: CopyPosition | None, first: CopyPosition | None
    ) -> None:
        super().__init__((topic.target, source[1]), topic.target_id)
        self.source = source
        self.topic = topic
        self.is_stored = stored is not None
        if first is None:
            first = CopyPosition(topic.source_id, topic.target_id, 0, 0)
        self.position = stored or first._replace(timestamp_ms=-1)
        self.checked_offset = self.position.target_offset
        self.markers_due = int(self.ends_with_copy)
        self.is_suspect = False
        self.missing_since_s: float | None = None
        self.new_target_id: bytes | None = None
        self.aborts = 0
        self.causes_abort = False
        self.held_until_s = 0.0

        self.is_reading = False
        self.read_offset = UNKNOWN_OFFSET
        self.read_epoch = self.read_checksum = -1
        self.pending_stop: tuple[Callable[[CopyPosition], PartitionStop], StopOrigin] | None = None
        self._caught_up: list[tuple[int, int]] = []
        """Source offsets that were read and are not committed, each with its `caught_up_ms`."""
        self.source_end = UNKNOWN_OFFSET
        self.source_seen_ms = -1
        self.oldest_timestamp_ms = -1

        self.runs: list[OffsetRun] = []
        self.gaps: list[tuple[int, int]] = []
        self.last_epoch = self.last_checksum = -1
        self.last_timestamp_ms = -1
        self.resumed: CopyPosition | None = None

        self.stop: PartitionStop | None = None
        self.stop_origin: StopOrigin | None = None

    def inherit(self, old: CopiedPartition) -> None:
        """Take over the findings from before the copier lost its epoch."""
        self.source_end, self.source_seen_ms = old.source_end, old.source_seen_ms
        if old.position.updated_ms == self.position.updated_ms:
            self.stop, self.stop_origin = old.stop, old.stop_origin
            self.aborts, self.held_until_s = old.aborts, old.held_until_s
            if old.is_suspect:
                self.suspect()

    @property
    def ends_with_copy(self) -> bool:
        """Whether the offset before `position.target_offset` is that of a record which this mirror copied."""
        return self.position.timestamp_ms >= 0 and self.position.target_offset > 0

    @property
    def target_name(self) -> str:
        return f"partition {self.partition[1]} of topic {self.partition[0]} on the target cluster"

    def note_read(self, read: SourceBatches, now_ms: int) -> None:
        self.read_offset, self.read_epoch, self.read_checksum = read.next_offset, read.source_epoch, read.checksum
        self.source_end, self.source_seen_ms = read.stable_offset, now_ms
        if not self._caught_up or self._caught_up[-1][1] != read.caught_up_ms:
            self._caught_up.append((read.next_offset, read.caught_up_ms))
        if read.batches and self.oldest_timestamp_ms < 0:
            self.oldest_timestamp_ms = read.batches[0].max_timestamp_ms

    def forget_read(self) -> None:
        self.is_reading, self.read_offset, self.pending_stop, self._caught_up = False, UNKNOWN_OFFSET, None, []

    def appended(self, batch: OutgoingBatch, base_offset: int) -> bool:
        """Note a batch of the open transaction. False if its offset shows that the target has lost records."""
        if self.runs:
            expected = start = self.runs[-1].target_offset + self.runs[-1].length
        else:
            start, expected = self.checked_offset, self.checked_offset + self.markers_due
        if base_offset < expected:
            return False
        if base_offset > expected:
            self.gaps.append((start, base_offset))
        self.runs += offset_runs(batch.source_runs, base_offset)
        self.last_epoch, self.last_timestamp_ms = batch.source_epoch, batch.max_timestamp_ms
        self.last_checksum = batch.source_checksum
        return True

    def next_position(self, now_ms: int) -> CopyPosition:
        """The position that the open transaction stores. `updated_ms` always grows: it identifies the position."""
        old = self.position
        start = self.resumed or old
        source_id, target_id, source, target, epoch, timestamp_ms, _, skipped, caught_up_ms, *_ = start
        checksum = old.source_checksum if (source_id, source) == (old.source_topic_id, old.source_offset) else -1
        if caught_up_ms < 0 and source_id == old.source_topic_id:
            caught_up_ms = old.caught_up_ms
        if self.runs:
            last = self.runs[-1]
            source, target = last.source_offset + last.length, last.target_offset + last.length
            epoch, timestamp_ms, checksum = self.last_epoch, self.last_timestamp_ms, self.last_checksum
        if not self.queue and self.read_offset > source:
            source, epoch, checksum = self.read_offset, self.read_epoch, self.read_checksum
        for offset, time_ms in self._caught_up:
            if offset <= source or caught_up_ms < 0:
                caught_up_ms = time_ms
        times = timestamp_ms, max(now_ms, old.updated_ms + 1)
        only = start.source_only, start.target_only
        return CopyPosition(source_id, target_id, source, target, epoch, *times, skipped, caught_up_ms, checksum, *only)

    def committed(self, position: CopyPosition) -> None:
        old, self.position = self.position, position
        self.is_stored = True
        self._caught_up = [entry for entry in self._caught_up if entry[0] > position.source_offset]
        if self.runs or old.target_offset != position.target_offset:
            self.checked_offset, self.markers_due = position.target_offset, int(bool(self.runs))
            self.is_suspect, self.aborts, self.held_until_s = False, 0, 0.0
        self.oldest_timestamp_ms = self.queue[0].max_timestamp_ms if self.queue else -1
        self.forget_transaction()

    def forget_transaction(self) -> None:
        self.runs, self.gaps, self.resumed, self.causes_abort = [], [], None, False

    def suspect(self) -> None:
        """Have the next check read the target from the committed position."""
        self.checked_offset, self.markers_due, self.is_suspect = self.position.target_offset, 0, True

    def set_stop(self, stop: PartitionStop, origin: StopOrigin) -> None:
        """`resumed.updated_ms` is taken from the position, which ties an acceptance to this stop."""
        if stop.resumed is not None and stop.cause is not StopCause.TARGET_RECREATED:
            stop = stop._replace(resumed=stop.resumed._replace(updated_ms=self.position.updated_ms))
        self.stop, self.stop_origin = stop, origin

    def clear_stop(self, origin: StopOrigin) -> None:
        if self.stop_origin is origin:
            self.stop = self.stop_origin = None

    def is_accepted(self, accepted: PartitionStop) -> bool:
        """Whether `accepted` was made for the current stop. The loss may have grown since the acceptance; the
        partition then stops again. A deleted target topic is copied again once a new topic exists."""
        if self.stop is None or accepted.cause is not self.stop.cause:
            return False
        if accepted.resumed is None or self.stop.resumed is None:
            return False
        if accepted.cause is StopCause.TARGET_RECREATED and self.new_target_id is None:
            return False
        return _identity(accepted.resumed) == _identity(self.stop.resumed)

    def begin_anew(self) -> None:
        """Copy to a new target topic from the source's first record. The first commit replaces the stored position."""
        assert self.new_target_id is not None, "the target topic was not created again"
        self.position = CopyPosition(self.topic.source_id, self.new_target_id, 0, 0)
        self.is_stored, self.stop, self.stop_origin, self.new_target_id = False, None, None, None
        self.aborts, self.held_until_s = 0, 0.0
        self.suspect()


def _identity(resumed: CopyPosition) -> tuple[bytes, bytes, int]:
    return resumed.source_topic_id, resumed.target_topic_id, resumed.updated_ms
