"""A broker's share: the average, or on unequal disks a part in proportion to capacity, unless racks prevent it.

With three replicas in three racks each rack holds a third, however many brokers it has. So each rack gets the load that
is nearest to the average of its brokers, between what it must hold and what it can.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter
from collections.abc import Mapping
from typing import Final, NamedTuple

from logctl.admin.moves.balance.layout import BalanceGoal, ReplicaLayout
from logctl.admin.moves.balance.quotas import Claim, apportion, quotas_of

_NOISE_PERCENT: Final = 2
_NOISE_OF_TOLERANCE: Final = 0.4
_REMAINDER_WEIGHT: Final = 10
LED_MOST: Final = 0.75
"""The most that a broker is expected to lead of the replicated partitions that its disk is meant to hold."""
_QUIET_SHARE: Final = 4
"""A partition is quiet when it has less than the average traffic divided by this."""


class Share(NamedTuple):
    """The load that a broker should have, and what the tolerance accepts. `within_rack`: no replica can enter or leave
    its rack."""

    lower: int
    target: int
    upper: int
    within_rack: bool = False

    def missed_by(self, load: int) -> int:
        return max(self.lower - load, load - self.upper, 0)


Shares = Mapping[int, Share]


class Standing(NamedTuple):
    """One measure: the weight of each partition, and each broker's load and share."""

    weights: list[int]
    load: dict[int, int]
    shares: Shares

    @property
    def is_reached(self) -> bool:
        return self.worst() is None

    def surplus(self, broker: int) -> int:
        return self.load[broker] - self.shares[broker].target

    def distance(self, broker: int) -> float:
        """Return how far the broker is outside the tolerance, as a part of its share."""
        return self.shares[broker].missed_by(self.load[broker]) / max(1, self.shares[broker].target)

    def worst(self, noise: float = 0) -> int | None:
        """Return the broker that is furthest outside the tolerance, if by more than `noise`."""
        broker = max(self.load, key=self.distance)
        return broker if self.distance(broker) > noise else None

    def gain_over(self, earlier: Standing) -> float:
        """Return the most by which the worst distance has shrunk, or the second worst, and so on. A gain counts
        less the more distance remains, so that an unreachable goal does not cause plan after plan."""
        before, now = (sorted(map(standing.distance, standing.load)) for standing in (earlier, self))
        return max((old - new) / (1 + _REMAINDER_WEIGHT * new) for old, new in zip(before, now, strict=True))

    def allows(self, index: int, giver: int, taker: int) -> bool:
        """Whether shifting the partition's load leaves the giver with enough, and the taker without too much."""
        spare, free = self.load[giver] - self.shares[giver].lower, self.shares[taker].upper - self.load[taker]
        return self.weights[index] <= max(0, min(spare, free))

    def shift(self, index: int, giver: int, taker: int) -> None:
        self.load[giver] -= self.weights[index]
        self.load[taker] += self.weights[index]


def noise_of(goal: BalanceGoal) -> float:
    """Return the part of a share that is no reason for a plan, because sizes and rates vary between measurements."""
    return min(_NOISE_PERCENT, _NOISE_OF_TOLERANCE * goal.tolerance_percent) / 100


def leader_standing(layout: ReplicaLayout, weights: list[int] | None = None) -> Standing:
    """Weigh the preferred leaders, by default by their number. Leading needs no disk, so shares are equal, except that
    a lower number is expected of a broker whose disk is too small for that many partitions."""
    has_equal_shares = weights is not None or not layout.has_unequal_disks
    weights, tolerance = weights or [1] * len(layout.replicas), layout.goal.tolerance_percent
    load = dict.fromkeys(layout.brokers, 0)
    for weight, replicas in zip(weights, layout.replicas, strict=True):
        if replicas[0] in load:
            load[replicas[0]] += weight
    equal = share_of(sum(load.values()), len(load), tolerance)
    if has_equal_shares:
        return Standing(weights, load, dict.fromkeys(load, equal))
    by_factor, parts = Counter[int](), dict.fromkeys(load, 0.0)
    for weight, replicas in zip(weights, layout.replicas, strict=True):
        if replicas[0] in load:
            by_factor[len(load.keys() & replicas)] += weight
    for factor, weight in sorted(by_factor.items()):
        most = weight * (LED_MOST if factor > 1 else 1)
        claims = {broker: Claim(1, 0, quota * most) for broker, quota in quotas_of(layout.disks, 1, factor).items()}
        for broker, part in apportion(weight, claims).items():
            parts[broker] += part
    shares = {}
    for broker, part in parts.items():
        share = _share_near(part, tolerance)
        shares[broker] = Share(min(share.lower, equal.lower), share.target, max(share.upper, equal.upper))
    return Standing(weights, load, shares)


