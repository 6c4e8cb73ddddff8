"""The nodes of a data folder, started together, watched, and stopped in order.

Theory of operation
-------------------
A node is a JVM in a session of its own: Ctrl-C at the terminal reaches only the process that started it. That process
also publishes the node's description (`logctl.local.local_nodes`): first as starting, then as running once the node
answers. With the description, the process and the directory's lock any later command finds the nodes, even if the
process that started them was killed.

`bring_up` starts nodes side by side and waits until all answer. If one fails, those just started are stopped and the
reason is reported. Only at a timeout they keep running, because they may still come up. `wait_for_end` watches running
nodes and logs what happens to them. `stop` keeps an order in which no broker is left without a quorum.
"""

from __future__ import annotations

import fcntl
import json
import os
import shutil
import signal
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from pathlib import Path
from typing import Final, Protocol

from logctl.common.errors import DeadlineExceeded, Declined, OperationFailed, UsageError
from logctl.common.identifiers import new_cluster_id
from logctl.common.node_description import LocalNode, publish, withdraw
from logctl.common.system.private_folders import make_private_folder, open_private
from logctl.common.system.process_lock import lock_holder
from logctl.local import local_nodes
from logctl.local.apache.layout import ApacheMember, files_of
from logctl.local.apache.node import ApacheNode
from logctl.local.apache.scripts import TOOL_TIMEOUT_S
from logctl.local.apache.temporary_controllers import TemporaryControllers
from logctl.local.local_nodes import log_file_of
from logctl.local.node_engines import APACHE_FOLDER

_POLL_S: Final = 0.05
_WATCH_S: Final = 0.25
_STOP_STARTED_S: Final = 15.0
_FIRST_RECORDS: Final = ("bootstrap.checkpoint", "__cluster_metadata-0/00000000000000000000-0000000000.checkpoint")
"""Files with the feature levels of a new cluster: up to Apache Kafka 4.3, and since 4.4."""
_APPROVED: Final = b"The controller has asked us to exit controlled shutdown"
ORDERLY: Final = (0, 128 + signal.SIGTERM, 128 + signal.SIGINT)
"""Exit codes of a JVM after an orderly stop."""

LogEvent = Callable[[str, str, int], None]
"""(kind, message, node id; 0 for all of them): an entry of the node's log."""
StopSignal = Callable[[], str]
"""Returns the name of the signal that requested the end, with " again" after it when there were several; empty if
none."""


class NodePlan(Protocol):
    """The nodes and how to start them: an `ApacheLayout`, or a config file (by_config.py)."""

    @property
    def cluster_id(self) -> str: ...

    @property
    def members(self) -> tuple[ApacheMember, ...]: ...

    @property
    def version(self) -> str: ...

    def node(self, data: Path, member: ApacheMember) -> ApacheNode: ...

    def save(self, data: Path) -> None: ...


