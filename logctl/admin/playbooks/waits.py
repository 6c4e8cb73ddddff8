"""The waits of a playbook run: pauses, conditions, and the health checks of a step's gate."""

from __future__ import annotations

import time
from typing import Final

from logctl.admin.contexts.session import Session
from logctl.admin.expressions.expressions import shown
from logctl.admin.health.checks import find as findings
from logctl.admin.listings.units import duration_text, iso_time
from logctl.admin.playbooks.events import (
    Events,
    PlaybookSees,
    PlaybookWaits,
)
from logctl.admin.playbooks.messages import with_commands
from logctl.admin.playbooks.model import (
    ROLLBACK,
    CheckStep,
    PlaybookStep,
)
from logctl.admin.playbooks.variables import PlaybookVariables
from logctl.client.deadline import Backoff, Deadline
from logctl.common.advice import Command
from logctl.common.errors import (
    Cancelled,
    DeadlineExceeded,
    Declined,
    OperationFailed,
    Unreachable,
)

_GATE_PATIENCE_S: Final = 300.0
_REPORT_EVERY_S: Final = 10.0


def with_time(session: Session, timeout_s: float | None = None) -> Session:
    """Return the session with a new deadline, which a cancellation of the run ends too."""
    return session.until(Deadline(session.timeout_s if timeout_s is None else timeout_s, whole=session.deadline))


def pause(session: Session, duration_s: float, key: str) -> Events:
    end = with_time(session, duration_s).deadline
    if duration_s >= _REPORT_EVERY_S:
        yield PlaybookSees(key, f"pausing until {iso_time(int(time.time() + duration_s) * 1000).replace('.000', '')}")
    while not (end.expired or end.cancelled):
        yield PlaybookWaits(key, "pausing", end.left_s)
        end.pause(1.0)
    if session.deadline.cancelled:
        raise Cancelled("the playbook run was cancelled during a pause")


def wait_for_condition(session: Session, kind: CheckStep, key: str, variables: PlaybookVariables) -> Events:
    """Wait until the condition holds. The deadline starts anew when a run is resumed."""
    patience = with_time(session, kind.deadline_s).deadline
    backoff, last_seen, next_report_s = Backoff(), "", 0.0
    while True:
        started_s = patience.elapsed_s
        obstacle, seen = _obstacle(session, kind, variables, patience)
        if obstacle is None:
            return True
        if session.deadline.cancelled:
            raise Cancelled("the playbook run was cancelled while it waited for a condition")
        if patience.expired and (kind.query is None or seen is not variables):
            waited = f" after {duration_text(kind.deadline_s * 1000)}" if kind.deadline_s else ""
            otherwise = "" if kind.otherwise is None else shown(seen.filled(kind.otherwise, with_time(session)))
            unmet = f"the step's condition `{kind.condition.text}` does not hold{waited}"
            values = f" (last seen: {obstacle})" if obstacle else ""
            raise OperationFailed(
                f"{with_commands(otherwise) or unmet}{values}",
                "" if otherwise else f"the condition is at {kind.condition.where}",
            )
        if obstacle and obstacle != last_seen and patience.elapsed_s >= next_report_s:
            last_seen, next_report_s = obstacle, patience.elapsed_s + _REPORT_EVERY_S
            yield PlaybookSees(key, f"waiting: {obstacle}")
        yield PlaybookWaits(key, "waiting", patience.left_s)
        if kind.query is not None:
            patience.pause(patience.elapsed_s - started_s)  # topics are read half of the time at most
        backoff.pause(patience)


def _obstacle(
    session: Session, kind: CheckStep, variables: PlaybookVariables, patience: Deadline
) -> tuple[str | None, PlaybookVariables]:
    """Return what keeps the condition from holding, or None, and the variables that were read. A step with a
    deadline also waits for a cluster that does not answer."""
    try:
        seen = variables.with_rows(kind, with_time(session))
        return seen.obstacle(kind, with_time(session)), seen
    except Unreachable, DeadlineExceeded:
        if not kind.deadline_s or (kind.query is not None and patience.expired):
            raise
        return "no complete answer from the cluster", variables


def pass_gate(session: Session, step: PlaybookStep, key: str, *, waits: bool) -> Events:
    """Wait until the checks that the step names find nothing. Unless `waits`, a finding refuses the step."""
    patience = with_time(session, _GATE_PATIENCE_S).deadline
    backoff, last_seen = Backoff(), ""
    while found := findings(session.cluster, step.gate, with_time(session).deadline):
        problems = "; ".join(f"{one.subject}: {one.sentence}" for one in found)
        if not waits or patience.expired:
            verb = "run" if step.on_failure == ROLLBACK else "resume"
            raise Declined(
                f"playbook step {key} was not started because a health check failed: {problems}",
                f"run {Command(t'playbook {verb}')} when {Command('cluster health')} shows that the failed health "
                "check passes",
            )
        if (checks := ", ".join(sorted({finding.check for finding in found}))) != last_seen:
            last_seen = checks
            yield PlaybookSees(key, f"waiting for the health checks: {checks}")
        yield PlaybookWaits(key, problems, patience.left_s)
        backoff.pause(patience)
