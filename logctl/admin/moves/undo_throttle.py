"""Fits the throttle of a move's undo to the present cluster."""

from __future__ import annotations

from logctl.admin.changes.operation import Plan, Step
from logctl.admin.changes.snapshot import SnapshotRequest, observe
from logctl.admin.contexts.session import Session
from logctl.admin.moves.leftovers import CLAIMS, UNCLAIMED, claims_in, unclaimed_settings
from logctl.admin.moves.limits import pace_of
from logctl.admin.moves.owned_throttles import SET_THROTTLES, throttled
from logctl.admin.moves.reassignments import TargetReplicas, targets_in
from logctl.admin.moves.schedule import resources_for, schedule
from logctl.admin.moves.throttles import ThrottleSettings
from logctl.client.admin.configs import Entity


def with_present_lists(undo: Plan, session: Session) -> Plan:
    """Return the undo that leaves the topics' lists of throttled replicas as they are now. The journal has the lists
    from before the move, which lack the replicas that an operator has added since."""
    if all(step.action != SET_THROTTLES for step in undo.steps):
        return undo
    settings = unclaimed_settings(observe(session, SnapshotRequest(None, resources=(CLAIMS, UNCLAIMED))))
    return undo._replace(steps=tuple(_with_lists(step, settings) for step in undo.steps))


def _with_lists(step: Step, settings: ThrottleSettings) -> Step:
    if "claim" not in step.arguments:
        return step
    claim = step.arguments["claim"]
    lists = {topic: settings.get(Entity("topic", topic), before) for topic, before in claim["lists"].items()}
    renewed = {"claim": {**claim, "lists": lists}}
    redo = step.undo._replace(arguments={**step.undo.arguments, **renewed}) if step.undo else None
    return step._replace(arguments={**step.arguments, **renewed}, undo=redo)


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
