"""Asks a node that was just started whether it answers, without loading the client."""

from __future__ import annotations

import socket
import struct
from contextlib import suppress
from typing import Final

_ANSWER_BYTES_MAX: Final = 65536


def answers(address: str, timeout_s: float, *, has_tls: bool = False) -> bool:
    """Does a broker at `address` (host:port) answer ApiVersions, or with `has_tls` the first message of a handshake?"""
    host, _, port = address.rpartition(":")
    request = struct.pack(">hhih", 18, 0, 1, -1)
    try:
        with socket.create_connection((host.strip("[]"), int(port)), timeout_s) as sock:
            if has_tls:
                sock.sendall(_client_hello())
                return bool(sock.recv(1))
            sock.sendall(struct.pack(">i", len(request)) + request)
            size = struct.unpack(">i", _exactly(sock, 4))[0]
            if not 6 <= size <= _ANSWER_BYTES_MAX:
                return False
            correlation_id, error_code = struct.unpack(">ih", _exactly(sock, size)[:6])
    except OSError, EOFError:
        return False
    return (correlation_id, error_code) == (1, 0)


def _client_hello() -> bytes:
    import ssl

    outgoing = ssl.MemoryBIO()
    client = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).wrap_bio(ssl.MemoryBIO(), outgoing, server_hostname="localhost")
    with suppress(ssl.SSLWantReadError):
        client.do_handshake()
    return outgoing.read()


def _exactly(sock: socket.socket, size: int) -> bytes:
    found = b""
    while len(found) < size:
        chunk = sock.recv(size - len(found))
        if not chunk:
            raise EOFError
        found += chunk
    return found
