"""The copier's state of one partition."""

from __future__ import annotations

from collections.abc import Callable
from enum import Enum
from itertools import islice
from typing import Final

from logctl.client.positions import Range, TopicPartition
from logctl.client.producing.batches import OutgoingBatch
from logctl.client.producing.exact_writer import ExactLane
from logctl.client.producing.intents import WrittenRecords
from logctl.services.mirror.model.copy_intent import AnnouncedBatch, CopyIntent, source_offsets, split_batches
from logctl.services.mirror.model.definition import MirroredTopic
from logctl.services.mirror.model.progress import CopyPosition, OffsetRun, PartitionStop, StopCause, offset_runs
from logctl.services.mirror.server.source_reader import SourceBatches

UNKNOWN_OFFSET: Final = -1
_INTENT_RUNS: Final = 20_000
"""An intent takes no further batch with so many runs, so that its record stays small."""


class StopOrigin(Enum):
    """The step that found a stop. The stop ends when this step succeeds."""

    CHECK = "check of the target"
    READ = "read from the source"
    WRITE = "write to the target cluster"


class CopiedPartition(ExactLane[OutgoingBatch]):
    """A lane with its positions. `position` is the committed position if `is_stored`, else the first position. `runs`
    are the acknowledged records behind it, and the lane's announced batches follow those. `owed` are further announced
    records, which an earlier writer or attempt may still append, and which the lane has not read again yet.

    The target has no foreign records from the last copy up to `offset`. `gaps` and `replaced` are as in CopyIntent.
    With `is_suspect`, the next check reads the target whatever its end offset.

    `setbacks` counts the returns to the committed position since the last commit of records. `is_draining`: the next
    one waits for the requests in flight. `conflict`: the producer and the sequence number that the target last refused.
    """

    def __init__(
        self, source: TopicPartition, topic: MirroredTopic, stored: CopyPosition | None, first: CopyPosition | None
    ) -> None:
        super().__init__((topic.target, source[1]), topic.target_id, is_exclusive=True)
        self.source = source
        self.topic = topic
        self.is_stored = stored is not None
        if first is None:
            first = CopyPosition(topic.source_id, topic.target_id, 0, 0)
        self.position = stored or first._replace(timestamp_ms=-1)
        self.offset = self.position.target_offset
        self.owed: list[AnnouncedBatch] = []
        self.gaps: list[Range] = []
        self.replaced: CopyIntent | None = None
        self.is_suspect = False
        self.missing_since_s: float | None = None
        self.new_target_id: bytes | None = None
        self.setbacks = 0
        self.is_draining = False
        self.conflict: tuple[tuple[int, int], int] | None = None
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
            self.setbacks, self.held_until_s = old.setbacks, old.held_until_s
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
        """Call it before the lane is dropped. Its announced batches stay in the intent."""
        self.owed = list(self.copy_intent().batches)
        self.is_reading, self.read_offset, self.pending_stop, self._caught_up = False, UNKNOWN_OFFSET, None, []

    # -- the intent --------------------------------------------------------------------------------------------------

    def may_send(self) -> bool:
        return not self.is_draining and super().may_send()

    def copy_intent(self) -> CopyIntent:
        batches = [*map(AnnouncedBatch.of, islice(self.queue, self.announced)), *self.owed]
        return CopyIntent(*self.identity, self.sequence, self.offset, batches, tuple(self.gaps), self.replaced)

    def return_to(self, intent: CopyIntent | None) -> None:
        """Forget all that is not committed. The lane is empty."""
        self.runs, self.resumed, self.is_draining = [], None, False
        if intent is not None:
            self.continue_intent(intent.to_search())
            self.owed, self.gaps, self.replaced = list(intent.batches), list(intent.gaps), intent.replaced

    def adopt(self, written: WrittenRecords, new: Callable[[], tuple[int, int]]) -> None:
        """Count the owed or replaced records that the target has as acknowledged. The lane is empty."""
        if self.replaced and written.intent == self.replaced.to_search():
            position, runs, rest = self.replaced.settled(self.position, written)
            self.offset, self.gaps = rest.offset, [*self.gaps, *rest.gaps]
            self.begin_epoch(new)
            self.replaced = rest._replace(gaps=()) if rest.batches else None
        else:
            position, runs, intent = self.copy_intent().settled(self.position, written)
            self.return_to(intent)
        self.runs, self.last_timestamp_ms = runs, position.timestamp_ms
        self.last_epoch, self.last_checksum = position.source_epoch, position.source_checksum

    def begin_epoch(self, new: Callable[[], tuple[int, int]]) -> None:
        self.owed, self.conflict, self.replaced = [], None, None
        super().begin_epoch(new)

    def announce(self, new: Callable[[], tuple[int, int]]) -> None:
        """Add the next batches to the intent. If the source no longer has the owed records, a new epoch begins once the
        batches before them are acknowledged."""
        if self.conflict == (self.identity, self.sequence) and self.queue and not self.announced:
            self.begin_epoch(new)
        if self.owed and not self.queue and self.read_offset > self.owed[0].source_runs[0][0]:
            self.begin_epoch(new)
        if not self.queue and self.read_offset > self.position.source_offset:
            self.replaced = None  # the position passes its records
        runs = sum(len(batch.source_runs) for batch in islice(self.queue, self.announced))
        for batch in islice(self.queue, self.announced, None):
            if runs >= _INTENT_RUNS:
                break
            if self.owed and not self._take_owed(batch):
                if self.announced:
                    break
                replaced = self.replaced or self.copy_intent()._replace(gaps=())
                self.begin_epoch(new)
                self.replaced = replaced
            self.announced += 1
            runs += len(batch.source_runs)

    def _take_owed(self, batch: OutgoingBatch) -> bool:
        """Remove a batch's records from the owed records. Returns False if those begin otherwise."""
        taken, left = split_batches(self.owed, batch.count)
        if any(owed != read for owed, read in zip(source_offsets(taken), source_offsets([batch]), strict=False)):
            return False
        self.owed = left
        return True

    # -- the position ------------------------------------------------------------------------------------------------

    def appended(self, batch: OutgoingBatch, base_offset: int) -> None:
        self.runs += offset_runs(batch.source_runs, base_offset)
        self.replaced = None
        self.last_epoch, self.last_timestamp_ms = batch.source_epoch, batch.max_timestamp_ms
        self.last_checksum = batch.source_checksum

    def next_position(self, now_ms: int) -> CopyPosition:
        """Return the position for the next commit. `updated_ms` grows with each change: it identifies the position."""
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
        elif self.queue and source <= 0 < self.queue[0].first_offset and not self.replaced:  # the source's first record
            source, epoch, checksum = self.queue[0].first_offset, -1, -1
        for offset, time_ms in self._caught_up:
            if offset <= source or caught_up_ms < 0:
                caught_up_ms = time_ms
        times, only = (timestamp_ms, old.updated_ms), (start.source_only, start.target_only)
        new = CopyPosition(source_id, target_id, source, target, epoch, *times, skipped, caught_up_ms, checksum, *only)
        is_same = new == old and self.is_stored and not self.resumed
        return old if is_same else new._replace(updated_ms=max(now_ms, old.updated_ms + 1))

    def resume_at(self, position: CopyPosition, new: Callable[[], tuple[int, int]]) -> None:
        """Have the next commit store the position that an operator has accepted. The lane is empty."""
        self.resumed, self.offset = position, position.target_offset
        if position.target_offset != self.position.target_offset or position.target_only != self.position.target_only:
            self.gaps = []
        self.begin_epoch(new)

    def committed(self, position: CopyPosition) -> None:
        old, self.position = self.position, position
        self.is_stored = True
        self._caught_up = [entry for entry in self._caught_up if entry[0] > position.source_offset]
        if self.runs or old.target_offset != position.target_offset:
            self.is_suspect, self.setbacks, self.held_until_s = False, 0, 0.0
        self.oldest_timestamp_ms = self.queue[0].max_timestamp_ms if self.queue else -1
        self.runs, self.resumed = [], None

    def suspect(self) -> None:
        """Have the next check read the target from the committed position."""
        self.offset, self.is_suspect = self.position.target_offset, True

    # -- stops -------------------------------------------------------------------------------------------------------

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
        self.setbacks, self.held_until_s = 0, 0.0
        self.identity, self.sequence, self.owed, self.gaps, self.replaced = (-1, -1), 0, [], [], None
        self.suspect()


def _identity(resumed: CopyPosition) -> tuple[bytes, bytes, int]:
    return resumed.source_topic_id, resumed.target_topic_id, resumed.updated_ms
