"""Forwarding to a writer that has the schema already, and to an address that is no longer the writer's."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from types import SimpleNamespace

import pytest
from aiohttp import web
from aiohttp.test_utils import TestClient, TestServer
from support.clusters.registry import avro_record

from logctl.client.election import ElectionResult
from logctl.services.registry.model.state import RegistryState
from logctl.services.registry.server.api import application
from logctl.services.registry.server.forwarding import Forwarder
from logctl.services.registry.server.registry import Registry
from logctl.services.registry.server.store import MemoryStore
from logctl.services.registry.server.workers import WorkerThreads


class ScriptedStore(MemoryStore):
    """Each attempt of a write finds the next of `writers` elected."""

    settings = SimpleNamespace(group="group")
    position = 0

    def __init__(self, url: str, *writers: str, identity: str = "registry") -> None:
        super().__init__(RegistryState())
        self.url, self.identity, self.writers = url, identity, list(writers)

    @property
    def election(self) -> ElectionResult:
        return ElectionResult(self.writers.pop(0), float("inf"))

    def require_usable_topic(self) -> None:
        pass

    async def until(self, condition: object, timeout_s: float) -> None:
        await asyncio.Event().wait()

    async def has_read(self, position: int) -> bool:
        return True


@asynccontextmanager
async def served(store: ScriptedStore | None) -> AsyncIterator[TestClient]:
    """Without a store: a program that is no registry."""
    forwarder = Forwarder(store, None)
    app = (
        application(Registry(store, WorkerThreads(), WorkerThreads(), print), forwarder) if store else web.Application()
    )
    async with TestClient(TestServer(app)) as client:
        yield client
    await forwarder.close()


def url_of(client: TestClient) -> str:
    return f"http://127.0.0.1:{client.port}"


async def register(client: TestClient) -> tuple[int, object]:
    async with client.post("/subjects/s/versions", json={"schema": avro_record("a")}) as response:
        return response.status, (await response.json(content_type=None)).get("id")


def test_a_schema_that_the_writer_has_already_is_answered_through_another_instance() -> None:
    async def case() -> None:
        async with (
            served(ScriptedStore("http://writer", "http://writer")) as writer,
            served(ScriptedStore("http://other", url_of(writer))) as other,
        ):
            assert [await register(writer), await register(other)] == [(200, 1), (200, 1)]

    asyncio.run(case())


@pytest.mark.parametrize("stale", ["no TLS", "another registry", "another program"])
def test_a_write_waits_for_the_election_that_replaces_a_stale_address(stale: str) -> None:
    own_url = "https://own" if stale == "no TLS" else "http://own"

    async def case() -> None:
        async with (
            served(ScriptedStore("http://x", identity="x") if stale == "another registry" else None) as program,
            served(ScriptedStore(own_url, url_of(program), own_url)) as own,
        ):
            assert await register(own) == (200, 1)

    asyncio.run(case())
