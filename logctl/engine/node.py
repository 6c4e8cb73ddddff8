"""A node: the process around a broker, from start to stop.

Start: settings are checked, the log directories are locked, the listeners are bound, the metadata log is opened and
its controller is elected, the broker registers, its logs are opened (and recovered, where the last stop was not
orderly). `ready` is said when all of that holds; then the loop runs and the first request is answered. Stop, on
SIGTERM or SIGINT: nothing more is accepted, what was asked is answered, every log is flushed and closed, checkpoints
and the marks of an orderly stop are written. A second signal ends the process at once; the next start then recovers.
After a fault of a disk the node stops and starts in the same way within its process
(`broker/partitions/directory_watch.py`).

Runs inside `logctl up` and `logctl node start`, by itself in the background (`python -m logctl.engine`), and in a
thread of a test suite (`logctl.embedded`). There the process keeps its own settings: only `run` raises the limit of
open files, tunes the garbage collector and handles signals.
"""

from __future__ import annotations

import errno
import gc
import os
import resource
import signal
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from logctl.common import metrics_listener
from logctl.common.build import this_build
from logctl.common.errors import LogctlError, OperationFailed, UsageError
from logctl.common.identifiers import new_uuid
from logctl.common.node_description import LocalNode, publish, withdraw
from logctl.common.process_log import ProcessLog
from logctl.engine.broker.log_levels import LogLevels
from logctl.engine.broker.partitions.directory_watch import Reopenings, is_worth_waiting
from logctl.engine.config.config_file import ConfigFileEntry
from logctl.engine.config.settings import Settings
from logctl.engine.log.disk import DiskFault, RealDisk
from logctl.engine.network.clock import NodeClock, wall_ms
from logctl.engine.network.event_loop import asyncio
from logctl.engine.network.poller import TickLoop
from logctl.engine.running_node import RunningNode
from logctl.engine.storage.log_dir_setup import LogDirSetup
from logctl.engine.storage.node_disk import NodeDisk
from logctl.security.secrets import Secret
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.monitoring.node_monitor import NodeMonitor
    from logctl.engine.storage.meta_properties import Identity
    from logctl.wire.stored.user_scram_credential_record import UserScramCredentialRecord

_SAME_SIGNAL_S: Final = 0.5
"""`timeout` and terminals signal a process and its group, so that one signal arrives twice."""
_REOPEN_AGAIN_S: Final = 2.0
_GC_THRESHOLD: Final = (20_000, 0, 500)
"""Every second collection includes the middle generation, which keeps that generation small: no request is served
during a collection, and 400,000 objects take over 100 ms."""


def run(
    entries: Sequence[ConfigFileEntry],
    *,
    log_format: str = "text",
    format_if_new: bool = False,
    node_log: ProcessLog | None = None,
    node_log_path: str | None = None,
    ready: Callable[[list[str]], None] | None = None,
    parent_pipe: int | None = None,
) -> None:
    """Run a node until it is stopped, or until the descriptor `parent_pipe` is at its end, because the process at its
    other end has ended. `ready` is called with the addresses. Raises LogctlError when the node cannot start."""
    settings = Settings.of(entries)
    node = NodeProcess(settings, node_log or ProcessLog(sys.stderr, log_format), node_log_path)
    if ready is not None:
        node.on_ready.append(ready)
    try:
        _raise_file_limit()
        node.start(format_if_new=format_if_new)
        node.handle_signals()
        if parent_pipe is not None:
            node.watch_parent_pipe(parent_pipe)
        _settle_memory()
        node.serve(on_reopened=_settle_memory_again)
    finally:
        node.close()


