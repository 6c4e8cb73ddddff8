"""The catalogue of broker settings: name, type, default, limits and meaning of everything a config file may say.

`catalogue.txt` is the table; it is read on first use, because a node that is started without settings of its own
needs little of it. `parse` turns the text an operator wrote into a value of the setting's type, or says in one
sentence why it cannot; the caller adds where the text stood.
"""

from __future__ import annotations

import math
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

from logctl.engine.controller.config_types import ConfigType, as_text, typed

Value = bool | int | float | str | None
"""A list is text, its items separated by commas."""


class SettingDefinition(NamedTuple):
    """One row of the table."""

    name: str
    type: ConfigType
    default: str | None
    limits: str
    marks: str
    meaning: str

    @property
    def acted_on(self) -> bool:
        return "*" in self.marks

    @property
    def internal(self) -> bool:
        return "i" in self.marks

    @property
    def sensitive(self) -> bool:
        return self.type is ConfigType.PASSWORD

    @property
    def may_be_empty(self) -> bool:
        """Of a text or a list."""
        return "n" not in self.marks

    @property
    def read_only(self) -> bool:
        """True when the value can change only with a restart."""
        return not set("cb") & set(self.marks)

    @property
    def for_one_broker_only(self) -> bool:
        """True when it can be changed while running, but not for all brokers at once."""
        return "b" in self.marks and "c" not in self.marks

    @property
    def documentation(self) -> str:
        """The meaning as a sentence, and whether this node acts on it."""
        said = f"{self.meaning[:1].upper()}{self.meaning[1:]}."
        return said if self.acted_on else f"{said} The setting is accepted, but this node does not act on it."


class BadValue(ValueError):
    """The text is no value of the setting; the message is a sentence without the place."""


@cache
def broker_settings() -> dict[str, SettingDefinition]:
    """Every broker setting by name, in alphabetical order."""
    lines = Path(__file__).with_name("catalogue.txt").read_text(encoding="utf-8").splitlines()
    rows = [line.split(" | ") for line in lines if line and line[0] != "#"]
    return {row[0]: SettingDefinition(row[0], ConfigType[row[1].upper()], _default(row[2]), *row[3:]) for row in rows}


def _default(text: str) -> str | None:
    return None if text == "-" else "" if text == '""' else text


def similar(name: str, known: dict[str, SettingDefinition]) -> str:
    """The known name nearest to `name`, or an empty text."""
    from difflib import get_close_matches

    return next(iter(get_close_matches(name, known, n=1, cutoff=0.75)), "")


def parse(setting: SettingDefinition, text: str | None) -> Value:
    """`text` as a value of the setting's type, within its limits. Raises `BadValue`."""
    if text is None:
        return None
    value, objection = typed(setting.type, text)
    objection = objection or _objection(setting, value)
    if objection:
        raise BadValue(f"{setting.name} cannot be {text.strip()!r}: {objection}")
    return as_text(value) if isinstance(value, list) else value


def _objection(setting: SettingDefinition, value: Any) -> str | None:
    if value in ("", []):
        allowed = setting.may_be_empty and (not setting.limits or setting.type is ConfigType.LIST)
        return None if allowed else "the value must not be empty"
    if not setting.limits:
        return None
    if isinstance(value, int | float):
        return _outside(setting.limits, value)
    return _not_among(setting.limits, value if isinstance(value, list) else [value])


def _outside(limits: str, value: float) -> str | None:
    """Limits of a number: ranges such as 1..9 or 0.., and single numbers, with | between them."""
    for one in limits.split("|"):
        low, dots, high = one.partition("..")
        if float(low) <= value and value <= (float(high) if high else math.inf if dots else float(low)):
            return None
    return f"the value must be {' or '.join(map(_in_words, limits.split('|')))}"


def _in_words(limits: str) -> str:
    low, dots, high = limits.partition("..")
    return f"between {low} and {high}" if high else f"at least {low}" if dots else low


def _not_among(limits: str, words: list[str]) -> str | None:
    """Limits of a text or a list: the words allowed, with | between them; a tilde in front: in any letter case."""
    allowed = limits.removeprefix("~").split("|")
    if limits.startswith("~"):
        words = [word.upper() for word in words]
    if set(words) <= set(allowed):
        return None
    return f"{'each entry' if len(words) > 1 else 'the value'} must be one of {', '.join(allowed)}"
