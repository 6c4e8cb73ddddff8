"""What a failed TLS handshake means, in words: each way it fails has its own remedy.

`explain` takes the error that `ssl` raised and answers the one an operator can act on. Where the broker said no to this
side it is AccessDenied, otherwise Unreachable: there is somebody, but nobody to talk to.
"""

from __future__ import annotations

import ssl
from typing import Final

from logctl.common.errors import AccessDenied, LogctlError, Unreachable

_TRUST: Final = (
    "set ssl.truststore.location (or ssl.ca.location) to the certificate of the broker's CA, in PEM or PKCS#12"
)
_UNKNOWN_SIGNER: Final = ("the broker's certificate is not signed by a trusted authority", _TRUST)
_VERIFICATION: Final = {
    9: ("the broker's certificate is not valid yet", "compare the clocks of this machine and of the broker"),
    10: ("the broker's certificate has expired", "renew the broker's certificate, and check the clock of this machine"),
    18: _UNKNOWN_SIGNER,
    19: _UNKNOWN_SIGNER,
    20: _UNKNOWN_SIGNER,
    21: _UNKNOWN_SIGNER,
    23: ("the broker's certificate has been revoked", "install a new certificate on the broker"),
}
_WRONG_NAME: Final = (62, 64)
_REFUSED_BY_BROKER: Final = ("CERTIFICATE", "UNKNOWN_CA", "HANDSHAKE_FAILURE", "ACCESS_DENIED", "DECRYPT_ERROR")
_OTHER_PROTOCOL: Final = (
    "WRONG_VERSION_NUMBER", "HTTP_REQUEST", "UNKNOWN_PROTOCOL", "PACKET_LENGTH_TOO_LONG", "RECORD_LAYER_FAILURE",
    "UNEXPECTED_RECORD", "UNEXPECTED_MESSAGE", "RECORD_TOO_SMALL",
)  # fmt: skip
_NO_TLS_HINT: Final = "if the listener has no TLS, set security.protocol=PLAINTEXT (or SASL_PLAINTEXT)"


def explain(error: ssl.SSLError, place: str, host: str, *, identified: bool, greeting: bytes = b"") -> LogctlError:
    """`place`: the address as it is shown; `host`: the name its certificate should carry; `identified`: this side has
    a certificate of its own; `greeting`: the first bytes that came from there."""
    if isinstance(error, ssl.SSLCertVerificationError):
        return _untrusted(error, place, host)
    reason = error.reason or ""
    if "ALERT" in reason:
        return _alert(reason, place, identified)
    if isinstance(error, ssl.SSLEOFError | ssl.SSLZeroReturnError):
        return hung_up(place)
    if greeting.startswith(b"HTTP"):
        return Unreachable(f"{place}: the server speaks HTTP, not TLS", "use the port of a Kafka listener")
    if reason in _OTHER_PROTOCOL:
        return Unreachable(f"{place}: the server does not speak TLS", _NO_TLS_HINT)
    if "PROTOCOL" in reason or "VERSION" in reason:
        return Unreachable(
            f"{place}: client and broker have no TLS version in common",
            "check ssl.enabled.protocols on the client and on the broker",
        )
    return Unreachable(f"{place}: TLS failed ({reason.lower().replace('_', ' ') or error})")


def hung_up(place: str) -> LogctlError:
    """The broker ended the connection in the middle of the handshake, or at its first bytes."""
    return Unreachable(f"{place}: the server closed the connection during the TLS handshake", _NO_TLS_HINT)


def _untrusted(error: ssl.SSLCertVerificationError, place: str, host: str) -> LogctlError:
    if error.verify_code in _WRONG_NAME:
        return Unreachable(
            f"{place}: the broker's certificate is not valid for {host}",
            "use a host name from the certificate; ssl.endpoint.identification.algorithm= (empty) accepts any name",
        )
    unusual = (f"the broker's certificate is not trusted: {error.verify_message}", _TRUST)
    sentence, hint = _VERIFICATION.get(error.verify_code, unusual)
    return Unreachable(f"{place}: {sentence}", hint)


def _alert(reason: str, place: str, identified: bool) -> LogctlError:
    if "PROTOCOL_VERSION" in reason:
        return Unreachable(
            f"{place}: client and broker have no TLS version in common",
            "check ssl.enabled.protocols on the client and on the broker",
        )
    if not any(word in reason for word in _REFUSED_BY_BROKER):
        return Unreachable(f"{place}: the broker aborted the TLS connection: {reason.lower().replace('_', ' ')}")
    if identified:
        return AccessDenied(
            f"{place}: the broker does not accept the client certificate ({reason.lower().replace('_', ' ')})",
            "use an unexpired client certificate signed by an authority in the broker's truststore",
        )
    return AccessDenied(
        f"{place}: the broker requires a client certificate, but none is configured",
        "set ssl.keystore.location to a PEM or PKCS#12 file with the client certificate and key",
    )
