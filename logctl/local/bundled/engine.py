"""`logctl up --nodes N`: several nodes of the bundled engine on this machine, each a process of its own.

The nodes always run in the background, with their logs in files. In the foreground this command holds one end of a pipe
to each, and a node stops in order when the pipe is closed, so that no node keeps running after the command was killed.
"""

from __future__ import annotations

import os
import signal
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.nodes.local_start import first_users
from logctl.cli.local.agreement import wait_until_listed
from logctl.cli.shell.output import note
from logctl.common.errors import DeadlineExceeded, UsageError
from logctl.common.node_description import LocalNode
from logctl.local import local_nodes
from logctl.local.bundled import growth
from logctl.local.metrics_ports import refuse_taken_metrics_ports
from logctl.local.node_engines import is_switched, load_engines
from logctl.local.start_flags import (
    DEFAULT_PORT,
    FOREGROUND_PATIENCE_S,
    StartChoice,
    StartFlags,
    StartProgress,
    choose,
    make_folder,
    metrics_text,
    next_steps,
    no_such_node,
    refuse_other_port,
)
from logctl.local.start_options import remembered_if_started

if TYPE_CHECKING:
    from logctl.admin.access.users import Secret
    from logctl.common.detached import Detached
    from logctl.engine.config.config_file import ConfigFileEntry
    from logctl.local.apache.cluster import ApacheNodes
    from logctl.local.local_cluster import ClusterLayout, LayoutMember


_VOTERS: Final = 3


class NodeStart(NamedTuple):
    """A node to be started: its settings, its log directory and its log file."""

    node_id: int
    settings: Sequence[ConfigFileEntry]
    log_dir: Path
    diary: Path
    first_voters: str = ""
    """Those that the metadata log is to name from its beginning, while the cluster has not begun."""

    @property
    def node(self) -> LocalNode:
        return local_nodes.describe(self.log_dir)


def start(folder: Path, count: int | None, asked: StartFlags, wait_s: float, *, detach: bool) -> None:
    """Start what does not run yet of the folder's nodes, and wait for them unless --detach is given."""
    from logctl.local.bundled.settings import at_port, with_free_ports
    from logctl.local.local_cluster import load_layout

    chosen = choose(folder, asked)
    there = load_layout(folder)
    single = growth.single_node(folder) if there is None else None
    if single is not None:
        _start_beside(folder, single, count or 1, asked, chosen, wait_s, detach=detach)
        return
    layout = _layout(folder, there, count, DEFAULT_PORT if asked.port is None else asked.port)
    growth.refuse_lost_quorum(folder, layout)
    running = [node for node in local_nodes.nodes_in(folder) if node.is_running]
    if running:
        refuse_other_port(folder, asked.port, layout.members[0].port)
    elif there is not None and asked.port is not None:
        layout = at_port(layout, asked.port)
    ids = [node.node_id for node in running]
    for member in layout.members:
        start_of(folder, layout, member, chosen.entries(member.node_id))  # checks settings before anything is written
        if member.node_id in ids:
            note(f"node {member.node_id} is already running at 127.0.0.1:{member.port}")
    stopped = [member.node_id for member in layout.members if member.node_id not in ids]
    _start_members(folder, with_free_ports(layout, ids), stopped, asked, chosen, wait_s, detach=detach)


def _start_beside(
    folder: Path,
    single: LocalNode,
    count: int,
    asked: StartFlags,
    chosen: StartChoice,
    wait_s: float,
    *,
    detach: bool,
) -> None:
    """Start more nodes beside the only one of a folder, which is started anew to be reached by them."""
    from logctl.local.bundled.settings import single_node_layout, with_free_ports

    port, chosen = growth.options_of_first(folder, single, asked, chosen)
    layout = _grown(single_node_layout(single.cluster_id, port), count)
    for member in layout.members:
        start_of(folder, layout, member, chosen.entries(member.node_id))
    layout = with_free_ports(layout, [single.node_id] if single.is_running else [])
    refuse_taken_metrics_ports(layout, [member.node_id for member in layout.members[1:]], chosen)
    if single.is_running:
        note("restarting node 1 so that other nodes can reach it; all nodes will run in the background")
        stop_together([single], wait_s)
        detach = True
    growth.keep_settings_of_first(folder)
    _start_members(folder, layout, [member.node_id for member in layout.members], asked, chosen, wait_s, detach=detach)


