"""Decides from the steps how much of a plan can be undone, for its preview and for its undo."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final

from logctl.admin.changes.operation import (
    Plan,
    Risk,
    Step,
    Undo,
)
from logctl.admin.changes.plan_files import secrets_missing
from logctl.admin.changes.resource_kinds import kind_of_action
from logctl.security.secrets import concealed


def has_undo(plan: Plan) -> bool:
    """Return whether anything that the plan does can be taken back, as far as the plan itself shows."""
    return len(irreversible_steps(plan)) < len(plan.steps)


def loses_data(plan: Plan) -> bool:
    """Return whether a step deletes data that its undo does not bring back."""
    deleting = (step for step in plan.steps if step.risk is Risk.DESTRUCTIVE)
    return not all(kind_of_action((step.undo or step).action).undo_restores_data for step in deleting)


def irreversible_steps(plan: Plan) -> list[Step]:
    """Return the steps that an undo will not take back."""
    gone = nodes_gone(plan.steps)
    return [step for step in without_returning_elections(plan, plan.steps) if undo_obstacle(step, gone)]


def without_returning_elections(plan: Plan, steps: Sequence[Step]) -> list[Step]:
    """Return these steps of the plan without the elections that the undo of their moves reverses: that undo elects
    the earlier preferred replicas, so an election is reversed if those replicas were the leaders."""
    if all(step.action != _ELECT for step in steps):
        return list(steps)
    gone = nodes_gone(steps)
    undos = (step.undo for step in steps if step.action == "replicas.move" and not undo_obstacle(step, gone))
    preferred = {
        f"{topic}:{number}": brokers[0]
        for undo in reversed(list(filter(None, undos)))
        for topic, number, brokers in undo.arguments.get("partitions", ())
    }
    returning = {
        resource
        for resource, before, _ in plan.changes
        if resource.kind == "partition" and (before or {}).get("leader", -1) == preferred.get(resource.name, "")
    }
    return [step for step in steps if not (step.action == _ELECT and step.about and returning.issuperset(step.about))]


_ELECT: Final = "partition.elect"
_LEAVING: Final = ("node.stop", "broker.forget", "node.set-aside", "unit.disable")


def nodes_gone(steps: Iterable[Step]) -> set[int]:
    """Return the nodes that the steps have taken out of the cluster for good."""
    return {int(step.arguments["node_id"]) for step in steps if step.action in _LEAVING}


def _nodes_needed(undo: Undo) -> set[int]:
    """Return the nodes that have to be there for the undo: to get a vote, or replicas."""
    if undo.action == "replicas.move":
        return {broker for _, _, brokers in undo.arguments["partitions"] for broker in brokers}
    return {int(undo.arguments["node_id"])} if undo.action == "voter.add" else set()


def undo_obstacle(step: Step, gone: set[int]) -> str:
    """Return why the step cannot be taken back, when the nodes `gone` have left the cluster; empty when it can."""
    if step.undo is None:
        return "this step of the plan is irreversible"
    if missing := sorted(gone & _nodes_needed(step.undo)):
        ids = ", ".join(map(str, missing))
        return (
            f"reversing this step of the plan needs node {ids}, which has left the cluster"
            if len(missing) == 1
            else f"reversing this step of the plan needs nodes {ids}, which have left the cluster"
        )
    is_lost = secrets_missing(concealed(step.undo.arguments))
    return "the value to restore is a secret, which is not kept in the audit journal" if is_lost else ""
