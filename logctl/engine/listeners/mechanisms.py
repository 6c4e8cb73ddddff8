"""The SASL mechanisms of one listener, and where each finds its credentials.

PLAIN has users in the settings, SCRAM users and delegation tokens in the metadata, GSSAPI a keytab, OAUTHBEARER the
keys of an identity provider. One of the last two that lacks a setting or a package is left out, unless it is the only
one.
"""

from __future__ import annotations

import hashlib
import os
from base64 import b64encode
from collections.abc import Callable
from functools import lru_cache, partial
from typing import TYPE_CHECKING

from logctl.common.errors import UsageError
from logctl.engine.controller import delegation_tokens, scram_credentials
from logctl.engine.listeners.settings import ListenerSettings
from logctl.security.node_principal import NODE_PRINCIPAL, NODE_USER
from logctl.security.sasl.login_session import Authenticated, LoginRules, PlainServer, ServerExchange
from logctl.security.sasl.scram import FEWEST_ITERATIONS, fresh_nonce
from logctl.security.sasl.scram_server import ScramCredential, ScramServer

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.security.sasl.jwks import ProviderKeys
    from logctl.wire.stored.user_scram_credential_record import UserScramCredentialRecord


class ListenerMechanisms:
    """`before`: those of the listener that this one replaces; the provider's keys are taken over."""

    def __init__(self, own: ListenerSettings, before: ListenerMechanisms | None = None) -> None:
        """Raises UsageError."""
        self._keys: ProviderKeys | None = None if before is None else before._keys
        self._session_max_ms = {name: own.of_file(name).integer("connections.max.reauth.ms") for name in own.mechanisms}
        self._salt_secret = os.urandom(32)
        self._left_out: dict[str, UsageError] = {}
        self._plain_users = own.plain_users()
        self._acceptors: dict[str, Callable[[], ServerExchange]] = {"PLAIN": partial(PlainServer, self._plain_users)}
        for name, acceptor in (("GSSAPI", _kerberos), ("OAUTHBEARER", self._oauth)):
            try:
                if name in own.mechanisms:
                    self._acceptors[name] = acceptor(own.of_file(name))
            except UsageError as error:
                self._left_out[name] = UsageError(f"SASL mechanism {name} is not offered: {error.message}", error.hint)
        self._names = [name for name in own.mechanisms if name not in self._left_out]
        if self._left_out and not self._names:
            raise next(iter(self._left_out.values()))

    def rules(self, broker: Broker) -> LoginRules:
        """For a new connection."""
        offered = {name: self._acceptors.get(name) or partial(self._scram, broker, name) for name in self._names}
        return LoginRules(offered, self._session_max_ms)

    def has_credential(self, broker: Broker, mechanism: str, login: Authenticated) -> bool:
        """Return whether the credential of an earlier login is still there. A token whose lifetime was shortened counts
        as removed. The users of OAuth and Kerberos are unknown to the node."""
        if login.token_id:
            token = delegation_tokens.token_by_id(broker.image, login.token_id)
            return token is not None and token.expiration_timestamp >= (login.expires_ms or 0)
        if (number := scram_credentials.MECHANISMS.get(mechanism)) is not None:
            return scram_credentials.credential(broker.image, login.user, number) is not None
        return mechanism != "PLAIN" or login.user in self._plain_users

    def refresh(self) -> list[str]:
        """Read the provider's keys again if that is due. Returns what is wrong at present, for the node's log."""
        faults = ["; ".join(filter(None, (error.message, error.hint))) for error in self._left_out.values()]
        if self._keys is None:
            return faults
        self._keys.refresh_if_due()
        return [*faults, self._keys.failure] if self._keys.failure else faults

    def _scram(self, broker: Broker, name: str) -> ScramServer:
        find = partial(_scram_credential, broker, scram_credentials.MECHANISMS[name])
        return ScramServer(name, find, fresh_nonce(), self._salt_secret)

    def _oauth(self, own: ListenerSettings) -> Callable[[], ServerExchange]:
        from logctl.security.sasl.jwks import ProviderKeys
        from logctl.security.sasl.oauth_server import JwtValidator, OAuthServer

        url = own.text("sasl.oauthbearer.jwks.endpoint.url")
        if not url:
            raise UsageError(
                "sasl.oauthbearer.jwks.endpoint.url is not set",
                "set sasl.oauthbearer.jwks.endpoint.url to the URL of the identity provider's signing keys (JWKS)",
            )
        for expected, waiver in (
            ("sasl.oauthbearer.expected.issuer", "sasl.oauthbearer.allow.unverified.issuer"),
            ("sasl.oauthbearer.expected.audience", "sasl.oauthbearer.allow.unverified.audience"),
        ):
            if not own.items(expected) and not own.value(waiver):
                raise UsageError(
                    f"without {expected}, OAUTHBEARER would accept tokens that were issued for other services",
                    f"set {expected}, or {waiver}=true",
                )
        self._keys = self._keys or ProviderKeys(
            url,
            own.integer("sasl.oauthbearer.jwks.endpoint.refresh.ms"),
            own.integer("sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms"),
        )
        validator = JwtValidator(
            self._keys,
            own.text("sasl.oauthbearer.expected.issuer"),
            own.items("sasl.oauthbearer.expected.audience"),
            own.text("sasl.oauthbearer.sub.claim.name"),
            own.integer("sasl.oauthbearer.clock.skew.seconds"),
        )
        return partial(OAuthServer, validator)


def _kerberos(own: ListenerSettings) -> Callable[[], ServerExchange]:
    options = own.login_module("GSSAPI")
    if not options.get("keyTab") or not options.get("principal"):
        raise UsageError(
            f"listener.name.{own.name.lower()}.gssapi.sasl.jaas.config lacks the option keyTab or principal",
            "set the JAAS options keyTab and principal, or do without GSSAPI: sasl.enabled.mechanisms=SCRAM-SHA-512",
        )
    from logctl.security.sasl.kerberos import KerberosAcceptor

    return KerberosAcceptor(options["principal"], options["keyTab"], own.text("sasl.kerberos.principal.to.local.rules"))


def _scram_credential(broker: Broker, mechanism: int, name: str, is_token: bool) -> ScramCredential | None:
    if not is_token:
        stored = scram_credentials.credential(broker.image, name, mechanism)
        return None if stored is None or name == NODE_USER else _credential(stored, Authenticated(name))
    token, key = delegation_tokens.token_by_id(broker.image, name), broker.metadata.rules.tokens.secret_key
    if token is None or not key or token.owner == NODE_PRINCIPAL:
        return None
    owner = Authenticated(token.owner.partition(":")[2], token.expiration_timestamp, name)
    return _credential(_salted_token(delegation_tokens.hmac_of(key, name), mechanism), owner)


@lru_cache(maxsize=delegation_tokens.TOKENS_MAX)
def _salted_token(hmac: bytes, mechanism: int) -> UserScramCredentialRecord:
    """Takes milliseconds, at the first login with a token."""
    salt = os.urandom(24)
    salted = hashlib.pbkdf2_hmac(scram_credentials.HASHES[mechanism], b64encode(hmac), salt, FEWEST_ITERATIONS)
    return scram_credentials.stored("", mechanism, salt, salted, FEWEST_ITERATIONS)


def _credential(stored: UserScramCredentialRecord, result: Authenticated) -> ScramCredential:
    keys = bytes(stored.salt), bytes(stored.stored_key), bytes(stored.server_key)
    return ScramCredential(result, *keys, stored.iterations)
