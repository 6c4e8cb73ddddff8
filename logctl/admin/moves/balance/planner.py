"""Chooses the replicas that move so that a goal is reached with as few bytes copied as possible. Pure.

Theory of operation
-------------------
    placement    what must move in any case: drain, replace, replication factor, racks
    topics       the replicas of each topic, evenly over the brokers
    shares       the load that each broker should have
    transfers    replicas from brokers with too much to those with too little
    search       on small clusters, the best of all plans
    leaders      the order of replicas: even topics, then led traffic, then the number of leaders

No step undoes what an earlier step has achieved. The middle four are repeated until nothing changes, so planning again
after the move gives nothing to do. Finding the optimum contains bin packing; a lower bound beside the plan shows how
far from it the plan can be at most.

With a second measure, transfers and search run again for it, within the tolerance of the first measure.

On unequal disks, shares and even topics are in proportion to capacity; see `quotas` and `small_disks`. A plan whose
only gain is within the noise of sizes and rates is dropped.

A goal without a measure to balance, such as a drain, moves further replicas only to keep an even topic even. Without
the goal `leaders`, leaders change only so that no topic is led less evenly than before.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from types import MappingProxyType
from typing import Final, NamedTuple

from logctl.admin.moves.balance.evenness import TopicGaps, gaps_of
from logctl.admin.moves.balance.fill import fill_broker
from logctl.admin.moves.balance.layout import (
    BalanceGoal,
    KeptBalance,
    Measure,
    PlacedPartition,
    ReplicaLayout,
    Replicas,
    added,
)
from logctl.admin.moves.balance.leader_copies import copy_for_leaders
from logctl.admin.moves.balance.leaders import balance_leaders, even_all_leaders, even_topic_leaders
from logctl.admin.moves.balance.missed import MissedGoal, missed_fill, missed_goals
from logctl.admin.moves.balance.placement import place_demanded
from logctl.admin.moves.balance.quotas import unequal_capacities
from logctl.admin.moves.balance.search import improve
from logctl.admin.moves.balance.shares import Shares, Standing, are_reached, leader_standing, noise_of, shares_of
from logctl.admin.moves.balance.small_disks import limit_intake, relieve_small_disks
from logctl.admin.moves.balance.topics import even_topics, least_topic_bytes
from logctl.admin.moves.balance.transfers import cheapest_first, even_out
from logctl.client.positions import TopicPartition
from logctl.common.advice import Command

_ROUNDS_MAX: Final = 20
"""Shares change only when partitions get into more racks; a third round is rare."""
_LEADER_ROUNDS_MAX: Final = 4
_COUNT_NOISE: Final = 5
"""A slight change of sizes or rates frees many small partitions, so leader counts have this many times the noise."""


class BalancedReplicas(NamedTuple):
    """`moved`: the replicas of each partition that changes. `least_bytes`: what any plan has to copy that comes as near
    to the goal. `reached`: every broker is within the tolerance. `brokers`: those that take part. `made_uneven`: the
    reason for each topic that was even and no longer is. `missed`: the goals that the plan does not reach.
    `capacities`: those of the goal, by which topics count as even."""

    moved: dict[TopicPartition, Replicas]
    copied_bytes: int
    least_bytes: int
    reached: bool
    brokers: tuple[int, ...]
    made_uneven: dict[str, str]
    missed: tuple[MissedGoal, ...] = ()
    capacities: Mapping[int, int] = MappingProxyType({})


def balance(partitions: Iterable[PlacedPartition], goal: BalanceGoal) -> BalancedReplicas:
    """Return the moves that reach the goal, or come as near to it as sizes, racks and disks allow. Raises Declined."""
    layout = ReplicaLayout(partitions, goal)
    if layout.has_unequal_disks and not goal.measures:
        limit_intake(layout)
    least_bytes = place_demanded(layout)
    if goal.fill is not None:
        fill_broker(layout, goal.fill, shares_of(layout)[goal.fill].target)
    elif goal.by is not None and layout.brokers:
        if not goal.replace:
            even_topics(layout, layout.changed_topics(), copies_more=False)
        least_bytes = max(least_bytes, _balance_replicas(layout))
    origin = [partition.replicas for partition in layout.partitions]
    gaps_before = _gaps(layout, origin, layout.changed_topics(), goal.leaving)
    if goal.by is None and layout.brokers and not goal.replace:
        even_topics(layout, gaps_before, copies_more=False)
        even_topics(layout, [topic for topic, gaps in gaps_before.items() if _must_stay_even(layout, topic, gaps)])
    _keep_positions(layout, origin)
    missed: tuple[MissedGoal, ...] = ()
    if layout.brokers:
        _choose_leaders(layout, gaps_before)
        missed = tuple(
            missed_goals(layout, _standings(layout)) if goal.fill is None else missed_fill(layout, goal.fill)
        )
    changed = [(one, now) for one, now in zip(layout.partitions, layout.replicas, strict=True) if one.replicas != now]
    copied_bytes = sum(one.size_bytes * len(added(one.replicas, now)) for one, now in changed)
    moved, uneven = {one.place: now for one, now in changed}, dict(_made_uneven(layout, gaps_before))
    return BalancedReplicas(
        moved, copied_bytes, least_bytes, not missed, tuple(layout.brokers), uneven, missed, goal.capacities
    )


def _gaps(
    layout: ReplicaLayout, assignment: list[Replicas], topics: Iterable[int], leaving: Iterable[int] = ()
) -> dict[int, TopicGaps]:
    """Return the gaps of the topics, over the brokers that take part and those in `leaving`."""
    racks, capacities = (
        {broker: layout.racks.get(broker) for broker in (*layout.brokers, *leaving)},
        layout.goal.capacities,
    )
    if not unequal_capacities(capacities, racks):
        capacities = {}
    return {
        topic: gaps_of([assignment[index] for index in layout.topics[topic]], racks, layout.racks, capacities)
        for topic in topics
    }


def _standings(layout: ReplicaLayout) -> dict[Measure, Standing]:
    standings = {}
    for measure in layout.goal.measures:
        if measure != layout.measure:
            layout.measure_by(measure)
        standings[measure] = Standing(layout.weights, dict(layout.load), shares_of(layout))
    if layout.measure != layout.goal.by:
        layout.measure_by(layout.goal.by)
    return standings


def _balance_replicas(layout: ReplicaLayout) -> int:
    """Balance the brokers, and return the lower bound of the copied bytes."""
    least_bytes = _balance_if_worthwhile(layout, [partition.replicas for partition in layout.partitions])
    # A second plan would try to even the outranked topics again. What that gains belongs to this plan.
    for _ in range(_ROUNDS_MAX if layout.outranked else 0):
        origin, outranked, layout.outranked = list(layout.replicas), layout.outranked, set()
        next_bytes = _balance_if_worthwhile(layout, origin)
        layout.outranked |= outranked
        if layout.replicas == origin:
            break
        least_bytes = next_bytes
    return least_bytes


def _balance_if_worthwhile(layout: ReplicaLayout, origin: list[Replicas]) -> int:
    """Balance the brokers, unless the gain over `origin` is within the noise. Returns the lower bound of the bytes."""
    is_needed = layout.replicas != origin or layout.goal.by == "replicas"
    evens_topics = even_topics(layout, range(len(layout.topics)))
    for_brokers, changed = _balance_brokers(layout, origin), layout.changed_topics()
    if layout.outranked:
        differing = {layout.topic_of[index] for index, ids in enumerate(origin) if ids != layout.replicas[index]}
        before, after = (
            sum(gaps.replicas > 1 for gaps in _gaps(layout, assignment, differing).values())
            for assignment in (origin, layout.replicas)
        )
        evens_topics = 2 * after < before
    if not is_needed and (layout.outranked or not evens_topics):
        pairs = [(now._replace(load=layout.load_of(origin, now.weights)), now) for now in _standings(layout).values()]
        has_gain = evens_topics or max(now.gain_over(earlier) for earlier, now in pairs) > noise_of(layout.goal)
        # Evening an outranked topic and relieving the disk again can end worse than the start.
        distance_before, distance = (sum(map(standing.distance, layout.brokers)) for standing in pairs[0])
        if not has_gain or (layout.outranked and distance > distance_before):
            layout.restore(origin)
            return 0
    return max(for_brokers, sum(least_topic_bytes(layout, topic) for topic in changed))


def _must_stay_even(layout: ReplicaLayout, topic: int, before: TopicGaps) -> bool:
    """Return whether the topic was even before the moves. A partition that keeps one replica keeps its preferred
    leader, so there the leaders must have been even too."""
    return before.is_even if layout.partitions[layout.topics[topic][0]].factor == 1 else before.replicas <= 1


def _balance_brokers(layout: ReplicaLayout, origin: list[Replicas]) -> int:
    """Balance each measure of the goal, and return the lower bound of the copied bytes. Topics are even already."""
    order = cheapest_first(layout)
    shares = _share_out(layout, order, origin)
    if layout.measure == "bytes":
        relieve_small_disks(layout, shares, order)
    if layout.goal.then_by is None:
        return _least_bytes(layout, shares, order)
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
    return max(least_bytes, _least_bytes(layout, shares, order))


def _share_out_second(layout: ReplicaLayout, first: Shares, origin: list[Replicas]) -> tuple[int, bool]:
    """Balance the second measure. A broker that misses the tolerance of the first measure gets no further from it."""
    lower = {broker: min(first[broker].lower, load) for broker, load in layout.load.items()}
    upper = {broker: max(first[broker].upper, load) for broker, load in layout.load.items()}
    layout.measure_by(layout.goal.then_by, KeptBalance(layout.weights, layout.load, lower, upper))
    order = cheapest_first(layout)
    shares = _share_out(layout, order, origin)
    outcome = _least_bytes(layout, shares, order), are_reached(layout, shares)
    layout.measure_by(layout.goal.by)
    return outcome


def _share_out(layout: ReplicaLayout, order: list[int], origin: list[Replicas]) -> Shares:
    for _ in range(_ROUNDS_MAX):
        shares = shares_of(layout)
        has_moved, has_improved = even_out(layout, shares, order), improve(layout, shares, order, origin)
        if not (has_moved or has_improved):
            break
        if not (even_topics(layout, range(len(layout.topics))) or has_improved) and shares_of(layout) == shares:
            break
    return shares


def _keep_positions(layout: ReplicaLayout, origin: list[Replicas]) -> None:
    for index, before in enumerate(origin):
        if layout.replicas[index] != before:
            layout.replicas[index] = _in_order(before, layout.replicas[index])


def _share_leaders(layout: ReplicaLayout) -> None:
    """Balance the leaders. Steps that depend on sizes or rates are repeated while they gain more than the noise."""
    even_all_leaders(layout)
    if not any(layout.traffic):
        balance_leaders(layout)
    is_needed, noise = bool(layout.changed_topics()), noise_of(layout.goal)
    for _ in range(_LEADER_ROUNDS_MAX if layout.goal.measures else 0):
        origin, traffic, counts = (
            list(layout.replicas),
            leader_standing(layout, layout.traffic),
            leader_standing(layout),
        )
        if traffic.is_reached and counts.is_reached:
            return
        _hand_over_and_copy(layout)
        gain = leader_standing(layout, layout.traffic).gain_over(traffic)
        if traffic.worst(noise) is None:  # otherwise the number of leaders must yield to the traffic
            gain = max(gain, leader_standing(layout).gain_over(counts) / _COUNT_NOISE)
        if not is_needed and gain <= noise:
            layout.restore(origin)
        if layout.replicas == origin:
            return
        is_needed = False


def _hand_over_and_copy(layout: ReplicaLayout) -> None:
    """Change leaders, and copy small partitions only where that falls short."""
    balance_leaders(layout)
    if not leader_standing(layout).is_reached and copy_for_leaders(layout, _standings(layout).values()):
        origin = list(layout.replicas)
        even_topics(layout, layout.changed_topics())
        _balance_brokers(layout, origin)
        _keep_positions(layout, origin)
        even_all_leaders(layout)
        balance_leaders(layout)


def _choose_leaders(layout: ReplicaLayout, gaps_before: Mapping[int, TopicGaps]) -> None:
    if layout.goal.leaders:
        _share_leaders(layout)
    elif layout.goal.fill is not None:
        even_topic_leaders(layout, dict.fromkeys(gaps_before, 1))
    else:
        even_topic_leaders(layout, {topic: max(1, gaps.leaders) for topic, gaps in gaps_before.items()})


def _made_uneven(layout: ReplicaLayout, gaps_before: Mapping[int, TopicGaps]) -> Iterator[tuple[str, str]]:
    were_even = [topic for topic, before in gaps_before.items() if before.replicas <= 1]
    for topic, after in _gaps(layout, layout.replicas, were_even).items():
        if after.replicas > 1 or (gaps_before[topic].is_even and not after.is_even):
            indexes = layout.topics[topic]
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
            "this command moves replicas only to the broker that you named; to balance all brokers, afterwards run "
            f"{Command('reassign execute --balance replicas --leaders')}"
        )
    if gaps.replicas > 1 and min(layout.room.values()) < max(one.size_bytes for one in partitions):
        return "the brokers with fewer replicas have too little free disk space"
    lacks_intake = min(layout.intake.values()) < max(one.size_bytes for one in partitions)
    if gaps.replicas > 1 and (lacks_intake or layout.topic_of[indexes[0]] in layout.outranked):
        return "the disks differ in size, and an even spread would fill a disk beyond its share"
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
    """Return the bytes that must reach the brokers with too little, or leave those with too much, whichever is more:
    each by itself, with its cheapest partitions, and as if these could be divided."""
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
