"""Which peers get a connection to the server, and how long they keep one without using it."""

from __future__ import annotations

import socket
from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from logctl.common.errors import UsageError
from logctl.engine.broker.request import Peer
from logctl.engine.network.acceptor import Acceptor
from logctl.engine.network.connection import Connection
from logctl.engine.network.keepalive import KEEPALIVE
from logctl.engine.network.limits import ConnectionQuotas
from logctl.engine.network.throttling import RefusedConnections
from logctl.security.exposure import is_loopback

if TYPE_CHECKING:
    from logctl.engine.config.addresses import ListenerAddress
    from logctl.engine.network.server import Server

_ABSENT_S: Final = 5.0


class Admission:
    """The listeners of a server that has its loop. `controller_listeners`: the names of those for the quorum."""

    def __init__(self, server: Server, controller_listeners: frozenset[str]) -> None:
        self.controller_listeners = controller_listeners
        self.quotas = ConnectionQuotas(server.limits)
        self._server = server
        self._acceptor = Acceptor(server.loop, self.admit, self._pause_ms, server.log_event)
        self._refused = RefusedConnections()
        self._client_listeners: list[ListenerAddress] = []
        self._accepted = 0

    def listen(
        self, listeners: Sequence[ListenerAddress], controllers: Sequence[ListenerAddress]
    ) -> list[ListenerAddress]:
        """Return the addresses with their real ports. Clients wait until `admit_clients`. Raises UsageError."""
        opened = self._acceptor.listen([*listeners, *controllers])
        self._client_listeners = opened[: len(listeners)]
        self._acceptor.accept_on(self.controller_listeners)
        return opened

    def close(self) -> None:
        """Close the listeners, and the connections that were refused."""
        self._acceptor.close()
        self._refused.close()

    def admit_clients(self) -> None:
        """Serve the listeners for clients, too."""
        self._acceptor.accept_on(one.name for one in self._client_listeners)

    def withdraw(self) -> None:
        """Without its metadata log the node's answers would be outdated. Refuse connections for a while, so that other
        nodes take over as from an ended process; then answer only what a health check needs."""
        server = self._server
        if not server.stopping:
            self._acceptor.close()
            for connection in list(server.connections.values()):
                connection.close()
            server.loop.call_later(_ABSENT_S, self._listen_again)

    def disconnect_clients(self) -> None:
        """End the connections of clients from another thread, also while the event loop is blocked."""
        self._acceptor.close_waiting({listener.name for listener in self._client_listeners})
        for connection in self._server.connections.copy().values():
            if not connection.peer.at_controller:
                with suppress(OSError):
                    connection.sock.shutdown(socket.SHUT_RDWR)

    def _listen_again(self) -> None:
        if not self._server.stopping:
            with suppress(UsageError):  # reopening reports a port that was taken meanwhile
                self._acceptor.listen(self._client_listeners)
                self.admit_clients()

    def _pause_ms(self, listener: str) -> float:
        server = self._server
        server.now_ms = server.clock()
        return self.quotas.pause_ms(listener, server.now_ms)

    def admit(self, sock: socket.socket, host: str, port: int, listener: str, descriptor: int = 0) -> None:
        server = self._server
        at_controller = listener in self.controller_listeners
        if not at_controller and self._refused.refuses(server, sock, host):
            return
        refusal = self.quotas.admit(host, server.now_ms, listener, descriptor)
        if refusal is not None:
            server.metrics.connections_refused += 1
            server.log_event("limits", f"Refused a connection from {host}:{port}: {refusal}")
            sock.close()
            return
        try:
            sock.setblocking(False)
            for option in KEEPALIVE:
                sock.setsockopt(*option)
        except OSError:
            self.quotas.left(host, listener)
            sock.close()
            return
        if is_loopback(host):
            _send_unpaced(sock)
        self._accepted += 1
        server.metrics.connections_accepted += 1
        peer = Peer(self._accepted, host, port, listener, at_controller=at_controller)
        secured = server.secured.get(listener)
        connection = Connection(server, sock, peer) if secured is None else secured.connection(server, sock, peer)
        server.connections[self._accepted] = connection
        server.patience[connection] = server.now_ms
        server.loop.add_reader(sock, connection.readable)

    def sweep(self, now_ms: int) -> None:
        """Close connections that are idle, or have not completed a request in time."""
        server = self._server
        for connection, since_ms in list(server.patience.items()):
            self._watch(connection, since_ms, now_ms)
        idle_since_ms = now_ms - server.limits.idle_ms if server.limits.idle_ms >= 0 else 0
        for connection in list(server.connections.values()):
            if connection.active_ms < idle_since_ms and (connection.idle or connection.out is not None):
                connection.close()
        self.quotas.forget_strangers(now_ms)

    def _watch(self, connection: Connection, since_ms: int, now_ms: int) -> None:
        server = self._server
        limits = server.limits
        if connection.muted:
            server.patience[connection] = now_ms
        elif connection.own is None:
            if connection.greeted:
                del server.patience[connection]
            elif now_ms - since_ms > limits.first_byte_ms:
                connection.cut(f"sent nothing for {limits.first_byte_ms // 1000} seconds")
        elif now_ms - since_ms > limits.partial_frame_ms + connection.filled * 1000 // 65536:
            connection.cut(f"sent only {connection.filled} bytes of a request in {(now_ms - since_ms) // 1000} s")


def _send_unpaced(sock: socket.socket) -> None:
    """Use Reno, which Linux allows every process, for a peer on this machine. Loopback has no congestion to control,
    and where BBR is the default, its timer for each packet takes a third of the CPU time of sending."""
    if hasattr(socket, "TCP_CONGESTION"):
        with suppress(OSError):
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_CONGESTION, b"reno")
