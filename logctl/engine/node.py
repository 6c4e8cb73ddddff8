"""A node: the process around a broker, from start to stop.

Start: settings are checked, the log directories are locked, the listeners are bound, the metadata log is opened and
its controller is elected, the broker registers, its logs are opened (and recovered, where the last stop was not
orderly). `ready` is said when all of that holds; then the loop runs and the first request is answered. Stop, on
SIGTERM or SIGINT: nothing more is accepted, what was asked is answered, every log is flushed and closed, checkpoints
and the marks of an orderly stop are written. A second signal ends the process at once; the next start then recovers.

Runs inside `logctl up` and `logctl node start`, by itself in the background (`python -m logctl.engine`), and in a
thread of a test suite (`logctl.embedded`). There the process keeps its own settings: only `run` raises the limit of
open files, tunes the garbage collector and handles signals.
"""

from __future__ import annotations

import gc
import os
import resource
import signal
import socket
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from random import randrange
from threading import Event, Thread
from typing import TYPE_CHECKING, Final

from logctl.engine.broker.metadata.broker_lifecycle import Stage
from logctl.engine.broker.metadata.snapshot_policy import SnapshotTask
from logctl.engine.broker.partitions.damaged_replicas import DamagedReplica, look_over_all
from logctl.engine.broker.partitions.log_cleaner import CleaningTask, Outcome
from logctl.engine.components import NodeComponents
from logctl.engine.config.config_file import ConfigFileEntry
from logctl.engine.config.settings import ListenerAddress, Settings
from logctl.engine.listeners.peer_access import PeerAccess
from logctl.engine.listeners.prefixes import LISTENER_PREFIX
from logctl.engine.log.disk import DiskFault, RealDisk
from logctl.engine.network.clock import NodeClock, wall_ms
from logctl.engine.network.event_loop import asyncio
from logctl.engine.network.limits import limits_of
from logctl.engine.network.peers import Peers
from logctl.engine.network.poller import TickLoop
from logctl.engine.network.port_owner import port_owner
from logctl.engine.network.server import Server
from logctl.engine.quorum.voters import VoterEndpoint
from logctl.engine.storage.cleaner_thread import CleanerThread
from logctl.engine.storage.log_dir_setup import LogDirSetup
from logctl.engine.storage.node_disk import NodeDisk
from logctl.errors import LogctlError, OperationFailed, UsageError
from logctl.local import local_nodes, metrics_listener
from logctl.local.local_nodes import LocalNode
from logctl.local.process_log import ProcessLog
from logctl.security.secrets import Secret
from logctl.wire.primitives import uuid_text

if TYPE_CHECKING:
    from logctl.engine.listeners.secured_listener import SecuredListener
    from logctl.engine.monitoring.node_monitor import NodeMonitor
    from logctl.engine.storage.job_threads import JobThreads
    from logctl.tier.store import ObjectStore

_LEAVE_S: Final = 5.0
_LOOK_S: Final = 1.0
"""Between two looks at the files of certificates."""
_SAME_SIGNAL_S: Final = 0.5
"""`timeout` and terminals signal a process and its group, so that one signal arrives twice."""
_PIECE_PAUSE_S: Final = 0.05
"""Between two pieces of what is looked over: 20 MB/s."""
_GC_THRESHOLD: Final = (20_000, 20, 50)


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
        node.serve()
    finally:
        node.close()


def format_node(
    entries: Sequence[ConfigFileEntry],
    cluster_id: str | None,
    controllers: str = "",
    users: Mapping[str, Secret] | None = None,
) -> list[str]:
    """Prepare the log directories that the settings name; sentences about what was done. `controllers`: see
    `LogDirSetup.prepare`. `users`: passwords that a new cluster begins with. Raises LogctlError."""
    from logctl.engine.storage.first_users import first_users  # hashlib loads OpenSSL, which a node need not wait for

    settings = Settings.of(entries)
    folders = LogDirSetup(settings, RealDisk(), lambda kind, message: None)
    try:
        folders.lock()
        done = folders.prepare(cluster_id, new_uuid, wall_ms(), controllers, first_users(users or {}))
        return [*(f"warning: {message}" for message in settings.repeated), *done]
    finally:
        folders.unlock()


