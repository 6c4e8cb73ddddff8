"""Keeps an installation from disabling the SASL mechanism of the operator's login, and names the way back."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from logctl.admin.changes.config_values import entries_of
from logctl.admin.contexts.inventory import RemoteHost, node_hosts
from logctl.admin.contexts.session import Session
from logctl.admin.remote.machines import machines_of
from logctl.admin.remote.node_settings import Settings, advertised_listeners, broker_listener_names
from logctl.admin.remote.survey import survey
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, Declined
from logctl.security.exposure import protocols_of

_ENABLED = "sasl.enabled.mechanisms"


def _offered(settings: Settings) -> set[str]:
    """Return the mechanisms that the broker's SASL listeners enable."""
    protocols = protocols_of(settings)
    names = [name for name in broker_listener_names(settings) if protocols.get(name, name).startswith("SASL")]
    texts = (settings.get(f"listener.name.{name.lower()}.{_ENABLED}", settings.get(_ENABLED, "")) for name in names)
    return {mechanism.upper() for text in texts for mechanism in entries_of(text)}


def refuse_lost_login(host: RemoteHost, before: Settings, after: Settings, mechanism: str) -> None:
    """Raise Declined if the new settings enable only other mechanisms. `before` is empty for a new node. A node that
    already refuses the mechanism is accepted, so that the node can be repaired."""
    offered = _offered(after)
    if not offered or mechanism in offered or any("${" in name for name in offered):
        return
    if not before or mechanism in _offered(before):
        raise Declined(
            f"{host.name} would refuse your login after its next start: you log in with {mechanism}, but "
            f"{_ENABLED} would have only {', '.join(sorted(offered))}",
            f"add {mechanism} to {_ENABLED}; or first change sasl.mechanism in the client properties of all clients "
            "and of this context",
        )


@contextmanager
def with_way_back(session: Session) -> Iterator[None]:
    """Add the command for an unchecked restart to a machine's refusal of the login's mechanism."""
    try:
        yield
    except AccessDenied as error:
        if error.kafka_name != "UNSUPPORTED_SASL_MECHANISM":
            raise
        with machines_of(session) as nodes:
            installed = survey(nodes, node_hosts(session.connection_settings.context)).installed()
        words = {word.rstrip(":") for word in error.message.split()}
        for name, settings in installed.items():
            host = nodes.hosts[name]
            if any(listener.address in words for listener in advertised_listeners(host, settings)):
                error.hint = (
                    f"correct {_ENABLED} in the inventory, and run {Command(t'node install {name}')}; the checks of a "
                    f"restart need the login, so if the other nodes are in sync, restart {name} with "
                    f"{Command(t'node exec {name} {["--sudo"] * host.sudo} -- systemctl restart {host.service}')}"
                )
        raise
