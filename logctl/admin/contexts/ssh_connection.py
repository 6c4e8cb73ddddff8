"""One SSH connection: the host key is checked before anything is sent, then the login is tried with keys.

paramiko is imported on first use. It connects, encrypts and authenticates; which host keys are accepted is decided in
`known_hosts`, and nothing is ever accepted because it is new. Agents are not forwarded.
"""

from __future__ import annotations

import socket
import threading
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.contexts.known_hosts import HostKey, KnownHosts
from logctl.admin.contexts.login_keys import LoginKeys
from logctl.admin.contexts.proxy_command import ProxyProcess
from logctl.admin.contexts.ssh_config import SSH_PORT
from logctl.admin.listings.wording import counted
from logctl.common.errors import AccessDenied, Unreachable
from logctl.common.system import shell_words
from logctl.security.route import TunnelDown

if TYPE_CHECKING:
    import paramiko

AskSecret = Callable[[str], str]
"""Asks the operator for a password; raises UsageError where no prompt is possible."""

SILENCE_S: Final = 10
NO_ANSWER: Final = "no answer to the connection attempt"
REFUSED_THERE: Final = "the connection is refused there, or the host name does not resolve"
_KEEPALIVE_S: Final = 10
_LOST_AFTER_MS: Final = 30_000


class SshConnection:
    """A login on a host. `through`: the connection to the jump host."""

    def __init__(self, host: RemoteHost, timeout_s: float, through: SshConnection | None = None) -> None:
        """Connects and agrees on keys; nothing is trusted yet. Raises Unreachable."""
        self.host = host
        self._timeout_s = timeout_s
        self._through = through
        self._transport: paramiko.Transport | None = None
        self._proxy: ProxyProcess | None = None
        self.received_s = 0.0

    def negotiate(self, known: KnownHosts) -> HostKey:
        """Connect and return the key that the host shows. It prefers the type that is recorded. Raises Unreachable."""
        paramiko = loaded_paramiko()
        recorded = [entry.key.kind for entry in known.keys_of(*key_address(self.host)) if not entry.revoked]
        try:
            transport = paramiko.Transport(self._socket())
            self._transport = transport
            options = transport.get_security_options()
            options.key_types = _preferred(options.key_types, recorded)
            transport.banner_timeout = transport.auth_timeout = transport.channel_timeout = self._timeout_s
            transport.start_client(timeout=self._timeout_s)
            if not transport.initial_kex_done:  # paramiko returns without a word then
                raise TimeoutError
            key = transport.get_remote_server_key()
        except (paramiko.SSHException, EOFError, OSError, UnicodeError) as error:
            self.close()
            raise self._unreachable(error) from None
        return HostKey(key.get_name(), key.asbytes())

    def login(self, known: KnownHosts, ask: AskSecret) -> None:
        """Connect, check the host key, and authenticate. Raises Unreachable, HostKeyUnknown, HostKeyChanged and
        AccessDenied."""
        try:
            known.check(self.host.name, *key_address(self.host), self.negotiate(known))
            self._authenticate(ask)
        except BaseException:
            self.close()
            raise

    @property
    def is_open(self) -> bool:
        return self._transport is not None and self._transport.is_active()

    def channel(self) -> paramiko.Channel:
        """A channel for one command. Raises Unreachable."""
        paramiko = loaded_paramiko()
        assert self._transport is not None
        try:
            return self._transport.open_session(timeout=self._timeout_s)
        except (paramiko.SSHException, EOFError, OSError) as error:
            raise self._unreachable(error) from None

    def forward(self, host: str, port: int, timeout_s: float) -> paramiko.Channel:
        """Open a channel to an address that the SSH server resolves and connects to. Raises OSError, and TunnelDown if
        the server forbids that."""
        paramiko = loaded_paramiko()
        assert self._transport is not None
        ends_s = time.monotonic() + timeout_s
        try:
            return self._transport.open_channel("direct-tcpip", (host, port), ("127.0.0.1", 0), timeout=timeout_s)
        except EOFError, OSError:
            self._transport.close()  # paramiko's thread may not have noticed the end yet
        except paramiko.SSHException as error:
            if getattr(error, "code", None) == paramiko.OPEN_FAILED_ADMINISTRATIVELY_PROHIBITED:
                raise forwarding_forbidden(self.host, host, port) from None
        raise ConnectionError(REFUSED_THERE) if time.monotonic() < ends_s else TimeoutError(NO_ANSWER)

    def watch(self) -> None:
        """Close the connection once its server stops answering, as after a change of the network. Returns when the
        connection is closed. A late answer does not count while `received_s` shows that data arrives."""
        assert self._transport is not None
        probe: threading.Thread | None = None
        while self.is_open:
            if probe is None or not probe.is_alive():
                self.received_s = time.monotonic()
                probe = threading.Thread(target=self._probe, name="ssh probe", daemon=True)
                probe.start()
            elif time.monotonic() - self.received_s >= SILENCE_S:
                self._transport.close()
            self._transport.join(SILENCE_S / 2)

    def _probe(self) -> None:
        """Send a request that every SSH server answers, and wait for the answer."""
        assert self._transport is not None
        with suppress(loaded_paramiko().SSHException, EOFError, OSError):
            self._transport.global_request("keepalive@openssh.com")

    def close(self) -> None:
        if self._transport is not None:
            self._transport.close()
        if self._proxy is not None:
            self._proxy.close()

    # -- connecting --------------------------------------------------------------------------------------------------

    def _socket(self) -> Any:
        address = (self.host.host, self.host.port)
        if self._through is not None:
            way = self._through._transport
            assert way is not None
            return _JumpSocket(way.open_channel("direct-tcpip", address, ("127.0.0.1", 0), timeout=self._timeout_s))
        if self.host.ssh.proxy_command:
            self._proxy = ProxyProcess(self.host.ssh.proxy_command)
            return self._proxy.socket
        found = socket.create_connection(address, self._timeout_s)
        found.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)  # or each command waits for a delayed ACK
        if hasattr(socket, "TCP_USER_TIMEOUT"):  # a host that has gone away without a word is noticed after that time
            found.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, _LOST_AFTER_MS)
        return found

    def _unreachable(self, error: Exception) -> Unreachable:
        place = f"{self.host.host}:{self.host.port}"
        way = f" through {self._through.host.name}" if self._through is not None else ""
        if isinstance(error, TimeoutError):
            reason = f"no answer within {self._timeout_s:g} s"
        elif "banner" in str(error):
            reason = "the server did not answer with the SSH protocol"
        elif isinstance(error, socket.gaierror | UnicodeError):  # Python refuses to look up a name such as a..b
            reason = "the host name cannot be resolved"
        elif isinstance(error, OSError) and error.strerror:
            reason = error.strerror.lower()
        else:
            reason = str(error) or "the connection was closed"
        if_lost = ""
        if self.host.node_id is not None:
            if_lost = (
                "; if the machine is lost, replace its node with the playbook replace-dead-broker, and then delete "
                f"{self.host.name} from the inventory"
            )
        if self._proxy is not None:
            return Unreachable(
                f"{self.host.name}: no SSH connection to {place} through its ProxyCommand: "
                f"{self._proxy.error_text or reason}",
                f"check the ProxyCommand of the machine in ~/.ssh/config{if_lost}",
            )
        return Unreachable(
            f"{self.host.name}: no SSH connection to {place}{way}: {reason}",
            f"check that an SSH server is running at {place}{if_lost}",
        )

    # -- logging in --------------------------------------------------------------------------------------------------

    def _authenticate(self, ask: AskSecret) -> None:
        """Offers keys until one is accepted, or the server closes the connection: OpenSSH does after six."""
        keys, tried = LoginKeys(self.host, ask), 0
        for key in keys:
            tried += 1
            if self._is_accepted(key, is_first=tried == 1):
                return
            if not self.is_open:
                break
        if keys.unusable and (self.host.key is not None or not tried):
            raise keys.unusable[0]
        reason = f"the server refused {counted(tried, 'SSH key')}" if tried else "no usable SSH key was found"
        raise self._refused("; ".join([reason, *(error.message for error in keys.unusable)]))

    def _is_accepted(self, key: paramiko.PKey, *, is_first: bool) -> bool:
        paramiko = loaded_paramiko()
        assert self._transport is not None
        try:
            more = self._transport.auth_publickey(self.host.login_name, key)
        except paramiko.BadAuthenticationType as error:
            methods = ", ".join(error.allowed_types)
            raise self._refused(f"the SSH server accepts login by {methods}, but not by public key") from None
        except paramiko.AuthenticationException:
            return False
        except (paramiko.SSHException, EOFError, OSError) as error:
            if is_first:
                raise self._unreachable(error) from None
            return False
        if more:
            raise self._refused(f"the SSH server accepted the key, but also requires login by {', '.join(more)}")
        self._transport.set_keepalive(_KEEPALIVE_S)
        return True

    def _refused(self, reason: str) -> AccessDenied:
        return AccessDenied(
            f"{self.host.name}: cannot log in as {self.host.login_name} at {self.host.host}: {reason}",
            "add the SSH key to the agent with ssh-add, or name its file with IdentityFile in ~/.ssh/config or with "
            "`key:` in the inventory",
        )


