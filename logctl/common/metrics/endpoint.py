"""The HTTP server behind `/metrics`, `/health` and `/ready`, for nodes, services and the exporter.

One thread accepts, and each connection has a thread for its one request. Connections, the size of a request and the
time to send or read are bounded. At the limit of connections the oldest connection that waits for its client is closed,
so silent clients block no scrape. Scrapes that arrive during a collection receive the result of that collection.
"""

from __future__ import annotations

import base64
import contextlib
import errno
import hmac
import logging
import math
import selectors
import socket
import threading
import time
from collections.abc import Callable, Iterable
from concurrent.futures import Future
from http import HTTPStatus
from typing import Final

from logctl.common.errors import LogctlError, MetricsPortUnavailable, UsageError
from logctl.common.metrics.exposition import CONTENT_TYPE, Family, render_pieces
from logctl.common.metrics_listener import METRICS_USER

MOST_CONNECTIONS: Final = 32
MOST_REQUEST_BYTES: Final = 16 * 1024
CLIENT_TIMEOUT_S: Final = 10.0
_PAUSE_S: Final = 0.0002
_TEXT: Final = "text/plain; charset=utf-8"
_CHALLENGE: Final = 'WWW-Authenticate: Basic realm="metrics", charset="UTF-8"\r\n'

_log = logging.getLogger(__name__)


class MetricsEndpoint:
    """Listens from its construction, answers from `start` until `close`.

    The callables run on threads of the endpoint. `collect` may raise LogctlError, which gives status 503 with its
    message. `health` and `ready` return an empty text when all is well, or else the sentence for status 503.
    `collect_within` replaces `collect` for a scrape that states its timeout, and gets that timeout in seconds.
    A port that cannot be used raises MetricsPortUnavailable with `hint`. With a `password`, `/metrics` requires basic
    authentication; `/health` and `/ready` give their status to anyone, and their sentence only after a login.
    """

    def __init__(
        self,
        host: str,
        port: int,
        *,
        collect: Callable[[], Iterable[Family]],
        health: Callable[[], str],
        ready: Callable[[], str],
        collect_within: Callable[[float], Iterable[Family]] | None = None,
        password: str | None = None,
        hint: str = "stop the program that uses the metrics port, or choose another port with --metrics-port",
    ) -> None:
        self._login = None if password is None else base64.b64encode(f"{METRICS_USER}:{password}".encode())
        self._collect = collect
        self._collect_within = collect_within
        self._checks = {"/health": health, "/ready": ready}
        self._listener = _listen(host, port, hint)
        self.host = host
        self.port: int = self._listener.getsockname()[1]
        self._wake_reader, self._wake_writer = socket.socketpair()
        self._lock = threading.Lock()
        self._connections: dict[socket.socket, bool] = {}  # oldest first; True while a callable runs for it
        self._collection: Future[bytes] | None = None
        self._thread = threading.Thread(target=self._accept_all, name="metrics", daemon=True)

    @property
    def address(self) -> str:
        """HOST:PORT, with the port that was chosen for 0."""
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"

    def start(self) -> None:
        """Begin to answer."""
        self._thread.start()

    def close(self) -> None:
        """Free the port and end all connections. Does not wait for a running collection. May be called twice."""
        self._wake_writer.close()
        if self._thread.is_alive():
            self._thread.join()
        self._listener.close()
        self._wake_reader.close()
        with self._lock:
            for connection in self._connections:
                _interrupt(connection)

    def _accept_all(self) -> None:
        with selectors.DefaultSelector() as selector:
            selector.register(self._listener, selectors.EVENT_READ)
            selector.register(self._wake_reader, selectors.EVENT_READ)
            while all(key.fileobj is self._listener for key, _ in selector.select()):
                try:
                    self._admit(self._listener.accept()[0])
                except OSError:
                    time.sleep(0.05)  # out of descriptors, or the client has left

    def _admit(self, connection: socket.socket) -> None:
        with self._lock:
            if len(self._connections) >= MOST_CONNECTIONS:
                oldest = next((other for other, working in self._connections.items() if not working), None)
                if oldest is None:
                    connection.close()
                    return
                del self._connections[oldest]
                _interrupt(oldest)
            self._connections[connection] = False
        try:
            threading.Thread(target=self._serve, args=(connection,), name="metrics-request", daemon=True).start()
        except RuntimeError:  # the system has no thread left
            self._release(connection)

    def _release(self, connection: socket.socket) -> None:
        with self._lock:
            self._connections.pop(connection, None)
            connection.close()

    def _mark(self, connection: socket.socket, *, working: bool) -> None:
        with self._lock:
            if connection not in self._connections:
                raise ConnectionAbortedError
            self._connections[connection] = working

    def _serve(self, connection: socket.socket) -> None:
        try:
            head = _read_head(connection)
            self._mark(connection, working=True)
            response = self._respond(head)
            self._mark(connection, working=False)
            connection.settimeout(CLIENT_TIMEOUT_S)
            connection.sendall(response)
        except OSError:
            pass  # the client left or was too slow
        finally:
            self._release(connection)

    def _respond(self, head: bytes) -> bytes:
        if len(head) > MOST_REQUEST_BYTES:
            return _sentence(431, f"the HTTP request to the metrics endpoint exceeds {MOST_REQUEST_BYTES} bytes")
        first, *headers = head.decode("latin-1").splitlines()
        words = first.split()
        if len(words) != 3 or not words[2].startswith("HTTP/1."):
            return _sentence(400, "the metrics endpoint accepts only HTTP/1.x requests without TLS")
        if words[0] not in ("GET", "HEAD"):
            return _sentence(405, "the metrics endpoint serves only GET and HEAD requests", "Allow: GET, HEAD\r\n")
        path = words[1].partition("?")[0]
        if self._admits(headers):
            response = self._get(path, _scrape_timeout_s(headers), gzip=any(map(_accepts_gzip, headers)))
        elif path not in self._checks:
            response = _sentence(401, "the metrics endpoint requires a login", _CHALLENGE)
        elif not (response := self._get(path, None, gzip=False)).startswith(b"HTTP/1.1 200"):
            response = _sentence(503, "not ok; the cause is shown after a login")
        return response if words[0] == "GET" else response[: response.index(b"\r\n\r\n") + 4]

    def _admits(self, headers: Iterable[str]) -> bool:
        if self._login is None:
            return True
        for name, _, value in (header.partition(":") for header in headers):
            scheme, _, login = value.strip().partition(" ")
            if (name.lower(), scheme.lower()) == ("authorization", "basic"):
                return hmac.compare_digest(login.strip().encode("latin-1"), self._login)
        return False

    def _get(self, path: str, timeout_s: float | None, *, gzip: bool) -> bytes:
        try:
            if path in self._checks:
                problem = self._checks[path]()
                return _sentence(503, problem) if problem else _sentence(200, "ok")
            if path != "/metrics":
                return _sentence(404, "this endpoint serves only /metrics, /health and /ready")
            body = self._shared_body(timeout_s)
        except LogctlError as error:
            return _sentence(503, error.message)
        except Exception:
            _log.exception("the metrics endpoint failed to answer %s", path)
            return _sentence(500, "the metrics endpoint failed; see the log of the logctl process that serves it")
        if gzip:
            return _response(200, _gzipped(body), CONTENT_TYPE, "Content-Encoding: gzip\r\n")
        return _response(200, body, CONTENT_TYPE)

    def _shared_body(self, timeout_s: float | None) -> bytes:
        with self._lock:
            running = self._collection
            collection = self._collection = running or Future()
        if running is None:
            try:
                outcome: bytes | Exception = self._body(timeout_s)
            except Exception as error:
                outcome = error
            with self._lock:
                self._collection = None
            if isinstance(outcome, bytes):
                collection.set_result(outcome)
            else:
                collection.set_exception(outcome)
        return collection.result()

    def _body(self, timeout_s: float | None) -> bytes:
        families = self._collect_within(timeout_s) if self._collect_within and timeout_s else self._collect()
        parts: list[bytes] = []
        for piece in render_pieces(families):
            parts += piece
            # Without the pause, the main thread would wait 5 ms for the interpreter lock after each system call.
            time.sleep(_PAUSE_S)
        return b"".join(parts)


