"""Taking back a run of a playbook: which steps, in which order, and the plan of it."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import nullcontext
from copy import copy
from typing import Any, Final, NamedTuple

from logctl.admin.changes.events import GateRefusal
from logctl.admin.changes.operation import overlaid
from logctl.admin.changes.snapshot import Resource
from logctl.admin.contexts.session import Session
from logctl.admin.journal.history import DONE, UNDONE, History, JournalledPlan, read_history
from logctl.admin.journal.playbook_entries import published_key
from logctl.admin.journal.recorded_clusters import refuse_other_cluster
from logctl.admin.journal.review import refuse_inconsistent_plan
from logctl.admin.journal.undo import UndoPlan
from logctl.admin.playbooks.model import (
    OWN_UNDO,
    UNCHANGED,
    WITHOUT_UNDO,
    ChangeStep,
    LoopStep,
    Playbook,
    PlaybookStep,
    RemoteStep,
    default_title,
)
from logctl.admin.playbooks.planning import CHANGES, LATER, NOTHING, PlannedStep, PlaybookPlan, PlaybookPlanner, worst
from logctl.admin.playbooks.remote_access import machines
from logctl.admin.playbooks.runs import BEGUN, FAILED, STAYS, TAKEN_BACK, PlaybookRecord, PlaybookStepRecord
from logctl.admin.playbooks.takeover import reviewed_run
from logctl.admin.playbooks.variables import PlaybookVariables, keyed_items
from logctl.common.advice import Command
from logctl.common.errors import Declined, LogctlError, OperationFailed, StalePlan

NO_UNDO: Final = "the playbook defines no undo for this step"


class StepToTakeBack(NamedTuple):
    """`variables`: those that the step had, with what was registered. `stays`: what cannot be undone without the
    playbook."""

    done: PlaybookStepRecord
    step: PlaybookStep
    variables: PlaybookVariables
    stays: str = ""

    @property
    def has_no_undo(self) -> bool:
        """Does the playbook leave it as it is?"""
        return not self.step.undo and (self.step.undo is not None or isinstance(self.step.kind, RemoteStep))


def steps_to_take_back(
    playbook: Playbook, record: PlaybookRecord, values: dict[str, Any], plans: PlansToTakeBack
) -> list[StepToTakeBack]:
    """Return the steps that were done or begun, the last step first. The journal stands in for a missing playbook, and
    for the items of another machine's loop."""
    steps = list(started_steps(playbook.steps, record, PlaybookVariables(values)))
    if not record.has_foreign_entries:
        return steps
    by_key = {published_key(step.done.key): step for step in steps}
    for done in record.steps.values():
        is_unknown = (not playbook.steps or "=" in done.key) and ".undo." not in done.key
        has_effect = plans.has_any(done.key) or (done.undo and done.started and done.value != UNCHANGED)
        if is_unknown and has_effect and done.state in (BEGUN, DONE, FAILED, STAYS):
            by_key.setdefault(published_key(done.key), _from_journal(done, record.run_id))
    return [by_key[key] for key in reversed({**record.order, **by_key}) if key in by_key]


def _from_journal(done: PlaybookStepRecord, run_id: str) -> StepToTakeBack:
    reasons = {
        OWN_UNDO: "the step's `undo` steps need the playbook: "
        f"run {Command(t'playbook rollback {run_id} --playbook FILE')}",
        WITHOUT_UNDO: NO_UNDO,
    }
    step = PlaybookStep(done.title, ChangeStep("", "", {}), undo=() if done.undo == WITHOUT_UNDO else None)
    return StepToTakeBack(done, step, PlaybookVariables({}), reasons.get(done.undo, ""))


def started_steps(
    steps: Sequence[PlaybookStep], record: PlaybookRecord, variables: PlaybookVariables, prefix: str = ""
) -> Iterator[StepToTakeBack]:
    """Yield the steps that may have had an effect, the last step first. A loop's own `undo` precedes its steps."""
    keyed = [(f"{prefix}{number}", step) for number, step in enumerate(steps, 1)]
    for key, step in keyed:
        if step.register and key in record.steps:
            variables.values[step.register] = record.steps[key].value
    for key, step in reversed(keyed):
        if isinstance(step.kind, LoopStep):
            loop = record.steps.get(key) or PlaybookStepRecord(key, default_title(step.kind), BEGUN)
            if step.undo and record.items.get(key) and loop.state != TAKEN_BACK:
                yield StepToTakeBack(loop._replace(value=None), step, variables)
            for name, item in reversed([*keyed_items(key, step.kind, record.items.get(key, []))]):
                inner = variables.inside(step.kind.variable, item)
                yield from started_steps(step.kind.steps, record, inner, name)
        elif key in record.steps and _has_done_something(step, record.steps[key], record.has_foreign_entries):
            yield StepToTakeBack(record.steps[key], step, variables)


