"""Has the elected writer answer each write. Other instances forward the request, with the client's login, and respond
when they have read the change themselves."""

from __future__ import annotations

import asyncio
import json
import ssl
from typing import Final

import aiohttp
from aiohttp import web
from yarl import URL

from logctl.client.deadline import Deadline
from logctl.common.errors import LogctlError, OperationFailed
from logctl.services.registry.model.errors import Code, RegistryError, Retriable
from logctl.services.registry.server.api import FORWARDED_BY, MEDIA_TYPE, Handler, error_response
from logctl.services.registry.server.topic_store import TopicStore

WRITE_TIMEOUT_S: Final = 30.0
"""How long a write waits for a writer and for the cluster."""
_RESPONSE_TIMEOUT_S: Final = 90.0
_CONNECT_TIMEOUT_S: Final = 5.0
_RETRY_S: Final = 0.2
_STATUS_TIMEOUT_S: Final = 1.5
_POSITION: Final = "X-Logctl-Position"
"""In the response to a forwarded request: the position in the topic that includes the change."""
_OTHER_REGISTRY: Final = (
    "The URL of this registry's leader points to an unrelated registry; give each instance its own --advertised-url"
)
_TRY_AGAIN: Final = 421
"""The status for a forwarded request that was not carried out."""
_WITHOUT_POSITION: Final = (401, 500)
"""A refused login, and an internal error."""


