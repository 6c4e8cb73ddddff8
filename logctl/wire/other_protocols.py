"""Which other protocol answers at a port where Kafka's was expected."""

from __future__ import annotations

from logctl.common.errors import Unreachable


def not_kafka(peer: str, start: bytes) -> Unreachable:
    """The failure for an answer that begins with four bytes that cannot be the length of Kafka's."""
    if start[0] in (0x14, 0x15, 0x16) and start[1] == 3:
        return Unreachable(
            f"{peer}: speaks TLS, but logctl connected in plaintext",
            "set security.protocol=SSL (or SASL_SSL), or use the port of a PLAINTEXT listener",
        )
    hint = "check that the port number is that of a Kafka listener"
    if start in (b"HTTP", b"<htm", b"<!DO"):
        return Unreachable(f"{peer}: speaks HTTP, not the Kafka protocol", hint)
    if start[:3] == b"SSH":
        return Unreachable(f"{peer}: speaks SSH, not the Kafka protocol", hint)
    return Unreachable(f"{peer}: does not speak the Kafka protocol (its response began with {start!r})", hint)
