"""The route of a context, from its fields `ssh`, `proxy`, `proxy_password` and `address_map`."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Final

from logctl.admin.contexts.inventory_fields import JUMP
from logctl.common.errors import UsageError
from logctl.security import secret_sources
from logctl.security.proxy_tunnel import ProxyTunnel, parse_proxy_url
from logctl.security.route import ANY_PORT, Route

if TYPE_CHECKING:
    from logctl.admin.contexts.contexts import Context

_ADDRESS: Final = re.compile(r"(?:\w+://)?(?:\[([\w:.%]+)\]|([\w.-]+))(?::(\d{1,5}))?", re.ASCII)
_MAP_HINT: Final = (
    "write ADVERTISED=REACHABLE with a port on both sides, as in kafka-1:9092=localhost:19092, or on neither side to "
    "replace only the host"
)


def with_route(
    context: Context, ssh: str | None, proxy: str | None, proxy_password: str | None, mappings: Sequence[str]
) -> Context:
    """Return the context with the given parts of a route added or replaced. Raises UsageError."""
    if proxy_password is not None and not secret_sources.is_reference(proxy_password):
        raise UsageError(
            "--proxy-password takes the source of the password, because other users can see a command line",
            "give env:NAME, file:PATH, keyring:SERVICE/USER or prompt:",
        )
    pairs = [mapping.partition("=")[::2] for mapping in mappings]
    mapped = _address_map(pairs)
    kept = {address: to for address, to in context.address_map.items() if _address(address) not in mapped}
    context = context._replace(
        ssh=context.ssh if ssh is None else ssh,
        proxy=context.proxy if proxy is None else proxy,
        proxy_password=secret_sources.anchored(proxy_password) if proxy_password else context.proxy_password,
        address_map=kept | dict(pairs),
    )
    _check_route(context)
    return context


def _check_route(context: Context) -> None:
    """Raise UsageError if a field of the context's route is malformed, or contradicts another field."""
    if context.ssh and context.proxy:
        raise UsageError(
            "a context cannot have both an SSH tunnel and a proxy",
            "choose --ssh or --proxy (`logctl context unset` removes a saved route); "
            "to reach the SSH host through a proxy, give it a ProxyCommand in ~/.ssh/config",
        )
    for hop in context.ssh.split(",") if context.ssh is not None else ():
        match = JUMP.fullmatch(hop)
        if match is None or not _ADDRESS.fullmatch(match[2]) or not _is_port(match[3]) or ":" in (match[1] or ""):
            raise UsageError("the SSH host is not valid", "write [USER@]HOST[:PORT], or a Host of ~/.ssh/config")
    user = parse_proxy_url(context.proxy).user if context.proxy is not None else None
    if context.proxy_password and not user:
        raise UsageError(
            "a proxy password needs a proxy URL with a user",
            "write the URL as http://USER@HOST:PORT, or remove a saved password with `logctl context unset`",
        )
    _address_map(context.address_map.items())


def open_route(context: Context, ask: secret_sources.Ask, timeout_s: float) -> Route:
    """Return the context's route, and log in at its SSH host. Raises UsageError, Unreachable and AccessDenied."""
    try:
        _check_route(context)
    except UsageError as error:
        raise UsageError(error.message, error.hint, where=f"context {context.name}") from None
    route = Route(_address_map(context.address_map.items()))
    if context.proxy:
        url, purpose = parse_proxy_url(context.proxy), f"proxy password of context {context.name}"
        password = secret_sources.resolve(context.proxy_password or "prompt:", purpose, ask) if url.user else None
        return route._replace(tunnel=ProxyTunnel(url, password))
    if context.ssh:
        from logctl.admin.contexts.inventory import tunnel_hosts
        from logctl.admin.contexts.ssh_tunnel import shared_tunnel

        return route._replace(tunnel=shared_tunnel(tunnel_hosts(context), ask, timeout_s))
    return route


def _address_map(pairs: Iterable[tuple[str, str]]) -> dict[tuple[str, int], tuple[str, int]]:
    """Parse pairs of an advertised and a reachable address. Raises UsageError."""
    mapped = {}
    for pair in pairs:
        advertised, reachable = map(_address, pair)
        if advertised is None or reachable is None or (advertised[1] == ANY_PORT) != (reachable[1] == ANY_PORT):
            raise UsageError(f"{'='.join(pair).rstrip('=')!r} is not a valid address mapping", _MAP_HINT)
        if advertised in mapped:
            raise UsageError(f"the address {pair[0]} is mapped twice", "map each advertised address once")
        mapped[advertised] = reachable
    return mapped


def _address(text: str) -> tuple[str, int] | None:
    match = _ADDRESS.fullmatch(text.strip().lower())
    return (match[1] or match[2], int(match[3] or ANY_PORT)) if match and _is_port(match[3]) else None


def _is_port(digits: str | None) -> bool:
    return digits is None or (len(digits) <= 5 and 0 < int(digits) < 65536)
