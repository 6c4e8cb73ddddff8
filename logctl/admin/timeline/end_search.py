"""Finds where partitions ended at earlier times, by the timestamps of their records.

The end at a time is the offset of the first record at or after that time. That record also answers for all later times
up to its own timestamp. So the searches go out in three waves of growing density, and an idle partition costs one
search. The requests of a wave are sent together, in an order that halves the step again and again, so that the answers
up to a deadline are evenly spaced.
"""

from __future__ import annotations

import math
from bisect import bisect_right
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import Final

from logctl.admin.timeline.timeline import UNKNOWN
from logctl.client.admin.partition_offsets import OffsetAndTimestamp, spots_at
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import TopicPartition
from logctl.client.reading import all_together, one_reading
from logctl.client.routing import Cluster
from logctl.common.durations import CLOCK_SKEW_MS
from logctl.common.errors import LogctlError

_SECOND_WAVE_STRIDE: Final = 8
_REQUESTS_AT_ONCE: Final = 64
_SEARCHES_AT_ONCE: Final = 5000

Answers = list[OffsetAndTimestamp | None]
"""For each time, the first record at or after it: offset -1 if there is no such record, None if the search failed."""


def ends_at(
    cluster: Cluster, edges: Mapping[TopicPartition, tuple[int, int]], times_ms: Sequence[int], deadline: Deadline
) -> dict[TopicPartition, list[int]]:
    """Return the end offsets at these ascending times, as `end_of` gives them. `edges` has the present first and end
    offsets. The topics must be in the cluster's metadata."""
    answers = search_times(cluster, [place for place, (first, end) in edges.items() if first < end], times_ms, deadline)
    present_ms, unasked = now_ms(), [None] * len(times_ms)
    return {
        place: [end_of(answer, first, end, present_ms) for answer in answers.get(place, unasked)]
        for place, (first, end) in edges.items()
    }


def end_of(answer: OffsetAndTimestamp | None, first: int, end: int, present_ms: int) -> int:
    """Return the end offset that a search shows, at most `end`. It is UNKNOWN if the search failed, the records before
    the answer are removed, or the answer's timestamp lies in the future."""
    if end == 0:
        return 0
    if answer is None or answer.timestamp_ms > present_ms + CLOCK_SKEW_MS:
        return UNKNOWN
    offset = end if answer.offset < 0 else min(answer.offset, end)
    return UNKNOWN if first > 0 and offset <= first else offset


def search_times(
    cluster: Cluster,
    places: Collection[TopicPartition],
    times_ms: Sequence[int],
    deadline: Deadline,
    *,
    may_be_slow: bool = False,
) -> dict[TopicPartition, Answers]:
    """Search each partition for these ascending times. A partition is not asked again after a failure.
    `may_be_slow` is as for `spots_at`."""
    count = len(times_ms)
    answers: dict[TopicPartition, Answers] = {place: [None] * count for place in places}
    failed = set(cluster.by_leader(places).get(-1, ()))

    def unanswered(index: int) -> list[TopicPartition]:
        return [place for place, known in answers.items() if known[index] is None and place not in failed]

    def search(index: int) -> None:
        spots = spots_at(cluster, unanswered(index), max(0, times_ms[index]), False, deadline, may_be_slow=may_be_slow)
        failed.update(spots.failures)
        for place, spot in spots.found.items():
            stop = count if spot.offset < 0 else bisect_right(times_ms, spot.timestamp_ms, index + 1)
            answers[place][index:stop] = [spot] * (stop - index)

    at_once = max(1, min(_REQUESTS_AT_ONCE, _SEARCHES_AT_ONCE // max(1, len(places))))
    with suppress(LogctlError), one_reading(cluster):
        for indexes in (range(count)[:1], range(count)[::-_SECOND_WAVE_STRIDE], range(count)):
            wave = sorted(filter(unanswered, indexes), key=lambda n: -math.gcd(count - 1 - n, 1 << count.bit_length()))
            while wave and not deadline.expired:
                all_together(cluster, (partial(search, index) for index in wave[:at_once]))
                del wave[:at_once]
    return answers
