"""Keeps the records of the resources that an apply has removed, so that an undo of the apply can put the records back.

Such a resource is then left behind, and its existence is drift. Topics are left out, so that --prune does not delete
restored records again.
"""

from __future__ import annotations

from collections.abc import Collection
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Final

from logctl.admin.changes.operation import Plan
from logctl.admin.journal.applied import APPLIED, Applied, applied_from, applied_name, newest_entries
from logctl.admin.journal.cluster_plans import plans_in
from logctl.admin.journal.declarations import DeclarationStore
from logctl.admin.journal.journal import entry_time
from logctl.admin.journal.journals import journal_to_read
from logctl.common.errors import LogctlError

if TYPE_CHECKING:
    from logctl.client.routing import Cluster

_KINDS: Final = ("acl", "quota")
_KEPT: Final = timedelta(days=90)


def _is_recent(entry: Applied) -> bool:
    return entry.at >= (datetime.now(UTC) - _KEPT).date().isoformat()


_PRUNED: Final = DeclarationStore("pruned-values", applied_from, _is_recent, outage_name="last applied values")


def _removable_names(plan: Plan) -> set[str]:
    return {applied_name(change.resource) for change in plan.changes if change.resource.kind in _KINDS}


def keep_pruned_records(cluster: Cluster, plan: Plan, forgotten: Collection[str]) -> None:
    """Store the claims on the resources that the apply has removed, without their values. Raises LogctlError."""
    if names := _removable_names(plan).intersection(forgotten):
        entries = (entry for name, entry in newest_entries(APPLIED.stored(cluster)).items() if name in names)
        _PRUNED.add(
            cluster, [entry._replace(values={}, unconfirmed={}, declared=[], at=entry_time()) for entry in entries]
        )


def restore_pruned_records(cluster: Cluster, undo: Plan, undone_id: str) -> None:
    """Put back the records of the resources that the undo of an apply has brought back. A failure only warns."""
    if not (names := _removable_names(undo)):
        return
    try:
        pruned = {name: entry for name, entry in _PRUNED.readable(cluster).items() if name in names}
        if pruned and _is_apply(cluster, undo, undone_id):
            recorded = APPLIED.read(cluster)
            APPLIED.add(cluster, [entry for name, entry in pruned.items() if name not in recorded])
    except LogctlError as error:
        cluster.warn_operator(f"plans of state files will not report what this undo has brought back: {error.message}")


def _is_apply(cluster: Cluster, undo: Plan, undone_id: str) -> bool:
    """Return whether the undone plan is an apply of state files."""
    journal = journal_to_read(cluster, whole=True, about={change.resource for change in undo.changes})
    plans = plans_in(journal, cluster.cluster_id, whole=True)
    return any(record.plan_id == undone_id and record.is_of_state_files for record in plans)
