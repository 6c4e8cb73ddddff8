"""One journal of this machine's entries and a cluster's.

An entry written on a shared cluster has a `serial`: a random name for its *turn*, which is one process's work
under one id, and its number in that turn. Turns are ordered as they first appear in the cluster.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from heapq import merge
from typing import Any, Final

from logctl.admin.changes.snapshot import Resource
from logctl.admin.changes.state_check import with_owners
from logctl.admin.journal.admission import admitted
from logctl.admin.journal.journal import Journal, owner_name
from logctl.admin.journal.lease import lease_owners
from logctl.admin.journal.tables import DocumentTable, table_of
from logctl.admin.journal.team_topics import HISTORY, LEASE_PREFIX, OPEN_WORK, PATIENCE_S
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster

Entry = dict[str, Any]

_FIRST_EVENTS: Final = ("planned", "playbook")
_LAST_EVENTS: Final = ("ended", "playbook-ended")


class MergedJournal(Journal):
    """The journal as it is when the object is made. `whole`: with the finished work of others. `about`: of
    their finished plans, only those that change these resources are needed."""

    is_shared = True

    def __init__(self, cluster: Cluster, *, whole: bool, about: Collection[Resource] | None = None) -> None:
        super().__init__()
        shared: list[Entry | None] = []
        for place in (OPEN_WORK, HISTORY) if whole else (OPEN_WORK,):
            table = table_of(cluster, place)
            if error := table.refresh(cluster):
                self.fault = error.message
            documents = documents_about(table, about) if about and place == HISTORY else table.documents()
            shared += (admitted(entry, cluster.cluster_id or "") if entry else None for _, entry in documents)
            if place == OPEN_WORK:
                self.open_ids = frozenset(entry["id"] for entry in shared if entry)
        local = list(super().entries())
        self.skipped = shared.count(None)
        if not self.fault:
            known = (entry["id"] for entry in (*local, *shared) if entry and "serial" in entry)
            self.closed_ids = frozenset(known) - self.open_ids
        self._damaged = local.count(None)
        self._entries = merged(filter(None, local), filter(None, shared))
        self._running = self._leased(cluster)
        if self.fault:
            cluster.warn_operator(f"the changes of other operators may be missing: {self.fault}")

    def entries(self) -> Iterator[Entry | None]:
        yield from [None] * self._damaged
        yield from self._entries

    def is_running(self, plan_id: str) -> bool:
        return plan_id in self._running or super().is_running(plan_id)

    def _leased(self, cluster: Cluster) -> set[str]:
        """Return the work whose lease another machine holds. For this machine, its lock decides."""
        last_events = {entry["id"]: entry["event"] for entry in self._entries if "serial" in entry}
        groups = [LEASE_PREFIX + name for name, event in last_events.items() if event not in _LAST_EVENTS]
        owners = lease_owners(cluster, groups, Deadline(PATIENCE_S)) if groups else {}
        self.unread_leases = frozenset(group.removeprefix(LEASE_PREFIX) for group in owners if owners[group] is None)
        if self.unread_leases:
            cluster.warn_operator("a change that is shown as interrupted may be running: its lease cannot be read")
        own = owner_name(self.folder)
        return {group.removeprefix(LEASE_PREFIX) for group, owner in owners.items() if owner not in (None, own)}


def concerns(changes: Iterable[Entry], resources: Collection[Resource]) -> bool:
    """Return whether a stored plan changes any of the resources. The replicas of a partition belong to its topic."""
    changed = with_owners({Resource(change["kind"], str(change["name"])) for change in changes})
    return any(resource in resources for resource in changed)


def documents_about(table: DocumentTable, resources: Collection[Resource]) -> Iterator[tuple[str, Entry | None]]:
    """Yield the documents, except those of plans that change none of the resources. Of such a plan, only the first
    entry of each turn is parsed. A document's name is 'ID/SERIAL'."""
    names = list(table.names())
    is_related: dict[str, bool] = {}
    for name in names:
        if name.endswith(".0") and (entry := table.document(name)):
            with suppress(LookupError, TypeError):  # the entry has no plan, or is malformed
                is_changed = concerns(entry["plan"]["changes"], resources)
                plan_id = name.partition("/")[0]
                is_related[plan_id] = is_changed or is_related.get(plan_id, False)
    yield from ((name, table.document(name)) for name in names if is_related.get(name.partition("/")[0], True))


def merged(local: Iterable[Entry], shared: Iterable[Entry]) -> list[Entry]:
    """Return the entries of each id together, the oldest work first. The cluster's entries never replace or extend a
    turn of this machine, nor its plan. Entries whose first entry has expired are left out."""
    own, others = _turns(local), _turns(shared)
    began_here: list[list[Entry]] = []
    began_elsewhere: list[list[Entry]] = []
    for name in own | others:
        turns = others.get(name, {}) | own.get(name, {})
        candidates = (*own.get(name, {}).values(), *turns.values())
        if first := next((turn for turn in candidates if turn[0]["event"] in _FIRST_EVENTS), None):
            later = [*first[1:], *(entry for turn in turns.values() if turn is not first for entry in turn)]
            work = [first[0], *(entry for entry in later if entry["event"] not in _FIRST_EVENTS)]
            (began_elsewhere if first[0].get("foreign") else began_here).append(work)
    ordered = merge(began_here, sorted(began_elsewhere, key=_time), key=_time)
    return [entry for work in ordered for entry in work]


def _time(work: Sequence[Entry]) -> str:
    return str(work[0].get("at"))


def _turns(entries: Iterable[Entry]) -> dict[str, dict[str, list[Entry]]]:
    """Group entries by id and turn, without repetitions. An entry without a serial continues the last turn."""
    by_id: dict[str, dict[str, dict[int, Entry]]] = {}
    for entry in entries:
        turns = by_id.setdefault(entry["id"], {})
        turn, _, number = entry.get("serial", next(reversed(turns), "")).partition(".")
        numbered = turns.setdefault(turn, {})
        numbered.setdefault(int(number) if number else len(numbered), entry)
    return {
        name: {turn: [numbered[number] for number in sorted(numbered)] for turn, numbered in turns.items()}
        for name, turns in by_id.items()
    }
