"""Starts nodes of this machine that are down, with the options that they had, and resumes suspended nodes.

No broker may be answering, so the plan is made from the nodes' directories alone. All nodes start in one step, because
none is ready before a majority of the voters runs. A node has joined when it reports itself ready and the cluster lists
it; where this client cannot log in to the cluster, the node's own report counts.
"""

from __future__ import annotations

import socket
import threading
from collections.abc import Iterable, Mapping, Sequence
from contextlib import AbstractContextManager, suppress
from contextvars import copy_context
from functools import partial
from pathlib import Path
from typing import Any, Final, NamedTuple, NotRequired, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.events import Outcomes, Progressed, RunningAction
from logctl.admin.changes.operation import Change, Operation, Plan, Risk, SimpleOperation, Step
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import ObservedStates, Resource, Snapshot, SnapshotRequest, State
from logctl.admin.contexts.session import Session
from logctl.admin.nodes.local_node import EMPTIED, emptied_nodes, local_nodes_of
from logctl.admin.nodes.local_start import start_folder
from logctl.client.deadline import Backoff, Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import Cancelled, DeadlineExceeded, LogctlError, OperationFailed, UsageError
from logctl.common.node_description import LocalNode
from logctl.common.reserve_file import FREE_SPACE_HINT
from logctl.local import local_nodes
from logctl.local.local_cluster import load_layout
from logctl.local.node_faults import full_volume
from logctl.local.reporter import Reporter, ShowLine
from logctl.local.start_flags import StartFlags
from logctl.local.volumes import check_volumes

_KIND: Final = "process"
_RUNNING: Final = {"state": "running"}
_METADATA_S: Final = 2.0


class StartArguments(TypedDict):
    cluster_id: str | None
    nodes: list[dict[str, Any]]  # node_id and log_dir
    without_volume: NotRequired[bool]  # the plan has warned of a volume that is not mounted


class StartRequest(NamedTuple):
    """`data`: the nodes' data folder; None: the folder is found from the cluster."""

    node_ids: tuple[int, ...]
    data: str | None = None

    def check(self) -> None:
        """The registry has checked the arguments."""

    def resolve(self, session: Session) -> Operation:
        """Raises UsageError for a node that is not on this machine."""
        here = local_nodes_of(session, self.data, self.node_ids, with_emptied=True)
        nodes = tuple(here[node_id] for node_id in dict.fromkeys(self.node_ids))
        warnings = *_volume_warnings(nodes), *_majority_warnings(nodes, here.values()), *_loss_warnings(session, nodes)
        wants = SnapshotRequest(resources=tuple(_resource(node.node_id, node.log_dir) for node in nodes))
        return SimpleOperation(wants, partial(_plan, nodes, warnings, wants))


def _loss_warnings(session: Session, starting: Sequence[LocalNode]) -> list[Consequence]:
    from logctl.admin.nodes.single_replicas import loss_warnings

    emptied = {node.node_id for node in starting if node.state == EMPTIED}
    try:
        losses = loss_warnings(session.cluster, emptied) if emptied else []
    except LogctlError:
        losses = ["partitions that have no replica on another node continue empty; no broker could list them"]
    finally:
        session.deadline.renew()
    return [warning("log-directory-lost", text) for text in losses]


def _volume_warnings(starting: Sequence[LocalNode]) -> list[Consequence]:
    full = next(filter(None, (full_volume(node) for node in starting if not node.is_running)), None)
    return (
        [warning("volume-full", f"{full}, so a started node stops again when it writes: {FREE_SPACE_HINT}")]
        if full
        else []
    )


def _majority_warnings(starting: Sequence[LocalNode], every: Iterable[LocalNode]) -> tuple[Consequence, ...]:
    layout = load_layout(Path(starting[0].log_dir).parent)
    voters = {member.node_id for member in layout.members if member.votes} if layout else set()
    running = {node.node_id for node in every if _state(node) not in ("down", "suspended")}
    down = voters - running - {node.node_id for node in starting}
    if not down or len(down) * 2 < len(voters):
        return ()
    ids = " ".join(map(str, sorted(down)))
    message = (
        "no node becomes ready until a majority of the voters (controllers) runs; "
        f"voters that are down and that this command does not start: {ids}"
    )
    return (warning("voters-down", message, voters=sorted(down)),)


