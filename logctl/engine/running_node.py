"""The components of a node with their server, connections and threads, from the opening of the logs to their close.

A process (`node.py`) has one of these at a time, each on an event loop of its own, so that no callback outlives the
logs that it was meant for. It makes the next one when it reopens after a fault of a disk.
"""

from __future__ import annotations

import socket
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from random import randrange
from threading import Event, Thread
from typing import TYPE_CHECKING, Final

from logctl.common.errors import UsageError
from logctl.common.ports import port_owner
from logctl.engine.broker.log_levels import LogLevels
from logctl.engine.broker.metadata.broker_lifecycle import Stage
from logctl.engine.broker.metadata.snapshot_policy import SnapshotTask
from logctl.engine.broker.partitions.log_cleaner import CleaningTask, Outcome
from logctl.engine.broker.replication.fetcher import LANE as REPLICATION_LANE
from logctl.engine.components import NodeComponents
from logctl.engine.config.addresses import ListenerAddress
from logctl.engine.config.settings import Settings
from logctl.engine.listeners.peer_access import PeerAccess
from logctl.engine.listeners.prefixes import LISTENER_PREFIX
from logctl.engine.log.disk import DiskFault
from logctl.engine.monitoring.load_meter import LoadMeter
from logctl.engine.network.acceptor import CannotListen
from logctl.engine.network.busy_notice import BusyNotice
from logctl.engine.network.event_loop import asyncio
from logctl.engine.network.limits import limits_of
from logctl.engine.network.peers import PeerEndpoint, Peers
from logctl.engine.network.server import Server
from logctl.engine.network.stall_thread import StallThread
from logctl.engine.quorum.voters import VoterEndpoint
from logctl.engine.storage.cleaner_thread import CleanerThread
from logctl.engine.storage.job_threads import JobThreads

if TYPE_CHECKING:
    from logctl.engine.broker.partitions.directory_watch import Probed, Reopenings
    from logctl.engine.controller.image import Image
    from logctl.engine.listeners.secured_listener import SecuredListener
    from logctl.engine.log.disk import Disk
    from logctl.engine.monitoring.node_monitor import NodeMonitor
    from logctl.engine.network.clock import NodeClock
    from logctl.engine.network.poller import TickLoop
    from logctl.engine.storage.meta_properties import Identity
    from logctl.tier.store import ObjectStore

_LEAVE_S: Final = 5.0
_LOOK_S: Final = 1.0
"""Between two looks at the files of certificates."""


