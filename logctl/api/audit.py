"""Reads the journal, which the API shares with the shell and the dashboard."""

from __future__ import annotations

from collections.abc import Sequence

from logctl.admin.changes.history import History, checked_states, read_history
from logctl.admin.changes.journal import Journal
from logctl.admin.changes.listing import ListedPlan, ShownPlan, listed, shown
from logctl.admin.changes.recorded_clusters import Record, records_of
from logctl.admin.contexts.target import ClusterTarget
from logctl.api.commands import Commands
from logctl.api.messages import Messages, hints_in_tracebacks
from logctl.api.sessions import Sessions
from logctl.api.values import OMITTED, Names, selection
from logctl.common.errors import UsageError


class Audit(Commands):
    """The changes that were made from this machine."""

    @hints_in_tracebacks()
    def list(self, *, state: Names = OMITTED, all_clusters: bool = False) -> Sequence[ListedPlan]:
        """List the recorded changes of this cluster, the newest last. `state` selects, for example, 'interrupted'."""
        states, records = checked_states(selection("state", state)), _history().records
        selected = records if all_clusters else own_records(self._sessions, records)
        return [listed(record) for record in selected if not states or record.state in states]

    @hints_in_tracebacks()
    def show(self, change_id: str) -> ShownPlan:
        """Return a recorded change with the outcome of each step, and the previous state of its resources."""
        return shown(history_for(self._sessions, change_id).find(change_id))


def history_for(sessions: Sessions, change_id: str) -> History:
    """Return the changes among which an id is looked up: for 'last', those of the connection's cluster."""
    if not change_id:
        raise UsageError("the id of the change is empty", "a change that had nothing to do has no id: check `changed`")
    history = _history()
    return history._replace(records=own_records(sessions, history.records)) if change_id == "last" else history


def own_records(sessions: Sessions, records: Sequence[Record]) -> tuple[Record, ...]:
    """Return the changes or playbook runs of the connection's cluster."""

    def read_id() -> str | None:
        if not settings.addresses:
            return None
        with sessions.open() as session:
            return session.cluster.refresh(session.deadline).cluster_id

    settings = sessions.settings
    if settings.context is not None:
        target = ClusterTarget(sessions.target.bootstrap, settings.context.name)
    else:
        target = ClusterTarget(sessions.target.bootstrap or ",".join(map(str, settings.addresses)))
    return tuple(records_of(records, target, read_id))


def _history() -> History:
    history = read_history(Journal())
    if history.damaged:
        Messages().warn(f"{Journal().path}: {history.damaged} of the audit journal's lines cannot be read")
    return history
