"""`logctl node start NODE...`: as a change, or directly for one node of a known data folder."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Final

from logctl.cli.local.foreground import run_up
from logctl.cli.local.up import several, start_one_detached
from logctl.common.durations import parse_timeout_s
from logctl.common.errors import UsageError
from logctl.local import known_folders, local_nodes
from logctl.local.node_engines import engine_of
from logctl.local.start_flags import StartFlags, no_such_node

if TYPE_CHECKING:
    from logctl.cli.shell.command import StartingOptions

_CLUSTER_FLAGS: Final = frozenset(("bootstrap", "context", "command_config", "properties"))


def start_local(
    options: StartingOptions, node_ids: Sequence[int], data: Path | None, asked: StartFlags, detach: bool
) -> int | None:
    """The change itself starts each node with `--data DIR --detach`, so that form stays direct."""
    names_cluster = not options.typed.isdisjoint(_CLUSTER_FLAGS)
    folder = data.absolute() if data else None if names_cluster else _default_folder(node_ids)
    if folder is not None and len(node_ids) == 1 and not options.typed:
        node = next((node for node in local_nodes.nodes_in(folder) if node.node_id == node_ids[0]), None)
        if node is None or ((data or asked.log_format or not detach) and not local_nodes.is_suspended(node)):
            _start_one(folder, node_ids[0], asked, detach, parse_timeout_s(options.common.timeout))
            return None
    if asked.log_format:
        raise UsageError(
            "--log-format works only when starting one local node, without options such as -b, -C or --dry-run",
            "omit --log-format, or give --data DIR and the id of one node whose process is not paused (SIGSTOP)",
        )
    return _start_as_change(options, node_ids, folder, names_cluster)


def _default_folder(node_ids: Sequence[int]) -> Path | None:
    """The default data folder, if it holds one of the nodes, also with an emptied directory."""
    from logctl.local.local_cluster import load_layout

    folder = local_nodes.data_home().absolute()
    layout = load_layout(folder)
    known = {node.node_id for node in (layout.members if layout else local_nodes.nodes_in(folder))}
    return None if known.isdisjoint(node_ids) else folder


def _start_as_change(
    options: StartingOptions, node_ids: Sequence[int], folder: Path | None, names_cluster: bool
) -> int:
    from logctl.admin.changes.registry import find
    from logctl.admin.contexts.session import ClusterTarget
    from logctl.cli.shell.change import carry_out_file, change
    from logctl.cli.shell.session import connected

    target, timeout, flags = options.common
    if folder is not None and not names_cluster and (ports := known_folders.ports_of(folder)):
        target = ClusterTarget(",".join(f"127.0.0.1:{port}" for port in ports))
    with connected(target, timeout) as session:
        if options.plan_file is not None:
            return carry_out_file(session, options.plan_file, flags)
        operation = find("node", "start").operation({"nodes": node_ids, "data": folder and str(folder)})
        return change(session, operation, flags)


def _start_one(folder: Path, node_id: int, asked: StartFlags, detach: bool, wait_s: float) -> None:
    """Start a node of the folder that is down, as it was started before."""
    from logctl.local.apache import engine as apache_nodes
    from logctl.local.bundled import engine as several_nodes

    known = [node.node_id for node in local_nodes.nodes_in(folder)]
    if engine_of(folder) == "apache":
        apache_nodes.start_member(folder, node_id, asked, detach, wait_s)
    elif several(folder, None):
        several_nodes.start_member(folder, node_id, asked, wait_s, detach=detach)
    elif node_id not in known:
        raise no_such_node(folder, node_id, known)
    elif detach:
        start_one_detached(folder, asked, wait_s)
    else:
        run_up(folder, asked)
