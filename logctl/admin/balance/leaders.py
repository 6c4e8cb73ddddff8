"""Gives each broker its share of the preferred leaders, by another order of replicas. Nothing is copied for it.

A broker can hand a partition to one of its followers. Where the broker with too many and the one with too few share no
partition, leaders are handed along a path of brokers, as in a matching; direct ways are used up first.
"""

from __future__ import annotations

from collections import defaultdict
from itertools import pairwise

from logctl.admin.balance.layout import ReplicaLayout
from logctl.admin.balance.shares import share_of


def balance_leaders(layout: ReplicaLayout) -> None:
    leaders = _Leaders(layout)
    for longest_path in (1, len(layout.brokers)):
        while leaders.hand_over(longest_path):
            pass


class _Leaders:
    def __init__(self, layout: ReplicaLayout) -> None:
        self._layout = layout
        self._count = dict.fromkeys(layout.brokers, 0)
        self._shared: dict[int, dict[int, dict[int, None]]] = {broker: defaultdict(dict) for broker in layout.brokers}
        """By leader and follower: the partitions that can be handed from the one to the other."""
        for index, replicas in enumerate(layout.replicas):
            if replicas[0] in self._count:
                self._enter(index)
        self._share = share_of(sum(self._count.values()), len(self._count), layout.goal.tolerance_percent)

    def _enter(self, index: int) -> None:
        partition = self._layout.partitions[index]
        leader, *followers = self._layout.replicas[index]
        self._count[leader] += 1
        for follower in followers:
            if follower in self._count and not partition.pinned and follower not in partition.lagging:
                self._shared[leader][follower][index] = None

    def hand_over(self, longest_path: int) -> bool:
        """From the busiest broker that can give, to the idlest that it reaches. False when there is no such pair."""
        count, share = self._count, self._share
        if not any(map(share.missed_by, count.values())):
            return False
        for source in sorted(count, key=count.__getitem__, reverse=True):
            path = min(self._paths(source, longest_path), key=lambda brokers: count[brokers[-1]])
            needs = [need for need in (count[source] - share.upper, share.lower - count[path[-1]]) if need > 0]
            half_gap = (count[source] - count[path[-1]]) // 2
            if needs and half_gap:
                edges = [(self._shared[giver][taker], taker) for giver, taker in pairwise(path)]
                amount = min(*needs, half_gap, *(len(shared) for shared, _ in edges))
                for shared, taker in edges:
                    for _ in range(amount):
                        self._prefer(shared.popitem()[0], taker)
                return True
        return False

    def _paths(self, source: int, longest: int) -> list[list[int]]:
        """A shortest one to each broker that is reached."""
        paths, reached = [[source]], {source}
        for path in paths:
            if len(path) > longest or len(reached) == len(self._count):
                break
            for follower, shared in self._shared[path[-1]].items():
                if shared and follower not in reached:
                    reached.add(follower)
                    paths.append([*path, follower])
        return paths

    def _prefer(self, index: int, broker: int) -> None:
        leader, *followers = replicas = self._layout.replicas[index]
        self._count[leader] -= 1
        for follower in followers:
            self._shared[leader][follower].pop(index, None)
        self._layout.replicas[index] = (broker, *(one for one in replicas if one != broker))
        self._enter(index)
