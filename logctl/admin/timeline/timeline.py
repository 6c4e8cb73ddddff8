"""The timeline of some partitions: their end offsets, and a group's commits, at a series of times.

Offsets are kept in flat arrays, which equal samples share, so that a hundred thousand partitions need little memory.
"""

from __future__ import annotations

import math
from array import array
from bisect import bisect_right
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from logctl.client.positions import TopicPartition

UNKNOWN: Final = -1


class OffsetSample(NamedTuple):
    """The offsets at one time, in the order of the partitions. `written`: the ends with the records of open
    transactions."""

    at_s: float
    committed: array[int]
    ends: array[int]
    written: array[int]
    is_rebalancing: bool = False


def offset_array(offsets: Sequence[int | None]) -> array[int]:
    return array("q", [UNKNOWN if offset is None else offset for offset in offsets])


@dataclass(slots=True)
class Timeline:
    """Samples in the order of their times, which are those of any one clock."""

    places: Sequence[TopicPartition] = field(default_factory=list)
    samples: list[OffsetSample] = field(default_factory=list)

    def add(self, places: Sequence[TopicPartition], sample: OffsetSample) -> None:
        """Append a sample of these partitions. Earlier samples lose the other partitions."""
        if places != self.places:
            self._rearrange(places)
        at_s, committed, ends, written, is_rebalancing = sample
        if self.samples:
            last = self.samples[-1]
            committed = last.committed if committed == last.committed else committed
            ends = last.ends if ends == last.ends else ends
        self.samples.append(OffsetSample(at_s, committed, ends, ends if written == ends else written, is_rebalancing))

    def age_s(self, index: int, offset: int) -> float:
        """Estimate for how long a partition has held this offset. The end offsets decide, because producers may set
        any timestamp. Before the first sample, the partition is taken to have grown as it has since."""
        samples, last = self.samples, self.samples[-1]
        number = bisect_right(samples, offset, key=lambda sample: sample.ends[index])
        if number == len(samples):
            return 0.0
        first = samples[number]
        if number and samples[number - 1].ends[index] != UNKNOWN:
            return last.at_s - first.at_s
        grown = last.ends[index] - first.ends[index]
        return (last.at_s - first.at_s) * (last.ends[index] - offset) / grown if grown > 0 else math.inf

    def reached_s(self, index: int, offset: int) -> float:
        """Estimate when a partition got this offset, between two samples as if the partition had grown evenly."""
        last = self.samples[-1]
        arrival_s = self.arrival_s(index, offset, last.ends[index], last.at_s) if offset < last.ends[index] else None
        return last.at_s - self.age_s(index, offset) if arrival_s is None else arrival_s

    def arrival_s(self, index: int, offset: int, end: int, at_s: float) -> float | None:
        """Estimate when a partition got this offset, from the ends before and after; None if no sample is that old.
        `end` lies behind the offset, and was read at `at_s`, after the last sample."""
        if not self.samples or self.samples[0].ends[index] > offset:
            return None
        number = bisect_right(self.samples, offset, key=lambda sample: sample.ends[index])
        before = self.samples[number - 1]
        if self.samples[-1].ends[index] > end or (earlier := before.ends[index]) == UNKNOWN:
            return None
        for after in self.samples[number : number + 1]:
            end, at_s = after.ends[index], after.at_s
        return before.at_s + (at_s - before.at_s) * (offset + 1 - earlier) / (end + 1 - earlier)

    def _rearrange(self, places: Sequence[TopicPartition]) -> None:
        """Bring the samples into the order of these partitions."""
        indexes = {place: index for index, place in enumerate(self.places)}
        self.places = places

        def arranged(column: array[int]) -> array[int]:
            return array("q", [column[indexes[place]] if place in indexes else UNKNOWN for place in places])

        self.samples = [
            OffsetSample(at_s, arranged(committed), arranged(ends), arranged(written), is_rebalancing)
            for at_s, committed, ends, written, is_rebalancing in self.samples
        ]
