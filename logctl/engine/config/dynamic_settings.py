"""Broker settings that are changed while the node runs: what may be set, and how it takes effect.

A dynamic value lies in the metadata log, for one broker or for all. `check` says whether one may be set, `overlay_of`
what holds for a broker once they are set. As in Apache Kafka an unknown name is accepted, because a plug-in
may; it is never shown again, for it may be a secret.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from logctl.engine.config import catalogue, setting_rules
from logctl.engine.config.catalogue import BadValue, SettingDefinition
from logctl.engine.config.protections import replacement_for
from logctl.engine.config.settings import Settings
from logctl.engine.controller.config_types import ConfigType
from logctl.engine.controller.image import Image
from logctl.engine.listeners.prefixes import LISTENER_PREFIX, PrefixedName, setting_behind
from logctl.wire import errors
from logctl.wire.errors import WireError

ALL_BROKERS: Final = ""
AT_THE_START_ONLY: Final = frozenset(
    {
        "listeners",
        "listener.security.protocol.map",
        "sasl.kerberos.principal.to.local.rules",
        "sasl.kerberos.service.name",
    }
)
"""Apache changes these while it runs; this node reads them at its start only."""

_OF_A_LISTENER: Final = ("ssl.key.password", "ssl.keystore.", "ssl.truststore.")
"""What each listener has of its own, so that it is not set for all at once."""
_OF_ONE_MACHINE: Final = "cordoned.log.dirs"
"""What it may be depends on the broker's own log directories, which the deciding node does not know."""


def check(settings: Settings, broker: str, before: Mapping[str, str], after: Mapping[str, str]) -> None:
    """Raises WireError INVALID_REQUEST when the dynamic settings of a broker may not change like this.

    `broker`: its id as text, or `ALL_BROKERS`. `settings` are those of the node that decides.
    """
    changed = {name: text for name, text in after.items() if before.get(name) != text}
    for name, text in changed.items():
        _check_one(broker, name, text)
    elsewhere = broker not in (ALL_BROKERS, str(settings.node_id))
    for broken in setting_rules.objections(settings.with_dynamic(after).value, changed):
        if not (elsewhere and broken.name == _OF_ONE_MACHINE):
            raise WireError(errors.INVALID_REQUEST, broken.message)


def _check_one(broker: str, name: str, text: str) -> None:
    setting = setting_behind(name)
    if setting is None:
        return
    objection = _objection(setting, broker, name)
    if objection:
        raise WireError(errors.INVALID_REQUEST, f"{name} {objection}")
    if replacement := replacement_for(setting, text):
        raise WireError(errors.INVALID_REQUEST, f"This node cannot enforce {name}; {replacement}")
    if setting.type is ConfigType.LIST:
        words = [word.strip() for word in text.split(",")]
        if len(set(words)) < len(words):
            raise WireError(errors.INVALID_REQUEST, f"{name} has a duplicate entry: {text}")
    try:
        catalogue.parse(setting, text)
    except BadValue as error:
        raise WireError(errors.INVALID_REQUEST, str(error)) from None


def _objection(setting: SettingDefinition, broker: str, name: str) -> str:
    per_listener = name != setting.name
    reads_files = per_listener and PrefixedName.of(name).mechanism in ("GSSAPI", "OAUTHBEARER")
    if setting.read_only or reads_files or setting.name in AT_THE_START_ONLY:
        return "can be changed in the settings file only, with a restart"
    if setting.for_one_broker_only:
        if broker == ALL_BROKERS:
            return "must be set on one broker at a time; name the broker"
        if setting.name.startswith(_OF_A_LISTENER) and not per_listener:
            return f"must be set for one listener at a time: {LISTENER_PREFIX}NAME.{setting.name}"
    return ""


def list_default(name: str) -> str | None:
    """The default of a setting that is a list; None for others."""
    setting = catalogue.broker_settings().get(name)
    return (setting.default or "") if setting is not None and setting.type is ConfigType.LIST else None


def overlay_of(image: Image, broker_id: int) -> dict[str, str]:
    """The dynamic values that hold on a broker: its own before those of all brokers."""
    return {**image.broker_configs(None), **image.broker_configs(broker_id)}