def _listen(host: str, port: int, hint: str) -> socket.socket:
    try:
        if not host.isascii():
            host.encode("idna")  # create_server leaves its socket open when the host name cannot be encoded
        listener = socket.create_server((host, port), family=socket.AF_INET6 if ":" in host else socket.AF_INET)
    except (OSError, OverflowError, TypeError, UnicodeError) as error:  # TypeError: a NUL in the host name
        reason = (getattr(error, "strerror", None) or str(error)).partition(" (while")[0]
        message = f"cannot serve metrics on {host}:{port}: {reason}"
        is_unknown_host = getattr(error, "errno", None) in (errno.EADDRNOTAVAIL, socket.EAI_NONAME)
        if is_unknown_host or isinstance(error, TypeError | UnicodeError):
            hint = "give the metrics endpoint a host name or IP address of this machine"
            raise UsageError(message, hint) from error
        raise MetricsPortUnavailable(message, hint) from error
    listener.setblocking(False)
    return listener


def _interrupt(connection: socket.socket) -> None:
    with contextlib.suppress(OSError):
        connection.shutdown(socket.SHUT_RDWR)


def _read_head(connection: socket.socket) -> bytes:
    """The request up to its empty line, or more than MOST_REQUEST_BYTES of it, or a start that is not HTTP."""
    deadline = time.monotonic() + CLIENT_TIMEOUT_S
    head = b""
    while b"\n\r\n" not in head and b"\n\n" not in head and len(head) <= MOST_REQUEST_BYTES:
        connection.settimeout(max(deadline - time.monotonic(), 0.0))
        received = connection.recv(4 * MOST_REQUEST_BYTES)
        if not received:
            raise ConnectionAbortedError
        head += received
        if not head[:1].isalpha():
            break
    return head


def _gzipped(body: bytes) -> bytes:
    import cramjam  # four times as quick as zlib at this level

    return bytes(cramjam.gzip.compress(body, level=1))


def _scrape_timeout_s(headers: Iterable[str]) -> float | None:
    """None if the header is missing, or has no positive number."""
    for name, _, value in (header.partition(":") for header in headers):
        if name.lower() == "x-prometheus-scrape-timeout-seconds":
            with contextlib.suppress(ValueError):
                return float(value) if 0 < float(value) < math.inf else None
    return None


def _accepts_gzip(header: str) -> bool:
    name, _, value = header.lower().replace(" ", "").partition(":")
    offers = (offer.partition(";q=") for offer in value.split(","))
    return name == "accept-encoding" and any(
        coding == "gzip" and (not weight or weight.strip("0.")) for coding, _, weight in offers
    )


def _sentence(status: int, text: str, headers: str = "") -> bytes:
    return _response(status, f"{text}\n".encode(errors="backslashreplace"), _TEXT, headers)


def _response(status: int, body: bytes, content_type: str, headers: str = "") -> bytes:
    head = (
        f"HTTP/1.1 {status} {HTTPStatus(status).phrase}\r\nContent-Type: {content_type}\r\n"
        f"Content-Length: {len(body)}\r\nX-Content-Type-Options: nosniff\r\nConnection: close\r\n{headers}\r\n"
    )
    return head.encode() + body
