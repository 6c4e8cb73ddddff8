"""Moves replicas between pairs of brokers until each has its share.

Theory of operation
-------------------
A byte that goes from a broker with too much to one with too little serves both, so these pairs come first. What is then
still too much or too little is exchanged with brokers within their tolerance: as far as their target, then as far as
their limit. No such transfer takes a broker out of its tolerance, and each stops as soon as it has done its part.

No transfer makes a topic less even: a replica goes only to a broker with fewer replicas of its topic. When no such
replica is left, two brokers swap a heavy and a light partition of one topic.

While a second measure is balanced, no transfer takes a broker out of its bounds of the first. Where those bounds are
in the way, a busy partition is exchanged for idle partitions of about its size.

Where partitions are too large for the tolerance, a broker outside of it still halves its distance to others, if that is
worth the bytes.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Iterator
from math import inf
from typing import Final

from logctl.admin.moves.balance.layout import KeptBalance, ReplicaLayout, keeps_racks, substituted
from logctl.admin.moves.balance.shares import Shares, are_reached

_LOWER, _TARGET, _UPPER = range(3)
_PHASES: Final = ((_UPPER, _LOWER), (_UPPER, _TARGET), (_TARGET, _LOWER), (_UPPER, _UPPER), (_LOWER, _LOWER))
"""Fields of a share: down to which sources give, and up to which destinations take."""
_SWAP_GAIN_PERCENT: Final = 20
"""A swap copies two partitions, so it must shift at least this part of the heavier one."""
_EXCHANGES_MAX: Final = 50
"""Heavy partitions that are tried for one pair of brokers in a round."""
_Grouped = dict[int, tuple[list[int], dict[int, list[int]]]]
"""By broker: its partitions, and the same by topic. Kept between rounds, because most brokers do not change."""


def cheapest_first(layout: ReplicaLayout) -> list[int]:
    """Return the partitions that may move, by the bytes that a unit of load costs; of equal ones the heaviest first.
    Those without load come last, and only as counterweights for a kept balance."""
    sizes, weights = layout.sizes, layout.weights
    movable = [index for index, one in enumerate(layout.partitions) if weights[index] and not one.pinned]
    movable.sort(key=weights.__getitem__, reverse=True)
    if weights is not sizes:
        movable.sort(key=lambda index: sizes[index] / weights[index])
    if layout.kept is not None:
        movable += [index for index, one in enumerate(layout.partitions) if not (weights[index] or one.pinned)]
    return movable


def even_out(layout: ReplicaLayout, shares: Shares, order: list[int]) -> bool:
    """Whether anything has moved. `order`: from `cheapest_first`."""
    changed, grouped = False, _Grouped()
    while not are_reached(layout, shares) and _Round(layout, shares, order, grouped).run():
        changed = True
    return changed


def _is_worth_swapping(heavy: int, light: int) -> bool:
    return heavy > light and (heavy - light) * 100 >= heavy * _SWAP_GAIN_PERCENT


class _Round:
    def __init__(self, layout: ReplicaLayout, shares: Shares, order: list[int], grouped: _Grouped) -> None:
        self._layout = layout
        self._load = layout.load
        self._shares = shares
        self._has_moved = False
        self._swappable: dict[int, list[int]] = {}
        self._grouped = grouped
        self._held: dict[int, list[int]] = {broker: [] for broker in layout.brokers}
        for index in order:
            for broker in layout.replicas[index]:
                if broker in self._held:
                    self._held[broker].append(index)
        self._smallest: dict[int, int] = {}
        self._by_rack: dict[tuple[int, str | None], tuple[list[int], set[int]]] = {}
        self._topic_count: dict[int, dict[int, int]] = {broker: {} for broker in layout.brokers}
        """As in the layout, but by broker: all topics of two brokers are compared several times faster."""
        for topic, count in enumerate(layout.topic_count):
            for broker in count.keys() & self._topic_count.keys():
                self._topic_count[broker][topic] = count[broker]

    def run(self) -> bool:
        for source, destination, wanted, most in self._needs():
            self._move(self._choose(source, destination, wanted, most), source, destination)
        if not self._has_moved and self._layout.measure != "replicas":
            for need in self._needs():
                self._swap(*need)
        if not self._has_moved and (kept := self._layout.kept) is not None:
            for need in self._needs():
                self._exchange(kept, *need)
        if not self._has_moved:
            for source, destination in self._pairs():
                self._approach(source, destination)
        return self._has_moved

    def _offered(self, source: int, destination: int) -> tuple[list[int], set[int]]:
        """Return the partitions of `source` that may enter the rack of `destination`, and their topics."""
        layout, racks = self._layout, self._layout.racks
        if (key := (source, racks[destination])) not in self._by_rack:
            held = [at for at in self._held[source] if keeps_racks(racks, layout.replicas[at], source, destination)]
            self._by_rack[key] = held, {layout.topic_of[index] for index in held}
        return self._by_rack[key]

    def _needs(self) -> Iterator[tuple[int, int, int, int]]:
        """Source, destination, the load that should move between them, and the most that may."""
        load, shares = self._load, self._shares
        for gives_to, takes_to in _PHASES:
            for source, destination in self._pairs():
                wanted = min(load[source] - shares[source][gives_to], shares[destination][takes_to] - load[destination])
                if wanted > 0:
                    most = min(load[source] - shares[source].lower, shares[destination].upper - load[destination])
                    yield source, destination, wanted, most

    def _swap(self, source: int, destination: int, wanted: int, most: int) -> None:
        layout, weights = self._layout, self._layout.weights
        offered, returned, pair = self._by_topic(source), self._by_topic(destination), (source, destination)
        topics = [
            (-weights[offered[topic][-1]], topic)
            for topic in self._offered(source, destination)[1] & returned.keys()
            if _is_worth_swapping(weights[offered[topic][-1]], weights[returned[topic][0]])
        ]
        for _, topic in sorted(topics):
            heavy = [index for index in offered[topic] if layout.may_move(index, source, destination)]
            for light in returned[topic] if heavy else ():
                if not (layout.has_room(light, source) and layout.may_move(light, destination, source)):
                    continue
                at = bisect_left(heavy, weights[light] + wanted, key=weights.__getitem__)
                if at == len(heavy) or weights[heavy[at]] - weights[light] > most:
                    at -= 1
                if at < 0 or not _is_worth_swapping(weights[heavy[at]], weights[light]):
                    break
                if layout.has_room(index := heavy.pop(at), destination) and self._keeps([index], [light], *pair):
                    self._move([index], source, destination)
                    self._move([light], destination, source)
                    wanted, most = (load - weights[index] + weights[light] for load in (wanted, most))
                    if wanted <= 0:
                        return

    def _keeps(self, sent: list[int], returned: list[int], source: int, destination: int) -> bool:
        """Whether both brokers stay within the bounds of the measure that is balanced already."""
        if (kept := self._layout.kept) is None:
            return True
        shifted = sum(kept.weights[index] for index in sent) - sum(kept.weights[index] for index in returned)
        return -kept.leeway(destination, source) <= shifted <= kept.leeway(source, destination)

    def _exchange(self, kept: KeptBalance, source: int, destination: int, wanted: int, most: int) -> None:
        """Move heavy partitions, each against light partitions of other topics that make up for its kept load."""
        weights = self._layout.weights
        if not (heavy := self._spare(source, destination)):
            return
        light = [index for index in self._spare(destination, source) if kept.weights[index]]
        light.sort(key=lambda index: (weights[index] / kept.weights[index], -kept.weights[index]))
        for index in [index for index in heavy if weights[index]][:_EXCHANGES_MAX]:
            if not self._layout.fits(index, source, destination):
                continue
            returned = self._counterweights(kept, index, light, source, destination)
            back = sum(weights[other] for other in returned)
            is_useful = _is_worth_swapping(weights[index], back) and weights[index] - back <= most
            if is_useful and self._keeps([index], returned, source, destination):
                self._move([index], source, destination)
                self._move(returned, destination, source)
                wanted, most = (load - weights[index] + back for load in (wanted, most))
                if wanted <= 0:
                    return

    def _counterweights(
        self, kept: KeptBalance, heavy: int, light: list[int], source: int, destination: int
    ) -> list[int]:
        """Return the partitions that move back to keep the other balance, at most one of each topic."""
        layout, room = self._layout, self._layout.room[source]
        missing = kept.weights[heavy] - kept.leeway(source, destination)
        allowed = kept.weights[heavy] + kept.leeway(destination, source)
        chosen, topics = [], {layout.topic_of[heavy]}
        for index in light:
            if missing <= 0:
                break
            is_small_enough = kept.weights[index] <= allowed and layout.sizes[index] <= room
            if is_small_enough and layout.topic_of[index] not in topics and layout.fits(index, destination, source):
                chosen.append(index)
                topics.add(layout.topic_of[index])
                missing, allowed = missing - kept.weights[index], allowed - kept.weights[index]
                room -= layout.sizes[index]
        return chosen

    def _spare(self, source: int, destination: int) -> list[int]:
        """Return the partitions of `source` whose topics stay as even when one of them moves to `destination`."""
        held, topics = self._offered(source, destination)
        given, taken, topic_of = self._topic_count[source], self._topic_count[destination], self._layout.topic_of
        topics = {topic for topic in topics if given[topic] > taken.get(topic, 0)}
        return [index for index in held if topic_of[index] in topics] if topics else []

    def _by_topic(self, broker: int) -> dict[int, list[int]]:
        """Return the broker's partitions, the lightest first, with those that weigh nothing."""
        layout = self._layout
        if not self._swappable:
            self._swappable = {broker: [] for broker in layout.brokers}
            for index in sorted(range(len(layout.weights)), key=layout.weights.__getitem__):
                for holder in () if layout.partitions[index].pinned else layout.replicas[index]:
                    if holder in self._swappable:
                        self._swappable[holder].append(index)
        if broker not in self._grouped or self._grouped[broker][0] != self._swappable[broker]:
            by_topic: dict[int, list[int]] = {}
            for index in self._swappable[broker]:
                by_topic.setdefault(layout.topic_of[index], []).append(index)
            self._grouped[broker] = self._swappable[broker], by_topic
        return self._grouped[broker][1]

    def _pairs(self) -> Iterator[tuple[int, int]]:
        """Yield the pairs of brokers: the fullest source first, and for each the emptiest destination."""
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
        layout = self._layout
        if (kept := layout.kept) is not None and not self._has_leeway(kept, source, destination):
            return []
        held = self._spare(source, destination)
        if layout.measure == "bytes":
            followers = [index for index in held if layout.replicas[index][0] != source]
            chosen = self._choose_among(followers, source, destination, wanted, most)
            if sum(layout.weights[index] for index in chosen) >= wanted:
                return chosen
        return self._choose_among(held, source, destination, wanted, most)

    def _has_leeway(self, kept: KeptBalance, source: int, destination: int) -> bool:
        if source not in self._smallest:
            loaded = (kept.weights[index] for index in self._held[source] if self._layout.weights[index])
            self._smallest[source] = min(loaded, default=0)
        return self._smallest[source] <= kept.leeway(source, destination)

    def _choose_among(self, held: list[int], source: int, destination: int, wanted: int, most: int) -> list[int]:
        layout, weights, sizes = self._layout, self._layout.weights, self._layout.sizes
        chosen, heavier, left, room = [], [], wanted, layout.room[destination]
        taken: dict[int, int] = {}
        kept_weights, leeway = sizes, inf
        if layout.kept is not None:
            kept_weights, leeway = layout.kept.weights, layout.kept.leeway(source, destination)

        def fits(index: int) -> bool:
            if sizes[index] > room or kept_weights[index] > leeway:
                return False
            topic = layout.topic_of[index]
            keeps_topic = layout.topic_surplus(topic, source, destination) > 2 * taken.get(topic, 0)
            return keeps_topic and layout.may_move(index, source, destination)

        for index in held:
            if not weights[index]:
                break
            if weights[index] > left:
                heavier.append(index)
            elif fits(index):
                chosen.append(index)
                taken[layout.topic_of[index]] = taken.get(layout.topic_of[index], 0) + 1
                left, room, leeway = left - weights[index], room - sizes[index], leeway - kept_weights[index]
                if not left:
                    return chosen
        return self._completed(chosen, heavier, left, most - wanted, fits)

    def _completed(
        self, chosen: list[int], heavier: list[int], left: int, leeway: int, fits: Callable[[int], bool]
    ) -> list[int]:
        """Return the chosen partitions with the smallest partition that covers what is `left`, and without those that
        it makes needless."""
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
            topic = self._layout.topic_of[index]
            for broker in (source, destination):
                self._topic_count[broker][topic] = self._layout.topic_count[topic][broker]
            self._has_moved = True
