"""Stores what operators declare about a cluster, such as mutes and allowed delays, in files on this machine.

A declaration belongs to a cluster id, so it applies with or without a context.
"""

from __future__ import annotations

import fcntl
import json
from collections.abc import Callable, Collection, Iterable, Mapping
from pathlib import Path
from typing import Any, Generic, Protocol, TypeVar

from logctl.common.atomic_write import atomic_write
from logctl.common.errors import OperationFailed
from logctl.common.folders import NoHome, state_home


class Declaration(Protocol):
    @property
    def name(self) -> str: ...

    def _asdict(self) -> dict[str, Any]: ...


DeclarationT = TypeVar("DeclarationT", bound=Declaration)


class DeclarationStore(Generic[DeclarationT]):
    """The declarations of one kind. `plural` names the kind and its file. `parse` makes a declaration of a stored
    entry, and raises ValueError, TypeError or KeyError for a damaged entry."""

    def __init__(self, plural: str, parse: Callable[[Mapping[str, Any]], DeclarationT]) -> None:
        self._plural, self._parse = plural, parse

    def read(self, cluster_id: str | None) -> dict[str, DeclarationT]:
        """Return the cluster's declarations by name. Raises OperationFailed."""
        try:
            return self._by_cluster().get(cluster_id or "", {})
        except NoHome:
            return {}

    def change(
        self,
        cluster_id: str | None,
        *,
        add: Iterable[DeclarationT] = (),
        remove: Collection[str] = (),
        is_in_force: Callable[[DeclarationT], bool] = lambda _: True,
    ) -> None:
        """Add and remove declarations of the cluster, and drop all that are no longer in force. Raises LogctlError."""
        if not cluster_id:
            raise OperationFailed(f"{self._plural} are stored by cluster id, and this cluster reports no id")
        path = self._path()
        try:
            path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            with open(path.with_suffix(".lock"), "a") as lock:
                fcntl.flock(lock, fcntl.LOCK_EX)
                clusters = self._by_cluster()
                kept = {name: entry for name, entry in clusters.get(cluster_id, {}).items() if name not in remove}
                clusters[cluster_id] = kept | {entry.name: entry for entry in add}
                stored = {
                    key: entries
                    for key, declared in clusters.items()
                    if (entries := [entry._asdict() for entry in declared.values() if is_in_force(entry)])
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
        except (FileNotFoundError, NotADirectoryError):
            return {}
        except (OSError, ValueError, TypeError, KeyError, AttributeError) as error:
            reason = error.strerror if isinstance(error, OSError) else "the file is damaged"
            message = f"cannot read the {self._plural} in {path}: {reason}"
            raise OperationFailed(message, "repair or delete the file") from None
