"""`/metrics`, `/health` and `/ready` of a service. This module is imported only with --metrics-port.

A service with series of its own assigns a `ServiceMetrics` to `Service.metrics`. A thread asks the cluster for its
brokers once a second, so that `/ready` answers at once, also for a service whose JVM holds the connections.
"""

from __future__ import annotations

import threading
from collections.abc import Iterable, Iterator
from contextlib import closing, contextmanager
from typing import TYPE_CHECKING, Final

from logctl import __version__
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError
from logctl.common.metrics.endpoint import MetricsEndpoint
from logctl.common.metrics.exposition import Family
from logctl.common.metrics.process import process_families
from logctl.services.runtime.listening import local_url

if TYPE_CHECKING:
    from logctl.services.runtime.process import Service

_CHECK_INTERVAL_S: Final = 1.0
_CHECK_TIMEOUT_S: Final = 5.0
_FETCH_TIMEOUT_S: Final = 3.0
_HINT: Final = "stop the program that uses the port, or choose another address with --metrics-port and --metrics-host"


class ServiceMetrics:
    """What one kind of service adds to the endpoints. The methods run on the endpoint's threads."""

    def families(self) -> Iterable[Family]:
        """The series that need no request."""
        return ()

    def fetch_families(self, deadline: Deadline) -> Iterable[Family]:
        """The series that need a request. Those that were yielded before a LogctlError stay in the scrape."""
        return ()

    def obstacle(self) -> str:
        """Why the service cannot work although it has started and its cluster answers; empty if it can."""
        return ""

    def fault(self) -> str:
        """Why the process needs a restart; empty if it does not."""
        return ""


@contextmanager
def serving_metrics(service: Service, host: str, port: int) -> Iterator[str]:
    """Yields the URL of `/metrics`. Raises UsageError for an address that cannot be used."""
    monitor = _ServiceMonitor(service)
    password = service.metrics_password.reveal() if service.metrics_password else None
    endpoint = MetricsEndpoint(
        host, port, collect=monitor.collect, health=monitor.fault, ready=monitor.obstacle, password=password, hint=_HINT
    )
    lifetime = Deadline(float("inf"))
    checking = threading.Thread(target=monitor.check_cluster, args=(lifetime,), name="cluster check", daemon=True)
    with closing(endpoint):
        endpoint.start()
        checking.start()
        try:
            yield f"{local_url(host, endpoint.port)}/metrics"
        finally:
            lifetime.cancel()
            checking.join(_CHECK_INTERVAL_S)


class _ServiceMonitor:
    def __init__(self, service: Service) -> None:
        self._service = service
        self._cluster_error: str | None = None
        """Empty while the cluster answers; None before the first check."""
        self._fetch_errors = 0
        self._has_fetch_failed = False

    def check_cluster(self, lifetime: Deadline) -> None:
        while not lifetime.cancelled:
            try:
                with self._service.new_client() as client:
                    cluster = Cluster(client)
                    while not lifetime.cancelled:
                        self._cluster_error = self._ask_cluster(cluster, lifetime)
                        lifetime.pause(_CHECK_INTERVAL_S)
            except LogctlError as error:
                if not lifetime.cancelled:
                    self._cluster_error = error.message
                lifetime.pause(_CHECK_INTERVAL_S)

    def _ask_cluster(self, cluster: Cluster, lifetime: Deadline) -> str:
        metadata = cluster.refresh(Deadline(_CHECK_TIMEOUT_S, whole=lifetime))
        described = self._service.description
        if described.cluster_id not in (None, metadata.cluster_id):
            return (
                f"{described.bootstrap} now belongs to cluster {metadata.cluster_id}, not to cluster "
                f"{described.cluster_id}"
            )
        return "" if metadata.brokers else "the cluster's metadata lists no broker"

    def fault(self) -> str:
        return "" if (own := self._service.metrics) is None else own.fault()

    def obstacle(self) -> str:
        described, own = self._service.description, self._service.metrics
        if described.state == "stopping":
            return f"service '{described.name}' is stopping, so it is not ready"
        if self._cluster_error:
            return f"service '{described.name}' cannot use its cluster: {self._cluster_error}"
        if described.state != "running":
            return f"service '{described.name}' is starting{f': {described.problem}' if described.problem else ''}"
        obstacle = "" if own is None else own.fault() or own.obstacle()
        return obstacle and f"service '{described.name}' cannot work: {obstacle}"

    def collect(self) -> Iterator[Family]:
        if (own := self._service.metrics) is not None:
            fetched = self._fetch(own)
            yield from own.families()
            yield from fetched
        described = self._service.description
        info = Family(
            "logctl_service_info", "gauge", "Always 1; the labels identify the service.", ("kind", "name", "version")
        )
        yield info.add(1, described.kind, described.name, __version__)
        yield Family("logctl_service_ready", "gauge", "1 while the service's /ready returns HTTP 200.").add(
            not self.obstacle()
        )
        yield Family("logctl_service_problem", "gauge", "1 while the logctl service reports a problem.").add(
            described.problem is not None
        )
        yield Family("logctl_service_cluster_reachable", "gauge", "1 while the service reaches its Kafka cluster.").add(
            None if self._cluster_error is None else not self._cluster_error
        )
        yield Family(
            "logctl_service_scrape_errors_total",
            "counter",
            "Scrapes that lacked some metrics because the service could not fetch their values.",
        ).add(self._fetch_errors)
        yield from process_families()

    def _fetch(self, own: ServiceMetrics) -> list[Family]:
        families: list[Family] = []
        try:
            families.extend(own.fetch_families(self._service.deadline(_FETCH_TIMEOUT_S)))
        except LogctlError as error:
            self._fetch_errors += 1
            if not self._has_fetch_failed and not self._service.stopping.is_set():
                self._service.log("metrics", f"The logctl service cannot fetch some of its metrics: {error.message}")
            self._has_fetch_failed = True
        else:
            self._has_fetch_failed = False
        return families
