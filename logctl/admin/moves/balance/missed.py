"""The goals that a plan does not reach, and what prevents each of them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from typing import Final, Literal, NamedTuple

from logctl.admin.moves.balance.layout import Measure, ReplicaLayout
from logctl.admin.moves.balance.shares import LED_MOST, Standing, leader_standing, noise_of, shares_of


class MissedGoal(NamedTuple):
    """`broker` is the furthest from its `share`. `load` and `share` are bytes, bytes per second or a count, as the
    measure says. `obstacle` says what prevents the goal, in lower case and without a full stop."""

    measure: Measure | Literal["leaders", "led traffic"]
    broker: int
    load: int
    share: int
    obstacle: str


_Rule = tuple[Callable[[int, int, int], bool], str]
"""Whether a partition may go from one broker to another, and the obstacle if too few may."""
_PINNED: Final = "the partitions that would have to change are pinned by --pin, or have no leader"
_SMALL_GAIN: Final = "the changes that remain would gain too little; a lower --tolerance accepts smaller gains"


def missed_goals(layout: ReplicaLayout, standings: Mapping[Measure, Standing]) -> Iterator[MissedGoal]:
    """Yield the goals that the layout misses. `standings`: of the goal's measures, the first measure first."""
    # Loads that an earlier plan left at the edge of the tolerance cross it by noise alone.
    noise = 0 if layout.changed_topics() else noise_of(layout.goal) / 2
    for measure, standing in standings.items():
        if (broker := standing.worst(0 if measure == "replicas" else noise)) is not None:
            rules = _replica_rules(layout, standing)
            if measure == layout.goal.then_by and (first := layout.goal.by):
                rules.append((standings[first].allows, f"further moves would unbalance the {first}, which come first"))
            obstacle = _oversized(layout, standing, broker) or _obstacle(
                standing, broker, _moves(layout, standing, broker), rules
            )
            yield MissedGoal(measure, broker, standing.load[broker], standing.shares[broker].target, obstacle)
    if layout.goal.leaders:
        yield from _missed_by_leaders(layout, noise)


def missed_fill(layout: ReplicaLayout, broker: int) -> Iterator[MissedGoal]:
    """Yield the goal of filling the broker, if the broker has less than its share of replicas."""
    shares = {other: share._replace(lower=share.target) for other, share in shares_of(layout).items()}
    if layout.count[broker] < shares[broker].target:
        standing = Standing(layout.weights, layout.count, shares)
        rules: list[_Rule] = [
            (lambda index, *_: layout.sizes[index] <= layout.intake[broker], "its disk already has its share of bytes"),
            *_replica_rules(layout, standing),
        ]
        obstacle = _obstacle(standing, broker, _moves(layout, standing, broker), rules)
        yield MissedGoal("replicas", broker, layout.count[broker], shares[broker].target, obstacle)


def _missed_by_leaders(layout: ReplicaLayout, noise: float) -> Iterator[MissedGoal]:
    """Yield the missed balance of led traffic or, only where no traffic counts, of the number of leaders."""
    if any(layout.traffic):
        yield from _missed_traffic(layout, noise)
        return
    leaders = leader_standing(layout)
    if (broker := leaders.worst()) is not None:
        obstacle = _leader_obstacle(layout, leaders, broker)
        yield MissedGoal("leaders", broker, leaders.load[broker], leaders.shares[broker].target, obstacle)


def _missed_traffic(layout: ReplicaLayout, noise: float) -> Iterator[MissedGoal]:
    """Yield the busiest leader outside the tolerance, or else the idlest. A small disk excuses an idle broker."""
    traffic = leader_standing(layout, layout.traffic)
    held, largest = layout.load_of(layout.replicas, layout.traffic), max(layout.capacity.values())
    small = [
        broker
        for broker, load in traffic.load.items()
        if layout.capacity[broker] < largest and held[broker] * LED_MOST <= load < traffic.shares[broker].lower
    ]
    outside = [broker for broker in layout.brokers if traffic.distance(broker) > noise and broker not in small]
    if not outside:
        return
    broker = max(outside, key=lambda broker: (traffic.surplus(broker) > 0, traffic.distance(broker)))
    obstacle = _oversized(layout, traffic, broker, 1)
    if not obstacle and small and traffic.surplus(broker) > 0:
        obstacle = f"the disk of broker {min(small, key=traffic.surplus)} holds too few replicas to lead an equal share"
    obstacle = obstacle or _leader_obstacle(layout, traffic, broker)
    yield MissedGoal("led traffic", broker, traffic.load[broker], traffic.shares[broker].target, obstacle)


