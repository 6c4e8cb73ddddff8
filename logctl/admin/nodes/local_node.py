"""The nodes of a cluster that run on this machine: how they are found, and how such a node is decommissioned."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Final, NamedTuple

from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import with_noun
from logctl.admin.nodes.decommission import Decommission, LocalNodeFolder
from logctl.client.admin.log_dirs import describe_log_dirs
from logctl.common.advice import AdvisedCluster, Command
from logctl.common.errors import DeadlineExceeded, LogctlError, Unreachable, UsageError
from logctl.common.node_description import LocalNode
from logctl.local import folder_copies, known_folders, local_nodes
from logctl.local.local_cluster import load_layout
from logctl.local.lost_nodes import lost_nodes

EMPTIED: Final = "emptied"
"""The state of a node whose log directory is missing or empty."""
_PATIENCE_S: Final = 3.0


def local_nodes_of(
    session: Session, data: str | None, node_ids: Sequence[int], *, with_emptied: bool = False, stops: bool = False
) -> dict[int, LocalNode]:
    """The nodes of the session's cluster on this machine, by id, also while no broker answers. `data`: the only folder
    to search. `with_emptied`: nodes that have lost their log directory count. `stops`: the nodes are to be stopped.
    Raises UsageError unless all of `node_ids`, and at least one node, are among them."""
    cluster_id = _cluster_id(session, is_optional=data is not None)
    if data is not None:
        folder = Path(data).absolute()
        here = {node.node_id: node for node in local_nodes.nodes_in(folder) if cluster_id in (None, node.cluster_id)}
        if here and cluster_id is not None:
            _refuse_copy(session, folder, cluster_id)
    elif cluster_id is None:
        here = _nodes_at_bootstrap(session)
    else:
        here = known_folders.nodes_of_cluster(cluster_id)
        if not here or not here.keys() >= set(node_ids):
            here = known_folders.nodes_of_cluster(cluster_id, _log_dir_paths(session))
    if with_emptied:
        here |= emptied_beside(here)
    absent = [node_id for node_id in node_ids if node_id not in here]
    if absent or not here:
        where = "on this machine" if data is None else f"in {Path(data).absolute()}"
        local_ids = ", ".join(map(str, sorted(here)))
        known = f"the local nodes are {local_ids}" if here else "give the --data folder the nodes were started with"
        check = f"; {stop_check_hint(absent[:1])}" if stops and absent else ""
        raise UsageError(
            f"there is no node {f'{absent[0]} ' if absent else ''}of this cluster {where}",
            f"{known}; manage a remote node on its own machine{check}",
        )
    return here


def stop_check_hint(node_ids: Sequence[int], on: AdvisedCluster | None = None) -> str:
    """Return the advice for an operator who asks whether nodes can stop, where logctl has no preview of their stop."""
    command = Command(t"cluster health --without {','.join(map(str, node_ids))}", on)
    return f"{command} tells whether {with_noun('node', node_ids, 10)} can stop now"


def _refuse_copy(session: Session, folder: Path, cluster_id: str) -> None:
    """Raise UsageError if the folder only shares its id with the session's cluster, as a copy does that was never
    started, or started by an earlier release."""
    if copy := folder_copies.as_copy(folder):
        raise UsageError(
            f"{folder} is a copy of {copy.original}, and holds no node of the connected cluster",
            f"give the original folder with --data, or start the copy with `logctl up{local_nodes.data_flag(folder)} "
            "--as-copy`",
        )
    addresses = [(address.host, address.port) for address in session.cluster.client.bootstrap]
    if folder_copies.ports_of_copies(cluster_id, addresses).intersection(known_folders.ports_of(folder)):
        raise UsageError(
            f"{folder} has the id of the connected cluster, but holds another copy of that cluster",
            "leave out --data, or connect with -b to the nodes of that folder",
        )


def emptied_beside(nodes: Mapping[int, LocalNode]) -> dict[int, LocalNode]:
    """The other members of these nodes' data folders, if their log directory is missing or empty."""
    folders = {Path(node.log_dir).parent for node in nodes.values()}
    return {node.node_id: node for folder in folders for node in emptied_nodes(folder) if node.node_id not in nodes}


