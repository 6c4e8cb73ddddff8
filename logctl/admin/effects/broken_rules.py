"""Finds the rules that a plan breaks."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from functools import partial

from logctl.admin.changes.effect import Effect
from logctl.admin.changes.operation import Plan, Step
from logctl.admin.changes.resource_kinds import kind_of_action
from logctl.admin.changes.snapshot import Resource, observe
from logctl.admin.changes.topic_transition import TopicState, net_transitions
from logctl.admin.contexts.session import Session
from logctl.admin.effects.assessment import with_effects
from logctl.admin.effects.forecast import TopicForecast
from logctl.admin.effects.topic_reader import TopicReader
from logctl.admin.listings.wording import join_names
from logctl.admin.rules.conditions import TopicValues
from logctl.admin.rules.rules_file import SiteRules, broken_protections
from logctl.common.errors import AccessDenied


def broken_rules(rules: SiteRules, plan: Plan, session: Session) -> list[str]:
    """Return a sentence for each resource and rule that the plan's effects break. Each stage of a playbook's plan is
    judged by itself, as it will be when it runs. Raises the errors of reading topics."""
    forecast, read = TopicForecast(TopicReader(session), complete=True), partial(observe, session)
    sentences: list[str] = []
    for stage in plan.stages or [plan]:
        steps = tuple(ruled._replace(undo=None) for step in stage.steps for ruled in _ruled_steps(step, session))
        assessed = with_effects(stage._replace(steps=steps), read, forecast)
        hidden = {transition.after.name for transition in assessed.transitions if transition.after.is_hidden}
        sentences += broken_protections(rules, assessed.effects, hidden)
        sentences += [
            f"topic {after.name} {objection}: {condition.message} ({condition.where})"
            for before, after, _, _ in net_transitions(assessed.transitions)
            for condition in rules.conditions
            if (objection := condition.objection(_values(before) if before else None, _values(after)))
        ]
    sentences += _of_lost_offsets(rules, plan.steps, session)
    return list(dict.fromkeys(sentences))


def _values(topic: TopicState) -> TopicValues:
    counts = {"partitions": topic.partitions, "replication_factor": topic.replication_factor}
    known = {name: count for name, count in counts.items() if count > 0}
    return {**topic.settings, **known, "name": topic.name, "internal": topic.name.startswith("__")}


def _ruled_steps(step: Step, session: Session) -> list[Step]:
    equivalents = kind_of_action(step.action).ruled_steps
    return list(equivalents(step, session)) if equivalents else [step]


def _of_lost_offsets(rules: SiteRules, steps: Iterable[Step], session: Session) -> Iterator[str]:
    """Yield a sentence for each protected group that would lose its offsets together with a deleted topic. A group
    that the user may not describe only causes a warning, or the user could never delete a topic."""
    topics = [step.arguments["name"] for step in steps if step.action == "topic.delete"]
    protections = [entry for entry in rules.protected if "group" in entry.patterns]
    if not (topics and protections):
        return
    from logctl.admin.groups.groups import GroupSelection, describe_groups
    from logctl.admin.groups.hidden import hidden_groups
    from logctl.admin.groups.stored_offsets import positions_of
    from logctl.client.coordinators import Coordinators

    coordinators = Coordinators(session.cluster)
    groups, failures, _ = describe_groups(coordinators, GroupSelection(), session.deadline)
    protected = {group.name: group for group in groups if any(rule.covers("group", group.name) for rule in protections)}
    positions = positions_of(coordinators, protected, failures, session.deadline)
    for topic in topics:
        readers = (group for group in positions if topic in positions[group])
        affected = [Effect(resource=Resource("group", group), deletes=True) for group in readers]
        for sentence in broken_protections(rules, affected):
            yield f"the offsets in topic {topic} would be deleted, and {sentence}"
    unlisted = hidden_groups(session.cluster, session.deadline)
    for source, failure in (failures | unlisted).items():
        is_listing_failure = source in unlisted or source.startswith(("broker ", "topic "))
        unknown = f"the offsets of protected groups cannot be checked ({failure.message})"
        for entry in (entry for entry in protections if is_listing_failure or entry.covers("group", source)):
            if isinstance(failure, AccessDenied):
                session.cluster.warn_operator(f"{unknown}; any such offsets in {join_names(topics)} are deleted too")
            else:
                yield f"{unknown}: {entry.message} ({entry.where})"