def start_member(folder: Path, node_id: int, asked: StartFlags, wait_s: float, *, detach: bool) -> None:
    """Start one node of a folder of several, as the others were started."""
    from logctl.local.bundled.settings import with_free_ports
    from logctl.local.local_cluster import load_layout

    layout = load_layout(folder)
    assert layout is not None
    ids = [member.node_id for member in layout.members]
    if node_id not in ids:
        raise no_such_node(folder, node_id, ids)
    if local_nodes.describe(local_nodes.log_dir_of(folder, node_id)).is_running:
        note(f"node {node_id} is already running")
        return
    layout = with_free_ports(layout, [one for one in ids if one != node_id])
    _start_members(folder, layout, [node_id], asked, choose(folder, asked), wait_s, detach=detach)


def _start_members(
    folder: Path,
    layout: ClusterLayout,
    node_ids: Sequence[int],
    asked: StartFlags,
    chosen: StartChoice,
    wait_s: float,
    *,
    detach: bool,
) -> None:
    """Start these nodes of the layout, whose ports are free."""
    from logctl.local.local_cluster import load_layout, save_layout

    left = [member for member in layout.members if member.node_id in node_ids]
    if not left:
        growth.give_votes(folder, wait_s)
        return
    starts = [start_of(folder, layout, member, chosen.entries(member.node_id)) for member in left]
    refuse_taken_metrics_ports(layout, node_ids, chosen)
    before = load_layout(folder)
    complete = before is not None and not before.growing
    known = (
        [member.node_id for member in before.members if member.votes and member.joined] if before and complete else []
    )
    emptied = [
        member for member in left if member.node_id in known and not member.directory_id and _is_new(folder, member)
    ]
    make_folder(folder)
    save_layout(folder, layout)
    if sentence := chosen.taken_over(asked):
        note(sentence)
    with parent_pipe(detach) as reading:
        with remembered_if_started(folder, chosen.options._replace(port=None)):
            patience_s = wait_s if detach else FOREGROUND_PATIENCE_S
            # The only voter serves again before the others are started: they copy from it.
            first = [one for one in starts if layout.growing and not layout.member(one.node_id).joined]
            for together in filter(None, (first, [one for one in starts if one not in first])):
                prepare(together, layout.cluster_id, first_users(folder))
                save_layout(folder, layout.formatted())
                bring_up(together, chosen.log_format, patience_s, reading)
        growth.give_votes(folder, patience_s)
        wait_until_listed(folder, {member.node_id: member.port for member in left})
        for member in emptied:
            note(
                f"node {member.node_id} started with an empty log directory: it copies its replicas, and becomes a "
                "quorum voter again once it has caught up; `logctl cluster quorum` shows the progress"
            )
        note(next_steps(folder, starts[0].node.addresses))
        if not detach:
            stay(starts)


def start_of(folder: Path, layout: ClusterLayout, member: LayoutMember, given: Sequence[ConfigFileEntry]) -> NodeStart:
    """How a node of a folder is started. Raises UsageError for settings that cannot be."""
    from logctl.local.bundled.settings import check

    settings = check(folder, layout, member, given)
    log_dir = local_nodes.log_dir_of(folder, member.node_id)
    first_voters = layout.first_voters if member.directory_id else ""
    return NodeStart(member.node_id, settings, log_dir, folder / f"{log_dir.name}.log", first_voters)


def _layout(folder: Path, layout: ClusterLayout | None, count: int | None, port: int) -> ClusterLayout:
    """The nodes of the folder, laid for a new one, with more where more are asked for."""
    from logctl.local.bundled.settings import check_count, new_layout

    if layout is None:
        from logctl.engine.node import new_cluster_id

        check_count(count or 1)
        return new_layout(folder, count or 1, port, new_cluster_id())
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
    from logctl.local.bundled.settings import check_count, new_member

    check_count(count)
    if len(layout.members) < min(count, _VOTERS):
        layout = layout._replace(growing=True)
    while len(layout.members) < count:
        layout = layout.with_member(new_member(layout, votes=True))
    return layout


@contextmanager
def parent_pipe(detach: bool) -> Iterator[int | None]:
    """The reading end of a pipe that ends with this process; None when the nodes are to go on without it."""
    if detach:
        yield None
        return
    reading, writing = os.pipe()
    try:
        yield reading
    finally:
        os.close(reading)
        os.close(writing)