def _oversized(layout: ReplicaLayout, standing: Standing, broker: int, holders: int | None = None) -> str | None:
    """Name a partition that exceeds a share, if its excess explains most of the broker's distance from the tolerance.
    `holders`: how many of a partition's replicas carry its load."""
    least = min(share.upper for share in standing.shares.values())
    excesses = [
        (weight - standing.shares[holder].upper, index)
        for index, weight in enumerate(standing.weights)
        if weight > least
        for holder in layout.replicas[index][:holders]
        if holder in standing.load and weight > standing.shares[holder].upper
        if holder == broker or standing.surplus(broker) < 0
    ]
    if 2 * sum(excess for excess, _ in excesses) < standing.shares[broker].missed_by(standing.load[broker]):
        return None
    topic, number = layout.partitions[max(excesses)[1]].place
    return f"partition {topic}:{number} alone exceeds a broker's share; spread its records over more partitions"


def _moves(layout: ReplicaLayout, standing: Standing, broker: int) -> list[tuple[int, int, int]]:
    """Return the moves of a replica between the broker and the brokers on the other side of their shares."""
    others = {other for other in layout.brokers if standing.surplus(other) * standing.surplus(broker) <= 0}
    placed = enumerate(layout.replicas)
    if standing.surplus(broker) > 0:
        return [(index, broker, other) for index, ids in placed if broker in ids for other in others.difference(ids)]
    return [(index, other, broker) for index, ids in placed if broker not in ids for other in others.intersection(ids)]


def _replica_rules(layout: ReplicaLayout, standing: Standing) -> list[_Rule]:
    return [
        (lambda *_: True, "the brokers with too little already hold the partitions of the brokers with too much"),
        (layout.may_move, "further moves would spread partitions over fewer racks"),
        (lambda index, *_: not layout.partitions[index].pinned, _PINNED),
        (lambda index, _, taker: layout.has_room(index, taker), "the brokers with too little lack free disk space"),
        (standing.allows, "each partition that could move has too much load for the tolerance; raise --tolerance"),
        (layout.fits, "further moves would spread a topic unevenly over the brokers"),
    ]


def _leader_obstacle(layout: ReplicaLayout, standing: Standing, broker: int) -> str:
    gives = standing.surplus(broker) > 0
    handovers = [
        (index, replicas[0], follower)
        for index, replicas in enumerate(layout.replicas)
        if broker in replicas and replicas[0] in standing.load
        for follower in replicas[1:]
        if follower in standing.load and broker == (replicas[0] if gives else follower)
    ]
    led = Counter((topic, replicas[0]) for topic, replicas in zip(layout.topic_of, layout.replicas, strict=True))
    too_few = (
        "too few of its partitions have a replica on a broker that leads less"
        if gives
        else "it holds too few replicas of the partitions that busier brokers lead"
    )
    if layout.goal.by is None:
        too_few += "; add the option `--balance replicas`"
    rules: list[_Rule] = [
        (lambda _, giver, taker: standing.surplus(giver) > standing.surplus(taker) + 1, too_few),
        (lambda index, *_: not layout.partitions[index].pinned, _PINNED),
        (
            lambda index, _, taker: taker not in layout.partitions[index].lagging,
            "replicas that are out of sync cannot become leaders",
        ),
        (
            standing.allows,
            "each remaining change of a leader would take a broker out of the tolerance; raise --tolerance",
        ),
        (
            lambda index, giver, taker: led[layout.topic_of[index], giver] > led[layout.topic_of[index], taker],
            "further changes would spread the leaders of a topic unevenly over the brokers",
        ),
    ]
    return _obstacle(standing, broker, handovers, rules)


def _obstacle(standing: Standing, broker: int, changes: list[tuple[int, int, int]], rules: list[_Rule]) -> str:
    """Return the obstacle of the first rule that leaves too few changes to bring the broker within the tolerance."""
    missing = standing.shares[broker].missed_by(standing.load[broker])
    for allows, obstacle in rules:
        changes = [change for change in changes if allows(*change)]
        if sum(standing.weights[index] for index in {change[0] for change in changes}) < missing:
            return obstacle
    return _SMALL_GAIN
