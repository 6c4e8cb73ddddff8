"""The metrics endpoint of a node: what it counts, and how a scrape reaches the loop.

Theory of operation
-------------------
The endpoint listens from the beginning of the start, so `/health` answers during a long recovery. `attach` switches on
the counters that a node without an endpoint does not keep.

The state of the broker belongs to the loop's thread. A scrape posts a generator to the loop, which advances it for
SLICE_S at a time and serves requests in between. The generator copies plain numbers, and writes the lines of
partitions and topics. The thread of the scrape then reads the process and the disks, and writes the other lines.
"""

from __future__ import annotations

from collections.abc import Iterator
from concurrent.futures import Future
from contextlib import suppress
from pathlib import Path
from time import perf_counter
from typing import TYPE_CHECKING, Final

from logctl.common.atomic_write import atomic_write
from logctl.common.errors import DeadlineExceeded, LogctlError, OperationFailed, UsageError
from logctl.common.metrics.endpoint import MetricsEndpoint
from logctl.common.metrics.exposition import Family
from logctl.common.metrics.process import process_families
from logctl.common.metrics_listener import PASSWORD_SETTING, PORT_FILE, SETTING, last_port, parse_address
from logctl.common.ports import port_owner
from logctl.engine.broker.metadata.broker_lifecycle import Stage
from logctl.engine.broker.partitions.traffic import TrafficByTopic
from logctl.engine.monitoring import broker_metrics, partition_metrics, server_metrics
from logctl.engine.monitoring.quorum_metrics import QuorumMetrics
from logctl.engine.monitoring.request_times import RequestTimes
from logctl.engine.monitoring.window import SAMPLE_S, RecentGrowth
from logctl.security.secret_sources import password_in

if TYPE_CHECKING:
    from logctl.engine.components import NodeComponents
    from logctl.engine.config.settings import Settings
    from logctl.engine.network.peers import Peers
    from logctl.engine.network.poller import TickLoop
    from logctl.engine.network.server import Server

SLICE_S: Final = 0.001
HEALTH_TIMEOUT_S: Final = 5.0
SCRAPE_TIMEOUT_S: Final = 30.0
STALLED_TIMEOUT_S: Final = 1.0

Reading = Iterator[Family | None]


