"""Jobs that undo or resume a plan of the journal."""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.admin.changes.history import read_history
from logctl.admin.changes.journal import Journal
from logctl.admin.changes.undo import has_undo
from logctl.admin.runner import Origin, plan_resume, plan_undo
from logctl.common.errors import Declined

if TYPE_CHECKING:
    from logctl.tui.app import DashboardApp


def undo(dashboard: DashboardApp, plan_id: str) -> None:
    """Take back a plan of the journal, with a preview as for any change. Raises UsageError, Declined."""

    record = read_history(Journal()).find(plan_id)
    record.refuse_unsettled("undone")  # before a job opens
    if not has_undo(record.plan()):
        raise Declined(f"plan {plan_id} cannot be undone: none of its steps is reversible")
    command = dashboard.shell_command(f"logctl audit undo {plan_id}")
    dashboard.jobs.start(f"undo {plan_id}", command, lambda session: plan_undo(session, record, Origin(command)))


def resume(dashboard: DashboardApp, plan_id: str) -> None:
    """Do what is left of a plan of the journal, with a preview. Raises UsageError, Declined."""

    record = read_history(Journal()).find(plan_id)
    record.refuse_unsettled("resumed")  # before a job opens
    command = dashboard.shell_command(f"logctl audit resume {plan_id}")
    dashboard.jobs.start(f"resume {plan_id}", command, lambda session: plan_resume(session, record, Origin(command)))
