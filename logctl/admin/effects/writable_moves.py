"""Completes a new plan so that its moves do not stop writes with acks=all, or closes the gate min-isr."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import filterfalse
from typing import Final

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Change, Plan, Step
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.risk import Risk
from logctl.admin.changes.snapshot import ObservedStates, SnapshotRequest, merged
from logctl.admin.configs.changes import ConfigArguments, alter_settings, change_settings, config_arguments
from logctl.admin.contexts.session import Session
from logctl.admin.effects.forecast import TopicForecast
from logctl.admin.effects.topic_reader import TopicReader
from logctl.admin.journal.cluster_plans import cluster_plans
from logctl.admin.moves.journalled import grid_moves
from logctl.admin.moves.lowered_minimum import (
    LOWER_MIN_ISR,
    MINIMUMS,
    RESTORE_MIN_ISR,
    SETTING,
    Lowering,
    Lowerings,
    lower_minimums,
    lowering_step,
    open_lowerings,
    restore_minimums,
    restoring_step,
    topics_text,
)
from logctl.admin.moves.step_check import allowed_gates, with_gates
from logctl.admin.rules.plan_check import rules_check
from logctl.client.admin.configs import Entity
from logctl.client.admin.partition_offsets import spots_at
from logctl.client.deadline import now_ms
from logctl.client.description import Support, description_of
from logctl.common.errors import AccessDenied

_IDLE_MS: Final = 3_600_000


def with_lowered_minimums(plan: Plan, session: Session) -> Plan:
    """Return the plan with its moves between the steps of `moves/lowered_minimum.py`, where these are needed. Any
    such steps that the plan has are planned again. A minimum that cannot be lowered closes the gate min-isr."""
    earlier = [step for step in plan.steps if step.action in (LOWER_MIN_ISR, RESTORE_MIN_ISR)]
    steps = [step for step in plan.steps if step not in earlier]
    waves = [number for number, step in enumerate(steps) if step.action == "replicas.move"]
    fewest = _fewest_replicas(plan) if waves and not steps[waves[0]].arguments.get("hands_over") else {}
    if any(map(_is_own_gate, plan.consequences)):
        plan = plan._replace(consequences=tuple(filterfalse(_is_own_gate, plan.consequences)))
    if not (earlier or fewest):
        return plan
    unrestored = open_lowerings(cluster_plans(session.cluster), session.cluster, session.deadline)
    left = {topic: entry.lowering for topic, entry in unrestored.items()}
    lowered = dict(_lowerings(fewest, left, steps[: waves[0]], session)) if fewest else {}
    if lowered and (obstacles := _obstacles(lowered, plan, session)):
        idle = _idle_topics(obstacles, plan, session)
        closed = _closed_gates({topic: reason for topic, reason in obstacles.items() if topic not in idle})
        plan = with_gates(plan, closed, allowed_gates(plan, steps[waves[0]]))
        lowered = {topic: lowering for topic, lowering in lowered.items() if topic not in obstacles}
    leftovers = {topic: left[topic] for step in earlier for topic in step.arguments["topics"] if topic in left}
    changes = [change for change in plan.changes if change.resource != MINIMUMS]
    if restored := leftovers | lowered:
        restore = restoring_step(restored)._replace(risk=max((step.risk for step in earlier), default=Risk.SAFE))
        steps.insert(waves[-1] + 1 if waves else plan.steps.index(earlier[0]), restore)
        changes.append(Change(MINIMUMS, {}, {}))
        plan = plan._replace(wants=merged([plan.wants, SnapshotRequest(resources=(MINIMUMS,))]))
    if lowered:
        steps.insert(waves[0], lowering_step(lowered))
    notes = plan.notes if steps else (f"no replica has to move in order to {plan.title}",)
    return plan._replace(steps=tuple(steps), changes=tuple(changes), notes=notes)


def _fewest_replicas(plan: Plan) -> dict[str, int]:
    """Return, by topic, the fewest replicas that a partition has before the plan gives it a new replica."""
    fewest: dict[str, int] = {}
    for (topic, _), before, after in grid_moves(plan):
        if before and not {*before}.issuperset(after):
            fewest[topic] = min(len(before), fewest.get(topic, len(before)))
    return fewest


def _lowerings(
    fewest: Mapping[str, int], left: Lowerings, earlier_steps: Sequence[Step], session: Session
) -> Iterator[tuple[str, Lowering]]:
    """Yield the topics whose minimum is too high after the earlier steps, or was lowered by an unfinished plan."""
    forecast, edit = TopicForecast(TopicReader(session)), _config_step({topic: str(fewest[topic]) for topic in fewest})
    forecast.prepare([*earlier_steps, edit])
    for step in earlier_steps:
        forecast.advance(step)
    for topic in filter(None, (transition.before for transition in forecast.transitions(edit))):
        own, count = topic.own.get(SETTING), fewest[topic.name]
        if own and topic.name in left and own == left[topic.name]["lowered"]:
            yield topic.name, Lowering(own=left[topic.name]["own"], lowered=str(min(count, int(own))))
        elif count < (topic.number(SETTING) or 1) and not _is_ignored(session):
            yield topic.name, Lowering(own=own, lowered=str(count))


def _is_ignored(session: Session) -> bool:
    return description_of(session.cluster, session.deadline).topic_setting(SETTING).support is Support.IGNORED


def _config_step(values: Mapping[str, str]) -> Step:
    edits = [config_arguments(Entity("topic", topic), {SETTING: value}) for topic, value in values.items()]
    return Step(change_settings.name, f"set {SETTING}", ConfigArguments(each=edits))


def _ruled_steps(step: Step, session: Session) -> Iterator[Step]:
    """Yield a lowering as a change of settings, so that a site's rules judge the temporary value."""
    if step.action == LOWER_MIN_ISR:
        yield _config_step({topic: entry["lowered"] for topic, entry in step.arguments["topics"].items()})


