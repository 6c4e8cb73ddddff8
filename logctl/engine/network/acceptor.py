"""The listening sockets of a server: opening them, and accepting connections at the allowed rate."""

from __future__ import annotations

import errno
import socket
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from logctl.common.errors import UsageError
from logctl.engine.network.event_loop import asyncio
from logctl.engine.network.listening import listening_sockets

if TYPE_CHECKING:
    from logctl.engine.config.addresses import ListenerAddress

_ACCEPTED_PER_TURN: Final = 64
_OUT_OF_DESCRIPTORS: Final = (errno.EMFILE, errno.ENFILE, errno.ENOBUFS, errno.ENOMEM)


class Acceptor:
    """`admit(socket, host, port, listener, descriptor)` takes a new connection. `pause_ms(listener)` returns how long
    the listener must not accept."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        admit: Callable[[socket.socket, str, int, str, int], None],
        pause_ms: Callable[[str], float],
        log_event: Callable[[str, str], None],
    ) -> None:
        self._loop = loop
        self._admit = admit
        self._pause_ms = pause_ms
        self._log_event = log_event
        self._listening: dict[socket.socket, str] = {}

    def listen(self, listeners: Sequence[ListenerAddress]) -> list[ListenerAddress]:
        """Open the listeners, and return them with their real ports. Connections wait until `accept_on`.

        Raises UsageError when an address cannot be had; nothing is open then.
        """
        opened: list[ListenerAddress] = []
        for listener in listeners:
            try:
                for sock in listening_sockets(listener.host, listener.port):
                    self._listening[sock] = listener.name
            except OSError as problem:
                self.close()
                raise _cannot_listen(listener, problem, opened) from None
            opened.append(listener._replace(port=sock.getsockname()[1]))
        return opened

    def accept_on(self, names: Iterable[str]) -> None:
        """Begin to accept the connections of these listeners."""
        wanted = set(names)
        for sock in [sock for sock, name in self._listening.items() if name in wanted]:
            self._resume(sock)

    def close(self) -> None:
        for sock in self._listening:
            self._loop.remove_reader(sock)
            sock.close()
        self._listening = {}

    def close_waiting(self, names: set[str]) -> None:
        """Close the connections that wait at these listeners. Any thread may call this."""
        for sock, name in self._listening.copy().items():
            with suppress(OSError):
                for _ in range(socket.SOMAXCONN if name in names else 0):
                    sock.accept()[0].close()

    def _accept(self, listening: socket.socket, listener: str) -> None:
        for _ in range(_ACCEPTED_PER_TURN):
            if pause_ms := self._pause_ms(listener):
                self._pause(listening, pause_ms)
                return
            try:
                sock, address = listening.accept()
            except BlockingIOError:
                return
            except OSError as problem:
                if problem.errno in _OUT_OF_DESCRIPTORS:
                    self._on_accept_error(listening, problem)
                return
            self._admit(sock, address[0], address[1], listener, sock.fileno())

    def _on_accept_error(self, listening: socket.socket, problem: OSError) -> None:
        """Out of descriptors: leave the peers in the backlog for a second instead of spinning."""
        self._log_event(
            "limits", f"Cannot accept connections: {problem.strerror}. Raise the limit of open files (ulimit -n)"
        )
        self._pause(listening, 1000)

    def _pause(self, listening: socket.socket, pause_ms: float) -> None:
        self._loop.remove_reader(listening)
        self._loop.call_later(pause_ms / 1000, self._resume, listening)

    def _resume(self, listening: socket.socket) -> None:
        if listening in self._listening:
            self._loop.add_reader(listening, self._accept, listening, self._listening[listening])


class CannotListen(UsageError):
    """The socket of a listener cannot be opened on `port`."""

    port = 0


def _cannot_listen(listener: ListenerAddress, problem: OSError, opened: Sequence[ListenerAddress]) -> UsageError:
    hint = f"check that this user may open the port of listener {listener.name}, and "
    hint += "that its host is an address of this machine"
    if problem.errno == errno.EADDRINUSE and any(one.port == listener.port for one in opened):
        hint = f"give listener {listener.name} another port: two listeners of this node have the same port"
    elif problem.errno == errno.EADDRINUSE:
        hint = f"stop the program that uses port {listener.port}, or give listener {listener.name} another port"
    error = CannotListen(f"cannot listen on {listener.host}:{listener.port}: {problem.strerror or problem}", hint)
    error.port = listener.port
    return error