class NodeProcess:
    """One node from start to stop, in the order of its methods."""

    def __init__(self, settings: Settings, node_log: ProcessLog, node_log_path: str | None = None) -> None:
        self.settings = settings
        self.on_ready: list[Callable[[list[str]], None]] = []
        """Called with the addresses when the first request can be answered."""
        self._node_log_path = node_log_path
        self._log_event = node_log.log_event
        self._clock = NodeClock(self._log_event)
        self._disk = NodeDisk()
        self._folders = LogDirSetup(settings, self._disk, self._log_event)
        self._loop = TickLoop()
        self._parts: NodeComponents
        self._server: Server
        self._peers: Peers
        self._access: PeerAccess | None = None
        self._snapshot: Thread | None = None
        self._reader: Thread | None = None
        self._cleaner: CleanerThread
        self._jobs: JobThreads | None = None
        self._monitor: NodeMonitor | None = None
        self._ends = Event()
        self._description: LocalNode | None = None
        self._stopping: asyncio.Task[None] | None = None
        self._signalled_s = -_SAME_SIGNAL_S
        self._fatal_reason = ""

    def start(self, *, format_if_new: bool) -> None:
        """Everything up to `ready`. Raises LogctlError; `close` must be called then."""
        begun = time.monotonic()
        secured = _secured_listeners(self.settings)
        store = _remote_store(self.settings)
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
        self._parts = NodeComponents(
            self.settings,
            self._disk,
            self._folders.paths,
            identities,
            log_event=self._log_event,
            new_uuid=new_uuid,
            clock=self._clock.now_ms,
            wall=self._clock.wall,
            jitter=randrange,
        )
        self._server = Server(self._parts.broker, limits_of(self.settings), self._log_event, clock=self._clock.now_ms)
        self._server.secured = secured
        self._parts.check_listeners()
        self._peers = self._connect_peers()
        if self._monitor is not None:
            self._monitor.attach(self._parts, self._server, self._peers)
        bound = self._listen()
        self._parts.settings_listeners.append(lambda: self._server.configure(limits_of(self.settings)))
        if secured:
            self._watch_listeners(secured)

        def on_unfenced() -> None:
            if self._description is not None and self._description.state == "starting":
                self._server.admit_clients()
                self._describe(cluster_id, "running", self._for_clients(bound))
                self._loop.call_soon(self._log_ready, begun)
                if self._parts.is_clustered:
                    self._look_over_aside()

        self._parts.start(
            self._peers,
            _advertised(self.settings, bound),
            on_unfenced=on_unfenced,
            on_fatal=self._give_up,
            remote_storage=None if store is None else (store, self._job_threads()),
        )
        self._parts.metadata.snapshots.run = self._snapshot_aside
        self._cleaner = CleanerThread(self._parts.broker.cleaner, self._loop.call_soon_threadsafe, self._cleaned)
        self._server.tick_soon()

    def _job_threads(self) -> JobThreads:
        from logctl.engine.storage.job_threads import JobThreads

        self._jobs = JobThreads(self._loop.call_soon_threadsafe, self._server.on_peer_response)
        return self._jobs

    def _connect_peers(self) -> Peers:
        """The connections to other nodes, each opened when there is a request for that node."""
        parts = self._parts
        if parts.is_clustered:
            is_only_voter = parts.metadata.raft.is_alone
            self._access = PeerAccess(self.settings, parts.addresses, self._log_event, is_only_voter=is_only_voter)
            self._access.check_upgrade(parts.metadata.stored_image)
        return Peers(
            self._loop,
            self._access.find if self._access else lambda node_id, lane: None,
            client_id=f"node-{self.settings.node_id}",
            timeout_ms=self.settings.integer("controller.quorum.request.timeout.ms"),
            on_response=self._server.on_peer_response,
            log_event=self._log_event,
        )

    def _watch_listeners(self, secured: dict[str, SecuredListener]) -> None:
        """Load certificates and settings of listeners anew when they have changed."""
        from logctl.engine.listeners.reload import ListenerReload

        reload = ListenerReload(self.settings, secured, self._log_event, lambda: not self._parts.broker.is_alone)
        self._parts.broker.check_listeners = reload.check
        # Other nodes may trust only the stores that were set at run time, so these cannot wait for the quorum.
        stored = self._parts.metadata.stored_image.broker_configs(self.settings.node_id)
        self.settings.overlay({name: text for name, text in stored.items() if name.startswith(LISTENER_PREFIX)})
        self.settings.unfit.clear()  # reported once they are known to be committed
        reload.check_start()

        def look() -> None:
            if reload.look() and self._access is not None:
                try:
                    self._access.load()
                except UsageError as error:
                    kept = "Connections to other nodes keep their previous TLS and SASL settings"
                    self._log_event("peers", f"{kept}: {error.message}")

        def look_again() -> None:
            look()
            self._loop.call_later(_LOOK_S, look_again)

        def settings_changed() -> None:
            look()
            reload.checks_certificates = True

        self._parts.settings_listeners.append(settings_changed)
        look_again()

    def _for_clients(self, bound: list[ListenerAddress]) -> list[str]:
        """The addresses to show: an inter-broker listener only where it is the first listener."""
        if not bound:
            return [ListenerAddress(one.name, "", one.host, one.port).address for one in self._parts.addresses.own]
        apart = self.settings.text("inter.broker.listener.name").upper() if self._parts.is_clustered else ""
        return [one.address for one in bound if one is bound[0] or one.name != apart]

    def _give_up(self, reason: str) -> None:
        self._fatal_reason = reason
        self._log_event("stop", reason)
        self._stop_because("this node cannot take part in the cluster")

    def _listen(self) -> list[ListenerAddress]:
        """The listeners of brokers, with the ports they really have."""
        settings, wanted = self.settings, self.settings.listeners
        controllers = settings.controller_listeners if self._parts.is_clustered else None
        if controllers is None:
            for name in settings.items("controller.listener.names"):
                self._log_event("settings", f"controller listener {name} is not opened: the quorum has no other member")
        try:
            bound = self._server.start(self._loop, wanted, controllers)
        except UsageError as error:
            raise _with_port_owner(error, settings) from error
        ports = {name: port for name, _, port in bound}
        self._parts.addresses.own = tuple(
            VoterEndpoint(one.name, one.host or socket.gethostname(), one.port or ports[one.name])
            for one in settings.advertised_controllers
            if one.name in ports
        )
        return [one._replace(port=ports[one.name]) for one in wanted]

    def _snapshot_aside(self, task: SnapshotTask) -> None:
        """Write a metadata snapshot in a thread of its own, and report on the loop's."""
        metadata, post = self._parts.metadata, self._loop.call_soon_threadsafe

        def write() -> None:
            try:
                task.run()
            except DiskFault as fault:
                post(metadata.snapshots.failed, task, fault)
            else:
                post(metadata.snapshots.written, task)

        self._snapshot = Thread(target=write, name="snapshot")
        self._snapshot.start()

    def _cleaned(self, task: CleaningTask, outcome: Outcome) -> None:
        """A round of compaction needs the log's owner."""
        self._parts.broker.cleaner.returned(task, outcome, self._clock.now_ms())
        self._server.ring()

    def _look_over_aside(self) -> None:
        """Check in a thread of its own the logs that other nodes hold, too: a damaged replica can be copied anew."""
        damages = self._parts.replicas.damages
        folders = damages.folders()

        def found(finding: DamagedReplica) -> None:
            damages.found(finding)
            self._server.ring()

        def read() -> None:
            for finding in look_over_all(self._disk, folders):
                if self._ends.wait(_PIECE_PAUSE_S):
                    return
                if finding is not None:
                    self._loop.call_soon_threadsafe(found, finding)

        self._reader = Thread(target=read, name="look-over", daemon=True)
        self._reader.start()

    def _log_ready(self, begun: float) -> None:
        assert self._description is not None
        addresses = self._description.addresses
        took_ms = int((time.monotonic() - begun) * 1000)
        server = "" if addresses[0].endswith(":9092") else f" -b {addresses[0]}"
        message = f"Ready at {' and '.join(addresses)} after {took_ms} ms"
        if self.settings.is_broker and self.settings.listeners[0].protocol == "PLAINTEXT":
            message += f"; next: logctl topic create NAME{server}"
        if self._monitor is not None:
            self._log_event("start", f"Metrics are at {self._description.metrics_url}")
        self._log_event("ready", message)
        for listener in self.on_ready:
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
        local_nodes.publish(self._description)

    def serve(self) -> None:
        """Serve until the node is stopped, in order. Raises OperationFailed when it could not go on."""
        self._loop.run_forever()
        if self._stopping is not None and self._stopping.done():
            self._stopping.result()
        if self._fatal_reason:
            raise OperationFailed(self._fatal_reason)

    def handle_signals(self) -> None:
        """SIGTERM and SIGINT stop the node. Only in the main thread of a process that is the node's."""
        for number in (signal.SIGTERM, signal.SIGINT):
            self._loop.add_signal_handler(number, self._signalled, number)

    def watch_parent_pipe(self, descriptor: int) -> None:
        """The end of a pipe or terminal stops the node. Raises UsageError when the descriptor cannot be waited for."""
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
        self._loop.call_soon_threadsafe(self._stop_because, "stop requested")

    def _signalled(self, number: signal.Signals) -> None:
        now_s = self._loop.time()
        if now_s - self._signalled_s < _SAME_SIGNAL_S:
            return
        self._signalled_s = now_s
        if self._stopping is not None:
            self._log_event("stop", f"Received {number.name} again: ending at once, without a clean shutdown")
            signal.signal(number, signal.SIG_DFL)
            os.kill(os.getpid(), number)
            return
        self._stop_because(number.name)

    def _stop_because(self, reason: str) -> None:
        if self._stopping is None:
            if self._monitor is not None:
                self._monitor.is_stopping = True
            if self._description is not None:
                self._description = replace(self._description, state="stopping")
                with suppress(OSError):  # on a full disk it stops all the same
                    local_nodes.publish(self._description)
            self._log_event("stop", f"Stopping cleanly ({reason})")
            self._stopping = self._loop.create_task(self._stop())

    async def _stop(self) -> None:
        begun = time.monotonic()
        try:
            if self._parts.is_clustered:
                await self._shut_down_broker()
            await self._server.stop()
            if self._jobs is not None:
                self._jobs.close()
            self._peers.close()
            self._ends.set()
            for thread in (self._snapshot, self._reader):
                if thread is not None:
                    thread.join()
            self._cleaner.close()
            self._parts.metadata.snapshots.run = SnapshotTask.run
            self._parts.close()
            self._log_event("stop", f"The node stopped cleanly in {time.monotonic() - begun:.1f} s")
        finally:
            self._loop.stop()

    async def _shut_down_broker(self) -> None:
        """Controlled shutdown: hand over the partitions that this node leads, and the quorum."""
        lifecycle, metadata = self._parts.broker.lifecycle, self._parts.metadata
        deadline_s = self._loop.time() + _LEAVE_S
        lifecycle.leave()
        while lifecycle.stage is not Stage.GONE and self._loop.time() < deadline_s:
            self._server.tick_soon()
            await asyncio.sleep(0.01)
        if metadata.is_leader:
            metadata.resign()
            self._server.tick_soon()
            await asyncio.sleep(0.05)

    def close(self) -> None:
        """Release locks and threads, and remove the description of this node from the list of local nodes."""
        if self._description is not None:
            local_nodes.withdraw(self._description)
        if self._monitor is not None:
            self._monitor.close()
        self._ends.set()
        if self._reader is not None:
            self._reader.join()
        if self._jobs is not None:
            self._jobs.close()
        self._loop.close()
        self._disk.close()
        self._folders.unlock()