class _JumpSocket:
    """A channel of a jump host that serves as the socket of the next connection.

    paramiko expects that closing a socket cannot fail, but closing a channel writes to the jump host.
    """

    def __init__(self, channel: paramiko.Channel) -> None:
        self._channel = channel

    def __getattr__(self, name: str) -> Any:
        return getattr(self._channel, name)

    def close(self) -> None:
        with suppress(loaded_paramiko().SSHException, EOFError, OSError):
            self._channel.close()


def forwarding_forbidden(ssh_host: RemoteHost, host: str, port: int) -> TunnelDown:
    """Return the error for an address to which the SSH server refuses to forward."""
    return TunnelDown(
        f"the SSH host {ssh_host.name} forbids forwarding to {host}:{port}",
        "ask its administrator to allow that with AllowTcpForwarding and PermitOpen",
    )


def login_command(hosts: Sequence[RemoteHost]) -> str:
    """Return the command with which the user can log in at the last host, and record the host keys on the way."""
    *jumps, last = (host.destination for host in hosts)
    way = ["-J", ",".join(map(str, jumps))] if jumps else []
    return shell_words.join(["ssh", *way, *last.options, last.name])


def key_address(host: RemoteHost) -> tuple[str, int]:
    """The name and port under which the host key is recorded."""
    return (host.ssh.host_key_alias, SSH_PORT) if host.ssh.host_key_alias else (host.host, host.port)


def loaded_paramiko() -> Any:
    """The library, with its log switched off unless the program has set one up: failures are raised."""
    import logging

    import paramiko

    log = logging.getLogger("paramiko")
    if not log.handlers:
        log.addHandler(logging.NullHandler())
    return paramiko


def _preferred(offered: Sequence[str], recorded: Sequence[str]) -> tuple[str, ...]:
    """Types of host keys, the recorded ones first. RSA keys sign as rsa-sha2-*."""
    wanted = {"rsa-sha2-512" if kind == "ssh-rsa" else kind for kind in recorded}
    return tuple(sorted(offered, key=lambda kind: kind not in wanted))
