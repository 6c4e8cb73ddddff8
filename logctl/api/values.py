"""The Python names and values of arguments, and their conversion to those of the catalogue."""

from __future__ import annotations

import keyword
import os
from collections.abc import Iterable, Mapping
from datetime import datetime, timedelta
from typing import Any, Final

from logctl.admin.changes.arguments import ChangeArgument
from logctl.admin.changes.registry import CatalogueEntry, RegisteredChange
from logctl.common.errors import UsageError
from logctl.security.secrets import Secret

type Names = str | Iterable[str]
type Numbers = int | str | Iterable[int | str]
type File = str | os.PathLike[str]
type Files = File | Iterable[File]
type Duration = timedelta | str
type Time = datetime | timedelta | str
type Size = int | str
type Assignment = str | Iterable[Iterable[int]]
# A type checker infers `object` for the values of a dictionary that mixes texts and numbers.
type Settings = Mapping[str, object]

DURATIONS: Final = ("DURATION", "PT1H", "'>DURATION'")
"""The placeholders of arguments that are durations."""
_OWN_NAMES: Final = ("regex", "parameters")
"""Arguments whose flags would mislead: --topic for a regular expression, and -p."""
_EXCLUSIONS: Final = ("exclude", "pin")


class _Omitted:
    def __repr__(self) -> str:
        return "..."


OMITTED: Final[Any] = _Omitted()
"""The default of an argument for which None or an empty list could be a mistake that selects everything."""


def python_name(words: str) -> str:
    """Return the identifier for a verb or a flag: 'preset_consumer', 'import_'."""
    name = words.lstrip("-").replace("-", "_").replace(" ", "_")
    return f"{name}_" if keyword.iskeyword(name) else name


def parameters_of(entry: CatalogueEntry) -> dict[str, ChangeArgument]:
    """Return the visible arguments of a command by their Python names, the positional arguments first."""
    parameters: dict[str, ChangeArgument] = {}
    for field in sorted(entry.fields, key=lambda field: not field.positional):
        if not field.about.hidden:
            name = field.name if field.positional or field.name in _OWN_NAMES else field.option.partition("/")[0]
            parameters.setdefault(python_name(name), field)
    return parameters


def catalogue_arguments(entry: CatalogueEntry, given: Mapping[str, Any]) -> dict[str, Any]:
    """Convert the arguments of a method to those of its command. Raises UsageError."""
    arguments = {}
    for name, field in parameters_of(entry).items():
        if (value := given.get(name, OMITTED)) is OMITTED:
            continue
        if field.about.value in (*DURATIONS, "TIME") and isinstance(value, int | float):
            raise UsageError(f"{name}: the number {value} has no unit", "give a timedelta, or a text such as '30s'")
        plain = plain_value(name, value)
        if field.about.value.startswith("'>") and isinstance(value, int | timedelta):
            plain = f">{plain}"
        for key, setting in plain.items() if isinstance(plain, dict) else ():
            if isinstance(setting, Secret) and name != "parameters" and not field.hides_entry(key):
                raise UsageError(f"{name}: {key} cannot be a Secret, because previews and the journal show its value")
        is_empty = plain in ("", []) or (plain is None and field.type is tuple)
        if is_empty and not isinstance(entry, RegisteredChange) and name not in _EXCLUSIONS:
            raise _empty_selection(name)
        arguments[field.name] = plain
    return arguments


def selection(name: str, given: Names | Files) -> list[str]:
    """Return the names in an argument, or no names if the argument was omitted. Raises UsageError if it is empty."""
    if given is OMITTED:
        return []
    if not (names := plain_value(name, given)):
        raise _empty_selection(name)
    return names if isinstance(names, list) else [names]


def _empty_selection(name: str) -> UsageError:
    return UsageError(f"the argument `{name}` is empty", "give the argument a value, or omit it to select everything")


def plain_value(name: str, value: object) -> Any:
    """Return a value as a playbook would give it. `name`: of the argument or the setting. Raises UsageError."""
    if isinstance(value, timedelta):
        if value < timedelta(0):
            raise UsageError(f"{name}: the duration is negative", "give a duration of zero or more")
        duration_ms = round(value / timedelta(milliseconds=1))
        return duration_ms if name.endswith(".ms") else f"{duration_ms}ms"
    if isinstance(value, datetime):
        if value.utcoffset() is None:
            raise UsageError(f"{name}: the datetime has no time zone", "add tzinfo=UTC, or call astimezone()")
        return value.isoformat()
    if isinstance(value, os.PathLike):
        return os.fspath(value)
    if isinstance(value, Mapping):
        return {key: plain_value(str(key), entry) for key, entry in value.items()}
    if value is None or isinstance(value, str | int | float | Secret):
        return value
    if isinstance(value, Iterable) and not isinstance(value, bytes | bytearray):
        return [plain_value(name, entry) for entry in value]
    raise UsageError(f"{name}: a value of type {type(value).__name__} is not supported")
