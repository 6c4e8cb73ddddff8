"""Reads the journal, which the API shares with the shell and the dashboard."""

from __future__ import annotations

from collections.abc import Sequence

from logctl.admin.contexts.target import ClusterTarget
from logctl.admin.journal.changed_since import shown_with_present
from logctl.admin.journal.history import History, read_history
from logctl.admin.journal.history_filter import HistoryFilter
from logctl.admin.journal.journal import Journal
from logctl.admin.journal.listing import ListedPlan, ShownPlan, plan_row
from logctl.admin.journal.reading import (
    SHARED_TIMEOUT_S,
    UNSHARED_TIMEOUT_S,
    local_journal_after,
    may_be_shared,
    whole_journal,
)
from logctl.admin.journal.recorded_clusters import JournalRecord, records_of
from logctl.api.messages import Messages, hints_in_tracebacks
from logctl.api.nouns.audit import AuditCommands
from logctl.api.sessions import Sessions
from logctl.api.values import OMITTED, Duration, Names, Time, plain_value, selection
from logctl.common.errors import LogctlError, UsageError


class Audit(AuditCommands):
    """The changes that were made from this machine, and everyone's changes if the cluster shares its journal."""

    @hints_in_tracebacks()
    def list(
        self,
        *,
        state: Names = OMITTED,
        topic: Names = OMITTED,
        group: Names = OMITTED,
        resource: Names = OMITTED,
        author: Names = OMITTED,
        since: Duration | Time | None = None,
        until: Duration | Time | None = None,
        all_clusters: bool = False,
    ) -> Sequence[ListedPlan]:
        """List the recorded changes of this cluster that match every filter, the newest last."""
        wanted = HistoryFilter(
            states=selection("state", state),
            topics=selection("topic", topic),
            groups=selection("group", group),
            resources=selection("resource", resource),
            authors=selection("author", author),
            since=None if since is None else str(plain_value("since", since)),
            until=None if until is None else str(plain_value("until", until)),
        )
        records = _with_team(self._sessions, _history()).records
        selected = records if all_clusters else own_records(self._sessions, records)
        return [plan_row(record) for record in selected if wanted.accepts(record)]

    @hints_in_tracebacks()
    def show(self, change_id: str) -> ShownPlan:
        """Return a recorded change with the outcome of each step, the previous state of its resources, and the values
        that no longer hold."""
        return shown_with_present(history_for(self._sessions, change_id).find(change_id), self._sessions.open)


def history_for(sessions: Sessions, change_id: str) -> History:
    """Return the changes among which an id is looked up: for 'last', those of the connection's cluster."""
    if not change_id:
        raise UsageError("the id of the change is empty", "a change that had nothing to do has no id: check `changed`")
    history = _with_team(sessions, _history())
    return history._replace(records=own_records(sessions, history.records)) if change_id == "last" else history


def connection_journal(sessions: Sessions, local: History | None = None) -> Journal:
    """Return this machine's journal, merged with the whole shared journal of the connection's cluster if that answers.
    `local`: this machine's plans, if they have been read."""
    is_expected = may_be_shared(_named_target(sessions), (local or read_history(Journal())).records)
    try:
        with sessions.open() as session:
            return whole_journal(session, SHARED_TIMEOUT_S if is_expected else UNSHARED_TIMEOUT_S)
    except LogctlError as error:
        return local_journal_after(error, Messages().warn) if is_expected else Journal()


def own_records[Record: JournalRecord](sessions: Sessions, records: Sequence[Record]) -> tuple[Record, ...]:
    """Return the changes or playbook runs of the connection's cluster."""

    def read_id() -> str | None:
        if not sessions.settings.addresses:
            return None
        with sessions.open() as session:
            return session.cluster.refresh(session.deadline).cluster_id

    return tuple(records_of(records, _named_target(sessions), read_id))


def _named_target(sessions: Sessions) -> ClusterTarget:
    settings = sessions.settings
    if settings.context is not None:
        return ClusterTarget(sessions.target.bootstrap, settings.context.name)
    return ClusterTarget(sessions.target.bootstrap or ",".join(map(str, settings.addresses)))


def _with_team(sessions: Sessions, local: History) -> History:
    journal = connection_journal(sessions, local)
    return read_history(journal) if journal.is_shared else local


def _history() -> History:
    history = read_history(Journal())
    if history.damaged:
        Messages().warn(f"{Journal().path}: {history.damaged} of the audit journal's lines cannot be read")
    return history
