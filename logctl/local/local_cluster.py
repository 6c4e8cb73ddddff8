"""The nodes of a data folder, as its file describes them: their ids and ports.

    DATA/
      nodes.json     the cluster's id, and of each node its id, its port for clients, its port for the other nodes,
                     whether it may vote in the quorum, and whether it joined later
      node-1/ ...    one directory each, as for a single node
      node-1.log     their logs

Written before the first node starts. A joining node is added before it starts, a leaving one is removed after it has
stopped. A folder without the file holds one node, or none, or nodes of Apache Kafka (`apache/cluster.json`). The nodes'
start options are in `options.json` (`start_options`).
"""

from __future__ import annotations

import json
from itertools import chain, count
from pathlib import Path
from typing import Any, Final, NamedTuple

from logctl.common.errors import OperationFailed
from logctl.common.reserve_file import write_with_reserve
from logctl.local.local_nodes import read_properties
from logctl.local.node_engines import APACHE_FOLDER, APACHE_MEMORY
from logctl.local.start_options import forget_node

FILE: Final = "nodes.json"


class LayoutMember(NamedTuple):
    """One node. `inner_port`: the port for other nodes. `votes`: whether it may vote; it does, unless it joined later
    and has no vote yet. `joined`: it finds the quorum through bootstrap servers; otherwise voters are fixed by
    settings, as in older folders. `directory_id`: the id for its directory, until the cluster is formatted: the
    metadata log then names it as a voter. It is assigned once, since an empty directory in its place later is another
    voter's."""

    node_id: int
    port: int
    inner_port: int
    votes: bool = True
    joined: bool = False
    directory_id: str = ""


_OPTIONAL_FIELDS: Final = ("votes", "joined", "directory_id")
"""Fields that older files lack."""


class ClusterLayout(NamedTuple):
    """The nodes of a folder. `growing`: nodes were added, and may still lack their votes."""

    cluster_id: str
    members: tuple[LayoutMember, ...]
    growing: bool = False

    @property
    def voters(self) -> str:
        """The voters fixed by settings, in the format of controller.quorum.voters."""
        fixed = [member for member in self.members if not member.joined]
        return ",".join(f"{member.node_id}@127.0.0.1:{member.inner_port}" for member in fixed)

    @property
    def first_voters(self) -> str:
        """The first voters for the metadata log: ID@HOST:PORT:DIRECTORY,..."""
        named = [member for member in self.members if member.directory_id]
        return ",".join(f"{member.node_id}@127.0.0.1:{member.inner_port}:{member.directory_id}" for member in named)

    @property
    def bootstrap_servers(self) -> str:
        """The value of controller.quorum.bootstrap.servers."""
        return ",".join(f"127.0.0.1:{member.inner_port}" for member in self.members if member.votes)

    def member(self, node_id: int) -> LayoutMember:
        return next(member for member in self.members if member.node_id == node_id)

    def formatted(self) -> ClusterLayout:
        """The layout once all directories are formatted."""
        return self._replace(members=tuple(member._replace(directory_id="") for member in self.members))

    def with_voters_in_log(self) -> ClusterLayout:
        """The layout once the metadata log names the voters, and no node has them fixed by its settings."""
        return self._replace(members=tuple(member._replace(joined=True) for member in self.members), growing=False)

    def with_member(self, member: LayoutMember) -> ClusterLayout:
        """Add a member, or replace the one with the same id."""
        kept = [one for one in self.members if one.node_id != member.node_id]
        return self._replace(members=tuple(sorted([*kept, member])))


def load_layout(folder: Path) -> ClusterLayout | None:
    """The nodes of the folder; None for a folder of one node. Raises OperationFailed."""
    path = folder / FILE
    try:
        document = json.loads(path.read_text(encoding="utf-8"))
        return ClusterLayout(
            document["cluster_id"], tuple(_member(one) for one in document["nodes"]), document.get("growing", False)
        )
    except FileNotFoundError, NotADirectoryError:
        return None
    except (OSError, ValueError, KeyError, TypeError) as problem:
        raise _unreadable(path, problem) from None


def _unreadable(path: Path, problem: Exception) -> OperationFailed:
    hint = f"restore {path.name} from a backup; that file lists the nodes of the data folder"
    return OperationFailed(f"{path} cannot be read: {problem!r}", hint)


def _member(document: dict[str, Any]) -> LayoutMember:
    return LayoutMember(
        node_id=document["node_id"],
        port=document["port"],
        inner_port=document["inner_port"],
        **{name: document[name] for name in _OPTIONAL_FIELDS if name in document},
    )


def save_layout(folder: Path, layout: ClusterLayout) -> None:
    document: dict[str, Any] = {
        "cluster_id": layout.cluster_id,
        "nodes": [member._asdict() for member in layout.members],
    }
    if layout.growing:
        document["growing"] = True
    _write(folder / FILE, document)


def forget(folder: Path, node_id: int) -> None:
    """Remove a node from the files of the folder, whichever engine runs it."""
    for path, nodes in ((folder / FILE, "nodes"), (folder / APACHE_FOLDER / APACHE_MEMORY, "members")):
        try:
            document = json.loads(path.read_text(encoding="utf-8"))
        except FileNotFoundError:
            continue
        except (OSError, ValueError) as problem:
            raise _unreadable(path, problem) from None
        document[nodes] = [one for one in document[nodes] if one["node_id"] != node_id]
        _write(path, document)
    forget_node(folder, node_id)


def set_aside(log_dir: Path) -> Path:
    """Rename the directory of a removed node, and return the new path. The files of a mount point move into its
    lost+found, the only folder that a new node accepts in its log directory."""
    endings = chain([""], (f"-{number}" for number in count(2)))
    if log_dir.is_mount():
        wanted = (log_dir / "lost+found" / f"removed-{log_dir.name}{ending}" for ending in endings)
        kept = next(path for path in wanted if not (path / "meta.properties").exists())
        kept.mkdir(0o700, parents=True, exist_ok=True)
        # meta.properties moves last, so that a resumed run still finds the node.
        for path in sorted(log_dir.iterdir(), key=lambda path: path.name == "meta.properties"):
            if path.name != "lost+found":
                path.rename(kept / path.name)
        return kept
    wanted = (log_dir.with_name(f"removed-{log_dir.name}{ending}") for ending in endings)
    kept = next(path for path in wanted if not path.exists())
    log_dir.rename(kept)
    return kept


def identity_of(log_dir: Path) -> dict[str, Any] | None:
    """The identity of a directory, as {"cluster_id", "node_id"}; None when it is not formatted."""
    document = read_properties(log_dir / "meta.properties")
    if "cluster.id" not in document or not document.get("node.id", "").isdecimal():
        return None
    return {"cluster_id": document["cluster.id"], "node_id": int(document["node.id"])}


def _write(path: Path, document: dict[str, Any]) -> None:
    mode = path.stat().st_mode & 0o777 if path.exists() else 0o600
    write_with_reserve(path, json.dumps(document, indent=2) + "\n", mode)
