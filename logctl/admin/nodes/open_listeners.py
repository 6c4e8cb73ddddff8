"""Listeners that anyone who reaches them may use, read from the settings of brokers."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

SETTINGS: Final = ("listeners", "listener.security.protocol.map", "ssl.mode")
_LOOPBACK: Final = ("127.", "localhost", "::1")


def open_listeners(settings: Mapping[str, str | None]) -> tuple[str, ...]:
    """The listeners of a broker that are neither encrypted nor ask for a login, and are open beyond its machine."""
    pairs = (pair.partition(":") for pair in _items(settings.get("listener.security.protocol.map")))
    protocols = {name.strip().upper(): protocol.strip().upper() for name, _, protocol in pairs}
    is_tls_optional = settings.get("ssl.mode") in ("allow", "prefer")
    unprotected = ("PLAINTEXT", "SSL", "SASL_SSL") if is_tls_optional else ("PLAINTEXT",)
    found = []
    for text in _items(settings.get("listeners")):
        name, _, address = text.partition("://")
        host = address.rpartition(":")[0].strip("[]")
        by_name = name.upper() if name.upper() in ("SSL", "SASL_SSL", "SASL_PLAINTEXT") else "PLAINTEXT"
        if protocols.get(name.upper(), by_name) in unprotected and not host.startswith(_LOOPBACK):
            found.append(text)
    return tuple(found)


def _items(text: str | None) -> list[str]:
    return [item.strip() for item in (text or "").split(",") if item.strip()]
