"""The series and the readiness of a service that supervises a JVM."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import closing
from typing import Any, ClassVar

from logctl.client.deadline import Deadline
from logctl.common.errors import OperationFailed
from logctl.common.metrics.exposition import Family
from logctl.security.http_json import JsonService
from logctl.services.runtime.jvm_supervisor import JvmSupervisor
from logctl.services.runtime.monitoring import ServiceMetrics


class JvmMetrics(ServiceMetrics):
    """A subclass turns the JSON at `status_path` into series. `api_name`: for messages."""

    api_name: ClassVar[str]
    status_path: ClassVar[str]

    def __init__(self, jvm: JvmSupervisor) -> None:
        self._jvm = jvm

    def status_families(self, document: Any) -> Iterable[Family]:
        raise NotImplementedError

    def obstacle(self) -> str:
        return "" if self._jvm.is_running else f"the JVM that runs {self.api_name} has ended"

    def families(self) -> Iterator[Family]:
        jvm = self._jvm
        yield Family("logctl_service_jvm_up", "gauge", "1 while the service's JVM runs.").add(jvm.is_running)
        yield Family("logctl_service_jvm_restarts_total", "counter", "Restarts of the service's JVM.").add(jvm.restarts)

    def fetch_families(self, deadline: Deadline) -> Iterable[Family]:
        if (url := self._jvm.status_url) is None or not self._jvm.is_running:
            return ()
        with closing(JsonService(self.api_name, [url], self._jvm.status_headers)) as api:
            response = api.call("GET", self.status_path, deadline)
        if not response.ok:
            raise OperationFailed(f"{self.api_name} answers GET {self.status_path} with HTTP status {response.status}")
        try:
            return list(self.status_families(response.document))
        except AttributeError, LookupError, TypeError, ValueError:
            raise OperationFailed(f"{self.api_name} answers GET {self.status_path} in an unknown format") from None
