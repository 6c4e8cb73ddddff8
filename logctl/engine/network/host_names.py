"""Host name resolution for listeners and for connections to other nodes."""

from __future__ import annotations

import socket
from collections.abc import Sequence
from typing import Any, Final

_LABEL_MAX_BYTES: Final = 63
SocketAddress = tuple[int, int, int, str, Any]


def resolve(host: str, port: int | None, flags: int = 0) -> Sequence[SocketAddress]:
    """The TCP addresses of `host`, as `socket.getaddrinfo` returns them. Raises OSError, also for a malformed name."""
    name = _encoded(host)
    if name is None:
        raise socket.gaierror(socket.EAI_NONAME, "The host name is malformed")
    return socket.getaddrinfo(name or None, port, type=socket.SOCK_STREAM, flags=flags)


def is_malformed(host: str) -> bool:
    """Whether the name can never resolve, such as `a..b`. No resolver is asked."""
    return _encoded(host) is None


def _encoded(host: str) -> bytes | None:
    """None for a malformed name. A plain name bypasses the IDNA codec, so that the start of a node does not load it."""
    is_plain = host.isascii() and all(0 < len(label) <= _LABEL_MAX_BYTES for label in host.split("."))
    try:
        return host.encode("ascii" if is_plain or not host else "idna")
    except UnicodeError:
        return None
