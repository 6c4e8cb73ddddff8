"""What a log does with the findings of a scrub (`scrub.py`), and how it lists aborted transactions before that.

Theory of operation. An abort index decides what `read_committed` consumers see and what compaction removes, and its
file has no checksum. So the log never answers from the file. It keeps the entries in memory: those of the markers that
it appends, and, once a scrub has derived them from the batches, those of the markers that it was opened with. Until
then the log is *unchecked*: a fetch reads the markers of its own records, and compaction and uploads wait. The files
are for Apache Kafka, and for entries whose batches are gone; a scrub rewrites a file that differs from memory.
"""

from __future__ import annotations

import errno
from contextlib import suppress
from typing import TYPE_CHECKING

from logctl.engine.log import transaction_index
from logctl.engine.log.abort_replay import aborted_in_range
from logctl.engine.log.disk import DiskFault
from logctl.engine.log.epoch_check import judge
from logctl.engine.log.epochs import FILE_NAME as EPOCHS_FILE
from logctl.engine.log.epochs import EpochRange, LeaderEpochs
from logctl.engine.log.gaps import Gaps
from logctl.engine.log.index import GrowingIndex
from logctl.engine.log.scan import Scanner, next_sound_batch, segment_offsets
from logctl.engine.log.scrub import Scrub, ScrubPlan, SegmentFindings, Suspicion
from logctl.engine.log.segment import Segment
from logctl.engine.log.transaction_index import AbortedTransaction, LoadedIndex

if TYPE_CHECKING:
    from logctl.engine.log.log import Log


