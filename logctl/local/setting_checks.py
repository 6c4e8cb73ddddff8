"""Checks single settings for an engine as `-c` does, without the node's other settings or its machine's files."""

from __future__ import annotations

from typing import Final

from logctl.common.errors import UsageError
from logctl.common.shorthands import SHORTHANDS
from logctl.engine.config import catalogue
from logctl.engine.config.config_file import ConfigFileEntry
from logctl.engine.config.settings import PLUGIN_PREFIXES, Settings
from logctl.engine.listeners.prefixes import LISTENER_PREFIX

_LEAST_REQUEST_BYTES: Final = 4096
"""A lower value is taken for a mistake in the unit. A large cluster can need more."""


def check_setting_for(engine: str, name: str, text: str, place: str) -> None:
    """Raises UsageError for a wrong name or value. Only the node can check a value from a config provider."""
    entry = ConfigFileEntry(name, text, place)
    if name == "socket.request.max.bytes" and text.strip().isdecimal() and int(text) < _LEAST_REQUEST_BYTES:
        raise UsageError(
            f"{place}: with {name}={text}, the node would refuse the requests of other nodes",
            f"give the value in bytes, at least {_LEAST_REQUEST_BYTES}; the default is 104857600 (100 MiB)",
        )
    if engine != "apache":
        Settings.check_alone(entry)
        return
    check_apache_name(entry)
    if (setting := catalogue.broker_settings().get(name)) and "${" not in text:
        try:
            catalogue.parse(setting, text)
        except catalogue.BadValue as error:
            raise UsageError(f"{place}: {error}", f"{name} means: {setting.meaning}") from None


def check_apache_name(entry: ConfigFileEntry) -> None:
    """Raises UsageError. A name that resembles no setting is accepted, because a plug-in may read it."""
    known = catalogue.broker_settings()
    setting = known.get(SHORTHANDS.get(entry.name, entry.name))
    if setting is not None and "o" in setting.marks:
        raise UsageError(
            f"{entry.place}: {entry.name} is a setting of the bundled engine only (logctl's own broker), "
            "not of Apache Kafka"
        )
    is_plugin = entry.name.startswith((LISTENER_PREFIX, *PLUGIN_PREFIXES))
    near = "" if setting or is_plugin else catalogue.similar(entry.name, known)
    if near:
        raise UsageError(f"{entry.place}: there is no setting {entry.name!r}", f"did you mean the setting {near}?")
