"""The changes that a plan goes on without, because their resources can be neither read nor changed at present."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

from logctl.admin.changes.consequence import Consequence, not_undone
from logctl.admin.changes.operation import Operation, Plan, SimpleOperation
from logctl.admin.changes.resource_kinds import plan_kinds
from logctl.admin.changes.snapshot import Resource, Snapshot

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session

Skipped = Mapping[Resource, Consequence]
"""Each skipped resource, with the warning that says so."""


def skipped_changes(plan: Plan, session: Session) -> Skipped:
    """Ask the kinds of the plan's steps which resources are skipped."""
    found = (kind.skipped(plan, session) for kind in plan_kinds(plan) if kind.skipped)
    return {resource: reason for skipped in found for resource, reason in skipped.items()}


def without_skipped(plan: Plan, skipped: Skipped) -> Plan:
    """Return the plan that neither reads nor verifies these resources. The steps keep their numbers for the journal; a
    step without a change is never due."""
    if not skipped:
        return plan
    settings = tuple(entity for entity in plan.wants.settings if Resource(*entity) not in skipped)
    return plan._replace(
        changes=tuple(change for change in plan.changes if change.resource not in skipped),
        wants=plan.wants._replace(settings=settings),
    ).with_consequences(skipped.values())


def reporting_skipped(undo: Operation, skipped: Skipped) -> Operation:
    """Return the undo that reports these resources as not undone."""
    kept = not_undone(reason.sentence for reason in skipped.values())

    def plan(snapshot: Snapshot) -> Plan:
        return undo.plan(snapshot).with_consequences(kept)

    return SimpleOperation(undo.wants(), plan) if kept else undo
