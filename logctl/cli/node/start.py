"""`logctl node start NODE...`: as a change, or directly for one node of a known data folder."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Final

from logctl.admin.changes.registry import find
from logctl.admin.nodes.local_start import start_folder
from logctl.cli.local.terminal import TERMINAL, carry_out_change
from logctl.cli.shell.command import StartingOptions
from logctl.common.durations import parse_timeout_s
from logctl.common.errors import UsageError
from logctl.common.system.posix_only import require_posix
from logctl.local import known_folders, local_nodes
from logctl.local.local_cluster import load_layout
from logctl.local.start_flags import StartFlags

CLUSTER_FLAGS: Final = frozenset(("bootstrap", "context", "command_config", "properties"))


def start_local(options: StartingOptions, nodes: Sequence[str], data: Path | None, flags: StartFlags) -> int | None:
    """Start the nodes; returns the exit code of the change, if the start was one."""
    has_names = not all(node.removeprefix("-").isdecimal() for node in nodes)
    node_ids = _ids_of_machines(options, nodes, data) if has_names else list(map(int, nodes))
    names_cluster = has_names or not options.typed.isdisjoint(CLUSTER_FLAGS)
    folder = data.absolute() if data else None if names_cluster else default_folder(node_ids)
    if folder is not None:
        require_posix("a local node")
    if folder is not None and len(node_ids) == 1 and options.typed <= {"trace"}:
        node = next((node for node in local_nodes.nodes_in(folder) if node.node_id == node_ids[0]), None)
        if node is None or ((data or flags.log_format or not flags.detach) and not local_nodes.is_suspended(node)):
            flags = flags._replace(node_id=node_ids[0], timeout_s=parse_timeout_s(options.common.timeout))
            start_folder(folder, flags, TERMINAL, carry_out_change)
            return None
    if flags.log_format:
        raise UsageError(
            "--log-format works only when starting one local node, without options such as -b, -C or --dry-run",
            "omit --log-format, or give --data DIR and the id of one node whose process is not paused (SIGSTOP)",
        )
    return _start_as_change(options, node_ids, folder, names_cluster)


def _ids_of_machines(options: StartingOptions, names: Sequence[str], data: Path | None) -> list[int]:
    from logctl.admin.contexts.inventory import inventory, select

    if data is not None:
        raise UsageError(f"{' '.join(names)!r} is not a list of node ids", "with --data, give each node id as a number")
    hosts = inventory(options.common.target.context)[1]
    chosen = [hosts[name] for name in select(hosts, names)]
    for host in chosen:
        if host.node_id is None:
            raise UsageError(f"{host.name} has no node_id in the inventory", "add node_id to the machine's entry")
    return [int(host.node_id or 0) for host in chosen]


def default_folder(node_ids: Sequence[int]) -> Path | None:
    """The default data folder, if it holds one of the nodes, also with an emptied directory."""

    folder = local_nodes.data_home().absolute()
    layout = load_layout(folder)
    known = {node.node_id for node in (layout.members if layout else local_nodes.nodes_in(folder))}
    return None if known.isdisjoint(node_ids) else folder


def _start_as_change(
    options: StartingOptions, node_ids: Sequence[int], folder: Path | None, names_cluster: bool
) -> int:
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
