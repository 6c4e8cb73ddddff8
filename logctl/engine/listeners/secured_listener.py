"""A listener with TLS, SASL or both: what it requires of a connection, from the settings and files that hold for it."""

from __future__ import annotations

import os
import socket
from base64 import b64encode
from collections.abc import Callable
from typing import TYPE_CHECKING

from logctl.engine.controller import scram_credentials
from logctl.engine.listeners.secured_connection import SecuredConnection
from logctl.engine.listeners.settings import ListenerSettings
from logctl.errors import UsageError
from logctl.security.principal_rules import PrincipalRules
from logctl.security.sasl.login_session import LoginRules
from logctl.security.sasl.scram_server import ScramCredential
from logctl.security.tls import server_context

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.request import Peer
    from logctl.engine.server import Server
    from logctl.engine.settings import ListenerAddress, Settings


class SecuredListener:
    """Makes the connections of one listener."""

    def __init__(self, settings: Settings, address: ListenerAddress) -> None:
        """Raises UsageError when a file cannot be used."""
        own = ListenerSettings(settings, address)
        self.name = own.name
        self.address = address
        self.rules = PrincipalRules(own.text("ssl.principal.mapping.rules"))
        self.failure_delay_ms = own.integer("connection.failed.authentication.delay.ms")
        self.login_bytes_max = own.integer("sasl.server.max.receive.size")
        self.login_rules = _login_rules(own) if own.has_sasl else None
        """None without SASL; otherwise the rules of a new connection to a broker."""
        try:
            self.context = server_context(own.tls(), own.client_auth) if own.has_tls else None
        except UsageError as error:
            raise UsageError(f"listener {self.name}: {error.message}", error.hint) from None

    def connection(self, server: Server, sock: socket.socket, peer: Peer) -> SecuredConnection:
        return SecuredConnection(server, sock, peer, self)


def _login_rules(own: ListenerSettings) -> Callable[[Broker], LoginRules]:
    mechanisms, users = own.mechanisms, own.plain_users()
    session_max_ms, secret = own.integer("connections.max.reauth.ms"), os.urandom(32)

    def rules(broker: Broker) -> LoginRules:
        def credential(user: str, mechanism: str) -> ScramCredential | None:
            found = scram_credentials.credential(broker.image, user, scram_credentials.MECHANISMS[mechanism])
            if found is None:
                return None
            keys = bytes(found.salt), bytes(found.stored_key), bytes(found.server_key)
            return ScramCredential(*keys, found.iterations)

        return LoginRules(mechanisms, users, credential, _nonce, secret, session_max_ms)

    return rules


def _nonce() -> str:
    return b64encode(os.urandom(24)).decode()


def secured_listeners(settings: Settings) -> dict[str, SecuredListener]:
    """The listeners with TLS or SASL, by name. Raises UsageError."""
    every = (*settings.listeners, *settings.controller_listeners)
    return {one.name: SecuredListener(settings, one) for one in every if one.protocol != "PLAINTEXT"}
