"""The defaults that topics inherit from a broker's settings file, and how a step declares that it changes them."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, TypedDict

from logctl.admin.configs.inheritance import OTHER_UNITS, TOPIC_SETTINGS
from logctl.common.amounts import in_unit_of

FILE_DEFAULTS: Final = "topic_defaults"
"""The argument of a step that holds a `FileDefaultsChange`."""
_WITHOUT_LINE: Final = {"retention.ms": "604800000", "retention.bytes": "-1", "cleanup.policy": "delete"}
"""Both engines' defaults of the settings that delete records."""


class FileDefaultsChange(TypedDict):
    """The changed values, by the name of the topic setting. None stands for an unknown value."""

    broker: int
    before: dict[str, str | None]
    after: dict[str, str | None]


def spellings(name: str) -> list[str]:
    """Return the broker settings that give the same duration as this setting, the strongest first."""
    stem = name.rpartition(".")[0]
    units = [unit for unit in OTHER_UNITS if unit.rpartition(".")[0] == stem]
    names = [f"{stem}.ms", *units]
    return names if units and name in names else [name]


def file_defaults_change(broker: int, before: Mapping[str, str], after: Mapping[str, str]) -> FileDefaultsChange | None:
    """Compare two settings files of a broker. Return None if topics inherit the same values from both."""
    change = FileDefaultsChange(broker=broker, before={}, after={})
    for name, topic_name in TOPIC_SETTINGS.items():
        old, new = (_value(name, settings) for settings in (before, after))
        if old != new:
            change["before"][topic_name], change["after"][topic_name] = _known(old), _known(new)
    return change if change["after"] else None


def deleting_defaults(settings: Mapping[str, str]) -> dict[str, str | None]:
    """Return the retention and the cleanup policy that topics inherit from a settings file; None if unknown."""
    return {topic: _known(_value(name, settings)) for name, topic in TOPIC_SETTINGS.items() if topic in _WITHOUT_LINE}


def reversed_change(change: FileDefaultsChange) -> FileDefaultsChange:
    return FileDefaultsChange(broker=change["broker"], before=change["after"], after=change["before"])


def _value(name: str, settings: Mapping[str, str]) -> str | None:
    values = (in_unit_of(name, other, settings[other].strip()) for other in spellings(name) if other in settings)
    return next(values, _WITHOUT_LINE.get(TOPIC_SETTINGS[name]))


def _known(value: str | None) -> str | None:
    """Return None for a variable, which only the node can resolve."""
    return None if value is None or "${" in value else value