class ApacheNodes:
    """The nodes of one folder that this process has started. `lock`: the file that is locked during a start, if not
    that of the folder."""

    def __init__(
        self, data: Path, layout: NodePlan, log_event: LogEvent, logs_to_files: bool, lock: Path | None = None
    ) -> None:
        self._lock = lock or data / APACHE_FOLDER / "lock"
        self.data = data
        self.layout = layout
        self.started: dict[int, ApacheNode] = {}
        self.log_event = log_event
        self._logs_to_files = logs_to_files
        self._descriptions: dict[int, LocalNode] = {}

    # -- start ---------------------------------------------------------------------------------------------------------

    def bring_up(
        self,
        members: Sequence[ApacheMember],
        timeout_s: float | None,
        progress: Callable[[str], None] = lambda message: None,
        stop_signal: StopSignal = lambda: "",
    ) -> None:
        """Start these nodes and wait until they answer. Raises UsageError, Declined, OperationFailed, DeadlineExceeded,
        and KeyboardInterrupt when a signal requested the end meanwhile."""
        begun = time.monotonic()
        with self._start_lock():
            nodes = self.prepare(members, timeout_s)
            try:
                for member, node in nodes.items():
                    self._launch(member, node)
                self._wait(nodes, begun, timeout_s, progress, stop_signal)
            except DeadlineExceeded:
                raise
            except BaseException:
                self._stop_started(stop_signal)
                raise

    def prepare(
        self, members: Sequence[ApacheMember], timeout_s: float | None = None
    ) -> dict[ApacheMember, ApacheNode]:
        """Everything before the start: format new directories, and save the layout."""
        nodes = {member: self.layout.node(self.data, member) for member in members}
        self._refuse(nodes)
        self._format(nodes, timeout_s)
        self.layout.save(self.data)
        return nodes

    @contextmanager
    def _start_lock(self) -> Iterator[None]:
        try:
            make_private_folder(self._lock.parent)
            lock = open(self._lock, "w", opener=open_private, encoding="utf-8")  # noqa: SIM115 - closed below
        except OSError as error:
            raise OperationFailed(
                f"cannot use the data folder {self.data}: {error.strerror}",
                "choose another data folder with --data DIR",
            ) from error
        with lock:
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                raise Declined(
                    f"another command is starting the nodes of {self.data}",
                    "run `logctl node status` to see whether the nodes have started",
                ) from None
            yield

    def _refuse(self, nodes: dict[ApacheMember, ApacheNode]) -> None:
        """Checks before anything is changed."""
        for member, node in nodes.items():
            holder = lock_holder(node.data)
            if holder is not None:
                raise Declined(
                    f"another node uses {node.data}; its process id is {holder}",
                    f"first stop the node that uses {node.data}",
                )
            _refuse_other_directories(node.data, self.layout.cluster_id, member.node_id)
            node.refuse_taken_ports()

    def _format(self, nodes: dict[ApacheMember, ApacheNode], timeout_s: float | None) -> None:
        """Apache's tool formats one directory; those of the other nodes differ only in their ids."""
        new = [node for node in nodes.values() if not node.is_formatted]
        there = (self.layout.node(self.data, member).data for member in self.layout.members)
        made = next((log_dir for log_dir in there if (log_dir / "meta.properties").exists()), None)
        for node in new:
            if made is None:
                # A short timeout ends only the wait for the nodes, which then go on starting.
                node.format(timeout_s=None if timeout_s is None else max(timeout_s, TOOL_TIMEOUT_S))
                made = node.data
            else:
                _format_from(made, node)
            self.log_event("start", f"Formatted {node.data} for cluster {self.layout.cluster_id}", node.node_id)

    def _launch(self, member: ApacheMember, node: ApacheNode) -> None:
        log_dir = node.data
        node.launch()
        self.started[member.node_id] = node
        self._descriptions[member.node_id] = LocalNode(
            node_id=member.node_id,
            cluster_id=self.layout.cluster_id,
            log_dir=str(log_dir),
            state="starting",
            pid=node.pid,
            addresses=[node.address],
            roles=list(member.roles),
            log_dirs=[str(log_dir)],
            started_ms=time.time_ns() // 1_000_000,
            diary=str(log_file_of(log_dir)) if self._logs_to_files else None,
            engine="apache",
        )
        publish(self._descriptions[member.node_id])
        message = f"Node {member.node_id} of cluster {self.layout.cluster_id} is starting as process {node.pid} "
        self.log_event(
            "start", message + f"(Apache Kafka {self.layout.version}, its log is {node.log})", member.node_id
        )

    def _wait(
        self,
        nodes: dict[ApacheMember, ApacheNode],
        begun: float,
        timeout_s: float | None,
        progress: Callable[[str], None],
        stop_signal: StopSignal,
    ) -> None:
        waiting, reported_s = dict(nodes), begun
        while waiting:
            for member, node in list(waiting.items()):
                if not node.running:
                    message = f"node {node.node_id} ended while it was starting: {_ending(node)}"
                    raise OperationFailed(message, f"see the node's log: {node.log}")
                if node.answers(0.5):
                    del waiting[member]
                    self._is_ready(member, node, time.monotonic() - begun)
            now = time.monotonic()
            if stop_signal():
                raise KeyboardInterrupt
            if waiting and now - reported_s >= 1.0:
                reported_s = now
                progress(_so_far(nodes, waiting, now - begun))
            if waiting and timeout_s is not None and now - begun > timeout_s:
                raise DeadlineExceeded(
                    f"timed out: {_so_far(nodes, waiting, now - begun)}",
                    "the nodes are still starting; see `logctl node status`, or stop them with `logctl down`",
                )
            time.sleep(_POLL_S)

    def _is_ready(self, member: ApacheMember, node: ApacheNode, took_s: float) -> None:
        self._descriptions[member.node_id] = replace(self._descriptions[member.node_id], state="running")
        publish(self._descriptions[member.node_id])
        self.log_event("start", f"Node {member.node_id} answers at {node.address} after {took_s:.1f} s", member.node_id)

    # -- running -------------------------------------------------------------------------------------------------------

    def wait_for_end(self, stop_signal: StopSignal) -> str:
        """Wait until a signal requests the end (returns its name), or the last node has ended by itself (returns an
        empty text). Raises OperationFailed when the last one failed."""
        alive = dict(self.started)
        reason = ""
        while alive:
            if stop_signal():
                return stop_signal()
            for node_id, node in list(alive.items()):
                if not node.running:
                    del alive[node_id]
                    reason = self._has_ended(node_id, node) or reason
            time.sleep(_WATCH_S)
        if reason:
            raise OperationFailed(
                f"all Apache Kafka nodes have exited: {reason}",
                f"see the nodes' logs: {', '.join(str(node.log) for node in self.started.values())}",
            )
        return ""

    def _has_ended(self, node_id: int, node: ApacheNode) -> str:
        """Log that a node has ended; returns the reason, which is empty after an orderly stop."""
        assert node.process is not None
        if node.process.returncode in ORDERLY:
            withdraw(self._descriptions[node_id])
            self.log_event("stop", f"Node {node_id} was stopped by another process", node_id)
            return ""
        reason = _ending(node)
        self.log_event("failed", f"Node {node_id} ended: {reason}", node_id)
        return f"node {node_id} ended: {reason}"

    def stop(self, stop_signal: StopSignal, timeout_s: float | None = None) -> None:
        """Stop in order the nodes that were started and still run. At a second signal: at once."""
        begun = time.monotonic()

        def on_stopped(node: LocalNode, took_s: float) -> None:
            self.log_event("stop", f"Node {node.node_id} stopped in {took_s:.1f} s", node.node_id)

        def progress(message: str) -> None:
            self.log_event("stop", message, 0)

        try:
            stop(self._running(), timeout_s, on_stopped, self._is_gone, stop_signal, progress)
        except KeyboardInterrupt:
            self.log_event("stop", f"{stop_signal()}: ending the nodes at once, without a clean shutdown", 0)
            self.end_at_once()
            return
        self.log_event("stop", f"The Apache Kafka nodes stopped cleanly in {time.monotonic() - begun:.1f} s", 0)

    def _stop_started(self, stop_signal: StopSignal) -> None:
        """Stop the nodes just started: in order, if that is quick, else at once."""
        try:
            stop(self._running(), _STOP_STARTED_S, lambda node, took_s: None, self._is_gone, stop_signal)
        except DeadlineExceeded, KeyboardInterrupt, OSError:
            pass
        finally:
            self.end_at_once()

    def _running(self) -> list[LocalNode]:
        return [self._descriptions[node_id] for node_id, node in self.started.items() if node.running]

    def _is_gone(self, node: LocalNode) -> bool:
        return not self.started[node.node_id].running

    def end_at_once(self) -> None:
        """Send SIGKILL to the nodes that were started and still run."""
        for node_id, node in self.started.items():
            if node.running:
                node.kill()
            withdraw(self._descriptions[node_id])


