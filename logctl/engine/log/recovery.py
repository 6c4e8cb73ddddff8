"""Opening a log after an orderly stop or after a crash.

Theory of operation. After an orderly stop everything is accepted as it is; only the few kilobytes behind the last index
entry are read. After a crash nothing is read below the recovery point, up to which everything was flushed. Behind it
every batch is read and its checksum computed, and the log ends at the first error:

- An incomplete batch with nothing valid behind it is a write torn by the crash. It was never acknowledged as durable;
  the file is truncated there.
- A broken batch with a valid one, or another segment, behind it is damage, or writes that reached the disk out of
  order. The log is truncated there too, since a log has no gaps, but what is removed is first copied to
  `<segment>.log.<position>.damaged`. The same holds for a valid batch whose offsets do not fit, and for every cut below
  the recovery point.
- Segments behind a truncation, or behind a gap that compaction has not made (`gaps.py`), are set aside as `*.damaged`.
  Those that fit may be restored later (`restored_segments.py`).

A wrong checksum below the recovery point ends no log: the scrub reports that batch, and the batches behind it stay.

Indexes behind the recovery point are rebuilt on the way. Producers come from the newest snapshot not ahead of the
log's end and the headers behind it; leader epochs from their checkpoint and the same headers. Any of these small
files may be missing or damaged: they are removed and the log is read instead. Then the recovered files are flushed,
so that everything in the log is durable. The derived files of older segments are left to the scrub (`scrub.py`),
and so is an epoch checkpoint that only one batch contradicts (`epoch_check.py`).

A log whose first segment has no index entry yet is read as a whole anyway, so it may lack index files and snapshots.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final

from logctl.engine.log import first_copy, remote_part
from logctl.engine.log import transaction_index as aborted_transactions
from logctl.engine.log.checkpoints import discard_derived, set_aside
from logctl.engine.log.config import LogConfig
from logctl.engine.log.directory import METADATA_FILE
from logctl.engine.log.epoch_check import MAX_EPOCH, judge, read_ranges
from logctl.engine.log.epochs import FILE_NAME as EPOCHS_FILE
from logctl.engine.log.epochs import LeaderEpochs
from logctl.engine.log.first_copy import FirstCopy
from logctl.engine.log.gaps import Gaps, segment_bases
from logctl.engine.log.interrupted_compaction import finish_cleaning
from logctl.engine.log.producer_snapshot import Snapshots, snapshot_offsets
from logctl.engine.log.producers import NO_OFFSET, ProducerStates
from logctl.engine.log.replay import replay
from logctl.engine.log.restored_segments import MARK as TAKEN_BACK
from logctl.engine.log.restored_segments import fitting, marked_offset, put_back, set_aside_bases
from logctl.engine.log.scan import Scanner, sound_batch_follows
from logctl.engine.log.segment import OpenFiles, Segment
from logctl.engine.log.segments import LogSegments
from logctl.engine.log.transaction_index import AbortedTransaction

_LEFTOVERS: Final = (".deleted", ".tmp")
_BESIDE_THE_LOG: Final = (".index", ".timeindex", ".txnindex")
_END: Final = 1 << 63
_CHECKED_EPOCHS: Final = 4
_FIRST: Final = f"{0:020d}"
OF_A_BARE_LOG: Final = frozenset((METADATA_FILE, EPOCHS_FILE, f"{_FIRST}.log"))


@dataclass(slots=True)
class RecoveredLog:
    """What was on disk: the state a Log begins with. `index_paths`: index files that are not durable yet. `new`: there
    was no segment. `taken_back_from`: from this offset on, segments were set aside once, and other replicas may lack
    them. `has_set_aside`: there are segments that may fit, if this node comes to lead. `has_remote_mark`: see
    `remote_part.py`. `is_bare`: it has no file but the segment from offset 0 on, its topic id and its epochs."""

    history: LogSegments
    snapshots: Snapshots
    end_offset: int
    start_offset: int
    recovery_point: int
    index_paths: list[str]
    new: bool
    taken_back_from: int | None
    has_set_aside: bool
    has_remote_mark: bool
    is_bare: bool
    first_copy: FirstCopy | None
    producers: ProducerStates = field(default_factory=ProducerStates)
    epochs: LeaderEpochs = field(default_factory=LeaderEpochs)


class Recovery:
    """One run over the directory of one log. `notes` collects the sentences for the node's log."""

    def __init__(self, files: OpenFiles, path: str, config: LogConfig, now_ms: int, notes: list[str]) -> None:
        self._files = files
        self._disk = files.disk
        self._path = path
        self._config = config
        self._now_ms = now_ms
        self._notes = notes
        self._gaps = Gaps(self._disk, path, compacts=config.compacts)
        self._touched: list[Segment] = []
        self._flushed_end = 0
        self._has_restored_aborts = False
        self._names: list[str] = []
        """The files that the folder had before any segment was read."""

    def run(
        self,
        *,
        clean: bool,
        recovery_point: int,
        log_start_offset: int | None,
        is_synced: bool = False,
        takes_back: bool = False,
    ) -> RecoveredLog:
        """`is_synced`: what lies there is durable, whatever the recovery point says. `takes_back`: segments that were
        set aside return if they fit. Raises DiskFault."""
        self._flushed_end = recovery_point
        names = self._disk.listdir(self._path)
        is_bare = OF_A_BARE_LOG.issuperset(names) and not log_start_offset
        names = self._names = names if is_bare else self._tidy(names)
        segments = self._segments(names)
        new = not segments
        if new:
            segments = [self._new_segment(log_start_offset or 0)]
        verified_from = _END if clean else max(recovery_point, segments[0].base)
        first = max((at for at, segment in enumerate(segments) if segment.base < verified_from), default=0)
        end_offset = self._verify(segments, first, verified_from)
        if takes_back and not is_bare and (returned := self._take_back(segments, end_offset)):
            verified_from = min(verified_from, end_offset)
            end_offset = self._verify(segments, len(segments) - returned, verified_from)
            names = self._disk.listdir(self._path)
        history = LogSegments(segments, self._notes)
        history.checked_from = end_offset
        history.had_abort_index = self._has_restored_aborts or any(name.endswith(".txnindex") for name in names)
        marked = remote_part.marked_start_offset(self._disk, self._path) if remote_part.MARK in names else None
        lowest_start = (marked or 0) if self._config.remote_storage_enable else segments[0].base
        start_offset = max(lowest_start, log_start_offset or 0)
        is_bare = is_bare and not self._notes
        indexed = [] if is_bare else self._touched
        found = RecoveredLog(
            history,
            self._snapshots(names, end_offset),
            end_offset,
            start_offset=min(start_offset, end_offset),
            recovery_point=min(verified_from, end_offset),
            index_paths=[path for segment in indexed for path in (*segment.index_paths(), segment.path(".txnindex"))],
            new=new,
            taken_back_from=marked_offset(self._disk, self._path) if TAKEN_BACK in names else None,
            has_set_aside=not takes_back and bool(set_aside_bases(names)),
            has_remote_mark=marked is not None,
            is_bare=is_bare,
            first_copy=first_copy.read_mark(self._disk, self._path) if first_copy.MARK in names else None,
        )
        self._replay(found, found.recovery_point)
        if not is_synced or self._notes:
            self._make_durable(found, clean)
        return found

    def _make_durable(self, found: RecoveredLog, clean: bool) -> None:
        """Below the recovery point everything is on disk already, the names of files and folders included.

        The recovery point itself stays: small files that are behind are written with the log's next flush.
        """
        if found.end_offset > found.recovery_point or self._notes:
            for segment in self._touched:
                segment.file().sync()
            if not clean:
                if found.recovery_point <= max(found.start_offset, found.history.bases[0]):  # possibly never flushed
                    self._disk.open(f"{self._path}/{METADATA_FILE}").sync()
                self._disk.sync_dir(self._path)
                self._disk.sync_dir(self._path.rpartition("/")[0])

    # ---- what is there ----

    def _tidy(self, names: list[str]) -> list[str]:
        """Finish interrupted removals, and set aside small files whose segment is missing without a reason."""
        names = finish_cleaning(self._disk, self._path, names, self._notes)
        oldest = min((name for name in names if name.endswith(".log")), default="")
        kept = []
        for name in names:
            path = f"{self._path}/{name}"
            log = name.partition(".")[0] + ".log"
            orphan = name.endswith(_BESIDE_THE_LOG) and log not in names
            if name.endswith(_LEFTOVERS) or (orphan and (name < oldest or f"{log}.deleted" in names)):
                self._disk.remove(path)
            elif orphan:
                set_aside(self._disk, path, "The segment that this file belongs to is missing", self._notes)
            else:
                kept.append(name)
        return kept

    def _segments(self, names: list[str]) -> list[Segment]:
        return [self._segment(base) for base in sorted(segment_bases(names))]

    def _segment(self, base: int) -> Segment:
        path = f"{self._path}/{base:020d}.log"
        size, created_ms = self._disk.file_size(path), self._disk.modified_ms(path)
        interval_bytes = self._config.index_interval_bytes
        segment = Segment(self._files, self._path, base, created_ms, interval_bytes=interval_bytes, size=size)
        segment.exists = True
        return segment

    def _new_segment(self, base: int) -> Segment:
        interval_bytes = self._config.index_interval_bytes
        segment = Segment(self._files, self._path, base, self._now_ms, interval_bytes=interval_bytes)
        segment.begin()
        return segment

    def _snapshots(self, names: list[str], end_offset: int) -> Snapshots:
        offsets = snapshot_offsets(names)
        snapshots = Snapshots(self._disk, self._path, offsets, self._notes)
        if max(offsets, default=0) > end_offset:
            snapshots.remove_behind(end_offset)
            self._disk.sync_dir(self._path)
        return snapshots

    # ---- the batches ----

    def _verify(self, segments: list[Segment], first: int, verified_from: int) -> int:
        """Read what was not flushed, cut what is not sound, and return the offset behind the last batch.

        `first`: the segment of the last offset that was flushed, which may have been sealed after that.
        """
        next_offset = segments[first].base
        for at in range(first, len(segments)):
            segment = segments[at]
            scanner = self._scan(segment, verified_from)
            next_offset = scanner.next_offset if scanner else segment.base
            if scanner and scanner.damage:
                self._cut(segment, scanner, is_last=segment is segments[-1])
                self._set_segments_aside(segments, at + 1, "The segment follows a damaged segment")
            elif at + 1 < len(segments):
                following = segments[at + 1].base
                loss = "" if following < next_offset else self._gaps.loss(segment.base, next_offset, following)
                if following < next_offset or loss:
                    reason = f"The segment begins at offset {following} instead of {next_offset}"
                    self._set_segments_aside(segments, at + 1, f"{reason}, and {loss}" if loss else reason)
            if segment is segments[-1]:
                break
            segment.seal()
        return next_offset

    def _take_back(self, segments: list[Segment], end_offset: int) -> int:
        """Restore the segments that were set aside without need, to be read as after a crash; returns their number."""
        bases = fitting(self._disk, self._path, self._gaps, segments, end_offset, self._notes)
        if bases:
            segments[-1].seal() if segments[-1].exists else segments.pop()
            put_back(self._disk, self._path, bases)
            segments += [self._segment(base) for base in bases]
            what = f"The *.damaged segments in {self._path} (count: {len(bases)}), from offset {bases[0]} on"
            self._notes.append(f"{what}, were restored to the log, because they continue where the log ended")
        return len(bases)

    def _scan(self, segment: Segment, verified_from: int) -> Scanner | None:
        """Check what is not trusted, building the index on the way; None for a segment without batches."""
        if not segment.size:
            segment.begin()
            return None
        if verified_from != _END:
            self._touched.append(segment)
        is_unindexed = not segment.base and self._lacks_first_index()
        is_loaded = segment.base < verified_from and not is_unindexed and segment.load_index()
        if not is_loaded:
            segment.begin()
            if segment.base < verified_from and segment.restore_abort_index(verified_from):
                self._notes.append(f"{segment.path('.txnindex')} was missing and was rebuilt")
                self._has_restored_aborts = True
        scanner = segment.scan_from(verified_from, check_from=self._flushed_end)
        index = segment.growing
        assert index is not None
        if segment.base >= verified_from or (is_unindexed and min(index.offsets[:1], default=_END) >= verified_from):
            return scanner
        is_complete = len(index.offsets) == index.written_offsets and segment.max_timestamp in (-1, *index.times[-1:])
        is_truncated = is_loaded and verified_from == _END and not (is_complete or scanner.damage)
        if is_truncated or (not is_loaded and not index.adopt_untimed_files(self._disk, *segment.index_paths())):
            self._notes.append(f"The index of {segment.path('.log')} was missing or damaged and is rebuilt")
        if index.stale and not index.written_offsets:
            segment.replace_index()
        return scanner

    def _lacks_first_index(self) -> bool:
        """Whether the segment from offset 0 on may never have had index files."""
        names = self._names
        return f"{_FIRST}.index" not in names and f"{_FIRST}.timeindex" not in names and not set_aside_bases(names)

    def _cut(self, segment: Segment, scanner: Scanner, *, is_last: bool) -> None:
        position, size = scanner.position, segment.size
        lost = size - position
        note = (
            f"{segment.path('.log')}: {scanner.damage} at position {position}; "
            f"the last {lost} bytes were therefore removed by log recovery"
        )
        was_flushed = scanner.next_offset < self._flushed_end or scanner.has_passed_damage
        if was_flushed or not is_last or sound_batch_follows(segment.file(), position, size):
            note += f" and kept as {segment.keep_tail(position)}"
        self._notes.append(note)
        segment.size = segment.staged_size = position
        segment.truncate_file()
        segment.file().sync()

    def _set_segments_aside(self, segments: list[Segment], count: int, reason: str) -> None:
        """Keep the first `count` segments."""
        for segment in segments[count:]:
            segment.set_aside(reason, self._notes)
        del segments[count:]

    # ---- state from batch headers ----

    def _replay(self, found: RecoveredLog, verified_from: int) -> None:
        first_offset = found.history.segments[0].base
        epochs = self._load_epochs(found, verified_from)
        epochs_from = verified_from if epochs is not None else first_offset
        found.epochs = epochs or LeaderEpochs()
        # The checkpoint of an empty log may be older than `truncate_fully_at`.
        is_empty = found.end_offset == min(first_offset, found.start_offset)
        found.epochs.truncate_from_end(0 if is_empty else found.end_offset)
        newest = found.snapshots.newest(verified_from)
        producers_from, found.producers = newest or (first_offset, ProducerStates())
        if self._config.compacts:
            _end_compacted_transactions(found)
        aborted: list[AbortedTransaction] = []
        if min(producers_from, epochs_from) < found.end_offset:
            aborted = replay(found.history, producers_from, found.producers, found.epochs, epochs_from)
        if aborted or not found.is_bare:
            self._restore_aborted(found.history, aborted, verified_from)
        found.history.had_abort_index |= bool(aborted)
        self._prefer_later_snapshot(found, producers_from if newest else -1)

    def _prefer_later_snapshot(self, found: RecoveredLog, used_offset: int) -> None:
        """Compaction and retention do not wait for the recovery point, so the replay may have missed batches that a
        later snapshot still has."""
        if max(found.snapshots.offsets, default=-1) <= used_offset:
            return
        offset, producers = found.snapshots.newest(found.end_offset) or (-1, ProducerStates())
        if offset > used_offset and len(producers):
            replay(found.history, offset, producers, found.epochs, found.end_offset)
            found.producers = producers

    def _load_epochs(self, found: RecoveredLog, verified_from: int) -> LeaderEpochs | None:
        path = f"{self._path}/{EPOCHS_FILE}"
        data = self._disk.read_file(path) if EPOCHS_FILE in self._names else b""
        if not any(data):
            if verified_from > max(found.start_offset, found.history.bases[0]):
                self._notes.append(f"{path} was missing or empty and is rebuilt")
            return None
        try:
            epochs = LeaderEpochs.decode(data)
            _check_last_epochs(epochs, found, verified_from)
        except ValueError as problem:
            discard_derived(self._disk, path, f"The leader epoch checkpoint cannot be read ({problem})", self._notes)
            return None
        return epochs

    def _restore_aborted(self, history: LogSegments, aborted: list[AbortedTransaction], verified_from: int) -> None:
        """Make the transaction indexes of the recovered part match its markers.

        A transaction may have begun in segments that are gone; an entry that was there already has its first offset.
        """
        for at in range(history.index_of(verified_from), len(history.segments)):
            segment = history.segments[at]
            behind = history.bases[at + 1] if at + 1 < len(history.bases) else _END
            path = segment.path(".txnindex")
            known = aborted_transactions.load(self._disk, path)
            kept = [entry for entry in known if segment.base <= entry.last_offset < verified_from]
            earlier = {(entry.producer_id, entry.last_offset): entry for entry in known}
            new = [
                earlier.get((entry.producer_id, entry.last_offset), entry)
                for entry in aborted
                if max(verified_from, segment.base) <= entry.last_offset < behind
            ]
            if known != kept + new:
                aborted_transactions.rewrite(self._disk, path, kept + new)