def _plan(
    chosen: Sequence[LocalNode], warnings: tuple[Consequence, ...], wants: SnapshotRequest, snapshot: Snapshot
) -> Plan:
    changes, actions, notes, nodes = [], [], [], []
    for node in chosen:
        resource = _resource(node.node_id, node.log_dir)
        before = snapshot.states[resource]
        if before == _RUNNING:
            notes.append(f"node {node.node_id} is already running")
            continue
        changes.append(Change(resource, before, _RUNNING))
        actions.append(_action_text(node, before))
        nodes.append({"node_id": node.node_id, "log_dir": node.log_dir})
    title = f"start node{'s' if len(chosen) > 1 else ''} {', '.join(str(node.node_id) for node in chosen)}"
    cluster_id = chosen[0].cluster_id
    if not changes:
        return Plan(title, notes=tuple(notes), cluster_id=cluster_id, wants=wants)
    arguments, risk = StartArguments(cluster_id=cluster_id, nodes=nodes), Risk.SAFE
    if unmounted := check_volumes(Path(chosen[0].log_dir).parent, yes=True):
        arguments["without_volume"], risk = True, Risk.DISRUPTIVE
        warnings = warning("volume-unmounted", unmounted, "mount the volume, and repeat the command"), *warnings
    step = Step(start_nodes.name, "; ".join(actions), arguments, risk)
    return Plan(title, tuple(changes), (step,), tuple(notes), cluster_id=cluster_id, wants=wants, consequences=warnings)


def _action_text(node: LocalNode, before: State) -> str:
    if before == {"state": "suspended"}:
        return f"resume node {node.node_id}, whose process {node.pid} is suspended"
    if before == {"state": "starting"}:
        return f"wait for node {node.node_id}, which is starting"
    if node.state == EMPTIED:
        return f"start node {node.node_id} with an empty log directory; the node copies what other nodes hold"
    return f"start node {node.node_id} with the options of its last start"


def _resource(node_id: int, log_dir: str) -> Resource:
    return Resource(_KIND, f"{node_id}@{log_dir}")


def _state(node: LocalNode) -> str:
    """down, suspended, starting, running or stopping."""
    if node.pid is None:
        return "down"
    if local_nodes.is_suspended(node):
        return "suspended"
    # Only the command that started Apache Kafka marks its node as running, and that command may have ended.
    return "running" if node.engine == "apache" and node.state == "starting" and _listens(node) else node.state


def _listens(node: LocalNode) -> bool:
    for address in node.addresses:
        host, _, port = address.rpartition(":")
        with suppress(OSError), socket.create_connection((host.strip("[]"), int(port)), 1.0):
            return True
    return False