def new_uuid() -> bytes:
    """A version 4 UUID. As in Apache Kafka its text never starts with a dash, which tools would take for an option."""
    while True:
        made = bytearray(os.urandom(16))
        made[6] = made[6] & 0x0F | 0x40
        made[8] = made[8] & 0x3F | 0x80
        if not uuid_text(bytes(made)).startswith("-"):
            return bytes(made)


def new_cluster_id() -> str:
    return uuid_text(new_uuid())


def _secured_listeners(settings: Settings) -> dict[str, SecuredListener]:
    """The listeners with TLS or SASL. Their modules, and `ssl`, are loaded only where there are any."""
    if all(one.protocol == "PLAINTEXT" for one in (*settings.listeners, *settings.controller_listeners)):
        return {}
    from logctl.engine.listeners.secured_listener import secured_listeners

    return secured_listeners(settings)


def _monitor(settings: Settings, log_dir: str, loop: TickLoop) -> NodeMonitor | None:
    """The metrics endpoint, if the node has one. Raises UsageError."""
    if not settings.text(metrics_listener.SETTING):
        return None
    from logctl.engine.monitoring.node_monitor import NodeMonitor

    return NodeMonitor(settings, log_dir, loop)


def _remote_store(settings: Settings) -> ObjectStore | None:
    """Raises UsageError."""
    if settings.remote_storage_url is None or not settings.is_broker:
        return None
    from logctl.tier.location import open_store

    return open_store(settings.remote_storage_url, settings.remote_storage_texts())


