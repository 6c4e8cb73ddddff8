"""The values of settings in units that a person reads: 604800000 as '7 d'. Pure."""

from __future__ import annotations

import re
from typing import Final

from logctl.admin.listings.units import duration_text, rate_text, size_text

_UNIT_MS: Final = {"ms": 1, "seconds": 1000, "minutes": 60_000, "hours": 3_600_000}
_UNLIMITED_FROM: Final = 1 << 62
_UNLIMITED_IF_NEGATIVE: Final = re.compile(r"(log\.)?retention\.(ms|minutes|hours|bytes)")
_SIZES: Final = re.compile(r".*\.(bytes(\..+)?|(buffer|request|cache)\.size)")


def readable_value(name: str, value: str | None) -> str | None:
    """None for a value that has no unit, or reads no better with one."""
    if value is None or not re.fullmatch(r"-?[0-9]{1,19}", value):
        return None
    number, unit_ms = int(value), _UNIT_MS.get(name.rpartition(".")[2])
    if number >= _UNLIMITED_FROM or (number == -1 and _UNLIMITED_IF_NEGATIVE.fullmatch(name)):
        return "unlimited"
    if unit_ms is not None:
        return duration_text(number * unit_ms) if number * unit_ms >= 1000 else None
    if number < 1024:
        return None
    if name.endswith(("bytes.per.second", "throttled.rate")):
        return rate_text(number)
    return size_text(number) if _SIZES.fullmatch(name) else None


def with_units(sentence: str) -> str:
    """Return the sentence with the unit after each setting's value: 'set retention.ms=604800000 (7 d)'."""

    def annotated(setting: re.Match[str]) -> str:
        readable = readable_value(setting[1], setting[2])
        return f"{setting[0]} ({readable})" if readable else setting[0]

    return re.sub(r"\b([a-z.]+)=(-?[0-9]+)\b(?! \(\d)", annotated, sentence)
