"""Decommissioning a node that may run on this machine: its process is stopped and its directory kept."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from logctl.admin.nodes.decommission import Decommission, LocalNodeFolder
from logctl.errors import UsageError
from logctl.local import local_nodes

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session


class DecommissionHere(NamedTuple):
    """`data`: the data folder to look for the node in; None: the user's."""

    operation: Decommission
    data: str | None = None

    def check(self) -> None:
        """Raises UsageError."""
        self.operation.check()

    def resolve(self, session: Session) -> Decommission:
        """The operation with the node's directory, if it is one of this machine and this cluster. Raises UsageError
        where a folder was named that is another cluster's."""
        folder = (Path(self.data) if self.data is not None else local_nodes.data_home()).absolute()
        cluster_id = session.cluster.refresh(session.deadline).cluster_id
        nodes = local_nodes.nodes_in(folder)
        for node in nodes:
            if node.node_id == self.operation.node_id and node.cluster_id == cluster_id:
                return self.operation._replace(here=LocalNodeFolder(node.log_dir, str(folder)))
        if self.data is not None and nodes and all(node.cluster_id != cluster_id for node in nodes):
            raise UsageError(
                f"the nodes in {folder} belong to cluster {nodes[0].cluster_id}, not to the connected cluster "
                f"{cluster_id}",
                "name the cluster with -b, or the folder with --data",
            )
        return self.operation
