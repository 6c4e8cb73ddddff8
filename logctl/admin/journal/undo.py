"""Undoes a plan: the undo step of each step that was done, the last one first, planned against the present cluster.

Each change is reversed: its `before` is the present state, its `after` the state before the plan. What was changed
since by others is not touched, nor is a topic that was deleted and made again under the same name meanwhile.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any, NamedTuple

from logctl.admin.changes.action import action_facts
from logctl.admin.changes.consequence import not_undone
from logctl.admin.changes.operation import (
    SAVE_FIRST,
    Change,
    DeletionBackup,
    Plan,
    Risk,
    Step,
    Undo,
    refuse_other_services,
)
from logctl.admin.changes.plan_files import secrets_missing
from logctl.admin.changes.resource_kinds import kind_of_action, resource_kind
from logctl.admin.changes.reversibility import (
    needing_undo,
    nodes_gone,
    undo_obstacle,
)
from logctl.admin.changes.snapshot import BY_STEP, IN_PROGRESS, Resource, Snapshot, SnapshotRequest, State, merged
from logctl.admin.changes.state_check import (
    ChangeState,
    about,
    agrees,
    stale,
    standings,
    state_of,
    vanished_warnings,
)
from logctl.admin.contexts.target import ClusterTarget
from logctl.admin.journal.history import FAILED, JournalledPlan, StepRecord
from logctl.admin.journal.recorded_clusters import made_on_copy, refuse_other_cluster
from logctl.admin.journal.shared_actions import AUTHOR_SAVES
from logctl.admin.journal.unrecorded import unrecorded_settings
from logctl.admin.listings.wording import join_names, with_noun
from logctl.admin.plugins import hooks
from logctl.common.advice import Command
from logctl.common.errors import OperationFailed, PartialFailure, StalePlan, UsageError


class UndoPlan(NamedTuple):
    """Undo what was done of a plan in the journal. For another machine's plan, see `review.py`."""

    record: JournalledPlan
    target: ClusterTarget = ClusterTarget()
    """The flags for the commands that a refusal suggests."""
    backup_store: str | None = None
    """The operator's own store, in which those commands find deleted topics."""

    def check(self) -> None:
        """Check the arguments without a request to the cluster. Raises UsageError."""
        self.record.plan()

    def wants(self) -> SnapshotRequest:
        if not self.record.is_foreign:
            return self.record.plan().wants
        from logctl.admin.journal.review import claimed_plan, review_wants

        with self._taking_over():
            claimed = claimed_plan(self.record)
            return merged([claimed.wants, review_wants(step.undo for step in claimed.steps if step.undo)])

    def plan(self, snapshot: Snapshot) -> Plan:
        """Plan the undo. Raises StalePlan if a resource has changed since the plan, OperationFailed if no completed
        step is reversible, and UsageError on another cluster."""
        from logctl.admin.journal.review import claimed_plan, reviewed, with_claimed_author

        record = self.record
        if not record.is_foreign:
            return with_claimed_author(self._reversed(record.plan(), snapshot), record)
        with self._taking_over():
            claimed = claimed_plan(record)
            settings = {
                entity: snapshot.settings[entity] for entity in snapshot.settings.keys() & claimed.wants.settings
            }
            due = self._without_restores(claimed, snapshot._replace(settings=settings))
            undo, _ = reviewed(record, due, snapshot)
        undo = undo._replace(
            title=f"{undo.title}, to undo {record.plan_id}",
            undoes=record.plan_id,
            refusal=due.refusal,
            aims={**undo.aims, **due.aims},
            consequences=(*undo.consequences, *due.not_undone),
            notes=() if undo.steps else due.notes or (f"plan {record.plan_id} has nothing to undo",),
        )
        return with_claimed_author(undo, record)

    @contextmanager
    def _taking_over(self) -> Iterator[None]:
        """Refuse a plan that is nonsense, and add the way to its saved records if the plan cannot be taken over."""
        from logctl.admin.journal.review import OnlyListed, refuse_inconsistent_plan

        with refuse_inconsistent_plan(self.record):
            try:
                yield
            except OnlyListed as error:
                steps = self._sent_steps(self.record.plan())
                if saved_hint := self._saved_hint(steps):
                    error.hint = f"{saved_hint}{self._other_steps_hint(steps)}; or {error.hint}"
                elif self.record.is_of_state_files:
                    error.hint = f"revert the edit in the state files, and apply the files; or {error.hint}"
                raise

    def _sent_steps(self, plan: Plan) -> list[Step]:
        """Return the steps that may have changed something, also those whose outcome the journal lacks."""
        return [step for number, step in enumerate(plan.steps) if _may_have_effect(step, self.record.step(number))]

    def _other_steps_hint(self, steps: Iterable[Step]) -> str:
        """Return a clause about the steps that a restore leaves in effect, or '' if there are none."""
        others = [
            f"{action_facts(step.action).text} ({join_names(step.about)})"
            for step in steps
            if not _deletes_records(step)
        ]
        remedy = "revert the state files and apply them" if self.record.is_of_state_files else "use their own commands"
        return f"; the other steps stay in effect: {', '.join(others)}; to take them back, {remedy}" if others else ""

    def _without_restores(self, claimed: Plan, snapshot: Snapshot) -> Plan:
        """Return the undo of another machine's plan, which leaves out the saved topics and names their restores. The
        plan may be forged, so no store of its choice is read. If only those topics are left, raises OperationFailed,
        or StalePlan for a topic that exists again."""
        saved = [step for step in self._sent_steps(claimed) if action_facts(step.action).deletes_topic and _saves(step)]
        topics = {Resource("topic", step.arguments["name"]) for step in saved}
        changes = tuple(change for change in claimed.changes if change.resource not in topics)
        reasons = [(step, reason) for step in saved if (reason := _restore_reason(step, snapshot))]
        hint = self._saved_hint(step for step, _ in reasons)
        try:
            undo = self._reversed(claimed._replace(changes=changes), snapshot)
        except (OperationFailed, StalePlan) as error:
            error.hint = "; ".join(filter(None, (error.hint, hint)))
            raise
        if reasons and not undo.steps:
            message = f"plan {self.record.plan_id} cannot be undone: {'; '.join(reason for _, reason in reasons)}"
            exists_again = any(step.arguments["name"] in snapshot.topics for step, _ in reasons)
            raise StalePlan(message, hint) if exists_again else OperationFailed(message, hint)
        left_out = ("; ".join(filter(None, (reason, self._saved_hint([step])))) for step, reason in reasons)
        if missing := [step for step in saved if step.arguments["name"] not in snapshot.topics]:
            names = with_noun("topic", [step.arguments["name"] for step in missing])
            message = f"plan {self.record.plan_id} is undone only in part, because only a restore brings back {names}"
            undo = undo._replace(refusal=PartialFailure(message, [], self._saved_hint(missing)))
        return undo._replace(consequences=(*not_undone(left_out), *undo.consequences))

    def _saved_hint(self, steps: Iterable[Step]) -> str:
        """Return how a backup brings back the records that the steps deleted, or '' if no backup can."""
        deleting = [step for step in steps if _deletes_records(step)]
        backups = hooks(lambda plugin: plugin.deletion_backup, DeletionBackup) if deleting else []
        return "; ".join(backup.restore_hint(deleting, self.target, self.backup_store) for backup in backups)

    def _reversed(self, plan: Plan, snapshot: Snapshot) -> Plan:
        plan = plan._replace(changes=tuple(_restorable(self._as_created(change)) for change in plan.changes))
        refuse_other_cluster(plan.cluster_id, snapshot.cluster_id, f"plan {self.record.plan_id}")
        brokers = [(broker.address.host, broker.address.port) for broker in snapshot.brokers.values()]
        if made_on_copy(plan.cluster_id, brokers)(self.record):
            raise UsageError(
                f"plan {self.record.plan_id} was made on another copy of this cluster's data folder",
                f"connect to that copy with -b {self.record.bootstrap}",
            )
        refuse_other_services(plan, snapshot, f"plan {self.record.plan_id}")
        sent = [number for number, step in enumerate(plan.steps) if _may_have_effect(step, self.record.step(number))]
        there = self._resources_to_undo(plan, sent, snapshot)
        steps = [plan.steps[number] for number in reversed(sent) if there.intersection(about(plan, plan.steps[number]))]
        gone = nodes_gone(steps)
        obstacles = ((step, undo_obstacle(step, gone)) for step in needing_undo(plan, steps))
        hopeless = [(step, reason) for step, reason in obstacles if reason]
        lasting = [step for step in steps if undo_obstacle(step, gone)]
        partial = [step for step in lasting if action_facts(step.action).lasting_fields]  # other fields can go back
        lost = {resource for step in lasting if step not in partial for resource in about(plan, step)}
        kept = [step for step in steps if step not in partial and not lost.intersection(about(plan, step))]
        fixed = {one: action_facts(step.action).lasting_fields for step in partial for one in about(plan, step)}
        lost |= set(fixed).difference(*(about(plan, step) for step in kept))
        reasons = tuple(dict.fromkeys(f"{step.sentence}: {reason}" for step, reason in hopeless))
        if reasons and not kept:
            raise OperationFailed(
                f"plan {self.record.plan_id} cannot be undone: {'; '.join(reasons)}", self._saved_hint(steps)
            )
        unrecorded = tuple(unrecorded_settings(plan, self.record.verified, snapshot, if_unread=not steps))
        if unrecorded and not steps:
            hint = f"set the earlier value with {Command('config set')}"
            raise OperationFailed(f"plan {self.record.plan_id} cannot be undone: {'; '.join(unrecorded)}", hint)
        changes = [
            _without_fields(change, fixed[change.resource]) if change.resource in fixed else change
            for change in reversed(plan.changes)
            if change.resource in there - lost
        ]
        left_out = (
            "; ".join(filter(None, (f'cannot undo "{step.sentence}": {reason}', self._saved_hint([step]))))
            for step, reason in hopeless
        )
        undo = Plan(
            f"undo {self.record.plan_id}: {plan.title}",
            changes=tuple(_reversed_change(change, state_of(snapshot, change.resource)) for change in changes),
            steps=tuple(_undo_step(plan, step) for step in kept),
            notes=() if steps else (self._nothing_to_undo(plan, snapshot),),
            consequences=not_undone((*left_out, *unrecorded, *vanished_warnings(plan, snapshot))),
            cluster_id=plan.cluster_id if plan.wants.needs_no_broker else snapshot.cluster_id,
            wants=plan.wants,
            undoes=self.record.plan_id,
        )
        for kind in dict.fromkeys(change.resource.kind for change in changes):
            if undo_aims := resource_kind(kind).undo_aims:
                undo = undo._replace(aims={**undo.aims, **undo_aims(plan)})
            if fit_undo := resource_kind(kind).fit_undo:
                undo = fit_undo(undo, snapshot)
        return undo

    def _nothing_to_undo(self, plan: Plan, snapshot: Snapshot) -> str:
        """Return the note of an undo without steps, with the reason."""
        verified = self.record.verified
        had_effect = any(
            resource in verified and before != after and not agrees(verified[resource], before, snapshot.types)
            for resource, before, after in plan.changes
        )
        is_reverted = had_effect and not vanished_warnings(plan, snapshot)
        reason = "a later change has already reverted the plan" if is_reverted else "none of its steps is in effect"
        return f"plan {self.record.plan_id} has nothing to undo: {reason}"

    def _as_created(self, change: Change) -> Change:
        """Return a topic's creation with its verified result, which lacks whatever the cluster has ignored."""
        seen = self.record.verified.get(change.resource)
        if change.resource.kind == "topic" and change.before is None and change.after and seen:
            return change._replace(after=_only(seen, change.after))
        return change

    def _resources_to_undo(self, plan: Plan, sent: list[int], snapshot: Snapshot) -> set[Resource]:
        touched = {resource for number in sent for resource in about(plan, plan.steps[number])}
        there = plan._replace(changes=tuple(change for change in plan.changes if change.resource in touched))
        for kind in dict.fromkeys(change.resource.kind for change in there.changes):
            if check := resource_kind(kind).check_undo:
                check([change for change in there.changes if change.resource.kind == kind], snapshot, self.target)
        done = self.record.done
        due = {
            resource for number, step in enumerate(plan.steps) if number not in done for resource in about(plan, step)
        }
        try:
            states = standings(there, snapshot, applied=touched - due)
        except StalePlan as error:
            hint = f"undo the later change first (see {Command('audit list')}), or make the wanted change directly"
            saved_hint = self._saved_hint(plan.steps[number] for number in sent if _saves(plan.steps[number]))
            raise StalePlan(error.message, saved_hint or hint) from error
        self._refuse_made_again(there, snapshot)
        begun = {resource for resource in states if (state_of(snapshot, resource) or {}).get(IN_PROGRESS)}
        untouched = ChangeState.OPEN, ChangeState.VANISHED
        return begun | {resource for resource, standing in states.items() if standing not in untouched}

    def _refuse_made_again(self, plan: Plan, snapshot: Snapshot) -> None:
        """Raise StalePlan if a resource has another id than when the plan was verified: the resource was created
        again."""
        moved = []
        for change in plan.changes:
            seen, left = state_of(snapshot, change.resource), self.record.verified.get(change.resource)
            if seen is not None and left is not None and "id" in left and seen.get("id") != left["id"]:
                moved.append((change._replace(before=left), seen))
        if moved:
            raise stale(moved)


