"""Client properties from -X, Apache's .properties files and contexts: how to connect to a cluster.

Apache's names and librdkafka's are taken alike. A file made for Apache's tools works unchanged: properties of other
clients are ignored, and names that no client has cause a warning, because they are typing mistakes. In a flag, which is
typed for this one command, both are refused. What was given later wins over what was given before; the callers' order
is file of the context, context, --command-config, -X.

Secrets are read last, and only those that the protocol needs (security/secret_sources). None appears in a message.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.contexts.property_names import ALIASES, KNOWN_ELSEWHERE, USED, is_known, is_secret, near
from logctl.common.errors import UsageError
from logctl.common.files.properties import read, trimmed
from logctl.common.system import shell_words
from logctl.common.system.paths import is_anchored
from logctl.security import secret_sources
from logctl.security.secret_sources import Ask, expanded, is_reference, resolve
from logctl.security.secrets import HIDDEN, Secret, looks_secret

if TYPE_CHECKING:
    from logctl.security.channel import Access
    from logctl.security.sasl.client import SaslLogin
    from logctl.security.tls import Store, TlsSettings

PROTOCOLS: Final = ("PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL")
_OF_FILES: Final = (".location", ".keytab")
_JAAS_WITHOUT_SECRET: Final = re.compile(r'[\w.]+LoginModule\s+required(?:\s+awsProfileName="?[\w.-]+"?)?\s*;')
_FILE_IN_JAAS: Final = re.compile(r"""(?<=[="'])file:[^"';]+""")


class Given(NamedTuple):
    """A property and where it was given: 'admin.properties, line 3', 'context prod', '-X'."""

    name: str
    value: str
    origin: str
    is_from_file: bool = False


class ClientProperties(NamedTuple):
    """The client's settings for a cluster; None where not given. `warnings`: sentences for the operator."""

    bootstrap_servers: str | None = None
    client_id: str = "logctl"
    protocol: str = "PLAINTEXT"
    tls: TlsSettings | None = None
    login: SaslLogin | None = None
    warnings: tuple[str, ...] = ()

    def access(self) -> Access:
        """How to enter the listeners. Raises UsageError for certificates that cannot be read."""
        from logctl.security.channel import Access

        access = Access(self.tls, self.login)
        access.prepare()
        return access


class MergedProperties(dict[str, Given]):
    """Apache's name -> what was given last; a later one stands behind the earlier ones."""

    def take(self, given: Given) -> None:
        name = ALIASES.get(given.name, given.name)
        self.pop(name, None)
        self[name] = given

    def text(self, name: str) -> str | None:
        given = self.get(name)
        return None if given is None else expanded(given.value, given.name)

    def secret(self, name: str, ask: Ask) -> Secret | None:
        given = self.get(name)
        return None if given is None else resolve(given.value, given.name, ask)

    def latest(self, *names: str) -> str | None:
        """Which of these was given last, if any was. What is empty was not given."""
        return next((name for name in reversed(self) if name in names and self[name].value), None)


# -- where properties come from ----------------------------------------------------------------------------------------


def from_flags(pairs: Iterable[str], secrets: Iterable[tuple[str, Secret]] = ()) -> list[Given]:
    """Return the properties of -X name=value, and the `secrets` of a program. Raises UsageError for a property that
    would be ignored, and for a secret among the pairs: others can see a command line."""
    return [*map(_flag, pairs), *(_flag(f"{name}=")._replace(value=secret.reveal()) for name, secret in secrets)]


def _flag(pair: str) -> Given:
    name, equals, value = pair.partition("=")
    name, value = name.strip(), value.strip()
    if not equals or not name:
        raise UsageError("invalid -X argument: a client property has the form name=value")
    _check_flag(name)
    if is_secret(name) and not _refers(name, value):
        raise UsageError(
            f"-X {name}: a secret on the command line can be seen by every user of this machine",
            f"give the secret's source ({secret_sources.WAYS}), or put the secret in a --command-config file",
        )
    return Given(name, value, "-X")


def _refers(name: str, value: str) -> bool:
    if is_reference(value) or not value:
        return True
    if name != "sasl.jaas.config":
        return False
    from logctl.security.sasl import jaas

    options = jaas.parse(value).options
    return all(is_reference(text) for option, text in options.items() if looks_secret(option.lower()))


def _check_flag(name: str) -> None:
    if name.endswith("timeout.ms"):
        message = f"-X {name}: this client property is not supported; logctl has one timeout for the whole command"
        raise UsageError(message, "use --timeout instead")
    if name in KNOWN_ELSEWHERE:
        raise UsageError(f"-X {name}: this client property has no effect in logctl")
    if name not in USED:
        raise UsageError(f"-X {name}: unknown client property", _guess(name))


def from_file(path: str) -> tuple[list[Given], list[str]]:
    """Of a .properties file, with warnings. Raises UsageError naming file and line of what cannot be read."""
    pairs = [(name, _in_copied_site(path, name, value), line) for name, value, line in read(path)]
    given = [Given(name, value, f"{path}, line {line}", is_from_file=True) for name, value, line in pairs]
    warnings = unknown_names(given) if given else [f"{path} contains no properties"]
    if any(holds_secret(one.name, one.value) for one in given) and _is_open(path):
        remedy = f"chmod 600 {shell_words.quote(str(path))}"
        warnings.append(f"{path} holds a secret, and other users can read the file; run: {remedy}")
    return given, warnings


def _in_copied_site(path: str, name: str, value: str) -> str:
    """Return the value, with the ca.pem beside a site's login file in place of that in another copy of the folder.
    The file holds an absolute path, because Apache's tools read it too."""
    if name != "ssl.truststore.location":
        return value
    own = Path(os.path.abspath(path)).with_name("ca.pem")
    is_of_site = own.match("sites/*/tls/ca.pem") and Path(value).parts[-4:] == own.parts[-4:]
    return str(own) if is_of_site and os.path.exists(own) else value


def _is_open(path: str) -> bool:
    try:
        return secret_sources.others_may_enter(os.stat(path))
    except OSError:
        return False


def from_mapping(values: Mapping[str, str], origin: str) -> tuple[list[Given], list[str]]:
    """Of a context, with warnings."""
    given = [Given(name, trimmed(value), origin) for name, value in values.items()]
    return given, unknown_names(given)


def unknown_names(given: Iterable[Given]) -> list[str]:
    return [
        f"{one.origin}: {one.name} is not a known client property{'; ' + guess if (guess := _guess(one.name)) else ''}"
        for one in given
        if not is_known(one.name)
    ]


def _guess(name: str) -> str:
    candidates = near(name)
    return f"did you mean the client property {' or '.join(candidates)}?" if candidates else ""


def holds_secret(name: str, value: str) -> bool:
    """Is this a secret itself, and not a note of where it is?"""
    if name == "sasl.jaas.config" and _JAAS_WITHOUT_SECRET.fullmatch(value.strip()):
        return False
    return is_secret(name) and bool(value) and not is_reference(value)


def anchored(name: str, value: str) -> str:
    """The value with absolute paths, so that it means the same from every folder."""
    if name == "sasl.jaas.config":
        return _FILE_IN_JAAS.sub(lambda found: secret_sources.anchored(found[0]).replace(os.sep, "/"), value)
    if name.endswith(_OF_FILES) and value and "${" not in value:
        return secret_sources.absolute(value)
    return secret_sources.anchored(value)


def relative_paths(given: Iterable[Given]) -> list[str]:
    """Sentences about files that are found from one folder only."""
    return [
        f"{one.origin}: {one.name}={one.value} is relative to the working directory of each command; use an absolute "
        "path"
        for one in given
        if one.name.endswith(_OF_FILES) and one.value and not (is_anchored(one.value) or one.value.startswith("${"))
    ]


def unsupported_mechanisms(given: Iterable[Given]) -> list[str]:
    """Return a warning if the SASL mechanism that was given last is misspelt or not supported."""
    from logctl.security.sasl.client import check_mechanism

    named = [entry.value for entry in given if ALIASES.get(entry.name, entry.name) == "sasl.mechanism"]
    if named and named[-1] and "${" not in named[-1]:
        try:
            check_mechanism(named[-1])
        except UsageError as error:
            return [f"{error.message}; {error.hint}"]
    return []


def refuse_unusable(given: Iterable[Given]) -> None:
    """Raise UsageError for an unknown protocol or a missing file, with which no command could connect."""
    for entry in given:
        name, value = entry.name, entry.value
        if not value or "${" in value:
            continue
        if name == "security.protocol" and value.upper() not in PROTOCOLS:
            raise UsageError(f"security.protocol must be one of {', '.join(PROTOCOLS)}, not {value}")
        if name.endswith(_OF_FILES) and not os.path.exists(os.path.expanduser(value)):
            raise UsageError(f"{name}: the file {value} does not exist", "correct the path, or create the file first")


def shown(name: str, value: str) -> str:
    """The value as it may be seen: of a secret nothing, of a reference to one where it leads."""
    return HIDDEN if holds_secret(name, value) else value


# -- merged properties -------------------------------------------------------------------------------------------------


def assemble(
    given: Iterable[Given], ask: Ask, warnings: Iterable[str] = (), bootstrap_servers: str = ""
) -> ClientProperties:
    """All sources merged, later ones over earlier ones. `bootstrap_servers`: addresses that were named
    outside of the properties, and win over theirs. Raises UsageError naming the property."""
    values = MergedProperties()
    for one in given:
        values.take(one)
    addresses = bootstrap_servers or values.text("bootstrap.servers") or ""
    protocol, doubts = _protocol(values, addresses)
    tls, tls_warnings = tls_settings(values, ask) if protocol.endswith("SSL") else (None, [])
    return ClientProperties(
        bootstrap_servers=addresses or None,
        client_id=values.text("client.id") or "logctl",
        protocol=protocol,
        tls=tls,
        login=_login(values, ask) if protocol.startswith("SASL") else None,
        warnings=tuple(dict.fromkeys((*warnings, *doubts, *tls_warnings))),
    )


def _protocol(values: MergedProperties, addresses: str) -> tuple[str, list[str]]:
    """The protocol, with warnings. What stands in front of the addresses counts where security.protocol is not set."""
    named = [one.strip().partition("://")[0].upper() for one in addresses.split(",") if "://" in one]
    in_front = next((one for one in named if one in PROTOCOLS), "")
    protocol = (values.text("security.protocol") or "").upper()
    if protocol and protocol not in PROTOCOLS:
        origin = values["security.protocol"].origin
        raise UsageError(f"{origin}: security.protocol must be one of {', '.join(PROTOCOLS)}, not {protocol}")
    if protocol and in_front not in ("", protocol):
        return protocol, [
            f"the bootstrap address begins with {in_front}://, but security.protocol={protocol} takes precedence"
        ]
    return protocol or in_front or "PLAINTEXT", []


def tls_settings(values: MergedProperties, ask: Ask) -> tuple[TlsSettings, list[str]]:
    """The TLS settings among the properties, with warnings."""
    from logctl.security.tls import TlsSettings

    check_host_name, check_certificate = _checks(values)
    versions = (values.text("ssl.enabled.protocols") or "").split(",")
    settings = TlsSettings(
        trust=_store(values, ask, "ssl.truststore.password", "ssl.truststore.location", "ssl.truststore.certificates"),
        identity=_store(
            values, ask, "ssl.keystore.password",
            "ssl.keystore.location", "ssl.certificate.location", "ssl.keystore.certificate.chain",
        ),
        key=_store(values, ask, "", "ssl.key.location", "ssl.keystore.key"),
        key_password=values.secret("ssl.key.password", ask),
        check_host_name=check_host_name,
        check_certificate=check_certificate,
        versions=tuple(name.strip() for name in versions if name.strip()),
    )  # fmt: skip
    unenforced = (name for name in ("ssl.cipher.suites", "ssl.crl.location") if values.text(name))
    ignored = (f"logctl's commands do not enforce {name}: the client property is ignored" for name in unenforced)
    return settings, [*_tls_warnings(settings), *ignored]


def _checks(values: MergedProperties) -> tuple[bool, bool]:
    algorithm = values.text("ssl.endpoint.identification.algorithm")
    if algorithm is not None and algorithm.lower() not in ("", "none", "https"):
        raise UsageError(f"ssl.endpoint.identification.algorithm must be https or empty, not {algorithm}")
    verification = (values.text("enable.ssl.certificate.verification") or "true").lower()
    return algorithm is None or algorithm.lower() == "https", verification != "false"


def _tls_warnings(settings: TlsSettings) -> list[str]:
    if not settings.check_certificate:
        return ["TLS certificates are not checked: anyone on the route to the broker can read and change the traffic"]
    if not settings.check_host_name:
        return ["host names of certificates are not checked: any trusted certificate is accepted for any broker"]
    return []


def _store(values: MergedProperties, ask: Ask, password: str, *names: str) -> Store | None:
    from logctl.security.tls import Store

    name = values.latest(*names)
    if name is None:
        return None
    given = values[name]
    if name.endswith("location"):
        path = values.text(name)
        return Store(given.name, path=path, password=values.secret(password, ask) if password else None)
    return Store(given.name, text=values.secret(name, ask))


def _login(values: MergedProperties, ask: Ask) -> SaslLogin:
    from logctl.admin.contexts.logins import login_of

    return login_of(values, ask)
