"""What every service needs as a process: a name and a lock, a log, a description, readiness and an orderly stop.

A service is a function that receives a `Service`, and runs in the main thread:

    def main(service: Service) -> None:
        service.wait_for_cluster()
        ...                           # load state, and listen
        service.ready(url)
        service.stopping.wait()       # or, in asyncio: await service.until_stopping()
        ...                           # finish the requests in flight, and leave groups

The first SIGTERM, SIGINT or SIGHUP sets `stopping` and cancels the deadlines of `Service.deadline`. A second SIGTERM or
SIGINT ends the process at once. A LogctlError that leaves the function is the cause that `--detach` reports.
"""

from __future__ import annotations

import os
import signal
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import closing, contextmanager, suppress
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.client.connection.client import Client
from logctl.client.connection.cluster_identity import ExpectedCluster
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster, Metadata
from logctl.common.detached import Announcer
from logctl.common.errors import Cancelled, DeadlineExceeded, Declined, LogctlError, Unreachable
from logctl.common.process_log import ProcessLog
from logctl.local import services
from logctl.local.service_launches import StoredLaunch, read_launch, store_launch
from logctl.local.services import LocalService
from logctl.security.secrets import Secret
from logctl.services.runtime.log_file import ServiceLogFile

if TYPE_CHECKING:
    from logctl.services.runtime.monitoring import ServiceMetrics

_ATTEMPT_S: Final = 5.0
_PAUSE_S: Final = 0.5
_REMIND_S: Final = 60.0


class ServiceSetup(NamedTuple):
    """`name`: None for the first free name. `announcer`: of a service that was started with --detach.
    `metrics_address`: host and port for `/metrics`, `/health` and `/ready`. `metrics_password`: for `/metrics`.
    `launch`: for `service start`; a start that fails leaves the earlier launch in place."""

    kind: str
    new_client: Callable[[], Client]
    bootstrap: str
    name: str | None = None
    context: str | None = None
    expected_cluster_id: str | None = None
    data: str | None = None
    log_format: str = "text"
    announcer: Announcer | None = None
    metrics_address: tuple[str, int] | None = None
    metrics_password: Secret | None = None
    launch: StoredLaunch | None = None


class Problem(NamedTuple):
    text: str
    advice: str


class Service:
    """A running service's access to its cluster and its process. Any thread may use it.

    `new_client` makes connections for one thread. `folder` is private to the service's user. If `has_metrics`, the
    service may assign its own series to `metrics` (see monitoring.py)."""

    def __init__(self, setup: ServiceSetup, name: str, log: ProcessLog) -> None:
        self.name = name
        self.folder = services.service_folder(name)
        self.new_client = setup.new_client
        self.data = setup.data
        self.stopping = threading.Event()
        self.was_ready = False
        self.has_metrics = setup.metrics_address is not None
        self.metrics_password = setup.metrics_password
        self.metrics: ServiceMetrics | None = None
        self._setup = setup
        self._cluster_checks: list[Callable[[], None]] = []
        self._log = log
        self._lock = threading.RLock()
        self._lifetime = Deadline(float("inf"))
        self._stop_callbacks: list[Callable[[], object]] = []
        self._description = LocalService(
            name, setup.kind, pid=os.getpid(), bootstrap=setup.bootstrap, context=setup.context, data=setup.data,
            started_ms=int(time.time() * 1000), has_launch=setup.launch is not None,
        )  # fmt: skip
        services.publish_service(self._description)

    @property
    def description(self) -> LocalService:
        """What `service list` shows."""
        return self._description

    def log(self, kind: str, message: str, **facts: object) -> None:
        with self._lock:
            self._log.log_event(kind, message, **facts)

    def deadline(self, timeout_s: float) -> Deadline:
        """A deadline that also ends when the service is asked to stop."""
        return Deadline(timeout_s, whole=self._lifetime)

    def wait_for_cluster(self) -> Metadata:
        """Wait without a limit until a broker answers. Raises Cancelled at a stop, AccessDenied for a refused login,
        and Declined for another cluster than the expected one."""
        logged_s: float | None = None
        while not self.stopping.is_set():
            try:
                return self.cluster_metadata()
            except (Unreachable, DeadlineExceeded) as error:
                cause = error.message
            if not self.stopping.is_set() and (logged_s is None or time.monotonic() - logged_s > _REMIND_S):
                logged_s = time.monotonic()
                self.log("waiting", f"Waiting for the cluster: {cause}")
            self.stopping.wait(_PAUSE_S)
        raise Cancelled(f"service '{self.name}' was stopped while it waited for the cluster")

    def cluster_metadata(self) -> Metadata:
        """One attempt of `wait_for_cluster`. Also raises Unreachable and DeadlineExceeded."""
        with self.new_client() as client:
            if self._description.cluster_id:  # `_accept_cluster` ends the service if the cluster was replaced
                client.expected_cluster = ExpectedCluster()
            metadata = Cluster(client).refresh(self.deadline(_ATTEMPT_S))
        if not metadata.brokers:
            raise Unreachable("the cluster's metadata lists no broker")
        self._accept_cluster(metadata.cluster_id)
        return metadata

    def _accept_cluster(self, cluster_id: str | None) -> None:
        expected = self._description.cluster_id or self._setup.expected_cluster_id
        if expected and cluster_id != expected:
            raise Declined(
                f"service '{self.name}' expects cluster {expected}, "
                f"but {self._setup.bootstrap} is cluster {cluster_id}",
                f"check that the bootstrap address and the context both refer to cluster {expected}",
            )
        while self._cluster_checks:
            self._cluster_checks.pop(0)()
        self._describe(cluster_id=cluster_id)

    def check_cluster_with(self, check: Callable[[], None]) -> None:
        """Have `check` called when the cluster first answers; it raises Declined to end the service. The services of
        a data folder are part of its cluster, and are not checked."""
        if self._setup.data is None:
            self._cluster_checks.append(check)

    def identify(self, identity: str, topics: Mapping[str, str]) -> None:
        """Set these fields of `LocalService`, before the cluster is contacted."""
        with self._lock:
            self._description = self._description._replace(identity=identity, topics=topics)

    def announce_metrics(self, url: str) -> None:
        """`url`: of `/metrics`, for the log and `service list`."""
        self._describe(metrics_url=url)
        self.log("metrics", f"Metrics are at {url}", url=url)

    def ready(self, url: str = "") -> None:
        """The service serves requests: `--detach` returns, and other commands find `url`."""
        with self._lock:
            if not self.stopping.is_set():
                self.was_ready = True
                self._describe(state="running", url=url)
                self.log("ready", f"Service '{self.name}' is ready{f' at {url}' if url else ''}", url=url)

    def report_problem(self, problem: Problem | None) -> None:
        """Log a new problem; `service list` and `cluster health` show it until None is reported."""
        text, advice = problem or (None, None)
        with self._lock:
            if (text, advice) != (self._description.problem, self._description.advice):
                ended = f"Service '{self.name}' no longer has this problem: {self._description.problem}"
                self.log("problem", f"Problem: {text}; {advice}" if problem else ended)
                with suppress(OSError):  # a full disk must not end the service
                    self._describe(problem=text, advice=advice)

    def not_ready(self) -> None:
        """The service starts over, and calls `ready` again."""
        with self._lock:
            if not self.stopping.is_set():
                self._describe(state="starting")

    def on_stop(self, callback: Callable[[], object]) -> None:
        """Call `callback` once, in any thread, when the service is asked to stop. It must not block."""
        with self._lock:
            if not self.stopping.is_set():
                self._stop_callbacks.append(callback)
                return
        callback()

    async def until_stopping(self) -> None:
        import asyncio

        loop, stopping = asyncio.get_running_loop(), asyncio.Event()

        def wake() -> None:
            with suppress(RuntimeError):  # the loop is closed
                loop.call_soon_threadsafe(stopping.set)

        self.on_stop(wake)
        await stopping.wait()

    def stop(self, reason: str) -> None:
        with self._lock:
            if self.stopping.is_set():
                return
            with suppress(OSError):  # a full disk must not keep the service running
                self._describe(state="stopping")
            self.log("stop", f"Stopping ({reason})")
            self.stopping.set()
            self._lifetime.cancel()
        for callback in self._stop_callbacks:
            callback()

    def _describe(self, **changes: str | None) -> None:
        with self._lock:
            self._description = self._description._replace(**changes)  # type: ignore[arg-type]  # all are texts
            services.publish_service(self._description)


