"""Checks the aim of a change: whether what the operator asked for is true, whatever the plan's steps were."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.consequence_classes import ConsequenceClass
from logctl.admin.changes.events import Remains
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.resource_kinds import resource_kind
from logctl.admin.changes.snapshot import Resource
from logctl.admin.contexts.session import Session
from logctl.client.deadline import Deadline
from logctl.common.errors import LogctlError

_TIMEOUT_S: Final = 5.0


def check_aims(plan: Plan, session: Session) -> Iterator[Remains]:
    """Yield what remains after a plan that is verified or has no steps. A check that cannot read the cluster yields a
    warning. The checks' time does not count against the session's deadline."""
    kinds = (*plan.aims, *(step.action.partition(".")[0] for step in plan.steps))
    for check in filter(None, dict.fromkeys(resource_kind(kind).check_aim for kind in kinds)):
        deadline = Deadline(_TIMEOUT_S, whole=session.deadline)
        try:
            yield from (_judged(event, session) for event in check(plan, session._replace(deadline=deadline)))
        except LogctlError as error:
            yield Remains(warning("unknown", f"the result could not be checked: {error.message}"))
        session.deadline.extend(deadline.elapsed_s)


def unmet_remains(consequence: Consequence, session: Session) -> Remains:
    """Return the event for an aim that a step has missed. It fails the change, unless its kind was allowed."""
    return Remains(consequence, fails=consequence.kind not in session.allowed)


def _judged(event: Remains, session: Session) -> Remains:
    """Return the event, which fails the change if its kind is an unmet aim that was not allowed."""
    if event.consequence.category is not ConsequenceClass.UNMET:
        return event
    return event._replace(fails=event.consequence.kind not in session.allowed)


def contested(plan: Plan) -> dict[Resource, Consequence]:
    """Return the plan's resources that a client keeps changing, each with the consequence that warns of this."""
    resources = {change.resource for change in plan.changes}
    return {
        resource: entry
        for kind in {resource.kind for resource in resources}
        for entry in plan.consequences
        if entry.kind == resource_kind(kind).contested_by
        if (resource := Resource(kind, entry.fields[kind])) in resources
    }
