"""The plan for a data folder with several nodes of the bundled engine (`logctl up --nodes N`)."""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

from logctl.common.errors import LogctlError, OperationFailed, UsageError
from logctl.common.node_description import LocalNode
from logctl.engine.broker.metadata.loader import DIRECTORY, peek_log
from logctl.engine.config.config_file import ConfigFileEntry
from logctl.engine.log.disk import RealDisk
from logctl.engine.node import format_node
from logctl.engine.quorum.majority import majority
from logctl.engine.quorum.voters import VoterSet
from logctl.local import local_nodes
from logctl.local.bundled import growth
from logctl.local.bundled.settings import (
    at_port,
    check,
    check_count,
    new_layout,
    new_member,
    single_node_layout,
    with_free_ports,
)
from logctl.local.local_cluster import ClusterLayout, LayoutMember, identity_of, load_layout, save_layout
from logctl.local.metrics_ports import refuse_taken_metrics_ports
from logctl.local.node_settings import ADVERTISED, UNIQUE, with_shifted_ports
from logctl.local.reporter import Reporter
from logctl.local.secured_folder import first_users
from logctl.local.start_flags import (
    DEFAULT_PORT,
    StartChoice,
    StartFlags,
    choose,
    make_folder,
    no_such_node,
    refuse_other_port,
)
from logctl.local.start_plan import NodeStart, ReadyNodes, StartPlan
from logctl.security.secrets import Secret

_VOTERS: Final = 3


def plan_several(folder: Path, flags: StartFlags, reporter: Reporter) -> StartPlan | None:
    """Return the plan for the nodes that do not run, or for the node that the flags name."""
    if flags.node_id is not None:
        return _plan_member(folder, flags.node_id, flags, reporter)
    chosen, stored = choose(folder, flags), load_layout(folder)
    if stored is None and (single := growth.single_node(folder)) is not None:
        return _plan_beside(folder, single, flags, chosen, reporter)
    layout = _layout(folder, stored, flags.nodes, DEFAULT_PORT if flags.port is None else flags.port)
    growth.refuse_lost_quorum(folder, layout)
    running = [node.node_id for node in local_nodes.running_in(folder)]
    if running:
        refuse_other_port(folder, flags.port, layout.members[0].port)
    elif stored is not None and flags.port is not None:
        layout = at_port(layout, flags.port)
    for member in layout.members:
        start_of(folder, layout, member, chosen)  # checks settings before anything is written
        if member.node_id in running:
            reporter.note(f"node {member.node_id} is already running at 127.0.0.1:{member.port}")
    return _plan(folder, with_free_ports(layout, running), running, chosen, flags.detach, reporter)


def _plan_beside(
    folder: Path, single: LocalNode, flags: StartFlags, chosen: StartChoice, reporter: Reporter
) -> StartPlan | None:
    """Plan more nodes beside the only node of a folder. Stops that node, which needs a listener for the others."""
    port, chosen = growth.options_of_first(folder, single, flags, chosen)
    layout = _grown(single_node_layout(single.cluster_id, port), flags.nodes or 1)
    for member in layout.members:
        start_of(folder, layout, member, chosen)
    layout = with_free_ports(layout, [single.node_id] if single.is_running else [])
    refuse_taken_metrics_ports(layout, [member.node_id for member in layout.members[1:]], chosen)
    if single.is_running:
        reporter.note("restarting node 1 so that other nodes can reach it; all nodes will run in the background")
        local_nodes.stop_together([single], flags.timeout_s, reporter.note)
    growth.keep_settings_of_first(folder)
    return _plan(folder, layout, [], chosen, flags.detach or single.is_running, reporter)


def _plan_member(folder: Path, node_id: int, flags: StartFlags, reporter: Reporter) -> StartPlan | None:
    layout = load_layout(folder)
    assert layout is not None
    ids = [member.node_id for member in layout.members]
    if node_id not in ids:
        raise no_such_node(folder, node_id, ids)
    if local_nodes.describe(local_nodes.log_dir_of(folder, node_id)).is_running:
        reporter.note(f"node {node_id} is already running")
        return None
    others = [other for other in ids if other != node_id]
    return _plan(folder, with_free_ports(layout, others), others, choose(folder, flags), flags.detach, reporter)


def _plan(
    folder: Path, layout: ClusterLayout, left_out: Sequence[int], chosen: StartChoice, detach: bool, reporter: Reporter
) -> StartPlan | None:
    """Plan the nodes of the layout, whose ports are free, and store the layout."""
    members = [member for member in layout.members if member.node_id not in left_out]
    if not members:
        return None
    starts = [start_of(folder, layout, member, chosen) for member in members]
    ports = {member.node_id: member.port for member in members}
    refuse_taken_metrics_ports(layout, list(ports), chosen)
    emptied = _emptied_voters(folder, members)
    if emptied:
        refuse_lost_majority(folder, layout)
    make_folder(folder)
    save_layout(folder, layout)

    def waves() -> Iterator[list[NodeStart]]:
        # The only voter serves again before the others are started: they copy from it.
        first = [start for start in starts if layout.growing and not layout.member(start.node_id).joined]
        for wave in filter(None, (first, [start for start in starts if start not in first])):
            prepare(wave, layout.cluster_id, first_users(folder))
            save_layout(folder, layout.formatted())
            yield wave
        for node_id in emptied:
            reporter.note(
                f"node {node_id} started with an empty log directory: it copies the partitions that have "
                "a replica on another node, and becomes a quorum voter again once it has caught up; "
                "`logctl cluster quorum` shows the progress"
            )

    chosen = chosen._replace(options=chosen.options._replace(port=None))
    return StartPlan(chosen, waves(), detach, ReadyNodes(ports=ports))


