"""Finds the rules that a plan breaks."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise

from logctl.admin.changes.operation import Plan, Step
from logctl.admin.changes.resource_kinds import resource_kind
from logctl.admin.contexts.session import Session
from logctl.admin.rules.affected import AffectedResource, affected_by_step, affected_by_transition
from logctl.admin.rules.rules_file import SiteRules
from logctl.admin.rules.topic_forecast import TopicForecast


def broken_rules(rules: SiteRules, plan: Plan, session: Session) -> list[str]:
    """Return a sentence for each resource and rule that the plan breaks. Each stage of a playbook's plan is judged by
    itself, as it will be when it runs. Raises the errors of reading topics."""
    stages = [[ruled for step in steps for ruled in _ruled_steps(step, session)] for steps in _stages(plan)]
    forecast = TopicForecast(session, [step for steps in stages for step in steps])
    absent = {(kind, name) for (kind, name), before, _ in plan.changes if before is None}
    sentences: list[str] = []
    for steps in stages:
        transitions = forecast.advance(steps)
        affected = [resource for step in steps for resource in affected_by_step(step)]
        affected += [resource for transition in transitions for resource in affected_by_transition(transition)]
        existing = [entry for entry in affected if not (entry.may_create and (entry.kind, entry.name) in absent)]
        absent -= {(entry.kind, entry.name) for entry in affected if entry.may_create}
        sentences += _of_protected(rules, existing)
        sentences += [
            f"topic {after['name']} {objection}: {condition.message} ({condition.where})"
            for before, after, _ in transitions
            for condition in rules.conditions
            if (objection := condition.objection(before, after))
        ]
    sentences += _of_lost_offsets(rules, [step for steps in stages for step in steps], session)
    return list(dict.fromkeys(sentences))


def _ruled_steps(step: Step, session: Session) -> list[Step]:
    equivalents = resource_kind(step.action.partition(".")[0]).ruled_steps
    return list(equivalents(step, session)) if equivalents else [step]


def _stages(plan: Plan) -> list[Sequence[Step]]:
    return [plan.steps[begin:end] for begin, end in pairwise((0, *plan.stage_ends, len(plan.steps))) if begin < end]


def _of_protected(rules: SiteRules, affected: Iterable[AffectedResource]) -> Iterator[str]:
    for kind, name, is_deletion, _ in affected:
        for entry in rules.protected:
            if (is_deletion or not entry.only_deletion) and entry.covers(kind, name):
                against = " against the deletion of its data" if entry.only_deletion else ""
                remark = entry.match_remark(kind, name)
                yield f"{kind} {name} is protected{against}{remark}: {entry.message} ({entry.where})"


def _of_lost_offsets(rules: SiteRules, steps: Iterable[Step], session: Session) -> Iterator[str]:
    """Yield a sentence for each protected group that would lose its offsets together with a deleted topic."""
    topics = [step.arguments["name"] for step in steps if step.action == "topic.delete"]
    protections = [entry for entry in rules.protected if "group" in entry.patterns]
    if not (topics and protections):
        return
    from logctl.admin.groups.groups import GroupSelection, describe_groups
    from logctl.admin.groups.stored_offsets import positions_of
    from logctl.client.coordinators import Coordinators

    coordinators = Coordinators(session.cluster)
    groups, failures, _ = describe_groups(coordinators, GroupSelection(), session.deadline)
    protected = {group.name: group for group in groups if any(rule.covers("group", group.name) for rule in protections)}
    positions = positions_of(coordinators, protected, failures, session.deadline)
    for topic in topics:
        affected = [AffectedResource("group", group, True) for group in positions if topic in positions[group]]
        for sentence in _of_protected(rules, affected):
            yield f"the offsets in topic {topic} would be deleted, and {sentence}"
    for source, failure in failures.items():
        is_listing_failure = source.startswith(("broker ", "topic "))
        for entry in protections:
            if is_listing_failure or entry.covers("group", source):
                unknown = f"the offsets of protected groups cannot be checked ({failure.message})"
                yield f"{unknown}: {entry.message} ({entry.where})"
