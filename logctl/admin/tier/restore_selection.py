"""Selects the records of a topic from the store alone.

The store also has duplicates, overlaps, and after an unclean election other records at the same offsets. The leader
epochs stored with a partition's newest segment decide which count (`RemoteSegment.shared_end`). The transaction indexes
name the aborted transactions, and the producer snapshot before a gap or the end names those without a known outcome.
Segments of logs that the epochs cannot tell apart (`histories.py`) are never selected together.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from logctl.admin.tier import store_contents as contents
from logctl.admin.tier.histories import History, histories
from logctl.admin.tier.store_contents import AbortedRange, SegmentName
from logctl.tier import objects
from logctl.tier.objects import Manifest
from logctl.tier.segment import RemoteSegment
from logctl.tier.store import ObjectDamaged, ObjectStore


class SelectedRange(NamedTuple):
    """Offsets that are read from one segment. `copies` have them all; the first is read unless it is damaged."""

    start_offset: int
    end_offset: int
    copies: Sequence[Manifest]

    @property
    def stem(self) -> str:
        return objects.key_of(self.copies[0].segment, "")

    @property
    def size_bytes(self) -> int:
        return self.copies[0].segment.size_bytes


@dataclass
class PartitionSelection:
    """`undecided`: transactions without a known outcome; their `marker_offset` is where the stored records end.
    `faults`: sentences about records that are lost. `newest`: the stem of the segment whose history counts.
    `unusable`: the first offset and the end of each segment in `faults`; None if no manifest gives the end.
    `replaced`: the segments with records that the selected history does not have. `histories`: all logs that the
    partition's segments belong to; the selection is from one of them."""

    number: int
    newest: str = ""
    ranges: list[SelectedRange] = field(default_factory=list)
    aborted: list[AbortedRange] = field(default_factory=list)
    undecided: list[AbortedRange] = field(default_factory=list)
    gaps: list[tuple[int, int]] = field(default_factory=list)
    unusable: list[tuple[int, int | None]] = field(default_factory=list)
    faults: list[str] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)
    replaced: list[RemoteSegment] = field(default_factory=list)
    histories: list[History] = field(default_factory=list)

    @property
    def size_bytes(self) -> int:
        return sum(part.size_bytes for part in self.ranges)

    @property
    def extent(self) -> list[int]:
        """The first offset and the end."""
        return [self.ranges[0].start_offset, self.ranges[-1].end_offset] if self.ranges else [0, 0]

    @property
    def lost_offsets(self) -> int:
        """The stored offsets that no selected segment has, as far as names and manifests show them."""
        bounds = [offset for span in (*self.unusable, *self.gaps) for offset in span if offset is not None]
        bounds += self.extent if self.ranges else ()
        selected = sum(part.end_offset - part.start_offset for part in self.ranges)
        return max(bounds, default=0) - min(bounds, default=0) - selected

    @property
    def has_unknown_end(self) -> bool:
        """Whether a segment of unknown length may hold records behind all others."""
        last_start = max(start for start, _ in [*self.unusable, *(part[:2] for part in self.ranges), (0, 0)])
        return (last_start, None) in self.unusable


class _ReadSegment(NamedTuple):
    """`manifest` is None if it is unreadable."""

    name: SegmentName
    manifest: Manifest | None
    aborted: Sequence[AbortedRange] = ()
    fault: ObjectDamaged | None = None


def select_records(
    store: ObjectStore,
    folder: str,
    on_read: Callable[[int, int], None],
    newest: Mapping[int, str] | None = None,
    chosen: Mapping[int, str] | None = None,
) -> list[PartitionSelection]:
    """For each partition with objects. `newest` repeats an earlier selection in spite of later uploads. `chosen`:
    the segments with which some partitions end, instead of their newest. `on_read` is called with the number of
    manifests read, and their total. Raises StoreFault if the store fails."""
    sizes = contents.sizes_in(store, folder)
    names = {one for one in map(contents.segment_name, sizes) if one and (newest is None or one.partition in newest)}
    complete = sorted(name for name in names if name.stem + objects.MANIFEST in sizes)
    read: dict[int, list[_ReadSegment]] = {name.partition: [] for name in sorted(names)}
    for count, segment in enumerate(contents.in_parallel(lambda name: _read(store, name, sizes), complete), 1):
        read[segment.name.partition].append(segment)
        on_read(count, len(complete))
    pinned = newest or chosen or {}
    selections = {number: _select(store, number, found, pinned.get(number)) for number, found in read.items()}
    for name in sorted(names.difference(complete)):
        # When a selection is repeated, a new segment without a manifest is a later upload.
        if newest is None and name.stem + objects.LOG in sizes:
            _add_without_manifest(selections[name.partition], name, sizes[name.stem + objects.LOG])
    return list(selections.values())


def _add_without_manifest(selection: PartitionSelection, name: SegmentName, size_bytes: int) -> None:
    """A fault, unless the selected segments from the same offset on are large enough to have all its batches. The store
    does not show whether the manifest is lost, not yet written or already deleted."""
    following_bytes = sum(part.size_bytes for part in selection.ranges if part.start_offset >= name.start_offset)
    if name.start_offset < selection.extent[0] or size_bytes > following_bytes:
        selection.unusable.append((name.start_offset, None))
        selection.faults.append(
            f"The segment {name.stem} has no manifest, so its records cannot be restored (if a cluster is uploading or "
            "deleting the segment now, repeat the command)"
        )


