"""The best plan of a small cluster, by branch and bound.

With few partitions, each is large beside the tolerance, and transfers between pairs miss plans that need an exchange.
The search tries every set of brokers for each partition, the heaviest first, and accepts no layout in which a topic
is less even. It ends after a number of steps and not after a time, so that every machine finds the same plan.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import accumulate, combinations
from math import inf
from typing import Final

from logctl.admin.moves.balance.layout import ReplicaLayout, Replicas, added
from logctl.admin.moves.balance.shares import Shares, are_reached

_PARTITIONS_MAX: Final = 40
_BROKERS_MAX: Final = 8
_STEPS_MAX: Final = 200_000


def improve(layout: ReplicaLayout, shares: Shares, movable: Sequence[int], origin: list[Replicas]) -> bool:
    """Change to a layout that reaches the shares where this one does not, or does so with fewer bytes copied from
    `origin`."""
    if len(movable) > _PARTITIONS_MAX or len(layout.brokers) > _BROKERS_MAX:
        return False
    if layout.goal.replace or any(one.factor for one in layout.partitions):
        return False  # these goals say which replicas come and go
    if _Search(layout, shares, movable, origin).run():
        return True
    # What planning again after the move would find belongs to this plan.
    return not are_reached(layout, shares) and _Search(layout, shares, movable, list(layout.replicas)).run()


class _Search:
    """Bytes count as copied where a replica is not in `origin`."""

    def __init__(self, layout: ReplicaLayout, shares: Shares, movable: Sequence[int], origin: list[Replicas]) -> None:
        self._layout = layout
        self._shares = shares
        self._origin = origin
        self._order = sorted(movable, key=layout.weights.__getitem__, reverse=True)
        self._best = [layout.replicas[index] for index in self._order]
        copied_bytes = sum(map(self._copied_bytes, self._order, self._best, strict=False))
        self._best_bytes = copied_bytes if are_reached(layout, shares) else inf
        self._options = [self._options_of(index) for index in self._order]
        self._weight_left = [*accumulate((layout.weights[index] for index in reversed(self._order)), initial=0)][::-1]
        self._kept_left = [0] * len(self._weight_left)
        if (kept := layout.kept) is not None:
            self._kept_left = [*accumulate((kept.weights[index] for index in reversed(self._order)), initial=0)][::-1]
        self._least_room = {broker: min(room, 0) for broker, room in layout.room.items()}
        self._steps_left = _STEPS_MAX
        topics = {layout.topic_of[index] for index in movable}
        self._most_squares = {topic: self._squares(topic) for topic in topics}
        self._most_replicas = {topic: max(layout.topic_count[topic].values()) for topic in topics}
        self._last_depth = {layout.topic_of[index]: depth for depth, index in enumerate(self._order)}

    def run(self) -> bool:
        before = self._best
        for index in self._order:
            self._layout.assign(index, ())
        self._descend(0, 0)
        for index, replicas in zip(self._order, self._best, strict=True):
            self._layout.assign(index, replicas)
        return self._best != before

    def _squares(self, topic: int) -> int:
        """Grows with every move that makes the topic less even."""
        return sum(count * count for count in self._layout.topic_count[topic].values())

    def _copied_bytes(self, index: int, replicas: Replicas) -> int:
        return self._layout.sizes[index] * len(added(self._origin[index], replicas))

    def _options_of(self, index: int) -> list[tuple[int, Replicas]]:
        """Return the partition's possible replicas with their bytes, the cheapest first. No option is spread less
        evenly over racks than the partition is now."""
        layout, now = self._layout, self._layout.replicas[index]

        def crowding(replicas: Replicas) -> int:
            return sum(layout.rack_mates(broker, replicas) for broker in replicas)

        fixed = [broker for broker in now if broker not in layout.load]
        options = [(*fixed, *free) for free in combinations(layout.brokers, len(now) - len(fixed))]
        options.sort(key=lambda one: len(added(self._origin[index], one)))
        spread = (one for one in options if crowding(one) <= crowding(now) and not layout.racks_to_keep(now, one))
        return [(self._copied_bytes(index, one), one) for one in spread]

    def _descend(self, depth: int, copied_bytes: int) -> None:
        layout = self._layout
        if not (self._can_reach(self._weight_left[depth]) and self._can_keep(self._kept_left[depth])):
            return
        if depth == len(self._order):
            self._best, self._best_bytes = [layout.replicas[index] for index in self._order], copied_bytes
            return
        index = self._order[depth]
        topic = layout.topic_of[index]
        full = {broker for broker, count in layout.topic_count[topic].items() if count >= self._most_replicas[topic]}
        for more_bytes, replicas in self._options[depth]:
            if copied_bytes + more_bytes >= self._best_bytes or not self._steps_left:
                break
            self._steps_left -= 1
            if full.isdisjoint(replicas):
                layout.assign(index, replicas)
                if depth < self._last_depth[topic] or self._squares(topic) <= self._most_squares[topic]:
                    self._descend(depth + 1, copied_bytes + more_bytes)
        layout.assign(index, ())

    def _can_keep(self, weight_left: int) -> bool:
        kept = self._layout.kept
        return kept is None or all(
            kept.lower[broker] - weight_left <= load <= kept.upper[broker] for broker, load in kept.load.items()
        )

    def _can_reach(self, weight_left: int) -> bool:
        load, room = self._layout.load, self._layout.room
        return all(
            share.lower - weight_left <= load[broker] <= share.upper and room[broker] >= self._least_room[broker]
            for broker, share in self._shares.items()
        )
