"""Whether a port is free, and which process holds it: for the message when an address is taken."""

from __future__ import annotations

import os
import re
import socket
from collections.abc import Callable, Iterable
from contextlib import suppress
from pathlib import Path
from typing import Final

from logctl.common.errors import OperationFailed, UsageError
from logctl.common.system.sockets import bind_unused

_LISTEN: Final = "0A"
_RESERVE_TIMEOUT_S: Final = 1.0
_IANA_FIRST_EPHEMERAL_PORT: Final = 49152


def free_port(wanted: int) -> int:
    """The port on loopback if nothing listens there (0: any), else another one that is free.

    A port in the ephemeral range is reserved for about a minute, so that the kernel does not give it to another
    listener or to an outgoing connection before the node listens.
    """
    for port in (wanted, 0):
        with socket.socket() as probe:
            try:
                bind_unused(probe, "127.0.0.1", port)
            except OSError:
                continue
            if port == 0 or port >= _first_ephemeral_port():
                _reserve(probe)
            return int(probe.getsockname()[1])
    raise OperationFailed(
        "there is no free port on 127.0.0.1", "stop programs that hold many local ports; `ss -tanp` lists them"
    )


def _first_ephemeral_port() -> int:
    try:
        return int(Path("/proc/sys/net/ipv4/ip_local_port_range").read_text(encoding="utf-8").split()[0])
    except OSError:
        return _IANA_FIRST_EPHEMERAL_PORT


def _reserve(bound: socket.socket) -> None:
    """Leave the port in TIME_WAIT: the kernel does not pick such a port, but a listener with SO_REUSEADDR can bind."""
    bound.settimeout(_RESERVE_TIMEOUT_S)
    with suppress(OSError):
        bound.listen()
        with socket.create_connection(bound.getsockname(), _RESERVE_TIMEOUT_S):
            bound.accept()[0].close()  # the side that closes first enters TIME_WAIT


def distinct_ports(planned: Iterable[int] = ()) -> Callable[[int], int]:
    """As `free_port`, for ports that nothing listens on yet: no port is returned twice, and no `planned` port."""
    used = set(planned)

    def choose(wanted: int) -> int:
        port = free_port(wanted)
        while port in used:
            port = free_port(0)
        used.add(port)
        return port

    return choose


def refuse_taken(
    port: int,
    hint: str = "stop the program that uses the port, or choose another port with --port",
    host: str = "127.0.0.1",
) -> None:
    """Raises UsageError when something else listens at that port; 0 is always free."""
    with socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET) as probe:
        try:
            bind_unused(probe, host, port)
        except OSError as taken:
            owner = port_owner(port)
            used_by = f"; it is used by {owner}" if owner else ""
            raise UsageError(f"cannot listen on {host}:{port}: {taken.strerror}{used_by}", hint) from taken


def port_owner(port: int) -> str:
    """'kafka-server (process 4711)', or an empty text when that cannot be found out (another user's, or not Linux)."""
    sockets = _listening_sockets(port)
    if not sockets:
        return ""
    for process in Path("/proc").glob("[0-9]*"):
        try:
            with os.scandir(process / "fd") as entries:
                found = any(os.readlink(entry.path) in sockets for entry in entries)
            if found:
                return f"{_command(process)} (process {process.name})"
        except OSError:
            continue
    return ""


def _listening_sockets(port: int) -> set[str]:
    """Descriptors of sockets that listen on the port, as /proc names them."""
    found = set()
    for table in ("/proc/net/tcp", "/proc/net/tcp6"):
        try:
            lines = Path(table).read_text(encoding="ascii").splitlines()[1:]
        except OSError:
            continue
        for fields in map(str.split, lines):
            if fields[3] == _LISTEN and int(fields[1].rpartition(":")[2], 16) == port:
                found.add(f"socket:[{fields[9]}]")
    return found


def _command(process: Path) -> str:
    """The program, or what it was asked to run when it is an interpreter."""
    words = (process / "cmdline").read_bytes().decode("utf-8", "replace").rstrip("\0").split("\0")
    name = os.path.basename(words[0])
    if re.fullmatch(r"python[\d.]*|java", name):
        argument = next((os.path.basename(word) for word in words[1:] if not word.startswith("-")), "")
        name = f"{name} {argument}".strip()
    return name[:60]
