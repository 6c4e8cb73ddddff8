"""Recognizes a copy of a data folder, and gives the copy a cluster id of its own where the operator asks for that.

    DATA/location.json    the path and the cluster id of the folder's last start, and a copy's former cluster id

A folder is a copy if it was last started at another path, and a folder that stands at its own path has the same cluster
id. So a moved folder keeps its id, and so does a backup that is restored in the place of its original. A folder of an
earlier release has no such file; it stands at its own path if the user's known folders list that path.

The id is stored only in `meta.properties` and in the folder's layout, for both engines. The layout is written last, so
that the next start repeats an interrupted change.
"""

from __future__ import annotations

import json
import os
import re
from collections.abc import Iterable
from pathlib import Path
from typing import Final, NamedTuple

from logctl.common.errors import Declined, OperationFailed
from logctl.common.node_description import DESCRIPTION
from logctl.common.reserve_file import write_with_reserve
from logctl.local import known_folders, local_nodes
from logctl.local.node_engines import APACHE_FOLDER, APACHE_MEMORY, read_document
from logctl.local.start_flags import StartFlags, choose, has_used_store, store_in
from logctl.local.start_options import load

_LOCATION: Final = "location.json"
_LAYOUTS: Final = ("nodes.json", f"{APACHE_FOLDER}/{APACHE_MEMORY}")
"""The first file that exists decides the folder's cluster id."""
_CLUSTER_ID_LINE: Final = re.compile(r"^cluster\.id\s*=.*$", re.MULTILINE)


class FolderCopy(NamedTuple):
    """A copy that still has the cluster id of its original. `cluster_id` is the id that the copy is to get."""

    folder: Path
    original: Path
    cluster_id: str

    @property
    def text(self) -> str:
        return f"{self.folder} is a copy of {self.original}, and becomes another cluster with the id {self.cluster_id}"

    def separate(self) -> None:
        """Store the new cluster id. Raises OperationFailed."""
        former_id = cluster_id_of(self.folder)
        try:
            for node in local_nodes.nodes_in(self.folder):
                path = Path(node.log_dir, "meta.properties")
                _rewrite(path, _CLUSTER_ID_LINE.sub(f"cluster.id={self.cluster_id}", path.read_text(encoding="utf-8")))
                path.with_name(DESCRIPTION).unlink(missing_ok=True)
            for name in reversed(_LAYOUTS):
                if document := read_document(self.folder / name):
                    _rewrite(
                        self.folder / name, json.dumps(document | {"cluster_id": self.cluster_id}, indent=2) + "\n"
                    )
        except OSError as error:
            raise OperationFailed(
                f"cannot give the copy {self.folder} a cluster id of its own: {error.strerror}",
                "make the folder's files writable for this user, and repeat the command",
            ) from error
        _save_location(self.folder, former_id)


def as_copy(folder: Path, *, gets_new_ports: bool = False) -> FolderCopy | None:
    """Return the folder as a copy; None if it is an original, was moved, or has running nodes. Of two folders that an
    earlier release has started with one id, the copy is the folder that `gets_new_ports` in a recovery."""
    cluster_id = cluster_id_of(folder)
    if not cluster_id or (_is_at_own_path(folder) and not gets_new_ports) or local_nodes.running_in(folder):
        return None
    for other in filter(None, (_last_location(folder), *known_folders.remembered())):
        is_other = not local_nodes.is_same_path(folder, other)
        if is_other and cluster_id_of(other) == cluster_id and _is_at_own_path(other):
            return FolderCopy(folder, other, _new_id(folder, cluster_id))
    return None


