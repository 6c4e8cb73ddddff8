"""Settings that restrict clients on Apache Kafka, and that this node cannot enforce. They stop the start.

Most name a Java class. Apache's own classes are accepted, because the node does their work itself.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from logctl.engine.config.authorizer_settings import STANDARD
from logctl.engine.config.catalogue import SettingDefinition


class Protection(NamedTuple):
    """`accepted`: the values, beside the default, that the node carries out."""

    replacement: str
    accepted: tuple[str, ...] = ()


def _classes(*names: str) -> tuple[str, ...]:
    return tuple(f"org.apache.kafka.common.security.{name}" for name in names)


_OPENSSL: Final = "and restrict TLS with ssl.enabled.protocols and ssl.cipher.suites"
PROTECTIONS: Final = {
    "authorizer.class.name": Protection(f"set authorizer.class.name={STANDARD}", (STANDARD,)),
    "principal.builder.class": Protection(
        "map principal names with ssl.principal.mapping.rules or sasl.kerberos.principal.to.local.rules"
    ),
    "create.topic.policy.class.name": Protection("restrict topic creation with ACLs for the `create` operation"),
    "alter.config.policy.class.name": Protection("restrict config changes with ACLs for the `alter-configs` operation"),
    "client.quota.callback.class": Protection("set client quotas with `logctl quota set`"),
    "max.decompressed.message.bytes": Protection("use message.max.bytes, which limits the compressed size of a batch"),
    "sasl.server.callback.handler.class": Protection(
        "authenticate clients with SCRAM users, the users in sasl.jaas.config, or sasl.oauthbearer.jwks.endpoint.url",
        _classes(
            "authenticator.SaslServerCallbackHandler",
            "oauthbearer.OAuthBearerValidatorCallbackHandler",
            "oauthbearer.secured.OAuthBearerValidatorCallbackHandler",
            "plain.internals.PlainServerCallbackHandler",
            "scram.internals.ScramServerCallbackHandler",
        ),
    ),
    "sasl.oauthbearer.jwt.validator.class": Protection(
        "validate OAuth tokens with sasl.oauthbearer.expected.issuer and sasl.oauthbearer.expected.audience",
        _classes("oauthbearer.BrokerJwtValidator"),
    ),
    "security.providers": Protection(f"remove security.providers, {_OPENSSL}"),
    "ssl.engine.factory.class": Protection(
        f"remove ssl.engine.factory.class, {_OPENSSL}", _classes("ssl.DefaultSslEngineFactory")
    ),
    "ssl.provider": Protection(f"remove ssl.provider, {_OPENSSL}", ("SunJSSE",)),
    "ssl.trustmanager.algorithm": Protection(
        "set ssl.trustmanager.algorithm=PKIX", ("SunPKIX", "SunX509", "X509", "X.509")
    ),
}


def replacement_for(setting: SettingDefinition, text: str) -> str | None:
    """What to do instead, where the value asks for a protection that this node cannot give."""
    protection = PROTECTIONS.get(setting.name)
    if protection is None or text.strip() in ("", setting.default, *protection.accepted):
        return None
    return f"{protection.replacement}; or, to keep your {setting.name}, run Apache Kafka, with --engine apache"
