"""The grammar of durations, for options, settings, playbooks and the dashboard's filters."""

from __future__ import annotations

import re
from typing import Final

from logctl.common.errors import UsageError

_TERM: Final = r"(\d+(?:\.\d*)?)\s*([A-Za-z]+)\s*"
_UNITS_MS: Final = {
    "ms": 1,
    **dict.fromkeys(("s", "sec", "secs", "second", "seconds"), 1000),
    **dict.fromkeys(("m", "min", "mins", "minute", "minutes"), 60_000),
    **dict.fromkeys(("h", "hour", "hours"), 3_600_000),
    **dict.fromkeys(("d", "day", "days"), 86_400_000),
    **dict.fromkeys(("w", "week", "weeks"), 604_800_000),
}
_ISO: Final = (
    r"(?ai)([-+]?)P(?=.)(?:([-+]?\d+)D)?"
    r"(?:T(?=.)(?:([-+]?\d+)H)?(?:([-+]?\d+)M)?(?:([-+]?\d+(?:[.,]\d{0,9})?)S)?)?"
)
_BARE_TIMEOUT_MAX_S: Final = 600
CLOCK_SKEW_MS: Final = 60_000


def iso_span_ms(text: str) -> float | None:
    """Return 'P1DT2H' or '-PT1.5S' in milliseconds, as Java's `Duration.parse` reads them; None for other texts."""
    if not (match := re.fullmatch(_ISO, text)):
        return None
    sign, *parts = match.groups("0")
    total_ms = sum(float(part.replace(",", ".")) * _UNITS_MS[unit] for part, unit in zip(parts, "dhms", strict=True))
    if not abs(total_ms) < float("inf"):
        return None
    return -total_ms if sign == "-" else total_ms


def span_ms(text: str) -> float | None:
    """'7d', '30 days', '1d 12h' or 'PT36H' in milliseconds; None unless the text is a duration with units.

    Units may have any case, except 'M': a month that is read as a minute would delete nearly a whole topic.
    """
    if not re.fullmatch(f"(?:{_TERM})+", text.strip()):
        iso_ms = iso_span_ms(text.strip())
        return None if iso_ms is None or iso_ms < 0 else iso_ms
    total_ms = 0.0
    for number, unit in re.findall(_TERM, text):
        if unit == "M" or unit.lower() not in _UNITS_MS:
            return None
        total_ms += float(number) * _UNITS_MS[unit.lower()]
    return total_ms if total_ms < float("inf") else None


def parse_duration_s(text: str, *, allows_zero: bool = False) -> float:
    """A duration in seconds, by default above zero. A number without a unit means seconds. Raises UsageError."""
    duration_ms = span_ms(f"{text}s" if _is_bare_number(text) else text)
    if duration_ms is None or not (duration_ms or allows_zero):
        raise UsageError(f"{text!r} is not a duration", "write a duration such as 30, 30s, 500ms, 2m, 1h, 7d or 1w")
    return duration_ms / 1000


def parse_timeout_s(text: str) -> float:
    """As `parse_duration_s`, for --timeout, which Apache's tools take in milliseconds: a long time needs its unit."""
    timeout_s = parse_duration_s(text)
    if timeout_s > _BARE_TIMEOUT_MAX_S and _is_bare_number(text):
        number = text.strip()
        raise UsageError(
            f"--timeout {number} may mean seconds or, as in Apache Kafka's tools, milliseconds",
            f"write --timeout {number}ms or --timeout {number}s",
        )
    return timeout_s


def _is_bare_number(text: str) -> bool:
    return text.strip().replace(".", "", 1).isdecimal()


def record_age_ms(timestamp_ms: int, now_ms: int) -> int | None:
    """Return the age of a record. None if the record has no timestamp, or one further ahead than clocks differ."""
    return max(0, now_ms - timestamp_ms) if 0 <= timestamp_ms <= now_ms + CLOCK_SKEW_MS else None