def _read(store: ObjectStore, name: SegmentName, sizes: dict[str, int]) -> _ReadSegment:
    manifest = None
    try:
        manifest = objects.read_manifest(store, name.stem + objects.MANIFEST)
        for fault in contents.size_faults(store, manifest, sizes).values():
            raise fault
        return _ReadSegment(name, manifest, contents.aborted_in(store, manifest))
    except objects.TransformedSegment:
        raise
    except ObjectDamaged as fault:
        return _ReadSegment(name, manifest, (), fault)


def _select(store: ObjectStore, number: int, read: list[_ReadSegment], newest: str | None) -> PartitionSelection:
    """A segment whose history or snapshot turns out damaged is set aside, and the selection is made again."""
    found = histories(store, (one.manifest.segment for one in read if one.manifest))
    stems = [{objects.key_of(segment, "") for segment in history} for history in found]
    if len(stems) > 1:
        kept = next((some for some in stems if newest in some), stems[-1])
        read = [one for one in read if one.manifest is None or one.name.stem in kept]
    while True:
        selection = PartitionSelection(number, histories=found)
        blamed = _fill(store, selection, read, newest)
        if blamed is None:
            return selection
        read = [one._replace(fault=blamed[1]) if one.manifest is blamed[0] else one for one in read]


def _fill(
    store: ObjectStore, selection: PartitionSelection, read: Sequence[_ReadSegment], pinned: str | None
) -> tuple[Manifest, ObjectDamaged] | None:
    sound = {one.name.stem: one.manifest for one in read if one.manifest and not one.fault}
    history: list[tuple[int, int]] = []
    end_offset = 0
    if sound:
        newest = sound.get(pinned or "") or max(sound.values(), key=lambda manifest: contents.recency(manifest.segment))
        selection.newest, end_offset = objects.key_of(newest.segment, ""), newest.segment.end_offset
        try:
            history = contents.epoch_history(store, newest)
        except ObjectDamaged as fault:
            return newest, fault
        selection.ranges, start_offset = _chain(sound.values(), history, end_offset)
        selection.replaced = contents.replaced((one.segment for one in sound.values()), history, newest.segment)
        if start_offset < selection.extent[0]:
            selection.gaps.append((start_offset, selection.extent[0]))
    aborted = {one.name.stem: one.aborted for one in read}
    for part, following in zip(selection.ranges, [*selection.ranges[1:], None], strict=False):
        selection.aborted += [one for one in aborted[part.stem] if one.marker_offset < part.end_offset]
        if following is not None and following.start_offset == part.end_offset:
            continue
        try:
            still_open = contents.open_transactions_after(store, part.copies[0])
        except ObjectDamaged as fault:
            return part.copies[0], fault
        selection.undecided += [AbortedRange(*one, part.end_offset) for one in sorted(still_open.items())]
        if following is not None:
            selection.gaps.append((part.end_offset, following.start_offset))
    for one in read:
        if one.fault is not None and _is_needed(one, selection, history, end_offset):
            selection.faults.append(one.fault.message)
            end = one.manifest.segment.end_offset if one.manifest else None
            selection.unusable.append((one.name.start_offset, end))
        elif one.fault is not None:
            selection.warnings.append(f"{one.fault.message}; the restore does not need this segment")
    selection.faults += [
        f"No usable remote segment has offsets {first} to {end - 1} of partition {selection.number} "
        f"of topic {newest.segment.partition.topic}"
        for first, end in selection.gaps
    ]
    return None


def _chain(
    manifests: Iterable[Manifest], history: Sequence[tuple[int, int]], end_offset: int
) -> tuple[list[SelectedRange], int]:
    """The fewest segments that hold the log with this history, by offset, and the first stored offset of that log."""
    valid = [(one.segment.start_offset, one.segment.shared_end(history, end_offset), one) for one in manifests]
    waiting = sorted((one for one in valid if one[0] < one[1]), key=lambda one: one[0], reverse=True)
    chain: list[SelectedRange] = []
    offset = 0
    while waiting:
        offset, reaching = max(offset, waiting[-1][0]), []
        while waiting and waiting[-1][0] <= offset:
            reaching.append(waiting.pop())
        end = max(one[1] for one in reaching)
        if end > offset:
            copies = [one[2] for one in reaching if one[1] == end]
            chain.append(SelectedRange(offset, end, sorted(copies, key=lambda one: one.segment.end_offset)))
            offset = end
    # Before a gap only a whole segment is usable: the snapshot of a partly valid one describes replaced records.
    kept: list[SelectedRange] = []
    for part in reversed(chain):
        if part.end_offset == part.copies[0].segment.end_offset or (kept and kept[-1].start_offset == part.end_offset):
            kept.append(part)
    return kept[::-1], chain[0].start_offset


def _is_needed(
    damaged: _ReadSegment, selection: PartitionSelection, history: Sequence[tuple[int, int]], end_offset: int
) -> bool:
    """Whether a damaged segment may have records of the log that no selected segment has."""
    if damaged.manifest is None or not selection.ranges:
        return True
    segment, newest = damaged.manifest.segment, selection.ranges[-1].copies[0].segment
    if contents.recency(segment)[:2] > contents.recency(newest)[:2]:
        return True
    start, end = segment.start_offset, segment.shared_end(history, end_offset)
    lacking = [(0, selection.extent[0]), *selection.gaps]
    return any(max(start, first) < min(end, last) for first, last in lacking)
