"""From a request's bytes to a `Request`, and from its answer to bytes: pure, for any shell."""

from __future__ import annotations

from functools import lru_cache
from typing import Any, Final

from logctl.engine.broker.request import Peer, Request
from logctl.wire import errors
from logctl.wire.api import API
from logctl.wire.frames import framed, framed_whole, read_request_header
from logctl.wire.schema import Message, Reader, Writer

_WITH_FILE_RANGES: Final = (1, 59, 78)
"""Fetch, FetchSnapshot and ShareFetch. Other responses are copied into one part, also because they may have slices of
the receive buffer, which is used again after the tick."""


def read_request(frame: memoryview, peer: Peer, now_ms: int) -> Request[Any]:
    """Decode a frame (without its length). `body` is None for an API or a version that has no message here.

    Raises MalformedMessage. The body may hold slices of `frame`.
    """
    (key, version, number, client_id), position = read_request_header(frame)
    reader = _reader(key, version)
    body = None if reader is None else reader(frame, position)[0]
    return Request(key, version, number, client_id, body, peer, now_ms, len(frame))


@lru_cache(maxsize=256)
def _reader(key: int, version: int) -> Reader | None:
    api = API.get(key)
    return api.request.reader(version) if api is not None and version in api.request.versions else None


def answer_parts(request: Request[Any], response: Message) -> list[Any]:
    """The whole response frame: bytes, and ranges of log files where it carries records.

    A version that the response does not have is answered in the oldest form; only ApiVersions and Produce come to that.
    """
    if request.throttle_ms and hasattr(response, "throttle_time_ms"):
        response.throttle_time_ms = request.throttle_ms
    kind: Any = type(response)
    header_tail, writer = _writer(request.api_key, kind, request.version)
    if request.api_key not in _WITH_FILE_RANGES:
        return [framed_whole(request.correlation_id, header_tail, writer(response))]
    return framed(request.correlation_id, header_tail, writer(response))


@lru_cache(maxsize=256)
def _writer(key: int, response: type[Message], version: int) -> tuple[bytes, Writer]:
    """Return the end of the response's header, and the writer of its body."""
    if version not in response.versions:
        version = response.versions.lowest
    return b"\0" if API[key].response_header_is_flexible(version) else b"", response.writer(version)


def server_error(request: Request[Any]) -> Message | None:
    """UNKNOWN_SERVER_ERROR in the form of this API, or None where the answer has no place for an error of its own."""
    api = API.get(request.api_key)
    if api is None:
        return None
    names = {entry.name for entry in api.response.fields if request.version in entry.versions}
    if "error_code" not in names:
        return None
    return api.response(error_code=errors.UNKNOWN_SERVER_ERROR)


def said(request: Request[Any]) -> str:
    """A request, as the node's log names it."""
    api = API.get(request.api_key)
    return f"{api.name if api else f'API {request.api_key}'}, version {request.version}"
