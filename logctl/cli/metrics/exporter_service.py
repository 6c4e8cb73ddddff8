"""The exporter as a service. It is here because it joins `admin` and `services`, which do not import each other."""

from __future__ import annotations

import math
from contextlib import closing, suppress
from typing import Final

from logctl.admin.listings.wording import counted
from logctl.cli.service.run_command import ServiceCall
from logctl.client.routing import Cluster
from logctl.common.collector import CycleCollector
from logctl.common.errors import AccessDenied, Declined, LogctlError, UsageError
from logctl.common.metrics.endpoint import MetricsEndpoint
from logctl.common.metrics.exposition import Family
from logctl.common.metrics.process import process_families
from logctl.services.exporter.model.scope import METADATA, ExportScope
from logctl.services.exporter.server.exporter import ClusterExporter
from logctl.services.exporter.server.filter_check import filter_warnings
from logctl.services.exporter.server.memory import tune_allocation
from logctl.services.exporter.server.reading import ClusterReader, ClusterReading, checked_metadata
from logctl.services.runtime.listening import local_url
from logctl.services.runtime.process import Problem, Service

_PROBE_INTERVAL_S: Final = 5.0
_RETRY_INTERVAL_S: Final = 1.0
_PROBE_TIMEOUT_S: Final = 5.0
_RESERVED_SHARE: Final = 0.3
_MOST_RESERVED_S: Final = 3.0
"""Of a scrape's timeout, for ending the reading and sending the response."""


class ExporterService:
    """Scrapes read the cluster. The main thread asks for the brokers every few seconds. /ready follows the latest
    result of either."""

    def __init__(self, service: Service, call: ServiceCall, scope: ExportScope, timeout_s: float) -> None:
        self._service = service
        self._context = call.connection_settings.context
        self._reader = ClusterReader(call.connection_settings, call.target, scope, is_watcher=True)
        self._unchecked_scope: ExportScope | None = scope
        self._timeout_s = timeout_s
        self._exporter = ClusterExporter()
        self._cycles = CycleCollector()
        self._cluster_error: LogctlError | None = None
        """Of the last probe."""
        self._latest_error: LogctlError | None = None
        self._incomplete: set[str] = set()

    def serve(self, host: str, port: int) -> None:
        """Raises if the cluster refuses the login at the start, or is not the cluster of the context."""
        tune_allocation()
        with self._reader, self._service.new_client() as client:
            cluster = Cluster(client)
            self._probe(cluster, is_first=True)
            if self._context is not None and self._context.cluster_id:  # another cluster may be the first to answer
                client.expected_cluster.cluster_id = self._context.cluster_id
            with closing(self._endpoint(host, port)) as endpoint:
                endpoint.start()
                url = local_url(host, endpoint.port)
                self._service.announce_metrics(f"{url}/metrics")
                self._service.ready(url)
                while not self._service.stopping.wait(_RETRY_INTERVAL_S if self._cluster_error else _PROBE_INTERVAL_S):
                    self._probe(cluster)

    def _endpoint(self, host: str, port: int) -> MetricsEndpoint:
        hint = "check --host, or choose another port with --port"
        password = self._service.metrics_password
        return MetricsEndpoint(
            host, port, collect=self._collect, collect_within=self._collect, health=str, ready=self._unready, hint=hint,
            password=password.reveal() if password else None,
        )  # fmt: skip

    def _probe(self, cluster: Cluster, *, is_first: bool = False) -> None:
        try:
            checked_metadata(cluster, self._context, (), self._service.deadline(_PROBE_TIMEOUT_S))
        except LogctlError as error:
            if is_first and isinstance(error, AccessDenied | Declined | UsageError):
                raise
            if self._cluster_error is None and not self._service.stopping.is_set():
                self._service.report_problem(
                    Problem(error.message, error.hint or "check that the cluster's brokers are running and reachable")
                )
            self._cluster_error = self._latest_error = error
        else:
            self._cluster_error = self._latest_error = None
            self._service.report_problem(None)
            if (scope := self._unchecked_scope) is not None:
                self._unchecked_scope = None
                for sentence in filter_warnings(cluster, scope, self._service.deadline(_PROBE_TIMEOUT_S)):
                    self._service.log("warning", sentence)

    def _unready(self) -> str:
        error = self._latest_error
        return "" if error is None else f"the exporter cannot read the cluster's metrics: {error.message}"

    def _collect(self, scrape_timeout_s: float = math.inf) -> list[Family]:
        self._cycles.collect_if_grown()
        reserved_s = min(scrape_timeout_s * _RESERVED_SHARE, _MOST_RESERVED_S)
        reading = self._reader.read(min(self._timeout_s, scrape_timeout_s - reserved_s))
        self._latest_error = reading.failures[METADATA][0] if reading.metadata is None else None
        with suppress(OSError):  # a full disk must not fail the scrape
            self._log_changes(reading)
        return self._exporter.families(reading) + process_families()

    def _log_changes(self, reading: ClusterReading) -> None:
        """A part is logged when it becomes incomplete, and when it is complete again."""
        for part, errors in reading.failures.items():
            if part not in self._incomplete:
                more = f" (and {counted(len(errors) - 1, 'more error')})" if len(errors) > 1 else ""
                message = f"The metrics of the category '{part}' are incomplete: {errors[0].message}{more}"
                self._service.log("incomplete", message, part=part)
        for part in sorted(self._incomplete - reading.failures.keys()):
            message = f"The metrics of the category '{part}' are complete again: the exporter read them without errors"
            self._service.log("complete", message, part=part)
        self._incomplete = set(reading.failures)
