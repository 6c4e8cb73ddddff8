"""The addresses at which clients reach the brokers of an inventory, for when the bootstrap servers do not answer."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from typing import Final

from logctl.admin.contexts.contexts import Context
from logctl.admin.contexts.inventory import RemoteHost, node_hosts
from logctl.client.connection.client import parse_addresses
from logctl.client.connection.link import Address
from logctl.common.errors import UsageError

_CLIENT_PORT: Final = 9092


def client_addresses(context: Context, bootstrap: Sequence[Address], protocol: str) -> list[Address]:
    """Return one address for each machine that may be a broker.

    Listeners differ in their security, so each machine is asked at the listener that the bootstrap servers belong to,
    else at the listener named as the client's protocol, else at its first listener for clients.
    """
    hosts = [host for host in node_hosts(context) if host.roles != ("controller",)]
    listeners = [_client_listeners(host) for host in hosts]
    used = [name for by_name in listeners for name, address in by_name.items() if address in bootstrap]
    machines = {name for host in hosts for name in (host.name, host.host)}
    port = next((address.port for address in bootstrap if address.host in machines), _CLIENT_PORT)
    addresses = []
    for host, by_name in zip(hosts, listeners, strict=True):
        name = next((name for name in (*used, protocol, *by_name) if name in by_name), None)
        addresses.append(Address(host.host, port) if name is None else by_name[name])
    return list(dict.fromkeys(addresses))


def _client_listeners(host: RemoteHost) -> dict[str, Address]:
    """Return the listeners for clients that the inventory states, by name, with their advertised addresses."""
    settings = host.settings
    of_nodes = {"INTERNAL", *settings.get("controller.listener.names", "CONTROLLER").upper().split(",")}
    texts = (*host.listeners, *settings.get("listeners", "").split(","))
    listeners = {}
    for text in (*texts, *settings.get("advertised.listeners", "").split(",")):
        name, _, address = text.strip().partition("://")
        machine, _, port = address.rpartition(":")
        if port.isdecimal() and "${" not in text and name.upper() not in of_nodes:
            with suppress(UsageError):  # the node reports an invalid listener
                [parsed] = parse_addresses(f"{machine or '0.0.0.0'}:{port}")
                listeners[name.upper()] = (
                    parsed._replace(host=host.host) if parsed.host in ("0.0.0.0", "::") else parsed
                )
    return listeners
