"""Gives each broker its share of led traffic, by another order of replicas. Nothing is copied for it.

The broker that is furthest from its share hands a partition to a follower, or takes one from a leader. Where no single
handover helps, the other broker passes a partition on, and so forth; a chain that returns to its start is a swap. A
handover that would make its topic less even must be followed by a handover of the same topic. Chains are found by a
beam search, the shortest first. Each lowers the sum of the squared distances from the tolerance, so the search ends.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from heapq import nsmallest
from typing import Final, NamedTuple

from logctl.admin.moves.balance.layout import ReplicaLayout
from logctl.admin.moves.balance.shares import Standing, leader_standing

_LENGTH_MAX: Final = 6
_CHAINS_MAX: Final = 24
"""Chains of each length that are continued, both of those that leave topics even and of the others."""
_PARTITIONS_MAX: Final = 40
"""The busiest partitions of a broker, which are tried before the rest, and alone in the middle of a chain."""
_STEPS_PER_SHARE: Final = 400
"""A chain must gain a share divided by this, unless less is missing or most partitions are smaller."""


class _Chain(NamedTuple):
    """Each of `partitions` changes its leader between two neighbours in `brokers`. `cost`: the change of the squared
    distances; `settled`: the same without the last broker. `anchor`: the broker at which the last topic entered."""

    cost: int
    settled: int
    brokers: tuple[int, ...]
    partitions: tuple[int, ...]
    anchor: int
    is_even: bool


def balance_traffic(layout: ReplicaLayout) -> None:
    standing = leader_standing(layout, layout.traffic)
    if standing.is_reached:
        return
    traffic = _Traffic(layout, standing)
    while traffic.improve():
        pass


class _Traffic:
    """A `sign` is 1 where the first broker of a chain gives traffic, and -1 where it takes traffic."""

    def __init__(self, layout: ReplicaLayout, standing: Standing) -> None:
        self._layout = layout
        self._weights, self._load, self._shares = standing
        self._of_topic = [Counter([layout.replicas[index][0] for index in indexes]) for indexes in layout.topics]
        self._electable = layout.electable()
        self._held: dict[int, list[int]] = {broker: [] for broker in layout.brokers}
        for index in sorted(range(len(self._weights)), key=self._weights.__getitem__, reverse=True):
            for broker in self._electable[index]:
                self._held[broker].append(index)
        self._offers: dict[tuple[int, int], list[int]] = {}
        parts = max(_STEPS_PER_SHARE * len(self._load), 2 * len(self._weights))
        self._step = max(1, sum(self._load.values()) // parts)

    def improve(self) -> bool:
        """Bring each broker as near to its tolerance as chains allow. Returns whether a leader has changed."""
        has_changed = False
        for broker in sorted(self._load, key=self._distance, reverse=True):
            while self._distance(broker):
                sign = 1 if self._load[broker] > self._shares[broker].upper else -1
                if (chain := self._best_chain(broker, sign)) is None:
                    break
                for index, taker in zip(chain.partitions, chain.brokers[sign > 0 :], strict=False):
                    self._hand(index, taker)
                has_changed = True
        return has_changed

    def _distance(self, broker: int, change: int = 0) -> int:
        return self._shares[broker].missed_by(self._load[broker] + change)

    def _cost(self, broker: int, change: int) -> int:
        return self._distance(broker, change) ** 2 - self._distance(broker) ** 2

    def _best_chain(self, start: int, sign: int) -> _Chain | None:
        distance = self._distance(start)
        needed = max(0, distance - self._step) ** 2 - distance**2
        for chains in self._chains(start, sign):
            if useful := [chain for chain in chains if chain.is_even and chain.cost <= needed]:
                return min(useful)
        return None

    def _chains(self, start: int, sign: int) -> Iterator[list[_Chain]]:
        """Yield the chains from a broker, by length."""
        empty, offered = _Chain(0, 0, (start,), (), start, True), self._offered(start, sign)
        chains = list(self._continued(empty, offered[:_PARTITIONS_MAX], sign))
        yield chains
        chains += self._continued(empty, offered[_PARTITIONS_MAX:], sign)
        yield chains
        for _ in range(_LENGTH_MAX - 1):
            chains = [
                longer
                for chain in self._promising(chains)
                for longer in self._continued(chain, self._next_partitions(chain, sign), sign)
            ]
            yield chains

    def _promising(self, chains: list[_Chain]) -> Iterator[_Chain]:
        """Yield the chains that are worth extending. The cost at the last broker counts little, because the next
        handover can remove that cost."""
        for is_even in (True, False):
            best: dict[tuple[int, int], tuple[int, _Chain]] = {}
            for chain in chains:
                if chain.is_even is is_even and chain.brokers[-1] != chain.brokers[0]:
                    ranked = 7 * chain.settled + chain.cost, chain
                    key = chain.brokers[-1], self._layout.topic_of[chain.partitions[-1]]
                    best[key] = min(ranked, best.get(key, ranked))
            yield from (chain for _, chain in nsmallest(_CHAINS_MAX, best.values()))

    def _offered(self, broker: int, sign: int) -> list[int]:
        """Return the partitions that the broker can give, or take, the busiest first."""
        if (broker, sign) not in self._offers:
            replicas, gives = self._layout.replicas, sign > 0
            self._offers[broker, sign] = [at for at in self._held[broker] if (replicas[at][0] == broker) is gives]
        return self._offers[broker, sign]

    def _next_partitions(self, chain: _Chain, sign: int) -> list[int]:
        offered, topic_of = self._offered(chain.brokers[-1], sign), self._layout.topic_of
        if chain.is_even:
            return offered[:_PARTITIONS_MAX]
        topic = topic_of[chain.partitions[-1]]
        of_topic = [index for index in offered if topic_of[index] == topic]
        return of_topic[:: len(of_topic) // _PARTITIONS_MAX + 1]

    def _continued(self, chain: _Chain, indexes: Iterable[int], sign: int) -> Iterator[_Chain]:
        """Yield the chain with each possible handover of one of the partitions at its last broker."""
        layout, weights, start, end = self._layout, self._weights, chain.brokers[0], chain.brokers[-1]
        sent, carried, topic = 0, 0, None
        if chain.partitions:
            first, last = chain.partitions[0], chain.partitions[-1]
            sent, carried, topic = sign * weights[first], sign * weights[last], layout.topic_of[last]
        for index in indexes:
            if index in chain.partitions:
                continue
            shifted, count = sign * weights[index], self._of_topic[layout.topic_of[index]]
            anchor = chain.anchor if layout.topic_of[index] == topic else end
            settled = chain.settled + self._cost(end, carried - shifted)
            if settled >= 0 and chain.partitions:
                continue
            for other in self._electable[index] if sign > 0 else layout.replicas[index][:1]:
                if other not in chain.brokers:
                    cost = self._cost(other, shifted)
                elif other == start != end:
                    cost = self._cost(start, shifted - sent) - self._cost(start, -sent)
                else:
                    continue
                is_even = other == anchor or sign * (count[anchor] - count[other]) > 0
                brokers, partitions = (*chain.brokers, other), (*chain.partitions, index)
                yield _Chain(settled + cost, settled, brokers, partitions, anchor, is_even)

    def _hand(self, index: int, taker: int) -> None:
        layout = self._layout
        for broker, change in ((layout.replicas[index][0], -1), (taker, 1)):
            self._load[broker] += change * self._weights[index]
            self._of_topic[layout.topic_of[index]][broker] += change
            for sign in (1, -1):
                self._offers.pop((broker, sign), None)
        layout.prefer(index, taker)