# -- stopping running nodes --------------------------------------------------------------------------------------------


def stop(
    nodes: Sequence[LocalNode],
    timeout_s: float | None,
    on_stopped: Callable[[LocalNode, float], None],
    gone: Callable[[LocalNode], bool] | None = None,
    stop_signal: StopSignal = lambda: "",
    progress: Callable[[str], None] = lambda message: None,
) -> None:
    """Stop running nodes and wait until they have ended. Raises DeadlineExceeded, OperationFailed, and
    KeyboardInterrupt at a second signal.

    A broker ends when the controller has approved that, which takes a majority of the voters. So brokers without a vote
    are stopped first; then those that follow the quorum's leader; the leader as soon as all of these are approved,
    while their controllers still run; controllers without broker role last. If the voters exit too early for a broker,
    their controllers run again until that broker has ended.
    """
    begun = time.monotonic()
    is_gone = gone or (lambda node: not local_nodes.is_apache_process(node))
    left: list[_End] = []
    with TemporaryControllers(nodes) as controllers:
        for group, may_go_on in _in_order(nodes):
            left += [_End(node) for node in group]
            for node in group:
                _ask(node)
            while left and not (may_go_on and all(end.is_approved() for end in left)):
                for end in [one for one in left if is_gone(one.node)]:
                    left.remove(end)
                    withdraw(end.node)
                    controllers.record_exit(end.node)
                    on_stopped(end.node, time.monotonic() - begun)
                if stop_signal().endswith(" again"):
                    raise KeyboardInterrupt
                if left and timeout_s is not None and time.monotonic() - begun > timeout_s:
                    raise _still_there([end.node for end in left], timeout_s)
                if controllers.are_due():
                    _restore_quorum(left, controllers, progress)
                time.sleep(_POLL_S)


def _restore_quorum(left: Sequence[_End], controllers: TemporaryControllers, progress: Callable[[str], None]) -> None:
    waiting = [end.node.node_id for end in left if "broker" in end.node.roles and not end.is_approved()]
    for node_id in controllers.start() if waiting else ():
        progress(
            f"starting the stopped node {node_id} again as a controller only: its vote is needed until the metadata "
            f"quorum has approved the shutdown of broker {waiting[0]}"
        )


