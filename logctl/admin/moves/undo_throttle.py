"""Throttles the undo of a move that only removed replicas, and that therefore had no throttle of its own."""

from __future__ import annotations

from logctl.admin.changes.operation import Plan
from logctl.admin.changes.snapshot import SnapshotRequest, observe
from logctl.admin.contexts.session import Session
from logctl.admin.moves.leftovers import claims_in
from logctl.admin.moves.limits import pace_of
from logctl.admin.moves.owned_throttles import SET_THROTTLES, throttled
from logctl.admin.moves.reassignments import TargetReplicas, targets_in
from logctl.admin.moves.schedule import resources_for, schedule


def with_default_throttle(undo: Plan, session: Session) -> Plan:
    """Return the undo with the default throttle if it only adds replicas, and no other plan holds the throttles."""
    if not _only_adds_replicas(undo) or any(step.action == SET_THROTTLES for step in undo.steps):
        return undo
    limits = pace_of("auto", None)._replace(is_default=True)
    snapshot = observe(session, SnapshotRequest(None, resources=resources_for(limits)))
    moves = [step for step in undo.steps if step.action == "replicas.move"]
    targets = [TargetReplicas(*target) for step in moves for target in targets_in(step.arguments).items()]
    scheduled = schedule(targets, snapshot, limits)
    if claims_in(snapshot) or (claim := scheduled.claim()) is None:
        return undo._replace(warnings=(*undo.warnings, *scheduled.throttle_warnings))
    steps = tuple(
        step._replace(arguments={**step.arguments, "throttle": claim.for_waves()}) if step in moves else step
        for step in undo.steps
    )
    wants = undo.wants._replace(resources=(*undo.wants.resources, claim.resource))
    return throttled(undo._replace(steps=steps, wants=wants), claim, replaces=False, is_implied=True)


def _only_adds_replicas(plan: Plan) -> bool:
    replicas = [
        (set(before["brokers"]), set(after["brokers"]))
        for resource, before, after in plan.changes
        if resource.kind == "replicas" and before and after
    ]
    return all(before <= after for before, after in replicas) and any(before < after for before, after in replicas)
