"""Divides a load, or the replicas of a topic, among brokers in proportion to the capacity of their disks."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from functools import lru_cache
from typing import Final, NamedTuple

_SAME_SIZE_PERCENT: Final = 2
"""Disks of one model report slightly different capacities."""
_ROUNDING: Final = 0.05
"""A quota of 3.99 replicas counts as 4, so that a small change of a capacity moves nothing."""


class Claim(NamedTuple):
    """A party's weight in a division, and the limits of its part."""

    weight: int
    least: float
    most: float


def unequal_capacities(capacities: Mapping[int, int], brokers: Collection[int]) -> dict[int, int]:
    """Return the capacities of the brokers; none if their disks have one size or a capacity is unknown."""
    sizes = {broker: capacities.get(broker, 0) for broker in brokers}
    smallest, largest = min(sizes.values(), default=0), max(sizes.values(), default=0)
    return sizes if 0 < smallest * (100 + _SAME_SIZE_PERCENT) < largest * 100 else {}


def apportion[Key](total: float, claims: Mapping[Key, Claim]) -> dict[Key, float]:
    """Divide `total` by weight. What a limit adds to a part or takes from it is divided among the other parts."""
    parts: dict[Key, float] = {}
    while free := {key: claim for key, claim in claims.items() if key not in parts}:
        level = (total - sum(parts.values())) / sum(claim.weight for claim in free.values())
        limited = {key: min(max(level * claim.weight, claim.least), claim.most) for key, claim in free.items()}
        changes = {key: limited[key] - level * claim.weight for key, claim in free.items()}
        net = sum(changes.values())
        parts |= {key: limited[key] for key in free if changes[key] * net > 0} or limited
    return parts


class Disks(NamedTuple):
    """The id, rack and capacity of each broker. Empty where shares are equal."""

    brokers: tuple[tuple[int, str | None, int], ...]

    @classmethod
    def of(cls, racks: Mapping[int, str | None], capacities: Mapping[int, int]) -> Disks:
        sizes = unequal_capacities(capacities, racks)
        return cls(tuple((broker, racks[broker], sizes[broker]) for broker in sorted(sizes)))


@lru_cache(maxsize=1024)
def quotas_of(disks: Disks, partitions: int, replicas: int) -> Mapping[int, float]:
    """Return each broker's part of a topic's replicas, if every partition is spread evenly over the racks."""
    racks: dict[str | int, dict[int, Claim]] = {}
    for broker, rack, capacity in disks.brokers:
        racks.setdefault(broker if rack is None else rack, {})[broker] = Claim(capacity, 0, partitions)
    # The replicas of a partition in its fullest rack.
    depth = 1
    while depth < len(disks.brokers) and partitions * sum(min(depth, len(rack)) for rack in racks.values()) < replicas:
        depth += 1
    claims = {
        name: Claim(
            sum(claim.weight for claim in rack.values()),
            partitions * min(depth - 1, len(rack)),
            partitions * min(depth, len(rack)),
        )
        for name, rack in racks.items()
    }
    of_racks = apportion(replicas, claims)
    return {broker: part for name, rack in racks.items() for broker, part in apportion(of_racks[name], rack).items()}


@lru_cache(maxsize=1024)
def whole_quotas_of(disks: Disks, partitions: int, replicas: int) -> Mapping[int, int]:
    """Return the quotas rounded down, without zeros. In an even topic, a broker holds that many or one more."""
    quotas = quotas_of(disks, partitions, replicas)
    return {broker: whole for broker, quota in quotas.items() if (whole := int(quota + _ROUNDING))}