def with_processes(emptied: Mapping[int, LocalNode]) -> dict[int, LocalNode]:
    """Return the emptied nodes, each with the id of its process if the node still runs."""
    folders = {Path(node.log_dir).parent for node in emptied.values()}
    pids = {node.log_dir: node.pid for folder in folders for node in lost_nodes(folder, "")}
    return {node_id: replace(node, pid=pids.get(node.log_dir)) for node_id, node in emptied.items()}


def emptied_nodes(folder: Path) -> list[LocalNode]:
    """The members of a data folder of several nodes whose log directory is missing or empty."""
    if (layout := load_layout(folder)) is None:
        return []
    log_dirs = {member.node_id: local_nodes.log_dir_of(folder, member.node_id) for member in layout.members}
    return [
        LocalNode(node_id, layout.cluster_id, str(log_dir), EMPTIED)
        for node_id, log_dir in log_dirs.items()
        if not (log_dir / "meta.properties").exists()
    ]


def lost_majority_hint(emptied: Mapping[int, LocalNode]) -> str:
    """Return the refusal that a start of these emptied nodes would get for a lost majority, or an empty text."""
    for folder in {Path(node.log_dir).parent for node in emptied.values()}:
        from logctl.local.bundled.several_nodes import refuse_lost_majority

        try:
            if layout := load_layout(folder):
                refuse_lost_majority(folder, layout)
        except LogctlError as error:
            return error.with_hint()
    return ""


def _cluster_id(session: Session, is_optional: bool) -> str | None:
    """None if no broker answers, and neither an earlier response nor the context has the id."""
    try:
        return session.cluster.refresh(session.deadline.at_most(_PATIENCE_S)).cluster_id
    except LogctlError as error:
        if not is_optional and not isinstance(error, Unreachable | DeadlineExceeded):
            raise
    return session.cluster.cluster_id or session.expected_cluster_id


def _nodes_at_bootstrap(session: Session) -> dict[int, LocalNode]:
    if session.connection_settings.route_options:
        return {}
    folders = known_folders.folders_at((address.host, address.port) for address in session.cluster.client.bootstrap)
    if len(folders) > 1:
        raise UsageError(
            "no broker answers, and several local clusters are configured with the bootstrap address; "
            f"their data folders: {', '.join(map(str, folders))}",
            "choose one local cluster by its data folder: --data FOLDER",
        )
    return {node.node_id: node for folder in folders for node in local_nodes.nodes_in(folder)}


def _log_dir_paths(session: Session) -> list[str]:
    with suppress(LogctlError):
        found = describe_log_dirs(session.cluster, session.deadline.at_most(_PATIENCE_S), topics={}).found
        return [directory.path for directory in found]
    return []


class DecommissionHere(NamedTuple):
    """`data`: the data folder to look for the node in; None: the folder is found from the cluster."""

    operation: Decommission
    data: str | None = None

    def check(self) -> None:
        """Raises UsageError."""
        self.operation.check()

    def resolve(self, session: Session) -> Decommission:
        """The operation with the node's directory, if it is one of this machine and this cluster. Raises UsageError
        where a folder was named that is another cluster's."""
        cluster_id = session.cluster.refresh(session.deadline).cluster_id
        if self.data is None:
            nodes = list(known_folders.nodes_of_cluster(cluster_id, _log_dir_paths(session)).values())
        else:
            nodes = local_nodes.nodes_in(Path(self.data).absolute())
            if cluster_id is not None:
                _refuse_copy(session, Path(self.data).absolute(), cluster_id)
        for node in nodes:
            if node.node_id == self.operation.node_id and node.cluster_id == cluster_id:
                return self.operation._replace(here=LocalNodeFolder(node.log_dir, str(Path(node.log_dir).parent)))
        if self.data is not None and nodes and all(node.cluster_id != cluster_id for node in nodes):
            raise UsageError(
                f"the nodes in {Path(self.data).absolute()} belong to cluster {nodes[0].cluster_id}, not to the "
                f"connected cluster {cluster_id}",
                f"connect with -b to cluster {nodes[0].cluster_id}, "
                f"or set --data to the data folder of cluster {cluster_id}",
            )
        return self.operation
