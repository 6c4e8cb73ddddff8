"""Computes the consequences of an assessed plan. They add figures and warnings, and never change a risk."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from logctl.admin.changes.aims import check_aims
from logctl.admin.changes.consequence import GUARDING_RECORDS, NOTES_ONLY, Consequence, unknown, warning, worst_first
from logctl.admin.changes.drift import LASTING_KINDS
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.resource_kinds import AddedConsequences, Estimator, resource_kind
from logctl.admin.contexts.session import Session
from logctl.admin.plugins import hooks
from logctl.client.deadline import Deadline
from logctl.common.errors import LogctlError

_TIMEOUT_S: Final = 5.0
_STATE_TIMEOUT_MAX_S: Final = 30.0
_STATE_CHANGE_S: Final = 0.2
"""The estimates for state files examine every change, so their time grows with the plan."""


def consequences_of(plan: Plan, session: Session, *, warnings_only: bool = False) -> tuple[Consequence, ...]:
    """Return the consequences, warnings first; with `warnings_only` not those of the estimators that never warn.
    The time that this takes does not count against the session's deadline.

    The consequences of a plan without steps are what remains of its aims."""
    if not plan.steps:
        return tuple(event.consequence for event in check_aims(plan, session))
    kinds = [change.resource.kind for change in plan.changes] + [step.action.partition(".")[0] for step in plan.steps]
    estimators = dict.fromkeys(estimate for kind in dict.fromkeys(kinds) for estimate in _estimators(kind))
    if not plan.state_files and any(kind in LASTING_KINDS for kind in kinds):
        from logctl.admin.effects.managed_values import managed_value_consequences

        estimators[managed_value_consequences] = None
    consequences = [
        consequence
        for estimate in estimators
        if not (warnings_only and estimate in NOTES_ONLY)
        for consequence in _estimated(estimate, plan, session)
    ]
    return worst_first(consequences)


def _estimators(kind: str) -> list[Estimator]:
    added = hooks(lambda plugin: plugin.consequences.get(kind, ""), AddedConsequences)
    own = resource_kind(kind).consequences
    if resource_kind(kind).has_wide_consequences:
        from logctl.admin.effects.estimators import ESTIMATORS

        own = ESTIMATORS[kind]
    return [*own, *(service.assess for service in added)]


def _estimated(estimate: Estimator, plan: Plan, session: Session) -> Iterator[Consequence]:
    extra_s = _STATE_CHANGE_S * len(plan.changes) if plan.state_files else 0.0
    deadline = Deadline(min(_TIMEOUT_S + extra_s, _STATE_TIMEOUT_MAX_S), whole=session.deadline)
    try:
        yield from estimate(plan, session._replace(deadline=deadline))
    except LogctlError as error:
        if estimate in GUARDING_RECORDS:
            message = f"the change may lose records, and that could not be checked: {error.message}"
            yield warning("unchecked", message, error.hint)
        else:
            yield unknown(f"some consequences could not be computed: {error.message}")
    session.deadline.extend(deadline.elapsed_s)
