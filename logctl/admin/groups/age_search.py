"""Estimates the timestamp at an offset from searches by time, which need no Fetch and no right to read the topic.

A search returns the first record at or after a time. That gives two marks: the records before the answer are older than
the time, and the answer has a known timestamp. Between two marks, records are taken to have arrived evenly. Most
positions lie behind the marks of the last half minute, so only the other partitions are searched further back. Marks
stay true, and are kept while a position lies between them.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Collection, Mapping, Sequence
from operator import attrgetter
from typing import Final, NamedTuple

from logctl.admin.groups.markers import Position
from logctl.client.admin.partition_offsets import OffsetAndTimestamp
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.durations import record_age_ms

_RECENT_S: Final = (30, 10)
_EARLIER_S: Final = (3 * 86_400, 86_400, 4 * 3600, 3600, 900, 300, 90)
"""With a mark at the five minutes of the exporter's alert, a new estimate is on the right side of that limit."""
_OFFSET: Final = attrgetter("offset")


class TimeMark(NamedTuple):
    offset: int
    time_ms: int


class TimestampSearch:
    def __init__(self) -> None:
        self._marks: dict[TopicPartition, list[TimeMark]] = {}

    def keep_topics(self, topics: Collection[str]) -> None:
        """Drop the marks of all other topics."""
        self._marks = {place: marks for place, marks in self._marks.items() if place[0] in topics}

    def estimate(
        self, cluster: Cluster, ends: Mapping[Position, int], deadline: Deadline
    ) -> dict[Position, int | None]:
        """Return the timestamp at each position; None if the search fails or the partition lacks valid timestamps."""
        self._marks = {at.partition: self._marks.get(at.partition, []) for at in ends}
        estimates = {at: interpolate(self._marks[at.partition], at.offset) for at in ends}
        present_ms = now_ms()
        recent, earlier = ([present_ms - age_s * 1000 for age_s in ages_s] for ages_s in (_RECENT_S, _EARLIER_S))
        new: dict[TopicPartition, list[TimeMark]] = {}
        for times_ms in (recent, [0, *earlier]):
            unknown = [at for at, estimate in estimates.items() if estimate is None]
            if not unknown:
                break
            from logctl.admin.timeline.end_search import search_times

            end_of = {at.partition: ends[at] for at in unknown}
            for place, answers in search_times(cluster, end_of, times_ms, deadline).items():
                later = new.get(place, [TimeMark(end_of[place], present_ms)])
                new[place] = marks_of(times_ms, answers, end_of[place], present_ms) + later
            estimates.update((at, interpolate(new[at.partition], at.offset)) for at in unknown)
        self._marks |= new
        return estimates


def marks_of(
    times_ms: Sequence[int], answers: Sequence[OffsetAndTimestamp | None], end: int, present_ms: int
) -> list[TimeMark]:
    """Return the marks of searches at ascending times; none if a search failed or met a timestamp in the future."""
    marks: list[TimeMark] = []
    for time_ms, answer in zip(times_ms, answers, strict=True):
        if answer is None or (answer.offset >= 0 and record_age_ms(answer.timestamp_ms, present_ms) is None):
            return []
        if not 0 <= answer.offset < end:
            return [*marks, TimeMark(end, time_ms)]
        if not marks or marks[-1].offset < answer.offset:
            marks += TimeMark(answer.offset, time_ms), TimeMark(answer.offset, answer.timestamp_ms)
    return marks


def interpolate(marks: Sequence[TimeMark], offset: int) -> int | None:
    """Return the timestamp at an offset, or None if the offset does not lie between two marks."""
    number = bisect_right(marks, offset, key=_OFFSET)
    if not 0 < number < len(marks):
        return None
    before, after = marks[number - 1], marks[number]
    return before.time_ms + (after.time_ms - before.time_ms) * (offset - before.offset) // (
        after.offset - before.offset
    )
