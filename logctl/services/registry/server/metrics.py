"""The series and the readiness of a registry instance."""

from __future__ import annotations

import asyncio
import threading
import time
from collections.abc import Awaitable, Callable, Iterator
from contextlib import suppress
from typing import Final

from aiohttp import web
from aiohttp.typedefs import Middleware

from logctl.client.connection.client import Client
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.client.topic_table import table_end
from logctl.common.metrics.exposition import Buckets, Family
from logctl.services.registry.server.topic_store import TopicStore
from logctl.services.runtime.monitoring import ServiceMetrics

_METHODS: Final = ("GET", "POST", "PUT", "DELETE")
_OTHER_METHOD: Final = "other"
_LOOP_TIMEOUT_S: Final = 5.0


class RegistryMetrics(ServiceMetrics):
    """Made on the event loop, which also counts the requests. The endpoint's threads read copies of the state."""

    def __init__(self, store: TopicStore, new_client: Callable[[], Client]) -> None:
        self._store = store
        self._new_client = new_client
        self._loop = asyncio.get_running_loop()
        self._durations = {method: Buckets() for method in (*_METHODS, _OTHER_METHOD)}
        self._requests = {(method, status): 0 for method in _METHODS for status in (200, 500)}
        """`rate` misses the first request of a series that does not begin at 0."""

    def middleware(self) -> Middleware:
        @web.middleware
        async def count(
            request: web.Request, handler: Callable[[web.Request], Awaitable[web.StreamResponse]]
        ) -> web.StreamResponse:
            begun_s = time.monotonic()
            response = await handler(request)
            method = request.method if request.method in _METHODS else _OTHER_METHOD
            self._requests[method, response.status] = self._requests.get((method, response.status), 0) + 1
            self._durations[method].observe(time.monotonic() - begun_s)
            return response

        return count

    def fault(self) -> str:
        answered = threading.Event()
        with suppress(RuntimeError):  # the loop is closed, and the process is about to end
            self._loop.call_soon_threadsafe(answered.set)
            if not answered.wait(_LOOP_TIMEOUT_S):
                return f"the schema registry's event loop has not answered within {_LOOP_TIMEOUT_S:g} s"
        return ""

    def obstacle(self) -> str:
        error = self._store.read_error
        return "" if error is None else f"topic {self._store.settings.topic} cannot be read: {error.message}"

    def families(self) -> Iterator[Family]:
        store = self._store
        yield Family(
            "logctl_registry_requests_total", "counter", "Answered requests.", ("method", "status"),
            list(self._requests.copy().items()),
        )  # fmt: skip
        yield Family(
            "logctl_registry_request_duration_seconds", "histogram",
            "Seconds that the schema registry takes to answer an HTTP request.", ("method",),
            [((method,), buckets) for method, buckets in self._durations.items()],
        )  # fmt: skip
        if not store.loaded.done():
            return
        yield Family(
            "logctl_registry_leader", "gauge", "1 while this registry instance is elected to write the schemas topic."
        ).add(store.is_writer)
        yield Family(
            "logctl_registry_write_problem", "gauge", "1 while a fault blocks this registry instance's schema writes."
        ).add(store.problem is not None)
        subjects = [versions.copy().values() for versions in store.state.subjects.copy().values()]
        live = [[version.id for version in versions if not version.deleted] for versions in subjects]
        yield Family("logctl_registry_subjects", "gauge", "Subjects that are not deleted.").add(sum(map(bool, live)))
        yield Family("logctl_registry_versions", "gauge", "Number of schema versions that are not deleted.").add(
            sum(map(len, live))
        )
        yield Family("logctl_registry_schemas", "gauge", "Schema ids that are in use.").add(len(set().union(*live)))

    def fetch_families(self, deadline: Deadline) -> Iterator[Family]:
        if not self._store.loaded.done():
            return
        position = self._store.position
        with self._new_client() as client:
            end = table_end(Cluster(client), self._store.settings.topic, deadline)
        lag = Family(
            "logctl_registry_lag_offsets", "gauge", "Number of offsets in the schemas topic not read by this instance."
        )
        yield lag.add(end - position if end >= position else None)  # a shorter log is not the log that was read