def _end_compacted_transactions(found: RecoveredLog) -> None:
    """When the newest snapshot is lost, an older one may have a transaction open whose marker compaction has removed.
    Its first batch is gone then, too, which it never is while the transaction is open."""
    for producer_id, state in found.producers.items():
        start = state.transaction_start
        batch = found.history.epoch_range_at(start) if start >= found.history.bases[0] else None
        if batch is not None and batch[1] > start:
            found.producers.restore(producer_id, state._replace(transaction_start=NO_OFFSET))


def _check_last_epochs(epochs: LeaderEpochs, found: RecoveredLog, verified_from: int) -> None:
    """Compare the last entries, by which followers truncate their logs, with the batches. Raises ValueError if the
    checkpoint is wrong for certain."""
    starts = [start for _, start in epochs.entries]
    first = max(found.start_offset, found.history.bases[0], min([*starts, verified_from - 1]))
    offsets = {verified_from - 1, *(start - back for start in starts[1:][-_CHECKED_EPOCHS:] for back in (0, 1))}
    located = (found.history.epoch_range_at(offset) for offset in sorted(offsets) if first <= offset < verified_from)
    if epochs.agrees_with((batch for batch in located if batch is not None and batch[2] < verified_from), first):
        return
    verdict = judge(found.history, read_ranges(found.history, verified_from), epochs, first, MAX_EPOCH)
    if verdict.is_checkpoint_wrong and verdict.batch is None:
        raise ValueError("the record batches have other epochs")
    epochs.is_doubted = True
