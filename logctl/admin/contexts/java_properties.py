"""A connection's TLS and login as properties of Apache's Java clients.

logctl also takes librdkafka's names, stores of any type and references to secrets. The result has only Java's names,
certificates and keys as PEM text, and the secrets themselves: it belongs in a private file.
"""

from __future__ import annotations

import os
from typing import Final

from logctl.admin.contexts.logins import TOKEN_COMMAND, LoginProperties
from logctl.admin.contexts.properties import MergedProperties
from logctl.admin.contexts.target import ClusterTarget, ConnectionSettings, property_sources
from logctl.common.errors import UsageError
from logctl.security.sasl import jaas
from logctl.security.sasl.client import Login
from logctl.security.sasl.oauth import ENDPOINT
from logctl.security.secret_sources import Ask
from logctl.security.tls import TlsSettings, identity_pem, trusted_pem

_OAUTH: Final = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLogin"
_KERBEROS_MODULE: Final = "com.sun.security.auth.module.Krb5LoginModule"


def java_properties(target: ClusterTarget, found: ConnectionSettings, ask: Ask) -> dict[str, str]:
    """Empty for PLAINTEXT. Raises UsageError for a connection that Java's clients cannot make."""
    if found.context is not None and found.context.route_options:
        raise UsageError(
            f"Java clients cannot use the route of context {found.context.name} ({found.context.route_options})",
            "run this command on a machine that reaches the brokers directly, with a context that has no route",
        )
    if found.access is None or found.protocol == "PLAINTEXT":
        return {}
    values = MergedProperties()
    saved, file, flags = property_sources(target, found.context)
    for given in (*saved, *file, *flags):
        values.take(given)
    properties = {"security.protocol": found.protocol}
    if found.access.tls is not None:
        properties |= _tls(found.access.tls)
        properties |= {"ssl.cipher.suites": suites} if (suites := values.text("ssl.cipher.suites")) else {}
    if (login := found.access.login) is not None:
        properties["sasl.mechanism"] = login.mechanism
        properties |= _password(login) if isinstance(login, Login) else _other_login(LoginProperties(values, ask))
    return properties


def _tls(settings: TlsSettings) -> dict[str, str]:
    if not settings.check_certificate:
        raise UsageError(
            "enable.ssl.certificate.verification=false cannot apply to Java clients, which always check certificates",
            "leave certificate verification on, and set ssl.truststore.location to the CA's certificate",
        )
    properties = {"ssl.endpoint.identification.algorithm": "https" if settings.check_host_name else ""}
    if settings.versions:
        properties["ssl.enabled.protocols"] = ",".join(settings.versions)
    if settings.trust is not None:
        if settings.trust.path and os.path.isdir(settings.trust.path):
            raise UsageError(
                f"{settings.trust.name}: Java's clients cannot read CA certificates from a folder",
                "give the CA certificates as one PEM file, not as a folder",
            )
        properties["ssl.truststore.type"] = "PEM"
        properties["ssl.truststore.certificates"] = trusted_pem(settings.trust).decode()
    if settings.identity is not None:
        chain, key = identity_pem(settings)
        properties["ssl.keystore.type"] = "PEM"
        properties |= {"ssl.keystore.certificate.chain": chain.decode(), "ssl.keystore.key": key.decode()}
    return properties


def _password(login: Login) -> dict[str, str]:
    module = jaas.PLAIN_MODULE if login.mechanism == "PLAIN" else jaas.SCRAM_MODULE
    options = {"username": login.user, "password": login.password.reveal(), "tokenauth": "true" * login.is_token}
    return {"sasl.jaas.config": jaas.entry_text(module, options)}


def _other_login(given: LoginProperties) -> dict[str, str]:
    if given.mechanism == "GSSAPI":
        return _kerberos(given)
    if given.mechanism == "OAUTHBEARER" and given.values.latest(ENDPOINT, TOKEN_COMMAND) == ENDPOINT:
        return _oauth(given)
    raise UsageError(
        "logctl cannot configure Java clients, such as a Connect worker or Flink, to log in to Kafka with "
        f"{TOKEN_COMMAND if given.mechanism == 'OAUTHBEARER' else 'AWS IAM'}",
        f"log in to Kafka with a password, a client certificate, Kerberos, or OAuth with {ENDPOINT}",
    )


def _kerberos(given: LoginProperties) -> dict[str, str]:
    keytab = given.text("sasl.kerberos.keytab", "keyTab")
    source = {"useKeyTab": "true", "storeKey": "true", "keyTab": keytab} if keytab else {"useTicketCache": "true"}
    options = given.options | source | {"principal": given.text("sasl.kerberos.principal", "principal")}
    options.pop("serviceName", None)
    return {
        "sasl.kerberos.service.name": given.text("sasl.kerberos.service.name", "serviceName") or "kafka",
        "sasl.jaas.config": jaas.entry_text(_KERBEROS_MODULE, options),
    }


def _oauth(given: LoginProperties) -> dict[str, str]:
    secret = given.secret("sasl.oauthbearer.client.credentials.client.secret", "clientSecret")
    pairs = (pair.partition("=") for pair in given.text("sasl.oauthbearer.extensions").split(",") if pair.strip())
    options = given.options | {f"extension_{name.strip()}": value.strip() for name, _, value in pairs}
    options["clientId"] = given.text("sasl.oauthbearer.client.credentials.client.id", "clientId")
    options["clientSecret"] = secret.reveal() if secret else ""
    options["scope"] = given.text("sasl.oauthbearer.scope", "scope")
    if authority := given.text("https.ca.location"):
        options |= {"ssl.truststore.type": "PEM", "ssl.truststore.location": authority}
    return {
        ENDPOINT: given.text(ENDPOINT),
        "sasl.login.callback.handler.class": f"{_OAUTH}CallbackHandler",
        "sasl.jaas.config": jaas.entry_text(f"{_OAUTH}Module", options),
    }
