"""A simulated network: the server's end of a connection behaves like a socket, the client's end calls callbacks.

Bytes arrive in order and in pieces, after a delay chosen by the seed. What was sent before a process ended still
arrives, followed by the end of the stream.

Between machines lie *cables*, one for each direction. A cable that is cut holds its traffic until it is mended, as with
retransmissions of TCP. A connection closed meanwhile may leave bytes behind that arrive long afterwards.
"""

from __future__ import annotations

import errno
from collections import deque
from collections.abc import Callable
from random import Random
from typing import Protocol

from logctl.engine.network.event_loop import asyncio

_SLOWEST_S = 0.004


class Cable:
    """One direction between two machines, for all connections between them."""

    def __init__(self) -> None:
        self.slowest_s = _SLOWEST_S
        self._is_cut = False
        self._held: list[NetworkDirection] = []

    @property
    def is_cut(self) -> bool:
        return self._is_cut

    @property
    def delay_s(self) -> float:
        """The longest delay."""
        return self.slowest_s

    def cut(self) -> None:
        self._is_cut = True

    def mend(self) -> None:
        self._is_cut = False
        held, self._held = self._held, []
        for direction in held:
            direction.go_on()

    def hold(self, direction: NetworkDirection) -> None:
        self._held.append(direction)


class ReplicationCable(Cable):
    """The part of a cable that replica fetches use, which can be cut separately."""

    def __init__(self, cable: Cable) -> None:
        super().__init__()
        self.cable = cable

    @property
    def is_cut(self) -> bool:
        return self._is_cut or self.cable.is_cut

    @property
    def delay_s(self) -> float:
        return max(self.slowest_s, self.cable.slowest_s)

    def hold(self, direction: NetworkDirection) -> None:
        if self._is_cut:
            super().hold(direction)
        else:
            self.cable.hold(direction)


class NetworkDirection:
    """One direction of a connection: delivers in the order of sending, after a delay."""

    def __init__(self, loop: asyncio.AbstractEventLoop, random: Random, cable: Cable) -> None:
        self._loop = loop
        self._random = random
        self._cable = cable
        self._last_s = 0.0
        self._travelling: deque[Callable[[], None]] = deque()

    def later(self, deliver: Callable[[], None]) -> None:
        """Call `deliver` once everything sent before has arrived."""
        self._last_s = max(self._last_s, self._loop.time() + self._random.random() * self._cable.delay_s)
        self._travelling.append(deliver)
        self._loop.call_at(self._last_s, self._arrive)

    def lose(self) -> None:
        """Drop what has not arrived."""
        self._travelling.clear()

    def go_on(self) -> None:
        self._loop.call_soon(self._arrive)

    def _arrive(self) -> None:
        """The loop does not keep the order of callbacks that are due at the same time; a connection must."""
        if self._cable.is_cut:
            self._cable.hold(self)
        elif self._travelling:
            self._travelling.popleft()()


class RemoteEnd(Protocol):
    """The peer of a `ServerEnd`."""

    def arriving(self, data: bytes) -> None: ...
    def ending(self) -> None: ...


class SocketEnd:
    """A socket for the engine. `reader` and `writer` are the registered callbacks; they return False while the process
    is suspended, and are called again when it resumes."""

    def __init__(self, loop: asyncio.AbstractEventLoop, random: Random) -> None:
        self.reader: Callable[[], bool] | None = None
        self.writer: Callable[[], bool] | None = None
        self._loop = loop
        self._random = random
        self._arrived = bytearray()
        self._ended = False
        self._closed = False
        self._awake = False

    # Called by the network.

    def arrive(self, data: bytes) -> None:
        self._arrived += data
        self.wake()

    def end(self) -> None:
        """The peer has closed the connection."""
        self._ended = True
        self.wake()

    def wake(self) -> None:
        """Call the reader as long as there is something to read, as a level-triggered poll does."""
        if not self._awake and (self.reader or self.writer):
            self._awake = True
            self._loop.call_soon(self._call)

    def _call(self) -> None:
        self._awake = False
        if self.reader is not None and (self._arrived or self._ended) and not self.reader():
            return
        if self.writer is not None and not self.writer():
            return
        if self.writer is not None or (self.reader is not None and (self._arrived or self._ended)):
            self.wake()

    # Methods of a socket.

    def close(self) -> None:
        raise NotImplementedError

    def setblocking(self, flag: bool) -> None:
        pass

    def setsockopt(self, level: int, option: int, value: int) -> None:
        pass

    def recv_into(self, view: memoryview) -> int:
        assert len(view), "a socket returns 0 for an empty buffer, which would be taken for the end of the connection"
        if not self._arrived:
            if self._ended:
                return 0
            raise BlockingIOError
        count = min(len(view), len(self._arrived))
        if self._random.random() < 0.1:
            count = self._random.randint(1, count)
        view[:count] = self._arrived[:count]
        del self._arrived[:count]
        return count


