"""Starting a node in the background, seen from outside its process.

A node in the background is `python -m logctl.engine` in a session of its own, with its log in a file.
`common/detached.py` follows its start.

`local` stops nodes.
"""

from __future__ import annotations

import json
import os
import socket
import struct
import subprocess
import sys
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Final

from logctl.common.detached import Detached
from logctl.common.errors import OperationFailed
from logctl.engine.config.config_file import ConfigFileEntry
from logctl.local.local_nodes import data_flag

if TYPE_CHECKING:
    from logctl.local.bundled.ephemeral import Scratch

_ANSWER_BYTES_MAX: Final = 65536


def local_entries(log_dir: Path, port: int, node_id: int = 1) -> list[ConfigFileEntry]:
    """The settings of a node that `logctl up` runs."""
    place = "logctl up"
    return [
        ConfigFileEntry("node.id", str(node_id), place),
        ConfigFileEntry("process.roles", "broker,controller", place),
        ConfigFileEntry("listeners", f"PLAINTEXT://127.0.0.1:{port}", place),
        ConfigFileEntry("log.dirs", str(log_dir), place),
    ]


def start_detached(
    entries: Sequence[ConfigFileEntry],
    log_file: Path,
    log_format: str = "text",
    *,
    scratch: Scratch | None = None,
    parent_pipe: int | None = None,
) -> Detached:
    """Start a node with these settings; its log is appended to the file `log_file`.

    With `scratch` it inherits that folder, and removes it after an orderly stop; with `parent_pipe`, the reading end of
    a pipe, it stops when the other end is closed. The settings go through a pipe: a command line can be read by all
    users of the machine, and settings may hold passwords.
    """
    reading, writing = os.pipe()
    settings, to_settings = os.pipe()
    command = [sys.executable, "-P", "-m", "logctl.engine", f"--announce={writing}", f"--log-format={log_format}"]
    command += [f"--node-log={log_file}", *([f"--scratch={scratch.mark}:{scratch.path}"] if scratch else [])]
    command += [f"--settings={settings}", *(["--parent-pipe=0"] if parent_pipe is not None else [])]
    try:
        with open(log_file, "ab") as out:
            process = subprocess.Popen(
                command,
                stdin=subprocess.DEVNULL if parent_pipe is None else parent_pipe,
                stdout=out,
                stderr=out,
                start_new_session=True,
                pass_fds=(writing, settings, *([scratch.mark] if scratch else [])),
            )
    except OSError as error:
        os.close(reading)
        os.close(to_settings)
        raise OperationFailed(f"cannot write the node's log file {log_file}: {error.strerror}") from error
    finally:
        os.close(writing)
        os.close(settings)
    with suppress(BrokenPipeError), open(to_settings, "w", encoding="utf-8") as pipe:
        json.dump([(entry.name, entry.text, entry.place) for entry in entries], pipe)
    down = f"logctl down{data_flag(log_file.parent)}"
    late_hint = f"the node is still starting; see its log {log_file}, or stop it with `{down}`"
    return Detached(process, reading, "the node", late_hint, f"see the node's log: {log_file}")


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
    except (OSError, EOFError):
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
