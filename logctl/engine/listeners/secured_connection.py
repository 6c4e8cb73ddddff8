"""A connection to a listener with TLS, a login, or both. After these it is the same as a plain one.

The TLS handshake runs within `readable`, a step for each event of the socket. Before a login (SASL) only ApiVersions,
SaslHandshake and SaslAuthenticate are decoded, and only small requests. Both must be complete after
`Limits.first_byte_ms`.

The principal is the user who has logged in, or what the listener's rules make of the client certificate.

A failed login is answered after a delay, and the connection closed. A session with an end (KIP-368) is not cut off at
that moment: the next request that does not renew it closes the connection. A session whose credential is removed ends
at once.
"""

from __future__ import annotations

import socket
import ssl
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.listeners.tls_stream import HANDSHAKE_RECORD, NotTls, TlsStream
from logctl.engine.network import sender
from logctl.engine.network.connection import Connection
from logctl.engine.network.framing import announced_bytes
from logctl.security import distinguished_name
from logctl.security.sasl.login_session import LoginSession
from logctl.wire.api import API

if TYPE_CHECKING:
    from logctl.engine.broker.request import Peer, Request
    from logctl.engine.listeners.secured_listener import SecuredListener
    from logctl.engine.network.event_loop import asyncio
    from logctl.engine.network.server import Server

_BEFORE_LOGIN: Final = frozenset((17, 18, 36))
"""SaslHandshake, ApiVersions, SaslAuthenticate."""


