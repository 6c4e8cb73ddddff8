"""Assembles frames that arrive in pieces, and refuses frames of an invalid size.

An unfinished frame lies in `connection.own[:connection.filled]`, a buffer that grows under the budget of `buffers.py`.
The frames of a muted connection wait there too.
"""

from __future__ import annotations

from fcntl import ioctl
from struct import Struct
from termios import FIONREAD
from typing import TYPE_CHECKING, Final

from logctl.engine.network.buffers import SMALL_BYTES, capacity

if TYPE_CHECKING:
    from logctl.engine.network.connection import Connection

FRAME_LENGTH: Final = Struct(">i")
_HTTP_VERBS: Final = (b"GET ", b"HEAD", b"POST", b"PUT ", b"DELE", b"OPTI", b"PATC", b"CONN", b"TRAC", b"PRI ")


def announced_bytes(view: memoryview, start: int = 0) -> int:
    """Return the size that the frame at `start` announces, including its length field."""
    size: int = FRAME_LENGTH.unpack_from(view, start)[0]
    return 4 + size


def receive_into_own(connection: Connection) -> None:
    """Receive into the connection's own buffer, and handle the frames that are complete."""
    assert connection.own is not None
    if connection.filled == len(connection.own) and not _grow(connection):
        return
    own, filled = connection.own, connection.filled
    end = announced_bytes(own) if filled >= 4 else 0
    if end <= filled:
        end = len(own)
    count = connection.receive(own[filled:end])
    if not count:
        connection.close()
        return
    connection.server.metrics.bytes_in += count
    connection.active_ms = connection.server.now_ms
    connection.filled += count
    consume_own(connection)
    if len(own) > SMALL_BYTES:
        connection.server.received_large(count)


def consume_own(connection: Connection) -> None:
    """Handle what the connection's own buffer holds, unless the connection is muted."""
    own = connection.own
    if own is None or connection.closed:
        return
    if connection.muted:
        _pause_if_full(connection)
        return
    rest = connection.consume(own, 0, connection.filled)
    if connection.closed:
        return
    if rest:
        end, connection.own, connection.filled = connection.filled, None, 0
        connection.server.spent.append(own)
        connection.server.buffers.done(connection)
        if rest < end:
            keep_unfinished(connection, own, rest, end)
        else:
            connection.server.patience.pop(connection, None)
    else:
        connection.server.patience.setdefault(connection, connection.server.now_ms)


def keep_unfinished(connection: Connection, view: memoryview, start: int, end: int) -> None:
    """Move the unhandled bytes `view[start:end]` to a buffer of the connection's own."""
    arrived = end - start
    frame_bytes = max(arrived, announced_bytes(view, start) if arrived >= 4 else 4)
    connection.own = own = connection.server.buffers.take(_arrived(connection, arrived, frame_bytes), frame_bytes)
    own[:arrived] = view[start:end]
    connection.filled = arrived
    connection.server.patience[connection] = connection.server.now_ms


def _grow(connection: Connection) -> bool:
    """Make room in the connection's own buffer; False when nothing may be received into the buffer now."""
    own, filled, buffers = connection.own, connection.filled, connection.server.buffers
    assert own is not None
    frame_bytes = announced_bytes(own)
    if connection.muted or frame_bytes <= filled:  # a whole frame: unmuted in this tick, and not resumed yet
        consume_own(connection)
        return False
    arrived = _arrived(connection, filled, frame_bytes)
    if not buffers.allows(connection, capacity(arrived, frame_bytes) - filled):
        connection.pause()
        return False
    connection.own = bigger = buffers.take(arrived, frame_bytes)
    bigger[:filled] = own
    buffers.give(own)
    return True


def _arrived(connection: Connection, received: int, frame_bytes: int) -> int:
    """Return how many bytes of a frame have arrived, including those of a large frame that the kernel still holds."""
    if frame_bytes <= SMALL_BYTES or connection.muted:
        return received
    waiting = int.from_bytes(ioctl(connection.sock, FIONREAD, bytes(4)), "little")
    return min(received + waiting, frame_bytes)


def _pause_if_full(connection: Connection) -> None:
    if connection.own is not None and connection.filled == len(connection.own):
        connection.pause()


def refuse_size(connection: Connection, view: memoryview, position: int, end: int, size: int) -> None:
    """Close a connection whose frame announces an invalid size, and log the likely reason."""
    first = bytes(view[position : min(end, position + 4)])
    if first[:2] == b"\x16\x03":
        connection.cut("speaks TLS, but this listener expects the Kafka protocol in plain text")
    elif first in _HTTP_VERBS:
        connection.cut("speaks HTTP, but this listener expects the Kafka protocol")
    elif size > connection.server.limits.request_max_bytes:
        limit = connection.server.limits.request_max_bytes
        connection.cut(f"announced a request of {size} bytes; socket.request.max.bytes allows {limit}")
    else:
        connection.cut(f"announced a request of {size} bytes, which is not a valid size")
