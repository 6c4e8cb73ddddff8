"""Jobs that undo or resume a plan of the journal."""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.admin.changes.history import read_history
from logctl.admin.changes.journal import Journal
from logctl.admin.changes.undo import UndoPlan, has_undo
from logctl.admin.runner import ChangeRun, Origin, plan_change, resumed_run
from logctl.common.errors import Declined

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.tui.app import DashboardApp


def undo(dashboard: DashboardApp, plan_id: str) -> None:
    """Take back a plan of the journal, with a preview as for any change. Raises UsageError, Declined."""

    record = read_history(Journal()).find(plan_id)
    record.refuse_unsettled("undone")
    if not has_undo(record.plan()):
        raise Declined(f"plan {plan_id} cannot be undone: none of its steps is reversible")
    command = dashboard.shell_command(f"logctl audit undo {plan_id}")
    dashboard.jobs.start(
        f"undo {plan_id}",
        command,
        lambda session: plan_change(session, UndoPlan(record), Origin(command, undoes=plan_id)),
    )


def resume(dashboard: DashboardApp, plan_id: str) -> None:
    """Do what is left of a plan of the journal, with a preview. Raises UsageError, Declined."""

    record = read_history(Journal()).find(plan_id)
    record.refuse_unsettled("resumed")
    command = dashboard.shell_command(f"logctl audit resume {plan_id}")

    def make(session: Session) -> ChangeRun:
        origin = Origin(command, resumes=plan_id)
        run = resumed_run(session, record, origin)
        if not run.plan.steps:
            run.plan = run.plan._replace(notes=(f"every step of plan {plan_id} is done already",))
        return run

    dashboard.jobs.start(f"resume {plan_id}", command, make)
