"""`start`, `stop` and `status` of the nodes of a data folder, whichever engine runs them.

Theory of operation
-------------------
The engine whose layout the folder has makes a `StartPlan`: which nodes are to start, with which ports and settings.
`bring_up` starts each of these nodes with the engine that the node has, which differs after `node switch-engine`.

A node is a process in a session of its own, with its log in a file. In the foreground the caller holds one end of a
pipe to each node, and a node stops when the pipe is closed, so that no node outlives a killed command. Nodes that log
to the terminal are the exception: their engine runs them (`StartPlan.run_in_foreground`).
"""

from __future__ import annotations

import os
import signal
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Final, Protocol

from logctl.common.errors import Declined, OperationFailed
from logctl.common.node_description import LocalNode
from logctl.local import folder_copies, local_nodes, volumes
from logctl.local.lost_nodes import lost_nodes
from logctl.local.node_engines import engine_of, is_switched, load_engines
from logctl.local.reporter import Reporter
from logctl.local.start_flags import DEFAULT_PORT, StartFlags, check_format, given_settings, make_folder, no_such_node
from logctl.local.start_options import remembered_if_started
from logctl.local.start_plan import (
    FOREGROUND_TIMEOUT_S,
    NodeStart,
    NodeStatus,
    OnReady,
    ReadyNodes,
    StartPlan,
    WaitUntilReady,
    caught_signals,
)

_ORDER: Final = ("apache", "logctl")
"""Apache Kafka's nodes come first: they take longer, and need the votes of the other nodes to stop."""
_STOP_TIMEOUT_S: Final = 30.0


class NodeEngine(Protocol):
    """A program that runs nodes: the modules `bundled/engine.py` and `apache/engine.py`. Methods raise LogctlError."""

    def plan(self, folder: Path, flags: StartFlags, reporter: Reporter) -> StartPlan | None:
        """Return the plan for a folder with this engine's layout; None if the nodes run already."""

    def starting(
        self, starts: Sequence[NodeStart], log_format: str, parent_pipe: int | None, reporter: Reporter
    ) -> AbstractContextManager[WaitUntilReady]:
        """Return the context in which the nodes start. A failure ends them; a timeout leaves detached nodes running."""

    def ready_message(self, start: NodeStart) -> str: ...

    def stop(self, nodes: Sequence[LocalNode], timeout_s: float, reporter: Reporter) -> None:
        """Stop running nodes in order, whichever process started them."""

    def status(self, node: LocalNode) -> NodeStatus: ...


def _engine(name: str) -> NodeEngine:
    if name == "apache":
        from logctl.local.apache import engine as apache

        return apache
    from logctl.local.bundled import engine as bundled

    return bundled


def start(folder: Path, flags: StartFlags, reporter: Reporter, on_ready: OnReady) -> None:
    """Start the nodes of the folder that do not run yet, and call `on_ready` when they answer. Without `flags.detach`,
    return only when they have stopped. `flags.engine`: the result of `engine_choice.prepare_folder`, or None."""
    _refuse_lost_nodes(folder, flags.node_id)
    if unmounted := volumes.check_volumes(folder, yes=flags.yes):
        reporter.warn(unmounted)
    folder_copies.refuse_unsafe_copy(folder, flags)
    if copy := folder_copies.as_copy(folder):
        copy.separate()
        reporter.note(copy.text)
    plan = _engine(flags.engine or engine_of(folder)).plan(folder, flags, reporter)
    if plan is None:
        if flags.node_id is None:
            on_ready(ReadyNodes())
        return
    with suppress(OperationFailed):  # the start reports a folder that cannot be written
        make_folder(folder)
        folder_copies.note_location(folder)
        volumes.note_volumes(folder)
    if plan.run_in_foreground is not None and not plan.detach:
        plan.run_in_foreground(on_ready)
        return
    if message := plan.chosen.taken_over(flags):
        reporter.note(message)
    timeout_s = flags.timeout_s if plan.detach else FOREGROUND_TIMEOUT_S
    starts: list[NodeStart] = []
    with parent_pipe(plan.detach) as pipe:
        with remembered_if_started(folder, plan.chosen.options):
            for wave in plan.waves:
                bring_up(wave, plan.chosen.log_format, timeout_s, pipe, reporter)
                starts += wave
        with suppress(OperationFailed):  # a new folder has its cluster id only now
            folder_copies.note_location(folder)
            volumes.note_volumes(folder)
        on_ready(plan.ready._replace(addresses=plan.ready.addresses or starts[0].node.addresses))
        if not plan.detach:
            stay(starts, reporter)


def _refuse_lost_nodes(folder: Path, node_id: int | None) -> None:
    """Raise Declined if a node that is to start still runs without its log directory, and so holds its ports."""
    for node in lost_nodes(folder, ""):
        if node_id in (None, node.node_id):
            raise Declined(
                f"node {node.node_id} still runs (process {node.pid}), but its log directory {node.log_dir} was "
                "deleted, replaced or unmounted",
                f"stop the node first: `logctl node stop {node.node_id}{local_nodes.data_flag(folder)}`",
            )


