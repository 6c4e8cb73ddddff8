"""Decides from the steps how much of a plan can be undone, for its preview and for its undo."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from logctl.admin.changes.action import action_facts
from logctl.admin.changes.operation import (
    Plan,
    Risk,
    Step,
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
    return [step for step in needing_undo(plan, plan.steps) if undo_obstacle(step, gone)]


def needing_undo(plan: Plan, steps: Sequence[Step]) -> list[Step]:
    """Return these steps of the plan without those that the undos of the others take back."""
    checks = [action_facts(step.action).is_undone_by for step in steps]
    if not any(checks):
        return list(steps)
    gone = nodes_gone(steps)
    undone = [step for step in steps if not undo_obstacle(step, gone)]
    return [step for step, check in zip(steps, checks, strict=True) if not (check and check(step, plan, undone))]


def nodes_gone(steps: Iterable[Step]) -> set[int]:
    """Return the nodes that the steps have taken out of the cluster for good."""
    return {int(step.arguments["node_id"]) for step in steps if action_facts(step.action).removes_node}


def undo_obstacle(step: Step, gone: set[int]) -> str:
    """Return why the step cannot be taken back, when the nodes `gone` have left the cluster; empty when it can."""
    if step.undo is None:
        return "this step of the plan is irreversible"
    needed_nodes = action_facts(step.undo.action).needed_nodes if gone else None
    if needed_nodes and (missing := sorted(gone.intersection(needed_nodes(step.undo.arguments)))):
        ids = ", ".join(map(str, missing))
        return (
            f"reversing this step of the plan needs node {ids}, which has left the cluster"
            if len(missing) == 1
            else f"reversing this step of the plan needs nodes {ids}, which have left the cluster"
        )
    is_lost = secrets_missing(concealed(step.undo.arguments))
    return "the value to restore is a secret, which is not kept in the audit journal" if is_lost else ""
