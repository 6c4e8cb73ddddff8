"""The route to the servers of a cluster: addresses that replace others, and a tunnel that carries every connection.

A route changes only where a socket leads. TLS, logins and HTTP still use the server's own name.
"""

from __future__ import annotations

import socket
from collections.abc import Mapping
from contextlib import suppress
from types import MappingProxyType
from typing import Final, NamedTuple, Protocol

from logctl.common.errors import Unreachable

ANY_PORT: Final = 0
_KEEPALIVE_AFTER_S: Final = 120
"""Load balancers drop idle connections silently: Azure's after 240 s, and those of AWS after 350 s."""


class TunnelDown(Unreachable):
    """The SSH server or the proxy has failed, so nothing is known of the servers behind the tunnel."""


class Tunnel(Protocol):
    """An SSH connection or a proxy, which several threads may use. `name` is for messages: 'the SSH host bastion'."""

    name: str

    def connect(self, host: str, port: int, timeout_s: float) -> socket.socket:
        """Return a socket that leads to the address, whose name is resolved at the far end of the tunnel. Raises
        TunnelDown, and OSError if the far end does not reach the address."""


class Route(NamedTuple):
    """How servers are reached. An entry of `address_map` with ANY_PORT replaces only the host."""

    address_map: Mapping[tuple[str, int], tuple[str, int]] = MappingProxyType({})
    tunnel: Tunnel | None = None

    def destination(self, host: str, port: int) -> tuple[str, int]:
        """Return the address that is dialled for a server."""
        mapped = self.address_map.get((host.lower(), port)) or self.address_map.get((host.lower(), ANY_PORT))
        return (mapped[0], mapped[1] or port) if mapped else (host, port)

    def detour(self, host: str, port: int) -> str:
        """Describe the way to a server: 'at localhost:19092 through the SSH host bastion'. Empty if it is direct."""
        destination = self.destination(host, port)
        parts = [] if destination == (host, port) else [f"at {address_text(*destination)}"]
        return " ".join([*parts, f"through {self.tunnel.name}"] if self.tunnel else parts)

    def connect(self, host: str, port: int, timeout_s: float) -> socket.socket:
        """Return a blocking socket to a server, with this timeout. Raises TunnelDown and OSError."""
        destination = self.destination(host, port)
        if self.tunnel is None:
            return with_tcp_options(socket.create_connection(destination, timeout_s))
        connection = self.tunnel.connect(*destination, timeout_s)
        connection.settimeout(timeout_s)
        return connection


DIRECT: Final = Route()


def address_text(host: str, port: int) -> str:
    """Format an address as HOST:PORT, with an IPv6 host in brackets."""
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def with_tcp_options(connection: socket.socket) -> socket.socket:
    """Make a TCP socket send without delay and stay alive while idle, and return the socket."""
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    if idle_option := getattr(socket, "TCP_KEEPIDLE", None) or getattr(socket, "TCP_KEEPALIVE", None):  # Linux, macOS
        with suppress(OSError):  # Wine names the option, but refuses it
            connection.setsockopt(socket.IPPROTO_TCP, idle_option, _KEEPALIVE_AFTER_S)
    return connection
