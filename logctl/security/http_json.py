"""The HTTP client: `HttpConnection`, and on it `JsonService` for the REST APIs of registries, Connect and Flink.

Redirects are not followed, because credentials are for the address that was named.
"""

from __future__ import annotations

import json
import ssl
import time
import urllib.request
from base64 import b64encode
from collections.abc import Mapping, Sequence
from http.client import HTTPConnection, HTTPException, HTTPSConnection
from typing import Any, Final, NamedTuple, Protocol
from urllib.parse import unquote, urlsplit

from logctl.common.errors import AccessDenied, DeadlineExceeded, OperationFailed, Unreachable
from logctl.common.system.certificates import default_client_context
from logctl.common.system.sockets import is_readable
from logctl.common.trace import trace_event
from logctl.security.route import DIRECT, Route

_RESPONSE_BYTES_MAX: Final = 256 << 20
_CANCEL_CHECK_S: Final = 0.2
_GATEWAY_STATUSES: Final = (502, 503, 504)
LOOPBACK: Final = ("localhost", "127.0.0.1", "::1")


class TimeLimit(Protocol):
    """The part of `client.deadline.Deadline` that a request needs."""

    @property
    def left_s(self) -> float: ...

    @property
    def limit(self) -> str: ...


class JsonResponse(NamedTuple):
    """`document`: any JSON value; None for an empty body, and for an error page that is not JSON. `allowed`: the
    methods in the header Allow."""

    status: int
    reason: str
    document: Any
    allowed: str = ""

    @property
    def ok(self) -> bool:
        return self.status < 300

    @property
    def message(self) -> str:
        """The message of an error body in the format of Connect and of registries, or else the status line."""
        message = self.document.get("message") if isinstance(self.document, dict) else None
        return message if isinstance(message, str) and message else f"{self.status} {self.reason}"

    @property
    def error_code(self) -> int:
        """The code of an error body (40401), or else the status."""
        code = self.document.get("error_code") if isinstance(self.document, dict) else None
        return code if isinstance(code, int) else self.status


class _NotSent(Exception):
    """No connection was made, so another URL may get the request."""


class _TracedOperation:
    """Reports a block to the trace, with its exception or its HTTP `status`. The URL's login is left out."""

    def __init__(self, url: str, operation: str, deadline: TimeLimit) -> None:
        self.status = 0
        self._url = url
        self._operation = operation
        self._deadline = deadline
        self._began_s = time.monotonic()

    def __enter__(self) -> _TracedOperation:
        return self

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        if error is None:
            reason = f"HTTP {self.status}" if self.status >= 300 else None
        else:
            reason = _failure_text(error, self._deadline) if isinstance(error, Exception) else "interrupted"
        scheme, _, rest = self._url.partition("://")
        trace_event(f"{scheme}://{rest.rpartition('@')[2]}", self._operation, self._began_s, reason)


