"""`logctl node stop NODE...`: directly for local nodes, and as a change for the machines of an inventory."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from logctl.admin.changes.registry import find
from logctl.admin.listings.wording import with_noun
from logctl.admin.nodes.stop_warnings import stop_warnings
from logctl.cli.local.terminal import TERMINAL, cluster_of_folder, confirm_outage
from logctl.cli.node.start import CLUSTER_FLAGS, default_folder
from logctl.cli.shell.command import StartingOptions
from logctl.cli.shell.output import warn
from logctl.common.durations import parse_timeout_s
from logctl.common.errors import UsageError
from logctl.common.system.posix_only import require_posix
from logctl.common.unused_options import warn_of_unused
from logctl.local import lifecycle, local_nodes
from logctl.local.lost_nodes import lost_nodes

if TYPE_CHECKING:
    from logctl.admin.contexts.contexts import Context


def stop_nodes(options: StartingOptions, nodes: Sequence[str], data: Path | None, *, blocking: bool) -> int | None:
    """Stop the nodes; returns the exit code of the change, if the stop was one."""
    if options.plan_file is not None:
        given = {"NODE": True, "--data": data, "--blocking": blocking}
        warn_of_unused(warn, "with --plan: the file alone says what is changed", given)
        return _stop_in_cluster(options, nodes, (), data, blocking)
    has_names = not all(node.removeprefix("-").isdecimal() for node in nodes)
    if has_names and data is not None:
        raise UsageError(f"{' '.join(nodes)!r} is not a list of node ids", "with --data, give each node id as a number")
    node_ids = [] if has_names else list(map(int, nodes))
    names_cluster = not options.typed.isdisjoint(CLUSTER_FLAGS)
    if node_ids and not names_cluster and (data or not _are_machines(options, node_ids)):
        from logctl.admin.contexts.protection import guarding_context_of

        folder, context = (data.absolute(), None) if data else _unnamed_folder(options, node_ids)
        _stop_local(options, folder, node_ids, context or guarding_context_of(cluster_of_folder(folder)), blocking)
        return None
    return _stop_in_cluster(options, nodes, node_ids, data, blocking)


def _unnamed_folder(options: StartingOptions, node_ids: Sequence[int]) -> tuple[Path, Context | None]:
    """Return the default data folder, or the folder of the context in use, with that context, if the default folder
    has none of the nodes."""
    from logctl.admin.contexts.contexts import load
    from logctl.cli.node.local_logs import folder_of_current_context

    default = local_nodes.data_home().absolute()
    is_in_default = default_folder(node_ids) or any(node.node_id in node_ids for node in lost_nodes(default, ""))
    if is_in_default or (folder := folder_of_current_context()) is None:
        return default, None
    contexts = load()
    name = options.common.target.context or contexts.current
    return folder, contexts.named(name) if name else None


def _are_machines(options: StartingOptions, node_ids: Sequence[int]) -> bool:
    """Return whether the context in use lists one of the ids, and the default data folder has none of them."""
    from logctl.admin.contexts.inventory import listing_context, node_hosts

    if default_folder(node_ids) is not None:
        return False
    return any(host.node_id in node_ids for host in node_hosts(listing_context(options.common.target)))


def _stop_in_cluster(
    options: StartingOptions, nodes: Sequence[str], node_ids: Sequence[int], data: Path | None, blocking: bool
) -> int | None:
    from logctl.admin.contexts.inventory import node_hosts
    from logctl.admin.contexts.protection import guarding_context
    from logctl.admin.nodes.local_node import local_nodes_of
    from logctl.cli.shell.change import carry_out_file, change
    from logctl.cli.shell.session import connected

    target, timeout, flags = options.common
    with connected(target, timeout) as session:
        if options.plan_file is not None:
            return carry_out_file(session, options.plan_file, flags)
        context = session.connection_settings.context if node_ids else None
        if not node_ids or (data is None and node_hosts(context)):
            return change(session, find("node", "stop").operation({"nodes": nodes, "blocking": blocking}), flags)
        here = local_nodes_of(session, str(data) if data else None, node_ids, with_emptied=True, stops=True)
        guard = guarding_context(session.target, session.connection_settings, here[node_ids[0]].cluster_id)
    folders = {node_id: Path(here[node_id].log_dir).parent for node_id in node_ids}
    for folder in dict.fromkeys(folders.values()):
        _stop_local(options, folder, [node_id for node_id in folders if folders[node_id] == folder], guard, blocking)
    return None


def _stop_local(
    options: StartingOptions, folder: Path, node_ids: Sequence[int], guard: Context | None, blocking: bool
) -> None:
    """`guard`: the context whose guard applies."""
    require_posix("`node stop`")
    if options.typed - CLUSTER_FLAGS - {"trace", "yes", "execute", "confirm"}:
        raise UsageError(
            "local nodes stop without a preview, so options such as --dry-run and -o do not apply",
            f"leave out those options; {_check_hint(options, folder, node_ids)}",
        )
    _, timeout, flags = options.common
    timeout_s = parse_timeout_s(timeout)
    if guard is not None and guard.guard != "none":
        from logctl.admin.changes.operation import Risk
        from logctl.cli.shell.confirm import confirm_command

        what = f"stop {with_noun('node', list(map(str, node_ids)))} of {folder}"
        confirm_command(guard, what, yes=flags.yes, name=flags.confirmed, risk=Risk.DISRUPTIVE)
    confirm_outage(stop_warnings(folder, node_ids), yes=flags.yes, blocking=blocking)
    lifecycle.stop(folder, timeout_s, TERMINAL, node_ids)


def _check_hint(options: StartingOptions, folder: Path, node_ids: Sequence[int]) -> str:
    """Return the advice to check the stop: on the folder's cluster if that has the nodes, else on the selected one."""
    from logctl.admin.contexts.target import ClusterTarget
    from logctl.admin.nodes.local_node import stop_check_hint
    from logctl.admin.nodes.secured_folder import required_context

    is_here = any(node.node_id in node_ids for node in local_nodes.running_in(folder))
    if not (is_here and options.typed.isdisjoint(CLUSTER_FLAGS)):
        return stop_check_hint(node_ids)
    context = required_context(folder)
    addresses = None if context else ",".join(local_nodes.addresses_in(folder))
    return stop_check_hint(node_ids, ClusterTarget(addresses, context))
