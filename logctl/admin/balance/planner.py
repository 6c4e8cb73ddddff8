"""Chooses the replicas that move so that a goal is reached with as few bytes copied as possible. Pure.

Theory of operation
-------------------
    placement    what must move in any case: drain, replace, replication factor, racks
    shares       the load that each broker should have
    transfers    replicas from brokers with too much to those with too little
    search       on small clusters, the best of all plans
    leaders      the order of replicas

The middle three are repeated until nothing changes, so planning again after the move gives nothing to do. Finding the
optimum contains bin packing; a lower bound beside the plan shows how far from it the plan can be at most.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final, NamedTuple

from logctl.admin.balance.layout import BalanceGoal, PlacedPartition, ReplicaLayout, Replicas, added
from logctl.admin.balance.leaders import balance_leaders
from logctl.admin.balance.placement import place_demanded
from logctl.admin.balance.search import improve
from logctl.admin.balance.shares import Shares, are_reached, shares_of
from logctl.admin.balance.transfers import cheapest_first, even_out, fill_broker
from logctl.client.positions import TopicPartition

_ROUNDS_MAX: Final = 20
"""Shares change only when partitions get into more racks; a third round is rare."""


class BalancedReplicas(NamedTuple):
    """`moved`: the replicas of each partition that changes. `least_bytes`: what any plan has to copy that comes as near
    to the goal. `reached`: every broker is within the tolerance."""

    moved: dict[TopicPartition, Replicas]
    copied_bytes: int
    least_bytes: int
    reached: bool


def balance(partitions: Iterable[PlacedPartition], goal: BalanceGoal) -> BalancedReplicas:
    """The moves that reach the goal, or come as near to it as sizes, racks and disks allow. Raises Declined."""
    layout = ReplicaLayout(partitions, goal)
    before = dict(layout.load)
    least_bytes, reached = place_demanded(layout), True
    if goal.fill is not None:
        reached = fill_broker(layout, goal.fill, shares_of(layout)[goal.fill].target)
    elif goal.by is not None and layout.brokers:
        order = cheapest_first(layout)
        shares = _share_out(layout, order)
        least_bytes = max(least_bytes, _least_bytes(layout, shares, before, order))
        reached = are_reached(layout, shares)
    for index, one in enumerate(layout.partitions):
        if layout.replicas[index] != one.replicas:
            layout.replicas[index] = _in_order(one.replicas, layout.replicas[index])
    if goal.leaders and layout.brokers:
        balance_leaders(layout)
    changed = [(one, now) for one, now in zip(layout.partitions, layout.replicas, strict=True) if one.replicas != now]
    copied_bytes = sum(one.size_bytes * len(added(one.replicas, now)) for one, now in changed)
    return BalancedReplicas({one.place: now for one, now in changed}, copied_bytes, least_bytes, reached)


def _share_out(layout: ReplicaLayout, order: list[int]) -> Shares:
    for _ in range(_ROUNDS_MAX):
        shares = shares_of(layout)
        if not even_out(layout, shares, order) | improve(layout, shares, order):
            break
    return shares


def _in_order(before: Replicas, after: Replicas) -> Replicas:
    """Replicas that stay keep their positions, and new ones take those that become free."""
    new = iter(added(before, after))
    placed = [broker if broker in after else next(new, None) for broker in before]
    return (*(broker for broker in placed if broker is not None), *new)


def _least_bytes(layout: ReplicaLayout, shares: Shares, before: Mapping[int, int], order: list[int]) -> int:
    """What must reach the brokers with too little, or leave those with too much, whichever is more: each by itself,
    with its cheapest partitions, and as if these could be divided."""

    def cheapest(broker: int, load: int, *, held: bool) -> int:
        if layout.weights is layout.sizes or load <= 0:
            return max(load, 0)
        total = 0
        for index in order:
            if (broker in layout.partitions[index].replicas) is held:
                total += layout.sizes[index] * min(load, layout.weights[index]) // layout.weights[index]
                load -= layout.weights[index]
                if load <= 0:
                    break
        return total

    loads = layout.load.items()
    arriving = sum(cheapest(one, min(shares[one].lower, load) - before[one], held=False) for one, load in loads)
    if any(one.factor for one in layout.partitions):
        return arriving  # a replica can leave without a copy
    leaving = sum(cheapest(one, before[one] - max(shares[one].upper, load), held=True) for one, load in loads)
    if drained := layout.goal.leaving:
        leaving += sum(one.size_bytes * len(drained.intersection(one.replicas)) for one in layout.partitions)
    return max(arriving, leaving)