class ServerEnd(SocketEnd):
    """The accepted end."""

    client: RemoteEnd

    def send(self, data: bytes | memoryview, flags: int = 0) -> int:
        if self._ended or self._closed:
            raise BrokenPipeError
        count = len(data)
        if count > 1 and self._random.random() < 0.05:
            count = self._random.randint(1, count)
        self.client.arriving(bytes(data[:count]))
        return count

    def fail(self) -> None:
        """Break the connection, for both ends."""
        if not self._closed:
            self.end()
            self.client.ending()

    def sendmsg(self, buffers: list[bytes], ancillary: tuple[()], flags: int = 0) -> int:
        return self.send(b"".join(buffers), flags)

    def close(self) -> None:
        if not self._closed:
            self._closed = True
            self.reader = self.writer = None
            self.client.ending()


class ClientEnd:
    """`received` gets the bytes; `ended` is called once when the server closes the connection first."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        random: Random,
        server: ServerEnd,
        received: Callable[[bytes], None],
        ended: Callable[[], None],
        cables: tuple[Cable, Cable],
    ) -> None:
        """`cables`: to the server and back."""
        self._there = NetworkDirection(loop, random, cables[0])
        self._back = NetworkDirection(loop, random, cables[1])
        self._server = server
        self._received = received
        self._ended = ended
        self.open = True
        server.client = self

    def send(self, data: bytes) -> None:
        self._there.later(lambda: self._server.arrive(data))

    def close(self) -> None:
        """Close: what the server sends from now on is lost."""
        if self.open:
            self.open = False
            self._there.later(self._server.end)

    def abort(self) -> None:
        """Close, and drop what has not arrived."""
        if self.open:
            self._there.lose()
            self.close()

    def arriving(self, data: bytes) -> None:
        self._back.later(lambda: self._received(data) if self.open else None)

    def ending(self) -> None:
        self._back.later(self._end)

    def _end(self) -> None:
        if self.open:
            self.open = False
            self._ended()


class OutgoingEnd(SocketEnd):
    """The end of a node that connects to another: a socket that becomes writable once the connection is accepted.

    `reach` is called when the connection request arrives: it returns the server's end, or None when no process listens.
    """

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        random: Random,
        cables: tuple[Cable, Cable],
        reach: Callable[[], ServerEnd | None],
        *,
        lingers: bool,
    ) -> None:
        """`lingers`: what was sent before the connection was closed may still arrive."""
        super().__init__(loop, random)
        self._lingers = lingers
        self._cables = cables
        self._there = NetworkDirection(loop, random, cables[0])
        self._back = NetworkDirection(loop, random, cables[1])
        self._server: ServerEnd | None = None
        self._problem: int | None = None
        self._there.later(lambda: self._arrive_there(reach))

    def _arrive_there(self, reach: Callable[[], ServerEnd | None]) -> None:
        self._server = server = reach()
        if server is not None:
            server.client = self
        self._back.later(lambda: self._answered(0 if server is not None else errno.ECONNREFUSED))

    def _answered(self, problem: int) -> None:
        self._problem = problem
        self.wake()

    def wake(self) -> None:
        if self._problem is not None and not self._closed:
            super().wake()

    def arriving(self, data: bytes) -> None:
        self._back.later(lambda: self.arrive(data))

    def ending(self) -> None:
        self._back.later(self.end)

    def keep_alive(self, was_lost: bool = False) -> None:
        """Send a TCP keepalive every second; the connection times out when the previous keepalive was lost."""
        if self._closed:
            return
        if was_lost:
            self._problem = errno.ETIMEDOUT
            self.end()
        else:
            is_lost = self._problem == 0 and any(cable.is_cut for cable in self._cables)
            self._loop.call_later(1.0, self.keep_alive, is_lost)

    def recv_into(self, view: memoryview) -> int:
        if self._problem == errno.ETIMEDOUT:
            raise TimeoutError(errno.ETIMEDOUT, "Connection timed out")
        return super().recv_into(view)

    def getsockopt(self, level: int, option: int) -> int:
        return self._problem or 0

    def send(self, data: bytes | bytearray) -> int:
        if self._ended or self._closed:
            raise BrokenPipeError(errno.EPIPE, "Broken pipe")
        sent = bytes(data)
        self._there.later(lambda: self._deliver(sent))
        return len(sent)

    def sendmsg(self, parts: list[memoryview]) -> int:
        return self.send(b"".join(parts))

    def _deliver(self, data: bytes) -> None:
        if self._server is not None:
            self._server.arrive(data)

    def close(self) -> None:
        """Sent bytes that have not arrived are dropped, unless they linger."""
        if self._closed:
            return
        self._closed = True
        self.reader = self.writer = None
        if not self._lingers or self._random.random() < 0.5:
            self._there.lose()
        self._there.later(self._finish)

    def _finish(self) -> None:
        if self._server is not None:
            self._server.end()
