"""Tells a command for one kind of resource from a plan that only brings such resources into a recorded state."""

from logctl.admin.changes.operation import Plan


def is_direct(plan: Plan, kind: str) -> bool:
    """Return whether the operator has asked for the effect of these resources, such as the end of an access. An undo,
    an apply of state files and a restore ask only that the resources exist as recorded."""
    is_of_kind = all(step.action.partition(".")[0] == kind for step in plan.steps)
    return is_of_kind and not (plan.undoes or plan.state_files)