def _saves(step: Step) -> bool:
    """Return whether the step saves records before it deletes them, here or on another machine."""
    return SAVE_FIRST in step.arguments or bool(step.arguments.get(AUTHOR_SAVES))


def _deletes_records(step: Step) -> bool:
    """Return whether the step deletes records that a backup may have."""
    return _saves(step) or action_facts(step.action).deletes_topic


def _restore_reason(deletion: Step, snapshot: Snapshot) -> str:
    """Return why another machine's deletion of a saved topic needs a restore; '' if the topic was not deleted."""
    topic = Resource("topic", deletion.arguments["name"])
    if (seen := state_of(snapshot, topic)) is None:
        return f"{topic} was saved and deleted on another machine, so only a restore brings it back"
    if seen["id"] != deletion.arguments.get("id", seen["id"]):
        return f"{topic} was deleted and exists again, with its saved records only if it was restored"
    return ""


def _restorable(change: Change) -> Change:
    """Return a deletion without the fields that its undo cannot bring back; any other change as it is."""
    if change.before is None or change.after is not None:
        return change
    lost = resource_kind(change.resource.kind).not_restored
    return change._replace(before={name: value for name, value in change.before.items() if name not in lost})


def _without_fields(change: Change, fields: Collection[str]) -> Change:
    before, after = ({key: value for key, value in (state or {}).items() if key not in fields} for state in change[1:])
    return change._replace(before=before, after=after)