def _with_lost_nodes(folder: Path) -> list[LocalNode]:
    """Return the nodes of the folder, also those that run without their log directory."""
    lost = {node.node_id: node for node in lost_nodes(folder, folder_copies.cluster_id_of(folder))}
    others = [node for node in local_nodes.nodes_in(folder) if node.is_running or node.node_id not in lost]
    return sorted([*others, *lost.values()], key=lambda node: node.node_id)


def start_temporary(
    flags: StartFlags, reporter: Reporter, on_ready: Callable[[list[str]], None], stop_pipe: int | None = None
) -> None:
    """Start a bundled node whose data is removed when the node stops. `on_ready` gets the node's addresses.
    `stop_pipe`: a descriptor whose end stops a node in the foreground."""
    from logctl.local.bundled.ephemeral import temporary_node
    from logctl.local.bundled.process import run_node

    log_format, port = flags.log_format or "text", DEFAULT_PORT if flags.port is None else flags.port
    check_format(log_format)
    node_start, scratch = temporary_node(port, given_settings(flags.settings), "logctl up --ephemeral", reporter)
    try:
        if not flags.detach:
            run_node(node_start.settings, reporter.node_log(log_format), on_ready, stop_pipe)
            scratch.remove()
            return
        from logctl.local.bundled.engine import metrics_text
        from logctl.local.bundled.single_node import check_findable

        check_findable(node_start)
        bring_up([node_start], log_format, flags.timeout_s, None, Reporter())
        on_ready((node := node_start.node).addresses)
        down = f"logctl down{local_nodes.data_flag(scratch.path)}"
        reporter.note(f"stop the node with `{down}` (process {node.pid}); its data is then deleted{metrics_text(node)}")
    except BaseException:
        scratch.remove()
        raise
    scratch.hand_over()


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


def bring_up(
    starts: Sequence[NodeStart], log_format: str, timeout_s: float, pipe: int | None, reporter: Reporter
) -> None:
    """Start the nodes at once, because none is ready before a majority runs, and wait until all are ready. `pipe`: the
    value of `parent_pipe`."""
    groups = [(name, [start for start in starts if _engine_of(start) == name]) for name in _ORDER]
    with ExitStack() as stack:
        waits = [
            stack.enter_context(_engine(name).starting(own, log_format, pipe, reporter)) for name, own in groups if own
        ]
        deadline_s = time.monotonic() + timeout_s
        with reporter.progress() as show:
            for wait in waits:
                wait(max(0.1, deadline_s - time.monotonic()), show)
    for node_start in starts:
        reporter.note(_engine(_engine_of(node_start)).ready_message(node_start))


def _engine_of(node_start: NodeStart) -> str:
    if node_start.apache_layout is not None:
        return "apache"
    folder = node_start.log_dir.parent
    is_member = not node_start.is_alone and node_start.log_dir == local_nodes.log_dir_of(folder, node_start.node_id)
    return load_engines(folder).of(node_start.node_id) if is_member and is_switched(folder) else "logctl"


def stay(starts: Sequence[NodeStart], reporter: Reporter) -> None:
    """Wait for a signal, or for the end of all nodes; then stop the nodes that still run."""

    def running() -> list[LocalNode]:
        return [node for node_start in starts if (node := node_start.node).is_running]

    with caught_signals(signal.SIGINT, signal.SIGTERM) as stop_signal:
        while not stop_signal() and running():
            time.sleep(0.2)
        stop_nodes(running(), _STOP_TIMEOUT_S, reporter)


def stop(folder: Path, timeout_s: float, reporter: Reporter, node_ids: Sequence[int] | None = None) -> None:
    """Stop these nodes of the folder, or all, in order. Raises LogctlError."""
    nodes = _with_lost_nodes(folder)
    if node_ids is not None:
        known = {node.node_id: node for node in nodes}
        if strangers := [node_id for node_id in node_ids if node_id not in known]:
            raise no_such_node(folder, strangers[0], list(known))
        for node_id in node_ids:
            if not known[node_id].is_running:
                reporter.note(f"node {node_id} is not running")
        nodes = [known[node_id] for node_id in dict.fromkeys(node_ids)]
    elif not any(node.is_running for node in nodes):
        reporter.note(f"no node is running in {folder}")
    for node in nodes:
        if node.pid is not None and node.pid <= 0:
            hidden = "is not visible here" if node_ids is None else "logctl cannot see"
            raise Declined(
                f"cannot stop node {node.node_id}: its log directory is locked by a process that {hidden}, "
                "for example in another container",
                f"stop node {node.node_id} from the container or machine that started it",
            )
    stop_nodes([node for node in nodes if node.is_running], timeout_s, reporter)


def stop_nodes(running: Sequence[LocalNode], timeout_s: float, reporter: Reporter) -> None:
    """Stop running nodes, each by the rules of its engine."""
    for name in _ORDER:
        if own := [node for node in running if node.engine == name]:
            _engine(name).stop(own, timeout_s, reporter)


def status(folder: Path) -> list[NodeStatus]:
    """Return the status of each node of the folder. Raises LogctlError, also for a damaged list of engines."""
    load_engines(folder)
    return [_engine(node.engine).status(node) for node in _with_lost_nodes(folder)]
