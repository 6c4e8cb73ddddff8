"""Takes over a plan from another machine, whose entries may be forged.

Theory of operation
-------------------
The stored plan, which is the *claimed* plan, decides only which steps are due and whether the cluster has changed
since. The ordinary code for a resume or an undo finds that out.

Each due step is then planned again, from its action and arguments and the live cluster. That replaces the claimed
sentences, states and undo steps, and judges nothing: the *reviewed* plan then gets the assessment of every other plan.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from functools import cache
from typing import Any, Final, NamedTuple

from logctl.admin.changes.action import AnyAction, action_facts
from logctl.admin.changes.operation import Operation, Plan, Step, Undo, merge_plans
from logctl.admin.changes.snapshot import Resource, Snapshot, SnapshotRequest, merged
from logctl.admin.changes.state_check import flat
from logctl.admin.journal.history import JournalledPlan
from logctl.admin.journal.shared_actions import can_take_over
from logctl.admin.listings.wording import join_names
from logctl.admin.plugins import declarations
from logctl.common.advice import Command
from logctl.common.errors import Declined, OperationFailed

_SUBJECTS: Final = ("topic", "move", "client")
_Forecast = Callable[[Snapshot, Any], Snapshot]


class StepReview(NamedTuple):
    """Turns the arguments of an action into the operation with the same effect."""

    action: str
    operation: Callable[[Any], Operation]
    leaves: _Forecast | None
    """Returns the snapshot after the step, where later steps build on the step: an election follows a move."""


class OnlyListed(OperationFailed):
    """A plan can be resumed or undone only where it began."""

    def __init__(self, record: JournalledPlan, actions: Iterable[str]) -> None:
        local = join_names(dict.fromkeys(action for action in actions if action not in step_reviews()))
        reason = f"its steps ({local}) cannot be taken over" if local else "the shared journal does not have its steps"
        super().__init__(
            f"plan {record.plan_id} was made on another machine, and {reason}",
            f"resume or undo the plan where it began, as {record.by}, or make the change with its own command",
        )


def reviews(action: AnyAction, leaves: _Forecast | None = None) -> Callable[[Callable[[Any], Operation]], StepReview]:
    """Make a function in `admin/team` the review of this action."""
    return lambda operation: StepReview(action.name, operation, leaves)


@cache
def step_reviews() -> dict[str, StepReview]:
    modules = (f"logctl.admin.team.{subject}_reviews" for subject in _SUBJECTS)
    return {review.action: review for module in modules for review in declarations(module, StepReview)}


@contextmanager
def refuse_inconsistent_plan(record: JournalledPlan) -> Iterator[None]:
    """Raise Declined if the block fails on a plan whose fields are well-formed, but do not fit together."""
    try:
        yield
    except (ArithmeticError, AttributeError, LookupError, TypeError, ValueError) as error:
        raise _inconsistent(record, "its steps and states do not fit together") from error


def claimed_plan(record: JournalledPlan) -> Plan:
    """Return the stored plan without its texts, so that no message repeats them. Raises OnlyListed."""
    plan = record.plan()
    if not can_take_over(record.document):
        raise OnlyListed(record, (step.action for step in plan.steps))
    steps = (
        step._replace(sentence=f"{action_facts(step.action).text} (step {number})")
        for number, step in enumerate(plan.steps, 1)
    )
    return Plan(f"resume {record.plan_id}", plan.changes, tuple(steps), cluster_id=plan.cluster_id, wants=plan.wants)


def review_wants(steps: Iterable[Step | Undo]) -> SnapshotRequest:
    """Return what the review of these steps needs to see."""
    return merged([_operation(step).wants() for step in steps if step.action in step_reviews()])


def with_claimed_author(plan: Plan, record: JournalledPlan) -> Plan:
    """Return a plan that rests on the record, marked for the guard and the preview if another machine had a part."""
    if record.is_foreign:
        line = f"plan {record.plan_id} was made on another machine; its author claims to be {record.by}"
    elif record.is_continued_elsewhere:
        line = f"the shared journal claims that another machine has continued plan {record.plan_id}"
    else:
        return plan
    return plan._replace(summary=(line, *plan.summary), is_taken_over=True)


def reviewed(record: JournalledPlan, due: Plan, snapshot: Snapshot) -> tuple[Plan, list[int]]:
    """Plan the due steps again. Returns the plan, and for each of its steps the index of the due step. Raises
    OnlyListed, Declined, and the refusals of the planners."""
    if not step_reviews().keys() >= {step.action for step in due.steps}:
        raise OnlyListed(record, (step.action for step in due.steps))
    planned = []
    for step in due.steps:
        planned.append(_operation(step).plan(snapshot))
        if leaves := step_reviews()[step.action].leaves:
            snapshot = leaves(snapshot, step.arguments)
    parts = [part for part in planned if part.steps]
    _refuse_overwrites(record, parts)
    titles = join_names(dict.fromkeys(part.title for part in parts if part.title))
    title = titles or ("change replication throttles" if parts else "change nothing")
    plan = merge_plans(title, parts, snapshot.cluster_id)._replace(notes=())
    return plan, [index for index, part in enumerate(planned) for _ in part.steps]


def _operation(step: Step | Undo) -> Operation:
    operation = step_reviews()[step.action].operation(step.arguments)
    operation.check()
    return operation


def _refuse_overwrites(record: JournalledPlan, parts: Sequence[Plan]) -> None:
    """Raise Declined if a step overwrites the result of another, because a preview would not show the state in
    between."""
    changed: dict[Resource, set[str] | None] = {}
    for resource, before, after in (change for part in parts for change in part.changes):
        fields = None if before is None or after is None else {*flat(after)}
        if resource in changed:
            earlier = changed[resource]
            if earlier is None or fields is None or earlier & fields:
                raise _inconsistent(record, f"it changes {resource} twice")
            fields |= earlier
        changed[resource] = fields


def _inconsistent(record: JournalledPlan, reason: str) -> Declined:
    return Declined(
        f"plan {record.plan_id} of the shared journal cannot be taken over: {reason}",
        f"the plan may be forged: read it with {Command(t'audit show {record.plan_id}')}",
    )