def prepare(starts: Sequence[NodeStart], cluster_id: str, users: Mapping[str, Secret] | None = None) -> None:
    """Format the directories that are not. `users`: passwords that a new cluster begins with. Raises LogctlError."""
    from logctl.engine.node import format_node

    for one in starts:
        format_node(one.settings, cluster_id, one.first_voters, users)


def bring_up(starts: Sequence[NodeStart], log_format: str, wait_s: float, reading: int | None) -> None:
    """Start these nodes at once; none is ready before a majority is there. `reading`: of a parent pipe. When one fails,
    all are stopped; when time runs out, those in the background go on."""
    from logctl.local.bundled.process import start_detached

    begun = time.monotonic()
    started: dict[int, Detached] = {}
    patience = StartProgress()
    of_apache = [start for start in starts if _runs_apache(start)]
    bundled = [start for start in starts if start not in of_apache]
    try:
        apache = _apache_nodes(of_apache, log_format, detach=reading is None) if of_apache else None
        for one in bundled:
            started[one.node_id] = start_detached(one.settings, one.diary, log_format, parent_pipe=reading)
        if apache is not None:
            apache.bring_up(apache.layout.members, wait_s, patience.show)
        for one in bundled:
            for entry in started[one.node_id].events(max(0.1, wait_s - (time.monotonic() - begun))):
                patience.show(f"node {one.node_id}: {entry['message']}")
    except BaseException as failure:
        if reading is not None or not isinstance(failure, DeadlineExceeded):
            for process in started.values():
                process.end(signal.SIGTERM)
        raise
    finally:
        patience.clear()
    for one in starts:
        engine = ", Apache Kafka" if one in of_apache else ""
        addresses = ",".join(one.node.addresses)
        note(f"node {one.node_id} is ready at {addresses} (process {one.node.pid}{engine}){metrics_text(one.node)}")


def _runs_apache(start: NodeStart) -> bool:
    folder = start.log_dir.parent
    is_member = start.log_dir == local_nodes.log_dir_of(folder, start.node_id)
    return is_member and is_switched(folder) and load_engines(folder).of(start.node_id) == "apache"


def _apache_nodes(starts: Sequence[NodeStart], log_format: str, *, detach: bool) -> ApacheNodes:
    from logctl.cli.local.switched_nodes import apache_nodes_of

    return apache_nodes_of(starts[0].log_dir.parent, starts, log_format, detach=detach)


def _is_new(folder: Path, member: LayoutMember) -> bool:
    from logctl.local.local_cluster import identity_of

    return identity_of(local_nodes.log_dir_of(folder, member.node_id)) is None


def stay(starts: Sequence[NodeStart]) -> None:
    """Wait for a signal, or for the end of all nodes; then stop those that still run."""
    asked: list[int] = []
    restore = [_handle(number, asked) for number in (signal.SIGINT, signal.SIGTERM)]
    try:
        while not asked and _running(starts):
            time.sleep(0.2)
        stop_all(_running(starts), 30.0)
    finally:
        for undo in restore:
            undo()


def _handle(number: int, asked: list[int]) -> Callable[[], object]:
    before = signal.signal(number, lambda got, frame: asked.append(got))
    return lambda: signal.signal(number, before)


def _running(starts: Sequence[NodeStart]) -> list[LocalNode]:
    nodes = [one.node for one in starts]
    return [node for node in nodes if node.is_running]


def stop_all(running: Sequence[LocalNode], wait_s: float) -> None:
    """Stop these nodes in order, each by the rules of its engine, and report it."""
    apache = [node for node in running if node.engine == "apache"]
    if apache:
        from logctl.local.apache.engine import stop_nodes

        stop_nodes(apache, wait_s)
    stop_together([node for node in running if node.engine != "apache"], wait_s)


def stop_together(nodes: Sequence[LocalNode], wait_s: float) -> None:
    """Ask all of them to stop, then wait for each: one after the other the last would wait for a majority in vain."""
    begun = time.monotonic()
    for node in nodes:
        local_nodes.ask_to_stop(node)
    for node in nodes:
        local_nodes.wait_for_end(node, wait_s)
        note(f"node {node.node_id} (process {node.pid}) stopped in {time.monotonic() - begun:.1f} s")