class Forwarder:
    """`tls` verifies other instances. An instance that is reached with TLS forwards only with TLS."""

    def __init__(self, store: TopicStore, tls: ssl.SSLContext | None) -> None:
        self._store = store
        self._tls = tls
        self._session: aiohttp.ClientSession | None = None
        self.is_stopping = False

    async def close(self) -> None:
        if self._session is not None:
            await self._session.close()

    async def __call__(self, request: web.Request, locally: Handler) -> web.Response:
        if FORWARDED_BY in request.headers:
            return await self._answer_forwarded(request, locally)
        deadline = Deadline(WRITE_TIMEOUT_S)
        while True:
            try:
                self._store.require_usable_topic()
                writer = self._writer_url()
                return await (locally(request) if writer == self._store.url else self._forward(request, writer))
            except Retriable:
                if deadline.expired or self.is_stopping:
                    raise
            await asyncio.sleep(_RETRY_S)

    async def problem(self, request: web.Request) -> LogctlError | None:
        """Why a write would fail: a cause in this instance, on the way to the writer, or in the writer."""
        store = self._store
        if request.headers.get(FORWARDED_BY, store.identity) != store.identity:
            return OperationFailed(_OTHER_REGISTRY)
        if store.problem is not None or store.is_writer or FORWARDED_BY in request.headers:
            return store.problem
        try:
            writer = self._writer_url()
            async with asyncio.timeout(_STATUS_TIMEOUT_S):
                return await self._writers_problem(request, writer)
        except RegistryError as error:
            return OperationFailed(error.message)
        except (aiohttp.ClientError, TimeoutError, ValueError, LookupError, TypeError) as error:
            return OperationFailed(
                f"the schema registry's leader at {writer} did not report its status: "
                f"{str(error) or 'no response came'}"
            )

    async def _writers_problem(self, request: web.Request, writer: str) -> LogctlError | None:
        url, headers = writer + request.path, self._headers(request)
        async with self._client().get(url, headers=headers, allow_redirects=False, raise_for_status=True) as response:
            status = json.loads(await response.read())
        return None if status["writable"] else OperationFailed(f"writer {writer}: {status['cause']}", status["hint"])

    async def _answer_forwarded(self, request: web.Request, locally: Handler) -> web.Response:
        if request.headers[FORWARDED_BY] != self._store.identity:
            return error_response(_TRY_AGAIN, Code.FORWARDING_FAILED, _OTHER_REGISTRY)
        try:
            response = await locally(request)
        except Retriable as error:
            return error_response(_TRY_AGAIN, error.code, error.message)
        except RegistryError as error:
            response = error_response(error.status, error.code, error.message)
        response.headers[_POSITION] = str(self._store.position)
        return response

    def _writer_url(self) -> str:
        """The address may be that of a writer that has died, so an obstacle there is Retriable: an election follows."""
        election, group = self._store.election, self._store.settings.group
        writer = election.current_leader
        if writer is None:
            cause = f": {election.error.message}" if election.error else ""
            raise Retriable(Code.NO_WRITER, f"Group {group} has elected no registry leader to handle writes{cause}")
        if not writer.startswith(("http://", "https://")):
            message = (
                f"Group {group} is in use by {writer}, which is not a logctl registry; stop that program so that "
                "this registry can accept writes, or wait for its session to expire if it was killed"
            )
            raise RegistryError(Code.NO_WRITER, message)
        if self._store.url.startswith("https:") and writer.startswith("http:"):
            message = f"The schema registry's leader at {writer} has no TLS, so the request is not forwarded"
            raise Retriable(Code.FORWARDING_FAILED, message)
        return writer

    async def _forward(self, request: web.Request, writer: str) -> web.Response:
        """A paused writer never responds, so the wait also ends when another writer is elected."""
        store = self._store
        sending = asyncio.create_task(self._send(request, await request.read(), writer))
        is_replaced = asyncio.create_task(
            store.until(lambda: store.election.leader not in (None, writer), _RESPONSE_TIMEOUT_S)
        )
        try:
            await asyncio.wait([sending, is_replaced], return_when=asyncio.FIRST_COMPLETED)
            if not sending.done():
                raise _unanswered(request, writer, "no response came")
            response, position = sending.result()
        finally:
            sending.cancel()
            is_replaced.cancel()
        if response.status == 200 and not await store.has_read(position):
            raise RegistryError(
                Code.TIMEOUT,
                "The schema registry's leader stored the change, but this instance could not read the change in time",
            )
        return response

    def _headers(self, request: web.Request) -> dict[str, str]:
        headers = {name: request.headers[name] for name in ("Authorization", "Content-Type") if name in request.headers}
        return {**headers, FORWARDED_BY: self._store.identity}

    async def _send(self, request: web.Request, body: bytes, writer: str) -> tuple[web.Response, int]:
        url = URL(writer + request.rel_url.raw_path_qs, encoded=True)
        try:
            async with self._client().request(
                request.method, url, data=body, headers=self._headers(request), allow_redirects=False
            ) as sent:
                status, answer, position = sent.status, await sent.read(), sent.headers.get(_POSITION, "0")
        except aiohttp.ClientSSLError as error:
            message = f"The TLS connection to the schema registry's leader at {writer} failed: {error}"
            raise Retriable(Code.FORWARDING_FAILED, message) from error
        except (aiohttp.ClientConnectorError, aiohttp.ConnectionTimeoutError) as error:
            message = f"The schema registry's leader at {writer} cannot be reached: {error}"
            raise Retriable(Code.FORWARDING_FAILED, message) from error
        except aiohttp.ClientError as error:
            raise _unanswered(request, writer, str(error)) from error
        if status == _TRY_AGAIN:
            message = f"The schema registry's leader at {writer} responded: {answer.decode(errors='replace')}"
            raise Retriable(Code.FORWARDING_FAILED, message)
        if status not in _WITHOUT_POSITION and _POSITION not in sent.headers:
            raise _unanswered(request, writer, "the program that answered there is not a logctl schema registry")
        return web.Response(status=status, body=answer, headers={"Content-Type": MEDIA_TYPE}), int(position)

    def _client(self) -> aiohttp.ClientSession:
        """Connections are not kept: a request on one that the writer has closed would have an unknown outcome."""
        if self._session is None:
            connector = aiohttp.TCPConnector(ssl=self._tls or True, force_close=True)
            timeout = aiohttp.ClientTimeout(total=None, sock_connect=_CONNECT_TIMEOUT_S)
            self._session = aiohttp.ClientSession(connector=connector, timeout=timeout)
        return self._session


def _unanswered(request: web.Request, writer: str, cause: str) -> RegistryError:
    """A deletion is not repeated: a second deletion of the latest version would take another version."""
    kind = RegistryError if request.method == "DELETE" else Retriable
    message = f"The request was forwarded to the schema registry's leader at {writer}; its outcome is unknown: {cause}"
    return kind(Code.FORWARDING_FAILED, message)