def format_node(
    entries: Sequence[ConfigFileEntry],
    cluster_id: str | None,
    controllers: str = "",
    users: Mapping[str, Secret] | None = None,
    credentials: Sequence[UserScramCredentialRecord] = (),
) -> list[str]:
    """Prepare the log directories that the settings name; sentences about what was done. `controllers`: see
    `LogDirSetup.prepare`. `users`: passwords that a new cluster begins with; their directories are closed to other
    local users. `credentials`: more such passwords, already salted. Raises LogctlError."""
    from logctl.common.system.private_folders import close_all_if_unused
    from logctl.engine.storage.first_users import first_users  # hashlib loads OpenSSL, which a node need not wait for

    settings = Settings.of(entries)
    folders = LogDirSetup(settings, RealDisk(), lambda kind, message: None)
    warnings = [*settings.repeated, *close_all_if_unused(folders.paths if users or credentials else ())]
    try:
        folders.lock()
        done = folders.prepare(cluster_id, new_uuid, wall_ms(), controllers, [*first_users(users or {}), *credentials])
        return [*(f"warning: {message}" for message in warnings), *done]
    finally:
        folders.unlock()


class NodeProcess:
    """One node from start to stop, in the order of its methods."""

    def __init__(self, settings: Settings, node_log: ProcessLog, node_log_path: str | None = None) -> None:
        self.settings = settings
        self.on_ready: list[Callable[[list[str]], None]] = []
        """Called with the addresses when the first request can be answered."""
        self._node_log_path = node_log_path
        self._log_levels = LogLevels(node_log.log_event)
        self._log_event = self._log_levels.log_event
        self._clock = NodeClock(self._log_event)
        self._disk = NodeDisk()
        self._folders = LogDirSetup(settings, self._disk, self._log_event)
        self._loop = TickLoop()
        self._running: RunningNode | None = None
        self._reopenings = Reopenings()
        self._reopens = self._is_stop_requested = self._handles_signals = False
        self._parent_pipe: int | None = None
        self._ports: Mapping[str, int] = {}
        self._failing_since_s: float | None = None
        self._monitor: NodeMonitor | None = None
        self._description: LocalNode | None = None
        self._stopping: asyncio.Task[None] | None = None
        self._signalled_s = -_SAME_SIGNAL_S
        self._fatal_reason = ""

    def start(self, *, format_if_new: bool) -> None:
        """Everything up to `ready`. Raises LogctlError; `close` must be called then."""
        begun = time.monotonic()
        self._log_event("start", f"logctl {this_build()} on Python {sys.version.split()[0]}")
        running = self._running = RunningNode(self.settings, self._disk, self._clock, self._loop, self._log_levels)
        self._folders.lock()
        self._monitor = _monitor(self.settings, self._folders.paths[0], self._loop)
        if format_if_new and self._folders.are_new:
            for message in self._folders.prepare(None, new_uuid, wall_ms()):
                self._log_event("start", message)
        identities = self._folders.identities()
        cluster_id = identities[0].cluster_id
        self._log_event(
            "start", f"Node {self.settings.node_id} of cluster {cluster_id} is starting as process {os.getpid()}"
        )
        for remark in (*self.settings.repeated, *self.settings.remarks):
            self._log_event("settings", remark)
        self._describe(cluster_id, "starting", [])
        self._open(running, identities, begun)

    def _open(self, running: RunningNode, identities: Sequence[Identity], begun: float) -> None:
        def on_serving(addresses: list[str]) -> None:
            if self._description is not None and self._description.state == "starting":
                self._describe(identities[0].cluster_id, "running", addresses)
            if self._stopping is None:
                self._loop.call_soon(self._log_ready, begun)

        running.open(self._folders.paths, identities, new_uuid, self._monitor)
        self._ports = running.listen(self._ports)
        running.start(self._reopenings, on_serving=on_serving, on_fatal=self._give_up, on_reopen=self._stop_to_reopen)

    def _stop_to_reopen(self) -> None:
        if self._stopping is None:
            self._reopens = True
            self._stopping = self._loop.create_task(self._stop())

    def _reopen(self) -> None:
        """Start again on a new loop, with the same locks and ports. Raises LogctlError."""
        begun = time.monotonic()
        self._reopens, self._stopping = False, None
        self._renew_loop()
        running = self._running = RunningNode(self.settings, self._disk, self._clock, self._loop, self._log_levels)
        try:
            self._open(running, self._folders.identities(), begun)
        except (LogctlError, WireError) as error:
            fault = error if isinstance(error, DiskFault) else error.__cause__
            if not isinstance(fault, DiskFault) or not self._may_try_again(fault):
                raise
            self._log_event("disk", f"The node could not reopen, and tries again: {fault.message}. {fault.hint}")
            running.abandon()
            self._running = None
            self._renew_loop()
            self._loop.call_later(_REOPEN_AGAIN_S, self._stop_to_reopen)
        else:
            self._failing_since_s = None

    def _may_try_again(self, fault: DiskFault) -> bool:
        now_s = time.monotonic()
        if self._failing_since_s is None or is_worth_waiting(fault):
            self._failing_since_s = now_s
        return (now_s - self._failing_since_s) * 1000 < self.settings.integer("log.dir.failure.timeout.ms")

    def _renew_loop(self) -> None:
        self._loop.close()
        self._loop = TickLoop()
        if self._handles_signals:
            self.handle_signals()
        if self._parent_pipe is not None:
            self.watch_parent_pipe(self._parent_pipe)
        if self._is_stop_requested:
            self.stop()
        if self._monitor is not None:
            self._monitor.move_to(self._loop)

    def _give_up(self, reason: str) -> None:
        self._fatal_reason = reason
        self._log_event("stop", reason)
        self._stop_because("this node cannot go on")

    def _log_ready(self, begun: float) -> None:
        assert self._description is not None
        addresses = self._description.addresses
        took_ms = int((time.monotonic() - begun) * 1000)
        server = "" if addresses[0].endswith(":9092") else f" -b {addresses[0]}"
        message = f"Ready at {' and '.join(addresses)} after {took_ms} ms"
        controllers = self.settings.voters or self.settings.items("controller.quorum.bootstrap.servers")
        is_alone = self.settings.is_broker and self.settings.is_controller and len(controllers) <= 1
        if is_alone and self.settings.listeners[0].protocol == "PLAINTEXT":
            message += f"; next: logctl topic create NAME{server}"
        if self._monitor is not None:
            self._log_event("start", f"Metrics are at {self._description.metrics_url}")
        self._log_event("ready", message)
        listeners, self.on_ready = self.on_ready, []
        for listener in listeners:
            listener(addresses)

    def _describe(self, cluster_id: str, state: str, addresses: list[str]) -> None:
        self._description = LocalNode(
            node_id=self.settings.node_id,
            cluster_id=cluster_id,
            log_dir=self._folders.paths[0],
            state=state,
            pid=os.getpid(),
            addresses=addresses,
            roles=sorted(self.settings.items("process.roles")) or ["broker", "controller"],
            log_dirs=self._folders.paths,
            started_ms=wall_ms(),
            diary=self._node_log_path,
            metrics_address=self._monitor.address if self._monitor else None,
        )
        try:
            publish(self._description)
        except OSError as error:
            raise DiskFault("Writing to", self._description.log_dir, error.errno or errno.EIO) from None

    def serve(self, on_reopened: Callable[[], None] = lambda: None) -> None:
        """Serve until the node is stopped, in order. Raises LogctlError when it could not go on."""
        while True:
            self._loop.run_forever()
            if self._stopping is not None and self._stopping.done():
                self._stopping.result()
            if not self._reopens:
                break
            self._reopen()
            on_reopened()
        if self._fatal_reason:
            raise OperationFailed(self._fatal_reason)

    def handle_signals(self) -> None:
        """SIGTERM and SIGINT stop the node. Only in the main thread of a process that is the node's."""
        self._handles_signals = True
        for number in (signal.SIGTERM, signal.SIGINT):
            self._loop.add_signal_handler(number, self._signalled, number)
            signal.signal(number, self._note_signal)

    def _note_signal(self, number: int, frame: object) -> None:
        """The loop gets each signal too, but a loop that a reopening replaces loses it."""
        self._is_stop_requested = True

    def watch_parent_pipe(self, descriptor: int) -> None:
        """The end of a pipe or terminal stops the node. Raises UsageError when the descriptor cannot be waited for."""
        self._parent_pipe = descriptor
        try:
            self._loop.add_reader(descriptor, self._input_ended, descriptor)
        except PermissionError:
            raise UsageError(
                "the node is set to stop when standard input closes, but standard input is not a pipe or a terminal",
                "start the node with a pipe as its standard input; closing that pipe stops the node",
            ) from None

    def _input_ended(self, descriptor: int) -> None:
        if not os.read(descriptor, 65536):
            self._loop.remove_reader(descriptor)
            self._stop_because("the process that started this node has ended")

    def stop(self) -> None:
        """Stop in order; to be called from another thread."""
        self._is_stop_requested = True
        self._loop.call_soon_threadsafe(self._stop_because, "stop requested")

    def _signalled(self, number: signal.Signals) -> None:
        now_s = self._loop.time()
        if now_s - self._signalled_s < _SAME_SIGNAL_S:
            return
        self._signalled_s = now_s
        if self._stopping is not None and not self._reopens:
            self._log_event("stop", f"Received {number.name} again: ending at once, without a clean shutdown")
            signal.signal(number, signal.SIG_DFL)
            os.kill(os.getpid(), number)
            return
        self._stop_because(number.name)

    def _stop_because(self, reason: str) -> None:
        if self._stopping is None or self._reopens:
            self._reopens = False
            if self._monitor is not None:
                self._monitor.is_stopping = True
            if self._description is not None and self._folders.holds_first:
                self._description = replace(self._description, state="stopping")
                with suppress(OSError):  # on a full disk it stops all the same
                    publish(self._description)
            self._log_event("stop", f"Stopping cleanly ({reason})")
            self._stopping = self._stopping or self._loop.create_task(self._stop())

    async def _stop(self) -> None:
        begun = time.monotonic()
        try:
            if self._running is not None:
                await self._running.stop()
            if not self._reopens:
                self._log_event("stop", f"The node stopped cleanly in {time.monotonic() - begun:.1f} s")
        finally:
            self._loop.stop()

    def close(self) -> None:
        """Release locks and threads, and remove the description of this node from the list of local nodes."""
        if self._description is not None and self._folders.holds_first:
            with suppress(OSError):  # the disk may be read-only
                withdraw(self._description)
        if self._monitor is not None:
            self._monitor.close()
        if self._running is not None:
            self._running.release()
        self._loop.close()
        self._disk.close()
        self._folders.unlock()


def _monitor(settings: Settings, log_dir: str, loop: TickLoop) -> NodeMonitor | None:
    """The metrics endpoint, if the node has one. Raises UsageError."""
    if not settings.text(metrics_listener.SETTING):
        return None
    from logctl.engine.monitoring.node_monitor import NodeMonitor

    return NodeMonitor(settings, log_dir, loop)


def _settle_memory() -> None:
    """Exclude what is loaded from garbage collection, and collect the rest less often."""
    gc.freeze()
    gc.set_threshold(*_GC_THRESHOLD)
    gc.enable()


def _settle_memory_again() -> None:
    """Collect the components from before the reopening, which still hold files of a closed directory."""
    gc.unfreeze()
    gc.collect()
    gc.freeze()


def _raise_file_limit() -> None:
    """Logs keep a share of the limit open (`OpenFiles`): ask for as many as the system allows."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    wanted = 1 << 20 if hard == resource.RLIM_INFINITY else hard
    while soft != resource.RLIM_INFINITY and wanted > soft:
        try:
            resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))
            return
        except ValueError, OSError:
            wanted //= 2  # macOS has a maximum below its hard limit
