"""The client's requests of a SASL login: SaslHandshake names the mechanism, then SaslAuthenticate carries its tokens
(KIP-152). No sockets here.

    exchange = SaslExchange(login, "kafka.example", "broker 1")
    request = exchange.begin()                   # after the versions are negotiated
    while request is not None:
        request = exchange.proceed(response)     # the response to the last request

Then `lifetime_ms` is how long the login is valid (KIP-368; 0: as long as the connection).
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from logctl.common.errors import AccessDenied, LogctlError, Unreachable, UsageError
from logctl.wire import errors
from logctl.wire.messages.sasl_authenticate import SaslAuthenticateRequest
from logctl.wire.messages.sasl_handshake import SaslHandshakeRequest
from logctl.wire.schema import Message

if TYPE_CHECKING:
    from logctl.security.sasl.client import Dialogue, SaslLogin


class LoginThrottled(Unreachable):
    """The broker limits the rate of new connections, and may accept the same login later."""


class SaslExchange:
    """One login to the broker at `host`; `peer` names it in messages."""

    def __init__(self, login: SaslLogin, host: str, peer: str) -> None:
        self._login = login
        self._host = host
        self._peer = peer
        self._tokens: Dialogue
        self._chosen = False
        self.lifetime_ms = 0

    def begin(self) -> Message:
        """The first request. May wait for a KDC or an identity provider. Raises LogctlError."""
        self._tokens = self._login.dialogue(self._host)
        return SaslHandshakeRequest(mechanism=self._login.mechanism)

    def proceed(self, response: Any) -> Message | None:
        """The next request; None when the login is complete. Raises AccessDenied, or UsageError when the listener does
        not use SASL."""
        if not self._chosen:
            self._check_choice(response)
            self._chosen = True
            return SaslAuthenticateRequest(auth_bytes=self._tokens.first())
        if response.error_code:
            raise self._refused(response)
        self.lifetime_ms = getattr(response, "session_lifetime_ms", 0)
        try:
            token = self._tokens.respond(bytes(response.auth_bytes))
        except AccessDenied as error:
            raise AccessDenied(f"{self._peer}: {error.message}", error.hint) from None
        return None if token is None else SaslAuthenticateRequest(auth_bytes=token)

    def _check_choice(self, response: Any) -> None:
        code, mechanism = response.error_code, self._login.mechanism
        if code == errors.UNSUPPORTED_SASL_MECHANISM:
            offered = ", ".join(response.mechanisms) or "none"
            raise _named(
                AccessDenied(
                    f"{self._peer}: the listener does not offer {mechanism}; it offers {offered}",
                    "set sasl.mechanism to a mechanism that the listener offers",
                ),
                code,
            )
        if code == errors.ILLEGAL_SASL_STATE:
            raise _named(
                UsageError(
                    f"{self._peer}: the listener does not use SASL",
                    "set security.protocol to PLAINTEXT, or to SSL if the listener uses TLS",
                ),
                code,
            )
        if code:
            raise self._refused(response)

    def _refused(self, response: Any) -> LogctlError:
        info = errors.describe(response.error_code)
        said = getattr(response, "error_message", None) or info.meaning
        if "Too many connects" in said:  # Amazon MSK has no error code for this
            return LoginThrottled(f"{self._peer}: the broker limits the rate of new connections: {said}")
        return _named(
            AccessDenied(
                f"{self._peer}: {self._login.user!r} could not log in with {self._login.mechanism}: {said}",
                self._login.refusal_hint,
            ),
            response.error_code,
        )


def _named(error: LogctlError, code: int) -> LogctlError:
    error.kafka_name = errors.describe(code).name
    return error
