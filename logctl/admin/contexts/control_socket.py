"""A client of an OpenSSH ControlMaster, which makes the request of `ssh -W` (OpenSSH's PROTOCOL.mux, version 4).

The master gets one end of a socket pair and copies the data itself. Unlike `ssh -W`, this client needs no process for
each channel, learns when the channel is open, and never falls back to a login of its own.
"""

from __future__ import annotations

import socket
import struct
import threading
from contextlib import ExitStack, suppress
from typing import Final

from logctl.common.system.ssh_support import send_descriptor, unix_socket

_HELLO: Final = struct.pack(">II", 1, 4)
_NEW_STDIO_FORWARD: Final = 0x10000008
_SESSION_OPENED: Final = struct.pack(">I", 0x80000006)
_HELLO_TIMEOUT_S: Final = 10.0


def master_answers(path: str) -> bool:
    """Return whether a master listens at the path."""
    with suppress(OSError), unix_socket() as control:
        _greet(control, path, _HELLO_TIMEOUT_S)
        return True
    return False


def open_channel(path: str, host: str, port: int, timeout_s: float) -> socket.socket | None:
    """Return a socket that leads to the address, or None if the SSH server refuses the channel. Raises OSError."""
    near, far = socket.socketpair()
    with far, ExitStack() as on_failure:
        on_failure.enter_context(near)
        control = on_failure.enter_context(unix_socket())
        _greet(control, path, timeout_s)
        header = struct.pack(">II", _NEW_STDIO_FORWARD, 0) + _sized(b"")  # a request id, and a reserved string
        control.sendall(_sized(header + _sized(host.encode()) + struct.pack(">I", port)))
        for _ in ("input", "output"):
            send_descriptor(control, far.fileno())
        if not _receive(control).startswith(_SESSION_OPENED):
            return None
        on_failure.pop_all()
    threading.Thread(target=_hold, args=(control,), name="ssh channel", daemon=True).start()
    return near


def _hold(control: socket.socket) -> None:
    """Keep the control connection until the master closes it: the channel ends with that connection."""
    with control, suppress(OSError):
        control.settimeout(None)
        control.recv(1)


def _greet(control: socket.socket, path: str, timeout_s: float) -> None:
    control.settimeout(timeout_s)
    control.connect(path)
    control.sendall(_sized(_HELLO))
    if not _receive(control).startswith(_HELLO):
        raise ConnectionError("the control socket of ssh speaks an unknown protocol")


def _sized(data: bytes) -> bytes:
    return struct.pack(">I", len(data)) + data


def _receive(control: socket.socket) -> bytes:
    """Read the master's only outstanding message."""
    with control.makefile("rb") as stream:
        if message := stream.read(int.from_bytes(stream.read(4))):
            return message
    raise ConnectionError("the SSH connection was closed")
