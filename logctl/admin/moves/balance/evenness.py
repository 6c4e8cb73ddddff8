"""How evenly the replicas and the preferred leaders of one topic are spread over brokers."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from itertools import chain
from types import MappingProxyType
from typing import NamedTuple

from logctl.admin.moves.balance.layout import Replicas, keeps_racks
from logctl.admin.moves.balance.quotas import Disks, whole_quotas_of

Racks = Mapping[int, str | None]


class TopicGaps(NamedTuple):
    """The largest difference between two brokers. For `replicas`, only brokers count between which the racks let a
    replica of the topic move: with three replicas in three racks, a broker alone in its rack holds every partition."""

    replicas: int
    leaders: int

    @property
    def is_even(self) -> bool:
        return max(self) <= 1


def gaps_of(
    partitions: Sequence[Replicas],
    racks: Racks,
    other_racks: Racks = MappingProxyType({}),
    capacities: Mapping[int, int] = MappingProxyType({}),
) -> TopicGaps:
    """Return how unevenly a topic's replicas and leaders are spread. `partitions`: the replicas of each partition of
    the topic. `racks`: the brokers to compare. `other_racks`: of further brokers that hold replicas, such as stopped or
    excluded brokers. With unequal `capacities`, the replicas beyond each broker's quota are compared, and a leader only
    with its followers."""
    leaders = Counter([replicas[0] for replicas in partitions])
    count = Counter(chain.from_iterable(partitions))
    if capacities and (disks := Disks.of(racks, capacities)).brokers:
        count.subtract(whole_quotas_of(disks, len(partitions), sum(count[broker] for broker in count.keys() & racks)))
        pairs = ((ids[0], broker) for ids in partitions if ids[0] in racks for broker in ids if broker in racks)
        leader_gap = max((leaders[leader] - leaders[follower] for leader, follower in pairs), default=0)
    else:
        leader_gap = _gap(leaders, racks)
    return TopicGaps(_replica_gap(partitions, count, racks, other_racks), leader_gap)


def _gap(count: Mapping[int, int], brokers: Collection[int]) -> int:
    counts = [number for broker, number in count.items() if broker in brokers]
    if len(counts) < len(brokers):
        counts.append(0)
    return max(counts, default=0) - min(counts, default=0)


def _replica_gap(partitions: Sequence[Replicas], count: Mapping[int, int], racks: Racks, other_racks: Racks) -> int:
    if (gap := _gap(count, racks)) <= 1:
        return gap
    emptiest = {racks[broker]: broker for broker in sorted(racks, key=lambda broker: -count.get(broker, 0))}
    gap, known = 0, {**other_racks, **racks}
    for source in sorted(count.keys() & racks.keys(), key=count.__getitem__, reverse=True):
        for destination in emptiest.values():
            difference = count[source] - count.get(destination, 0)
            if difference > gap and any(
                source in replicas and keeps_racks(known, replicas, source, destination) for replicas in partitions
            ):
                gap = difference
    return gap
