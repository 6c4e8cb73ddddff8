"""Connecting to a server without blocking, directly or through a tunnel.

The owner of a dial calls `advance` at first, and again whenever `fileno` is ready, until the call returns the socket.
"""

from __future__ import annotations

import socket
import threading
import time
from typing import Any, Final

from logctl.common.errors import Unreachable
from logctl.common.system.sockets import addresses_of, error_text
from logctl.security.route import Route, TunnelDown, with_tcp_options

_TUNNEL_TIMEOUT_S: Final = 15.0


class DialFailed(Exception):
    """No connection was made; the text gives the reason."""


class AdvertisedUnreachable(Unreachable):
    """This client has never been able to connect to an address that the cluster advertises."""


class DirectDial:
    """Tries each address of a host name in turn. Resolving the name is the one step that blocks."""

    wants_write = True

    def __init__(self, host: str, port: int) -> None:
        self._socket: socket.socket | None = None
        self._candidates: list[Any] = []
        self._refusals: list[str] = []
        try:
            self._candidates = addresses_of(host, port)
        except (socket.gaierror, UnicodeError) as error:
            self._refusals.append(f"the host name does not resolve ({reason_of(error)})")

    def fileno(self) -> int:
        return -1 if self._socket is None else self._socket.fileno()

    def advance(self) -> socket.socket | None:
        """Return the connected socket, or None while an attempt is under way. Raises DialFailed."""
        while self._socket is not None or self._candidates:
            try:
                if self._socket is None:
                    family, address = self._candidates.pop(0)
                    self._socket = with_tcp_options(socket.socket(family, socket.SOCK_STREAM))
                    self._socket.setblocking(False)
                    self._socket.connect(address)
                if code := self._socket.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR):
                    raise OSError(code, "")
                return self._socket
            except BlockingIOError:
                return None
            except OSError as error:
                self._refusals.append(reason_of(error))
                self.close()
        raise DialFailed("; ".join(dict.fromkeys(self._refusals)) or "no address")

    def close(self) -> None:
        if self._socket is not None:
            self._socket.close()
            self._socket = None


class ThreadDial:
    """Connects in a thread, for a tunnel or after a delay. The thread reports its end by closing one socket of a
    pair."""

    wants_write = False

    def __init__(self, route: Route, host: str, port: int, delay_s: float) -> None:
        self._delay_s = delay_s
        self._signal, other_end = socket.socketpair()
        self._outcome: socket.socket | Exception | None = None
        self._is_closed = False
        threading.Thread(target=self._connect, args=(route, host, port, other_end), name="dial", daemon=True).start()

    def _connect(self, route: Route, host: str, port: int, signal: socket.socket) -> None:
        with signal:
            time.sleep(self._delay_s)
            try:
                self._outcome = route.connect(host, port, _TUNNEL_TIMEOUT_S)
            except Exception as error:
                self._outcome = error
        if self._is_closed and isinstance(self._outcome, socket.socket):
            self._outcome.close()

    def fileno(self) -> int:
        return self._signal.fileno()

    def advance(self) -> socket.socket | None:
        """Return the connected socket, or None while the attempt is under way. Raises DialFailed and TunnelDown."""
        outcome = self._outcome
        if isinstance(outcome, Exception):
            raise outcome if isinstance(outcome, TunnelDown) else DialFailed(reason_of(outcome))
        if outcome is not None:
            self._signal.close()
            outcome.setblocking(False)
        return outcome

    def close(self) -> None:
        self._is_closed = True
        self._signal.close()
        if isinstance(self._outcome, socket.socket):
            self._outcome.close()


def dial(route: Route, host: str, port: int, delay_s: float = 0.0) -> DirectDial | ThreadDial:
    """Begin to connect to a server along the route. Closing the dial also closes the socket that it has returned."""
    if route.tunnel is None and not delay_s:
        return DirectDial(*route.destination(host, port))
    return ThreadDial(route, host, port, delay_s)


def route_hint(route: Route, host: str, port: int) -> str:
    """Return the advice for an advertised address that cannot be reached. The advice names no address, so that a
    command can print it once for all brokers."""
    if route.destination(host, port) != (host, port):
        return "if the broker runs, check the forwarded port that the context's --map-address names"
    mapping = "--map-address ADVERTISED=REACHABLE"
    if route.tunnel is not None:
        return f"if the broker runs, {route.tunnel.name} needs another address: give the context {mapping}"
    return (
        f"if the broker runs, give this machine a route with `logctl context set` or `add`: {mapping} for Docker or a "
        "forwarded port, --ssh HOST for a bastion, or --proxy URL"
    )


def reason_of(error: Exception) -> str:
    """Return the reason of a socket's error, in lower case."""
    if isinstance(error, OSError) and error.errno is not None and not isinstance(error, socket.gaierror):
        return error_text(error.errno).lower()
    text = str(error.args[-1]) if error.args else type(error).__name__
    return text[:1].lower() + text[1:]
