"""How many records a second are written to a cluster, from where its partitions end.

Theory of operation
-------------------
A look asks each leader once (ListOffsets) for the ends of its partitions; the rate is their growth since the look
before. Of a cluster with very many partitions all are asked now and then, and those that grew most in between: they
carry most of the rate, and the others count with the rate that the last whole look has seen.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Collection
from heapq import nlargest
from typing import Final, NamedTuple

from logctl.client.admin.partition_offsets import spots_at
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.wire.special_timestamps import LATEST

BUSIEST: Final = 1000
"""So many partitions are asked each time."""
_WHOLE_PAUSES_S: Final = (0.0, 0.0, 15.0, 60.0)
"""By the number of whole looks so far. The first two lie too close together to see a producer that pauses."""
_PATIENCE_S: Final = 2.0


class ProduceRate(NamedTuple):
    """Records a second, by topic and in all. `partial`: some partitions count with an older rate, or did not
    answer."""

    by_topic: dict[str, float]
    total: float | None
    partial: bool


class ProduceMeter:
    """Remembers ends and rates from look to look."""

    def __init__(self, busiest: int = BUSIEST, clock: Callable[[], float] = time.monotonic) -> None:
        self._busiest = busiest
        self._clock = clock
        self._ends: dict[TopicPartition, tuple[float, int]] = {}
        self._rates: dict[TopicPartition, float] = {}
        self._looks = self._whole_looks = 0
        self._whole_s = 0.0
        self.growing: dict[TopicPartition, int] = {}
        """The partitions that grew most between the last two whole looks, with their ends at the last."""
        self._unanswered: Collection[TopicPartition] = ()

    def look(self, cluster: Cluster, deadline: Deadline) -> ProduceRate:
        """The rates since the last look; unknown after the first. Raises when no leader answers."""
        is_small = len(self._ends) <= self._busiest
        pause_s = _WHOLE_PAUSES_S[min(self._whole_looks, len(_WHOLE_PAUSES_S) - 1)]
        whole = is_small or self._clock() - self._whole_s >= pause_s
        if whole or len(cluster.leaders) < len(self._ends):  # the last look may have used another session
            cluster.refresh(deadline, None)
        led = [place for place, leader in cluster.leaders.items() if leader.node_id >= 0]
        asked = led if whole else list(self.growing)
        spots = spots_at(cluster, asked, LATEST, False, deadline.at_most(_PATIENCE_S))
        if spots.failures and not spots.found:
            raise next(iter(spots.failures.values()))
        self._unanswered = spots.failures.keys()
        for place in spots.failures:
            self._rates.pop(place, None)
        self.take({place: spot.offset for place, spot in spots.found.items()}, whole=whole)
        return self.rate(partial=len(spots.found) < len(led))

    def take(self, ends: dict[TopicPartition, int], *, whole: bool) -> None:
        """Note the ends that were found; `whole`: partitions that are not among them are gone."""
        now_s = self._clock()
        self._looks += 1
        rates: dict[TopicPartition, float] = {}
        for place, end in ends.items():
            before_s, before = self._ends.get(place, (now_s, end))
            if now_s > before_s:
                rates[place] = max(0, end - before) / (now_s - before_s)  # a topic made anew begins at 0 again
        found = {place: (now_s, end) for place, end in ends.items()}
        if whole:
            self._whole_looks += 1
            self._whole_s = now_s
            earlier = {place: end for place, (_, end) in self._ends.items()} | self.growing
            busiest = nlargest(self._busiest, ends, key=lambda place: ends[place] - earlier.get(place, 0))
            self._ends, self._rates, self.growing = found, rates, {place: ends[place] for place in busiest}
        else:
            self._ends.update(found)
            self._rates.update(rates)

    def rate(self, *, partial: bool = False) -> ProduceRate:
        """What is known now."""
        by_topic: dict[str, float] = {}
        for (topic, _), rate in self._rates.items():
            by_topic[topic] = by_topic.get(topic, 0.0) + rate
        total = sum(by_topic.values()) if self._looks > 1 else None
        return ProduceRate(by_topic, total, partial)

    def by_leader(self, cluster: Cluster) -> dict[int, dict[TopicPartition, float]]:
        """Return the rates of the written partitions for each broker that has answered, without internal topics."""
        written = [place for place, rate in self._rates.items() if rate and not place[0].startswith("__")]
        led, silent = cluster.by_leader(written), cluster.by_leader(self._unanswered)
        brokers = sorted(cluster.brokers.keys() - silent.keys()) if self._looks > 1 else []
        return {broker: {place: self._rates[place] for place in led.get(broker, ())} for broker in brokers}
