"""What a schedule of moves amounts to: bytes, leaders, waves, time, risks; brokers and topics before and after."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from itertools import groupby
from math import isfinite
from typing import NamedTuple

from logctl.admin.changes.operation import Plan
from logctl.admin.changes.snapshot import SnapshotRequest, observe
from logctl.admin.contexts.session import Session
from logctl.admin.listings.units import size_text
from logctl.admin.listings.wording import counted
from logctl.admin.moves.balance.evenness import Racks, TopicGaps, gaps_of
from logctl.admin.moves.balance.layout import Replicas
from logctl.admin.moves.balance.planner import BalancedReplicas
from logctl.admin.moves.balance.quotas import Disks, quotas_of
from logctl.admin.moves.balance.waves import duration_s
from logctl.admin.moves.broker_loads import brokers_before_after, hidden_notes
from logctl.admin.moves.facts import DISKS, facts_of, racks_of
from logctl.admin.moves.goals import MoveGoal, missed_warnings, unevenness_warnings
from logctl.admin.moves.held import every_partition, first_names, offline_sentence
from logctl.admin.moves.journalled import targets_of_plan
from logctl.admin.moves.outlook import disk_consequences, placement_consequences
from logctl.admin.moves.plan_listing import ListedReassignmentPlan, ListedTopicShare, ListedUnevenTopic
from logctl.admin.moves.reassignments import MOVES
from logctl.admin.moves.schedule import MoveSchedule
from logctl.admin.partitions.cordoned import cordon_sentence, cordoned_brokers
from logctl.admin.partitions.partitions import place_text
from logctl.client.positions import TopicPartition, by_topic


def report_of(
    title: str, schedule: MoveSchedule, planned: BalancedReplicas | None, goal: MoveGoal
) -> ListedReassignmentPlan:
    """Return the report, without gates. `planned`: where the planner has chosen the moves, for the `goal`."""
    moves, rate = schedule.moves, schedule.limits.bytes_per_s
    takes_s = sum(duration_s(wave, rate) for wave in schedule.waves) if rate else None
    before, after = _spreads(schedule, planned, goal)
    consequences = (
        *placement_consequences(moves, schedule.snapshot, goal.factors_of(schedule.snapshot)),
        *disk_consequences(moves, schedule.facts),
    )
    return {
        "name": title,
        "partitions": len(moves),
        "copied_bytes": sum(move.copied_bytes for move in moves),
        "least_bytes": None if planned is None else planned.least_bytes,
        "leader_changes": sum(move.before[0] != move.after[0] for move in moves),
        "waves": len(schedule.waves),
        "throttle_bytes_per_second": rate,
        "duration_ms": round(takes_s * 1000) if takes_s is not None and isfinite(takes_s) else None,
        "gates": [],
        "risks": [
            *assessed_risks(schedule),
            *hidden_notes(schedule.snapshot),
            *_risks(schedule, planned),
            *(_cordon_risks(schedule, goal) if planned else ()),
            *([offline_sentence(lost)] if (lost := goal.offline(schedule.snapshot)) else ()),
            *_uneven_topics(before.gaps, after.gaps, planned),
        ],
        "brokers": brokers_before_after(
            schedule.snapshot, schedule.partitions, {move.place: move.after for move in moves}
        ),
        "worst_topic_before": before.worst,
        "worst_topic_after": after.worst,
        "consequences": [consequence.document() for consequence in consequences],
        "moves": [
            {"topic": topic, "partition": number, "replicas_before": [*before], "replicas_after": [*after]}
            for (topic, number), before, after, *_ in sorted(moves)
        ],
        "notes": [
            *(goal.capacities(schedule.snapshot).sentences if planned else ()),
            *schedule.facts.rate_notes,
            *(_evened_topics(before.gaps, after.gaps) if goal.by in ("bytes", "rate") else ()),
        ],
    }


_GapsByTopic = Mapping[str, TopicGaps]


class _Spread(NamedTuple):
    gaps: _GapsByTopic
    worst: ListedUnevenTopic | None


def _spreads(schedule: MoveSchedule, planned: BalancedReplicas | None, goal: MoveGoal) -> tuple[_Spread, _Spread]:
    """Return the spread before and after the moves. Brokers that the moves empty count only before, and excluded
    brokers not at all."""
    targets, running = {move.place: move.after for move in schedule.moves}, schedule.snapshot.brokers
    emptied = {broker for move in schedule.moves for broker in move.removing}
    emptied -= {broker for held in schedule.partitions for broker in targets.get(held.place, held.target)}
    staying = planned.brokers if planned else running.keys() - emptied
    racks_after = {broker: running[broker].rack for broker in staying}
    racks_before = racks_after | {broker: running[broker].rack for broker in emptied & running.keys()}
    capacities = planned.capacities if planned else goal.capacities(schedule.snapshot).by_broker
    topics = goal.selected(schedule.snapshot)
    before, after, racks = {}, {}, racks_of(schedule.snapshot)
    for topic, group in groupby(
        (held for held in schedule.partitions if held.place[0] in topics), lambda held: held.place[0]
    ):
        partitions = list(group)
        before[topic] = [held.settled for held in partitions]
        after[topic] = [targets.get(held.place, held.target) for held in partitions]
    return _spread(before, racks_before, racks, capacities), _spread(after, racks_after, racks, capacities)


def _spread(
    topics: Mapping[str, Sequence[Replicas]], racks: Racks, other_racks: Racks, capacities: Mapping[int, int]
) -> _Spread:
    gaps = {name: gaps_of(partitions, racks, other_racks, capacities) for name, partitions in topics.items()}
    uneven = [name for name in gaps if not gaps[name].is_even]
    if not uneven:
        return _Spread(gaps, None)
    name = max(uneven, key=lambda name: (max(gaps[name]), sum(gaps[name])))
    (replicas, leaders), furthest = gaps[name], _furthest(topics[name], Disks.of(racks, capacities))
    return _Spread(gaps, {"name": name, "replica_gap": replicas, "leader_gap": leaders, "by_capacity": furthest})


def _furthest(partitions: Sequence[Replicas], disks: Disks) -> ListedTopicShare | None:
    """Return the broker that is furthest from its share of a topic's replicas; None on equal disks."""
    if not disks.brokers:
        return None
    count = Counter(broker for replicas in partitions for broker in replicas)
    shares = quotas_of(disks, len(partitions), sum(count[broker] for broker, *_ in disks.brokers))
    broker = max(shares, key=lambda broker: abs(count[broker] - shares[broker]))
    return {"broker": broker, "replicas": count[broker], "share": round(shares[broker], 1)}


