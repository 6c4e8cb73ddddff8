"""Chooses the journal for a cluster: this machine's, or the team's. Without sharing, little more is imported."""

from __future__ import annotations

from collections.abc import Collection

from logctl.admin.changes.action_groups import SWITCHING_SHARING
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.snapshot import Resource
from logctl.admin.contexts.session import Session
from logctl.admin.journal.journal import Journal
from logctl.admin.journal.sharing_mark import is_shared, warn_of_missing_mark
from logctl.admin.journal.team_topics import HISTORY, OPEN_WORK
from logctl.client.routing import Cluster


def journal_to_write(session: Session, plan: Plan | None = None) -> Journal:
    """Return the journal for a change or a playbook run. A change of a service may have asked no broker."""
    if plan and any(step.action in SWITCHING_SHARING for step in plan.steps):
        from logctl.admin.journal.publishing import SwitchingJournal

        return SwitchingJournal(session)
    if not (session.cluster.cluster_id and is_shared(session.cluster)):
        warn_of_missing_mark(session.cluster)
        return Journal()
    from logctl.admin.journal.publishing import PublishingJournal

    return PublishingJournal(session)


def journal_to_read(cluster: Cluster, *, whole: bool = False, about: Collection[Resource] | None = None) -> Journal:
    """Return this machine's journal, with the team's unfinished work if the cluster is shared. `whole`: with its
    finished work too, which takes longer as the history grows. `about`: the team's finished plans are left out
    unless they change one of these resources."""
    if not is_shared(cluster):
        warn_of_missing_mark(cluster)
        return Journal()
    from logctl.admin.journal.merged import MergedJournal
    from logctl.admin.journal.publishing import publish_pending, unpublished_ids

    publish_pending(cluster)
    journal = MergedJournal(cluster, whole=whole, about=about)
    journal.closed_ids -= unpublished_ids(cluster)
    return journal


def journal_version(cluster: Cluster | None) -> object:
    """Return a value that changes with each new entry, and when an outage begins or ends. Without a cluster, only this
    machine's entries count."""
    path, ends = Journal().path, []
    status = path.stat() if path.exists() else None
    if cluster is not None and is_shared(cluster):
        from logctl.admin.journal.tables import table_of

        tables = [table_of(cluster, place) for place in (OPEN_WORK, HISTORY)]
        ends = [None if table.refresh(cluster) else (table.topic_id, table.offset) for table in tables]
    return path, status and (status.st_mtime_ns, status.st_size), ends
