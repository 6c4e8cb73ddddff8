"""Opening the sockets of a listener."""

from __future__ import annotations

import socket
from collections.abc import Iterator
from typing import Final

from logctl.engine.network.host_names import resolve

_BACKLOG: Final = 1024


def listening_sockets(host: str, port: int) -> Iterator[socket.socket]:
    """A non-blocking socket for each address of `host`, all on the same port. An empty host means every interface, and
    port 0 any free port. Raises OSError."""
    infos = resolve(host, port, socket.AI_PASSIVE | socket.AI_ADDRCONFIG)
    for family, kind, protocol, _, address in dict.fromkeys(infos):
        sock = socket.socket(family, kind, protocol)
        try:
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            if family == socket.AF_INET6:
                sock.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 1)
            sock.bind((address[0], port, *address[2:]))
            sock.listen(_BACKLOG)
        except OSError:
            sock.close()
            raise
        sock.setblocking(False)
        port = sock.getsockname()[1]
        yield sock
