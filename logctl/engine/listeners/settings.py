"""The settings that hold for one listener.

`listener.name.LISTENER.SETTING` comes before SETTING itself, and what was set while the cluster runs before what the
settings file says, as in Apache Kafka.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from logctl.common.errors import UsageError
from logctl.engine.config import catalogue
from logctl.engine.config.catalogue import Value
from logctl.security.exposure import requires_login
from logctl.security.sasl import jaas
from logctl.security.secrets import Secret

if TYPE_CHECKING:
    from logctl.engine.config.addresses import ListenerAddress
    from logctl.engine.config.settings import Settings
    from logctl.security.tls import Store, TlsSettings

PROTOCOLS: Final = {"PLAINTEXT": 0, "SSL": 1, "SASL_PLAINTEXT": 2, "SASL_SSL": 3}
"""Their numbers in registrations."""
SERVED: Final = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER", "GSSAPI")
"""The mechanisms for logins."""
_CERTIFICATE: Final = ("ssl.keystore.location", "ssl.keystore.certificate.chain")


class ListenerSettings:
    """The settings of one listener. With a `mechanism`, `listener.name.LISTENER.MECHANISM.SETTING` comes first."""

    def __init__(self, settings: Settings, address: ListenerAddress, mechanism: str = "") -> None:
        self.name = address.name
        self.has_tls = address.protocol in ("SSL", "SASL_SSL")
        self.has_sasl = address.protocol.startswith("SASL_")
        self._settings = settings
        self._address = address
        self._mechanism = mechanism.lower()

    def of_file(self, mechanism: str) -> ListenerSettings:
        """The settings of a mechanism without what was set while the cluster runs: no request may make a node read a
        file or an address (CVE-2025-27817)."""
        return ListenerSettings(self._settings.with_dynamic({}), self._address, mechanism)

    def value(self, name: str) -> Value:
        """Raises UsageError."""
        own = self._settings.of_listener(self.name, f"{self._mechanism}.{name}") if self._mechanism else None
        if own is None:
            own = self._settings.of_listener(self.name, name)
        if own is None:
            return self._settings.value(name)
        try:
            return catalogue.parse(catalogue.broker_settings()[name], own)
        except catalogue.BadValue as error:
            raise UsageError(f"listener {self.name}: {error}") from None

    def text(self, name: str) -> str:
        value = self.value(name)
        return "" if value is None else str(value)

    def integer(self, name: str) -> int:
        value = self.value(name)
        assert isinstance(value, int), name
        return value

    def items(self, name: str) -> list[str]:
        return [item.strip() for item in self.text(name).split(",") if item.strip()]

    def written(self, name: str) -> str:
        """The setting's name as it was given."""
        own = self._settings.of_listener(self.name, name)
        return name if own is None else f"listener.name.{self.name.lower()}.{name}"

    @property
    def client_auth(self) -> str:
        """Whether clients show a certificate. With SASL only what is set for this listener counts (KIP-684)."""
        name = "ssl.client.auth"
        if self.has_sasl and self._settings.of_listener(self.name, name) is None:
            return "none"
        return self.text(name)

    @property
    def accepts_plaintext(self) -> bool:
        """Whether a listener with TLS also serves connections without it."""
        return self.has_tls and self._settings.text("ssl.mode") != "require"

    @property
    def connects_in_plaintext(self) -> bool:
        """Whether this node connects to that listener of other nodes without TLS and login."""
        return self._settings.text("ssl.mode") == "allow" if self.has_tls else not self.has_sasl

    @property
    def mechanisms(self) -> tuple[str, ...]:
        """The mechanisms of `sasl.enabled.mechanisms` that this node serves."""
        return tuple(name for name in self.items("sasl.enabled.mechanisms") if name in SERVED)

    def plain_users(self) -> dict[str, Secret]:
        """The users of PLAIN and their passwords: the options `user_NAME="PASSWORD"` of its login module."""
        return {name: Secret(text) for name, text in jaas.with_prefix(self.login_module("PLAIN"), "user_").items()}

    def login_module(self, mechanism: str) -> dict[str, str]:
        """The options of `listener.name.LISTENER.MECHANISM.sasl.jaas.config`. Raises UsageError."""
        text = self.login_text(mechanism)
        if not text:
            return {}
        try:
            return jaas.parse(text).options
        except UsageError as error:
            place = f"listener.name.{self.name.lower()}.{mechanism.lower()}.sasl.jaas.config"
            raise UsageError(f"{place}: {error.message}", error.hint) from None

    def login_text(self, mechanism: str) -> str | None:
        """The login module of a mechanism, as it was written."""
        return self._settings.of_listener(self.name, f"{mechanism.lower()}.sasl.jaas.config")

    def tls(self) -> TlsSettings:
        """Where certificates and keys are."""
        from logctl.security.tls import TlsSettings

        return TlsSettings(
            trust=self._store("ssl.truststore.location", "ssl.truststore.certificates", "ssl.truststore.password"),
            identity=self._store(*_CERTIFICATE, "ssl.keystore.password"),
            key=self._store("", "ssl.keystore.key"),
            key_password=self._secret("ssl.key.password"),
            check_host_name=bool(self.text("ssl.endpoint.identification.algorithm")),
            versions=tuple(self.items("ssl.enabled.protocols")),
            cipher_suites=tuple(self.items("ssl.cipher.suites")),
        )

    def _store(self, location: str, content: str, password: str = "") -> Store | None:
        from logctl.security.tls import Store

        if location and self.text(location):
            secret = self._secret(password) if password else None
            return Store(self.written(location), path=self.text(location), password=secret)
        text = self._secret(content)
        return None if text is None else Store(self.written(content), text=text)

    def _secret(self, name: str) -> Secret | None:
        text = self.text(name)
        return Secret(text) if text else None


