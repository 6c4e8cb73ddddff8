"""Checks what other machines report of a run, before this machine resumes the run or rolls it back.

Any writer of the shared journal can report that a step is done, what the step registered, and which items a loop has.
The report is compared with the playbook and the live cluster. What cannot be confirmed is a *doubt*. The preview names
each doubt. A doubt is refused if it would reach a machine, a file or an address, or if no operator has chosen the run.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple, NoReturn

from logctl.admin.changes.plan_files import secrets_missing
from logctl.admin.changes.risk import Risk
from logctl.admin.contexts.session import Session
from logctl.admin.expressions.expressions import names_in, shown
from logctl.admin.journal.history import DONE, read_history
from logctl.admin.journal.playbook_entries import parameters_digest, published_item, published_key
from logctl.admin.playbooks.model import (
    ApprovalStep,
    CheckStep,
    LoopStep,
    Playbook,
    PlaybookStep,
    RemoteStep,
    has_undo_steps,
)
from logctl.admin.playbooks.planning import worst
from logctl.admin.playbooks.reach import acts_outside
from logctl.admin.playbooks.remote_access import machines
from logctl.admin.playbooks.runs import SKIPPED, TAKEN_BACK, PlaybookRecord, plans_of, refusal_to_continue
from logctl.admin.playbooks.variables import PlaybookVariables, keyed_items
from logctl.security.secrets import HIDDEN, Secret


class _Scope(NamedTuple):
    """`reported`: the variables that another machine has registered. `doubt`: about the item of an enclosing loop."""

    variables: PlaybookVariables
    reported: frozenset[str] = frozenset()
    doubt: str = ""


def reviewed_run(
    session: Session, playbook: Playbook, values: Mapping[str, Any], record: PlaybookRecord, *, for_rollback: bool
) -> PlaybookRecord:
    """Return the run as this machine continues it, with the warnings for its preview. Raises Declined."""
    if not (record.has_foreign_entries or record.is_repeated):
        return record
    record = record.copy()
    if record.has_foreign_entries:
        record.warnings.append(
            f"the progress of run {record.run_id} was read from the shared journal, which names {record.last_by} as "
            "its author; check the steps below"
        )
    if record.is_foreign and values and not record.is_repeated:
        pairs = ", ".join(f"{name}={shown(value)}" for name, value in values.items() if value is not None)
        is_same = parameters_digest(values) == record.parameters_digest
        record.warnings.append(f"the parameters {'are' if is_same else 'differ from those of the run'}: {pairs}")
    _Review(session, playbook, record, for_rollback).run(playbook.steps, values)
    return record


class _Review:
    def __init__(self, session: Session, playbook: Playbook, record: PlaybookRecord, for_rollback: bool) -> None:
        self._session, self._record, self._for_rollback = session, record, for_rollback
        self._nodes = machines(session, playbook)
        self._history = read_history(record.journal)
        self._reported_checks: list[str] = []

    def run(self, steps: Sequence[PlaybookStep], values: Mapping[str, Any]) -> None:
        self._steps(steps, "", _Scope(PlaybookVariables(values)))

    def _steps(self, steps: Sequence[PlaybookStep], prefix: str, scope: _Scope) -> None:
        for number, step in enumerate(steps, 1):
            key = f"{prefix}{number}"
            is_reported = self._adopt(step, key)
            done = self._record.steps.get(key)
            if not self._for_rollback:
                self._resumed(step, key, scope, is_reported)
            if step.register and done and (self._for_rollback or self._record.is_over(key)):
                scope.variables.values[step.register] = done.value
                scope = scope._replace(reported=scope.reported | {step.register}) if is_reported else scope
            if self._for_rollback and isinstance(step.kind, LoopStep) and has_undo_steps((step,)):
                self._loop(step.kind, key, scope)
                self._steps_of_undo(step, key, scope)
            elif self._for_rollback and done and done.started and done.state not in (SKIPPED, TAKEN_BACK):
                self._steps_of_undo(step, key, scope)

    def _steps_of_undo(self, step: PlaybookStep, key: str, scope: _Scope) -> None:
        """Review a step's `undo`, whose own steps run forwards."""
        self._for_rollback = False
        self._steps(step.undo or (), f"{key}.undo.", scope)
        self._for_rollback = True

    def _adopt(self, step: PlaybookStep, key: str) -> bool:
        """Put another machine's report of the step under the step's key, and return whether there is such a report."""
        record, public = self._record, published_key(key)
        if public not in record.reported or public in record.finished_here:
            return False
        report = (record.steps.pop(public, None) or record.steps[key])._replace(key=key)
        if isinstance(step.title, str):
            report = report._replace(title=step.title)
        if isinstance(step.kind, RemoteStep) and report.state != SKIPPED:
            report = report._replace(value=HIDDEN)
        record.steps[key] = report
        plans = plans_of(self._history, record, key)
        if plans and plans[-1].state == DONE and not record.is_over(key):
            record.steps[key] = report._replace(state=DONE, value={"changed": True}, started=True)
        return True

    def _resumed(self, step: PlaybookStep, key: str, scope: _Scope, is_reported: bool) -> None:
        record = self._record
        if is_reported and isinstance(step.kind, ApprovalStep):
            del record.steps[key]
        if record.is_over(key):
            if is_reported and isinstance(step.kind, CheckStep):
                self._reported_checks.append(key)
            if record.is_repeated and any(isinstance(scope.variables.values.get(n), Secret) for n in names_in(step)):
                self._refuse(f"step {key} has used a secret, which may differ from the secret given now")
            return
        has_items = published_key(key) in record.reported_items and key not in record.items
        is_begun_elsewhere = has_items or (is_reported and record.has_started(key))
        if is_begun_elsewhere and step.when is not None and not scope.variables.truth(step.when, self._session):
            self._doubt(step, key, f"step {key} is reported as begun, but its condition `{step.when.text}` is false")
        if isinstance(step.kind, LoopStep) and (has_items or key in record.items):
            self._check_variables(step._replace(kind=step.kind._replace(steps=())), key, scope)
            self._loop(step.kind, key, scope)
            return
        self._check_variables(step, key, scope)
        if scope.doubt:
            self._doubt(step, key, scope.doubt)
        if acts_outside(step) or worst([step]) is Risk.DESTRUCTIVE:
            while self._reported_checks:
                del record.steps[self._reported_checks.pop()]

    def _check_variables(self, step: PlaybookStep, key: str, scope: _Scope) -> None:
        """Check the reported results that a remaining step reads. The preview shows the effect of a condition."""
        for name in sorted(names_in([step.title, step.when, step.kind]) & scope.reported):
            if secrets_missing(value := scope.variables.values[name]):
                self._refuse(f"step {key} reads `{name}`, the output of a command, which is not shared")
            if acts_outside(step) and (self._record.is_repeated or name in names_in(step.kind)):
                self._doubt(step, key, f"`{name}` is reported as {shown(value)}")

    def _loop(self, loop: LoopStep, key: str, scope: _Scope) -> None:
        record = self._record
        if key in record.items:
            items = [(item, "") for item in record.items[key]]
        elif published_key(key) in record.reported_items:
            items = list(self._items(loop, key, scope.variables))
            record.items[key] = [item for item, _ in items]
        else:
            return
        for (prefix, item), (_, doubt) in zip(keyed_items(key, loop, record.items[key]), items, strict=True):
            inner = _Scope(scope.variables.inside(loop.variable, item), scope.reported, doubt or scope.doubt)
            self._steps(loop.steps, prefix, inner)

    def _items(self, loop: LoopStep, key: str, variables: PlaybookVariables) -> Iterator[tuple[Any, str]]:
        """Yield the items of a loop that another machine began, each with its doubt. An item may hold the value that a
        later step restores, so the present item replaces the reported item only if the two are equal."""
        present = variables.items(loop, self._session, self._nodes)
        if not (fields := variables.shared_fields(loop)):
            yield from ((item, "") for item in present)
            return
        unused: dict[str, list[Any]] = {}
        for item in present:
            unused.setdefault(shown([published_item(item, fields)]), []).append(item)
        for item in self._record.reported_items[published_key(key)]:
            if equal := unused.get(shown([item])):
                yield equal.pop(0), ""
            elif loop.noun == "partition" and not (isinstance(item, dict) and {"topic", "number"} <= item.keys()):
                self._refuse(f"the reported items of step {key} are no partitions")
            else:
                yield item, f"step {key} has the reported item {shown(item)}, which the cluster does not show now"

    def _doubt(self, step: PlaybookStep, key: str, doubt: str) -> None:
        if acts_outside(step):
            self._refuse(f"{doubt}, and step {key} reaches beyond the cluster")
        if self._record.is_repeated:
            self._refuse(doubt)
        self._record.warnings.append(doubt)

    def _refuse(self, reason: str) -> NoReturn:
        raise refusal_to_continue(self._record, reason)
