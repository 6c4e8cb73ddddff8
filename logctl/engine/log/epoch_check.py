"""Deciding whether the batches or the leader epoch checkpoint are wrong, when the two disagree.

No checksum covers either. A changed byte in a segment affects one batch, so two adjacent batches outweigh the
checkpoint, and one batch does not. Followers truncate their logs by the leader's epochs, so a guess can lose records.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import pairwise
from typing import Final, NamedTuple

from logctl.engine.log.epochs import UNDEFINED, EpochRange, LeaderEpochs
from logctl.engine.log.scan import Scanner
from logctl.engine.log.segments import LogSegments

MAX_EPOCH: Final = (1 << 31) - 1


class EpochVerdict(NamedTuple):
    """`batch`: the batch that is wrong; if `is_checkpoint_wrong` is set too, either of the two may be."""

    batch: EpochRange | None = None
    is_checkpoint_wrong: bool = False


def add_batch(ranges: list[EpochRange], epoch: int, first_offset: int, last_offset: int) -> None:
    """Extend `ranges` by the next batch of a log."""
    if ranges and ranges[-1][0] == epoch:
        first_offset = ranges.pop()[1]
    ranges.append((epoch, first_offset, last_offset))


def read_ranges(history: LogSegments, end_offset: int) -> list[EpochRange]:
    """The epochs of the batches below this offset. Raises DiskFault."""
    ranges: list[EpochRange] = []
    for segment in (segment for segment in history.segments if segment.size):
        for _, header in Scanner(segment.file(), 0, segment.size, next_offset=segment.base, check=False):
            if header[0] + header[6] < end_offset:
                add_batch(ranges, header[2], header[0], header[0] + header[6])
    return ranges


def judge(
    history: LogSegments, ranges: list[EpochRange], epochs: LeaderEpochs, start_offset: int, leader_epoch: int
) -> EpochVerdict:
    """Compare a log's batches with its checkpoint. `leader_epoch`: the partition's current epoch. Raises DiskFault."""
    ranges = [one for one in ranges if one[0] != UNDEFINED and one[2] >= start_offset]
    impossible = [one for one in ranges if not 0 <= one[0] <= leader_epoch]
    impossible += [one for pair in pairwise(ranges) if pair[0][0] > pair[1][0] for one in pair]
    if impossible:
        # Longer ranges were written that way, for example by another topic, and every replica has them.
        batches = [one for one in impossible if history.epoch_range_at(one[1]) == one]
        return EpochVerdict(min(batches, key=lambda one: epochs.agrees_with([one], start_offset), default=None))
    undecided = None
    for epoch, first, last in _disputed(ranges, epochs, start_offset):
        batch = history.epoch_range_at(first)
        if batch is None or batch[0] != epoch or batch[1] > last:
            continue  # compaction has removed these batches
        following = history.epoch_range_at(batch[2] + 1)
        listed = epochs.at(max(batch[1], start_offset))
        is_listed_possible = 0 <= listed <= leader_epoch and listed == epochs.at(batch[2])
        if not is_listed_possible or (following is not None and following[1] <= last):
            return EpochVerdict(is_checkpoint_wrong=True)
        undecided = undecided or batch
    return EpochVerdict(undecided, undecided is not None)


def _disputed(ranges: list[EpochRange], epochs: LeaderEpochs, start_offset: int) -> Iterator[EpochRange]:
    """The parts of the ranges for which the checkpoint has another epoch."""
    starts = dict(epochs.entries)
    ends = {before[0]: after[1] for before, after in pairwise(epochs.entries)}
    for epoch, first_offset, last in ranges:
        first = max(first_offset, start_offset)
        start, end = starts.get(epoch, last + 1), ends.get(epoch, last + 1)
        if first < start:
            yield epoch, first, min(last, start - 1)
        if end <= last:
            yield epoch, max(first, end), last
