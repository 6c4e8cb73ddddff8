"""The cause for a cluster of which no broker answers."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from logctl.admin.health.causes.model import Cause, cause, start_remedy
from logctl.admin.listings.wording import join_names
from logctl.admin.nodes.cluster_view import ClusterView, log_dir_paths
from logctl.client.connection.link import Address
from logctl.common.errors import AccessDenied, LogctlError
from logctl.common.node_description import LocalNode
from logctl.local import known_folders, local_nodes
from logctl.local.node_faults import faults_of
from logctl.security.route import TunnelDown


def unreachable_cause(
    error: LogctlError, addresses: Sequence[Address], last: ClusterView | None = None, *, is_routed: bool = False
) -> Cause:
    """`error`: why the last read failed. `addresses`: the bootstrap addresses. `last`: the last view that was read, if
    any. Reads the data folders of this machine, and sends no request."""
    if isinstance(error, AccessDenied):
        title = "The cluster refuses logctl's login"
        return cause("not-permitted", "critical", "cluster", title, error.message, hint=error.hint, variant="login")
    if isinstance(error, TunnelDown):
        title = "The tunnel to the cluster is down"
        return cause("broker-down", "critical", "cluster", title, error.message, hint=error.hint, variant="tunnel")
    nodes = _local_nodes(() if is_routed else addresses, last)
    suspended = [node for node in nodes if local_nodes.is_suspended(node)]
    down = [node for node in nodes if not node.is_running]
    states = [f"{_nodes_text(found)} {state}" for found, state in ((down, "down"), (suspended, "suspended")) if found]
    ids = sorted(node.node_id for node in (*down, *suspended))
    label = f"{'start' if down else 'resume'} node{'s' if len(ids) > 1 else ''} {join_names(ids, 5)}"
    hint = (
        error.hint or f"check that the brokers run, and that {join_names(addresses)} can be reached from this machine"
    )
    if ids:
        hint = f"the cluster's nodes are on this machine, in the folder {_folder(nodes)}"
    if faults := sorted(faults_of(down).values(), key=lambda fault: not fault.full_volume):
        hint = faults[0].hint
        states = [faults[0].full_volume, *states] if faults[0].full_volume else states
    return cause(
        "broker-down",
        "critical",
        "cluster",
        "No broker answers",
        "; ".join(states) or error.message,
        hint=hint,
        effects=[error.message] if states else [],
        remedies=[start_remedy(label, ids, str(_folder(nodes)))] if ids else [],
    )


def _local_nodes(addresses: Sequence[Address], last: ClusterView | None) -> list[LocalNode]:
    """The nodes of one data folder."""
    if last is not None:
        nodes = list(known_folders.nodes_of_cluster(last.cluster_id, log_dir_paths(last)).values())
        return [node for node in nodes if Path(node.log_dir).parent == _folder(nodes)]
    folders = known_folders.folders_at((address.host, address.port) for address in addresses)
    return known_folders.nodes_of(folders[0]) if len(folders) == 1 else []


def _folder(nodes: Sequence[LocalNode]) -> Path:
    return Path(nodes[0].log_dir).parent


def _nodes_text(nodes: Sequence[LocalNode]) -> str:
    ids = join_names((node.node_id for node in nodes), 5)
    return f"node {ids} is" if len(nodes) == 1 else f"nodes {ids} are"
