"""How this node gets through the listeners of other nodes: with the same settings as through its own of that name."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from logctl.common.errors import UsageError
from logctl.engine.broker.authorization import ANONYMOUS
from logctl.engine.broker.metadata.node_addresses import Addresses
from logctl.engine.broker.replication.fetcher import LANE as REPLICATION
from logctl.engine.broker.request import BROKER_LANES
from logctl.engine.listeners.between_nodes import check_super_user, login_lines
from logctl.engine.listeners.settings import ListenerSettings
from logctl.engine.network.peers import PLAIN, PROBE, PeerEndpoint
from logctl.security.channel import Access
from logctl.security.sasl.client import Login, SaslLogin
from logctl.security.secrets import Secret

if TYPE_CHECKING:
    from logctl.engine.config.addresses import ListenerAddress
    from logctl.engine.config.settings import Settings


class PeerAccess:
    """The address, TLS settings and login for each connection to another node."""

    def __init__(
        self, settings: Settings, addresses: Addresses, log: Callable[[str, str], None], *, is_only_voter: bool = False
    ) -> None:
        """Raises UsageError. The only voter starts without an inter-broker login: it may stay the only broker."""
        self._settings = settings
        self._addresses = addresses
        self._log = log
        self._is_only_voter = is_only_voter
        self._reported: set[int] = set()
        self.load()

    def load(self) -> None:
        """Read settings and files anew. Raises UsageError, and keeps the earlier state then."""
        settings, listener = self._settings, self._settings.inter_broker_listener
        controllers = {one.name: _access(settings, one, of_controller=True) for one in settings.towards_controllers}
        brokers, remedy = None, "Give all brokers the same inter.broker.listener.name, and a listener of that name"
        try:
            if listener is not None:
                brokers = _access(settings, listener, of_controller=False)
        except UsageError as error:
            if not self._is_only_voter:
                raise
            remedy = f"{error.message}; {error.hint}"
        if settings.controller_listeners and not self._is_only_voter:
            first = settings.controller_listeners[0]
            if principal := _principal(ListenerSettings(settings, first), controllers[first.name]):
                check_super_user(settings, first, principal)
        self._controllers, self._brokers, self._remedy = controllers, brokers, remedy

    def find(self, node_id: int, lane: str) -> PeerEndpoint | None:
        """Where the connection of that lane goes.

        Only a voter is probed at its controller listener. Another node's controller registration may still be that of
        a removed node with the same id, and a refused probe would fence a running broker.
        """
        if lane in BROKER_LANES:
            return self._of_broker(node_id)
        if lane not in (REPLICATION, PROBE):
            return self._of_controller(node_id)
        if lane == PROBE and self._addresses.is_voter(node_id):
            found = self._of_controller(node_id) or self._of_broker(node_id)
        else:
            found = self._of_broker(node_id)
        if found is None and lane == PROBE and not self._settings.is_broker:
            at = self._addresses.of_any_listener(node_id, self._settings.inter_broker_name)
            return None if at is None else PeerEndpoint(at.host, at.port, only_connects=True)
        if found is None and lane == REPLICATION and node_id not in self._reported:
            self._reported.add(node_id)
            name = self._settings.inter_broker_name
            self._log("peers", f"Cannot replicate from broker {node_id} over listener {name}. {self._remedy}")
        return found

    def _of_controller(self, node_id: int) -> PeerEndpoint | None:
        found = self._addresses.find(node_id)
        if found is None:
            return None
        access = self._controllers.get(found.name) or next(iter(self._controllers.values()))
        return PeerEndpoint(found.host, found.port, access)

    def _of_broker(self, node_id: int) -> PeerEndpoint | None:
        found = self._addresses.of_broker(node_id)
        return None if found is None or self._brokers is None else PeerEndpoint(found.host, found.port, self._brokers)


def _principal(own: ListenerSettings, access: Access) -> str | None:
    """The principal of this node at that listener, unless a KDC or an identity provider decides it."""
    if isinstance(access.login, Login):
        return f"User:{access.login.user}"
    if access.login is not None:
        return None
    if access.tls is None or own.client_auth == "none":
        return ANONYMOUS
    from logctl.security.distinguished_name import subject
    from logctl.security.principal_rules import PrincipalRules
    from logctl.security.tls import own_certificates

    certificate, *others = own_certificates(access.tls)
    name = PrincipalRules(own.text("ssl.principal.mapping.rules")).name_of(subject(certificate))
    return f"User:{name}" if name and not others else None


def _access(settings: Settings, address: ListenerAddress, *, of_controller: bool) -> Access:
    own = ListenerSettings(settings, address)
    if own.connects_in_plaintext:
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
        hint = f"set {setting} to one of {', '.join(own.mechanisms)}" if of_controller else f"add {login_lines(own)}"
        reason = f"listener {own.name} does not enable that mechanism"
        raise UsageError(f"{setting}: nodes cannot log in to each other with {mechanism}, because {reason}", hint)
    if mechanism == "GSSAPI":
        return _kerberos(own.of_file(mechanism))
    if mechanism == "OAUTHBEARER":
        return _oauth(own.of_file(mechanism))
    if of_controller and mechanism != "PLAIN":
        raise UsageError(
            f"{setting}: controllers cannot log in to each other with {mechanism}, because its credentials are in the "
            "metadata log, which needs an elected leader first",
            "between controllers, use SASL PLAIN over TLS, or client certificates: ssl.client.auth=required",
        )
    options = own.login_module(mechanism)
    if not options.get("username") or not options.get("password"):
        name = f"listener.name.{own.name.lower()}.{mechanism.lower()}.sasl.jaas.config"
        raise UsageError(
            f"{name} has no username and password for this node's login to other nodes",
            f"add the options username and password to {name}",
        )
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