def _has_done_something(step: PlaybookStep, record: PlaybookStepRecord, is_shared: bool) -> bool:
    """Return whether there may be something to undo. What stayed on one machine may be reversible on another."""
    if not record.started or not (record.state in (BEGUN, DONE, FAILED) or (is_shared and record.state == STAYS)):
        return False
    return bool(step.undo) or isinstance(step.kind, ChangeStep | RemoteStep)


class PlansToTakeBack:
    """The plans that a run has carried out, asked for from the last step to the first.

    What a step did to a resource that an earlier step has created goes with it: taking back the creation removes it.
    The earlier plan then has to expect what the later ones have left."""

    def __init__(self, history: History, record: PlaybookRecord) -> None:
        self._keys = {plan.plan_id: key for plan in history.records if (key := record.step_of(plan))}
        self._plans = [
            one for one in history.records if one.plan_id in self._keys and one.steps and one.state != UNDONE
        ]
        self._left: list[JournalledPlan] = []
        self.stale: list[str] = []
        """Why plans stay that could be undone if their resources had not changed since."""

    def of(self, key: str) -> Iterator[JournalledPlan]:
        """Those of a step, the last first, each to be taken back before the next is asked for."""
        for plan in [one for one in reversed(self._plans) if self._keys[one.plan_id] == published_key(key)]:
            with refuse_inconsistent_plan(plan) if plan.is_foreign else nullcontext():
                left = None if self._goes_with_earlier(plan) else self._as_left(plan)
            if left is None:
                self._left.append(plan)
            else:
                yield left

    def has_any(self, key: str) -> bool:
        """Return whether the step had made a change that was still in effect when the rollback began."""
        return any(self._keys[plan.plan_id] == published_key(key) for plan in self._plans)

    def needs_own_undo(self, taken: StepToTakeBack) -> bool:
        """Return whether the step has `undo` steps, and is not a change that had nothing to do."""
        return bool(taken.step.undo) and (taken.done.value != UNCHANGED or self.has_any(taken.done.key))

    def leave(self, plan: JournalledPlan, reason: LogctlError) -> None:
        """Note that the plan is not undone. Earlier plans then expect its values, unless those have changed since."""
        if isinstance(reason, StalePlan):
            self.stale.append("; ".join(filter(None, (reason.message, reason.hint))))
        else:
            self._left.append(plan)

    def _goes_with_earlier(self, plan: JournalledPlan) -> bool:
        if plan.is_foreign and not plan.document["changes"]:
            return False  # the changes of machines and services are not shared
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
                    one["after"] = overlaid(one["after"], later["after"])
                    if seen := verified.get(resource := Resource(one["kind"], one["name"])):
                        verified[resource] = overlaid(seen, later["after"])
        found = copy(plan)
        found.verified = verified
        found.document = {**plan.document, "changes": changes}
        return found


def plan_rollback(session: Session, playbook: Playbook, values: dict[str, Any], record: PlaybookRecord) -> PlaybookPlan:
    """Plan the rollback of a run. Raises UsageError on another cluster."""
    cluster_id = session.cluster.refresh(session.deadline).cluster_id
    refuse_other_cluster(record.cluster_id, cluster_id, f"playbook run {record.run_id}")
    record = reviewed_run(session, playbook, values, record, for_rollback=True)
    planner = PlaybookPlanner(session, record, machines(session, playbook))
    plans = PlansToTakeBack(read_history(record.journal), record)
    found: list[PlannedStep] = []
    for one in steps_to_take_back(playbook, record, values, plans):
        if record.has_foreign_entries and plans.needs_own_undo(one):
            found += planner.undo_steps(playbook, one.step, one.done.key, one.variables.values)
        else:
            found += _planned(one, planner, plans)
        if one.stays and (stays := PlannedStep(one.done.key, one.done.title, STAYS, (one.stays,))) not in found:
            found.append(stays)
    return PlaybookPlan(playbook, tuple(found), cluster_id, record)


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
            except GateRefusal:
                raise  # the step can be undone once the gate is open
            except (Declined, OperationFailed, StalePlan) as error:
                plans.leave(plan, error)
                yield PlannedStep(key, title, STAYS, (error.message,))
                continue
            sentences = tuple(step.sentence for step in back.steps) or back.notes
            yield PlannedStep(key, title, CHANGES if back.steps else NOTHING, sentences, back, back.risk)
