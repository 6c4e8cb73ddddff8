"""A tunnel through one SSH connection, which all sessions and threads of a process share.

Theory of operation
-------------------
Each connection to a server is a channel of one login, which is OpenSSH's where possible and otherwise paramiko's. No
local port is opened.

The first login happens in the caller's thread, where a passphrase can be asked for. When the SSH connection has ended,
the next `connect` logs in again with the same passphrases. A failed login is repeated only after a pause, because
bastions ban addresses with many attempts.
"""

from __future__ import annotations

import atexit
import math
import socket
import threading
import time
from collections.abc import Sequence
from contextlib import suppress
from typing import Final

from logctl.admin.contexts.askpass import LoginSecrets
from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.contexts.openssh_login import LOGIN_TIMEOUT_S, KeyNotOffered, OpenSshLogin, openssh_hops
from logctl.admin.contexts.paramiko_login import ParamikoLogin
from logctl.admin.contexts.ssh_connection import AskSecret
from logctl.common.errors import AccessDenied, LogctlError, Unreachable
from logctl.security.route import TunnelDown

_PAUSE_AFTER_OUTAGE_S: Final = 2.0
_PAUSE_AFTER_REFUSAL_S: Final = 120.0

_tunnels: dict[str, SshTunnel] = {}
_tunnels_lock = threading.Lock()


def shared_tunnel(hosts: Sequence[RemoteHost], ask: AskSecret, timeout_s: float) -> SshTunnel:
    """Return this process's tunnel to the last host, through the hosts before. The first call logs in, and raises
    Unreachable, AccessDenied and UsageError."""
    key = repr(hosts)
    with _tunnels_lock:
        if key not in _tunnels:
            _tunnels[key] = SshTunnel(hosts, ask, timeout_s if math.isfinite(timeout_s) else LOGIN_TIMEOUT_S)
        return _tunnels[key]


@atexit.register
def close_tunnels() -> None:
    """Close all tunnels of this process, which also ends their child processes."""
    while _tunnels:
        _tunnels.popitem()[1].close()


class SshTunnel:
    """A `Tunnel` through the last of `hosts`; the others are its jump hosts."""

    def __init__(self, hosts: Sequence[RemoteHost], ask: AskSecret, timeout_s: float) -> None:
        self.name = f"the SSH host {hosts[-1].name}"
        self._hosts = hosts
        self._secrets = LoginSecrets(ask)
        self._lock = threading.Lock()
        self._failure: LogctlError | None = None
        self._retry_at_s = 0.0
        self._is_closed = False
        self._login = self._log_in(timeout_s)
        self._secrets.stop_asking()

    def connect(self, host: str, port: int, timeout_s: float) -> socket.socket:
        login = self._open_login()
        try:
            return login.connect(host, port, timeout_s)
        except OSError:
            if login.is_open:
                raise
        return self._open_login().connect(host, port, timeout_s)

    def close(self) -> None:
        """End the login for good, so that a thread which still uses the tunnel leaves no new ssh process behind."""
        self._is_closed = True
        self._login.close()

    def _open_login(self) -> OpenSshLogin | ParamikoLogin:
        """Return the login, which is renewed if its connection has ended. Raises TunnelDown."""
        with self._lock:
            if self._login.is_open:
                return self._login
            if self._is_closed:
                raise TunnelDown("the SSH tunnel was closed", "")
            if self._failure is None or time.monotonic() >= self._retry_at_s:
                self._login.close()
                try:
                    self._login = self._log_in(LOGIN_TIMEOUT_S)
                    if self._is_closed:  # during the login
                        self._login.close()
                    return self._login
                except LogctlError as error:
                    pause_s = _PAUSE_AFTER_OUTAGE_S if isinstance(error, Unreachable) else _PAUSE_AFTER_REFUSAL_S
                    self._failure, self._retry_at_s = error, time.monotonic() + pause_s
            raise TunnelDown(f"the SSH tunnel is down: {self._failure.message}", self._failure.hint)

    def _log_in(self, timeout_s: float) -> OpenSshLogin | ParamikoLogin:
        if not (hops := openssh_hops(self._hosts)):
            return ParamikoLogin(self._hosts, self._secrets, timeout_s)
        try:
            return OpenSshLogin(hops, self._secrets, timeout_s)
        except KeyNotOffered:
            with suppress(AccessDenied, Unreachable):
                return ParamikoLogin(self._hosts, self._secrets, timeout_s)
            raise