def _broken_rules(lowered: Lowerings, plan: Plan, session: Session) -> Sequence[str]:
    from logctl.admin.effects.broken_rules import broken_rules

    alone = Plan(plan.title, steps=(lowering_step(lowered),), cluster_id=plan.cluster_id, wants=plan.wants)
    return rules_check(session, alone, lambda rules: broken_rules(rules, alone, session)).broken


def _obstacles(lowered: Lowerings, plan: Plan, session: Session) -> dict[str, str]:
    """Return why the minimum cannot be lowered, by topic. A read-only session plans for another login."""

    obstacles, cluster = dict[str, str](), session.cluster
    if not session.target.override_rules:
        for topic in lowered if _broken_rules(lowered, plan, session) else ():
            for sentence in _broken_rules({topic: lowered[topic]}, plan, session):
                obstacles[topic] = f"the site's rules forbid that without --override-rules ({sentence})"
    edits = {Entity("topic", topic): {SETTING: entry["lowered"]} for topic, entry in lowered.items()}
    for (_, topic), error in alter_settings(cluster, edits, session.deadline, dry=True).items():
        if isinstance(error, AccessDenied):
            obstacles |= {} if cluster.is_read_only else {topic: "this user lacks AlterConfigs there"}
        elif error is not None:
            obstacles[topic] = f"the cluster refuses that ({error.message})"
    return obstacles


def _idle_topics(topics: Collection[str], plan: Plan, session: Session) -> set[str]:
    """Return the topics whose moved partitions have no record of the last hour. Their move only gets a warning."""
    places = [place for place, _, _ in grid_moves(plan) if place[0] in topics]
    recent = spots_at(session.cluster, places, now_ms() - _IDLE_MS, False, session.deadline)
    written = [place for place, spot in recent.found.items() if spot.offset >= 0]
    return set(topics).difference(topic for topic, _ in (*written, *recent.failures))


def _closed_gates(obstacles: Mapping[str, str]) -> list[Consequence]:
    """Return a warning that writes stop, for each reason for which the minimum cannot be lowered."""
    topics = {reason: [topic for topic in obstacles if obstacles[topic] == reason] for reason in obstacles.values()}
    return [
        warning(
            "min-isr",
            f"{topics_text(names)} would refuse writes with acks=all during the move unless {SETTING} is lowered "
            f"meanwhile, and {reason}",
            f"move the partitions with the right to lower {SETTING}",
            unwritable_topics=names,
        )
        for reason, names in topics.items()
    ]


def _is_own_gate(consequence: Consequence) -> bool:
    return consequence.kind == "min-isr" and "unwritable_topics" in consequence.fields


MIN_ISR_KIND: Final = ResourceKind(
    "min-isr",
    actions=(lower_minimums, restore_minimums),
    observe=lambda session, names: ObservedStates({name: {} for name in names}, {}),
    ruled_steps=_ruled_steps,
    applies_despite_failure=True,
    shown_by="topic describe",
)
