"""Spreading the replicas of partitions evenly over brokers, as kafka-reassign-partitions --generate does. Pure.

The brokers stand in a ring in which racks take turns. Partition 0 begins at the first of them, the next one at the
second, and so on; the other replicas are the brokers that follow, those in racks that have none yet first. Every time
around the ring the followers lie one further away, so that no two brokers share all their partitions. The same input
gives the same result, unlike there, where the beginning is random.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from logctl.common.errors import OperationFailed


def spread(partitions: int, factor: int, racks: Mapping[int, str | None]) -> list[tuple[int, ...]]:
    """Return the replicas of each partition, the preferred leader first. `racks`: broker -> its rack, None for all
    where racks do not matter. Raises OperationFailed when there are fewer brokers than replicas."""
    if factor > len(racks):
        raise OperationFailed(
            f"Replication factor: {factor} larger than available brokers: {len(racks)}", "name more brokers"
        )
    ring = _ring(racks)
    return [_replicas(ring, number, factor, racks) for number in range(partitions)]


def _ring(racks: Mapping[int, str | None]) -> list[int]:
    """Return the brokers, racks taking turns: 1 (a), 2 (b), 3 (a), 4 (b)."""
    by_rack: dict[str, list[int]] = {}
    for broker in sorted(racks):
        by_rack.setdefault(racks[broker] or "", []).append(broker)
    longest = max(map(len, by_rack.values()))
    return [held[turn] for turn in range(longest) for _, held in sorted(by_rack.items()) if turn < len(held)]


def _replicas(ring: Sequence[int], number: int, factor: int, racks: Mapping[int, str | None]) -> tuple[int, ...]:
    size = len(ring)
    start = number % size
    shift = number // size % max(1, size - 1)
    others = [ring[(start + 1 + (shift + step) % max(1, size - 1)) % size] for step in range(size - 1)]
    chosen = [ring[start]]
    while len(chosen) < factor:
        used = {racks[broker] for broker in chosen}
        fresh = next((broker for broker in others if racks[broker] not in used), others[0])
        others.remove(fresh)
        chosen.append(fresh)
    return tuple(chosen)