class JsonService:
    """A REST API at one of several URLs, over one kept connection. It belongs to one thread, and must be closed.

    `name`: for messages ('the Connect cluster'). `headers` go with each request. `login_hint`: for a 401 or 403.
    `trust_hint`: for a certificate that is not trusted.
    """

    def __init__(
        self,
        name: str,
        urls: Sequence[str],
        headers: Mapping[str, str] | None = None,
        tls: ssl.SSLContext | None = None,
        login_hint: str = "",
        trust_hint: str = "",
        route: Route = DIRECT,
    ) -> None:
        self.name = name
        self.urls = tuple(urls)
        self.url = self.urls[0]
        """The URL that answered last."""
        self._headers = {"Accept": "application/json", **(headers or {})}
        self._tls = tls
        self._route = route
        self._login_hint = login_hint
        self._trust_hint = trust_hint
        self._connection: HttpConnection | None = None

    def close(self) -> None:
        if self._connection is not None:
            self._connection.http.close()
            self._connection = None

    def call(
        self,
        method: str,
        path: str,
        deadline: TimeLimit,
        body: Any = None,
        *,
        headers: Mapping[str, str] | None = None,
        repeatable: bool = False,
    ) -> JsonResponse:
        """Send `body` as JSON to the first URL that accepts a connection. Responses with an error status are returned.
        A GET, or a request that is `repeatable`, also goes to the next URL when its response is lost.

        Raises Unreachable, AccessDenied for 401 and 403, OperationFailed for a redirect or a response that is not JSON,
        and DeadlineExceeded when a change was sent and its outcome is unknown.
        """
        repeatable = repeatable or method == "GET"
        data = None if body is None else json.dumps(body).encode()
        typed = {} if method == "GET" else {"Content-Type": "application/json"}
        all_headers = {**typed, **self._headers, **(headers or {})}
        pending = [self.url, *(url for url in self.urls if url != self.url)]
        failures: list[str] = []
        is_untrusted = False
        while pending:
            url, was_kept = pending.pop(0), self._has_open_connection()
            share = 1 / (len(pending) + 1)
            try:
                connection = self._connection or self._connect(url, deadline.left_s * share, deadline)
                with _TracedOperation(url, f"{method} {path.partition('?')[0]}", deadline) as traced:
                    answer = connection.exchange(method, path, data, all_headers, deadline, share if repeatable else 1)
                    traced.status = answer[0]
            except (_NotSent, OSError, HTTPException) as error:
                self.close()
                reason = _failure_text(error, deadline)
                if not repeatable and not isinstance(error, _NotSent):
                    unknown = "whether the request was carried out is unknown"
                    raise DeadlineExceeded(f"{self.name} at {url}: {reason}; {unknown}") from None
                if was_kept and isinstance(error, ConnectionError):
                    pending.insert(0, url)
                else:
                    failures.append(f"{url}: {reason}")
                    is_untrusted |= isinstance(error.__cause__ or error, ssl.SSLCertVerificationError)
                continue
            if not (repeatable and pending and answer[0] in _GATEWAY_STATUSES):
                self.url = url
                return self._response(*answer)
            self.close()
            failures.append(f"{url}: {answer[0]} {answer[1]}")
        hint = f"check the URL, and that {self.name} is running"
        if self._trust_hint and is_untrusted:
            hint = f"{self._trust_hint}; the certificate must name the URL's host"
        raise Unreachable(f"{self.name} cannot be reached at {'; '.join(failures)}", hint)

    def _has_open_connection(self) -> bool:
        if self._connection is not None and self._connection.is_closed():
            self.close()
        return self._connection is not None

    def _connect(self, url: str, timeout_s: float, deadline: TimeLimit) -> HttpConnection:
        try:
            if timeout_s <= 0:
                raise TimeoutError
            with _TracedOperation(url, "connect", deadline):
                self._connection = HttpConnection(url, self._tls, timeout_s, self._route)
        except (OSError, HTTPException, ValueError) as error:
            raise _NotSent(_failure_text(error, deadline)) from error
        return self._connection

    def _response(self, status: int, reason: str, data: bytes, allowed: str) -> JsonResponse:
        service = f"{self.name} at {self.url}"
        if len(data) > _RESPONSE_BYTES_MAX:
            self.close()
            raise OperationFailed(f"the response of {service} exceeds {_RESPONSE_BYTES_MAX >> 20} MiB")
        if 300 <= status < 400:
            hint = f"logctl does not follow HTTP redirects; give the URL that {service} redirects to"
            raise OperationFailed(f"{service} redirects ({status} {reason})", hint)
        try:
            response = JsonResponse(status, reason, json.loads(data) if data.strip() else None, allowed)
        except ValueError, RecursionError:
            if status < 300:
                raise OperationFailed(f"the response of {service} is not JSON", "check the URL") from None
            response = JsonResponse(status, reason, None, allowed)
        if status in (401, 403):
            raise AccessDenied(f"{service} refused access: {response.message}", self._login_hint)
        return response