ServiceMain = Callable[[Service], None]


def run_service(setup: ServiceSetup, main: ServiceMain) -> None:
    """Run a service in this process until it has stopped. Raises the LogctlError that it fails with."""
    announcer = setup.announcer
    with (
        services.claimed_name(setup.kind, setup.name) as name,
        closing(ServiceLogFile(services.service_log(name), is_detached=announcer is not None)) as file,
    ):
        log = ProcessLog(file, setup.log_format)
        if announcer is not None:
            announcer.send(kind="name", message=name)
            log.listeners.append(announcer.entry)
        earlier_launch = read_launch(name)
        if setup.launch is not None:
            store_launch(name, setup.launch)
        service = Service(setup, name, log)
        try:
            with _stop_on_signals(service):
                service.log("start", f"Starting service '{name}' for {setup.bootstrap} (process {os.getpid()})")
                with _endpoints(service, setup.metrics_address):
                    _run_until_stopped(service, main)
        except LogctlError as error:
            log.listeners.clear()  # the caller announces the failure, once the name is free again
            service.log("failed", f"{error.message}. {error.hint}".strip())
            if not service.was_ready:
                services.withdraw_service(name)
                if earlier_launch is not None:
                    with suppress(OSError):
                        store_launch(name, earlier_launch)
            raise
        service.log("stop", "Stopped")
        services.withdraw_service(name)


@contextmanager
def _endpoints(service: Service, address: tuple[str, int] | None) -> Iterator[None]:
    if address is None:
        yield
        return
    from logctl.services.runtime.monitoring import serving_metrics

    with serving_metrics(service, *address) as url:
        service.announce_metrics(url)
        yield


def _run_until_stopped(service: Service, main: ServiceMain) -> None:
    try:
        main(service)
    except Cancelled, DeadlineExceeded, Unreachable:
        if not service.stopping.is_set():  # these are the errors of a cancelled deadline
            raise


@contextmanager
def _stop_on_signals(service: Service) -> Iterator[None]:
    """A thread starts the stop: a handler could interrupt code that holds a lock which the stop needs."""
    reading, writing = os.pipe()
    received: list[int] = []

    def handle(number: int, frame: object) -> None:
        if received and number != signal.SIGHUP:
            os._exit(128 + number)
        received.append(number)
        os.write(writing, bytes([number]))

    def stop_at_signal() -> None:
        if number := os.read(reading, 1):
            service.stop(signal.Signals(number[0]).name)

    numbers = [signal.SIGTERM, signal.SIGINT]
    numbers += [signal.SIGHUP] if signal.getsignal(signal.SIGHUP) is not signal.SIG_IGN else []
    before = {number: signal.signal(number, handle) for number in numbers}
    thread = threading.Thread(target=stop_at_signal, name="signals", daemon=True)
    thread.start()
    try:
        yield
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)
        os.close(writing)
        thread.join()
        os.close(reading)