class LogChecks:
    """`Log.checks`."""

    __slots__ = ("log",)

    def __init__(self, log: Log) -> None:
        self.log = log

    # ---- aborted transactions ----

    @property
    def is_checked(self) -> bool:
        """Whether all entries of the abort index are in memory."""
        return self.log.history.checked_from <= self.log.history.bases[0]

    def is_checked_from(self, offset: int) -> bool:
        """Whether the entries of the markers from this offset on are in memory."""
        return self.log.history.checked_from <= max(offset, self.log.history.bases[0])

    def may_abort_remote_records(self) -> bool:
        """False if no transaction was open at the beginning of the first local segment. Raises DiskFault."""
        base = self.log.history.bases[0]
        offset, producers = self.log.snapshots.newest(base) or (-1, None)
        return producers is None or offset < base or producers.first_unstable_offset is not None

    @property
    def had_abort_index(self) -> bool:
        """Whether a segment had a `.txnindex` file when the log was opened."""
        return self.log.history.had_abort_index

    def aborted_by_markers(self, offset: int, length_bytes: int) -> list[tuple[int, int]] | None:
        """`aborted_in_range` for what a `read` from `offset` has returned. Raises DiskFault."""
        history = self.log.history
        segment, position = history.locate(offset)
        at = history.index_of(segment.base)
        if position >= segment.size:
            at, position = at + 1, 0
        return aborted_in_range(history.segments[at:], position, length_bytes)

    def check(self) -> None:
        """Derive the abort index here and now, if the log is unchecked. Raises DiskFault."""
        log = self.log
        if self.is_checked:
            return
        for step in Scrub(self.scrub_plan()).steps():
            if isinstance(step, SegmentFindings):
                self._take_aborted(log.history.segments[log.history.index_of(step.base)], step.aborted)
        log.history.checked_from = 0

    # ---- damage ----

    def segment_at(self, base: int) -> Segment | None:
        """The segment that begins at this offset."""
        segment = self.log.history.segments[self.log.history.index_of(base)]
        return segment if segment.base == base else None

    def _offsets(self, segment: Segment) -> range:
        at = self.log.history.index_of(segment.base)
        return segment_offsets(*self.log.history.bases[at : at + 2])

    def suspicion_in(self, offset: int, length_bytes: int) -> Suspicion | None:
        """Check the batches that a `read` from `offset` has returned. Raises DiskFault, WireError."""
        segment, position = self.log.history.locate(offset)
        scanner = Scanner(
            segment.file(), position, segment.size, next_offset=segment.base, offsets=self._offsets(segment)
        )
        for _ in scanner.chunks():
            if scanner.position >= position + length_bytes:
                break
        return Suspicion(segment.base, scanner.position, max(scanner.next_offset, offset)) if scanner.damage else None

    def damage_at(self, base: int, position: int, offset: int = -1) -> str:
        """What is wrong at the place of a `Suspicion`; empty when nothing is, or not any more. Raises DiskFault."""
        log = self.log
        segment = self.segment_at(base)
        if segment is None or position > segment.size:
            return ""
        if segment.size and not log.disk.exists(segment.path(".log")):
            return f"{segment.path('.log')} is missing"
        try:
            offset = log.history.end_at(segment, position) if offset < 0 else offset
            scanner = Scanner(
                segment.file(), position, segment.size, next_offset=offset, offsets=self._offsets(segment)
            )
            _, header = next(iter(scanner), (0, None))
        except DiskFault as fault:
            if fault.code != errno.EIO:
                raise
            return fault.message
        if header and (header[2], header[0], header[0] + header[6]) == log.epochs.disputed_batch:
            place = f"position {position} of {segment.path('.log')}"
            return f"the leader epoch {header[2]} of the record batch at {place} contradicts the log's other epochs"
        if scanner.damage:
            return f"{scanner.damage} at position {scanner.position} of {segment.path('.log')}"
        if segment is log.active or position < segment.size:
            return ""
        following = log.history.bases[log.history.index_of(base) + 1]
        if following < offset:
            return f"the last record batch of {segment.path('.log')} overlaps the next segment"
        is_loss = Gaps(log.disk, log.path, compacts=log.config.compacts).loss(base, offset, following)
        return f"the records between offset {offset} and {following} are missing" if is_loss else ""

    def offset_behind_damage(self, segment: Segment, position: int) -> int:
        """Where reading can continue: at the next batch, at an indexed batch soon behind, or at the next segment."""
        log = self.log
        with suppress(DiskFault):
            if (sound := next_sound_batch(segment.file(), position, segment.size)) is not None:
                return sound[1]
            for start in (segment.boundary_before(position + (1 << bits)) for bits in range(13, 27)):
                if start > position:
                    for _, header in Scanner(segment.file(), start, segment.size, next_offset=segment.base):
                        return header[0]
        following = log.history.bases[log.history.index_of(segment.base) + 1 :]
        return following[0] if following else log.written_end

    # ---- scrubbing ----

    def scrub_plan(self) -> ScrubPlan:
        log = self.log
        segments, config = log.history.segments, log.config
        in_memory = {segment.base: segment.index_as_if_sealed() for segment in segments if segment.growing is not None}
        sizes = {segment.base: segment.size for segment in segments}
        return ScrubPlan(log.disk, log.path, config.compacts, config.index_interval_bytes, 0, sizes, in_memory)

    def repair(self, segment: Segment, found: SegmentFindings) -> None:
        """Replace the derived files of a segment that has not been truncated or replaced since the scrub began.
        Nothing may be staged if `found` has an index. `notes` reports each repair, and each failure to write."""
        has_abort_index = self._take_aborted(segment, found.aborted)
        try:
            if found.new_index is not None and has_abort_index:  # see `lost_abort_index.py`
                self._replace_index(segment, found.new_index)
            if found.snapshot is not None:
                self.log.snapshots.replace_lost(*found.snapshot)
        except DiskFault as fault:
            self._note_failed_repair(fault)

    def end_scrub(self, ranges: list[EpochRange], leader_epoch: int, *, is_replicated: bool) -> Suspicion | None:
        """`repair` has had every segment. Rebuild wrong leader epochs, or return the batch whose epoch is damaged.

        Where either may be wrong, a replicated log is damaged. The only copy follows its batches, as any later replica
        will. `leader_epoch`: the partition's current epoch. Raises DiskFault, WireError.
        """
        log = self.log
        log.history.checked_from = 0
        batch, is_checkpoint_wrong = judge(log.history, ranges, log.epochs, log.start_offset, leader_epoch)
        if batch and not is_replicated and (is_checkpoint_wrong or log.epochs.agrees_with([batch], log.start_offset)):
            batch = None
        log.epochs.disputed_batch, log.epochs.is_doubted = batch, batch is not None
        if batch is not None:
            segment, position = log.history.locate(batch[1])
            return Suspicion(segment.base, position, batch[1])
        if is_checkpoint_wrong:
            self._rebuild_epochs([one for one in ranges if one[2] >= log.start_offset])
        return None

    def _rebuild_epochs(self, ranges: list[EpochRange]) -> None:
        log = self.log
        old = log.epochs.entries
        epochs = LeaderEpochs(entry for entry in old if entry[0] <= ranges[0][0] and entry[1] < ranges[0][1])
        later = [entry for entry in old if entry[0] > ranges[-1][0] and entry[1] > ranges[-1][2]]
        for epoch, start_offset, *_ in (*ranges, *later):
            epochs.assign(epoch, start_offset)
        epochs.truncate_from_start(log.start_offset)
        log.epochs.entries, log.epochs.dirty = epochs.entries, True
        log.appender.take_latest_epoch()
        log.notes.append(f"{log.path}/{EPOCHS_FILE} did not match the record batches and was rebuilt")

    def _take_aborted(self, segment: Segment, derived: list[AbortedTransaction]) -> bool:
        """Returns whether the file has these entries now."""
        log = self.log
        checked_from, path = log.history.checked_from, segment.path(".txnindex")
        entries = [entry for entry in derived if entry.last_offset < checked_from]
        entries += segment.aborted.ended_from(checked_from) if segment.aborted is not None else ()
        content = transaction_index.encode(entries)
        segment.aborted = LoadedIndex(content) if entries else None
        try:
            if (stored := transaction_index.content(log.disk, path)) != content:
                transaction_index.rewrite(log.disk, path, entries)
                log.notes.append(f"{path} {'did not match its segment' if stored else 'was missing'} and was rebuilt")
        except DiskFault as fault:
            self._note_failed_repair(fault)
            return False
        return True

    def _replace_index(self, segment: Segment, rebuilt: GrowingIndex) -> None:
        log = self.log
        was_sealed, segment.growing = segment.growing is None, rebuilt
        log.has_grown |= not was_sealed  # so that an orderly stop completes the files
        try:
            segment.scan_from(log.end_offset, check=False)  # what was appended since
            segment.seal_as(*segment.index_paths()) if was_sealed else segment.replace_index()
        finally:
            segment.growing = None if was_sealed else segment.growing
        log.notes.append(f"The index of {segment.path('.log')} was missing or damaged and is rebuilt")

    def _note_failed_repair(self, fault: DiskFault) -> None:
        self.log.notes.append(f"{fault.message}; the next scrub rebuilds this file")
