"""Spreads the preferred leaders, by another order of replicas. Nothing is copied for it.

First the leaders of each topic are levelled. Then each broker gets its share of all leaders, by handovers that leave
every topic as even as it is. Where the broker with too many and the one with too few share no partition, leaders are
handed along a path of brokers, as in a matching; direct ways are used up first.

Where the goal includes rates, led traffic is balanced before the number of leaders, which quiet partitions then even.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping
from itertools import pairwise
from typing import Final

from logctl.admin.moves.balance.layout import ReplicaLayout
from logctl.admin.moves.balance.levelling import Leveller
from logctl.admin.moves.balance.shares import Standing, busy_traffic, leader_standing
from logctl.admin.moves.balance.traffic import balance_traffic

_ROUNDS_MAX: Final = 4


def even_topic_leaders(layout: ReplicaLayout, accepted_gaps: Mapping[int, int]) -> None:
    """Spread the leaders of each topic evenly. `accepted_gaps`: the topics to level, each with the difference between
    brokers that may remain."""
    total = Counter(replicas[0] for replicas in layout.replicas)
    for topic, gap in accepted_gaps.items():
        count = Counter([layout.replicas[index][0] for index in layout.topics[topic]])
        while max(count.values()) > gap and _TopicLeaders(layout, topic, count, total).level(gap):
            count = Counter([layout.replicas[index][0] for index in layout.topics[topic]])


def even_all_leaders(layout: ReplicaLayout) -> None:
    even_topic_leaders(layout, dict.fromkeys(range(len(layout.topics)), 1))


def balance_leaders(layout: ReplicaLayout) -> None:
    """Balance the leaders over the brokers. The leaders of each topic are even already."""
    if not any(layout.traffic):
        _balance_counts(layout, busy_traffic(layout))
        return
    balance_traffic(layout)
    for _ in range(_ROUNDS_MAX):
        if not _balance_counts(layout, busy_traffic(layout)):
            break
        balance_traffic(layout)
    else:
        _balance_counts(layout, leader_standing(layout, layout.traffic))
    even_all_leaders(layout)


def _balance_counts(layout: ReplicaLayout, traffic: Standing) -> bool:
    """Returns whether a leader has changed."""
    if leader_standing(layout).is_reached:
        return False
    leaders, has_changed = _Leaders(layout, traffic), False
    for is_direct in (True, False):
        while leaders.hand_over(is_direct=is_direct):
            has_changed = True
    return has_changed


class _TopicLeaders(Leveller):
    """Partitions that the plan changes anyway are reordered first."""

    def __init__(self, layout: ReplicaLayout, topic: int, count: Mapping[int, int], total: Counter[int]) -> None:
        self._layout = layout
        self._total = total
        held: dict[int, list[int]] = {}
        for index in sorted(layout.topics[topic], key=lambda at: layout.replicas[at] == layout.partitions[at].replicas):
            if not layout.partitions[index].pinned:
                held.setdefault(layout.replicas[index][0], []).append(index)
        super().__init__(sorted(layout.brokers, key=total.__getitem__), count, held)

    def _destinations(self, source: int, brokers: Iterable[int]) -> Iterable[int]:
        held = self._held[source]
        if len(held) > len(self._count):
            return brokers
        followers = {broker for index in held for broker in self._layout.replicas[index]}
        return filter(followers.__contains__, brokers)

    def _allows(self, index: int, source: int, destination: int) -> bool:
        return destination in self._layout.replicas[index] and destination not in self._layout.partitions[index].lagging

    def _apply(self, index: int, source: int, destination: int) -> None:
        self._layout.prefer(index, destination)
        self._total[source] -= 1
        self._total[destination] += 1


class _Leaders:
    def __init__(self, layout: ReplicaLayout, traffic: Standing) -> None:
        self._layout = layout
        self._shares = leader_standing(layout).shares
        self._traffic = traffic
        self._count = {broker: -self._shares[broker].target for broker in layout.brokers}
        """The leaders beyond each broker's share."""
        self._shared: dict[int, dict[int, dict[int, None]]] = {broker: defaultdict(dict) for broker in layout.brokers}
        """By leader and follower: the partitions that can be handed from the one to the other."""
        self._exhausted: dict[int, set[int]] = {broker: set() for broker in layout.brokers}
        """By leader: the followers for which `_spare` has found no partition, until that can have changed."""
        self._of_topic: list[dict[int, int]] = [{} for _ in layout.topics]
        for index, replicas in enumerate(layout.replicas):
            if replicas[0] in self._count:
                self._enter(index)

    def _enter(self, index: int) -> None:
        partition = self._layout.partitions[index]
        leader, *followers = self._layout.replicas[index]
        self._count[leader] += 1
        of_topic = self._of_topic[self._layout.topic_of[index]]
        of_topic[leader] = of_topic.get(leader, 0) + 1
        for follower in followers:
            if follower in self._count and not partition.pinned and follower not in partition.lagging:
                self._shared[leader][follower][index] = None

    def hand_over(self, *, is_direct: bool) -> bool:
        """Move leaders from the busiest broker that can give to the idlest broker that it reaches. Returns False when
        there is no such pair."""
        count = self._count
        idlest = min(count, key=count.__getitem__)
        for source in sorted(count, key=count.__getitem__, reverse=True):
            if not any(self._due(source, taker) for taker in (count if self._layout.has_unequal_disks else [idlest])):
                continue
            path = self._direct_path(source) if is_direct else self._best_path(source, count[idlest])
            if due := self._due(source, path[-1]):
                for _ in range(due):
                    handed = [(self._spare(giver, taker), taker) for giver, taker in pairwise(path)]
                    if any(index is None for index, _ in handed):
                        break
                    for index, taker in handed:
                        assert index is not None
                        self._hand(index, taker)
                return True
        return False

    def _due(self, giver: int, taker: int) -> int:
        """Return how many leaders should change between the two brokers."""
        count, gives, takes = self._count, self._shares[giver], self._shares[taker]
        excess, lack = gives.target + count[giver] - gives.upper, takes.lower - takes.target - count[taker]
        needs = [need for need in (excess, lack) if need > 0]
        return max(0, min(*needs, (count[giver] - count[taker]) // 2)) if needs else 0

    def _spare(self, giver: int, taker: int) -> int | None:
        """Return a partition whose handover leaves its topic as even as it is, and the led traffic within the
        tolerance."""
        for index in reversed(self._shared[giver][taker]):
            of_topic = self._of_topic[self._layout.topic_of[index]]
            if of_topic[giver] > of_topic.get(taker, 0) and self._traffic.allows(index, giver, taker):
                return index
        self._exhausted[giver].add(taker)
        return None

    def _direct_path(self, source: int) -> list[int]:
        followers = (self._shared[source].keys() & self._count.keys()) - self._exhausted[source]
        for follower in sorted(sorted(followers), key=self._count.__getitem__):
            if self._due(source, follower):
                if self._spare(source, follower) is not None:
                    return [source, follower]
            elif not self._layout.has_unequal_disks:
                break  # with equal shares, nothing is due to a busier follower either
        return [source]

    def _best_path(self, source: int, fewest: int) -> list[int]:
        """Return a shortest path to the idlest broker that is reached. No broker leads less than `fewest`."""
        paths, reached = [[source]], {source}
        for path in paths:
            for follower in sorted(self._shared[path[-1]].keys() - reached - self._exhausted[path[-1]]):
                if self._spare(path[-1], follower) is not None:
                    if self._count[follower] == fewest:
                        return [*path, follower]
                    reached.add(follower)
                    paths.append([*path, follower])
        return min(paths, key=lambda path: self._count[path[-1]])

    def _hand(self, index: int, broker: int) -> None:
        leader, *followers = self._layout.replicas[index]
        self._count[leader] -= 1
        self._traffic.shift(index, leader, broker)
        self._of_topic[self._layout.topic_of[index]][leader] -= 1
        for follower in followers:
            self._shared[leader][follower].pop(index, None)
        self._exhausted[broker].clear()
        for takers in self._exhausted.values():
            takers.discard(leader)
        self._layout.prefer(index, broker)
        self._enter(index)
