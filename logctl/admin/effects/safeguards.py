"""Adds to a new plan the steps that keep clients working. Every change imports this module, so it imports little."""

from __future__ import annotations

from logctl.admin.changes.operation import Plan
from logctl.admin.changes.resource_kinds import plan_kinds
from logctl.admin.contexts.session import Session


def with_safeguards(plan: Plan, session: Session) -> Plan:
    """Return a new plan with the steps that keep clients working while the plan runs. Raises Declined."""
    if not any(kind.name in ("replicas", "min-isr") for kind in plan_kinds(plan)):
        return plan
    from logctl.admin.effects.writable_moves import with_lowered_minimums

    return with_lowered_minimums(plan, session)
