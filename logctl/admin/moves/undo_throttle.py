"""Fits the undo of a move or of a cancellation to the present cluster, above all its throttle."""

from __future__ import annotations

from logctl.admin.changes.operation import Plan, Step
from logctl.admin.changes.snapshot import Resource, Snapshot, SnapshotRequest, observe
from logctl.admin.changes.state_check import state_of
from logctl.admin.contexts.session import Session
from logctl.admin.moves.cordons import lifted_cordons
from logctl.admin.moves.journalled import targets_of_plan
from logctl.admin.moves.leftovers import CLAIMS, UNCLAIMED, claims_in, unclaimed_settings
from logctl.admin.moves.limits import pace_of
from logctl.admin.moves.owned_throttles import SET_THROTTLES, throttled
from logctl.admin.moves.schedule import MoveSchedule, resources_for, schedule, with_wave_arguments
from logctl.admin.moves.throttles import ThrottleSettings
from logctl.client.admin.configs import Entity


def completed_undo(plan: Plan, session: Session) -> Plan:
    """Return an undo that has its throttle, lifts a cordon first and elects the preferred leaders, without the gates
    that the undone plan allowed; any other plan as it is."""
    if not plan.undoes:
        return plan
    if any(change.resource.kind == "move" for change in plan.changes):
        return _moves_again(plan, session)
    lifted = lifted_cordons(plan)
    steps = sorted(plan.steps, key=lambda step: lifted.isdisjoint(step.about))
    plan = plan._replace(steps=with_wave_arguments(steps, undoes=plan.undoes, allowed=[], elects=True))
    if all(step.action != SET_THROTTLES for step in plan.steps):
        return with_default_throttle(plan, session)
    settings = unclaimed_settings(observe(session, SnapshotRequest(None, resources=(CLAIMS, UNCLAIMED))))
    return plan._replace(steps=tuple(_with_lists(step, settings) for step in plan.steps))


def with_present_orders(undo: Plan, snapshot: Snapshot) -> Plan:
    """Return the undo whose own undo restores the order that the replicas have now. A later change of the preferred
    leader does not make a move stale."""

    def in_present_order(step: Step) -> Step:
        if step.undo is None or step.undo.action != "replicas.move":
            return step
        partitions = []
        for topic, number, brokers in step.undo.arguments["partitions"]:
            present = (state_of(snapshot, Resource("replicas", f"{topic}:{number}")) or {}).get("replicas", ())
            partitions.append([topic, number, present if set(present) == set(brokers) else brokers])
        return step._replace(undo=step.undo._replace(arguments={**step.undo.arguments, "partitions": partitions}))

    return undo._replace(steps=tuple(map(in_present_order, undo.steps)))


def _moves_again(undo: Plan, session: Session) -> Plan:
    """Return the undo of a cancellation as a new reassignment to the same targets, with the default throttle."""
    moves = _scheduled(undo, session).plan(undo.title)
    return undo._replace(
        changes=moves.changes,
        steps=with_wave_arguments(moves.steps, allowed=[]),
        wants=moves.wants,
        notes=() if moves.steps else ("the partitions already have the replicas of the cancelled moves",),
    ).with_consequences(moves.consequences)


def _with_lists(step: Step, settings: ThrottleSettings) -> Step:
    """Return the step with the present lists of throttled replicas, which an operator may have changed since."""
    if "claim" not in step.arguments:
        return step
    claim = step.arguments["claim"]
    lists = {topic: settings.get(Entity("topic", topic), before) for topic, before in claim["lists"].items()}
    return step._replace(arguments={**step.arguments, "claim": {**claim, "lists": lists}})


def with_default_throttle(undo: Plan, session: Session) -> Plan:
    """Return the undo with the default throttle if it only adds replicas, and no other plan holds the throttles."""
    if not _only_adds_replicas(undo):
        return undo
    scheduled = _scheduled(undo, session)
    if claims_in(scheduled.snapshot) or (claim := scheduled.claim()) is None:
        return undo.with_consequences(scheduled.throttle_warnings)
    steps = with_wave_arguments(undo.steps, throttle=claim.for_waves())
    wants = undo.wants._replace(resources=(*undo.wants.resources, claim.resource))
    return throttled(undo._replace(steps=steps, wants=wants), claim, replaces=False, is_implied=True)


def _scheduled(undo: Plan, session: Session) -> MoveSchedule:
    """Return the schedule of the undo's moves from the present replicas, with the default throttle."""
    limits = pace_of("auto", None)._replace(is_default=True)
    snapshot = observe(session, SnapshotRequest(None, resources=resources_for(limits)))
    return schedule((target._replace(origin=()) for target in targets_of_plan(undo)), snapshot, limits)


def _only_adds_replicas(plan: Plan) -> bool:
    replicas = [
        (set(before["brokers"]), set(after["brokers"]))
        for resource, before, after in plan.changes
        if resource.kind == "replicas" and before and after
    ]
    return all(before <= after for before, after in replicas) and any(before < after for before, after in replicas)