def _advertised(settings: Settings, bound: Sequence[ListenerAddress]) -> list[ListenerAddress]:
    """The advertised addresses, with the ports that listeners on port 0 got."""
    advertised = settings.advertised
    return [
        one._replace(host=one.host or socket.gethostname(), port=one.port or real.port)
        for one, real in zip(advertised, bound, strict=True)
    ]


def _settle_memory() -> None:
    """Exclude what is loaded from garbage collection, and collect the rest less often."""
    gc.freeze()
    gc.set_threshold(*_GC_THRESHOLD)
    gc.enable()


def _raise_file_limit() -> None:
    """Logs keep a share of the limit open (`OpenFiles`): ask for as many as the system allows."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    wanted = 1 << 20 if hard == resource.RLIM_INFINITY else hard
    while soft != resource.RLIM_INFINITY and wanted > soft:
        try:
            resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))
            return
        except (ValueError, OSError):
            wanted //= 2  # macOS has a maximum below its hard limit


def _with_port_owner(error: UsageError, settings: Settings) -> LogctlError:
    """Add the process that uses the port, when that can be found out."""
    for listener in (*settings.listeners, *settings.controller_listeners):
        owner = port_owner(listener.port) if f":{listener.port}" in error.message else ""
        if owner:
            return UsageError(f"{error.message}; the port is used by {owner}", error.hint)
    return error