class SecuredConnection(Connection):
    """See the module's description."""

    __slots__ = ("_ending", "_listener", "_stream", "_timer")

    def __init__(self, server: Server, sock: socket.socket, peer: Peer, listener: SecuredListener) -> None:
        super().__init__(server, sock, peer)
        self._listener = listener
        self._ending = False
        """The connection is closed when the response to a failed login is sent."""
        self._stream: TlsStream | None = None
        if listener.context is not None:
            self._stream = TlsStream(sock, listener.context, listener.excluded_suites)
            self.receive, self.transmit = self._receive_records, self._stream.transmit
        if listener.accepts_plaintext:
            self.receive = self._receive_first
        if listener.mechanisms is not None:
            peer.login = LoginSession(listener.mechanisms.rules(server.broker))
        self._timer: asyncio.TimerHandle | None = server.loop.call_later(
            server.limits.first_byte_ms / 1000, self._time_is_up
        )

    def _time_is_up(self) -> None:
        what = "log in" if self._stream is None or self._stream.established else "complete the TLS handshake"
        self.cut(f"did not {what} in {self.server.limits.first_byte_ms / 1000:g} seconds")

    def _stop_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    # TLS.

    def readable(self) -> None:
        """Also reads what the stream has decrypted already, which no event of the socket announces."""
        super().readable()
        while self._stream is not None and self._stream.more and self.reading and not self.closed:
            super().readable()

    def resume(self) -> None:
        super().resume()
        if self._stream is not None and self._stream.more and self.reading:
            self.server.loop.call_soon(self._read_on)

    def _read_on(self) -> None:
        if self.reading and not self.closed:
            self.server.tick_soon()
            self.readable()

    def _receive_first(self, into: memoryview) -> int:
        """With `ssl.mode` the first byte decides: as the length of a request, that of TLS would mean 369 MB."""
        first = self.sock.recv(1, socket.MSG_PEEK)
        if not first or first[0] == HANDSHAKE_RECORD:
            self.receive = self._receive_records
        else:
            self.receive, self.transmit = self.sock.recv_into, sender.transmit
            self._stream = self.peer.login = None
            self._stop_timer()
            self.server.log_event(
                "plaintext", f"Listener {self.peer.listener} accepted a connection from {self.peer.host} without TLS"
            )
        return self.receive(into)

    def _receive_records(self, into: memoryview) -> int:
        """As `socket.recv_into`, for what TLS has decrypted."""
        stream = self._stream
        assert stream is not None
        if stream.established:
            return stream.receive(into)
        try:
            return stream.receive(into)
        except NotTls:
            self.cut("does not speak TLS, which this listener requires")
            raise BlockingIOError from None
        except ssl.SSLError as error:
            self.cut(f"did not complete the TLS handshake ({_reason(error)})")
            raise BlockingIOError from None
        finally:
            if not self.closed:
                self.send([])
                if stream.established:
                    self._identify(stream.certificate())

    def _identify(self, certificate: bytes | None) -> None:
        """The handshake is complete."""
        if self.peer.login is not None:
            return
        self._stop_timer()
        if certificate is None:
            return
        subject = distinguished_name.subject(certificate)
        name = self._listener.rules.name_of(subject)
        if name is None:
            self.cut(f"has the certificate subject {subject!r}, which matches no rule of ssl.principal.mapping.rules")
        else:
            self.peer.principal = f"User:{name}"

    # The login.

    def consume(self, view: memoryview, position: int, end: int) -> int:
        login = self.peer.login
        if login is not None and login.user is None and end - position >= 4:
            size = announced_bytes(view, position) - 4
            if size > self._listener.login_bytes_max:
                self.cut(f"announced a request of {size} bytes before logging in, above sasl.server.max.receive.size")
                return end
        return super().consume(view, position, end)

    def _handle(self, view: memoryview, start: int, stop: int) -> None:
        login = self.peer.login
        if login is None:
            super()._handle(view, start, stop)
            return
        key = int.from_bytes(view[start : start + 2], "big")
        if key not in _BEFORE_LOGIN and not login.is_valid(self.server.now_ms):
            name = API[key].name if key in API else f"API {key}"
            ended = "after its re-authentication failed" if login.failed else "after its SASL session expired"
            self.cut(f"asked for {name} {'before logging in' if login.user is None else ended}")
            return
        super()._handle(view, start, stop)
        if login.user is not None and key == _SASL_AUTHENTICATE and not login.failed and not self.closed:
            self._begin_session(login)

    def _begin_session(self, login: LoginSession) -> None:
        self._stop_timer()
        self.server.loop.call_soon(self.end_removed_login)  # the credential was read at the login's first message
        if login.ends_ms is not None:
            delay_ms = login.ends_ms - self.server.now_ms
            self._timer = self.server.loop.call_later(delay_ms / 1000, self.forget_paths)

    def end_removed_login(self) -> None:
        """Close the connection if the credential of its login is gone."""
        login, mechanisms = self.peer.login, self.server.secured[self._listener.name].mechanisms
        if login is None or login.credential is None or mechanisms is None:
            return
        if not mechanisms.has_credential(self.server.broker, login.mechanism, login.credential):
            self.cut(f"has logged in as {login.user} with a credential that was removed")

    def place(self, request: Request[Any], answer: Any) -> None:
        """Hold back the answer to a failed login."""
        login = self.peer.login
        if login is None or not login.failed or self._ending:
            super().place(request, answer)
            return
        self.parked = request
        peer = self.peer
        self.server.log_event(
            "login", f"{peer.host}:{peer.port} could not log in at listener {peer.listener}: {login.failure}"
        )
        self._stop_timer()
        self._timer = self.server.loop.call_later(self._listener.failure_delay_ms / 1000, self._refuse, request, answer)

    def _refuse(self, request: Request[Any], answer: Any) -> None:
        self.parked = None
        self._ending = True
        self.server.tick_soon()
        self.place(request, answer)

    def _note_unsent(self) -> None:
        super()._note_unsent()
        if self._ending and self.idle:
            self.close()

    # The end.

    def close(self) -> None:
        if not self.closed:
            self._stop_timer()
            if self._stream is not None:
                self._stream.end()
        super().close()


_SASL_AUTHENTICATE: Final = 36


def _reason(error: ssl.SSLError) -> str:
    return (getattr(error, "reason", None) or str(error)).lower().replace("_", " ")
