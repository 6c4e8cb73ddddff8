"""A time of day means its latest occurrence, in its zone."""

from datetime import datetime
from types import SimpleNamespace

import pytest

from logctl.common import times
from logctl.common.errors import UsageError
from logctl.common.times import parse_time_ms


def utc_ms(text):
    return round(datetime.fromisoformat(f"{text}+00:00").timestamp() * 1000)


@pytest.mark.parametrize(
    ("text", "meant"),
    [
        ("12:00", "2026-03-02T12:00"),
        ("12:00:07Z", "2026-03-02T12:00:07"),
        ("12:00+05:45", "2026-03-02T06:15"),
        ("12:00-03:00", "2026-03-02T15:00"),
        ("12:00-03:30", "2026-03-02T15:30"),
        ("12:00-0030", "2026-03-02T12:30"),
        ("12:00-09:30", "2026-03-01T21:30"),
        ("01:00+05:30", "2026-03-01T19:30"),
    ],
)
def test_a_time_of_day_is_its_latest_occurrence_in_its_zone(text, meant):
    assert parse_time_ms(text, present_ms=utc_ms("2026-03-02T18:00")) == utc_ms(meant)


def test_since_allows_for_a_clock_that_is_behind_but_refuses_the_future(monkeypatch):
    now_s, skew_s = 1_770_000_000, times.CLOCK_SKEW_MS // 1000
    monkeypatch.setattr(times, "time", SimpleNamespace(time=lambda: now_s))
    assert times.parse_age_s(f"@{now_s + skew_s}") == 0
    with pytest.raises(UsageError, match="future"):
        times.parse_age_s(f"@{now_s + skew_s + 1}")


def test_an_offset_or_timestamp_has_at_most_64_bits():
    assert times.int64(str(2**63 - 1), "") == 2**63 - 1
    for digits in (str(2**63), "9" * 5000):
        with pytest.raises(UsageError):
            times.int64(digits, "")
