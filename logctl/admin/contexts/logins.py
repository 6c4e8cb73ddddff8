"""From client properties to the login of each SASL mechanism.

Java's clients have credentials as options of `sasl.jaas.config`, librdkafka as properties of their own. Where both are
given, the later one counts. Where neither is, the JAAS file that KAFKA_OPTS names does, as for Apache's scripts.
"""

from __future__ import annotations

import os
import re
from typing import TYPE_CHECKING, Final

from logctl.common.errors import UsageError
from logctl.common.files.sizes import SETTINGS_MAX_BYTES
from logctl.common.files.text import read_text
from logctl.security.sasl import jaas
from logctl.security.sasl.client import Login, SaslLogin, check_mechanism
from logctl.security.secret_sources import WAYS, Ask, expanded, is_reference, resolve
from logctl.security.secrets import Secret

if TYPE_CHECKING:
    from logctl.admin.contexts.properties import MergedProperties
    from logctl.security.sasl.oauth import TokenSource
    from logctl.security.tls import Store

_JAAS: Final = "sasl.jaas.config"
TOKEN_COMMAND: Final = "logctl.oauth.token.command"
_IAM_HANDLER: Final = ".IAMOAuthBearerLoginCallbackHandler"
_JAAS_FILE: Final = re.compile(r"(?<!\S)-Djava\.security\.auth\.login\.config==?(?:file:)?(\S+)")
_CREDENTIALS: Final = (
    "sasl.username", "sasl.kerberos.principal", "sasl.kerberos.keytab", "aws.profile", TOKEN_COMMAND,
    "sasl.oauthbearer.client.credentials.client.id",
)  # fmt: skip
_MODULES: Final = {
    "PlainLoginModule": ("PLAIN",),
    "ScramLoginModule": ("SCRAM-SHA-256", "SCRAM-SHA-512"),
    "OAuthBearerLoginModule": ("OAUTHBEARER",),
    "Krb5LoginModule": ("GSSAPI",),
    "IAMLoginModule": ("AWS_MSK_IAM",),
}


def login_of(values: MergedProperties, ask: Ask) -> SaslLogin:
    """Raises UsageError naming the property."""
    given = LoginProperties(values, ask)
    return {"OAUTHBEARER": _oauth, "GSSAPI": _kerberos, "AWS_MSK_IAM": _msk_iam}.get(given.mechanism, _password)(given)


class LoginProperties:
    """Properties together with the options of the login module."""

    def __init__(self, values: MergedProperties, ask: Ask) -> None:
        self.values = values
        self.ask = ask
        text = values[_JAAS].value if _JAAS in values else ""
        if is_reference(text):
            text = resolve(text, _JAAS, ask).reveal()
        module, self.options = jaas.parse(text) if text else _module_in_file(values)
        is_kerberos = module == "Krb5LoginModule" or "sasl.kerberos.service.name" in values
        self.mechanism = check_mechanism(values.text("sasl.mechanism") or ("GSSAPI" if is_kerberos else None))
        if module and self.mechanism not in _MODULES.get(module, ()):
            raise UsageError(
                f"{values[_JAAS].origin}: {_JAAS} names {module}, which is not a login module for {self.mechanism}"
            )

    def text(self, name: str, option: str = "") -> str:
        if self._is_in_module(name, option):
            return expanded(self.options[option], f"{_JAAS}: {option}")
        return self.values.text(name) or ""

    def secret(self, name: str, option: str) -> Secret | None:
        if self._is_in_module(name, option):
            return resolve(self.options[option], f"{_JAAS}: {option}", self.ask)
        return self.values.secret(name, self.ask)

    def place(self, name: str, option: str) -> str:
        """Return the file and line of client properties that hold the value itself; empty for any other source."""
        is_in_module = self._is_in_module(name, option)
        given = self.values.get(_JAAS if is_in_module else name)
        if given is None or not given.is_from_file or is_reference(given.value):
            return ""
        return "" if is_in_module and is_reference(self.options[option]) else given.origin

    def _is_in_module(self, name: str, option: str) -> bool:
        return option in self.options and self.values.latest(name, _JAAS) != name


