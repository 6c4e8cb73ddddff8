"""The grammar of times, for options, playbooks, filters and the dashboard."""

from __future__ import annotations

import re
import time
from typing import Final, Literal

from logctl.common.durations import CLOCK_SKEW_MS, parse_duration_s, span_ms
from logctl.common.errors import UsageError

_EPOCH_SECONDS: Final = r"@?([1-9][0-9]{9}(?:\.[0-9]+)?)"
_EPOCH_MS: Final = r"@[0-9]+|[0-9]{13,}"
_SHORT_AGE: Final = r"[0-9]{1,7}(\.[0-9]*)?"
_SHORT_MS: Final = r"(?!20[0-9]{6}$)[0-9]+"  # 20260131 is a date
_TIME_OF_DAY: Final = r"([01]?[0-9]|2[0-3]):([0-5][0-9])(?::([0-5][0-9]))?(?:Z|([-+])([01][0-9]):?([0-5][0-9]))?"
_NAMED_DAY: Final = r"(today|yesterday)( [0-9].*)?"
_DAY_MS: Final = 86_400_000
_LARGEST_ZONE_OFFSET_MS: Final = 14 * 3_600_000


class NotATime(UsageError):
    """The text is none of the forms of a time."""


def parse_time_ms(
    text: str,
    or_else: str = "",
    *,
    expects_past: bool = False,
    is_for_change: bool = False,
    present_ms: int | None = None,
    short_number: Literal["age", "ms"] | None = None,
) -> int:
    """Return a time in milliseconds since 1970. Raises UsageError.

    The forms are 'now'; ISO 8601, also with 'today' or 'yesterday' as the date; a time of day, which means its latest
    occurrence; an age such as '10m' or '10m ago'; seconds since 1970, with ten digits; and milliseconds since 1970,
    with 13 digits or after '@'. A time without a zone is in UTC, as in Apache's tools.

    `or_else`: what may be written in this place besides. `expects_past`: refuse a date and time without a zone that has
    passed somewhere, but not in UTC. `short_number`: whether another number without a unit is an age in seconds or
    milliseconds since 1970; by default it is refused. `is_for_change`: also refuse every time without a zone, unless
    the local zone is at UTC at that time.
    """
    present_ms = round(time.time() * 1000) if present_ms is None else present_ms
    word = with_date(text.strip(), present_ms)
    if word == "now":
        return present_ms
    if seconds := re.fullmatch(_EPOCH_SECONDS, word):
        return round(float(seconds[1]) * 1000)
    if re.fullmatch(_EPOCH_MS, word) or (short_number == "ms" and re.fullmatch(_SHORT_MS, word)):
        return int64(word.removeprefix("@"), text)
    if clock := re.fullmatch(_TIME_OF_DAY, word):
        hours, minutes, second, sign, zone_hours, zone_minutes = clock.groups("0")
        zone_minutes_east = (int(zone_hours) * 60 + int(zone_minutes)) * (-1 if sign == "-" else 1)
        of_day_ms = ((int(hours) * 60 + int(minutes) - zone_minutes_east) * 60 + int(second)) * 1000
        time_ms = present_ms - (present_ms - of_day_ms) % _DAY_MS
        if is_for_change and clock[4] is None and not word.endswith("Z"):
            _refuse_local_time(text, word, time_ms)
        return time_ms
    age_ms = span_ms(word)
    if word.endswith(" ago") or (short_number == "age" and re.fullmatch(_SHORT_AGE, word)):
        age_ms = parse_duration_s(word.removesuffix(" ago"), allows_zero=True) * 1000
    if age_ms is not None:
        return max(0, round(present_ms - age_ms))  # negative timestamps have other meanings in ListOffsets
    return _iso_time_ms(word, or_else, present_ms if expects_past or is_for_change else None, is_for_change)


def names_day(text: str) -> bool:
    """Return whether a time has 'today' or 'yesterday' in place of a date."""
    return re.fullmatch(_NAMED_DAY, text.strip()) is not None


def with_date(word: str, present_ms: int) -> str:
    """Return a time with the date in UTC in place of 'today' or 'yesterday', and any other text unchanged."""
    if (named := re.fullmatch(_NAMED_DAY, word)) is None:
        return word
    day_ms = present_ms - _DAY_MS if named[1] == "yesterday" else present_ms
    return time.strftime("%Y-%m-%d", time.gmtime(day_ms // 1000)) + (named[2] or "")


def _iso_time_ms(word: str, or_else: str, passed_by_ms: int | None, is_for_change: bool) -> int:
    from datetime import UTC, datetime

    try:
        moment = datetime.fromisoformat(word)
    except ValueError:
        forms = "write a time like 2026-01-31T12:00:00Z or 12:00, an age like 2h, or the seconds of `date +%s`"
        raise NotATime(f"{word!r} is not a time", forms + or_else) from None
    if moment.tzinfo is None:
        moment = moment.replace(tzinfo=UTC)
        if is_for_change:
            _refuse_local_time(word, moment.isoformat()[:-6], round(moment.timestamp() * 1000))
        ahead_ms = 0 if passed_by_ms is None else moment.timestamp() * 1000 - passed_by_ms
        if ":" in word and CLOCK_SKEW_MS < ahead_ms <= _LARGEST_ZONE_OFFSET_MS:
            offset = moment.astimezone().isoformat()[-6:].replace("+00:00", "+02:00")
            raise UsageError(
                f"{word!r} has no time zone, so it means UTC, and that time is in the future",
                f"add your zone, as in '{word}{offset}', or Z for UTC; or give an age such as 5m",
            )
    return round(moment.timestamp() * 1000)


def _refuse_local_time(text: str, spelling: str, time_ms: int) -> None:
    """Raise UsageError if a time without a zone is another time here than in UTC. A zone can follow `spelling`."""
    local = time.localtime(min(max(0, time_ms // 1000), 1 << 32))  # the range that every system converts
    if local.tm_gmtoff:
        offset = time.strftime("%H:%M", time.gmtime(abs(local.tm_gmtoff)))
        raise UsageError(
            f"{text!r} has no time zone, and can mean local time or UTC",
            f"write '{spelling}{'-' if local.tm_gmtoff < 0 else '+'}{offset}' for local time or '{spelling}Z' for UTC, "
            "or give an age such as 2h",
        )


def parse_age_s(text: str) -> float:
    """Return how many seconds ago a time was, for --since. Raises UsageError, also for a time in the future."""
    present_ms = round(time.time() * 1000)
    age_ms = present_ms - parse_time_ms(text, expects_past=True, present_ms=present_ms, short_number="age")
    if age_ms < -CLOCK_SKEW_MS:
        raise UsageError(f"--since {text} lies in the future", "give an earlier time, or an age such as 10m")
    return max(0, age_ms) / 1000


def int64(digits: str, text: str) -> int:
    """Return the digits of an offset or a timestamp in `text` as a number. Raises UsageError beyond 64 bits."""
    if len(digits) > 19 or not -(1 << 63) < int(digits) < 1 << 63:
        raise UsageError(f"{text!r} is larger than any offset or timestamp can be")
    return int(digits)


def seconds_hint(offset: int, before: str = "@") -> str:
    """Return the hint for an offset that has the ten digits of `date +%s`, and '' for another offset. `before`: what
    makes the digits a time in this place."""
    if not re.fullmatch(_EPOCH_SECONDS, str(offset)):
        return ""
    return f"{offset} looks like seconds since 1970; for that time, write {before}{offset}"
