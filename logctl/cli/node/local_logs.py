"""logctl node logs for the nodes of this machine. No broker is asked, so it also works while the nodes are down."""

from __future__ import annotations

import os
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

from logctl.admin.contexts.contexts import Context, load
from logctl.admin.contexts.target import CONTEXT_VARIABLE
from logctl.admin.remote.events import RemoteEvent, RemoteFailed, RemoteOutput
from logctl.client.connection.client import parse_addresses
from logctl.common.advice import Command
from logctl.common.errors import LogctlError, OperationFailed, UsageError
from logctl.common.node_description import LocalNode
from logctl.local import known_folders, local_nodes
from logctl.local.node_logs import NodeLogReader

_POLL_S: Final = 0.2


def local_nodes_for(context_name: str | None, data: Path | None, names: Sequence[str]) -> dict[str, LocalNode]:
    """The named nodes, or all, as 'node-1'. Empty for a context that lists machines or has no local node. Raises
    UsageError."""
    contexts = load()
    chosen = context_name or contexts.current
    if data is None and chosen:
        nodes = _nodes_of_context(contexts.named(chosen))
    else:
        folder = (data or local_nodes.data_home()).absolute()
        if not (nodes := local_nodes.nodes_in(folder)):
            raise UsageError(
                f"the folder {folder} holds no local node created by `logctl up`",
                "use --data DIR to name the local nodes' folder, or -C to name a context that lists remote machines",
            )
    by_name = {f"node-{node.node_id}": node for node in nodes}
    wanted = [f"node-{name.removeprefix('node-')}" for name in names] if nodes else []
    if unknown := [name for name in wanted if name not in by_name]:
        raise UsageError(
            f"there is no local node {unknown[0].removeprefix('node-')}",
            f"the local nodes are {', '.join(str(node.node_id) for node in nodes)}",
        )
    return {name: by_name[name] for name in wanted or by_name}


def named_folder(bootstrap: str | None, context_name: str | None, data: Path | None) -> Path | None:
    """Return the data folder that one of -b, -C and --data names; None without these options. Raises UsageError."""
    if sum(option is not None for option in (bootstrap, context_name, data)) > 1:
        raise UsageError("-b, -C and --data each name a cluster", "give only one of these options")
    if bootstrap is not None:
        folders = known_folders.folders_at((address.host, address.port) for address in parse_addresses(bootstrap))
    elif context_name is not None:
        nodes = _nodes_of_context(load().named(context_name))
        folders = sorted({Path(node.log_dir).parent for node in nodes})
    else:
        return data
    named = bootstrap or f"context {context_name}"
    if not folders:
        if context_name is not None and load().named(context_name).nodes:
            raise UsageError(f"{named} lists machines, and has no data folder", _for_machines(context_name))
        raise UsageError(
            f"no data folder on this machine is known for {named}",
            f"give the folder with --data DIR; {Command('node list')} shows the nodes of any cluster",
        )
    if len(folders) > 1:
        raise UsageError(
            f"several data folders match {named}: {', '.join(map(str, folders))}", "choose the cluster with --data DIR"
        )
    return folders[0]


def folder_of_current_context() -> Path | None:
    """Return the data folder with the local nodes of the current context, or None if no such folder is known."""
    with suppress(LogctlError):
        log_dirs = {node.log_dir for node in local_nodes_for(os.environ.get(CONTEXT_VARIABLE), None, ()).values()}
        for folder in known_folders.candidates():
            if any(node.log_dir in log_dirs for node in known_folders.nodes_of(folder)):
                return folder
    return None


def note_about_machines() -> str | None:
    """Return which commands show the nodes of the current context, or None if that context lists no machines."""
    with suppress(LogctlError):
        contexts = load()
        name = os.environ.get(CONTEXT_VARIABLE) or contexts.current
        if name and contexts.named(name).nodes:
            return f"context {name} lists machines, and `node status` shows only local nodes; {_for_machines(name)}"
    return None


def _for_machines(context_name: str) -> str:
    from logctl.admin.contexts.target import ClusterTarget

    listing, diff = (Command(line, ClusterTarget(context=context_name)) for line in ("node list", "node diff"))
    return f"{listing} shows the running nodes, and {diff} what is installed on the machines"


def _nodes_of_context(context: Context) -> list[LocalNode]:
    if context.nodes:
        return []
    if context.cluster_id:
        return [node for _, node in sorted(known_folders.nodes_of_cluster(context.cluster_id).items())]
    if context.route_options:
        return []
    addresses = parse_addresses(context.bootstrap_servers) if context.bootstrap_servers else []
    folders = known_folders.folders_at((address.host, address.port) for address in addresses)
    if len(folders) > 1:
        raise UsageError(
            f"several local clusters use the address of context {context.name}: {', '.join(map(str, folders))}",
            "choose the cluster with --data DIR",
        )
    return [node for folder in folders for node in local_nodes.nodes_in(folder)]


def log_events(nodes: Mapping[str, LocalNode], lines: int, age_s: float | None, follow: bool) -> Iterator[RemoteEvent]:
    """The events that reading logs over SSH gives. `age_s`: of the oldest entry to show."""
    readers = {name: NodeLogReader(node) for name, node in nodes.items()}
    since_s, is_first = None if age_s is None else time.time() - age_s, True
    while True:
        for name, reader in list(readers.items()):
            try:
                if text := reader.last_lines(lines, since_s) if is_first else reader.new_lines():
                    yield RemoteOutput(name, "stdout", text)
            except OperationFailed as error:
                del readers[name]
                yield RemoteFailed(name, error)
        if not (follow and readers):
            return
        is_first = False
        time.sleep(_POLL_S)