def refuse_unsafe_copy(folder: Path, flags: StartFlags) -> None:
    """Raise Declined for a copy without --as-copy, and for a present or former copy that would use the tiered storage
    of its original. Each of the two clusters would delete segments that the other still needs."""
    copy, former_id = as_copy(folder), _former_id(folder)
    others = (one for one in known_folders.remembered() if former_id and cluster_id_of(one) == former_id)
    if (original := copy.original if copy else next(others, None)) is None:
        return
    store = store_in(choose(folder, flags).options.of(1))
    shares_store = store and store == store_in(load(original).of(1)) and has_used_store(folder, load(folder))
    own_store = f"copy the content of {store} to a new store, and add `--tier NEW --change-tier`"
    if copy and not flags.as_copy:
        command = f"`logctl up{local_nodes.data_flag(folder)} --as-copy`" + (f" ({own_store})" if shares_store else "")
        raise Declined(
            f"{folder} is a copy of {original}, and has the same cluster id",
            f"to run the copy as another cluster, use {command}; to replace the original, rename {original} first",
        )
    if shares_store:
        raise Declined(
            f"{folder} is a copy of {original}, and would delete that cluster's records in the tiered storage {store}",
            own_store,
        )


def ports_of_copies(cluster_id: str | None, addresses: Iterable[tuple[str, int]]) -> set[int]:
    """Return the client ports of the other folders that have or had the id of the local cluster at these addresses."""
    ports = known_folders.loopback_ports(addresses)
    if not (cluster_id and ports):
        return set()
    related = (one for one in known_folders.remembered() if cluster_id in (cluster_id_of(one), _former_id(one)))
    by_folder = [set(known_folders.ports_of(folder)) for folder in related]
    own = set[int]().union(*(of_folder for of_folder in by_folder if of_folder & ports))
    return set[int]().union(*by_folder) - own if own else set()


def note_location(folder: Path) -> None:
    """Store the folder's path and cluster id in the folder. Raises OperationFailed."""
    if _last_location(folder) != folder.resolve() or last_cluster_id(folder) != _id_to_note(folder):
        _save_location(folder, _former_id(folder))


def last_cluster_id(folder: Path) -> str:
    """Return the id of the cluster whose log directories the folder held at its last start, or an empty text."""
    return str(read_document(folder / _LOCATION).get("cluster_id", ""))


def _id_to_note(folder: Path) -> str:
    """Return the folder's cluster id, or without log directories its last id. No lock is probed: a node in the
    foreground calls this function, and would release its own lock."""
    has_log_dirs = any(folder.glob("node-*/meta.properties"))
    return cluster_id_of(folder) if has_log_dirs else last_cluster_id(folder)


def _former_id(folder: Path) -> str:
    return str(read_document(folder / _LOCATION).get("former_cluster_id", ""))


def _save_location(folder: Path, former_id: str) -> None:
    document = {"path": str(folder.resolve()), "cluster_id": _id_to_note(folder), "former_cluster_id": former_id}
    try:
        write_with_reserve(folder / _LOCATION, json.dumps(document) + "\n")
    except OSError as error:
        raise OperationFailed(f"cannot write {folder / _LOCATION}: {error.strerror}") from error


def cluster_id_of(folder: Path) -> str:
    """Return the cluster id of a data folder, or an empty text."""
    in_layouts = [read_document(folder / name).get("cluster_id") for name in _LAYOUTS]
    in_first_node = local_nodes.read_properties(local_nodes.log_dir_of(folder, 1) / "meta.properties").get("cluster.id")
    return str(next(filter(None, (*in_layouts, in_first_node)), ""))


def _last_location(folder: Path) -> Path | None:
    path = read_document(folder / _LOCATION).get("path")
    return Path(path) if isinstance(path, str) else None


def _is_at_own_path(folder: Path) -> bool:
    last = _last_location(folder)
    return any(local_nodes.is_same_path(folder, path) for path in ([last] if last else known_folders.remembered()))


def _new_id(folder: Path, old_id: str) -> str:
    """Derive an id that is the same in a plan and its execution, and differs for a later copy at the same path."""
    import hashlib

    from logctl.wire.primitives import uuid_text

    names = (*_LAYOUTS, "node-1/meta.properties")
    copied_ns = next((folder / name).stat().st_ctime_ns for name in names if (folder / name).exists())
    digest = hashlib.sha256(os.fsencode(f"{old_id} {folder.resolve()} {copied_ns}")).digest()
    return uuid_text(bytes([digest[0] & 0x7F]) + digest[1:16])  # so that the text does not begin with "-"


def _rewrite(path: Path, text: str) -> None:
    write_with_reserve(path, text, path.stat().st_mode & 0o777)