def _evened_topics(before: _GapsByTopic, after: _GapsByTopic) -> list[str]:
    names = [name for name, gaps in before.items() if gaps.replicas > max(1, after[name].replicas)]
    if not names:
        return []
    return [
        f"--balance evens the replicas of {counted(len(names), 'topic')} ({first_names(names)}), "
        "also where brokers already have their shares; --pin TOPIC leaves a topic in place"
    ]


def _cordon_risks(schedule: MoveSchedule, goal: MoveGoal) -> list[str]:
    """Return a sentence on the brokers that the planner has left out only because of their cordon."""
    brokers = cordoned_brokers(schedule.facts.log_dirs) - {*goal.drain, *goal.replace, *goal.excluded}
    return [cordon_sentence(brokers)] if brokers and not goal.to_brokers else []


def _uneven_topics(before: _GapsByTopic, after: _GapsByTopic, planned: BalancedReplicas | None) -> tuple[str, ...]:
    if planned is not None:
        return unevenness_warnings(planned.made_uneven)
    names = [name for name, gaps in before.items() if gaps.is_even and not after[name].is_even]
    return unevenness_warnings(dict.fromkeys(names, "the requested replica assignment is uneven"))


class MovesOfPlan(NamedTuple):
    """`copied_bytes`: by partition, to all its new replicas. `arrived_bytes`: the same for the partitions that an
    earlier run of the plan has moved, which are not in `copied_bytes`."""

    copied_bytes: Mapping[TopicPartition, int]
    arrived_bytes: Mapping[TopicPartition, int]


def moves_of_plan(plan: Plan, session: Session, *, is_resumed: bool = False) -> MovesOfPlan | None:
    """Return the bytes that the plan copies, for its progress; None for a plan that moves no replicas."""
    planned = {target.place: target for target in targets_of_plan(plan)}
    if not planned:
        return None
    targets = {place: target.replicas for place, target in planned.items()}
    snapshot = observe(session, SnapshotRequest(tuple(by_topic(targets)), resources=(MOVES, DISKS)))
    partitions, sizes = every_partition(snapshot), facts_of(snapshot).sizes
    copied, arrived = dict.fromkeys(targets, 0), {}
    for held in partitions:
        if held.place not in targets:
            continue
        target, size = planned[held.place], sizes.get(held.place, 0)
        if is_resumed and not held.is_moving and held.settled == target.replicas:
            del copied[held.place]
            arrived[held.place] = size * len({*target.replicas} - {*(target.origin or held.settled)})
        else:
            copied[held.place] = size * len({*target.replicas} - {*held.settled})
    return MovesOfPlan(copied, arrived)


def assessed_risks(schedule: MoveSchedule) -> list[str]:
    """Return the risks that the preview of a change shows as consequences or steps."""
    risks, copying = list[str](), {move.place: move for move in schedule.moves if move.adding}
    if short := [
        place for place, move in copying.items() if len(move.before) < schedule.facts.min_isr.get(place[0], 1)
    ]:
        risks.append(
            "writes with acks=all need a lower min.insync.replicas during the move, which "
            f"`reassign execute` sets and restores: {first_names(by_topic(short))}"
        )
    if unsized := [place_text(place) for place in copying if place not in schedule.facts.sizes]:
        risks.append(
            f"the reassignment plan counts partitions without a reported size as empty: {first_names(unsized)}"
        )
    if schedule.limits.bytes_per_s is None and (copied := sum(move.copied_bytes for move in copying.values())):
        risks.append(f"{size_text(copied)} of replicas will be copied without a replication throttle")
    return risks


def _risks(schedule: MoveSchedule, planned: BalancedReplicas | None) -> list[str]:
    risks, copying = list[str](), {move.place: move for move in schedule.moves if move.adding}
    if planned is not None:
        risks += missed_warnings(planned)
    alone = [
        place_text(one.place) for one in schedule.partitions if one.place in copying and len(one.partition.isr) < 2
    ]
    if alone:
        risks.append(f"partitions with only one in-sync replica to copy from: {first_names(alone)}")
    return risks
