"""The broker settings in KAFKA_* variables, as Apache Kafka's KafkaDockerWrapper derives them.

The wrapper writes each variable as a line of a .properties file, so a value has that format's escapes and continued
lines. Messages name variables and never show their values, which may be secrets.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Final

from logctl.common.files.properties import parse_settings, trimmed
from logctl.engine.config.addresses import ADVERTISED
from logctl.engine.config.catalogue import broker_settings
from logctl.engine.config.config_file import ConfigFileEntry

PREFIX: Final = "KAFKA_"
BITNAMI_PREFIX: Final = "KAFKA_CFG_"
_ADVERTISED_HOST: Final = re.compile(r"://(?:\[[^\]]*\]|[^:]*):")


def setting_name(variable: str) -> str:
    """Return the setting of a variable: one underscore is a dot, two are an underscore, and three a dash."""
    if variable.startswith(BITNAMI_PREFIX):
        variable = PREFIX + re.sub("SASL_(SSL|PLAINTEXT)", r"SASL__\1", variable.removeprefix(BITNAMI_PREFIX))
    return variable.removeprefix(PREFIX).lower().replace("_", ".").replace("...", "-").replace("..", "_")


def variable_name(setting: str) -> str:
    """Return the variable of a setting."""
    return PREFIX + setting.upper().replace("_", "__").replace("-", "___").replace(".", "_")


def entries_of(name: str, text: str, place: str) -> list[ConfigFileEntry]:
    """Return the settings in the lines `name=text`. Raises UsageError.

    For Apache Kafka, a line break ends the value. Here it does so only before other settings: the remaining lines of a
    private key or a JAAS entry would otherwise be logged as unknown names.
    """
    lines = text.replace("\r\n", "\n").replace("\r", "\n")
    joined = lines.replace("\\\n", "")
    later_names = (line.partition("=")[0].strip() for line in joined.split("\n")[1:])
    if any(later and not later.startswith("#") and later not in broker_settings() for later in later_names):
        return [ConfigFileEntry(name, trimmed(joined), place, from_file=True)]
    first, *others = parse_settings(f"value={lines}", place)
    pairs = [first._replace(name=name), *others]
    return [ConfigFileEntry(pair.name, pair.value, place, from_file=True) for pair in pairs]


def variable_entries(variables: Mapping[str, str]) -> list[ConfigFileEntry]:
    """Return the settings of KAFKA_* variables, with the listeners that the image derives. KAFKA_NAME overrides
    KAFKA_CFG_NAME. Raises UsageError."""
    names = sorted(variables, key=lambda name: (not name.startswith(BITNAMI_PREFIX), name))
    entries = [entry for name in names for entry in entries_of(setting_name(name), variables[name], name)]
    filled = {entry.name: entry for entry in entries if entry.text}
    advertised = filled.get(ADVERTISED)
    if "process.roles" in filled and filled["process.roles"].text == "controller":
        return [entry for entry in entries if entry.text or entry.name != ADVERTISED]
    if advertised and "listeners" not in filled:
        derived = advertised._replace(name="listeners", text=_ADVERTISED_HOST.sub("://0.0.0.0:", advertised.text))
        return [*(entry for entry in entries if entry.name != "listeners"), derived]
    return entries
