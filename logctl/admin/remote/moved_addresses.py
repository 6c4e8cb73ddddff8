"""Warnings for an installation that gives a node id, or a controller, another address."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence

from logctl.admin.changes.snapshot import Snapshot
from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.remote.install import PlannedNode
from logctl.admin.remote.membership import Membership
from logctl.admin.remote.node_settings import BOOTSTRAP_SERVERS, advertised_listeners, controller_listener, roles_in
from logctl.common.advice import Command


def moved_id_warnings(
    nodes: Sequence[PlannedNode], membership: Membership, read_topics: Callable[[], Snapshot | None]
) -> Iterator[str]:
    """Yield a warning for each empty machine that gets a known id. The cluster reports only the old address of a
    voter, so the warning about another node is conditional."""
    empty = [node for node in nodes if node.machine.is_new and not node.machine.is_decommissioned]
    if not empty or membership.quorum is None:
        return
    snapshot = read_topics()
    topics = snapshot.topics.values() if snapshot else ()
    known = {node_id for topic in topics for partition in topic.partitions for node_id in partition.replicas}
    known |= {observer.node_id for observer in membership.quorum.observers}
    for node in empty:
        name, node_id = node.host.name, int(node.host.node_id or 0)
        own = [listener.address for listener in advertised_listeners(node.host, node.settings)]
        advice = (
            "the old machine must stay off, or have its systemd unit disabled, because that machine takes the id back "
            f"as soon as {name} stops or restarts"
        )
        old = membership.voters.get(node_id)
        if old is not None and old not in own:
            yield f"node {node_id} moves from {old} to {name}: {advice}"
        elif old is None and node_id in known:
            yield f"the cluster already knows node {node_id}; if {name} replaces another machine, {advice}"


def moved_controller_warnings(nodes: Sequence[PlannedNode], members: Sequence[RemoteHost]) -> Iterator[str]:
    """Yield a warning if a controller gets another address. The files keep the old address, at which the quorum is
    found until the restart."""
    moved = [node.host.name for node in nodes if _moves_controller(node)]
    if moved:
        yield (
            f"the controller address of {', '.join(moved)} changes, but {BOOTSTRAP_SERVERS} keeps the present "
            f"addresses: after the restart, run {Command(t'node install {[host.name for host in members]}')} again"
        )


def _moves_controller(node: PlannedNode) -> bool:
    before, after = node.machine.settings, node.settings
    if BOOTSTRAP_SERVERS not in before or not all("controller" in roles_in(settings) for settings in (before, after)):
        return False
    old = [listener.address for listener in advertised_listeners(node.host, before)]
    return controller_listener(node.host, after).address not in old
