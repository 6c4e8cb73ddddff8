"""Moves replicas between pairs of brokers until each has its share.

Theory of operation
-------------------
A byte that goes from a broker with too much to one with too little serves both, so these pairs come first. What is then
still too much or too little is exchanged with brokers within their tolerance: as far as their target, then as far as
their limit. No such transfer takes a broker out of its tolerance, and each stops as soon as it has done its part.

Where partitions are too large for the tolerance, a broker outside of it still halves its distance to others, if that is
worth the bytes.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Iterator
from typing import Final

from logctl.admin.balance.layout import ReplicaLayout, substituted
from logctl.admin.balance.shares import Shares, are_reached

_LOWER, _TARGET, _UPPER = range(3)
_PHASES: Final = ((_UPPER, _LOWER), (_UPPER, _TARGET), (_TARGET, _LOWER), (_UPPER, _UPPER), (_LOWER, _LOWER))
"""Fields of a share: down to which sources give, and up to which destinations take."""


def cheapest_first(layout: ReplicaLayout) -> list[int]:
    """The partitions that may move, by the bytes that a unit of load costs; of equal ones the heaviest first."""
    sizes, weights = layout.sizes, layout.weights
    movable = [index for index, one in enumerate(layout.partitions) if weights[index] and not one.pinned]
    movable.sort(key=weights.__getitem__, reverse=True)
    return movable if weights is sizes else sorted(movable, key=lambda index: sizes[index] / weights[index])


def even_out(layout: ReplicaLayout, shares: Shares, order: list[int]) -> bool:
    """Whether anything has moved. `order`: from `cheapest_first`."""
    changed = False
    while not are_reached(layout, shares) and _Round(layout, shares, order).run():
        changed = True
    return changed


def fill_broker(layout: ReplicaLayout, broker: int, share: int) -> bool:
    """Move replicas from the fullest brokers to `broker`; returns whether it then holds `share` replicas.

    The cheapest partitions would leave the broker idle, so each is chosen by the bytes that the broker still lacks per
    missing replica. Equal sizes go by partition number, which gives the broker a part of every topic.
    """
    count, sizes = layout.count, layout.sizes
    total_bytes = sum(size * len(replicas) for size, replicas in zip(sizes, layout.replicas, strict=True))
    held_bytes = sum(size for size, replicas in zip(sizes, layout.replicas, strict=True) if broker in replicas)
    missing_bytes = total_bytes * share // max(1, sum(map(len, layout.replicas))) - held_bytes
    candidates = [index for index, partition in enumerate(layout.partitions) if not partition.pinned]
    candidates.sort(key=lambda index: (sizes[index], layout.partitions[index].place[1]))
    while candidates and count[broker] < share:
        index = _pop_nearest(candidates, sizes, missing_bytes // (share - count[broker]))
        fuller = [source for source in layout.replicas[index] if count.get(source, 0) > count[broker] + 1]
        if sources := [(count[source], source) for source in fuller if layout.may_move(index, source, broker)]:
            layout.assign(index, substituted(layout.replicas[index], max(sources)[1], broker))
            missing_bytes -= sizes[index]
    return count[broker] >= share


def _pop_nearest(by_size: list[int], sizes: list[int], wanted_bytes: int) -> int:
    """Remove and return the first of the partitions whose size is nearest to `wanted_bytes`."""
    above = bisect_left(by_size, wanted_bytes, key=sizes.__getitem__)
    nearest = min(by_size[max(0, above - 1) : above + 1], key=lambda index: abs(sizes[index] - wanted_bytes))
    return by_size.pop(bisect_left(by_size, sizes[nearest], key=sizes.__getitem__))


class _Round:
    def __init__(self, layout: ReplicaLayout, shares: Shares, order: list[int]) -> None:
        self._layout = layout
        self._load = layout.load
        self._shares = shares
        self._has_moved = False
        self._held: dict[int, list[int]] = {broker: [] for broker in layout.brokers}
        for index in order:
            for broker in layout.replicas[index]:
                if broker in self._held:
                    self._held[broker].append(index)

    def run(self) -> bool:
        load, shares = self._load, self._shares
        for gives_to, takes_to in _PHASES:
            for source, destination in self._pairs():
                wanted = min(load[source] - shares[source][gives_to], shares[destination][takes_to] - load[destination])
                most = min(load[source] - shares[source].lower, shares[destination].upper - load[destination])
                if wanted > 0:
                    self._move(self._choose(source, destination, wanted, most), source, destination)
        if not self._has_moved:
            for source, destination in self._pairs():
                self._approach(source, destination)
        return self._has_moved

    def _pairs(self) -> Iterator[tuple[int, int]]:
        """The fullest source first, and for each the emptiest destination."""
        racks, shares = self._layout.goal.racks, self._shares
        for source in sorted(self._load, key=self._surplus, reverse=True):
            for destination in sorted(self._load, key=self._surplus):
                is_confined = shares[source].within_rack or shares[destination].within_rack
                if source != destination and (not is_confined or racks[source] == racks[destination]):
                    yield source, destination

    def _surplus(self, broker: int) -> int:
        return self._load[broker] - self._shares[broker].target

    def _approach(self, source: int, destination: int) -> None:
        load, giver, taker = self._load, self._shares[source], self._shares[destination]

        def missed(shifted: int) -> int:
            return giver.missed_by(load[source] - shifted) + taker.missed_by(load[destination] + shifted)

        gap = self._surplus(source) - self._surplus(destination)
        if missed(0) and gap > max(1, giver.upper - giver.lower):
            chosen = self._choose(source, destination, gap // 2, gap * 3 // 4)
            if missed(sum(self._layout.weights[index] for index in chosen)) <= missed(0):
                self._move(chosen, source, destination)

    def _choose(self, source: int, destination: int, wanted: int, most: int) -> list[int]:
        """Partitions with a load of `wanted` together, or as near to it as possible, and never above `most`. Where
        all bytes are worth the same, preferred leaders move only if followers are not enough."""
        layout, held = self._layout, self._held[source]
        if layout.goal.by == "bytes":
            followers = [index for index in held if layout.replicas[index][0] != source]
            chosen = self._choose_among(followers, source, destination, wanted, most)
            if sum(layout.weights[index] for index in chosen) >= wanted:
                return chosen
        return self._choose_among(held, source, destination, wanted, most)

    def _choose_among(self, held: list[int], source: int, destination: int, wanted: int, most: int) -> list[int]:
        layout, weights, sizes = self._layout, self._layout.weights, self._layout.sizes
        chosen, heavier, left, room = [], [], wanted, layout.room[destination]

        def fits(index: int) -> bool:
            return sizes[index] <= room and layout.may_move(index, source, destination)

        for index in held:
            if weights[index] > left:
                heavier.append(index)
            elif fits(index):
                chosen.append(index)
                left, room = left - weights[index], room - sizes[index]
                if not left:
                    return chosen
        return self._completed(chosen, heavier, left, most - wanted, fits)

    def _completed(
        self, chosen: list[int], heavier: list[int], left: int, leeway: int, fits: Callable[[int], bool]
    ) -> list[int]:
        """With the smallest partition that covers what is `left`, and without those that it makes needless."""
        weights = self._layout.weights
        covering = [index for index in heavier if weights[index] <= left + leeway]
        last = next(filter(fits, sorted(covering, key=self._layout.sizes.__getitem__)), None)
        if last is None:
            return chosen
        needed, excess = [last], weights[last] - left
        for index in chosen:
            if weights[index] <= excess:
                excess -= weights[index]
            else:
                needed.append(index)
        return needed

    def _move(self, chosen: list[int], source: int, destination: int) -> None:
        for index in chosen:
            self._layout.assign(index, substituted(self._layout.replicas[index], source, destination))
            self._has_moved = True
