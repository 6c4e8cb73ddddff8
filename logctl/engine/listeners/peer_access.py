"""How this node gets through the listeners of other nodes: with the same settings as through its own of that name."""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.engine.listeners.settings import ListenerSettings
from logctl.engine.peers import PLAIN
from logctl.errors import UsageError
from logctl.security.channel import Access
from logctl.security.sasl.client import Login, SaslLogin
from logctl.security.secrets import Secret

if TYPE_CHECKING:
    from logctl.engine.settings import ListenerAddress, Settings


class PeerAccess:
    """What connections to the listeners between nodes need, by the listener's name."""

    def __init__(self, settings: Settings) -> None:
        """Raises UsageError."""
        controllers = settings.listener_names("controller.listener.names")
        self._accesses = {
            one.name: _access(settings, one, of_controller=one.name in controllers)
            for one in settings.between_nodes
            if one.protocol != "PLAINTEXT"
        }
        self._first = self._accesses.get(controllers[0], PLAIN) if controllers else PLAIN

    def of(self, listener: str) -> Access:
        """An address without a listener's name is that of a controller."""
        return self._accesses.get(listener, PLAIN) if listener else self._first


def _access(settings: Settings, address: ListenerAddress, *, of_controller: bool) -> Access:
    own = ListenerSettings(settings, address)
    if own.has_tls and settings.text("ssl.mode") == "allow":
        return PLAIN
    login = _login(own, of_controller=of_controller) if own.has_sasl else None
    access = Access(own.tls() if own.has_tls else None, login)
    try:
        access.prepare()
    except UsageError as error:
        raise UsageError(f"listener {own.name}: {error.message}", error.hint) from None
    return access


def _login(own: ListenerSettings, *, of_controller: bool) -> SaslLogin:
    setting = "sasl.mechanism.controller.protocol" if of_controller else "sasl.mechanism.inter.broker.protocol"
    mechanism = own.text(setting)
    if mechanism not in own.mechanisms:
        hint = f"set {setting} to one of {', '.join(own.mechanisms)}"
        raise UsageError(f"{setting}: nodes cannot log in to each other with {mechanism} at listener {own.name}", hint)
    if mechanism == "GSSAPI":
        return _kerberos(own.of_file(mechanism))
    if mechanism == "OAUTHBEARER":
        return _oauth(own.of_file(mechanism))
    if of_controller and mechanism != "PLAIN":
        raise UsageError(
            f"{setting}: controllers cannot log in to each other with {mechanism}, because its passwords are in the "
            "metadata that they elect a leader for",
            "use PLAIN over TLS, or client certificates: ssl.client.auth=required",
        )
    options = own.login_module(mechanism)
    if not options.get("username") or not options.get("password"):
        name = f"listener.name.{own.name.lower()}.{mechanism.lower()}.sasl.jaas.config"
        raise UsageError(f"{name} has no username and password, with which this node logs in to others")
    return Login(mechanism, options["username"], Secret(options["password"]))


def _kerberos(own: ListenerSettings) -> SaslLogin:
    from logctl.security.sasl.kerberos import KerberosLogin

    options = own.login_module("GSSAPI")
    own_service = options.get("principal", "").partition("/")[0]
    return KerberosLogin(own.text("sasl.kerberos.service.name") or own_service, options)


def _oauth(own: ListenerSettings) -> SaslLogin:
    from logctl.security.sasl.oauth import OAuthLogin, from_endpoint

    options = own.login_module("OAUTHBEARER")
    source = from_endpoint(
        own.text("sasl.oauthbearer.token.endpoint.url"),
        own.text("sasl.oauthbearer.client.credentials.client.id") or options.get("clientId", ""),
        Secret(own.text("sasl.oauthbearer.client.credentials.client.secret") or options.get("clientSecret", "")),
        own.text("sasl.oauthbearer.scope") or options.get("scope", ""),
    )
    return OAuthLogin(source, {})
