"""Names of the form `listener.name.LISTENER.[MECHANISM.]SETTING`."""

from __future__ import annotations

from typing import Final, NamedTuple

from logctl.engine.config import catalogue
from logctl.engine.config.catalogue import SettingDefinition
from logctl.engine.listeners.settings import SERVED

LISTENER_PREFIX: Final = "listener.name."
_OF_A_MECHANISM: Final = ("sasl.oauthbearer.", "sasl.kerberos.", "connections.max.reauth.ms")
_OF_A_LISTENER: Final = ("ssl.", "sasl.", "connections.max.reauth.ms", "connection.failed.", "max.connection")
_OF_THE_NODE: Final = ("ssl.mode", "max.connections.per.ip")


class PrefixedName(NamedTuple):
    """`listener` and `mechanism` in upper case; `mechanism` may be empty."""

    listener: str
    mechanism: str
    base: str

    @classmethod
    def of(cls, name: str) -> PrefixedName:
        listener, _, rest = name.lower().removeprefix(LISTENER_PREFIX).partition(".")
        mechanism, _, base = rest.partition(".")
        if mechanism.upper() in SERVED:
            return cls(listener.upper(), mechanism.upper(), base)
        return cls(listener.upper(), "", rest)

    @property
    def setting(self) -> SettingDefinition | None:
        return catalogue.broker_settings().get(self.base)

    @property
    def acted_on(self) -> bool:
        """Whether the node reads the setting behind this prefix."""
        if self.base == "sasl.jaas.config":
            return bool(self.mechanism)
        fits = self.base.startswith(_OF_A_MECHANISM if self.mechanism else _OF_A_LISTENER)
        return fits and not self.base.startswith(_OF_THE_NODE) and self.setting is not None and self.setting.acted_on


def setting_behind(name: str) -> SettingDefinition | None:
    """The setting that a name means, with or without a prefix."""
    return PrefixedName.of(name).setting if name.startswith(LISTENER_PREFIX) else catalogue.broker_settings().get(name)