class NodeMonitor:
    """Listens at `metrics.listener`; raises UsageError when that is not possible. The node sets `is_stopping`."""

    def __init__(self, settings: Settings, log_dir: str, loop: TickLoop) -> None:
        self.is_stopping = False
        self._has_loop = False
        self._settings = settings
        self._loop = loop
        self._log_dir = Path(log_dir)
        self._host, self._wanted_port = parse_address(settings.text(SETTING))
        self._password = password_in(path, PASSWORD_SETTING) if (path := settings.text(PASSWORD_SETTING)) else None
        self._endpoint = self._listen()
        self._endpoint.start()
        self.address = self._endpoint.address

    def _listen(self) -> MetricsEndpoint:
        """For port 0 the port of the last run, if that is free, so that a scraper finds the node again."""
        if not self._wanted_port:
            with suppress(OSError, ValueError, UsageError):
                return self._endpoint_at(last_port(self._log_dir))
        try:
            return self._endpoint_at(self._wanted_port)
        except UsageError as error:
            owner = port_owner(self._wanted_port)
            raise UsageError(error.message + (f"; the port is used by {owner}" if owner else ""), error.hint) from error

    def _endpoint_at(self, port: int) -> MetricsEndpoint:
        hint = f"free the metrics port, or choose another with `logctl up --metrics-port` or the setting {SETTING}"
        return MetricsEndpoint(
            self._host, port, collect=self._collect, health=self._health, ready=self._ready, hint=hint,
            password=self._password.reveal() if self._password else None,
        )  # fmt: skip

    def attach(self, parts: NodeComponents, server: Server, peers: Peers) -> None:
        """Begin to count; before the server and the components start."""
        self._parts, self._server = parts, server
        loop_times = self._loop.measure()
        self._idle = RecentGrowth(lambda: loop_times.idle_s)
        self._times = server.metrics.times = RequestTimes(loop_times)
        self._traffic = parts.appends.traffic = TrafficByTopic()
        self._quorum = QuorumMetrics(parts.metadata, peers)
        parts.on_metadata_written = self._quorum.written
        parts.metadata.listeners.append(self._quorum.committed)
        self._loop.call_soon(self._sample)
        if not self._wanted_port:
            with suppress(OSError):  # the next start then takes another port
                atomic_write(self._log_dir / PORT_FILE, f"{self._endpoint.port}\n", 0o600)

    def move_to(self, loop: TickLoop) -> None:
        """The node reopens on a new loop; `attach` follows."""
        self._has_loop, self._loop = False, loop

    def close(self) -> None:
        self._endpoint.close()

    # On the loop's thread.

    def _sample(self) -> None:
        self._has_loop = True
        self._loop.call_later(SAMPLE_S, self._sample)
        for window in (self._idle, *self._quorum.windows):
            window.sample()
        self._times.forget_closed()
        self._traffic.forget_deleted(self._parts.metadata.image)

    def _read(self) -> Reading:
        settings, broker = self._settings, self._parts.broker
        listeners = (*settings.listeners, *(settings.controller_listeners if self._parts.is_clustered else ()))
        yield from server_metrics.of_server(self._server, [one.name for one in listeners], self._idle.per_second)
        yield from server_metrics.of_requests(self._times)
        yield from self._quorum.of_raft()
        yield from self._quorum.of_controller()
        yield Family("logctl_node_info", "gauge", "Always 1; the node_id label holds the node's id.", ("node_id",)).add(
            1, settings.node_id
        )
        yield broker_metrics.gauge(
            "node_ready", "1 while the node's /ready endpoint returns HTTP 200, otherwise 0.", not self._obstacle()
        )
        yield from broker_metrics.of_quotas(broker.client_quotas, broker.clock())
        if settings.is_broker and broker.replicas.is_started:
            yield from partition_metrics.of_partitions(broker.replicas, self._parts.metadata.image, self._traffic)
            yield from broker_metrics.of_cleaner(broker.cleaner)
            yield from broker_metrics.of_groups(broker.groups)
            yield from broker_metrics.of_transactions(broker.transactions, broker.clock())
        if broker.share_leader is not None:
            from logctl.engine.monitoring.share_leader_metrics import of_share_leader

            yield from of_share_leader(broker.share_leader)
        if broker.share_coordinator is not None:
            from logctl.engine.monitoring.share_state_metrics import of_share_state

            yield from of_share_state(broker, broker.share_coordinator)
        if broker.tier is not None:
            yield from broker_metrics.of_tier(broker.tier)

    def _advance(self, reading: Reading, families: list[Family], done: Future[list[Family]]) -> None:
        if done.cancelled():
            return
        end_s = perf_counter() + SLICE_S
        try:
            for family in reading:
                if family is not None:
                    families.append(family)
                if perf_counter() > end_s:
                    self._loop.call_soon(self._advance, reading, families, done)
                    return
        except Exception:
            self._server.report_exception("Reading this node's metrics failed")
            if done.set_running_or_notify_cancel():
                done.set_exception(OperationFailed("reading the metrics failed; the node's log has the cause"))
        else:
            if done.set_running_or_notify_cancel():
                done.set_result(families)

    # On the threads of the endpoint.

    def _on_loop(self, reading: Reading, timeout_s: float) -> list[Family]:
        """Raises LogctlError."""
        done: Future[list[Family]] = Future()
        try:
            self._loop.call_soon_threadsafe(self._advance, reading, [], done)
            return done.result(timeout_s)
        except RuntimeError:  # the loop is closed
            raise OperationFailed("the node is stopping") from None
        except TimeoutError:
            done.cancel()
            raise DeadlineExceeded(f"the node's event loop has not answered for {timeout_s:g} s") from None

    def _collect(self) -> list[Family]:
        if not self._has_loop:
            raise OperationFailed("the node is starting")
        directories, stalled = self._parts.directories, self._parts.broker.stall_watch.stalled
        families: list[Family] = []
        if stalled:  # the disk may block the loop, and the question for its free space
            with suppress(DeadlineExceeded):
                families = self._on_loop(self._read(), STALLED_TIMEOUT_S)
        else:
            families = [*self._on_loop(self._read(), SCRAPE_TIMEOUT_S), *server_metrics.of_disks(directories)]
        return [*families, server_metrics.of_stalls(directories, stalled), *process_families()]

    def _health(self) -> str:
        """Recovery at the start and the last flush at the stop may take long, and must not look like a fault."""
        try:
            if self._has_loop and not self.is_stopping:
                self._on_loop(iter(()), HEALTH_TIMEOUT_S)
        except LogctlError as error:
            return error.message
        return ""

    def _ready(self) -> str:
        return self._obstacle() or self._health()

    def _obstacle(self) -> str:
        """Why clients cannot use the node; empty when they can. Only reads attributes, so any thread may call.
        The loss of the quorum is no obstacle: a broker goes on serving the partitions that it leads."""
        if self.is_stopping or not self._has_loop:
            return "the node is stopping" if self.is_stopping else "the node is starting"
        if fault := self._parts.broker.directory_watch.outage:
            return f"the node has no usable log directory: {fault.message}"
        stage, metadata = self._parts.broker.lifecycle.stage, self._parts.metadata
        if stage is not Stage.SERVING:
            return f"the node is {stage.value}"
        registered = metadata.image.brokers.get(self._settings.node_id)
        if self._settings.is_broker and (registered is None or registered.fenced):
            return "the node is fenced"
        return ""
