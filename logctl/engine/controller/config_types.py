"""What a dynamic config is: its name, type, default, what is allowed, the setting behind it, and what it does.

The tables of configs (`topic_configs`, `group_configs`, `metrics_configs`) are made of these. Values are text, as on
the wire. `typed` gives them their type, or says in a clause what is wrong with them; `as_text` is the way back, and the
one spelling in which a value is shown. Settings of brokers (`engine/config/catalogue.py`) are read and shown by the
same two.
"""

from __future__ import annotations

import math
import re
from collections.abc import Callable, Mapping
from enum import IntEnum
from typing import Any, Final, NamedTuple

from logctl.wire import errors
from logctl.wire.errors import WireError


class ConfigType(IntEnum):
    """Numbers of DescribeConfigs."""

    BOOLEAN = 1
    STRING = 2
    INT = 3
    SHORT = 4
    LONG = 5
    DOUBLE = 6
    LIST = 7
    CLASS = 8
    PASSWORD = 9


class ConfigSource(IntEnum):
    """Where a value comes from. Numbers of DescribeConfigs and CreateTopics; for a topic 1 is the strongest."""

    TOPIC = 1
    BROKER = 2
    ALL_BROKERS = 3
    SETTINGS_FILE = 4
    DEFAULT = 5
    LOGGER = 6
    CLIENT_METRICS = 7
    GROUP = 8


Check = Callable[[Any], str | None]
"""Answers what is wrong with a typed value, or None."""

_NO_EFFECT: Final = "The setting is accepted, but this node does not act on it."


class Synonym(NamedTuple):
    """A broker setting that is the server's default of a config.

    `unit_ms`: the setting is a duration in a unit of that many milliseconds, in which everything below zero means
    without limit.
    """

    name: str
    unit_ms: int | None = None

    def convert(self, text: str) -> str:
        """The text in the config's own unit; text that is no number stays as it is."""
        if self.unit_ms is None:
            return text
        number, objection = typed(ConfigType.LONG, text)
        return text if objection else str(max(number * self.unit_ms, -1))

    def default(self, text: str | None) -> str | None:
        """The config's default in the setting's unit."""
        return text if text is None or self.unit_ms is None else str(int(text) // self.unit_ms)


class ConfigDefinition(NamedTuple):
    """One line of a table. `default` is None for configs that have none and are shown only when set."""

    name: str
    type: ConfigType
    default: str | None
    check: Check
    synonyms: tuple[Synonym, ...]
    about: str
    acted_on: bool = True
    internal: bool = False
    """Shown only when set."""

    @property
    def documentation(self) -> str:
        return self.about if self.acted_on else f"{self.about} {_NO_EFFECT}"


class ConfigSynonym(NamedTuple):
    """A value that holds, the layer it comes from and the name it has there. `written`: the text that stands there, in
    the unit of that name; None when it is the value."""

    name: str
    value: str | None
    source: ConfigSource
    written: str | None = None


def config(
    name: str, kind: str, default: str | None, check: Check, synonyms: str, about: str, *, internal: bool = False
) -> ConfigDefinition:
    """A line of a table. `synonyms`: 'log.retention.ms*1 log.retention.minutes*60000', strongest first, durations with
    their unit in milliseconds. A star before the documentation: the engine acts on the config."""
    pairs = (entry.partition("*") for entry in synonyms.split())
    known = tuple(Synonym(setting, int(unit) if unit else None) for setting, _, unit in pairs)
    return ConfigDefinition(
        name, _KINDS[kind], default, check, known, about.removeprefix("* "), about.startswith("* "), internal
    )


_KINDS: Final = {
    "bool": ConfigType.BOOLEAN,
    "string": ConfigType.STRING,
    "int": ConfigType.INT,
    "long": ConfigType.LONG,
    "double": ConfigType.DOUBLE,
    "list": ConfigType.LIST,
}


def anything(value: Any) -> str | None:
    return None


def at_least(lowest: float) -> Check:
    return lambda value: None if value >= lowest else f"the value must be at least {lowest}"


def between(lowest: float, highest: float) -> Check:
    return lambda value: None if lowest <= value <= highest else f"the value must be between {lowest} and {highest}"


def one_of(*allowed: str) -> Check:
    return lambda value: None if value in allowed else f"the value must be one of {', '.join(allowed)}"


def each_of(*allowed: str) -> Check:
    said = f"the list may contain only {', '.join(allowed)}"
    return lambda values: None if all(value in allowed for value in values) else said


_INTEGER: Final = re.compile(r"[+-]?\d+", re.ASCII)
_NUMBER: Final = re.compile(r"([+-]?((\d+\.?\d*|\.\d+)([eE][+-]?\d+)?|Infinity))[dDfF]?", re.ASCII)
_BITS: Final = {ConfigType.SHORT: 16, ConfigType.INT: 32, ConfigType.LONG: 64}


def typed(kind: ConfigType, text: str) -> tuple[Any, str | None]:
    """(value, what is wrong), as Apache Kafka reads it: blanks around the text do not count, and in a list nothing
    stands twice."""
    text = text.strip()
    if kind is ConfigType.LIST:
        items = list(dict.fromkeys(item.strip() for item in text.split(","))) if text else []
        return items, "the list has an empty entry" if "" in items else None
    if kind is ConfigType.BOOLEAN:
        return text.lower() == "true", None if text.lower() in ("true", "false") else "the value must be true or false"
    if kind is ConfigType.DOUBLE:
        number = _NUMBER.fullmatch(text)
        return (float(number[1]), None) if number else (None, "the value is not a number")
    if kind in _BITS:
        fits = _INTEGER.fullmatch(text) and -(2 ** (_BITS[kind] - 1)) <= int(text) < 2 ** (_BITS[kind] - 1)
        return (int(text), None) if fits else (None, f"the value is not a whole number of {_BITS[kind]} bits")
    return text, None


def as_text(value: Any) -> str:
    """A typed value as Apache Kafka shows it."""
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, float):
        return _java_text(value)
    return ",".join(value) if isinstance(value, list) else str(value)


def _java_text(number: float) -> str:
    """0.1, 5.0, 1.0E-5, as Java writes a double."""
    if number in (math.inf, -math.inf):
        return "Infinity" if number > 0 else "-Infinity"
    if number == 0 or 1e-3 <= abs(number) < 1e7:
        return repr(number)
    from decimal import Decimal

    sign, digits, exponent = Decimal(repr(number)).normalize().as_tuple()
    first, rest = digits[0], "".join(map(str, digits[1:])) or "0"
    return f"{'-' if sign else ''}{first}.{rest}E{int(exponent) + len(digits) - 1}"


def normal(kind: ConfigType, text: str) -> str:
    """The text as its value is shown; text that is no value of the type stays as it is."""
    value, objection = typed(kind, text)
    return text if objection else as_text(value)


def parse_in(table: Mapping[str, ConfigDefinition], whose: str, name: str, text: str) -> Any:
    """The typed value of a config given as text; `whose` is 'topic', 'group'... Raises WireError INVALID_CONFIG."""
    known = table.get(name)
    if known is None:
        raise WireError(errors.INVALID_CONFIG, f"There is no {whose} config named {name}")
    value, objection = typed(known.type, text)
    objection = objection or known.check(value)
    if objection:
        raise WireError(errors.INVALID_CONFIG, f"Value {text!r} is not allowed for {name}: {objection}")
    return value
