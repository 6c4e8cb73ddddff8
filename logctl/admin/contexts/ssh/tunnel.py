"""A tunnel through one SSH connection, which all sessions and threads of a process share.

Theory of operation
-------------------
Each connection to a server is an SSH channel. TLS and `select` need a real socket, so the caller gets one end of a
socket pair, and two threads copy between the other end and the channel. No local port is opened.

The first login happens in the caller's thread, where a passphrase can be asked for. When the SSH connection has ended,
the next `connect` logs in again with the same passphrases. A failed login is repeated only after a pause, because
bastions ban addresses with many attempts.
"""

from __future__ import annotations

import atexit
import shlex
import socket
import threading
import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Final

from logctl.admin.contexts.inventory import SSH_PORT, RemoteHost
from logctl.admin.contexts.ssh.connection import AskSecret, SshConnection, loaded_paramiko
from logctl.admin.contexts.ssh.known_hosts import SYSTEM_FILE, KnownHosts
from logctl.common.errors import LogctlError, Unreachable, UsageError
from logctl.security.route import TunnelDown

if TYPE_CHECKING:
    import paramiko

_LOGIN_TIMEOUT_S: Final = 15.0
_PAUSE_AFTER_OUTAGE_S: Final = 2.0
_PAUSE_AFTER_REFUSAL_S: Final = 120.0
_COPY_BYTES: Final = 256 << 10

_tunnels: dict[str, SshTunnel] = {}
_tunnels_lock = threading.Lock()


def shared_tunnel(hosts: Sequence[RemoteHost], ask: AskSecret, timeout_s: float) -> SshTunnel:
    """Return this process's tunnel to the last host, through the hosts before. The first call logs in, and raises the
    errors of `SshConnection.login`."""
    key = repr(hosts)
    with _tunnels_lock:
        if key not in _tunnels:
            _tunnels[key] = SshTunnel(hosts, ask, min(timeout_s, _LOGIN_TIMEOUT_S))
        return _tunnels[key]


@atexit.register
def close_tunnels() -> None:
    """Close all tunnels of this process, which also ends their ProxyCommands."""
    while _tunnels:
        _tunnels.popitem()[1].close()


class SshTunnel:
    """A `Tunnel` through the last of `hosts`; the others are its jump hosts."""

    def __init__(self, hosts: Sequence[RemoteHost], ask: AskSecret, timeout_s: float) -> None:
        self.name = f"the SSH host {hosts[-1].name}"
        self._hosts = hosts
        self._ask: AskSecret | None = ask
        self._passphrases: dict[str, str] = {}
        self._connections: list[SshConnection] = []
        self._lock = threading.Lock()
        self._failure: LogctlError | None = None
        self._retry_at_s = 0.0
        self._login(timeout_s)
        self._ask = None

    def connect(self, host: str, port: int, timeout_s: float) -> socket.socket:
        connection = self._open_connection()
        try:
            channel = connection.forward(host, port, timeout_s)
        except OSError:
            if connection.is_open:
                raise
            connection = self._open_connection()
            channel = connection.forward(host, port, timeout_s)
        near, far = socket.socketpair()
        threading.Thread(target=_relay, args=(far, channel, connection), name="ssh relay", daemon=True).start()
        return near

    def close(self) -> None:
        while self._connections:
            self._connections.pop().close()

    def _open_connection(self) -> SshConnection:
        """Return the connection to the last host, after a new login if necessary. Raises TunnelDown."""
        with self._lock:
            if not (self._connections and self._connections[-1].is_open) and time.monotonic() >= self._retry_at_s:
                try:
                    self._login(_LOGIN_TIMEOUT_S)
                    self._failure = None
                except LogctlError as error:
                    pause_s = _PAUSE_AFTER_OUTAGE_S if isinstance(error, Unreachable) else _PAUSE_AFTER_REFUSAL_S
                    self._failure, self._retry_at_s = error, time.monotonic() + pause_s
            if self._failure is not None:
                raise TunnelDown(f"the SSH tunnel is down: {self._failure.message}", self._failure.hint)
            return self._connections[-1]

    def _login(self, timeout_s: float) -> None:
        self.close()
        try:
            for host in self._hosts:
                connection = SshConnection(host, timeout_s, self._connections[-1] if self._connections else None)
                files = [SYSTEM_FILE, *map(Path, host.known_hosts_files)]
                connection.login(KnownHosts(None, files, _ssh_command(host)), self._passphrase)
                self._connections.append(connection)
        except BaseException:
            self.close()
            raise
        threading.Thread(target=self._connections[-1].watch, name="ssh watch", daemon=True).start()

    def _passphrase(self, purpose: str) -> str:
        if purpose not in self._passphrases:
            if self._ask is None:
                raise UsageError(f"the {purpose} is needed", "add the key to the SSH agent with ssh-add")
            self._passphrases[purpose] = self._ask(purpose)
        return self._passphrases[purpose]


def _ssh_command(host: RemoteHost) -> str:
    """Return the command with which the user can verify and record the host's key."""
    jump = ["-J", host.jump] if host.jump else []
    port = ["-p", str(host.port)] if host.port != SSH_PORT else []
    alias = [f"-oHostKeyAlias={host.ssh.host_key_alias}"] if host.ssh.host_key_alias else []
    return shlex.join(["ssh", *jump, *port, *alias, f"{host.login_name}@{host.ssh.proxy_name or host.host}"])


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
