"""Reads the past writes to all topics of a cluster.

One search shows which partitions were written in the period. Only these are searched further, and the more they are,
the fewer points the history has.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from itertools import pairwise
from typing import Final, NamedTuple

from logctl.admin.timeline.end_evidence import search_pasts
from logctl.admin.timeline.end_search import search_times
from logctl.admin.timeline.history import checked_ends
from logctl.client.admin.partition_offsets import edges
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import TopicPartition
from logctl.client.reading import one_reading
from logctl.client.routing import Cluster

_SEARCHES: Final = 20_000
_STEPS: Final = (6, 90)
_SHORTEST_STEP_MS: Final = 5000
_UNKNOWN_SHARE: Final = 0.1

Rates = Sequence[float | None]


class ClusterWrites(NamedTuple):
    """`rates`: for each written partition, the records a second in the step before each time. `is_complete`: every
    partition has answered."""

    times_ms: Sequence[int]
    rates: Mapping[TopicPartition, Rates]
    is_complete: bool

    def total(self, places: Iterable[TopicPartition]) -> Rates:
        """Return the sum of these partitions. The sum is None at a time for which a tenth of the writes is unknown."""
        sums, unknown, whole = [0.0] * len(self.times_ms), [0.0] * len(self.times_ms), 0.0
        for rates in map(self.rates.__getitem__, places):
            known = [rate for rate in rates if rate is not None]
            mean = sum(known) / len(known) if any(known) else 1.0 * (len(known) < len(rates))
            whole += mean
            for index, rate in enumerate(rates):
                sums[index] += rate or 0.0
                unknown[index] += mean if rate is None else 0.0
        return [None if left > _UNKNOWN_SHARE * whole else rate for rate, left in zip(sums, unknown, strict=True)]


def cluster_writes(cluster: Cluster, length_ms: int, deadline: Deadline) -> ClusterWrites:
    """Return the writes up to the present, without those to the topics whose names begin with two underscores."""
    with one_reading(cluster):
        topics = [topic for topic in cluster.lookup(deadline, None).topics if not topic.name.startswith("__")]
        places = [(topic.name, number) for topic in topics for number in range(len(topic.partitions))]
        first_answers = search_times(cluster, places, [now_ms() - length_ms], deadline)
        written: dict[str, list[int]] = {}
        for (topic, number), [spot] in first_answers.items():
            if spot and spot.offset >= 0:
                written.setdefault(topic, []).append(number)
        offsets, present_ms = edges(cluster, written, deadline), now_ms()
        found = {(topic, n): offsets.at(topic, n)[::2] for topic in written for n in written[topic]}
        held = {place: (first, end) for place, (first, end) in found.items() if first is not None and end is not None}
        steps = max(_STEPS[0], min(_STEPS[1], _SEARCHES // max(1, len(held)), length_ms // _SHORTEST_STEP_MS))
        step_ms = length_ms // steps
        times_ms = range(present_ms - (steps + 1) * step_ms, present_ms + 1, step_ms)
        times_ms, pasts = search_pasts(cluster, held, times_ms, present_ms, deadline)
        ends = checked_ends(cluster, pasts, {}, deadline).ends
    rates = {
        place: [
            max(0, after - before) * 1000 / times_ms.step
            if isinstance(before, int) and isinstance(after, int)
            else None
            for before, after in pairwise(past)
        ]
        for place, past in ends.items()
    }
    is_complete = not (offsets.failures or [None] in first_answers.values() or deadline.expired)
    is_complete &= not any("no-answer" in past for past in ends.values())
    return ClusterWrites(times_ms[1:], rates, is_complete)
