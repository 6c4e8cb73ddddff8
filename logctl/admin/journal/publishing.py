"""Writes this machine's entries to a shared cluster too, and holds the lease of the work.

An entry reaches the local journal first. Before that, a file `unpublished/CLUSTER/ID` notes where the work's entries
begin there, and later that the cluster has the work as unfinished.
The file is removed when the cluster has them all, so a later command finds what an outage or a crash has
held back.
"""

from __future__ import annotations

import secrets
from collections.abc import Collection, Mapping, Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field
from itertools import groupby
from typing import Any, Final

from logctl.admin.contexts.session import Session
from logctl.admin.journal.journal import Journal, owner_name
from logctl.admin.journal.lease import leased
from logctl.admin.journal.open_work import closed_by
from logctl.admin.journal.privacy import published
from logctl.admin.journal.sharing_mark import is_shared
from logctl.admin.journal.tables import table_of
from logctl.admin.journal.team_topics import HISTORY, LEASE_PREFIX, LEASE_S, OPEN_WORK, PATIENCE_S
from logctl.client.consuming.group_member import GroupOccupied
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import Declined, LogctlError, NotFound
from logctl.common.system.private_folders import make_private_folder

Entry = Mapping[str, Any]

_OPENED: Final = " opened"
_RETRY_S: Final = 20.0
_FOLLOWED_AT_ONCE: Final = ("outcome", "verified", "remains", "lost", "ended", "playbook-ended")
"""These entries are published together with the next entry, or at the end of the work."""


@dataclass
class _Turn:
    """The entries that this process has written under one id, of which the cluster has the first `sent`."""

    name: str = field(default_factory=lambda: secrets.token_hex(6))
    entries: list[Entry] = field(default_factory=list)
    sent: int = 0
    is_first_unpublished: bool = False
    leases: ExitStack = field(default_factory=ExitStack)


class PublishingJournal(Journal):
    """The journal for work on a shared cluster. A fault of the cluster causes a warning, and stops no work."""

    def __init__(self, session: Session) -> None:
        super().__init__()
        self._session, self._cluster = session, session.cluster
        self._turns: dict[str, _Turn] = {}
        self._next_attempt = Deadline(0.0)

    def new_id(self) -> tuple[str, int]:
        publish_pending(self._cluster)
        plan_id, lock = super().new_id()
        return plan_id, self._with_lease(plan_id, lock)

    def take(self, plan_id: str) -> int:
        publish_pending(self._cluster)
        lock = self._with_lease(plan_id, super().take(plan_id))
        with suppress(LogctlError):
            _reopen(self._cluster, plan_id)
        return lock

    def append(self, entry: Entry) -> None:
        """Add the entry locally, and publish it. An undo also takes the lease of the plan that it undoes."""
        turn = self._turns.get(entry["id"]) or _Turn()
        if not turn.entries:
            if undoes := entry.get("undoes"):
                self._lease(turn, undoes)
            turn.is_first_unpublished = self._note_unpublished(entry["id"])
            if (access := self._session.connection_settings.access) and access.login:
                entry = {**entry, "login": access.login.user}
        entry = {**entry, "serial": f"{turn.name}.{len(turn.entries)}"}
        super().append(entry)
        turn.entries.append(entry)
        if entry["id"] not in self._turns:
            self._publish(turn, is_over=True)
        elif entry["event"] not in _FOLLOWED_AT_ONCE and self._next_attempt.expired:
            self._publish(turn, is_over=False)

    def release(self, plan_id: str, lock: int, whole: bool) -> None:
        turn = self._turns.pop(plan_id)
        try:
            with turn.leases:
                if turn.entries and is_shared(self._cluster):
                    self._publish(turn, is_over=True)
                if turn.sent and self._next_attempt.timeout_s:  # this work has ended an outage
                    publish_pending(self._cluster)
        finally:
            super().release(plan_id, lock, whole)

    def _with_lease(self, plan_id: str, lock: int) -> int:
        turn = self._turns[plan_id] = _Turn()
        try:
            self._lease(turn, plan_id)
        except BaseException:
            self.release(plan_id, lock, whole=True)
            raise
        return lock

    def _lease(self, turn: _Turn, plan_id: str) -> None:
        lease = leased(self._session, LEASE_PREFIX + plan_id, owner_name(self.folder), LEASE_S, PATIENCE_S)
        try:
            turn.leases.enter_context(lease)
        except GroupOccupied as occupied:
            raise Declined(
                f"plan {plan_id} is being carried out by {occupied.member}",
                f"wait for that process to finish; the lease of a killed process expires after {LEASE_S:g} seconds",
            ) from None
        except LogctlError as error:
            self._cluster.warn_operator(f"other operators may see this change as abandoned: {error.message}")

    def _note_unpublished(self, plan_id: str) -> bool:
        """Create the work's file, and return False if an earlier turn has left the file. Raises Unwritable."""
        try:
            make_private_folder(folder := self.unpublished(self._cluster.cluster_id))
            with open(folder / plan_id, "x", encoding="utf-8") as file:
                file.write(str(self.path.stat().st_size if self.path.exists() else 0))
        except FileExistsError:
            return False
        except OSError as error:
            raise self._unwritable(error) from None
        return True

    def _publish(self, turn: _Turn, *, is_over: bool) -> None:
        try:
            _send(self._cluster, turn.entries, turn.sent, closed_by(turn.entries) if is_over else set())
        except LogctlError as error:
            if not (self._next_attempt.timeout_s or isinstance(error, NotFound)):  # sharing may have been turned off
                self._cluster.warn_operator(
                    f"the shared journal cannot be written ({error.message}); the change is in this machine's "
                    f"journal, and its next change or {Command('audit list')} publishes the entries"
                )
            self._next_attempt = Deadline(_RETRY_S)
            return
        path = self.unpublished(self._cluster.cluster_id) / turn.entries[0]["id"]
        with suppress(OSError):
            if is_over and turn.is_first_unpublished:
                path.unlink()
            elif not turn.sent:
                with open(path, "a", encoding="utf-8") as file:
                    file.write(_OPENED)
        turn.sent = len(turn.entries)


