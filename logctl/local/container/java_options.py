"""The options that Apache Kafka's scripts pass from variables to the JVM. Only the JAAS file has a meaning here."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Final, NamedTuple

from logctl.common.errors import UsageError

OPTION_VARIABLES: Final = (
    "JAVA_TOOL_OPTIONS",
    "JDK_JAVA_OPTIONS",
    "KAFKA_HEAP_OPTS",
    "KAFKA_JVM_PERFORMANCE_OPTS",
    "KAFKA_JMX_OPTS",
    "KAFKA_OPTS",
    "EXTRA_ARGS",
    "_JAVA_OPTIONS",
)
"""In the order of the JVM's command line: a later option wins."""
_JAAS_FILE: Final = "java.security.auth.login.config"
_SANDBOX: Final = "restrict the container instead"
_CIPHERS: Final = "restrict TLS with KAFKA_SSL_ENABLED_PROTOCOLS and KAFKA_SSL_CIPHER_SUITES"
_REVOCATION: Final = "deny the principals of revoked certificates with ACLs"
_PROTECTIONS: Final = {"java.security.manager": _SANDBOX, "java.security.policy": _SANDBOX}
_TLS_PROTECTIONS: Final = {
    "java.security.properties": _CIPHERS,
    "jdk.tls.server.protocols": _CIPHERS,
    "jdk.tls.server.cipherSuites": _CIPHERS,
    "jdk.tls.disabledAlgorithms": _CIPHERS,
    "jdk.tls.namedGroups": _CIPHERS,
    "jdk.tls.server.SignatureSchemes": _CIPHERS,
    "jdk.certpath.disabledAlgorithms": _CIPHERS,
    "com.sun.net.ssl.checkRevocation": _REVOCATION,
    "com.sun.security.enableCRLDP": _REVOCATION,
    "javax.net.ssl.trustStore": "name the truststore with KAFKA_SSL_TRUSTSTORE_LOCATION",
}
_SWITCHED_OFF: Final = ("false", "allow", "disallow")


class JavaOption(NamedTuple):
    """One word of a variable. `name` is empty unless the word is a system property, -Dname=value."""

    variable: str
    name: str
    value: str


class JavaOptions:
    def __init__(self, variables: Mapping[str, str]) -> None:
        self._options = [_option(name, word) for name in OPTION_VARIABLES for word in variables.get(name, "").split()]

    @property
    def jaas_file(self) -> JavaOption | None:
        """The option that names the JAAS file, with the file's path as its value."""
        option = next((option for option in reversed(self._options) if option.name == _JAAS_FILE), None)
        return option and option._replace(value=option.value.removeprefix("=").removeprefix("file:"))

    def refuse_protections(self, *, uses_tls: bool) -> None:
        """Raise UsageError for a system property that restricts the JVM in a way that this node cannot."""
        remedies = _PROTECTIONS | (_TLS_PROTECTIONS if uses_tls else {})
        for option in self._options:
            if option.name in remedies and option.value.lower() not in _SWITCHED_OFF:
                raise UsageError(
                    f"{option.variable}: this node has no JVM and cannot enforce -D{option.name}, so it does not start",
                    f"remove -D{option.name}, and {remedies[option.name]}",
                )

    def remarks(self) -> Iterator[str]:
        """Yield a sentence that names the variables with options that have no effect."""
        names = dict.fromkeys(option.variable for option in self._options if option.name != _JAAS_FILE)
        if names:
            exception = f" (only -D{_JAAS_FILE} is read)" if self.jaas_file else ""
            yield f"{', '.join(names)}: no effect, because this node has no JVM{exception}"


def _option(variable: str, word: str) -> JavaOption:
    name, _, value = word.strip("\"'").partition("=")
    return JavaOption(variable, name[2:] if name.startswith("-D") else "", value.strip("\"'"))
