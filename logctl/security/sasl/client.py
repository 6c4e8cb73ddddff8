"""The client's side of SASL: what every mechanism offers, and logins with a password. No sockets here.

PLAIN (RFC 4616) sends name and password as they are; SCRAM (`scram.py`) proves the knowledge of the password.
"""

from __future__ import annotations

from typing import Final, NamedTuple, Protocol

from logctl.common.errors import UsageError
from logctl.security.secrets import Secret

SPOKEN: Final = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER", "GSSAPI", "AWS_MSK_IAM")


class Dialogue(Protocol):
    """The tokens for the server: the first, and the one after each of its tokens; None when it is complete."""

    def first(self) -> bytes: ...

    def respond(self, token: bytes) -> bytes | None: ...


class SaslLogin(Protocol):
    """A mechanism with its credentials."""

    @property
    def mechanism(self) -> str: ...

    @property
    def user(self) -> str:
        """The name for messages."""

    @property
    def refusal_hint(self) -> str:
        """What to check when a broker refuses the login."""

    def dialogue(self, host: str) -> Dialogue:
        """A new exchange with the broker at `host`. May wait for a KDC or an identity provider. Raises LogctlError."""


class Login(NamedTuple):
    """A login with a password. `is_token`: user and password are id and HMAC of a delegation token. `place`: the
    file and line that hold the password, if a file of client properties does."""

    mechanism: str
    user: str
    password: Secret
    is_token: bool = False
    place: str = ""

    @property
    def refusal_hint(self) -> str:
        if self.is_token:
            return "the delegation token may have expired: `logctl token list` shows the expiry times"
        place = f" in {self.place}" if self.place else ""
        return f"check the user name and the password{place}; the broker does not report which is wrong"

    def dialogue(self, host: str) -> Dialogue:
        if self.mechanism == "PLAIN":
            return SingleMessage(b"\0".join((b"", self.user.encode(), self.password.reveal().encode())))
        from logctl.security.sasl.scram import ScramDialogue, fresh_nonce

        return ScramDialogue(self.mechanism, self.user, self.password, fresh_nonce, is_token=self.is_token)


class SingleMessage:
    """The dialogue of a mechanism in which the client sends one message."""

    def __init__(self, message: bytes) -> None:
        self._message = message

    def first(self) -> bytes:
        return self._message

    def respond(self, token: bytes) -> bytes | None:
        return None


def check_mechanism(mechanism: str | None) -> str:
    """The mechanism as the protocol writes it. Raises UsageError for one that is not supported."""
    if not mechanism:
        raise UsageError(
            "security.protocol requires SASL, but sasl.mechanism is not set",
            f"set sasl.mechanism to one of {', '.join(SPOKEN)}; Apache Kafka's clients default to Kerberos (GSSAPI)",
        )
    named = mechanism.upper()
    if named not in SPOKEN:
        raise UsageError(
            f"sasl.mechanism: logctl does not support {mechanism}",
            f"use one of these SASL mechanisms: {', '.join(SPOKEN)}",
        )
    return named