class HttpConnection:
    """An open connection to a URL. Where the route has no detour, the connection uses the environment's proxy, unless
    the host is this machine."""

    def __init__(self, url: str, tls: ssl.SSLContext | None, timeout_s: float, route: Route = DIRECT) -> None:
        """Connect. Raises OSError, HTTPException, ValueError and TunnelDown."""
        parts = urlsplit(url)
        host, is_tls = parts.hostname or "", parts.scheme == "https"
        port = parts.port or (443 if is_tls else 80)
        is_routed = bool(route.detour(host, port))
        is_direct = is_routed or host in LOOPBACK or urllib.request.proxy_bypass(host)
        proxy_url = None if is_direct else urllib.request.getproxies().get(parts.scheme)
        proxy = urlsplit(proxy_url if "://" in proxy_url else f"http://{proxy_url}") if proxy_url else None
        peer = (host, port) if proxy is None else (proxy.hostname or "", proxy.port or 80)
        tls = (tls or default_client_context()) if is_tls else None
        self.http = (
            HTTPSConnection(*peer, timeout=timeout_s, context=tls) if is_tls else HTTPConnection(*peer, timeout_s)
        )
        self._prefix = parts.path
        self._headers: dict[str, str] = {}
        if proxy is not None:
            login = basic_authorization(unquote(f"{proxy.username}:{proxy.password or ''}"))["Authorization"]
            proxy_headers = {"Proxy-Authorization": login} if proxy.username else {}
            if is_tls:
                self.http.set_tunnel(host, port, proxy_headers)
            else:
                self._prefix, self._headers = url, proxy_headers
        self.http.auto_open = 0  # http.client would reconnect without the route
        try:
            if is_routed:
                self.http.sock = route.connect(host, port, timeout_s)
                if tls is not None:
                    self.http.sock = tls.wrap_socket(self.http.sock, server_hostname=host)
            else:
                self.http.connect()
        except BaseException:
            self.http.close()
            raise

    def is_closed(self) -> bool:
        """An idle connection is readable only when the server has closed it."""
        return self.http.sock is None or is_readable(self.http.sock, 0)

    def send(self, method: str, path: str, data: bytes | None, headers: Mapping[str, str]) -> None:
        self.http.request(method, self._prefix + path, data, {"User-Agent": "logctl", **headers, **self._headers})

    def exchange(
        self, method: str, path: str, data: bytes | None, headers: Mapping[str, str], deadline: TimeLimit, share: float
    ) -> tuple[int, str, bytes, str]:
        """Status, reason, body and the header Allow. The response must begin within `share` of the time left."""
        if deadline.left_s <= 0:
            raise _NotSent(_failure_text(TimeoutError(), deadline))
        reserve_s = deadline.left_s * (1 - share)
        connection = self.http.sock
        connection.settimeout(max(deadline.left_s, 0.001))
        self.send(method, path, data, headers)
        while not is_readable(connection, min(_CANCEL_CHECK_S, deadline.left_s)):
            if deadline.left_s <= reserve_s:
                raise TimeoutError
        connection.settimeout(max(deadline.left_s - reserve_s, 0.001))
        body = bytearray()
        with self.http.getresponse() as response:
            while len(body) <= _RESPONSE_BYTES_MAX and (chunk := response.read1(1 << 20)):
                body += chunk
                if deadline.left_s <= 0:
                    raise TimeoutError
            if response.length and len(body) <= _RESPONSE_BYTES_MAX:
                raise ConnectionResetError("the HTTP response was cut short")
            return response.status, response.reason, bytes(body), response.getheader("Allow", "")


def _failure_text(error: Exception, deadline: TimeLimit) -> str:
    if isinstance(error, TimeoutError):
        return f"no response {deadline.limit}"
    if isinstance(error, ssl.SSLCertVerificationError):
        return f"the server's certificate is not trusted ({error.verify_message})"
    if isinstance(error, ssl.SSLError):
        return f"TLS failed ({error.reason or error})"
    if isinstance(error, OSError):
        return (error.strerror or str(error)).lower()
    return "the response is not HTTP" if isinstance(error, HTTPException) else str(error)


def basic_authorization(user_and_password: str) -> dict[str, str]:
    """The header for 'user:password' (RFC 7617)."""
    return {"Authorization": f"Basic {b64encode(user_and_password.encode()).decode()}"}