class RunningNode:
    """Call `open`, `listen`, `start`, and after the loop has run `stop`, in this order; `release` in any case."""

    def __init__(self, settings: Settings, disk: Disk, clock: NodeClock, loop: TickLoop, log_levels: LogLevels) -> None:
        """Raises UsageError for settings of listeners or of remote storage that cannot be used."""
        self.settings = settings
        self._disk = disk
        self._clock = clock
        self._loop = loop
        self._log_levels = log_levels
        self._log_event = log_levels.log_event
        self._secured = _secured_listeners(settings)
        self._store = _remote_store(settings)
        self._parts: NodeComponents
        self._server: Server
        self._peers: Peers
        self._bound: list[ListenerAddress] = []
        self._access: PeerAccess | None = None
        self._snapshot: Thread | None = None
        self._cleaner: CleanerThread
        self._jobs: JobThreads | None = None
        self._stall_thread: StallThread | None = None
        self._ends = Event()
        self._is_listening = self._serves = False

    def open(
        self,
        paths: Sequence[str],
        identities: Sequence[Identity],
        new_uuid: Callable[[], bytes],
        monitor: NodeMonitor | None,
    ) -> None:
        """Read the metadata log, and assemble the components. Raises LogctlError."""
        self._parts = NodeComponents(
            self.settings,
            self._disk,
            paths,
            identities,
            log_event=self._log_event,
            new_uuid=new_uuid,
            clock=self._clock.now_ms,
            wall=self._clock.wall,
            jitter=randrange,
            log_levels=self._log_levels,
        )
        self._server = Server(self._parts.broker, limits_of(self.settings), self._log_event, clock=self._clock.now_ms)
        self._server.secured = self._secured
        self._parts.check_listeners()
        self._peers = self._connect_peers()
        self._parts.broker.load_totals = LoadMeter(self._loop, self._server.metrics).totals
        if monitor is not None:
            monitor.attach(self._parts, self._server, self._peers)

    def listen(self, ports: Mapping[str, int]) -> dict[str, int]:
        """Open the listeners, on these `ports` where they had some before; returns their ports. Raises UsageError."""
        settings = self.settings
        wanted, for_nodes = (
            [one._replace(port=ports.get(one.name, one.port)) for one in listeners]
            for listeners in (settings.listeners, settings.controller_listeners)
        )
        if not self._parts.is_clustered:
            for name in settings.items("controller.listener.names"):
                self._log_event("settings", f"controller listener {name} is not opened: the quorum has no other member")
        try:
            opened = self._server.start(self._loop, wanted, for_nodes if self._parts.is_clustered else None)
        except CannotListen as error:
            used_by = f"; the port is used by {owner}" if error.port and (owner := port_owner(error.port)) else ""
            raise UsageError(error.message + used_by, error.hint) from error
        self._is_listening = True
        ports = {name: port for name, _, port in opened}
        self._parts.addresses.own = tuple(
            VoterEndpoint(one.name, one.host or socket.gethostname(), one.port or ports[one.name])
            for one in settings.advertised_controllers
            if one.name in ports
        )
        self._bound = [one._replace(port=ports[one.name]) for one in wanted]
        self._parts.settings_listeners.append(lambda: self._server.configure(limits_of(settings)))
        if self._secured:
            self._watch_listeners(self._secured)
        return ports

    def start(
        self,
        reopenings: Reopenings,
        *,
        on_serving: Callable[[list[str]], None],
        on_fatal: Callable[[str], None],
        on_reopen: Callable[[], None],
    ) -> None:
        """Join the cluster and open the logs. `on_serving` is called once, with the addresses for clients. Raises
        LogctlError."""

        def on_unfenced() -> None:
            if not self._serves:
                self._serves = True
                self._server.admission.admit_clients()
                on_serving(self._for_clients(self._bound))

        self._parts.start(
            self._peers,
            _advertised(self.settings, self._bound),
            on_unfenced=on_unfenced,
            on_fatal=on_fatal,
            on_reopen=on_reopen,
            reopenings=reopenings,
            remote_storage=None if self._store is None else (self._store, self._job_threads()),
        )
        self._parts.metadata.snapshots.run = self._snapshot_aside
        self._parts.broker.scrubber.start(self._job_threads())
        self._parts.broker.directory_watch.run = self._probe_aside
        self._cleaner = CleanerThread(self._parts.broker.cleaner, self._loop.call_soon_threadsafe, self._cleaned)
        if self._access is not None:
            raft = self._parts.metadata.raft
            BusyNotice(self._loop, raft.node_id, lambda: raft.voters, self._access.find).start(self._ends)
        self._stall_thread = StallThread(self._server, self._find_peer)
        self._server.tick_soon()

    def _job_threads(self) -> JobThreads:
        self._jobs = self._jobs or JobThreads(self._loop.call_soon_threadsafe, self._server.on_peer_response)
        return self._jobs

    def _connect_peers(self) -> Peers:
        """The connections to other nodes, each opened when there is a request for that node."""
        parts = self._parts
        if parts.is_clustered:
            is_only_voter = parts.metadata.raft.is_alone
            self._access = PeerAccess(self.settings, parts.addresses, self._log_event, is_only_voter=is_only_voter)
        return Peers(
            self._loop,
            self._find_peer,
            client_id=f"node-{self.settings.node_id}",
            timeout_ms=self.settings.integer("controller.quorum.request.timeout.ms"),
            on_response=self._server.on_peer_response,
            on_routine_response={REPLICATION_LANE: self._server.begin_tick},
            log_event=self._log_event,
        )

    def _find_peer(self, node_id: int, lane: str) -> PeerEndpoint | None:
        return self._access.find(node_id, lane) if self._access else None

    def _watch_listeners(self, secured: dict[str, SecuredListener]) -> None:
        """Load certificates and settings of listeners anew when they have changed."""
        from logctl.engine.listeners.reload import ListenerReload
        from logctl.engine.listeners.secured_connection import SecuredConnection

        reload = ListenerReload(self.settings, secured, self._log_event, lambda: not self._parts.broker.is_alone)
        self._parts.broker.check_listeners = reload.check
        # Other nodes may trust only the stores that were set at run time, so these cannot wait for the quorum.
        stored = self._parts.metadata.stored_image.broker_configs(self.settings.node_id)
        self.settings.overlay({name: text for name, text in stored.items() if name.startswith(LISTENER_PREFIX)})
        self.settings.unfit.clear()  # reported once they are known to be committed
        reload.check_start()

        def end_removed_logins() -> None:
            for connection in list(self._server.connections.values()):
                if isinstance(connection, SecuredConnection):
                    connection.end_removed_login()

        def image_changed(old: Image, new: Image, records: object) -> None:
            if old.kept is not new.kept:  # after this tick, which answers the request that has removed the credential
                self._loop.call_soon(end_removed_logins)

        def look() -> None:
            before = dict(secured)
            is_reloaded = reload.look()
            if secured != before:
                self._loop.call_soon(end_removed_logins)
            if is_reloaded and self._access is not None:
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
        self._parts.metadata.listeners.append(image_changed)
        look_again()

    def _for_clients(self, bound: list[ListenerAddress]) -> list[str]:
        """The addresses to show: an inter-broker listener only where it is the first listener."""
        if not bound:
            return [ListenerAddress(one.name, "", one.host, one.port).address for one in self._parts.addresses.own]
        apart = self.settings.text("inter.broker.listener.name").upper() if self._parts.is_clustered else ""
        return [one.address for one in bound if one is bound[0] or one.name != apart]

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

    def _probe_aside(self, probe: Callable[[], Probed]) -> None:
        """Probe the log directories in a thread of its own, which a disk that hangs may keep for ever."""

        def probed(faults: Probed) -> None:
            self._parts.broker.directory_watch.probed(faults)
            self._server.ring()

        def run() -> None:
            faults = probe()
            with suppress(RuntimeError):  # the loop is closed
                self._loop.call_soon_threadsafe(probed, faults)

        Thread(target=run, name="probe", daemon=True).start()

    async def stop(self) -> None:
        """Hand over to other nodes, answer what was asked, and close the logs."""
        if self._parts.is_clustered:
            await self._shut_down_broker()
        await self._server.stop()
        self._peers.close()
        self.release()
        if self._snapshot is not None:
            self._snapshot.join()
        self._cleaner.close()
        self._parts.metadata.snapshots.run = SnapshotTask.run
        self._parts.close()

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

    def abandon(self) -> None:
        """The start has failed: close what it has opened."""
        if self._is_listening:
            self._server.close()
            self._peers.close()
        self.release()

    def release(self) -> None:
        """End the threads that run without being asked."""
        self._ends.set()
        if self._stall_thread is not None:
            self._stall_thread.close()
        if self._jobs is not None:
            self._jobs.close()


def _secured_listeners(settings: Settings) -> dict[str, SecuredListener]:
    """The listeners with TLS or SASL. Their modules, and `ssl`, are loaded only where there are any."""
    if all(one.protocol == "PLAINTEXT" for one in (*settings.listeners, *settings.controller_listeners)):
        return {}
    from logctl.engine.listeners.secured_listener import secured_listeners

    return secured_listeners(settings)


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
