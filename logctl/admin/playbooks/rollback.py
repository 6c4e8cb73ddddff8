"""Taking back a run of a playbook: which steps, in which order, and the plan of it."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from copy import copy
from typing import Final, NamedTuple

from logctl.admin.changes.history import DONE, UNDONE, History, JournalledPlan, read_history
from logctl.admin.changes.journal import Journal
from logctl.admin.changes.recorded_clusters import refuse_other_cluster
from logctl.admin.changes.snapshot import Resource
from logctl.admin.changes.undo import UndoPlan
from logctl.admin.contexts.session import Session
from logctl.admin.playbooks.model import UNCHANGED, ChangeStep, LoopStep, Playbook, PlaybookStep, RemoteStep
from logctl.admin.playbooks.planning import CHANGES, LATER, NOTHING, PlannedStep, PlaybookPlan, PlaybookPlanner, worst
from logctl.admin.playbooks.projection import joined
from logctl.admin.playbooks.runs import BEGUN, FAILED, STAYS, PlaybookRecord, PlaybookStepRecord
from logctl.admin.playbooks.variables import PlaybookVariables, keyed_items
from logctl.common.errors import OperationFailed

NO_UNDO: Final = "the playbook defines no undo for this step"


class StepToTakeBack(NamedTuple):
    """`variables`: those that the step had, with what was registered."""

    done: PlaybookStepRecord
    step: PlaybookStep
    variables: PlaybookVariables

    @property
    def has_no_undo(self) -> bool:
        """Does the playbook leave it as it is?"""
        return not self.step.undo and (self.step.undo is not None or isinstance(self.step.kind, RemoteStep))


def steps_to_take_back(
    steps: Sequence[PlaybookStep], record: PlaybookRecord, variables: PlaybookVariables, prefix: str = ""
) -> Iterator[StepToTakeBack]:
    """What was done or begun, the last first; in a loop, too."""
    keyed = [(f"{prefix}{number}", step) for number, step in enumerate(steps, 1)]
    for key, step in keyed:
        if step.register and key in record.steps:
            variables.values[step.register] = record.steps[key].value
    for key, step in reversed(keyed):
        if isinstance(step.kind, LoopStep):
            for name, item in reversed([*keyed_items(key, step.kind, record.items.get(key, []))]):
                inner = variables.inside(step.kind.variable, item)
                yield from steps_to_take_back(step.kind.steps, record, inner, name)
        elif key in record.steps and _has_done_something(step, record.steps[key]):
            yield StepToTakeBack(record.steps[key], step, variables)


def _has_done_something(step: PlaybookStep, record: PlaybookStepRecord) -> bool:
    if not record.started or record.state not in (BEGUN, DONE, FAILED):
        return False
    return bool(step.undo) or isinstance(step.kind, ChangeStep | RemoteStep)


class PlansToTakeBack:
    """The plans that a run has carried out, asked for from the last step to the first.

    What a step did to a resource that an earlier step has created goes with it: taking back the creation removes it.
    The earlier plan then has to expect what the later ones have left."""

    def __init__(self, history: History, run_id: str) -> None:
        self._run_id = run_id
        mine = [one for one in history.records if (one.part_of or "").startswith(f"{run_id}:") and one.undoes is None]
        self._plans = [one for one in mine if one.steps and one.state != UNDONE]
        self._left: list[JournalledPlan] = []

    def of(self, key: str) -> Iterator[JournalledPlan]:
        """Those of a step, the last first, each to be taken back before the next is asked for."""
        for plan in [one for one in reversed(self._plans) if one.part_of == f"{self._run_id}:{key}"]:
            if self._goes_with_earlier(plan):
                self._left.append(plan)
            else:
                yield self._as_left(plan)

    def has_any(self, key: str) -> bool:
        """Return whether the step had made a change that was still in effect when the rollback began."""
        return any(plan.part_of == f"{self._run_id}:{key}" for plan in self._plans)

    def needs_own_undo(self, taken: StepToTakeBack) -> bool:
        """Return whether the step has `undo` steps, and is not a change that had nothing to do."""
        return bool(taken.step.undo) and (taken.done.value != UNCHANGED or self.has_any(taken.done.key))

    def leave(self, plan: JournalledPlan) -> None:
        """The step has no undo."""
        self._left.append(plan)

    def _goes_with_earlier(self, plan: JournalledPlan) -> bool:
        earlier = self._plans[: [one.plan_id for one in self._plans].index(plan.plan_id)]
        created = {
            change.resource
            for one in map(JournalledPlan.plan, earlier)
            for change in one.changes
            if change.before is None and change.after is not None and all(step.undo for step in one.steps)
        }
        return created.issuperset(change.resource for change in plan.plan().changes)

    def _as_left(self, plan: JournalledPlan) -> JournalledPlan:
        """The same plan, with the changes of later ones that stay in what it has left behind."""
        changes = [dict(one) for one in plan.document["changes"]]
        verified = dict(plan.verified)
        for later in (change for one in reversed(self._left) for change in one.document["changes"]):
            for one in changes:
                if (one["kind"], one["name"]) == (later["kind"], later["name"]) and one["after"] and later["after"]:
                    one["after"] = joined(one["after"], later["after"])
                    if seen := verified.get(resource := Resource(one["kind"], one["name"])):
                        verified[resource] = joined(seen, later["after"])
        found = copy(plan)
        found.verified = verified
        found.document = {**plan.document, "changes": changes}
        return found


def plan_rollback(session: Session, playbook: Playbook, record: PlaybookRecord) -> PlaybookPlan:
    """Plan the rollback of a run. Raises UsageError on another cluster, and StalePlan after changes by others."""
    cluster_id = session.cluster.refresh(session.deadline).cluster_id
    refuse_other_cluster(record.cluster_id, cluster_id, f"playbook run {record.run_id}")
    planner, plans = PlaybookPlanner(session), PlansToTakeBack(read_history(Journal()), record.run_id)
    variables = PlaybookVariables(record.parameters)
    found = [
        planned
        for one in steps_to_take_back(playbook.steps, record, variables)
        for planned in _planned(one, planner, plans)
    ]
    return PlaybookPlan(playbook, tuple(found), cluster_id)


def _planned(one: StepToTakeBack, planner: PlaybookPlanner, plans: PlansToTakeBack) -> Iterator[PlannedStep]:
    key, title = one.done.key, one.done.title
    if one.step.undo and plans.needs_own_undo(one):
        sentence = f"the rollback will run the `undo` steps of playbook step {key}"
        yield PlannedStep(key, title, LATER, (sentence,), risk=worst(one.step.undo))
    elif isinstance(one.step.kind, RemoteStep):
        yield PlannedStep(key, title, STAYS, (NO_UNDO,))
    else:
        for plan in plans.of(key):
            try:
                if one.has_no_undo:
                    raise OperationFailed(NO_UNDO)
                back = planner.plan(UndoPlan(plan))
            except OperationFailed as error:
                plans.leave(plan)
                yield PlannedStep(key, title, STAYS, (error.message,))
                continue
            sentences = tuple(step.sentence for step in back.steps) or back.notes
            yield PlannedStep(key, title, CHANGES if back.steps else NOTHING, sentences, back, back.risk)
