"""Jobs that undo or resume a plan of the journal. The `cluster_id` is needed for another machine's plan."""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.admin.changes.reversibility import has_undo
from logctl.admin.contexts.session import Session
from logctl.admin.journal.history import JournalledPlan, read_history
from logctl.admin.journal.journals import journal_to_read
from logctl.admin.journal.reading import current_record
from logctl.admin.runner import Origin, plan_resume, plan_undo
from logctl.common.advice import Command
from logctl.common.errors import Declined
from logctl.tui.data.journal_feed import listed_record

if TYPE_CHECKING:
    from logctl.tui.app import DashboardApp


def undo(dashboard: DashboardApp, plan_id: str, cluster_id: str | None = None) -> None:
    """Take back a plan of the journal, with a preview as for any change. Raises UsageError, Declined."""
    record = listed_record(plan_id, cluster_id)
    record.refuse_unsettled("undone")  # before a job opens
    if not has_undo(record.plan()):
        raise Declined(f"plan {plan_id} cannot be undone: none of its steps is reversible")
    command = Command(t"audit undo {plan_id}").line
    dashboard.jobs.start(
        f"undo {plan_id}", command, lambda session: plan_undo(session, current_record(session, record), Origin(command))
    )


def undo_unlisted(dashboard: DashboardApp, plan_id: str) -> None:
    """Take back a plan that the list of changes may not have read yet. The job looks the plan up."""

    def record(session: Session) -> JournalledPlan:
        return read_history(journal_to_read(session.cluster, whole=True)).find(plan_id)

    command = Command(t"audit undo {plan_id}").line
    dashboard.jobs.start(
        f"undo {plan_id}", command, lambda session: plan_undo(session, record(session), Origin(command))
    )


def resume(dashboard: DashboardApp, plan_id: str, cluster_id: str | None = None) -> None:
    """Do what is left of a plan of the journal, with a preview. Raises UsageError, Declined."""
    record = listed_record(plan_id, cluster_id)
    record.refuse_unsettled("resumed")  # before a job opens
    command = Command(t"audit resume {plan_id}").line
    dashboard.jobs.start(
        f"resume {plan_id}",
        command,
        lambda session: plan_resume(session, current_record(session, record), Origin(command)),
    )
