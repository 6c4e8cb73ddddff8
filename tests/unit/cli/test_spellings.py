"""Every time, duration and size goes through the one reader of its type, so a spelling means the same everywhere.

The parameters come from the command tree, by their placeholders. A command is stopped when the reader returns, or
before the command opens a socket or starts a process. Partitions: tests/integration/cli/test_partition_spellings.py.
"""

from __future__ import annotations

import sys
import time
from contextlib import suppress

import pytest
from support.command_lines import line_with, parameters_of
from support.fixtures.cli import run_in_process

from logctl.admin.expressions.functions import FUNCTIONS
from logctl.admin.groups.reset_request import moment
from logctl.admin.listings.columns import duration, size
from logctl.admin.listings.filters import RowFilter
from logctl.admin.quotas.quotas import parse_limit
from logctl.client.positions import Position, PositionKind, parse_position
from logctl.common.amounts import plain_setting
from logctl.common.errors import UsageError

NOW_S = 1_800_000_000  # 2027-01-15T08:00:00Z
EARLIER_MS = (NOW_S - 300) * 1000
TIMES = {
    **dict.fromkeys(("1799999700", "@1799999700", "1799999700000", "@1799999700000"), EARLIER_MS),
    **dict.fromkeys(("5m", "5m ago", "07:55", "09:55+02:00", "2027-01-15T07:55:00Z"), EARLIER_MS),
    "now": NOW_S * 1000,
}
DURATIONS_MS = {"1h 30min": 5_400_000, "PT1H30M": 5_400_000, "1.5 hours": 5_400_000}
SIZES = {"0.5GiB": 1 << 29, "512m": 1 << 29, "536870912": 1 << 29, "500 MB": 500_000_000}
NEED_MORE = {
    *(f"node {verb} --connect-timeout" for verb in ("ssh-check", "exec", "logs")),  # a context with machines
    "node start --heap",  # a formatted folder of Apache Kafka
}
"""Parameters that are read too late for this test."""
_OUTSIDE = {"connect", "connect_ex", "bind", "getaddrinfo", "fork_exec", "fork", "posix_spawn", "execv", "execve"}


class _Stopped(BaseException):
    pass


@pytest.fixture(autouse=True)
def _fixed_time(monkeypatch, tmp_path):
    monkeypatch.setattr(time, "time", lambda: float(NOW_S))
    monkeypatch.setattr(time, "time_ns", lambda: NOW_S * 10**9)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_DATA_HOME", str(tmp_path))
    (tmp_path / "state.yaml").write_text("owner: a\n")
    (tmp_path / "empty.json").write_text('{"version": 1, "partitions": []}')


def checked(metavar, **options):
    return [parameter for parameter in parameters_of(metavar, **options) if str(parameter) not in NEED_MORE]


def read_by(reader, parameter, text):
    """Return what the function named `reader` made of the text, or the command's error if it was not called."""
    results = []

    def watch(frame, event, result):
        if event == "return" and frame.f_code.co_name == reader and frame.f_locals.get("text") == text:
            results.append(result)
            raise _Stopped
        if event == "c_call" and result.__name__ in _OUTSIDE:
            raise _Stopped

    line = line_with(parameter, text)
    sys.setprofile(watch)
    try:
        with suppress(_Stopped):
            results.append(run_in_process(*line, bootstrap="127.0.0.1:1").err)
    finally:
        sys.setprofile(None)
    return results[0] if results else "not read before the first connection"


@pytest.mark.parametrize("parameter", checked("TIME|POSITION"), ids=str)
def test_a_time_means_the_same_in_every_parameter(parameter):
    times = {text: ms for text, ms in TIMES.items() if parameter.metavar == "TIME" or text != "1799999700"}
    assert {text: read_by("parse_time_ms", parameter, text) for text in times} == times


@pytest.mark.parametrize("parameter", checked("DURATION|PT1H", once=("--timeout", "--watch")), ids=str)
def test_a_duration_means_the_same_in_every_parameter(parameter):
    """One spelling shows that the reader gets the text unchanged; the last tests run the whole table."""
    assert read_by("span_ms", parameter, "1h 30min") == 5_400_000


@pytest.mark.parametrize("parameter", checked("SIZE|RATE"), ids=str)
def test_a_size_means_the_same_in_every_parameter(parameter):
    assert read_by("size_bytes", parameter, "0.5GiB") == 1 << 29


@pytest.mark.parametrize(("text", "time_ms"), TIMES.items())
def test_times_in_playbooks_and_the_dashboard(text, time_ms):
    assert moment(text, None)[0].value == time_ms
    assert parse_position(text) == (
        Position(PositionKind.OFFSET, 1799999700) if text == "1799999700" else Position(PositionKind.TIME, time_ms)
    )
    assert FUNCTIONS["to_ms"].call(text) == (300_000 if text == "5m" else time_ms)


@pytest.mark.parametrize(("text", "span_ms"), DURATIONS_MS.items())
def test_durations_in_playbooks_state_files_and_filters(text, span_ms):
    assert FUNCTIONS["to_ms"].call(text) == int(plain_setting("retention.ms", text)) == span_ms
    assert RowFilter(f"age={text.replace(' ', '')}", [duration("AGE", "age")]).select([{"age": span_ms}])[0]


@pytest.mark.parametrize(("text", "size_bytes"), SIZES.items())
def test_sizes_in_playbooks_state_files_and_filters(text, size_bytes):
    assert FUNCTIONS["to_bytes"].call(text) == int(plain_setting("retention.bytes", text)) == size_bytes
    assert parse_limit("producer_byte_rate", text) == parse_limit("producer_byte_rate", f"{text}/s") == size_bytes
    assert RowFilter(f"size={text.replace(' ', '')}", [size("SIZE", "size")]).select([{"size": size_bytes}])[0]


@pytest.mark.parametrize("text", ["300", "179999970", "17999997000", "24:00", "noon"])
def test_a_change_refuses_a_number_that_is_no_time_since_1970(text):
    with pytest.raises(UsageError):
        moment(text, None)
