"""Sending on sockets, waiting for sockets, and the texts of their errors."""

from __future__ import annotations

import errno
import os
import select
import selectors
import socket
import sys
import time
from collections.abc import Sequence
from typing import Final

from logctl.common.system.waits import wait_interruptibly

WRITE_PARTS: Final = 64
_WRITE_BYTES: Final = 256 << 10
_WINSOCK_TEXTS: Final = {
    errno.EADDRINUSE: "Address already in use",
    errno.EADDRNOTAVAIL: "Cannot assign requested address",
    errno.ECONNABORTED: "Software caused connection abort",
    errno.ECONNREFUSED: "Connection refused",
    errno.ECONNRESET: "Connection reset by peer",
    errno.EHOSTUNREACH: "No route to host",
    errno.ENETUNREACH: "Network is unreachable",
    errno.ETIMEDOUT: "Connection timed out",
}
"""The texts of Linux. Those of Windows are long sentences in the user's language."""
_FIRST_WINSOCK_CODE: Final = 10000
_LOOPBACK_TIMEOUT_S: Final = 1.0


def addresses_of(host: str, port: int) -> list[tuple[socket.AddressFamily, tuple[object, ...]]]:
    """Resolve a TCP address, in the order in which to try the results. Raises socket.gaierror and UnicodeError."""
    found = socket.getaddrinfo(host, port, type=socket.SOCK_STREAM)
    if sys.platform == "win32" and host.lower() == "localhost":  # ::1 comes first, and takes two seconds to refuse
        found = sorted(found, key=lambda entry: entry[0] != socket.AF_INET)
    return [(family, address) for family, _, _, _, address in found]


def bind_unused(probe: socket.socket, host: str, port: int) -> None:
    """Bind the socket as a listener would. Raises OSError if another program listens there.

    macOS lets a socket on loopback bind beside a listener on all interfaces, such as a port of Docker, and the new
    socket would take that listener's clients."""
    if sys.platform == "darwin" and port and host in ("127.0.0.1", "::1", "localhost"):
        with socket.socket(probe.family) as client:
            client.settimeout(_LOOPBACK_TIMEOUT_S)
            if client.connect_ex((host, port)) == 0:
                raise OSError(errno.EADDRINUSE, os.strerror(errno.EADDRINUSE))
    if sys.platform != "win32":  # on Windows, the option allows binding a port that is in use
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    probe.bind((host, port))


def send_parts(connection: socket.socket, parts: Sequence[memoryview]) -> int:
    """Send the beginning of the parts with one call, and return the number of bytes sent. Raises OSError."""
    if sys.platform == "win32":
        return connection.send(first_bytes(parts, _WRITE_BYTES))
    return connection.sendmsg(parts[:WRITE_PARTS])


def first_bytes(parts: Sequence[memoryview], max_bytes: int) -> bytes:
    """Join the parts, up to `max_bytes`."""
    taken, size = [], 0
    for part in parts:
        taken.append(part[: max_bytes - size])
        size += taken[-1].nbytes
        if size == max_bytes:
            break
    return b"".join(taken)


def ready_sockets(selector: selectors.BaseSelector, timeout_s: float) -> list[tuple[selectors.SelectorKey, int]]:
    """Wait as `selector.select` does on POSIX: the selector may be empty, and Ctrl-C interrupts."""
    if sys.platform == "win32" and not selector.get_map():
        time.sleep(max(timeout_s, 0))
        return []
    return wait_interruptibly(selector.select, timeout_s)


def is_readable(connection: socket.socket, timeout_s: float) -> bool:
    """Wait until the socket has data or is closed by its peer; False if the time is over first."""
    if sys.platform == "win32":
        return bool(select.select([connection], [], [], timeout_s)[0])
    poller = select.poll()  # select() refuses a descriptor above 1023
    poller.register(connection, select.POLLIN)
    return bool(poller.poll(timeout_s * 1000))


def error_text(code: int) -> str:
    """Return the text of a socket's error number."""
    if sys.platform == "win32" and code >= _FIRST_WINSOCK_CODE:
        return _WINSOCK_TEXTS.get(code, f"Socket error {code}")
    return os.strerror(code)
