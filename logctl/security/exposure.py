"""Whether a listener admits clients without a login, and from where. Nodes, `logctl up` and health checks share it."""

from __future__ import annotations

from collections.abc import Mapping
from ipaddress import ip_address

from logctl.common.metrics_listener import SETTING, parse_address


def is_loopback(host: str) -> bool:
    try:
        return ip_address(host).is_loopback
    except ValueError:
        return host.lower() == "localhost"


def requires_login(protocol: str, client_auth: str, ssl_mode: str) -> bool:
    """By SASL or by a client certificate. The arguments are the listener's protocol, ssl.client.auth and ssl.mode."""
    if protocol.endswith("SSL") and ssl_mode != "require":
        return False
    return protocol.startswith("SASL_") or (protocol == "SSL" and client_auth == "required")


def protocols_of(settings: Mapping[str, str | None]) -> dict[str, str]:
    """The security protocols that listener.security.protocol.map gives to listener names."""
    pairs = (pair.partition(":") for pair in (settings.get("listener.security.protocol.map") or "").upper().split(","))
    return {name.strip(): protocol.strip() for name, _, protocol in pairs if name.strip()}


def metrics_remarks(text: str) -> list[str]:
    """The warnings for a value of metrics.listener, which is empty or valid."""
    if not text or is_loopback(parse_address(text)[0]):
        return []
    exposure = "is open to other machines: topic and client names are readable without a login"
    return [f"the metrics endpoint at {text} ({SETTING}) {exposure}"]
