"""Stores what operators declare about a cluster, such as mutes and allowed delays.

A shared cluster keeps the declarations itself. Otherwise, and when the cluster refuses them, they are in files on this
machine, by cluster id. Both count; of two declarations with the same name, the local declaration holds.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol

from logctl.admin.contexts.session import Session
from logctl.admin.journal.sharing_mark import is_shared
from logctl.admin.journal.team_topics import DECLARATIONS, STATE_TOPIC, TEAM_TOPICS, discover_in, team_topics
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.atomic_write import atomic_write
from logctl.common.errors import LogctlError, OperationFailed
from logctl.common.system.folders import NoHome, state_home
from logctl.common.system.locks import locked
from logctl.common.system.private_folders import make_private_folder

if TYPE_CHECKING:
    from logctl.admin.journal.tables import DocumentTable


class Declaration(Protocol):
    @property
    def name(self) -> str: ...

    def _asdict(self) -> dict[str, Any]: ...


class StoredDeclaration[DeclarationT: Declaration](NamedTuple):
    """`by`: the author of a shared declaration; None for a local declaration."""

    declaration: DeclarationT
    by: str | None = None

    def item(self) -> dict[str, Any]:
        """Return the declaration as listings show it."""
        return {**self.declaration._asdict(), "scope": "local" if self.by is None else "cluster", "by": self.by}


class DeclarationStore[DeclarationT: Declaration]:
    """The declarations of one kind. `plural` names the kind and its file. `parse` makes a declaration of a stored
    entry, and raises ValueError, TypeError or KeyError for a damaged entry. Stores with the same `outage_name` share
    one warning."""

    def __init__(
        self,
        plural: str,
        parse: Callable[[Mapping[str, Any]], DeclarationT],
        is_in_force: Callable[[DeclarationT], bool] = lambda _: True,
        outage_name: str = "mutes and delays",
    ) -> None:
        self._outage_name = outage_name
        self._plural, self._parse, self._is_in_force = plural, parse, is_in_force

    def read(self, cluster: Cluster) -> dict[str, DeclarationT]:
        """Return the declarations that hold, by name. Raises as `stored`."""
        return {declaration.name: declaration for declaration, _ in self.stored(cluster)}

    def readable(self, cluster: Cluster) -> dict[str, DeclarationT]:
        """Return what `read` returns, but in an outage only the local declarations, without a warning."""
        return self._local(cluster) if self.outage(cluster) else self.read(cluster)

    def stored(self, cluster: Cluster) -> list[StoredDeclaration[DeclarationT]]:
        """Return the shared and the local declarations in force, sorted by name. In an outage, the shared declarations
        are those that the connection has read before. Raises OperationFailed if the file cannot be read."""
        table, error = _shared_table(cluster)
        if error:
            cluster.warn_operator(f"the cluster's shared {self._outage_name} cannot be read: {error.message}")
        entries = [*(self._shared(table) if table else ()), *map(StoredDeclaration, self._local(cluster).values())]
        in_force = (entry for entry in entries if self._is_in_force(entry.declaration))
        return sorted(in_force, key=lambda entry: entry.declaration.name)

    def named(
        self, cluster: Cluster, limit: Deadline | None = None
    ) -> Callable[[str], list[StoredDeclaration[DeclarationT]]]:
        """Read the store, and return a function that finds the declarations of a name without parsing the other shared
        entries. Raises LogctlError if the store cannot be read, or not within `limit`."""
        table, error = _shared_table(cluster, limit)
        if error:
            raise error
        local = self._local(cluster)

        def find(name: str) -> list[StoredDeclaration[DeclarationT]]:
            entries = [*self._shared(table, [self._key(name)])] if table else []
            entries += [StoredDeclaration(local[name])] if name in local else []
            return [entry for entry in entries if self._is_in_force(entry.declaration)]

        return find

    def outage(self, cluster: Cluster) -> LogctlError | None:
        """Return why the shared declarations cannot be read."""
        return _shared_table(cluster)[1]

    def add(self, cluster: Cluster, added: Sequence[DeclarationT]) -> list[StoredDeclaration[DeclarationT]]:
        """Store declarations, and drop those that are no longer in force. If a shared cluster does not take them,
        store them on this machine with a warning. Raises LogctlError."""
        from logctl.admin.journal.journal import written_by

        table, error = _shared_table(cluster)
        if table and not error:
            author = written_by()["by"]
            try:
                table.remove(cluster, self._expired(table))
                table.write(cluster, {self._key(entry.name): {**entry._asdict(), "by": author} for entry in added})
            except LogctlError as refused:
                error = refused
            else:
                self._remove_local(cluster, [entry.name for entry in added])
                return [StoredDeclaration(entry, author) for entry in added]
        self._change_file(cluster.cluster_id, add=added)
        if error:
            cluster.warn_operator(
                f"stored on this machine only, because the cluster's shared {self._plural} cannot be changed "
                f"({error.message}); to share the declaration, repeat the command when they can"
            )
        return [StoredDeclaration(entry) for entry in added]

    def remove(self, cluster: Cluster, names: Collection[str]) -> None:
        """Remove the local and the shared declarations with these names. Raises LogctlError."""
        table, error = _shared_table(cluster)
        was_local = self._remove_local(cluster, names)
        if table and not error:
            try:
                table.remove(cluster, [*map(self._key, names)])
            except LogctlError as refused:
                error = refused
        if error:
            done = "removed on this machine, but" if was_local else "nothing was removed:"
            message = f"{done} the cluster's shared {self._plural} cannot be changed ({error.message})"
            raise OperationFailed(message, f"repeat the command when you can read and write topic {STATE_TOPIC}")

    def _key(self, name: str) -> str:
        return f"{self._plural}/{name}"

    def _shared(self, table: DocumentTable, keys: Collection[str] = ()) -> Iterator[StoredDeclaration[DeclarationT]]:
        """Yield the table's declarations of this kind, or only those with these keys, without the malformed entries."""
        for key in keys or table.names():
            if key.startswith(self._key("")) and (document := table.document(key)):
                with suppress(ValueError, TypeError, KeyError):
                    entry = StoredDeclaration(self._parse(document), document["by"])
                    if key == self._key(entry.declaration.name) and isinstance(entry.by, str):
                        json.dumps(entry, ensure_ascii=False).encode()  # half a surrogate pair cannot be printed
                        yield entry

    def _expired(self, table: DocumentTable) -> list[str]:
        return [self._key(entry.name) for entry, _ in self._shared(table) if not self._is_in_force(entry)]

    def _local(self, cluster: Cluster) -> dict[str, DeclarationT]:
        try:
            return self._by_cluster().get(cluster.cluster_id or "", {})
        except NoHome:
            return {}

    def _remove_local(self, cluster: Cluster, names: Collection[str]) -> bool:
        """Remove local declarations, and return whether there were any."""
        if present := self._local(cluster).keys() & names:
            self._change_file(cluster.cluster_id, remove=present)
        return bool(present)

    def _change_file(
        self, cluster_id: str | None, *, add: Sequence[DeclarationT] = (), remove: Collection[str] = ()
    ) -> None:
        if not cluster_id:
            raise OperationFailed(f"{self._plural} are stored by cluster id, and this cluster reports no id")
        path = self._path()
        try:
            make_private_folder(path.parent)
            with locked(path.with_suffix(".lock")):
                clusters = self._by_cluster()
                kept = {name: entry for name, entry in clusters.get(cluster_id, {}).items() if name not in remove}
                clusters[cluster_id] = kept | {entry.name: entry for entry in add}
                stored = {
                    key: entries
                    for key, declared in clusters.items()
                    if (entries := [entry._asdict() for entry in declared.values() if self._is_in_force(entry)])
                }
                atomic_write(path, json.dumps(stored, indent=2) + "\n", 0o600, durable=True)
        except OSError as error:
            hint = "make the folder writable, or set XDG_STATE_HOME to a writable folder"
            raise OperationFailed(f"cannot write the {self._plural} to {path}: {error.strerror}", hint) from None

    def _path(self) -> Path:
        return state_home() / f"{self._plural}.json"

    def _by_cluster(self) -> dict[str, dict[str, DeclarationT]]:
        path = self._path()
        try:
            return {
                cluster_id: {entry.name: entry for entry in map(self._parse, entries)}
                for cluster_id, entries in json.loads(path.read_bytes()).items()
            }
        except FileNotFoundError, NotADirectoryError:
            return {}
        except (OSError, ValueError, TypeError, KeyError, AttributeError) as error:
            reason = error.strerror if isinstance(error, OSError) else "the file is damaged"
            message = f"cannot read the {self._plural} in {path}: {reason}"
            raise OperationFailed(message, "repair or delete the file") from None


def identified_cluster(session: Session) -> Cluster:
    """Return the cluster, once it has reported its id and whether it has the team's topics. Raises LogctlError."""
    discover_in(session.cluster, session.cluster.refresh(session.deadline, TEAM_TOPICS))
    return session.cluster


def _shared_table(cluster: Cluster, limit: Deadline | None = None) -> tuple[DocumentTable | None, LogctlError | None]:
    """Return the declarations of a shared cluster with their new records, and the error of reading those."""
    with suppress(LogctlError):  # a cluster that does not answer counts as not shared
        if STATE_TOPIC in team_topics(cluster):
            from logctl.admin.journal.tables import table_of

            table = table_of(cluster, DECLARATIONS)
            if (error := table.refresh(cluster, limit)) or is_shared(cluster):
                return table, error
    return None, None
