"""What the text of a setting means, by the setting's type.

A cluster answers with the value as it has parsed it: what was set as `0.10`, `False` or `delete, compact` comes back as
`0.1`, `false` and `delete,compact`. So texts of settings are compared by `same_value` alone, wherever "is it so
already?", "is it still as it was?" and "has it arrived?" are asked.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

Types = Mapping[str, str]
"""Name of a setting -> its type, as DescribeConfigs reports it: 'boolean', 'int', 'double', 'list', ..."""

_SETS: Final = ("cleanup.policy", "log.cleanup.policy")
"""Lists without a significant order."""


def same_value(name: str, kind: str, first: str | None, other: str | None) -> bool:
    """Return whether two texts mean the same value of the setting `name`, whose type is `kind`. None stands for no
    value."""
    if first is None or other is None or first == other:
        return first == other
    return _meaning(name, kind, first) == _meaning(name, kind, other)


def _meaning(name: str, kind: str, text: str) -> object:
    """Parse the text of a setting. Invalid text is returned unparsed, because the cluster reports the error."""
    plain = text.strip()
    try:
        match kind:
            case "boolean":
                return plain.lower()
            case "int" | "short" | "long":
                return int(plain)
            case "double":
                return float(plain)
            case "list":
                return frozenset(entries_of(plain)) if name in _SETS else tuple(entries_of(plain))
            case "class":
                return plain
    except ValueError:
        return plain
    return text


def entries_of(text: str) -> list[str]:
    """Split a comma-separated list into its entries."""
    return [entry.strip() for entry in text.split(",") if entry.strip()]


def unset_value_term(entity_kind: str) -> str:
    """Return what messages call the value that applies once a setting is unset. A broker falls back to the cluster-wide
    value and then to its configuration file, before the default."""
    return "inherited value" if entity_kind in ("broker", "all") else "default"


def is_true(value: object) -> bool:
    """Return whether brokers read the value of a setting as true."""
    return str(value).strip().lower() == "true"


def as_integer(value: object) -> int | None:
    """Return the value as an integer, or None for any other value."""
    try:
        return int(str(value))
    except ValueError:
        return None