class SwitchingJournal(PublishingJournal):
    """The journal for a change that turns sharing on or off. The topics are missing for a part of that change, so the
    change takes no lease, and is published at its end if the cluster is then shared."""

    def _lease(self, turn: _Turn, plan_id: str) -> None: ...

    def _publish(self, turn: _Turn, *, is_over: bool) -> None:
        if is_over:
            super()._publish(turn, is_over=True)


def publish_pending(cluster: Cluster) -> None:
    """Publish the entries that earlier commands have left, as far as the cluster takes them now."""
    journal = Journal()
    with suppress(OSError, LogctlError):
        for path in sorted(journal.unpublished(cluster.cluster_id).iterdir()):
            if not journal.is_running(path.name):
                _publish_work(cluster, journal, path.name, path.read_text(encoding="utf-8"))
                path.unlink()


def _publish_work(cluster: Cluster, journal: Journal, plan_id: str, note: str) -> None:
    """Publish all entries of one id again. Work that a colleague has closed meanwhile stays closed."""
    open_work = table_of(cluster, OPEN_WORK)
    if error := open_work.refresh(cluster):
        raise error
    start, was_opened, _ = note.partition(_OPENED)
    is_closed = was_opened and not any(name.startswith(f"{plan_id}/") for name in open_work.names())
    entries = filter(None, journal.entries_from(int(start) if start.isdecimal() else 0))
    numbered = (entry for entry in entries if entry["id"] == plan_id and "serial" in entry)
    for _, of_turn in groupby(numbered, lambda entry: entry["serial"].partition(".")[0]):
        turn = list(of_turn)
        _send(cluster, turn, 0, closed_by(turn) | ({plan_id} if is_closed else set()))


def unpublished_ids(cluster: Cluster) -> set[str]:
    """Return the work of which the cluster may lack entries."""
    return {path.name for path in Journal().unpublished(cluster.cluster_id).glob("*")}


def _reopen(cluster: Cluster, plan_id: str) -> None:
    """Copy closed work that is being resumed from the history to the unfinished work. Raises LogctlError."""
    open_work, history, prefix = table_of(cluster, OPEN_WORK), table_of(cluster, HISTORY), f"{plan_id}/"
    if open_work.refresh(cluster) or any(name.startswith(prefix) for name in open_work.names()):
        return
    history.refresh(cluster)
    names = (name for name in history.names() if name.startswith(prefix))
    open_work.write(cluster, {name: entry for name in names if (entry := history.document(name))})


def close_work(cluster: Cluster, ids: Collection[str]) -> None:
    """Remove this work, and the plans of these playbook runs, from the unfinished work. Raises LogctlError."""
    table = table_of(cluster, OPEN_WORK)
    if error := table.refresh(cluster):
        raise error
    entries = (entry for _, entry in table.documents() if entry)
    closed = {*ids, *(str(entry.get("id")) for entry in entries if str(entry.get("part_of")).partition(":")[0] in ids)}
    table.remove(cluster, [name for name in table.names() if name.partition("/")[0] in closed])


def _send(cluster: Cluster, turn: Sequence[Entry], sent: int, closed: set[str]) -> None:
    """Publish a turn's entries from number `sent` on, and close work. Raises LogctlError."""
    plan_id, open_work, new = turn[0]["id"], table_of(cluster, OPEN_WORK), _documents(turn[sent:])
    if plan_id not in closed:
        open_work.write(cluster, new)
    table_of(cluster, HISTORY).write(cluster, new)
    if closed == {plan_id} and turn[0]["event"] == "planned":
        open_work.withdraw(cluster, _documents(turn))
    elif closed:
        close_work(cluster, closed)


def _documents(entries: Sequence[Entry]) -> dict[str, Entry]:
    return {f"{entry['id']}/{entry['serial']}": published(entry) for entry in entries}
