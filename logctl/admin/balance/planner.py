"""Chooses the replicas that move so that a goal is reached with as few bytes copied as possible. Pure.

Theory of operation
-------------------
    placement    what must move in any case: drain, replace, replication factor, racks
    topics       the replicas of each topic, evenly over the brokers
    shares       the load that each broker should have
    transfers    replicas from brokers with too much to those with too little
    search       on small clusters, the best of all plans
    leaders      the order of replicas

No step undoes what an earlier step has achieved. The middle four are repeated until nothing changes, so planning again
after the move gives nothing to do. Finding the optimum contains bin packing; a lower bound beside the plan shows how
far from it the plan can be at most.

With a second measure, transfers and search run again for it, within the tolerance of the first measure.

A goal without a measure to balance, such as a drain, moves further replicas only to keep an even topic even. Without
the goal `leaders`, leaders change only so that no topic is led less evenly than before.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Final, NamedTuple

from logctl.admin.balance.evenness import TopicGaps, gaps_of
from logctl.admin.balance.fill import fill_broker
from logctl.admin.balance.layout import BalanceGoal, KeptBalance, PlacedPartition, ReplicaLayout, Replicas, added
from logctl.admin.balance.leaders import balance_leaders, even_topic_leaders
from logctl.admin.balance.missed import MissedGoal
from logctl.admin.balance.placement import place_demanded
from logctl.admin.balance.search import improve
from logctl.admin.balance.shares import Shares, are_reached, shares_of
from logctl.admin.balance.topics import even_topics, least_topic_bytes
from logctl.admin.balance.transfers import cheapest_first, even_out
from logctl.client.positions import TopicPartition

_ROUNDS_MAX: Final = 20
"""Shares change only when partitions get into more racks; a third round is rare."""


class BalancedReplicas(NamedTuple):
    """`moved`: the replicas of each partition that changes. `least_bytes`: what any plan has to copy that comes as near
    to the goal. `reached`: every broker is within the tolerance. `brokers`: those that take part. `made_uneven`: the
    reason for each topic that was even and no longer is. `missed`: the goals that the plan does not reach."""

    moved: dict[TopicPartition, Replicas]
    copied_bytes: int
    least_bytes: int
    reached: bool
    brokers: tuple[int, ...]
    made_uneven: dict[str, str]
    missed: tuple[MissedGoal, ...] = ()


def balance(partitions: Iterable[PlacedPartition], goal: BalanceGoal) -> BalancedReplicas:
    """The moves that reach the goal, or come as near to it as sizes, racks and disks allow. Raises Declined."""
    layout = ReplicaLayout(partitions, goal)
    least_bytes, reached = place_demanded(layout), True
    if goal.fill is not None:
        reached = fill_broker(layout, goal.fill, shares_of(layout)[goal.fill].target)
    elif goal.by is not None and layout.brokers:
        if not goal.replace:
            even_topics(layout, layout.changed_topics(), copies_more=False)
        for_brokers, reached = _balance_brokers(layout)
        for_topics = sum(least_topic_bytes(layout, topic) for topic in layout.changed_topics())
        least_bytes = max(least_bytes, for_topics, for_brokers)
    racks = {broker: layout.racks.get(broker) for broker in (*layout.brokers, *goal.leaving)}
    gaps_before = {
        topic: gaps_of([layout.partitions[index].replicas for index in layout.topics[topic]], racks, layout.racks)
        for topic in layout.changed_topics()
    }
    if goal.by is None and layout.brokers and not goal.replace:
        even_topics(layout, gaps_before, copies_more=False)
        even_topics(layout, [topic for topic, gaps in gaps_before.items() if _must_stay_even(layout, topic, gaps)])
    _order_replicas(layout, gaps_before)
    changed = [(one, now) for one, now in zip(layout.partitions, layout.replicas, strict=True) if one.replicas != now]
    copied_bytes = sum(one.size_bytes * len(added(one.replicas, now)) for one, now in changed)
    moved, uneven = {one.place: now for one, now in changed}, dict(_made_uneven(layout, gaps_before))
    return BalancedReplicas(moved, copied_bytes, least_bytes, reached, tuple(layout.brokers), uneven)


def _must_stay_even(layout: ReplicaLayout, topic: int, before: TopicGaps) -> bool:
    """A partition that keeps one replica keeps its preferred leader, so there the leaders must have been even too."""
    return before.is_even if layout.partitions[layout.topics[topic][0]].factor == 1 else before.replicas <= 1


def _balance_brokers(layout: ReplicaLayout) -> tuple[int, bool]:
    """Returns the lower bound of the copied bytes, and whether every broker is within the tolerance of each measure."""
    origin, order = [partition.replicas for partition in layout.partitions], cheapest_first(layout)
    shares = _share_out(layout, order, origin)
    if layout.goal.then_by is None:
        return _least_bytes(layout, shares, order), are_reached(layout, shares)
    for _ in range(_ROUNDS_MAX):
        earlier = list(layout.replicas)
        least_bytes, reached = _share_out_second(layout, shares, origin)
        # The moves for the second measure can open a way to a better balance of the first.
        origin = list(layout.replicas)
        if origin == earlier:
            break
        shares = _share_out(layout, order, origin)
        if reached and layout.replicas == origin:
            break
    return max(least_bytes, _least_bytes(layout, shares, order)), reached and are_reached(layout, shares)


def _share_out_second(layout: ReplicaLayout, first: Shares, origin: list[Replicas]) -> tuple[int, bool]:
    """A broker that misses the tolerance of the first measure gets no further from it."""
    lower = {broker: min(first[broker].lower, load) for broker, load in layout.load.items()}
    upper = {broker: max(first[broker].upper, load) for broker, load in layout.load.items()}
    layout.measure_by(layout.goal.then_by, KeptBalance(layout.weights, layout.load, lower, upper))
    order = cheapest_first(layout)
    shares = _share_out(layout, order, origin)
    outcome = _least_bytes(layout, shares, order), are_reached(layout, shares)
    layout.measure_by(layout.goal.by)
    return outcome


def _share_out(layout: ReplicaLayout, order: list[int], origin: list[Replicas]) -> Shares:
    even_topics(layout, range(len(layout.topics)))
    for _ in range(_ROUNDS_MAX):
        shares = shares_of(layout)
        has_moved, has_improved = even_out(layout, shares, order), improve(layout, shares, order, origin)
        if not (has_moved or has_improved):
            break
        if not (even_topics(layout, range(len(layout.topics))) or has_improved) and shares_of(layout) == shares:
            break
    return shares


def _order_replicas(layout: ReplicaLayout, gaps_before: Mapping[int, TopicGaps]) -> None:
    for index, one in enumerate(layout.partitions):
        if layout.replicas[index] != one.replicas:
            layout.replicas[index] = _in_order(one.replicas, layout.replicas[index])
    if not layout.brokers:
        return
    if layout.goal.leaders:
        balance_leaders(layout)
    elif layout.goal.fill is not None:
        even_topic_leaders(layout, dict.fromkeys(gaps_before, 1))
    else:
        even_topic_leaders(layout, {topic: max(1, gaps.leaders) for topic, gaps in gaps_before.items()})


def _made_uneven(layout: ReplicaLayout, gaps_before: Mapping[int, TopicGaps]) -> Iterator[tuple[str, str]]:
    racks = {broker: layout.goal.racks[broker] for broker in layout.brokers}
    for topic, before in gaps_before.items():
        indexes = layout.topics[topic]
        if before.replicas <= 1:
            after = gaps_of([layout.replicas[index] for index in indexes], racks, layout.racks)
            if after.replicas > 1 or (before.is_even and not after.is_even):
                yield layout.partitions[indexes[0]].place[0], _obstacle(layout, indexes, after)


def _obstacle(layout: ReplicaLayout, indexes: list[int], gaps: TopicGaps) -> str:
    partitions = [layout.partitions[index] for index in indexes]
    if layout.goal.replace and layout.goal.by is None:
        return "--replace puts all replicas of a broker on one other broker; add the option `--balance replicas`"
    if partitions[0].factor == 1 and layout.goal.by is None:
        return (
            "lowering the replication factor to 1 keeps each partition only on its preferred leader; "
            "to spread the partitions evenly, add the option `--balance replicas`"
        )
    if layout.goal.fill is not None:
        return (
            "this command moves replicas only to the broker that you named; "
            "to balance all brokers, afterwards run `logctl reassign execute --balance replicas --leaders`"
        )
    if gaps.replicas > 1 and min(layout.room.values()) < max(one.size_bytes for one in partitions):
        return "the brokers with fewer replicas have too little free disk space"
    if any(one.pinned for one in partitions):
        return "partitions without a leader cannot move"
    if gaps.replicas <= 1 and any(set(one.lagging) - layout.goal.leaving for one in partitions):
        return "the leaders cannot be balanced, because replicas that are out of sync cannot become leaders"
    return "the rack layout, or replicas on excluded or stopped brokers, prevent an even spread"


def _in_order(before: Replicas, after: Replicas) -> Replicas:
    """Replicas that stay keep their positions, and new ones take those that become free."""
    new = iter(added(before, after))
    placed = [broker if broker in after else next(new, None) for broker in before]
    return (*(broker for broker in placed if broker is not None), *new)


def _least_bytes(layout: ReplicaLayout, shares: Shares, order: list[int]) -> int:
    """What must reach the brokers with too little, or leave those with too much, whichever is more: each by itself,
    with its cheapest partitions, and as if these could be divided."""
    before = layout.load_of(partition.replicas for partition in layout.partitions)

    def cheapest(broker: int, load: int, *, held: bool) -> int:
        if layout.weights is layout.sizes or load <= 0:
            return max(load, 0)
        total = 0
        for index in order:
            if layout.weights[index] and (broker in layout.partitions[index].replicas) is held:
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
