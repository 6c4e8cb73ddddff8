"""A listener with TLS, SASL or both: what it requires of a connection, from the settings and files that hold for it."""

from __future__ import annotations

import socket
from functools import cached_property
from typing import TYPE_CHECKING

from logctl.common.errors import UsageError
from logctl.engine.listeners.mechanisms import ListenerMechanisms
from logctl.engine.listeners.secured_connection import SecuredConnection
from logctl.engine.listeners.settings import ListenerSettings
from logctl.security.cipher_suites import excluded_in_tls_1_3
from logctl.security.principal_rules import PrincipalRules
from logctl.security.tls import own_certificates, server_context

if TYPE_CHECKING:
    from logctl.engine.broker.request import Peer
    from logctl.engine.config.addresses import ListenerAddress
    from logctl.engine.config.settings import Settings
    from logctl.engine.network.server import Server


class SecuredListener:
    """Makes the connections of one listener."""

    def __init__(self, settings: Settings, address: ListenerAddress, before: SecuredListener | None = None) -> None:
        """`before`: the listener that it replaces. Raises UsageError when a file cannot be used."""
        own = ListenerSettings(settings, address)
        self.name = own.name
        self.address = address
        self.accepts_plaintext = own.accepts_plaintext
        self.excluded_suites = excluded_in_tls_1_3(own.items("ssl.cipher.suites"))
        self.rules = PrincipalRules(own.text("ssl.principal.mapping.rules"))
        self.failure_delay_ms = own.integer("connection.failed.authentication.delay.ms")
        self.login_bytes_max = own.integer("sasl.server.max.receive.size")
        self.mechanisms: ListenerMechanisms | None = None
        try:
            if own.has_sasl:
                self.mechanisms = ListenerMechanisms(own, before.mechanisms if before else None)
            self.context = server_context(own.tls(), own.client_auth) if own.has_tls else None
            self.certificates = own_certificates(own.tls()) if own.has_tls else []
        except UsageError as error:
            raise UsageError(f"listener {self.name}: {error.message}", error.hint) from None

    @cached_property
    def certificate_expiry_s(self) -> int | None:
        """When the first of the listener's certificates expires, in seconds since 1970. None without TLS."""
        if not self.certificates:
            return None
        from cryptography import x509

        ends = (x509.load_der_x509_certificate(der).not_valid_after_utc for der in self.certificates)
        return int(min(ends).timestamp())

    def connection(self, server: Server, sock: socket.socket, peer: Peer) -> SecuredConnection:
        return SecuredConnection(server, sock, peer, self)


def secured_listeners(settings: Settings) -> dict[str, SecuredListener]:
    """The listeners with TLS or SASL, by name. Raises UsageError."""
    every = (*settings.listeners, *settings.controller_listeners)
    return {one.name: SecuredListener(settings, one) for one in every if one.protocol != "PLAINTEXT"}
