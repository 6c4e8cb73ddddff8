"""Levels the number of replicas, or of leaders, that brokers have of one topic.

The broker with the most gives a partition to a broker with at least two fewer. Where no partition can go directly,
partitions are passed along the shortest chain of brokers, as in a matching.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple


class _Transfer(NamedTuple):
    partition: int
    source: int
    destination: int


class Leveller(ABC):
    """`brokers`: the least loaded first, which decides between brokers with equal counts. `held`: the partitions that
    each broker may give away, the preferred first."""

    def __init__(self, brokers: Sequence[int], count: Mapping[int, int], held: dict[int, list[int]]) -> None:
        self._count = {broker: count.get(broker, 0) for broker in brokers}
        self._held = held

    @abstractmethod
    def _allows(self, index: int, source: int, destination: int) -> bool: ...

    @abstractmethod
    def _apply(self, index: int, source: int, destination: int) -> None: ...

    def _destinations(self, source: int, brokers: Iterable[int]) -> Iterable[int]:
        """Return the brokers that are worth trying for the partitions of `source`."""
        return brokers

    def level(self, accepted_gap: int = 1) -> bool:
        """Returns whether a partition has moved."""
        count, has_moved, stuck = self._count, False, set[int]()
        while True:
            order = sorted(count, key=count.__getitem__)
            source = next((broker for broker in reversed(order) if broker not in stuck), order[0])
            if count[order[-1]] - count[order[0]] <= accepted_gap or count[source] - count[order[0]] <= 1:
                return has_moved
            for index, giver, taker in self._chain(source, order, stuck):
                self._apply(index, giver, taker)
                self._held[giver].remove(index)
                self._held.setdefault(taker, []).insert(0, index)
                count[giver] -= 1
                count[taker] += 1
                has_moved = True

    def _chain(self, source: int, order: list[int], stuck: set[int]) -> tuple[_Transfer, ...]:
        """Return a chain of transfers that takes load from the source. Without a chain, every broker that was reached
        is added to `stuck`: none of them has a chain either."""
        chains: dict[int, tuple[_Transfer, ...]] = {source: ()}
        queue = [source]
        for giver in queue:
            unreached = (broker for broker in order if broker not in chains and broker not in stuck)
            for transfer in self._transfers(giver, unreached, [earlier.partition for earlier in chains[giver]]):
                chains[transfer.destination] = chain = (*chains[giver], transfer)
                if self._count[transfer.destination] <= self._count[source] - 2:
                    return chain
                queue.append(transfer.destination)
        stuck.update(queue)
        return ()

    def _transfers(self, giver: int, takers: Iterable[int], used: list[int]) -> Iterator[_Transfer]:
        held = self._held.get(giver)
        for taker in self._destinations(giver, takers) if held else ():
            for index in held or ():
                if self._allows(index, giver, taker) and index not in used:
                    yield _Transfer(index, giver, taker)
                    break
