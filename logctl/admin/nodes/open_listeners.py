"""Listeners that anyone who reaches them may use, read from the settings of brokers."""

from __future__ import annotations

from collections.abc import Mapping

from logctl.security.exposure import is_loopback, protocols_of, requires_login


def open_listeners(settings: Mapping[str, str | None]) -> tuple[str, ...]:
    """The listeners of a broker that require neither a login nor a certificate, and are open beyond its machine."""
    settings = {name.lower(): value for name, value in settings.items()}
    protocols = protocols_of(settings)
    found = []
    for text in filter(None, map(str.strip, (settings.get("listeners") or "").split(","))):
        name, _, address = text.upper().partition("://")
        protocol = protocols.get(name, name if name in ("SSL", "SASL_SSL", "SASL_PLAINTEXT") else "PLAINTEXT")
        client_auth = settings.get(f"listener.name.{name.lower()}.ssl.client.auth") or settings.get("ssl.client.auth")
        is_closed = requires_login(protocol, client_auth or "none", settings.get("ssl.mode") or "require")
        if not is_closed and not is_loopback(address.rpartition(":")[0].strip("[]")):
            found.append(text)
    return tuple(found)
