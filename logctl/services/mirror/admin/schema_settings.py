"""Compares the settings of a mirror's two registries, and copies compatibility levels, `normalize` and modes.

The global mode is only compared: a source that is frozen for the migration would otherwise lock the mirror out of the
target. Settings that not all registries support, such as rule sets, are only compared too.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from logctl.common.errors import AccessDenied
from logctl.schemas.registry_client import IMPORT, READ_ONLY_MODES, SchemaRegistryClient
from logctl.services.registry.admin.register import until_visible
from logctl.services.registry.admin.settings import COMPATIBILITY, MODE

_CONFIG: Final = (COMPATIBILITY, "normalize")
_DEFAULTS: Final = {COMPATIBILITY: "BACKWARD", "normalize": False, MODE: "READWRITE"}
_UNREADABLE: Final = "unreadable"

RegistrySettings = Mapping[str, Any]


class ComparedSettings(NamedTuple):
    """The own settings of a subject, or of the registry if `subject` is None. `subject` is the target's name, and
    `wanted` what the target has once the mirror has written."""

    subject: str | None
    source: RegistrySettings
    target: RegistrySettings
    wanted: RegistrySettings

    @property
    def is_pending(self) -> bool:
        return self.target != self.wanted

    @property
    def owner(self) -> str:
        return "the schema registry" if self.subject is None else f"subject {self.subject}"


def _read(registry: SchemaRegistryClient, subject: str | None) -> RegistrySettings:
    settings = registry.config(subject)
    settings[COMPATIBILITY] = settings.pop("compatibilityLevel", None)
    try:
        settings[MODE] = registry.mode(subject)
    except AccessDenied:
        settings[MODE] = _UNREADABLE
    registry.deadline.renew()
    if subject is None:
        return _DEFAULTS | {name: value for name, value in settings.items() if value}
    if settings[MODE] in READ_ONLY_MODES:
        settings[MODE] = "READONLY"  # protects a subject as READONLY_OVERRIDE does, and every registry accepts it
    return _without_none(settings)


def _without_none(settings: RegistrySettings) -> RegistrySettings:
    return {name: value for name, value in settings.items() if value is not None}


class SettingsComparison:
    """Reads the settings of both registries. `copies_global`: the target's global settings follow the source's."""

    def __init__(self, source: SchemaRegistryClient, target: SchemaRegistryClient, *, copies_global: bool) -> None:
        self._source = source
        self._target = target
        original, present = _read(source, None), _read(target, None)
        copied = {name: original[name] for name in _CONFIG if copies_global}
        self.of_registry = ComparedSettings(None, original, present, {**present, **copied})

    def of_subject(self, source_name: str, target_name: str, *, is_followed: bool) -> ComparedSettings:
        """Compare a subject. A global setting of the source that the target does not get counts as the subject's."""
        registry = self.of_registry
        inherited = {name: registry.source[name] for name in _CONFIG if registry.source[name] != registry.wanted[name]}
        original, present = {**inherited, **_read(self._source, source_name)}, _read(self._target, target_name)
        wanted = dict(present)
        if is_followed:
            wanted |= {name: original.get(name) for name in (*_CONFIG, MODE) if original.get(name) != _UNREADABLE}
        if wanted.get(MODE) == IMPORT:  # an import runs on the source, or an instance was killed while it wrote
            del wanted[MODE]
        return ComparedSettings(target_name, original, present, _without_none(wanted))


def write_settings(target: SchemaRegistryClient, settings: ComparedSettings) -> None:
    """Give the target the wanted settings, and wait until they are visible. Raises the registry's refusal."""
    subject, wanted = settings.subject, settings.wanted
    present = _read(target, subject)
    if present == wanted:
        return
    mode, config = present.get(MODE), {name: value for name, value in wanted.items() if name != MODE}
    try:
        if config != {name: value for name, value in present.items() if name != MODE}:
            if subject is not None and mode in READ_ONLY_MODES:
                target.set_mode(subject, mode := "READWRITE")
            target.set_config(subject, config, replace=bool(present.keys() - {MODE, *config}))
    finally:
        if subject is not None and mode != wanted.get(MODE):
            target.set_mode(subject, wanted.get(MODE))
    until_visible(
        target.deadline, lambda: wanted.items() <= _read(target, subject).items(), f"the settings of {settings.owner}"
    )
