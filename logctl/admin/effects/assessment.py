"""Judges a plan by the effects of its steps, however the change was asked for.

    steps -> the forecast after each step -> the effects that each action declares -> risks, warnings, gates

The states between steps count, because brokers act on them. Stored risks and warnings are replaced.
The site's rules judge the same effects, and `estimates.py` adds figures to them.
"""

from __future__ import annotations

from collections.abc import Iterable
from functools import cache
from typing import TYPE_CHECKING

from logctl.admin.changes.action import action_facts
from logctl.admin.changes.consequence import Consequence, Source
from logctl.admin.changes.effect import Effect, StepContext, on_each
from logctl.admin.changes.executor import naming_bad_arguments
from logctl.admin.changes.operation import Plan, Risk, Step, Undo
from logctl.admin.changes.resource_kinds import plan_kinds
from logctl.admin.changes.snapshot import Observe, Snapshot, SnapshotRequest, observe
from logctl.admin.configs.file_defaults import FILE_DEFAULTS
from logctl.admin.contexts.session import Session
from logctl.admin.plugins import RuledAction, plugins
from logctl.admin.rules.plan_check import GROUP_READ

if TYPE_CHECKING:
    from logctl.admin.changes.topic_transition import TopicTransition
    from logctl.admin.effects.forecast import TopicForecast


def assess(plan: Plan, session: Session, wants: SnapshotRequest, seen: Snapshot) -> Plan:
    """Return the plan with its effects, risks and warnings in the present cluster. `seen` was just read for `wants`.
    Raises the refusal of a closed gate."""
    forecast = None
    if any(kind.changes_topics for kind in plan_kinds(plan)):
        from logctl.admin.effects.forecast import TopicForecast
        from logctl.admin.effects.topic_reader import TopicReader

        forecast = TopicForecast(TopicReader(session, seen))
    return assess_from(plan, session, lambda more: seen if wants.covers(more) else observe(session, more), forecast)


def assess_from(plan: Plan, session: Session, read: Observe, forecast: TopicForecast | None) -> Plan:
    """Do the same as `assess` in the cluster that `read` and the forecast show."""
    planned = tuple(entry for entry in plan.consequences if entry.source is Source.PLANNER)
    plan = with_effects(plan._replace(consequences=planned, estimated=None), read, forecast)
    for kind in plan_kinds(plan):
        if kind.check_steps:
            plan = kind.check_steps(plan, session, read)
    return as_assessed(plan, planned)


def as_assessed(plan: Plan, earlier: Iterable[Consequence]) -> Plan:
    """Return the plan in which all consequences but the earlier ones belong to the assessment."""
    known = set(map(id, earlier))
    marked = (entry if id(entry) in known else entry._replace(source=Source.ASSESSMENT) for entry in plan.consequences)
    return plan._replace(consequences=tuple(marked))


def with_effects(plan: Plan, read: Observe, forecast: TopicForecast | None) -> Plan:
    """Return the plan with its effects, and advance the forecast. Raises UsageError for malformed arguments."""
    before = {change.resource: change.before for change in plan.changes}
    after = {change.resource: change.after for change in plan.changes}
    steps, effects = [], []
    transitions: list[TopicTransition] = []
    if forecast:
        forecast.prepare(plan.steps)
    for number, step in enumerate(plan.steps):
        with naming_bad_arguments(number):
            forth = forecast.advance(step) if forecast else []
            rated, own_effects = _rated(step, StepContext(before, forth, read))
            if step.undo:
                back = [*forecast.transitions(step.undo)] if forecast else []
                rated = rated._replace(undo=_rated(step.undo, StepContext(after, back, read))[0])
        steps.append(rated)
        effects += own_effects
        transitions += forth
    plan = plan.with_consequences(effect.warning for effect in effects if effect.warning)
    return plan._replace(steps=tuple(steps), effects=tuple(effects), transitions=tuple(transitions))


def _rated[StepT: (Step, Undo)](step: StepT, context: StepContext) -> tuple[StepT, list[Effect]]:
    """Return the step with its risk, and its effects. A machine's or a service's step keeps the planner's risk,
    unless the defaults that the step gives to topics have a higher risk."""
    if ruled := _ruled_actions().get(step.action):
        declared = on_each(ruled.kind, ruled.argument, step.risk, deletes=ruled.is_deletion)
        return step, list(declared(step.arguments, context))
    if FILE_DEFAULTS in step.arguments:
        from logctl.admin.configs.effects import topic_effects

        of_topics: list[Effect] = [effect for transition in context.transitions for effect in topic_effects(transition)]
        return step._replace(risk=max([step.risk, *(effect.risk for effect in of_topics)])), of_topics
    if not (own_effects := action_facts(step.action).effects):
        return step, []
    effects = list(own_effects(step.arguments, context))
    return step._replace(risk=max((effect.risk for effect in effects), default=Risk.SAFE)), effects


@cache
def _ruled_actions() -> dict[str, RuledAction]:
    of_services = (ruled for plugin in plugins() for ruled in plugin.ruled_actions)
    return {ruled.action: ruled for ruled in (GROUP_READ, *of_services)}
