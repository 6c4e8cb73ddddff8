"""A broker's JAAS file as the settings `listener.name.LISTENER.MECHANISM.sasl.jaas.config`.

As in Apache Kafka, such a setting comes first, then the section `listener.KafkaServer`, and then `KafkaServer`.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Final

from logctl.common.errors import UsageError
from logctl.common.files.sizes import SETTINGS_MAX_BYTES
from logctl.common.files.text import read_text
from logctl.engine.config.config_file import ConfigFileEntry
from logctl.local.container.java_options import JavaOption
from logctl.security.sasl import jaas

_SECTION: Final = "KafkaServer"
_MODULES: Final = {
    "PLAIN": "PlainLoginModule",
    "SCRAM-SHA-256": "ScramLoginModule",
    "SCRAM-SHA-512": "ScramLoginModule",
    "OAUTHBEARER": "OAuthBearerLoginModule",
    "GSSAPI": "Krb5LoginModule",
}


def jaas_entries(file: JavaOption, listeners: Iterable[str], texts: Mapping[str, str]) -> Iterator[ConfigFileEntry]:
    """Yield the login modules that the SASL `listeners` lack in the settings `texts`. Raises UsageError."""
    for listener in map(str.lower, listeners):
        prefix = f"listener.name.{listener}."
        enabled = texts.get(f"{prefix}sasl.enabled.mechanisms", texts.get("sasl.enabled.mechanisms", "GSSAPI"))
        names = {name: f"{prefix}{name.lower()}.sasl.jaas.config" for name in map(str.strip, enabled.split(","))}
        missing = [mechanism for mechanism, name in names.items() if mechanism in _MODULES and name not in texts]
        modules = _section(file, listener) if missing else []
        for mechanism in missing:
            yield login_entry(listener, mechanism, _options(modules, _MODULES[mechanism]), file.value)


def login_entry(listener: str, mechanism: str, options: Mapping[str, str], place: str) -> ConfigFileEntry:
    """Return the setting for a listener's login module, escaped so that no config provider replaces an option."""
    text = jaas.entry_text(_MODULES[mechanism], options).replace("${", "\\044{")
    return ConfigFileEntry(f"listener.name.{listener.lower()}.{mechanism.lower()}.sasl.jaas.config", text, place)


def _section(file: JavaOption, listener: str) -> list[jaas.Jaas]:
    text = read_text(file.value, file.variable, max_bytes=SETTINGS_MAX_BYTES)
    modules = jaas.parse_file(text, file.value, f"{listener}.{_SECTION}") or jaas.parse_file(text, file.value, _SECTION)
    if not modules:
        raise UsageError(
            f"{file.variable}: {file.value} has no login module for listener {listener.upper()}",
            f"add the section {_SECTION} or {listener}.{_SECTION} to the file",
        )
    for module in modules:
        if module.module not in _MODULES.values():
            raise UsageError(
                f"{file.value}: this node cannot run the login module {module.module}, so it does not start",
                f"use {', '.join(dict.fromkeys(_MODULES.values()))}, or run Apache Kafka",
            )
    return modules


def _options(modules: Sequence[jaas.Jaas], module_name: str) -> dict[str, str]:
    """Return the options of the modules with that name; the first value of an option wins. Without a login of its own,
    a module has the first login in the section, because Java's modules share one subject."""
    login = next((module.options for module in modules if "username" in module.options), {})
    options: dict[str, str] = {name: login[name] for name in ("username", "password") if name in login}
    for module in reversed(modules):
        if module.module == module_name:
            options |= module.options
    return options
