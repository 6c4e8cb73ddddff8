"""Sets of offsets, kept as ranges. Pure."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable, Iterator, Sequence
from itertools import accumulate, batched, pairwise
from typing import NamedTuple


class OffsetSet(NamedTuple):
    """`bounds`: the first offset and the end of each range, in ascending order. No two ranges touch."""

    bounds: tuple[int, ...] = ()

    @classmethod
    def of(cls, ranges: Iterable[Sequence[int]]) -> OffsetSet:
        """Return the union of ranges, each with its first offset and its end."""
        bounds: list[int] = []
        for first, end in sorted((first, end) for first, end in ranges if first < end):
            if bounds and first <= bounds[-1]:
                bounds[-1] = max(bounds[-1], end)
            else:
                bounds += first, end
        return cls(tuple(bounds))

    @classmethod
    def of_each(cls, offsets: Iterable[int]) -> OffsetSet:
        return cls.of((offset, offset + 1) for offset in offsets)

    @classmethod
    def of_steps(cls, steps: Iterable[int]) -> OffsetSet:
        """Return the set that has these `steps`. Raises ValueError."""
        return cls.of(batched(accumulate(steps), 2, strict=True))

    def steps(self) -> list[int]:
        """Return the distance of each bound from the bound before it. These are smaller numbers than the bounds."""
        return [bound - before for before, bound in pairwise((0, *self.bounds))]

    def ranges(self) -> Iterator[tuple[int, int]]:
        return zip(self.bounds[::2], self.bounds[1::2], strict=True)

    def has(self, offset: int) -> bool:
        return bisect_right(self.bounds, offset) % 2 == 1

    def first_outside(self, offset: int) -> int:
        """Return the lowest offset from this one on that is not in the set."""
        index = bisect_right(self.bounds, offset)
        return self.bounds[index] if index % 2 else offset

    def union(self, other: OffsetSet) -> OffsetSet:
        return OffsetSet.of((*self.ranges(), *other.ranges()))

    def within(self, first: int, end: int) -> OffsetSet:
        return OffsetSet.of((max(low, first), min(high, end)) for low, high in self.ranges())

    def gaps(self, first: int, end: int) -> OffsetSet:
        """Return the offsets from `first` to before `end` that are not in the set."""
        return OffsetSet.of(batched((first, *self.within(first, end).bounds, end), 2, strict=True))
