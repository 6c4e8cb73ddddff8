"""The server's side of SASL on one connection, without the socket (KIP-43, KIP-152, KIP-368).

    SaslHandshake       `choose` a mechanism
    SaslAuthenticate    `respond` to the client's tokens, until the login is complete or raises LoginFailed
    later               the same again, before the session ends, by the same user with the same mechanism

`LoginRules` are what a listener offers. The reason of a failure is the same for an unknown user and a wrong password.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from types import MappingProxyType
from typing import NamedTuple, Protocol

from logctl.security.secrets import Secret, same_secret


class LoginFailed(Exception):
    """The login is refused; the text is for the client."""


class Authenticated(NamedTuple):
    """The result of a login. `expires_ms`: the end of its credential. `token_id`: that of a delegation token."""

    user: str
    expires_ms: int | None = None
    token_id: str = ""


class ServerExchange(Protocol):
    """One login by one mechanism. `result` is set once it has succeeded. `respond` raises ValueError for whatever is no
    proof, or LoginFailed where the client may learn the reason."""

    result: Authenticated | None

    def respond(self, token: bytes, now_ms: int) -> bytes: ...


class LoginRules(NamedTuple):
    """`mechanisms`: by name, what begins a login. `session_max_ms`: by mechanism, after which a client must log in
    again; 0 for never."""

    mechanisms: Mapping[str, Callable[[], ServerExchange]]
    session_max_ms: Mapping[str, int] = MappingProxyType({})


class LoginSession:
    """The logins of one connection."""

    def __init__(self, rules: LoginRules) -> None:
        self.rules = rules
        self.user: str | None = None
        """The user who has logged in."""
        self.credential: Authenticated | None = None
        """The result of the last login."""
        self.failure = ""
        """Why the last login was refused."""
        self.ends_ms: int | None = None
        """When the client must have logged in again."""
        self.mechanism = ""
        self._exchange: ServerExchange | None = None

    @property
    def by_token(self) -> bool:
        return self.credential is not None and bool(self.credential.token_id)

    @property
    def failed(self) -> bool:
        return bool(self.failure)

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
            self.failure = "the listener does not offer the requested SASL mechanism"
            return False
        if self.user is not None and mechanism != self.mechanism:
            self.failure = "re-authentication must use the mechanism of the connection's first login"
            return False
        self.mechanism = mechanism
        self._exchange = self.rules.mechanisms[mechanism]()
        return True

    @property
    def chosen(self) -> bool:
        """A mechanism was chosen, and its exchange is not complete."""
        return self._exchange is not None

    def respond(self, token: bytes, now_ms: int, wall_ahead_ms: int = 0) -> bytes:
        """The answer to a token of the client. Sessions run on the clock of `now_ms`; tokens expire by the wall clock,
        which is `wall_ahead_ms` ahead. Raises LoginFailed."""
        exchange = self._exchange
        assert exchange is not None
        try:
            answer = exchange.respond(token, now_ms + wall_ahead_ms)
        except ValueError:
            raise self._refused(f"invalid credentials with SASL mechanism {self.mechanism}") from None
        except LoginFailed as failure:
            raise self._refused(str(failure)) from None
        if exchange.result is not None:
            self._begin_session(exchange.result, now_ms, wall_ahead_ms)
        return answer

    def _begin_session(self, result: Authenticated, now_ms: int, wall_ahead_ms: int) -> None:
        if self.user not in (None, result.user):
            raise self._refused("re-authentication must be by the user of the connection's first login")
        expires_ms = None if result.expires_ms is None else result.expires_ms - wall_ahead_ms
        if expires_ms is not None and expires_ms <= now_ms:
            raise self._refused("the token used for the SASL login has expired")
        self.user, self.credential, self._exchange = result.user, result, None
        session_max_ms = self.rules.session_max_ms.get(self.mechanism, 0)
        latest_ms = now_ms + session_max_ms if session_max_ms > 0 else None
        self.ends_ms = min((end for end in (latest_ms, expires_ms) if end is not None), default=None)

    def _refused(self, reason: str) -> LoginFailed:
        self.failure, self._exchange = reason, None
        return LoginFailed(f"Authentication failed: {reason}")


class PlainServer:
    """PLAIN (RFC 4616): one token with name and password. An authorization id other than the name is refused."""

    def __init__(self, users: Mapping[str, Secret]) -> None:
        self.result: Authenticated | None = None
        self._users = users

    def respond(self, token: bytes, now_ms: int) -> bytes:
        acting_as, user, password = token.decode().split("\0")
        known = self._users.get(user)
        right = same_secret(known or Secret(""), password)
        if known is None or not right or not user or acting_as not in ("", user):
            raise ValueError
        self.result = Authenticated(user)
        return b""
