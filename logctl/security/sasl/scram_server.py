"""SCRAM-SHA-256 and SCRAM-SHA-512, the server's side (RFC 5802); the client's is in security/sasl/scram.

The server stores no password, only what a proof can be checked against. An unknown user gets a salt as well, always the
same one, and fails at the end like a known user with a wrong password.
"""

from __future__ import annotations

import base64
import hashlib
import hmac
import re
from collections.abc import Callable
from typing import Final, NamedTuple

from logctl.security.sasl.login_session import Authenticated
from logctl.security.sasl.scram import HASHES, TOKEN_EXTENSION

_FIRST: Final = re.compile(
    r"(?P<header>n,(?:a=(?P<acting_as>[^,]*))?,)(?P<bare>n=(?P<user>[^,]+),r=(?P<nonce>[!-+\--~]+)"
    r"(?P<extensions>(?:,[A-Za-z]+=[^,]*)*))"
)
_FINAL: Final = re.compile(r"(?P<without_proof>c=(?P<header>[^,]+),r=(?P<nonce>[^,]+)),p=(?P<proof>[^,]+)")
_ITERATIONS: Final = 8192


class ScramCredential(NamedTuple):
    """What is stored of a password, and what a login with it results in."""

    result: Authenticated
    salt: bytes
    stored_key: bytes
    server_key: bytes
    iterations: int


class ScramServer:
    """One login: `respond` to the client's first and final message. `find(name, is_token)` returns the credential of a
    user or a delegation token. Unknown users get a salt made of `secret`."""

    def __init__(
        self, mechanism: str, find: Callable[[str, bool], ScramCredential | None], nonce: str, secret: bytes
    ) -> None:
        self.result: Authenticated | None = None
        self._hash = HASHES[mechanism]
        self._find = find
        self._nonce = nonce
        self._secret = secret
        self._header = self._transcript = self._client_nonce = ""
        self._credential: ScramCredential | None = None

    def respond(self, token: bytes, now_ms: int) -> bytes:
        """Raises ValueError for whatever does not prove the password."""
        text = token.decode()
        return self._offer(text) if self._credential is None else self._verify(text, self._credential)

    def _offer(self, text: str) -> bytes:
        found = _FIRST.fullmatch(text)
        if found is None:
            raise ValueError("malformed first SCRAM message")
        user = _name(found["user"])
        if found["acting_as"] and _name(found["acting_as"]) != user:
            raise ValueError("the SCRAM authorization id differs from the user name")
        self._header = found["header"]
        self._credential = self._find(user, TOKEN_EXTENSION in found["extensions"].split(",")) or self._invented(user)
        self._client_nonce, self._nonce = found["nonce"], found["nonce"] + self._nonce
        salt = base64.b64encode(self._credential.salt).decode()
        first = f"r={self._nonce},s={salt},i={self._credential.iterations}"
        self._transcript = f"{found['bare']},{first}"
        return first.encode()

    def _verify(self, text: str, credential: ScramCredential) -> bytes:
        found = _FINAL.fullmatch(text)
        # librdkafka before 2.6.1 repeats its own nonce in front. Both are there, so the message is no older one.
        if found is None or found["nonce"] not in (self._nonce, self._client_nonce + self._nonce):
            raise ValueError("the final SCRAM message is malformed or has the wrong nonce")
        if base64.b64decode(found["header"], validate=True) != self._header.encode():
            raise ValueError("the first and the final SCRAM message have different GS2 headers")
        message = f"{self._transcript},{found['without_proof']}".encode()
        signature = hmac.digest(credential.stored_key, message, self._hash)
        proof = base64.b64decode(found["proof"], validate=True)
        client_key = bytes(a ^ b for a, b in zip(proof, signature, strict=True))
        if not hmac.compare_digest(hashlib.new(self._hash, client_key).digest(), credential.stored_key):
            raise ValueError("the SCRAM client proof is wrong")
        self.result = credential.result
        return b"v=" + base64.b64encode(hmac.digest(credential.server_key, message, self._hash))

    def _invented(self, user: str) -> ScramCredential:
        """For an unknown user. No password has this stored key."""
        salt = hmac.digest(self._secret, f"{self._hash} {user}".encode(), "sha256")[:24]
        key = hmac.digest(self._secret, salt, self._hash)
        return ScramCredential(Authenticated(user), salt, key, key, _ITERATIONS)


def _name(text: str) -> str:
    """A name with commas and equals signs in their place."""
    if re.search("=(?!2C|3D)", text):
        raise ValueError("the SCRAM user name has an unescaped equals sign")
    return text.replace("=2C", ",").replace("=3D", "=")