def _in_order(nodes: Sequence[LocalNode]) -> list[tuple[list[LocalNode], bool]]:
    """Groups to stop one after the other, each with whether the next may follow once this one is approved."""
    leader_id = _leader_of(nodes)
    groups: list[list[LocalNode]] = [[], [], [], []]
    for node in nodes:
        if "broker" not in node.roles:
            groups[3].append(node)
        elif "controller" not in node.roles:
            groups[0].append(node)
        else:
            groups[2 if node.node_id == leader_id else 1].append(node)
    return [(group, place == 1 and bool(groups[2])) for place, group in enumerate(groups) if group]


def _leader_of(nodes: Sequence[LocalNode]) -> int:
    """The leader of the quorum in the newest election state of the nodes; -1 when there is none."""
    known = [(-1, -1)]
    for node in nodes:
        try:
            state = json.loads((Path(node.log_dir) / "__cluster_metadata-0" / "quorum-state").read_text("utf-8"))
            known.append((int(state["leaderEpoch"]), int(state["leaderId"])))
        except OSError, ValueError, KeyError, TypeError:
            continue
    return max(known)[1]


class _End:
    """The end of a node, as its log reports it from now on."""

    def __init__(self, node: LocalNode) -> None:
        self.node = node
        self._log = files_of(Path(node.log_dir)).log
        self._begun = self._size()

    def is_approved(self) -> bool:
        """Whether the controller has approved the shutdown."""
        size = self._size()
        try:
            with self._log.open("rb") as file:
                file.seek(self._begun if self._begun <= size else 0)  # a rolled log begins again
                return _APPROVED in file.read()
        except OSError:
            return False

    def _size(self) -> int:
        try:
            return self._log.stat().st_size
        except OSError:
            return 0


def _ask(node: LocalNode) -> None:
    with suppress(OSError):  # nodes can be stopped on a full disk, too
        publish(replace(node, state="stopping"))
    local_nodes.ask_to_stop(node)


def _still_there(left: Sequence[LocalNode], timeout_s: float) -> DeadlineExceeded:
    named = ", ".join(f"node {node.node_id} (process {node.pid})" for node in left)
    pids = " ".join(str(node.pid) for node in left)
    return DeadlineExceeded(
        f"these nodes are still stopping after {timeout_s:g} s: {named}",
        f"wait for the shutdown, or force it with `kill -9 {pids}`: the next start then has to recover the logs",
    )


# -- helpers -----------------------------------------------------------------------------------------------------------


def _ending(node: ApacheNode) -> str:
    assert node.process is not None
    code = node.process.returncode
    return signal.Signals(-code).name if code < 0 else node.why_ended()


def _so_far(nodes: dict[ApacheMember, ApacheNode], waiting: dict[ApacheMember, ApacheNode], took_s: float) -> str:
    left = ", ".join(str(member.node_id) for member in waiting)
    plural = "nodes" if len(waiting) > 1 else "node"
    return f"{len(nodes) - len(waiting)} of {len(nodes)} nodes answer after {took_s:.0f} s; waiting for {plural} {left}"


def _refuse_other_directories(log_dir: Path, cluster_id: str, node_id: int) -> None:
    """Raises UsageError when the directory belongs to another node, or holds other files."""
    identity = local_nodes.read_properties(log_dir / "meta.properties")
    if identity:
        owner = identity.get("cluster.id", ""), identity.get("node.id", "")
        if owner != (cluster_id, str(node_id)):
            raise UsageError(
                f"{log_dir} belongs to node {owner[1]} of cluster {owner[0]}, not to node {node_id} of {cluster_id}",
                "nothing was changed; use another --data folder",
            )
        return
    names = sorted(os.listdir(log_dir)) if log_dir.is_dir() else []
    if names:
        raise UsageError(
            f"{log_dir} has no meta.properties but is not empty: it holds {', '.join(names[:3])}",
            "nothing was changed; use another --data folder",
        )


def _format_from(made: Path, node: ApacheNode) -> None:
    """Format a node's directory by copying that of another node of the cluster, with new ids. Atomic."""
    partial = node.data.with_name(f"{node.data.name}.partial")
    shutil.rmtree(partial, ignore_errors=True)
    make_private_folder(partial)
    for name in _FIRST_RECORDS:
        if (made / name).exists():
            make_private_folder((partial / name).parent)
            shutil.copy(made / name, partial / name)
    identity = {"version": "1", "cluster.id": node.cluster_id, "node.id": str(node.node_id)}
    lines = [f"{name}={value}\n" for name, value in (identity | {"directory.id": new_cluster_id()}).items()]
    local_nodes.write_private(partial / "meta.properties", "".join(lines))
    if node.data.is_dir():
        node.data.rmdir()
    partial.rename(node.data)
