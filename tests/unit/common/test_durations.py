"""Options, settings, `topic trim` and the dashboard's filters read durations alike."""

from __future__ import annotations

import random
import time
from contextlib import suppress
from datetime import UTC, datetime
from types import SimpleNamespace

import pytest

from logctl.admin.catalogue.token import _period_ms
from logctl.admin.configs.losses import short_retention_warnings
from logctl.admin.groups.reset_request import moment
from logctl.admin.listings.columns import duration
from logctl.admin.listings.filters import RowFilter
from logctl.admin.topics import delete_records
from logctl.common.amounts import plain_setting
from logctl.common.durations import parse_duration_s, span_ms
from logctl.common.errors import UsageError
from logctl.common.times import parse_time_ms

NOW_S = 1_800_000_000
SPELLINGS = {
    1: "ms MS",
    1000: "s S sec secs second seconds",
    60 * 1000: "m min mins minute Minutes",
    3600 * 1000: "h H hour hours",
    24 * 3600 * 1000: "d day DAYS",
    7 * 24 * 3600 * 1000: "w week weeks",
}


@pytest.fixture(autouse=True)
def fixed_time(monkeypatch):
    monkeypatch.setattr("logctl.common.times.time", SimpleNamespace(time=lambda: NOW_S, localtime=time.gmtime))


def trim_age_ms(text):
    return NOW_S * 1000 - delete_records.cut_of(None, text).value


def filter_equals(text, value_ms):
    return RowFilter(f"age={text}", [duration("AGE", "age")]).select([{"age": value_ms}])[0]


def test_a_duration_has_the_same_value_everywhere():
    chance = random.Random(1)
    for _ in range(500):
        text, expected_ms = "", 0
        for unit_ms in chance.sample(list(SPELLINGS), chance.randint(1, 3)):
            number = chance.randint(1, 400) / (1 if unit_ms == 1 else 4)
            space = chance.choice(("", " "))
            text += f"{number:g}{space}{chance.choice(SPELLINGS[unit_ms].split())}{space}"
            expected_ms += int(number * unit_ms)
        assert parse_duration_s(text) == expected_ms / 1000, text
        assert plain_setting("retention.ms", text) == str(expected_ms), text
        assert trim_age_ms(text) == expected_ms, text
        assert filter_equals(text.replace(" ", ""), expected_ms), text


def test_random_text_is_a_positive_duration_or_a_usage_error():
    chance = random.Random(2)
    for _ in range(5000):
        text = "".join(chance.choices([*"0019..- msMhdwe²", "min", "9" * 400], k=chance.randint(0, 5)))
        with suppress(UsageError):
            assert 0 < parse_duration_s(text) < float("inf"), text


@pytest.mark.parametrize("text", ["", "5", "h", "1h30", "1y", "1mss", "-1s", "1h,2m", "1MiB"])
def test_every_number_needs_a_unit_of_time(text):
    assert span_ms(text) is None


@pytest.mark.parametrize("text", ["6M", "1h6M", "6M1d"])
def test_a_capital_m_is_refused_in_options_and_retentions(text):
    for read in (parse_duration_s, trim_age_ms, _period_ms, lambda text: filter_equals(text, 0)):
        with pytest.raises(UsageError):
            read(text)
    with pytest.raises(UsageError):
        parse_time_ms(f"{text} ago")
    with pytest.raises(UsageError) as refused:
        plain_setting("retention.ms", text)
    assert "minutes or months" in refused.value.hint
    assert plain_setting("segment.ms", text) == plain_setting("segment.ms", text.lower())


@pytest.mark.parametrize(
    ("configs", "expected"),
    [
        ({"retention.ms": "7"}, ["after 7 ms"]),
        ({"retention.bytes": "0"}, ["beyond 0 B"]),
        ({"retention.ms": "3600000", "retention.bytes": "-1"}, []),
        ({"retention.ms": "7", "cleanup.policy": "compact"}, []),
        ({"retention.ms": "soon"}, []),
    ],
)
def test_a_retention_that_suggests_a_wrong_unit_gets_a_warning(configs, expected):
    found = short_retention_warnings("t", configs)
    assert all(words in entry.sentence for words, entry in zip(expected, found, strict=True))


def test_trim_accepts_ages_from_zero_and_stops_at_1970():
    assert trim_age_ms("0s") == 0
    assert trim_age_ms("9999w") == NOW_S * 1000


def test_an_age_before_1970_is_the_first_timestamp():
    assert parse_time_ms("30000d ago") == 0


def test_iso_durations_and_ages_work_everywhere():
    assert (parse_duration_s("PT2H"), plain_setting("retention.ms", "PT2H")) == (7200, "7200000")
    assert {parse_time_ms(text) for text in ("2h", "2h ago", "PT2H")} == {(NOW_S - 7200) * 1000}


@pytest.mark.parametrize("read", [trim_age_ms, lambda text: moment(text, None)])
def test_changes_refuse_a_local_time_without_its_zone(read):
    local = datetime.fromtimestamp(NOW_S + 3300, UTC).strftime("%Y-%m-%dT%H:%M")
    with pytest.raises(UsageError, match="has no time zone"):
        read(local)
    for text in (f"{local}Z", f"{local}+01:00", "2999-01-01T00:00", "@1700000000000"):
        assert read(text)