def _emptied_voters(folder: Path, members: Sequence[LayoutMember]) -> list[int]:
    """Return the ids of the members that have voted, and have lost their log directory since."""
    stored = load_layout(folder)
    if stored is None or stored.growing:
        return []
    voters = [member.node_id for member in stored.members if member.votes and member.joined]
    formatted = [member.node_id for member in members if member.node_id in voters and not member.directory_id]
    return [node_id for node_id in formatted if identity_of(local_nodes.log_dir_of(folder, node_id)) is None]


def refuse_lost_majority(folder: Path, layout: ClusterLayout) -> None:
    """Raise OperationFailed if the voters that have kept their log directories cannot elect a leader."""
    emptied = _emptied_voters(folder, layout.members)
    voters, newest = VoterSet(), (0, 0)
    for node in local_nodes.nodes_in(folder):
        with suppress(LogctlError):  # the node's start reports a damaged log
            _, end, stored, _ = peek_log(RealDisk(), f"{node.log_dir}/{DIRECTORY}")
            if (end.epoch, end.end_offset) > newest:
                voters, newest = stored, (end.epoch, end.end_offset)
    lost = [str(node_id) for node_id in emptied if node_id in voters]
    if lost and len(voters) - len(lost) < majority(len(voters)):
        raise OperationFailed(
            f"the quorum has no majority, because these voters have lost their log directories: {', '.join(lost)}",
            "restore the directories, or stop all nodes and run "
            f"`logctl cluster quorum-recover --data {shlex.quote(str(folder))}`",
        )


def start_of(folder: Path, layout: ClusterLayout, member: LayoutMember, chosen: StartChoice) -> NodeStart:
    """Return how a node of a folder is started. Raises UsageError for wrong settings."""
    settings = check(folder, layout, member, _entries_of(layout, member, chosen))
    first_voters = layout.first_voters if member.directory_id else ""
    return NodeStart(member.node_id, settings, local_nodes.log_dir_of(folder, member.node_id), first_voters)


def _entries_of(layout: ClusterLayout, member: LayoutMember, chosen: StartChoice) -> list[ConfigFileEntry]:
    """Return the operator's settings for one node. An advertised address for all nodes is that of the first node: the
    other nodes advertise ports at the distance of their own ports. Raises UsageError for what nodes cannot share."""
    shared = chosen.options.settings.keys() - chosen.options.of_nodes.get(member.node_id, {}).keys()
    entries = []
    for entry in chosen.entries(member.node_id):
        if entry.name in shared & UNIQUE and len(layout.members) > 1:
            raise UsageError(
                f"{entry.place}: several nodes cannot share one value of {entry.name}",
                f"leave out this setting; for a host name give -c {ADVERTISED}=PLAINTEXT://HOST:PORT, and to choose "
                "all settings yourself, run `logctl node start --config FILE`",
            )
        if entry.name == ADVERTISED and ADVERTISED in shared:
            entry = entry._replace(text=with_shifted_ports(entry.text, member.port - layout.members[0].port))
        entries.append(entry)
    return entries


def prepare(starts: Sequence[NodeStart], cluster_id: str, users: Mapping[str, Secret] | None = None) -> None:
    """Format the directories that are new. `users`: passwords that a new cluster begins with. Raises LogctlError."""
    for start in starts:
        format_node(start.settings, cluster_id, start.first_voters, users)


def format_new_cluster(folder: Path, layout: ClusterLayout, chosen: StartChoice) -> list[NodeStart]:
    """Format all nodes of a layout that the caller has made, and store the layout; returns the nodes for `bring_up`."""
    starts = [start_of(folder, layout, member, chosen) for member in layout.members]
    make_folder(folder)
    prepare(starts, layout.cluster_id)
    save_layout(folder, layout.formatted())
    return starts


def _layout(folder: Path, layout: ClusterLayout | None, count: int | None, port: int) -> ClusterLayout:
    """The nodes of the folder, laid for a new one, with more where more are asked for."""
    if layout is None:
        check_count(count or 1)
        return new_layout(folder, count or 1, port)
    have = len(layout.members)
    if count is not None and count < have:
        last = layout.members[-1].node_id
        raise UsageError(
            f"the folder {folder} holds {have} nodes, and --nodes {count} would drop some nodes and their data",
            f"remove nodes one by one: `logctl node decommission {last} --drain{local_nodes.data_flag(folder)}`",
        )
    return layout if count is None else _grown(layout, count)


def _grown(layout: ClusterLayout, count: int) -> ClusterLayout:
    """More nodes join without a vote. They get one while fewer than three nodes vote, or later when a voter leaves."""
    check_count(count)
    if len(layout.members) < min(count, _VOTERS):
        layout = layout._replace(growing=True)
    while len(layout.members) < count:
        layout = layout.with_member(new_member(layout, votes=True))
    return layout
