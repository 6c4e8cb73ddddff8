"""Clients above their quota pause: the response leaves at once, and nothing more is read from them until the pause is
over (KIP-219). Most clients pause by themselves: the response contains the time.

Connections above the quota of their address are closed after the pause, so that a client does not try again at once
(KIP-612).
"""

from __future__ import annotations

import socket
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.broker.produce_fast_path import throttle_last
from logctl.engine.broker.request import PARKED, Answer

if TYPE_CHECKING:
    from logctl.engine.broker.quotas.client_quotas import QuotaTable
    from logctl.engine.broker.quotas.usage import QuotaUsage
    from logctl.engine.broker.request import Request
    from logctl.engine.network.connection import Connection
    from logctl.engine.network.server import Server

_PRODUCE: Final = 0
_FETCHES: Final = (1, 78)  # Fetch and ShareFetch
_PERCENT_PER_NS: Final = 100 / 1e9
_REFUSED_MAX: Final = 200
"""Refused connections that are open at the same time; each takes a descriptor."""


def count_quick(connection: Connection, count: int, size: int, started_ns: int) -> None:
    """`count` produce requests of `size` bytes took the fast path: count them in the metrics and the quotas."""
    server = connection.server
    server.metrics.requests_quick += count
    if server.metrics.times is not None:
        server.metrics.times.produced(connection, count)
    if server.quotas.produce is not None:
        count_produced(connection, server.quotas.produce, size)
    if started_ns and server.quotas.time is not None:
        count_quick_time(connection, server.quotas.time, started_ns)


def count_produced(connection: Connection, table: QuotaTable[QuotaUsage], size: int) -> None:
    """Count the produce requests of a chunk that took the short way, all at once. The last response has the pause."""
    now_ms = connection.server.now_ms
    usage = table.usage(connection.peer, connection.path.client_id, now_ms)
    if usage is not None and (pause_ms := usage.record(size, now_ms)):
        usage.note_pause(pause_ms, now_ms)
        throttle_last(connection.new, connection.doubts, pause_ms)
        throttle(connection, pause_ms, _PRODUCE)


def count_quick_time(connection: Connection, table: QuotaTable[QuotaUsage], started_ns: int) -> None:
    """The same for the time that they have taken since `uncounted_ns` was `started_ns`."""
    server = connection.server
    usage = table.usage(connection.peer, connection.path.client_id, server.now_ms)
    pause_ms = 0 if usage is None else _count_time(server, usage, uncounted_ns(server) - started_ns)
    if pause_ms:
        throttle_last(connection.new, connection.doubts, pause_ms)
        throttle(connection, pause_ms, _PRODUCE)


def count_time(server: Server, request: Request[Any], table: QuotaTable[QuotaUsage], used_ns: int, answer: Any) -> None:
    """Count the time that the broker has taken for a request. Its client pauses, unless the response comes later."""
    server.counted_ns += used_ns
    usage = None if request.from_node else table.usage(request.peer, request.client_id, server.now_ms)
    pause_ms = 0 if usage is None else _count_time(server, usage, used_ns)
    if answer is not PARKED:
        request.throttle_ms = max(request.throttle_ms, pause_ms)


def run_counted(server: Server, request: Request[Any], work: Callable[[], Answer]) -> Answer:
    """Run a portion of a parked request and count its time. `work` returns None while portions remain."""
    table, started_ns = server.quotas.time, server.work_ns()
    answer = work()
    if table is not None:
        count_time(server, request, table, server.work_ns() - started_ns, PARKED if answer is None else answer)
    return answer


def uncounted_ns(server: Server) -> int:
    """Goes on with the work of this thread, but for what `count_time` has counted."""
    return server.work_ns() - server.counted_ns


def _count_time(server: Server, usage: QuotaUsage, used_ns: int) -> int:
    pause_ms = usage.record(used_ns * _PERCENT_PER_NS, server.now_ms)
    return min(pause_ms, server.quotas.time_pause_max_ms)


def throttle(connection: Connection, pause_ms: int, api_key: int) -> None:
    """Read nothing more from the client until the pause is over, or a longer one that began before."""
    loop, pause_s = connection.server.loop, pause_ms / 1000
    connection.server.metrics.throttles += 1
    connection.server.metrics.throttled_ms += pause_ms
    if (client := connection.peer.client) is not None:
        flow = client.produced if api_key == _PRODUCE else client.fetched if api_key in _FETCHES else None
        connection.server.broker.clients.note_pause(client, flow, pause_ms, connection.server.now_ms)
    if connection.throttled is not None:
        if connection.throttled.when() >= loop.time() + pause_s:
            return
        connection.throttled.cancel()
    connection.throttled = loop.call_later(pause_s, _go_on, connection)


def _go_on(connection: Connection) -> None:
    connection.throttled = None
    connection.server.resume_soon(connection)


class RefusedConnections:
    """Connections that are closed later."""

    def __init__(self) -> None:
        self._open: dict[socket.socket, None] = {}

    def refuses(self, server: Server, sock: socket.socket, host: str) -> bool:
        """Whether `host` is above its quota: then it is closed after the pause, or at once when there are many."""
        pause_ms = server.quotas.count_connection(host, server.now_ms)
        if not pause_ms:
            return False
        server.metrics.connections_refused += 1
        server.log_event(
            "limits", f"Refused a connection from {host}, which is above its quota (connection_creation_rate)"
        )
        if len(self._open) >= _REFUSED_MAX:
            sock.close()
        else:
            self._open[sock] = None
            server.loop.call_later(pause_ms / 1000, self._close, sock)
        return True

    def close(self) -> None:
        """The server ends."""
        for sock in list(self._open):
            self._close(sock)

    def _close(self, sock: socket.socket) -> None:
        self._open.pop(sock, None)
        sock.close()
