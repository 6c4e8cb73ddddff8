"""Finds the data folder of a cluster whose nodes run on this machine.

Each start of a folder's nodes leaves a symbolic link to the folder in `folders/` of the user's state folder, so that
the folder is found also while none of its nodes runs.
"""

from __future__ import annotations

import os
import zlib
from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final

from logctl.common.node_description import DESCRIPTION, LocalNode
from logctl.common.system import folders
from logctl.common.system.private_folders import make_private_folder
from logctl.common.system.users import is_own
from logctl.local import local_nodes
from logctl.local.node_engines import APACHE_FOLDER, APACHE_MEMORY, read_document

_DEFAULT_PORT: Final = 9092
_LAYOUTS: Final = (("nodes.json", "nodes"), (f"{APACHE_FOLDER}/{APACHE_MEMORY}", "members"))
_OPTIONS: Final = "options.json"


def remember(folder: Path) -> None:
    """Best effort: a start does not depend on the link. Links to removed folders are dropped."""
    with suppress(OSError, folders.NoHome):
        links = folders.state_home() / "folders"
        make_private_folder(links)
        link = links / f"{zlib.crc32(os.fsencode(folder.absolute())):08x}"
        for stale in [link, *(other for other in links.iterdir() if not other.exists())]:
            stale.unlink(missing_ok=True)
        link.symlink_to(folder.absolute())


def candidates(log_dirs: Iterable[str] = ()) -> Iterator[Path]:
    """The folders above these log directories, the remembered folders (the last started first), and the default
    folder. The paths come from a cluster, so only a data folder of this user counts."""
    above = (Path(log_dir).parent for log_dir in log_dirs if os.path.isabs(log_dir))
    found = [folder for folder in dict.fromkeys([*above, *remembered()]) if _is_own_data_folder(folder)]
    with suppress(folders.NoHome):
        found.append(local_nodes.data_home().absolute())
    return iter(dict.fromkeys(found))


def remembered() -> list[Path]:
    """Return the folders whose nodes this user has started, the last started first."""
    try:
        links = sorted((folders.state_home() / "folders").iterdir(), key=lambda link: -link.lstat().st_mtime)
        return [link.readlink() for link in links]
    except OSError, folders.NoHome:
        return []


def _is_own_data_folder(folder: Path) -> bool:
    try:
        names = (_OPTIONS, *(name for name, _ in _LAYOUTS))
        return is_own(folder.stat()) and any((folder / name).exists() for name in names)
    except OSError, ValueError:
        return False


def nodes_of(folder: Path) -> list[LocalNode]:
    """Empty for a folder that cannot be read."""
    try:
        return local_nodes.nodes_in(folder)
    except OSError, ValueError:
        return []


def nodes_of_cluster(cluster_id: str | None, log_dirs: Iterable[str] = ()) -> dict[int, LocalNode]:
    """Return the cluster's nodes on this machine, by id. Folders that hold the same node are copies of each other, as
    earlier releases left them; such a folder counts only if it holds one of the cluster's `log_dirs`."""
    reported = [Path(log_dir) for log_dir in log_dirs]
    by_folder: dict[Path, list[LocalNode]] = {}
    for folder in candidates(map(str, reported)):
        by_folder.setdefault(folder.resolve(), [node for node in nodes_of(folder) if node.cluster_id == cluster_id])
    counts = Counter(node.node_id for nodes in by_folder.values() for node in nodes)
    found: dict[int, LocalNode] = {}
    for folder, nodes in by_folder.items():
        has_copy = any(counts[node.node_id] > 1 for node in nodes)
        if not has_copy or any(local_nodes.is_same_path(folder, log_dir.parent) for log_dir in reported):
            found |= {node.node_id: node for node in nodes}
    return found


def loopback_ports(addresses: Iterable[tuple[str, int]]) -> set[int]:
    return {port for host, port in addresses if host in ("localhost", "::1") or host.startswith("127.")}


def folders_at(addresses: Iterable[tuple[str, int]]) -> list[Path]:
    """The folders with a node that listens at one of these addresses when it runs. Running nodes hold their ports, so
    a folder with running nodes excludes the others."""
    ports = loopback_ports(addresses)
    found = [folder for folder in candidates() if nodes_of(folder) and ports.intersection(ports_of(folder))]
    return [folder for folder in found if any(node.is_running for node in nodes_of(folder))] or found


def ports_of(folder: Path) -> list[int]:
    """The client ports of the folder's nodes, running or not."""
    with suppress(ValueError, KeyError, TypeError, AttributeError):
        for name, field in _LAYOUTS:
            if members := read_document(folder / name).get(field):
                return [member["port"] for member in members if member.get("port")]
        last = read_document(local_nodes.log_dir_of(folder, 1) / DESCRIPTION).get("addresses", ())
        ports = [int(address.rpartition(":")[2]) for address in last]
        return ports or [read_document(folder / _OPTIONS).get("port") or _DEFAULT_PORT]
    return []
