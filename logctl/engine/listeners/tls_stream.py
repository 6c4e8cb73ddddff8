"""TLS on the server's side of a connection, without blocking.

Theory of operation
-------------------
OpenSSL works on memory here and never sees the socket: received records go into `_incoming`, and records to be sent
come out of `_outgoing`. So "wants to write" cannot stop a read, and a write never has to be repeated with the same
bytes. One call of the socket carries many records of 16 KiB.

Records are numbered when they are encrypted and must leave in that order: those that the socket did not take yet wait
in `_unsent`, and nothing else is encrypted before they have left.

What was received may hold more than was asked for (`more`). No event of the socket announces that, so the connection
has to ask again.
"""

from __future__ import annotations

import socket
import ssl
from typing import Any, Final

from logctl.engine.network import sender

_RECEIVED_BYTES: Final = 256 << 10
_ENCRYPTED_AT_ONCE_BYTES: Final = 128 << 10
HANDSHAKE_RECORD: Final = 0x16
_HANDSHAKE_FAILURE: Final = bytes.fromhex("15030300020228")
"""A fatal alert (RFC 8446, 6), sent in place of the ServerHello."""

_received: Final = memoryview(bytearray(_RECEIVED_BYTES))


class NotTls(OSError):
    """The first bytes are no TLS."""


class TlsStream:
    """TLS over a connected socket that does not block."""

    __slots__ = (
        "_begun", "_ended", "_excluded", "_incoming", "_outgoing", "_socket", "_tls", "_unsent", "established", "more",
    )  # fmt: skip

    def __init__(self, sock: socket.socket, context: ssl.SSLContext, excluded: frozenset[str] = frozenset()) -> None:
        """`excluded`: cipher suites that the context offers, and the settings do not allow."""
        self._excluded = excluded
        self._socket = sock
        self._incoming = ssl.MemoryBIO()
        self._outgoing = ssl.MemoryBIO()
        self._tls = context.wrap_bio(self._incoming, self._outgoing, server_side=True)
        self._unsent = memoryview(b"")
        self._begun = self._ended = False
        """The peer has closed the stream with an alert."""
        self.established = False
        """The handshake is complete."""
        self.more = False
        """Bytes were received that `receive` has not returned."""

    def receive(self, into: memoryview) -> int:
        """As `socket.recv_into`: 0 at the end of the stream. Raises BlockingIOError when no content was received,
        NotTls, ssl.SSLError. Records of TLS itself, such as those of the handshake, then wait for `transmit`."""
        if self.more:
            count = self._decrypt(into)
            if count or self._ended:
                return count
        received = self._socket.recv_into(_received)
        if not received:
            return 0
        if not self._begun and _received[0] != HANDSHAKE_RECORD:
            raise NotTls
        self._begun = True
        self._incoming.write(_received[:received])
        if not self.established:
            self._shake_hands()
        count = self._decrypt(into)
        if not count and not self._ended:
            raise BlockingIOError
        return count

    def _shake_hands(self) -> None:
        try:
            self._tls.do_handshake()
        except ssl.SSLWantReadError:
            cipher = self._tls.cipher() if self._excluded else None
            if cipher and cipher[0] in self._excluded:
                self._outgoing.read()
                self._outgoing.write(_HANDSHAKE_FAILURE)
                raise ssl.SSLError(0, "no shared cipher") from None
            raise BlockingIOError from None
        self.established = True

    def _decrypt(self, into: memoryview) -> int:
        tls, incoming = self._tls, self._incoming
        filled, size = 0, len(into)
        try:
            while filled < size and not self._ended and (incoming.pending or tls.pending()):
                count: Any = tls.read(size - filled, into[filled:])
                self._ended = not count
                filled += count
        except ssl.SSLWantReadError:
            pass
        except ssl.SSLZeroReturnError:
            self._ended = True
        self.more = self._ended or (filled == size and bool(incoming.pending or tls.pending()))
        return filled

    def certificate(self) -> bytes | None:
        """The peer's certificate in DER."""
        return self._tls.getpeercert(binary_form=True)

    def transmit(self, sock: socket.socket, parts: list[Any]) -> int:
        """As `sender.transmit`. An empty part is left while records are not sent, so that the list is not empty."""
        total = 0
        try:
            while total < sender.TURN_BYTES_MAX:
                if not self._unsent:
                    self._encrypt(parts)
                    if not self._unsent:
                        break
                sent = sock.send(self._unsent)
                self._unsent = self._unsent[sent:]
                total += sent
                if not (parts or self._unsent or self._outgoing.pending):
                    break
        except BlockingIOError:
            pass
        if self._unsent and not parts:
            parts.append(b"")
        return total

    def _encrypt(self, parts: list[Any]) -> None:
        if parts:
            plain = memoryview(sender.take(parts, _ENCRYPTED_AT_ONCE_BYTES))
            while plain:
                plain = plain[self._tls.write(plain) :]
        self._unsent = memoryview(self._outgoing.read())

    def end(self) -> None:
        """Send the alert that closes the stream, or the one behind an error, if the socket takes it."""
        try:
            if self.established and not self._unsent:
                self._tls.unwrap()
        except ssl.SSLError:
            pass
        try:
            if not self._unsent:
                self._socket.send(self._outgoing.read())
        except OSError:
            pass
