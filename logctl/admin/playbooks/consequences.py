"""The consequences of a playbook's steps.

Assessors read the cluster as it is, while a later step is planned against the cluster as the earlier steps will leave
it. A change of a topic that an earlier step creates is therefore assessed as the creation of the resulting topic, and
the consequences of other steps that build on earlier steps are marked as a forecast.
"""

from __future__ import annotations

from contextlib import suppress
from typing import Final

from logctl.admin.changes.consequence import Consequence, note, unknown
from logctl.admin.changes.operation import Change, Plan, Step, overlaid
from logctl.admin.changes.snapshot import Resource, State
from logctl.admin.contexts.session import Session
from logctl.admin.effects.dead_letters import DEAD_LETTERS_DROPPED, dead_letter_consequences
from logctl.admin.effects.estimates import consequences_of
from logctl.admin.moves.lowered_minimum import LOWER_MIN_ISR
from logctl.admin.playbooks.planning import PlannedStep, PlaybookPlan
from logctl.admin.playbooks.projection import can_affect
from logctl.admin.users.consequences import user_consequences
from logctl.common.errors import LogctlError

_STEPS_ASSESSED: Final = 30
_LEFTOVERS: Final = ("user-keeps-access", "user-leftovers", "user-inherits", "more-user-leftovers")


def with_consequences(planned: PlaybookPlan, session: Session) -> PlaybookPlan:
    """Return the plan with the consequences of its steps; of very many steps, those of the riskiest."""
    changing = [step for step in planned.steps if step.plan is not None and step.plan.steps]
    chosen = {id(step) for step in sorted(changing, key=lambda step: -step.risk)[:_STEPS_ASSESSED]}
    new_topics, known = dict[Resource, State](), list[Consequence]()
    steps: list[PlannedStep] = []
    is_limit_named = False
    earlier_changes: list[Change] = []
    earlier_steps: list[Step] = []
    for step in planned.steps:
        if (plan := step.plan) is None or not plan.steps:
            steps.append(step)
            continue
        changes = tuple(_on_new_topic(change, new_topics) for change in plan.changes)
        if id(step) in chosen:
            assessed = _assessed(plan._replace(changes=changes), earlier_changes, session)
            assessed = _without_removed_leftovers(assessed, plan, earlier_steps, session)
            new_users = {name for (kind, name), _, after in earlier_changes if kind == "user" and after}
            known += (
                entry for entry in assessed if entry.kind == "unknown-user" and new_users >= {*entry.fields["users"]}
            )
            consequences = [entry for entry in assessed if entry not in known]
            known += consequences
            if consequences and _builds_on(earlier_changes, plan, new_topics):
                step = step._replace(is_forecast=step.is_forecast or any(entry.refuses for entry in consequences))
                consequences.append(unknown("the figures are those of the cluster now, before the earlier steps"))
            plan = plan.with_estimates(consequences)
        elif not is_limit_named:
            is_limit_named = True
            message = f"only the {_STEPS_ASSESSED} riskiest of {len(changing):,} steps were assessed"
            plan = plan.with_estimates([unknown(message)])
        earlier_changes += changes
        earlier_steps += plan.steps
        steps.append(step._replace(plan=plan))
    return planned._replace(steps=tuple(steps))


def _assessed(plan: Plan, earlier_changes: list[Change], session: Session) -> tuple[Consequence, ...]:
    """Return a step's consequences. Dead letters need several settings, which earlier steps may have made."""
    consequences = consequences_of(plan, session)
    if any(step.action == "replicas.move" for step in plan.steps):  # the summary has the shares and the missed goals
        consequences += tuple(note("balance", line) for line in plan.summary)
        consequences += tuple(
            note("min-isr-lowered", step.sentence) for step in plan.steps if step.action == LOWER_MIN_ISR
        )
    others = [entry for entry in consequences if entry.kind != DEAD_LETTERS_DROPPED]
    if earlier_changes and len(others) < len(consequences):
        with suppress(LogctlError):
            return (
                *dead_letter_consequences(plan._replace(changes=(*earlier_changes, *plan.changes)), session),
                *others,
            )
    return consequences


def _without_removed_leftovers(
    consequences: tuple[Consequence, ...], plan: Plan, earlier_steps: list[Step], session: Session
) -> tuple[Consequence, ...]:
    """Return the consequences without the users' ACLs and quotas that earlier steps remove."""
    others = [entry for entry in consequences if entry.kind not in _LEFTOVERS]
    if not earlier_steps or len(others) == len(consequences):
        return consequences
    reassessed = user_consequences(plan._replace(steps=(*earlier_steps, *plan.steps)), session)
    return (*(entry for entry in reassessed if entry.kind in _LEFTOVERS), *others)


def _on_new_topic(change: Change, new_topics: dict[Resource, State]) -> Change:
    """Return the change of a topic that the playbook creates as its creation, and note the topic's new state."""
    resource, before, after = change
    if resource.kind != "topic" or (before is not None and resource not in new_topics):
        return change
    if after is None:
        new_topics.pop(resource, None)
        return change
    new_topics[resource] = overlaid(new_topics.get(resource), after)
    return Change(resource, None, new_topics[resource])


def _builds_on(earlier: list[Change], plan: Plan, new_topics: dict[Resource, State]) -> bool:
    is_all_new = all(change.resource in new_topics for change in plan.changes)
    return bool(earlier) and not is_all_new and can_affect([change.resource for change in earlier], plan.wants)
