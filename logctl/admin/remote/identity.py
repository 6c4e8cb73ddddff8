"""Checks that a machine runs the node that the inventory names: the checks before a stop are made for that node id."""

from __future__ import annotations

from typing import Final

from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.remote.events import last_event
from logctl.admin.remote.node_files import places_of
from logctl.admin.remote.nodes import RemoteNodes
from logctl.common.errors import Declined

_READ_IDS: Final = r"""
ids() { grep -hE '^[[:space:]]*(node|broker|cluster)\.id[[:space:]]*=' "$1" 2>/dev/null; }
pid=$1 settings=$2; shift 2
find "/proc/$pid/fd" -lname '*/.lock' -printf '%l\n' 2>/dev/null |
    while read -r lock; do ids "${lock%.lock}meta.properties"; done
ids "$settings"
for directory; do ids "$directory/meta.properties"; done
"""
"""From the log directories that the process has locked, the installed settings, and the inventory's directories."""


def verify_identity(nodes: RemoteNodes, host: RemoteHost, pid: str, cluster_id: str | None) -> bool:
    """Returns False if no file on the machine has a node id. Raises Declined for another node or cluster."""
    command = ["sh", "-c", _READ_IDS, "sh", pid or "0", places_of(host).settings, *host.directories]
    found: dict[str, str] = {}
    for line in last_event(nodes.run([host.name], command, sudo=host.sudo)).text.splitlines():
        name, _, value = line.partition("=")
        found.setdefault("cluster" if "cluster" in name else "node", value.strip())
    hint = "correct the machine's `host` or `node_id` in the context's inventory"
    if cluster_id is not None and found.get("cluster", cluster_id) != cluster_id:
        raise Declined(f"{host.name} has a node of cluster {found['cluster']}, not of cluster {cluster_id}", hint)
    if found.get("node", str(host.node_id)) != str(host.node_id):
        raise Declined(f"{host.name} has node {found['node']}, but the inventory gives it node_id {host.node_id}", hint)
    return "node" in found
