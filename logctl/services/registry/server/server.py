"""The registry as a service: load the topic, serve until the stop, finish the requests in flight, leave the group."""

from __future__ import annotations

import asyncio
import logging
import socket
import ssl
from collections.abc import Mapping, Sequence
from contextlib import AsyncExitStack, suppress
from typing import Any, Final, NamedTuple

from aiohttp import web
from aiohttp.typedefs import Middleware

from logctl.common.errors import AccessDenied
from logctl.security.secrets import Secret
from logctl.services.registry.model.decisions import WriteDecision
from logctl.services.registry.model.errors import RegistryError
from logctl.services.registry.server.api import application
from logctl.services.registry.server.forwarding import Forwarder
from logctl.services.registry.server.logins import require_login
from logctl.services.registry.server.registry import Registry
from logctl.services.registry.server.topic_store import StoreSettings, TopicStore
from logctl.services.registry.server.workers import WorkerProcesses
from logctl.services.runtime.listening import listening_socket, local_url
from logctl.services.runtime.process import Service

_DRAIN_TIMEOUT_S: Final = 10.0
_FIRST_WRITER_TIMEOUT_S: Final = 15.0
_TAKE_OVER_RETRY_S: Final = 2.0


class ServerSettings(NamedTuple):
    """`passwords`: by user; without any, no login is required. `forwarding_tls` verifies other instances."""

    store: StoreSettings
    host: str
    port: int
    advertised_url: str | None
    passwords: Mapping[str, Secret]
    tls: ssl.SSLContext | None
    forwarding_tls: ssl.SSLContext | None


def serve(service: Service, settings: ServerSettings) -> None:
    with listening_socket(settings.host, settings.port) as listener:
        service.wait_for_cluster()
        handler = _ServiceLogHandler(service)
        logging.getLogger().addHandler(handler)
        try:
            asyncio.run(_serve(service, settings, listener))
        finally:
            logging.getLogger().removeHandler(handler)


async def _serve(service: Service, settings: ServerSettings, listener: socket.socket) -> None:
    port, has_tls = listener.getsockname()[1], settings.tls is not None
    host = socket.gethostname() if settings.host in ("", "0.0.0.0", "::") else settings.host
    url = settings.advertised_url or local_url(host, port, has_tls=has_tls)
    store = TopicStore(settings.store, url, service.new_client, service.log)
    middlewares = _middlewares(service, store, settings.passwords)
    workers, lookup_workers = WorkerProcesses(), WorkerProcesses(count=1)
    registry = Registry(store, workers, lookup_workers, lambda message: service.log("warning", message))
    forwarder = Forwarder(store, settings.forwarding_tls)
    ends: list[asyncio.Future[Any]] = [asyncio.create_task(service.until_stopping()), store.failure]
    async with AsyncExitStack() as stack:
        stack.push_async_callback(store.close)
        stack.callback(workers.close)
        stack.callback(lookup_workers.close)
        stack.push_async_callback(forwarder.close)
        store.start()
        await asyncio.wait([store.loaded, *ends], return_when=asyncio.FIRST_COMPLETED)
        if store.loaded.done():
            runner = await _runner(application(registry, forwarder, forwarder.problem), middlewares)
            stack.push_async_callback(runner.cleanup)
            await web.SockSite(runner, listener, ssl_context=settings.tls, backlog=1024).start()
            stack.callback(asyncio.create_task(_take_over_when_elected(store, registry)).cancel)
            stack.callback(asyncio.create_task(store.watch_other_registries()).cancel)
            stack.callback(asyncio.create_task(registry.watch_ids()).cancel)
            checking = asyncio.create_task(_check_start(service, store))
            stack.callback(checking.cancel)
            await asyncio.wait([checking, *ends], return_when=asyncio.FIRST_COMPLETED)
            if checking.done() and not store.failure.done():
                checking.result()
                service.ready(local_url(settings.host, port, has_tls=has_tls))
            await asyncio.wait(ends, return_when=asyncio.FIRST_COMPLETED)
            forwarder.is_stopping = True
    if store.failure.done():
        raise store.failure.result()


def _middlewares(service: Service, store: TopicStore, passwords: Mapping[str, Secret]) -> list[Middleware]:
    """Counting comes first, so that refused logins are counted."""
    middlewares = [require_login(passwords)] if passwords else []
    if service.has_metrics:
        from logctl.services.registry.server.metrics import RegistryMetrics

        service.metrics = metrics = RegistryMetrics(store, service.new_client)
        middlewares.insert(0, metrics.middleware())
    return middlewares


async def _runner(app: web.Application, middlewares: Sequence[Middleware]) -> web.AppRunner:
    app.middlewares.extend(middlewares)
    runner = web.AppRunner(app, access_log=None, shutdown_timeout=_DRAIN_TIMEOUT_S, max_line_size=16_384)
    await runner.setup()
    return runner


async def _check_start(service: Service, store: TopicStore) -> None:
    """Wait for the first writer. Raises AccessDenied for a missing right, and logs other obstacles."""

    def has_writer() -> bool:
        return store.has_taken_over or store.election.leader not in (None, store.url)

    def is_refused() -> bool:
        return isinstance(store.problem, AccessDenied) or (store.is_writer and store.other_registry is not None)

    await store.until(lambda: has_writer() or is_refused(), _FIRST_WRITER_TIMEOUT_S)
    if isinstance(problem := store.problem, AccessDenied):
        raise problem
    if not has_writer():
        cause = problem.message if problem else "no registry leader is elected and ready to write the schemas topic"
        service.log("warning", f"The schema registry serves reads, but cannot write yet: {cause}")
    elif not store.has_taken_over:
        await store.require_write_rights()
        await store.refresh()
    if has_writer() and (level := store.state.default_level) != store.settings.default_level:
        service.log(
            "warning",
            f"The schema registry's leader runs with --compatibility {level}, which applies instead of this instance's "
            f"{store.settings.default_level}; give all instances the same level",
        )


async def _take_over_when_elected(store: TopicStore, registry: Registry) -> None:
    """Fence the previous writer before the first request, and repeat that after a failed write, so that the status
    shows whether writing works."""

    def is_due() -> bool:
        return store.is_writer and (not store.has_taken_over or store.write_error is not None)

    while True:
        if await store.until(is_due, _TAKE_OVER_RETRY_S):
            with suppress(RegistryError):  # the store has logged it
                await registry.write(lambda state: WriteDecision((), None))
            await asyncio.sleep(_TAKE_OVER_RETRY_S)


class _ServiceLogHandler(logging.Handler):
    """For the errors that aiohttp, asyncio and the API report. A client's malformed request is not logged: the library
    would quote it, with its Authorization header."""

    def __init__(self, service: Service) -> None:
        super().__init__(logging.ERROR)
        self._service = service

    def emit(self, record: logging.LogRecord) -> None:
        from aiohttp.http import HttpProcessingError

        if not (record.exc_info and isinstance(record.exc_info[1], HttpProcessingError)):
            self._service.log("error", self.format(record))
