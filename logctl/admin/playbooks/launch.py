"""What a front end plans and checks before it starts, resumes or rolls back a playbook run."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from logctl.admin.changes.drift import OnDrift
from logctl.admin.contexts.session import Session
from logctl.admin.expressions.parameters import SECRET, PlaybookParameter
from logctl.admin.journal.history import DONE, RUNNING, UNDONE
from logctl.admin.journal.recorded_clusters import refuse_other_cluster
from logctl.admin.playbooks.consequences import with_consequences
from logctl.admin.playbooks.finished_steps import compared_run
from logctl.admin.playbooks.model import Playbook, has_undo_steps, only_reads, step_label, values_of
from logctl.admin.playbooks.planning import PlaybookPlan, PlaybookPlanner, refuse_other_context
from logctl.admin.playbooks.remote_access import machines
from logctl.admin.playbooks.runs import PlaybookRecord, refusal_to_continue
from logctl.admin.playbooks.shared_runs import foreign_parameters, repeated_run
from logctl.admin.playbooks.takeover import reviewed_run
from logctl.common.advice import Command
from logctl.common.errors import Declined, OperationFailed, UsageError


def plan_run(
    session: Session,
    playbook: Playbook,
    values: Mapping[str, Any],
    record: PlaybookRecord | None = None,
    on_drift: OnDrift = OnDrift.REFUSE,
) -> PlaybookPlan:
    """Plan a new run, or the rest of the run `record`, with the consequences of its steps."""
    refuse_other_context(session, playbook)
    if record is not None:
        cluster_id = session.cluster.refresh(session.deadline).cluster_id
        refuse_other_cluster(record.cluster_id, cluster_id, f"playbook run {record.run_id}")
        record = reviewed_run(session, playbook, values, record, for_rollback=False)
        if record.state != DONE:
            record = compared_run(session, playbook, values, record, on_drift)
            session.deadline.renew()
    planned = PlaybookPlanner(session, record, machines(session, playbook)).whole(playbook, dict(values))
    return with_consequences(planned, session)


def plan_or_continue_run(session: Session, playbook: Playbook, values: Mapping[str, Any]) -> PlaybookPlan:
    """Plan a new run, or on a shared cluster the rest of an interrupted run of the same playbook and parameters."""
    refuse_other_context(session, playbook)
    if record := None if only_reads(playbook.steps) else repeated_run(session, playbook, values):
        refuse_unsettled(record, "continued")
        if record.is_rollback:
            raise refusal_to_continue(record, "its rollback has started")
        session.front_end.note(f"continuing the interrupted run {record.run_id} of {record.by}; --new starts a new run")
    return plan_run(session, playbook, values, record)


def raise_first_refusal(planned: PlaybookPlan) -> None:
    """Raise OperationFailed if a step would be refused."""
    if planned.refusals:
        first = planned.refusals[0]
        message = f"playbook step {step_label(first.key)} would be refused: {first.sentences[0]}"
        raise OperationFailed(message, *first.sentences[1:2])


def refuse_unsettled(record: PlaybookRecord, verb: str) -> None:
    """Raise Declined if the run is still running or was rolled back. `verb` is 'resumed' or 'rolled back'."""
    if record.state == RUNNING:
        raise Declined(
            f"playbook run {record.run_id} cannot be {verb}: process {record.pid} of {record.last_by} is still "
            "running it",
            "wait for the playbook run to finish, or stop its process",
        )
    if record.state == UNDONE:
        raise Declined(f"playbook run {record.run_id} cannot be {verb}: the run was already rolled back")


def refuse_unseen_work(record: PlaybookRecord, wanted: str) -> None:
    """Raise Declined if 'last' stands for a run that has entries of another machine: a script expects none."""
    if wanted == "last" and record.has_foreign_entries:
        raise Declined(
            f"this machine's last playbook run was continued on another machine, and its state is {record.state}",
            f"give the id {record.run_id} in place of 'last'",
        )


def refuse_begun_rollback(record: PlaybookRecord) -> None:
    """Raise Declined for a run that cannot be resumed because its rollback has started."""
    if record.is_rollback:
        raise Declined(
            f"playbook run {record.run_id} cannot be resumed: its rollback has started",
            f"finish the rollback with {Command(t'playbook rollback {record.run_id}')}",
        )


def recorded_values(
    playbook: Playbook,
    record: PlaybookRecord,
    given: Mapping[str, Any],
    ask: Callable[[PlaybookParameter], str | None] = lambda parameter: None,
    *,
    for_rollback: bool = False,
) -> dict[str, Any]:
    """Return the parameters of an earlier run. Its secrets are not in the journal, so they are `given` or asked for."""
    secrets = {
        parameter.name: parameter
        for parameter in playbook.parameters
        if parameter.type == SECRET and record.parameters.get(parameter.name, parameter.required)
    }
    if given and not playbook.steps:
        raise UsageError(f"playbook run {record.run_id} takes parameters only with its playbook", "add --playbook FILE")
    repeatable = {parameter.name for parameter in playbook.parameters if record.is_foreign and parameter.type != SECRET}
    if others := sorted(given.keys() - secrets.keys() - repeatable):
        raise UsageError(
            f"cannot set {others[0]!r}: playbook run {record.run_id} uses no secret parameter of that name",
            "pass only secret parameters when you resume or roll back a playbook run; the other parameters keep "
            "the values that the run started with",
        )
    if for_rollback and not (has_undo_steps(playbook.steps) or given.keys() & repeatable):
        return {}  # changes are undone from the journal, so no expression is evaluated
    recorded = foreign_parameters(playbook, record, given) if record.is_foreign else record.parameters
    values = {parameter.name: recorded.get(parameter.name) for parameter in playbook.parameters}
    for name, parameter in secrets.items():
        values[name] = given[name] if name in given else ask(parameter)
        if values[name] is None:
            raise UsageError(
                f"the secret parameter {name} was not saved with the playbook run", f"add -p {name}=env:VARIABLE"
            )
    return values_of(playbook, values)
