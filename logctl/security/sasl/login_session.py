"""The server's side of SASL on one connection, without the socket (KIP-43, KIP-152, KIP-368).

    SaslHandshake       `choose` a mechanism
    SaslAuthenticate    `respond` to the client's tokens, until the login is complete or raises LoginFailed
    later               the same again, before the session ends, by the same user with the same mechanism

`LoginRules` are what a listener offers. The reason of a failure is the same for an unknown user and a wrong password.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import NamedTuple, Protocol

from logctl.security.sasl.scram_server import ScramCredential, ScramServer
from logctl.security.secrets import Secret, same_secret


class LoginFailed(Exception):
    """The login is refused; the text is for the client."""


class LoginRules(NamedTuple):
    """`plain_users`: passwords by name, for PLAIN. `credential(user, mechanism)`: what is stored for SCRAM.
    `session_max_ms`: after which a client must log in again; 0 for never."""

    mechanisms: tuple[str, ...]
    plain_users: Mapping[str, Secret]
    credential: Callable[[str, str], ScramCredential | None]
    fresh_nonce: Callable[[], str]
    secret: bytes
    """Unknown users get a salt made of it, so that they look like known ones."""
    session_max_ms: int = 0


class _Exchange(Protocol):
    """`user` is set once the exchange has succeeded. `respond` raises ValueError for whatever is no proof."""

    user: str | None

    def respond(self, token: bytes) -> bytes: ...


class LoginSession:
    """The logins of one connection."""

    def __init__(self, rules: LoginRules) -> None:
        self.rules = rules
        self.user: str | None = None
        """The user who has logged in."""
        self.failed = False
        self.ends_ms: int | None = None
        """When the client must have logged in again."""
        self._mechanism = ""
        self._exchange: _Exchange | None = None

    @property
    def may_begin(self) -> bool:
        """A login fits now: the first, or the renewal of a session with an end."""
        return self._exchange is None and not self.failed and (self.user is None or self.ends_ms is not None)

    def is_valid(self, now_ms: int) -> bool:
        """Whether the user may use the connection."""
        return self.user is not None and not self.failed and (self.ends_ms is None or now_ms < self.ends_ms)

    def choose(self, mechanism: str) -> bool:
        """Begin a login. False when the listener does not offer the mechanism."""
        if mechanism not in self.rules.mechanisms:
            self.failed = True
            return False
        if self.user is not None and mechanism != self._mechanism:
            self.failed = True
            return False
        self._mechanism = mechanism
        self._exchange = _exchange(mechanism, self.rules)
        return True

    @property
    def chosen(self) -> bool:
        """A mechanism was chosen, and its exchange is not complete."""
        return self._exchange is not None

    def respond(self, token: bytes, now_ms: int) -> bytes:
        """The answer to a token of the client. Raises LoginFailed."""
        exchange = self._exchange
        assert exchange is not None
        try:
            answer = exchange.respond(token)
        except ValueError:
            reason = f"Authentication failed: invalid credentials with SASL mechanism {self._mechanism}"
            raise self._refused(reason) from None
        if exchange.user is not None:
            if self.user not in (None, exchange.user):
                raise self._refused("Authentication failed: a session is renewed by the user who has begun it")
            self.user, self._exchange = exchange.user, None
            self.ends_ms = now_ms + self.rules.session_max_ms if self.rules.session_max_ms else None
        return answer

    def _refused(self, reason: str) -> LoginFailed:
        self.failed, self._exchange = True, None
        return LoginFailed(reason)


def _exchange(mechanism: str, rules: LoginRules) -> _Exchange:
    if mechanism == "PLAIN":
        return PlainServer(rules.plain_users)
    return ScramServer(mechanism, lambda user: rules.credential(user, mechanism), rules.fresh_nonce(), rules.secret)


class PlainServer:
    """PLAIN (RFC 4616): one token with name and password. An authorization id other than the name is refused."""

    def __init__(self, users: Mapping[str, Secret]) -> None:
        self.user: str | None = None
        self._users = users

    def respond(self, token: bytes) -> bytes:
        acting_as, user, password = token.decode().split("\0")
        known = self._users.get(user)
        right = same_secret(known or Secret(""), password)
        if known is None or not right or not user or acting_as not in ("", user):
            raise ValueError
        self.user = user
        return b""
