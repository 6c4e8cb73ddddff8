"""Figures as a person reads them: sizes in binary units, durations, rates and counts, '-' for None; and times."""

from __future__ import annotations

import time
from typing import Final

_BYTES: Final = ("B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB")
_STEPS_MS: Final = ((86_400_000, "d"), (3_600_000, "h"), (60_000, "min"), (1000, "s"))

UNKNOWN: Final = "-"
NOT_READ: Final = "…"
"""In the dashboard, a figure that was not read yet."""
REFUSED: Final = "?"
"""In the dashboard, a figure that could not be read."""


def size_text(size_bytes: float | None) -> str:
    """1536 -> '1.5 KiB'; bytes are never broken into parts."""
    if size_bytes is None:
        return UNKNOWN
    if abs(size_bytes) < 1024:
        return f"{round(size_bytes)} B"
    value, place = float(size_bytes), 0
    while abs(value) >= 1023.95 and place < len(_BYTES) - 1:
        value /= 1024
        place += 1
    return f"{value:.1f} {_BYTES[place]}"


def rate_text(bytes_per_second: float | None) -> str:
    """1536 -> '1.5 KiB/s'."""
    return UNKNOWN if bytes_per_second is None else f"{size_text(bytes_per_second)}/s"


def duration_text(duration_ms: float | None) -> str:
    """At most the two largest units: 250 -> '250 ms', 1500 -> '1.5 s', 90000 -> '1 min 30 s', 90000000 -> '1 d 1 h'."""
    if duration_ms is None:
        return UNKNOWN
    sign, left_ms = ("-", -duration_ms) if duration_ms < 0 else ("", duration_ms)
    if left_ms < 999.5:
        return f"{sign}{round(left_ms)} ms"
    if left_ms < 9950:
        return f"{sign}{left_ms / 1000:.1f} s"
    left_ms = round(left_ms / 1000) * 1000
    parts: list[str] = []
    for step_ms, unit in _STEPS_MS:
        if left_ms >= step_ms or parts:
            parts.append(f"{left_ms // step_ms} {unit}")
            left_ms %= step_ms
        if len(parts) == 2:
            break
    return sign + " ".join(part for part in parts if not part.startswith("0 "))


def iso_time(timestamp_ms: int) -> str:
    """A record's timestamp as ISO 8601 in UTC; the number itself where it is no date."""
    from datetime import datetime, timedelta, timezone

    try:
        moment = datetime(1970, 1, 1, tzinfo=timezone.utc) + timedelta(milliseconds=timestamp_ms)  # noqa: UP017
    except OverflowError:
        return str(timestamp_ms)
    return moment.isoformat(timespec="milliseconds").replace("+00:00", "Z")


def time_text(when_ms: int | None) -> str | None:
    """Milliseconds since 1970 as ISO 8601 in UTC, as times are written everywhere: '2026-01-31T12:00:00.000Z'."""
    return None if when_ms is None else iso_time(when_ms)


def time_reading(time_ms: int) -> str:
    """Return how a typed time was understood: 'the time is read as 2026-01-31 12:00:00 UTC, 5 min ago'."""
    age_ms = time.time() * 1000 - time_ms
    when = iso_time(time_ms)[:19].replace("T", " ")
    return f"the time is read as {when} UTC, {duration_text(abs(age_ms))} {'ago' if age_ms >= 0 else 'from now'}"


def count_text(number: int | None) -> str:
    """1234567 -> '1,234,567'."""
    return UNKNOWN if number is None else f"{number:,}"


def rate_count_text(per_second: float | None, noun: str = "") -> str:
    """How many of something a second: (1234.5, 'records') -> '1,234 records/s', 0.25 -> '0.25/s'."""
    if per_second is None:
        return UNKNOWN
    shown = f"{per_second:,.0f}" if abs(per_second) >= 10 or per_second == int(per_second) else f"{per_second:.2g}"
    return f"{shown} {noun}/s" if noun else f"{shown}/s"