def busy_traffic(layout: ReplicaLayout) -> Standing:
    """Weigh the led traffic so that quiet partitions may always change their leader."""
    quiet = sum(layout.traffic) // max(1, len(layout.traffic)) // _QUIET_SHARE
    weights = [weight if weight >= quiet else 0 for weight in layout.traffic]
    return leader_standing(layout, layout.traffic)._replace(weights=weights)


def _share_near(part: float, tolerance_percent: int) -> Share:
    return share_of(round(part * 1000), 1000, tolerance_percent)


def share_of(total: int, brokers: int, tolerance_percent: int) -> Share:
    """Whole replicas cannot be shared more evenly than by one."""
    tolerated = total * tolerance_percent // (100 * brokers)
    return Share(total // brokers - tolerated, total // brokers, -(-total // brokers) + tolerated)


def are_reached(layout: ReplicaLayout, shares: Shares) -> bool:
    return not any(shares[broker].missed_by(load) for broker, load in layout.load.items())


def shares_of(layout: ReplicaLayout) -> Shares:
    if layout.has_unequal_disks:
        return _shares_by_capacity(layout)
    racks = {broker: layout.goal.racks[broker] for broker in layout.brokers}
    total, tolerance, members = sum(layout.load.values()), layout.goal.tolerance_percent, Counter(racks.values())
    if None in members:
        return dict.fromkeys(racks, share_of(total, len(racks), tolerance))
    least, most = _rack_limits(layout, members)

    def loads(level: int) -> dict[str | None, int]:
        """Return the load of each rack, times the number of all brokers: so the plain average is a whole level."""
        scale = len(racks)
        return {
            rack: min(max(level * count, least[rack] * scale), most[rack] * scale) for rack, count in members.items()
        }

    scaled_total = total * len(racks)
    of_racks = loads(bisect_left(range(scaled_total), scaled_total, key=lambda level: sum(loads(level).values())))
    return {
        broker: share_of(of_racks[rack], members[rack] * len(racks), tolerance)._replace(
            within_rack=least[rack] == most[rack]
        )
        for broker, rack in racks.items()
    }


def _shares_by_capacity(layout: ReplicaLayout) -> Shares:
    """However large or small its disk, a broker holds a partition at most once, and those that all brokers hold."""
    held = [
        (weight, len(layout.load.keys() & ids)) for weight, ids in zip(layout.weights, layout.replicas, strict=True)
    ]
    everywhere = sum(weight for weight, holders in held if holders == len(layout.brokers))
    anywhere = sum(weight for weight, holders in held if holders)
    total, racks = sum(layout.load.values()), layout.rack_members
    if None in racks:
        racks = {None: layout.brokers}
        least, most = Counter[str | None](), Counter(dict.fromkeys(racks, total))
    else:
        least, most = _rack_limits(layout, {rack: len(members) for rack, members in racks.items()})
    capacity, shares = layout.capacity, {}
    of_racks = {rack: Claim(sum(map(capacity.__getitem__, racks[rack])), least[rack], most[rack]) for rack in racks}
    for rack, load in apportion(total, of_racks).items():
        claims = {broker: Claim(capacity[broker], everywhere, anywhere) for broker in racks[rack]}
        for broker, part in apportion(load, claims).items():
            share = _share_near(part, layout.goal.tolerance_percent)
            shares[broker] = share._replace(within_rack=least[rack] == most[rack])
    return shares


def _rack_limits(
    layout: ReplicaLayout, members: Mapping[str | None, int]
) -> tuple[Counter[str | None], Counter[str | None]]:
    """Return the least and the most load of each rack: no move spreads a partition less evenly over racks. Replicas on
    stopped and excluded brokers take up their rack, but are no load."""
    placement_of = {broker: (rack, broker in layout.load) for broker, rack in layout.racks.items()}
    by_pattern: Counter[tuple[tuple[str | None, bool] | None, ...]] = Counter()
    for weight, replicas in zip(layout.weights, layout.replicas, strict=True):
        by_pattern[tuple(map(placement_of.get, replicas))] += weight
    least, most = Counter[str | None](), Counter[str | None]()
    for pattern, weight in by_pattern.items():
        fixed = {rack: pattern.count((rack, False)) for rack in members}
        counts = {rack: pattern.count((rack, True)) + fixed[rack] for rack in members}
        emptiest, fullest = min(counts.values()), max(counts.values())
        can_change_racks = fullest - emptiest > pattern.count(None)
        for rack, brokers in members.items():
            lowest, highest = (emptiest, fullest) if can_change_racks else (counts[rack], counts[rack])
            least[rack] += weight * max(0, lowest - fixed[rack])
            most[rack] += weight * min(highest - fixed[rack], brokers)
    return least, most
