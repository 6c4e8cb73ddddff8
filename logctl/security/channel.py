"""The client's socket to a broker, plain or with TLS. Neither blocks: `BlockingIOError` means "not now" from both.

`Access` is what the listeners of a cluster require: TLS, a SASL login, both or neither. Use it with
`ClientConversation` (wire/connection) and `SaslExchange` (security/sasl/exchange).

`ssl` is imported by the first channel that needs it.
"""

from __future__ import annotations

import socket
from collections.abc import Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.common.errors import LogctlError
from logctl.common.system.sockets import first_bytes, send_parts
from logctl.security.route import DIRECT

if TYPE_CHECKING:
    import ssl

    from logctl.security.sasl.client import SaslLogin
    from logctl.security.tls import TlsSettings

_RECORDS_BYTES: Final = 64 << 10


class Access:
    """The route to a cluster's listeners, and what they require of a client. All connections share this object, which
    keeps the TLS context."""

    def __init__(self, tls: TlsSettings | None = None, login: SaslLogin | None = None) -> None:
        self.tls = tls
        self.login = login
        self.route = DIRECT
        self._contexts: list[ssl.SSLContext] = []

    def prepare(self) -> None:
        """Read what TLS needs from its files. Raises UsageError."""
        if self.tls is not None and not self._contexts:
            from logctl.security.tls import client_contexts

            self._contexts = client_contexts(self.tls)

    @property
    def key_count(self) -> int:
        """How many keys there are to try. Python does not report which authorities a broker accepts."""
        return len(self._contexts)

    def channel(self, plain: socket.socket, host: str, attempt: int = 0) -> Channel:
        """A channel over a connected socket to `host`. Each `attempt` shows the next key of the keystore."""
        if self.tls is None:
            return Channel(plain)
        self.prepare()
        return TlsChannel(plain, self._contexts[attempt % self.key_count], host, self.tls)


class Secured(NamedTuple):
    """What TLS negotiated: 'TLSv1.3', the cipher's name, and until when the broker's certificate is valid, in ms since
    1970; None when certificates are not checked. `certificate`: the broker's, in DER."""

    version: str
    cipher: str
    valid_until_ms: int | None
    certificate: bytes | None


class Channel:
    """A bare socket."""

    handshake_wants_write = False
    write_waits_for_read = False
    """Writing continues only after something was read: TLS requires it while it negotiates new keys."""

    def __init__(self, plain: socket.socket) -> None:
        self._socket = plain

    @property
    def has_more(self) -> bool:
        """Bytes were received that `receive` has not returned, and no event of the socket announces them."""
        return False

    def handshake(self) -> bool:
        """Continue the TLS handshake; True when it is complete."""
        return True

    def secured(self) -> Secured | None:
        return None

    def fileno(self) -> int:
        return self._socket.fileno()

    def receive(self, into: memoryview) -> int:
        """Bytes received; 0 at the end of the stream."""
        return self._socket.recv_into(into)

    def send(self, parts: Sequence[memoryview]) -> int:
        """How many bytes of the parts were sent, in order. The next call must begin with the rest."""
        return send_parts(self._socket, parts)

    def ended(self) -> bool:
        """Whether an idle connection was closed by the broker, or has bytes that answer no request."""
        try:
            return self._socket.recv(1, socket.MSG_PEEK) == b""
        except BlockingIOError:
            return False
        except OSError:
            return True

    def explain(self, error: OSError, place: str) -> LogctlError | None:
        """What the error means in TLS; None for errors of the socket itself."""
        return None

    def close(self) -> None:
        self._socket.close()


class TlsChannel(Channel):
    """A socket with TLS. OpenSSL requires the same bytes again after "not now": they are kept in `_offered`."""

    def __init__(self, plain: socket.socket, context: ssl.SSLContext, host: str, settings: TlsSettings) -> None:
        import ssl

        self._host = host
        self._identified = settings.identity is not None
        self._want_read, self._want_write = ssl.SSLWantReadError, ssl.SSLWantWriteError
        self._offered = b""
        self._greeting = b""
        self._done = False
        self._tls = context.wrap_socket(plain, server_hostname=host, do_handshake_on_connect=False)
        super().__init__(self._tls)

    @property
    def has_more(self) -> bool:
        return self._tls.pending() > 0

    def handshake(self) -> bool:
        self._look_ahead()
        try:
            self._tls.do_handshake()
        except self._want_read:
            self.handshake_wants_write = False
            return False
        except self._want_write:
            self.handshake_wants_write = True
            return False
        self._done = True
        return True

    def _look_ahead(self) -> None:
        """Keep the first bytes received, because the errors of OpenSSL do not contain them."""
        if not self._greeting:
            self._greeting = self._waiting()

    def _waiting(self) -> bytes:
        try:
            return socket.socket.recv(self._tls, 8, socket.MSG_PEEK)
        except OSError:
            return b""

    def _said_first(self) -> bytes:
        """The first bytes received. When they came after `_look_ahead`, OpenSSL has read the five bytes of a record's
        header; the rest of 'HTTP/1.1' is still recognised."""
        return b"HTTP/" if not self._greeting and self._waiting().startswith(b"1.") else self._greeting

    def secured(self) -> Secured:
        import ssl

        cipher = self._tls.cipher()
        until = (self._tls.getpeercert() or {}).get("notAfter")
        valid_until_ms = int(ssl.cert_time_to_seconds(until)) * 1000 if isinstance(until, str) else None
        certificate = self._tls.getpeercert(binary_form=True)
        return Secured(self._tls.version() or "", cipher[0] if cipher else "", valid_until_ms, certificate)

    def receive(self, into: memoryview) -> int:
        self.write_waits_for_read = False
        try:
            return self._tls.recv_into(into)
        except self._want_read, self._want_write:
            raise BlockingIOError from None

    def send(self, parts: Sequence[memoryview]) -> int:
        if not self._offered:
            self._offered = first_bytes(parts, _RECORDS_BYTES)
        try:
            taken = self._tls.send(self._offered)
        except self._want_write:
            raise BlockingIOError from None
        except self._want_read:
            self.write_waits_for_read = True
            raise BlockingIOError from None
        self._offered = b""
        return taken

    def ended(self) -> bool:
        try:
            return self._tls.recv(1) is not None  # the end, or a byte that answers nothing
        except self._want_read, self._want_write:
            return False
        except OSError:
            return True

    def explain(self, error: OSError, place: str) -> LogctlError | None:
        import ssl

        from logctl.security import tls_refusals

        if self._done and (isinstance(error, ssl.SSLEOFError) or not isinstance(error, ssl.SSLError)):
            error = self._last_words() or error
        if self._done and isinstance(error, ssl.SSLEOFError):
            return None
        if isinstance(error, ssl.SSLError):
            said = self._said_first()
            return tls_refusals.explain(error, place, self._host, identified=self._identified, greeting=said)
        return None if self._done else tls_refusals.hung_up(place)

    def _last_words(self) -> OSError | None:
        """The alert that may have come before the connection broke: in TLS 1.3 a certificate is refused after the
        handshake, when this side is writing already."""
        import ssl

        try:
            self._tls.recv(1)
        except ssl.SSLError as alert:
            return alert
        except OSError:
            pass
        return None
