"""Checks that the nodes of a cluster can reach each other with these settings, and would be authorized.

Each refusal has the lines to add to the settings.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from logctl.common.errors import UsageError
from logctl.engine.broker.authorization import ANONYMOUS
from logctl.engine.broker.metadata.node_addresses import InterBrokerListener
from logctl.engine.listeners.settings import PROTOCOLS, ListenerSettings
from logctl.security.exposure import is_loopback
from logctl.security.sasl import jaas

if TYPE_CHECKING:
    from logctl.engine.config.addresses import ListenerAddress
    from logctl.engine.config.settings import Settings

_NAME: Final = "inter.broker.listener.name"
_PROTOCOL: Final = "security.inter.broker.protocol"


def inter_broker_of(settings: Settings) -> InterBrokerListener | None:
    listener = settings.inter_broker_listener
    if listener is None:
        return None
    protocol = "PLAINTEXT" if ListenerSettings(settings, listener).connects_in_plaintext else listener.protocol
    return InterBrokerListener(listener.name, PROTOCOLS[protocol])


def check_inter_broker_name(settings: Settings) -> None:
    """Raises UsageError where the settings ask for an inter-broker listener or protocol that the broker lacks."""
    given = [name for name in (_NAME, _PROTOCOL) if name in settings.given]
    if not given or not settings.is_broker:
        return
    listener = settings.inter_broker_listener
    if listener is None:
        raise _no_listener(settings, settings.place(given[0]))
    if len(given) == 2 and listener.protocol != settings.text(_PROTOCOL):
        raise UsageError(
            f"{settings.place(_PROTOCOL)}: the inter-broker listener {listener.name} uses {listener.protocol}, "
            f"but {_PROTOCOL} is {settings.text(_PROTOCOL)}",
            f"set either {_NAME} or {_PROTOCOL}, not both",
        )


def check_cluster_member(settings: Settings) -> None:
    """For a node that has other nodes beside it. Raises UsageError."""
    if settings.is_broker and not {_NAME, _PROTOCOL} & settings.given.keys():
        _check_default_listener(settings)
    for listener in settings.controller_listeners[:1]:
        if _connects_anonymously(settings, listener):
            check_super_user(settings, listener, ANONYMOUS)


def check_super_user(settings: Settings, listener: ListenerAddress, principal: str) -> None:
    """Raises UsageError unless the nodes' principal at this listener is a super user."""
    authorizer = settings.authorizer()
    if authorizer is None or principal in authorizer.super_users:
        return
    given = settings.of_authorizer.get("super.users")
    action = f"replace {given.place} by" if given else "in the node's settings, add"
    hint = f"{action} the line super.users={';'.join([*sorted(authorizer.super_users), principal])}"
    if principal == ANONYMOUS:
        hint += (
            ", which allows everything to every client without a login, on all listeners; "
            "or give the nodes a login (see 'Between nodes' in docs/reference/security.md)"
        )
    raise UsageError(
        f"{settings.place('authorizer.class.name')}: nodes connect to listener {listener.name} as {principal}, "
        "and the authorizer would refuse them",
        hint,
    )


def _check_default_listener(settings: Settings) -> None:
    """No setting names the inter-broker listener, so it is PLAINTEXT."""
    listener, place = settings.inter_broker_listener, settings.place("listeners")
    if listener is None:
        raise _no_listener(settings, place)
    authorizer, controllers = settings.authorizer(), settings.advertised_controllers
    if is_loopback(listener.host) and any(one.host and not is_loopback(one.host) for one in controllers):
        fault = f"which other machines cannot reach at {listener.address}"
    elif listener.protocol == "PLAINTEXT" and settings.towards_controllers[0].protocol != "PLAINTEXT":
        fault = "in plain text and without a login, though the controller listener is secured"
        if authorizer is not None and ANONYMOUS not in authorizer.super_users:
            fault += f"; {ANONYMOUS} would need an ACL for CLUSTER_ACTION"
    else:
        return
    raise UsageError(f"{place}: replication would use listener {listener.name}, {fault}", _lines_to_add(settings))


def _no_listener(settings: Settings, place: str) -> UsageError:
    message = f"{place}: there is no listener {settings.inter_broker_name} for replication between brokers"
    return UsageError(message, _lines_to_add(settings))


def _lines_to_add(settings: Settings) -> str:
    best = max(settings.advertised, key=lambda one: (not is_loopback(one.host), one.protocol != "PLAINTEXT"))
    own = ListenerSettings(settings, best)
    hint = f"add the line {_NAME}={best.name} to the node's settings"
    return f"{hint}; so that nodes can log in on that listener, also add {login_lines(own)}" if own.has_sasl else hint


def login_lines(own: ListenerSettings) -> str:
    """The settings with which a broker logs in at this listener of other brokers."""
    mechanism = own.mechanisms[0]
    line = f"sasl.mechanism.inter.broker.protocol={mechanism}"
    if not mechanism.startswith("SCRAM"):
        return line
    module = f'{jaas.SCRAM_MODULE} required username="SUPER_USER" password="PASSWORD";'
    return f"{line} and listener.name.{own.name.lower()}.{mechanism.lower()}.sasl.jaas.config={module}"


def _connects_anonymously(settings: Settings, listener: ListenerAddress) -> bool:
    own = ListenerSettings(settings, listener)
    return own.connects_in_plaintext or (not own.has_sasl and own.client_auth == "none")
