"""The stored ranges of a share partition: a list that is sorted, disjoint, and has no two equal neighbours.

Where ranges overlap, the higher delivery count wins, and at equal counts the higher state, as in Apache Kafka. So the
result depends neither on the order of writes nor on their repetition.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable
from operator import itemgetter
from typing import Final

from logctl.engine.broker.shares.state.model import StateRange

_LAST_OFFSET: Final = itemgetter(1)


def merge_ranges(ranges: list[StateRange], changes: Iterable[StateRange], start_offset: int) -> list[StateRange]:
    """Merge the changes into `ranges`, drop what lies below the start offset, and return `ranges`."""
    if ranges and ranges[0][0] < start_offset:
        del ranges[: bisect_left(ranges, start_offset, key=_LAST_OFFSET)]
        if ranges and ranges[0][0] < start_offset:
            ranges[0] = (start_offset, *ranges[0][1:])
    for first, last, state, count in changes:
        first = max(first, start_offset)
        if first > last:
            continue
        if not ranges or ranges[-1][1] < first:
            _append(ranges, first, last, state, count)
        else:
            _overlay(ranges, first, last, state, count)
    return ranges


def _overlay(ranges: list[StateRange], first: int, last: int, state: int, count: int) -> None:
    """Rebuild the ranges that the change overlaps or touches."""
    begin = end = bisect_left(ranges, first - 1, key=_LAST_OFFSET)
    rebuilt: list[StateRange] = []
    uncovered = first
    while end < len(ranges) and ranges[end][0] <= last + 1:
        old_first, old_last, old_state, old_count = ranges[end]
        if (old_count, old_state) > (count, state):
            _append(rebuilt, uncovered, min(last, old_first - 1), state, count)
            _append(rebuilt, old_first, old_last, old_state, old_count)
        else:
            _append(rebuilt, old_first, min(old_last, first - 1), old_state, old_count)
            _append(rebuilt, uncovered, min(last, old_last), state, count)
            _append(rebuilt, max(old_first, last + 1), old_last, old_state, old_count)
        uncovered = max(uncovered, old_last + 1)
        end += 1
    _append(rebuilt, uncovered, last, state, count)
    if end < len(ranges):
        _append(rebuilt, *ranges[end])
        end += 1
    ranges[begin:end] = rebuilt


def _append(ranges: list[StateRange], first: int, last: int, state: int, count: int) -> None:
    """Add a range at the end, unless the range is empty; join it with an equal neighbour."""
    if first > last:
        return
    if ranges and ranges[-1][1:] == (first - 1, state, count):
        ranges[-1] = (ranges[-1][0], last, state, count)
    else:
        ranges.append((first, last, state, count))
