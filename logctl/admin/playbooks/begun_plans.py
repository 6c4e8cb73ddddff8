"""The plan that a playbook's step had begun when its run stopped."""

from __future__ import annotations

from logctl.admin.contexts.session import Session
from logctl.admin.journal.history import PARTLY, JournalledPlan, read_history
from logctl.admin.journal.journal import Journal
from logctl.admin.journal.review import OnlyListed
from logctl.admin.playbooks.runs import PlaybookRecord, plans_of
from logctl.admin.runner import ChangeRun, Origin, resumed_run
from logctl.common.errors import UsageError


def last_plan(record: PlaybookRecord, key: str) -> JournalledPlan | None:
    """Return the step's newest plan on this machine, or else on another machine."""
    plans = plans_of(read_history(Journal()), record, key)
    if not plans and record.has_foreign_entries:
        plans = plans_of(read_history(record.journal), record, key)
    return plans[-1] if plans and key not in record.due_again else None


def taken_up(
    session: Session, record: PlaybookRecord, plan: JournalledPlan | None, command: str = ""
) -> ChangeRun | None:
    """Return what is left of a step's plan; None if the step must be planned anew. A repeated job executes no step of
    another machine's plan, because its -y confirms only the playbook."""
    if plan is None or not plan.steps:
        return None
    try:
        run = resumed_run(session, plan, Origin(command, resumes=plan.plan_id))
    except OnlyListed, UsageError:
        return None
    compacts = any(step["action"].startswith("compaction.") for step in plan.document.get("steps", ()))
    if (plan.moves_replicas or compacts) and plan.remaining and plan.outcome == PARTLY and not run.plan.steps:
        return None  # the steps have missed their aim, which a new plan may reach
    return None if plan.is_foreign and record.is_repeated and run.plan.steps else run
