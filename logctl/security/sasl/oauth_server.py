"""OAUTHBEARER (RFC 7628), the server's side: the token is a JWT that an identity provider has signed (KIP-768).

Only signatures with a public key count. Unsigned tokens, which Apache Kafka accepts by default, never do.
"""

from __future__ import annotations

import re
from typing import Any, Final, NamedTuple

from joserfc import jwk, jws, jwt
from joserfc.errors import ClaimError, JoseError

from logctl.security.sasl.jwks import ProviderKeys
from logctl.security.sasl.login_session import Authenticated, LoginFailed

_MESSAGE: Final = re.compile(r"n,(?:a=(?P<acting_as>[^,]*))?,\x01(?P<pairs>(?:[A-Za-z]+=[^\x01]*\x01)+)\x01")
_SIGNATURES: Final = jws.JWSRegistry(
    algorithms=[f"{family}{bits}" for family in ("RS", "PS", "ES") for bits in (256, 384, 512)],
    strict_check_header=False,  # providers add headers of their own
)
_SIGNATURES.max_header_length = 64 << 10  # the default of 512 has no room for a certificate chain (x5c)
_SIGNATURES.max_signature_length = 4 << 10  # RSA with 16,384 bits
_WRONG_CLAIM: Final = {"iss": "is from another issuer", "aud": "is for another audience", "nbf": "is not valid yet"}
_LATEST_S: Final = 1 << 40


class JwtValidator(NamedTuple):
    """What a listener requires of tokens. An empty issuer or audience is not checked."""

    keys: ProviderKeys
    issuer: str
    audiences: list[str]
    subject_claim: str
    clock_skew_s: int

    def validate(self, token: str, now_ms: int) -> Authenticated:
        """Raises LoginFailed. The expiry in the result is for the session to check."""
        try:
            claims = dict(jwt.decode(token, self._key_of, registry=_SIGNATURES).claims)
        except JoseError, AttributeError, LookupError, RecursionError, TypeError, ValueError:
            raise LoginFailed("the OAuth token is not a JWT with a valid signature") from None
        self._check_claims(claims, now_ms)
        user = claims.get(self.subject_claim)
        if not isinstance(user, str) or not user.strip() or not user.isprintable():
            raise LoginFailed(f"the OAuth token has no user name in the claim {self.subject_claim}")
        return Authenticated(user, _time_ms(claims, "exp") + self.clock_skew_s * 1000)

    def _check_claims(self, claims: dict[str, Any], now_ms: int) -> None:
        required: dict[str, jwt.ClaimsOption] = {}
        if self.issuer:
            required["iss"] = {"essential": True, "value": self.issuer}
        if self.audiences:
            required["aud"] = {"essential": True, "values": self.audiences}
        if missing := [name for name in required if claims.get(name) is None]:
            raise LoginFailed(f"the OAuth token has no claim {' and no claim '.join(missing)}")
        registry = jwt.JWTClaimsRegistry(now_ms // 1000, self.clock_skew_s, **required)
        try:
            registry.validate({name: claims[name] for name in (*required, "nbf") if name in claims})
        except ClaimError as error:
            problem = _WRONG_CLAIM.get(error.claim, "has an invalid claim")
            raise LoginFailed(f"the OAuth token {problem}") from None

    def _key_of(self, token: Any) -> jwk.Key:
        key = self.keys.find(token.headers().get("kid"))
        if key is None and self.keys.were_never_read:
            raise LoginFailed("the broker could not read the identity provider's key set (JWKS); see the broker's log")
        if key is None:
            raise LoginFailed("the OAuth token names a key that is not in the identity provider's key set (JWKS)")
        return key


def _time_ms(claims: dict[str, Any], name: str) -> int:
    seconds = claims.get(name)
    if not isinstance(seconds, int | float) or not 0 <= seconds < _LATEST_S:
        raise LoginFailed(f"the OAuth token has no timestamp in the claim {name}")
    return int(seconds * 1000)


class OAuthServer:
    """One login. Extensions are ignored."""

    def __init__(self, validator: JwtValidator) -> None:
        self.result: Authenticated | None = None
        self._validator = validator

    def respond(self, token: bytes, now_ms: int) -> bytes:
        message = _MESSAGE.fullmatch(token.decode())
        if message is None:
            raise ValueError("malformed initial OAUTHBEARER message")
        pairs = dict(pair.split("=", 1) for pair in message["pairs"].split("\1")[:-1])
        scheme, bearer = pairs.get("auth", "").split()
        if scheme.lower() != "bearer":
            raise ValueError("not a bearer token")
        result = self._validator.validate(bearer, now_ms)
        if message["acting_as"] not in (None, "", result.user):
            raise ValueError("the authorization id names another user")
        self.result = result
        return b""