def check(settings: Settings, address: ListenerAddress, place: str) -> None:
    """Raises UsageError when a listener lacks what its protocol needs. Files are not read here."""
    if address.protocol not in PROTOCOLS:
        hint = f"use one of {', '.join(PROTOCOLS)}, for example listener.security.protocol.map={address.name}:SASL_SSL"
        raise UsageError(f"{place}: listener {address.name} has the unknown security protocol {address.protocol}", hint)
    own = ListenerSettings(settings, address)
    if own.has_sasl:
        _check_sasl(own, place)
    if own.has_tls and not any(own.text(name) for name in _CERTIFICATE):
        raise UsageError(
            f"{place}: listener {own.name} uses TLS but has no certificate",
            "name a PEM file with the listener's private key and certificates: ssl.keystore.location=FILE",
        )


def _check_sasl(own: ListenerSettings, place: str) -> None:
    if not own.mechanisms:
        asked = ", ".join(own.items("sasl.enabled.mechanisms")) or "none"
        raise UsageError(
            f"{place}: listener {own.name} requires a login, but this node supports none of the listener's SASL "
            f"mechanisms (enabled: {asked})",
            f"enable one of {', '.join(SERVED)}, for example sasl.enabled.mechanisms=SCRAM-SHA-512",
        )
    if own.mechanisms == ("PLAIN",) and not own.plain_users():
        setting = f"listener.name.{own.name.lower()}.plain.sasl.jaas.config"
        raise UsageError(
            f"{place}: no client can log in at listener {own.name}: its only SASL mechanism, PLAIN, has no users",
            f'add a user: {setting}={jaas.PLAIN_MODULE} required user_NAME="PASSWORD";',
        )


def way_to_require_a_login(settings: Settings, address: ListenerAddress) -> str:
    """The settings that make a listener require a login or certificate; empty when it does."""
    own = ListenerSettings(settings, address)
    if requires_login(address.protocol, own.client_auth, settings.text("ssl.mode")):
        return ""
    if own.accepts_plaintext:
        return "ssl.mode=require"
    certificates = f"listener.name.{own.name.lower()}.ssl.client.auth=required"
    if own.has_tls:
        return certificates
    if own.name in settings.listener_names("controller.listener.names"):
        return f"listener.security.protocol.map={own.name}:SSL, ssl.keystore.location=FILE, {certificates}"
    return f"listeners=SASL_SSL://{address.address}, ssl.keystore.location=FILE, sasl.enabled.mechanisms=SCRAM-SHA-512"