def observe_processes(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """The state of each node's process. A name is ID@LOG_DIR."""
    nodes = {name: local_nodes.describe(Path(name.partition("@")[2])) for name in names}
    return ObservedStates({name: {"state": _state(node)} for name, node in nodes.items()}, {})


# -- doing -------------------------------------------------------------------------------------------------------------


class _Starter(threading.Thread, Reporter):
    """The start of one node. In a thread of its own, the start goes on when the wait for the node is interrupted.

    The thread ends with the command, so the constructor returns, or passes Ctrl-C on, only once the node has a process.
    """

    def __init__(self, folder: Path, node_id: int, timeout_s: float, *, without_volume: bool = False) -> None:
        import ssl  # noqa: F401 - before the engine, which hides ssl from all threads while it imports asyncio

        super().__init__(name=f"start of node {node_id}", daemon=True, context=copy_context())
        self._folder, self._node_id, self._timeout_s = folder, node_id, max(1.0, timeout_s)
        self._without_volume = without_volume
        self._error: Exception | None = None
        self._has_process = threading.Event()
        try:
            self.start()
            self._has_process.wait()
        finally:
            if self.ident is not None:
                self._has_process.wait()

    def progress(self) -> AbstractContextManager[ShowLine]:
        self._has_process.set()
        return super().progress()

    def run(self) -> None:
        flags = StartFlags(node_id=self._node_id, detach=True, timeout_s=self._timeout_s, yes=self._without_volume)
        try:
            start_folder(self._folder, flags, self)
        except Exception as error:
            self._error = error
        finally:
            self._has_process.set()

    def failure(self, verb: str = "start") -> LogctlError | None:
        """Wait for the start; returns None if the node is ready."""
        self.join()
        if self._error is None:
            return None
        error = self._error if isinstance(self._error, LogctlError) else OperationFailed(repr(self._error))
        kind = next((kind for kind in (UsageError, DeadlineExceeded) if isinstance(error, kind)), OperationFailed)
        hint = error.hint or f"see the node's log, {self._folder / f'node-{self._node_id}.log'}"
        return kind(f"node {self._node_id} failed to {verb}: {error.message}", hint)


def start_node(folder: Path, node_id: int, timeout_s: float) -> None:
    """Start a node again that was stopped, and wait until it is ready. Raises OperationFailed."""
    if failure := _Starter(folder, node_id, timeout_s).failure("restart"):
        raise OperationFailed(failure.message, failure.hint)


@action("process.start")
def start_nodes(session: Session, arguments: StartArguments, dry: bool) -> Outcomes | RunningAction:
    """The action of the step."""
    nodes = [_planned_node(entry, arguments["cluster_id"]) for entry in arguments["nodes"]]
    without_volume = arguments.get("without_volume", False)
    return {} if dry else _starting(session.cluster, nodes, session.deadline, without_volume)


def _planned_node(entry: Mapping[str, Any], cluster_id: str | None) -> LocalNode:
    log_dir = Path(entry["log_dir"])
    emptied = {node.log_dir: node for node in emptied_nodes(log_dir.parent)}
    node = emptied.get(str(log_dir)) or local_nodes.describe(log_dir)
    if (node.node_id, node.cluster_id) != (entry["node_id"], cluster_id):
        raise OperationFailed(f"{node.log_dir} does not belong to node {entry['node_id']} of cluster {cluster_id}")
    return node


def _starting(cluster: Cluster, nodes: Sequence[LocalNode], deadline: Deadline, without_volume: bool) -> RunningAction:
    starters = {node.node_id: _launch(node, deadline, without_volume) for node in nodes}
    outcomes: dict[Resource, LogctlError | None] = {}
    pending, backoff = list(nodes), Backoff()
    while pending:
        yield Progressed("node", len(nodes) - len(pending), len(nodes))
        backoff.pause(deadline)
        for node in list(pending):
            starter = starters[node.node_id]
            if starter is not None and starter.is_alive():
                continue
            failure = starter.failure() if starter is not None else None
            starters[node.node_id] = None
            if failure is not None or _has_joined(cluster, node, deadline):
                outcomes[_resource(node.node_id, node.log_dir)] = failure
                pending.remove(node)
        if pending and deadline.cancelled:
            raise Cancelled("waiting for the nodes was cancelled; the nodes continue to start in the background")
        if pending and deadline.expired:
            raise DeadlineExceeded(
                f"node {pending[0].node_id} has not joined the cluster after {deadline.timeout_s:g} s",
                "the node keeps trying to join, which needs a majority of the voters; see the node's log, "
                f"{pending[0].log_dir}.log",
            )
    return outcomes


def _launch(node: LocalNode, deadline: Deadline, without_volume: bool) -> _Starter | None:
    """None for a node that has a process already."""
    if node.state == "stopping":
        local_nodes.wait_for_end(node, deadline.left_s)
    elif node.pid is not None:
        resume(node)
        return None
    timeout_s = deadline.left_s + _METADATA_S
    return _Starter(Path(node.log_dir).parent, node.node_id, timeout_s, without_volume=without_volume)


def resume(node: LocalNode) -> None:
    """Continue the node's process if it is suspended. Raises OperationFailed."""
    if node.pid is not None and local_nodes.is_suspended(node):
        try:
            local_nodes.continue_process(node.pid)
        except OSError as error:
            raise OperationFailed(f"cannot resume node {node.node_id} (process {node.pid}): {error.strerror}") from None


def _has_joined(cluster: Cluster, planned: LocalNode, deadline: Deadline) -> bool:
    node = local_nodes.describe(Path(planned.log_dir))
    if _state(node) != "running":
        return False
    try:
        metadata = cluster.refresh(deadline.at_most(_METADATA_S))
    except LogctlError:
        return True
    return metadata.cluster_id != node.cluster_id or "broker" not in node.roles or node.node_id in metadata.brokers


PROCESS_KIND: Final = ResourceKind(
    "process",
    actions=(start_nodes,),
    observe=observe_processes,
    shown_by="node status",
    needs_broker=False,
    name_ends_at="@",
)
