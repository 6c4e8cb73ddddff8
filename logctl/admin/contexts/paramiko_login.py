"""The login of a tunnel by paramiko, for Windows and for machines without ssh.

TLS and `select` need a real socket, so the caller gets one end of a socket pair, and two threads copy between the other
end and the SSH channel.
"""

from __future__ import annotations

import socket
import threading
import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Final

from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.contexts.known_hosts import SYSTEM_FILE, KnownHosts
from logctl.admin.contexts.ssh_connection import AskSecret, SshConnection, loaded_paramiko, login_command

if TYPE_CHECKING:
    import paramiko

_COPY_BYTES: Final = 256 << 10


class ParamikoLogin:
    """A login on the last host, through the hosts before."""

    def __init__(self, hosts: Sequence[RemoteHost], ask: AskSecret, timeout_s: float) -> None:
        """Raises the errors of `SshConnection.login`."""
        self._connections: list[SshConnection] = []
        try:
            for count, host in enumerate(hosts, 1):
                connection = SshConnection(host, timeout_s, self._connections[-1] if self._connections else None)
                files = [SYSTEM_FILE, *map(Path, host.known_hosts_files)]
                connection.login(KnownHosts(None, files, login_command(hosts[:count])), ask)
                self._connections.append(connection)
        except BaseException:
            self.close()
            raise
        threading.Thread(target=self._connections[-1].watch, name="ssh watch", daemon=True).start()

    @property
    def is_open(self) -> bool:
        return self._connections[-1].is_open

    def connect(self, host: str, port: int, timeout_s: float) -> socket.socket:
        connection = self._connections[-1]
        channel = connection.forward(host, port, timeout_s)
        near, far = socket.socketpair()
        threading.Thread(target=_relay, args=(far, channel, connection), name="ssh relay", daemon=True).start()
        return near

    def close(self) -> None:
        for connection in reversed(self._connections):
            connection.close()


def _relay(local: socket.socket, channel: paramiko.Channel, connection: SshConnection) -> None:
    """Copy in both directions until either side closes, and then close the other side."""
    failures = OSError, EOFError, loaded_paramiko().SSHException

    def upload() -> None:
        with suppress(*failures):
            while data := local.recv(_COPY_BYTES):
                channel.sendall(data)
        with suppress(*failures):
            channel.close()

    with local:
        uploader = threading.Thread(target=upload, name="ssh relay", daemon=True)
        uploader.start()
        with suppress(*failures):
            while data := channel.recv(_COPY_BYTES):
                connection.received_s = time.monotonic()
                local.sendall(data)
        with suppress(OSError):
            local.shutdown(socket.SHUT_RDWR)
        uploader.join()
