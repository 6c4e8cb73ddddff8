"""Sizes and rates with units ('10MiB', '10MiB/s'), and settings whose values may have a unit."""

from __future__ import annotations

import re
from typing import Final

from logctl.common.durations import span_ms
from logctl.common.errors import UsageError

_SIZES: Final = {
    "": 1, "b": 1,
    "kb": 10**3, "mb": 10**6, "gb": 10**9, "tb": 10**12,
    "k": 2**10, "m": 2**20, "g": 2**30, "t": 2**40,
    "kib": 2**10, "mib": 2**20, "gib": 2**30, "tib": 2**40,
}  # fmt: skip
_SETTING_MS: Final = {"ms": 1, "seconds": 1000, "minutes": 60_000, "hours": 3_600_000}
"""Last word of a setting's name -> its unit."""

_SIZE: Final = re.compile(r"((?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d{1,2})?)\s*([a-z]*)", re.IGNORECASE | re.ASCII)
_WHOLE: Final = re.compile(r"[+-]?\d+(\.\d*)?(e[+-]?\d+)?", re.IGNORECASE | re.ASCII)

SMALL_BYTES_PER_S: Final = 1024
"""A byte rate below this stops what it is to slow down, and is mostly a unit that was forgotten."""


def size_factor(unit: str) -> int | None:
    """How many bytes 'MiB' or 'k' stands for; None for what is no unit of size."""
    return _SIZES.get(unit.lower())


def size_bytes(text: str) -> float | None:
    """'10GiB' in bytes; None for what is no size."""
    found = _SIZE.fullmatch(text.strip())
    factor = size_factor(found[2]) if found else None
    return None if found is None or factor is None else float(found[1]) * factor


def plain_setting(name: str, text: str) -> str:
    """The value of a setting as a cluster takes it: '7d' of retention.ms becomes '604800000', '1KiB' of retention.bytes
    becomes '1024'. Other texts stay as they are. Raises UsageError for a unit that does not fit."""
    if _WHOLE.fullmatch(text.strip()) or not (text.strip()[:1].isdigit() or span_ms(text)):
        return text
    last = name.rpartition(".")[2]
    if last in _SETTING_MS:
        may_mean_months = "retention" in name or "compaction.lag" in name
        found, unit = span_ms(text if may_mean_months else text.lower()), _SETTING_MS[last]
        plain_unit = "milliseconds" if last == "ms" else last
        hint = f"write a duration such as 7d, 12h, 30m, 10s or 500ms, or a plain number of {plain_unit}"
        if may_mean_months and re.search(r"M(?![A-Za-z])", text):
            hint = "M could mean minutes or months: write minutes as in 6m, and months in days, as in 180d"
        return _whole(name, text, None if found is None else found / unit, last, "a duration", hint)
    if is_size(name) or is_byte_rate(name):
        found = size_bytes(text.removesuffix("/s") if is_byte_rate(name) else text)
        hint = "write a size such as 10GiB, 512MiB or 64k, or a plain number of bytes"
        return _whole(name, text, found, "bytes", "a size", hint)
    return text


def in_unit_of(name: str, other: str, text: str) -> str:
    """The value of setting `other` in the unit of setting `name`: 168 of log.retention.hours is 604800000 of
    retention.ms."""
    wanted, given = (_SETTING_MS.get(one.rpartition(".")[2]) for one in (name, other))
    if wanted is None or given is None or wanted == given or not text.isdecimal():
        return text
    return str(int(text) * given // wanted)


def _whole(name: str, text: str, value: float | None, unit: str, what: str, hint: str) -> str:
    if value is None:
        raise UsageError(f"{text!r} is not {what}", hint, where=name)
    if value != int(value):
        raise UsageError(f"{text!r} is {value:.15g} {unit}, but must be a whole number of {unit}", hint, where=name)
    return str(int(value))


def is_size(name: str) -> bool:
    """Is the setting a number of bytes?"""
    return name.endswith((".bytes", ".buffer.size"))


def is_byte_rate(name: str) -> bool:
    """Is the setting a number of bytes a second?"""
    return name.endswith((".throttled.rate", ".bytes.per.second"))


def is_small_rate(bytes_per_s: float | None) -> bool:
    """Is it so low that it stops what it is to slow down? None: there is no limit."""
    return bytes_per_s is not None and 0 <= bytes_per_s < SMALL_BYTES_PER_S


def small_rate_warning(name: str, bytes_per_s: float, what: str) -> str:
    effect = f"{name} of {bytes_per_s:g} bytes per second practically stops {what}"
    return f"{effect}; is a larger unit meant, as in 10MiB?"
