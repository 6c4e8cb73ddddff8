"""A registry for tests: the real API in a thread of this process, with its state in memory."""

from __future__ import annotations

import asyncio
import logging
import threading
from concurrent.futures import Future

from aiohttp import web

from logctl.common.errors import OperationFailed
from logctl.services.registry.model.state import RegistryState
from logctl.services.registry.server.api import application
from logctl.services.registry.server.registry import Registry
from logctl.services.registry.server.store import MemoryStore
from logctl.services.registry.server.workers import WorkerThreads


class RegistryThread:
    def __init__(self, port: int, default_level: str, timeout_s: float) -> None:
        """Returns when the registry listens on loopback. Raises OperationFailed."""
        self._timeout_s = timeout_s
        self._stop: Future[None] = Future()
        started: Future[int] = Future()
        serving = self._serve(port, default_level, started)
        self._thread = threading.Thread(target=asyncio.run, args=(serving,), name="logctl-registry", daemon=True)
        self._thread.start()
        try:
            self.url = f"http://127.0.0.1:{started.result(timeout_s)}"
        except OSError as error:
            self.stop()
            raise OperationFailed(f"the schema registry cannot listen on port {port}: {error.strerror}") from error

    async def _serve(self, port: int, default_level: str, started: Future[int]) -> None:
        warn = logging.getLogger(__name__).warning
        registry = Registry(MemoryStore(RegistryState(default_level)), WorkerThreads(), WorkerThreads(), warn)
        runner = web.AppRunner(application(registry), access_log=None, shutdown_timeout=1.0)
        await runner.setup()
        try:
            await web.TCPSite(runner, "127.0.0.1", port).start()
        except OSError as error:
            started.set_exception(error)
        else:
            started.set_result(runner.addresses[0][1])
            await asyncio.wrap_future(self._stop)
        finally:
            await runner.cleanup()

    def stop(self) -> None:
        self._stop.set_result(None)
        self._thread.join(self._timeout_s)
