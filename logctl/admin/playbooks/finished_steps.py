"""Compares the finished steps of a run with the cluster, when the run continues after an interruption or a pause.

Each setting, quota, ACL, user and topic must be as the run's last change of it left it; anything else is *drift*.
Offsets, leaders and replicas are not compared, because they change without an operator.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any, Final, NamedTuple

from logctl.admin.changes.drift import OnDrift
from logctl.admin.changes.operation import Change, Plan
from logctl.admin.changes.registry import written_operation
from logctl.admin.changes.snapshot import Resource, Snapshot, observe
from logctl.admin.changes.state_check import agrees, state_of
from logctl.admin.contexts.session import Session
from logctl.admin.journal.history import DONE, JournalledPlan, read_history
from logctl.admin.journal.playbook_entries import published_key
from logctl.admin.journal.review import refuse_inconsistent_plan
from logctl.admin.listings.wording import join_names
from logctl.admin.playbooks.model import ChangeStep, Playbook, step_label
from logctl.admin.playbooks.rollback import StepToTakeBack, started_steps
from logctl.admin.playbooks.runs import BEGUN, SKIPPED, PlaybookRecord
from logctl.admin.playbooks.variables import PlaybookVariables
from logctl.admin.playbooks.waits import with_time
from logctl.admin.runner import resolved
from logctl.common.advice import Command
from logctl.common.errors import (
    AccessDenied,
    DeadlineExceeded,
    LogctlError,
    NotFound,
    StalePlan,
    Unreachable,
    UsageError,
)

_SECTIONS: Final = ("configs", "limits", "mechanisms")
_EXISTENCE: Final = ("", "")
_Field = tuple[str, str]
"""A section of a state and a name in that section, or _EXISTENCE."""


class Drift(NamedTuple):
    """What no longer holds of the step `key`."""

    key: str
    difference: str

    def __str__(self) -> str:
        return f"step {step_label(self.key)} no longer holds: {self.difference}"


def find_drift(session: Session, playbook: Playbook, values: Mapping[str, Any], record: PlaybookRecord) -> list[Drift]:
    """Return the drift of the run's finished steps, in their order. Warns of a step that cannot be compared."""
    plans: dict[str | None, list[JournalledPlan]] = {}
    for stored in read_history(record.journal).records:
        plans.setdefault(record.step_of(stored) if stored.steps else None, []).insert(0, stored)
    steps = {step.done.key: step for step in started_steps(playbook.steps, record, PlaybookVariables(values))}
    order = {key: place for place, key in enumerate(record.order)}
    comparison, drift = _Comparison(session), list[Drift]()
    for key in sorted(record.steps, key=lambda key: -order.get(published_key(key), 0)):
        try:
            for stored in plans.get(published_key(key), ()):
                with refuse_inconsistent_plan(stored):
                    drift += (
                        Drift(key, text) for text in comparison.differences(stored.plan(), stored.outcome == DONE)
                    )
            if published_key(key) not in plans and key in steps and (due := _due_again(session, steps[key])):
                drift += (Drift(key, text) for text in comparison.differences(due, is_done=True))
        except (AccessDenied, UsageError, Unreachable, DeadlineExceeded) as error:  # the run may have stopped brokers
            session.cluster.warn_operator(f"step {step_label(key)} was not compared with the cluster: {error.message}")
    return drift[::-1]


def _due_again(session: Session, started: StepToTakeBack) -> Plan | None:
    """Return the present plan of a step that had nothing to do, and therefore has no plan in the journal."""
    kind, variables, session = started.step.kind, started.variables, with_time(session)
    if started.done.state != DONE or not isinstance(kind, ChangeStep) or variables.reads_cluster(kind):
        return None
    if kind.noun in ("acl", "quota", "config"):
        with suppress(LogctlError):  # a later step may have deleted the resource
            operation = resolved(written_operation(kind.noun, kind.verb, variables.arguments(kind, session)), session)
            return operation.plan(observe(session, operation.wants()))._replace(wants=operation.wants())
    return None


class _Comparison:
    """Takes a run's plans from the last to the first, so that the last change of a field is compared."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._changed_later: set[tuple[Resource, _Field]] = set()

    def differences(self, plan: Plan, is_done: bool) -> Iterator[str]:
        wanted = {
            (change.resource, field): value
            for change in plan.without_implied_changes().changes
            for field, value in _lasting_values(change).items()
            if self._changed_later.isdisjoint([(change.resource, field), (change.resource, _EXISTENCE)])
        }
        self._changed_later.update(wanted)
        if wanted and is_done:
            snapshot = observe(with_time(self._session), plan.wants)
            texts = (_difference(snapshot, *place, value) for place, value in wanted.items())
            yield from filter(None, dict.fromkeys(texts))


def _lasting_values(change: Change) -> dict[_Field, object]:
    resource, before, after = change
    if before is None or after is None:
        return {_EXISTENCE: after is not None} if resource.kind in ("acl", "user", "quota", "topic") else {}
    return {
        (section, name): value
        for section in _SECTIONS
        for name, value in (after.get(section) or {}).items()
        if value != (before.get(section) or {}).get(name)
    }


def _difference(snapshot: Snapshot, resource: Resource, field: _Field, wanted: object) -> str:
    """Describe how the field differs from the wanted value, or return ''."""
    with suppress(NotFound):
        snapshot.raise_failure(resource.name)
    seen, (section, name) = state_of(snapshot, resource), field
    if seen is None:
        return "" if wanted in (None, False) else f"{resource} no longer exists"
    if field == _EXISTENCE:  # a new topic with the name of a deleted topic is another topic
        return "" if wanted or resource.kind == "topic" else f"{resource} exists again"
    if agrees(present := seen.get(section) or {}, {name: wanted}, snapshot.types):
        return ""
    return f"{name} of {resource} is now {present.get(name) or 'not set'}"


def drift_refusal(run_id: str, drift: list[Drift]) -> StalePlan:
    """Return the error that stops a run with drift."""
    return StalePlan(
        f"the cluster has changed since playbook run {run_id} stopped or paused: {join_names(drift)}",
        f"{Command(t'playbook resume {run_id} --on-drift revert')} repeats such steps, and `--on-drift keep` "
        "continues without them",
    )


def compared_run(
    session: Session, playbook: Playbook, values: Mapping[str, Any], record: PlaybookRecord, on_drift: OnDrift
) -> PlaybookRecord:
    """Return the run with the steps that are due again. Raises StalePlan for drift, unless the operator has chosen."""
    record = record.copy()
    drift = find_drift(session, playbook, values, record)
    if drift and on_drift is OnDrift.REFUSE:
        raise drift_refusal(record.run_id, drift)
    record.warnings += map(str, drift)
    record.due_again = {entry.key for entry in drift if on_drift is OnDrift.REVERT}
    _forget_last_waits(record, ("check", "pause", "approval") if record.due_again else ("check",))
    for key, step in record.steps.items():
        if any(due == key or due.startswith(f"{key}.") for due in record.due_again):
            record.steps[key] = step._replace(state=BEGUN)
    return record


def _forget_last_waits(record: PlaybookRecord, kinds: tuple[str, ...]) -> None:
    """Make the run repeat the steps of these kinds that lead up to a change which has not started."""
    for key, step in reversed([*record.steps.items()]):
        if step.kind in kinds:
            del record.steps[key]
        elif step.kind in ("pause", "approval") or (step.started and step.kind != "report" and step.state != SKIPPED):
            return
