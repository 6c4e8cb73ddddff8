"""Reads the team's history for commands that also work without a cluster."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Final

from logctl.admin.contexts.session import ClusterTarget, Session
from logctl.admin.journal.history import JournalledPlan, read_history
from logctl.admin.journal.journal import Journal
from logctl.admin.journal.journals import journal_to_read
from logctl.admin.journal.recorded_clusters import records_of
from logctl.admin.journal.team_topics import discover_ahead
from logctl.admin.listings.wording import counted
from logctl.client.deadline import Deadline
from logctl.common.errors import LogctlError, UsageError
from logctl.common.system.private_folders import make_private_folder

SHARED_TIMEOUT_S: Final = 5.0
UNSHARED_TIMEOUT_S: Final = 1.5
"""How long a listing waits for a cluster that has not shared its journal so far."""


def may_be_shared(target: ClusterTarget, records: Sequence[JournalledPlan]) -> bool:
    """Return whether this machine has seen the named cluster's shared journal, or has no record of that cluster."""
    if target.bootstrap or target.context:
        with suppress(UsageError):
            ids = {record.cluster_id for record in records_of(records, target, lambda: None) if record.cluster_id}
            return not ids or any(Journal().unpublished(cluster_id).exists() for cluster_id in ids)
    return False


def whole_journal(session: Session, timeout_s: float) -> Journal:
    """Return the journal, with all work of the team if the cluster is shared. Raises LogctlError if no broker answers
    in this time."""
    cluster, deadline = session.cluster, Deadline(timeout_s, whole=session.deadline)
    discover_ahead(cluster, deadline)
    cluster_id = cluster.refresh(deadline).cluster_id or ""
    journal = journal_to_read(cluster, whole=True)
    if journal.is_shared:
        with suppress(OSError):
            make_private_folder(journal.unpublished(cluster_id))
    if journal.skipped:
        cluster.warn_operator(skipped_text(journal))
    return journal


def local_journal_after(error: LogctlError, warn: Callable[[str], None]) -> Journal:
    """Return this machine's journal in place of a cluster's, and warn of that."""
    journal = Journal()
    journal.fault = error.message
    warn(f"if the cluster shares its journal, the changes of other operators are missing: {error.message}")
    return journal


def skipped_text(journal: Journal) -> str:
    return f"skipped {counted(journal.skipped, 'malformed record')} of the shared journal"


def current_record(session: Session, record: JournalledPlan, wanted: str = "last") -> JournalledPlan:
    """Return a plan with what other operators have done to the plan since. `wanted`: the id as it was typed. Raises
    UsageError if that prefix also fits another operator's plan."""
    if not record.is_shared:
        return record
    history = read_history(journal_to_read(session.cluster, whole=True))
    session.deadline.renew()
    return history.find(record.plan_id if wanted == "last" else wanted)