def _module_in_file(values: MergedProperties) -> jaas.Jaas:
    """The login module for the mechanism in the section KafkaClient; an empty module where there is none."""
    paths = _JAAS_FILE.findall(os.environ.get("KAFKA_OPTS", ""))
    if paths and not values.latest(*_CREDENTIALS):
        mechanism = (values.text("sasl.mechanism") or "GSSAPI").upper()
        text = read_text(paths[-1], "KAFKA_OPTS", max_bytes=SETTINGS_MAX_BYTES)
        for found in jaas.parse_file(text, paths[-1], "KafkaClient"):
            if mechanism in _MODULES.get(found.module, ()):
                return found
    return jaas.Jaas("", {})


def _password(given: LoginProperties) -> SaslLogin:
    user, password = given.text("sasl.username", "username"), given.secret("sasl.password", "password")
    if not user:
        raise UsageError(f"SASL mechanism {given.mechanism} needs a user name", f"set sasl.username, or {_JAAS}")
    if password is None:
        try:
            password = Secret(given.ask(f"password of {user}"))
        except UsageError as error:
            hint = f"set sasl.password to {WAYS}"
            raise UsageError(f"no password was given for user {user}: {error.reason}", hint) from None
    is_token = given.options.get("tokenauth", "").lower() == "true"
    return Login(given.mechanism, user, password, is_token, given.place("sasl.password", "password"))


def _kerberos(given: LoginProperties) -> SaslLogin:
    from logctl.security.sasl.kerberos import KerberosLogin

    options = given.options | {
        "principal": given.text("sasl.kerberos.principal", "principal"),
        "keyTab": given.text("sasl.kerberos.keytab", "keyTab"),
    }
    return KerberosLogin(given.text("sasl.kerberos.service.name", "serviceName") or "kafka", options)


def _oauth(given: LoginProperties) -> SaslLogin:
    from logctl.security.sasl.oauth import ENDPOINT, OAuthLogin

    handlers = (given.text(f"sasl.{side}.callback.handler.class") for side in ("login", "client"))
    if not given.values.latest(ENDPOINT, TOKEN_COMMAND) and any(name.endswith(_IAM_HANDLER) for name in handlers):
        return _msk_iam(given)
    pairs = (pair.partition("=") for pair in given.text("sasl.oauthbearer.extensions").split(",") if pair.strip())
    extensions = {name.strip(): value.strip() for name, _, value in pairs}
    return OAuthLogin(_token_source(given), jaas.with_prefix(given.options, "extension_") | extensions)


def _token_source(given: LoginProperties) -> TokenSource:
    from logctl.security.sasl.oauth import ENDPOINT, from_command, from_endpoint

    source = given.values.latest(ENDPOINT, TOKEN_COMMAND)
    if source is None:
        raise UsageError("OAUTHBEARER needs a token endpoint or a token command", f"set {ENDPOINT} or {TOKEN_COMMAND}")
    if source == ENDPOINT:
        return from_endpoint(
            given.text(ENDPOINT),
            given.text("sasl.oauthbearer.client.credentials.client.id", "clientId"),
            given.secret("sasl.oauthbearer.client.credentials.client.secret", "clientSecret") or Secret(""),
            given.text("sasl.oauthbearer.scope", "scope"),
            _endpoint_truststore(given),
        )
    command = given.values[TOKEN_COMMAND]
    if command.is_from_file:
        raise UsageError(
            f"{command.origin}: a properties file may not set an OAuth token command, because anyone who supplies "
            "the file could then run commands as you",
            f"give {TOKEN_COMMAND} with -X, or in a context",
        )
    return from_command(given.text(TOKEN_COMMAND))


def _endpoint_truststore(given: LoginProperties) -> Store | None:
    from logctl.security.tls import Store

    name, location, password = "https.ca.location", "ssl.truststore.location", "ssl.truststore.password"
    if not (path := given.text(name, location)):
        return None
    if path == given.values.text(name):
        return Store(name, path)
    secret = resolve(given.options[password], f"{_JAAS}: {password}", given.ask) if password in given.options else None
    return Store(f"{_JAAS}: {location}", path, password=secret)


def _msk_iam(given: LoginProperties) -> SaslLogin:
    from logctl.security.sasl.msk_iam import MskIamLogin, MskOAuthLogin

    if "awsRoleArn" in given.options:
        raise UsageError(
            f"{_JAAS}: awsRoleArn is not supported",
            "set aws.profile to an AWS profile whose role_arn is the IAM role to assume",
        )
    return (MskOAuthLogin if given.mechanism == "OAUTHBEARER" else MskIamLogin)(
        given.text("aws.profile", "awsProfileName"),
        given.text("aws.region"),
        instance_metadata=given.text("aws.instance.metadata").lower() == "true",
    )