def _may_have_effect(step: Step, record: StepRecord) -> bool:
    """Return whether the step may have changed something. The steps of some kinds can take effect and still fail."""
    if record.state == FAILED:
        kind = kind_of_action(step.action)
        return kind.applies_despite_failure and bool(step.undo or kind.check_undo)
    return record.state != "not begun"


def _undo_step(plan: Plan, step: Step) -> Step:
    assert step.undo is not None
    back = step.undo
    again = back.risk is not Risk.DESTRUCTIVE or action_facts(back.action).is_restorable
    again = again and not secrets_missing(step.arguments)
    redo = Undo(step.action, step.sentence, step.arguments, step.risk) if again else None
    return Step(back.action, back.sentence, back.arguments, back.risk, about(plan, step), redo, step.gates)


def _reversed_change(change: Change, seen: State) -> Change:
    if seen is None or change.after is None:
        return Change(change.resource, seen, change.before)
    now = _only(seen, change.after)
    if "id" in seen:
        now["id"] = seen["id"]
    if BY_STEP in change.after:
        return Change(change.resource, now, {**(change.before or {}), BY_STEP: True})
    return Change(change.resource, now, change.before)


def _only(seen: Mapping[str, Any], named: Mapping[str, Any]) -> dict[str, Any]:
    """Return the part of `seen` whose keys are in `named`."""
    return {
        key: _only(seen.get(key) or {}, value) if isinstance(value, Mapping) else seen.get(key)
        for key, value in named.items()
    }
