"""The ends, points, events and periods of a history."""

from types import SimpleNamespace

import pytest

from logctl.admin.listings.period import Period, parse_period
from logctl.admin.records.sample import Span
from logctl.admin.timeline.group_log import GroupLog, LoggedCommit
from logctl.admin.timeline.past_commits import fill_quiet_partitions, position_at
from logctl.admin.timeline.past_markers import skip_markers
from logctl.admin.timeline.points import history_of
from logctl.admin.timeline.views import history_view
from logctl.cli.shell.output import Format, Layout, lay_out
from logctl.common.errors import UsageError

A, B = ("orders", 0), ("orders", 1)
MINUTE = 60_000
TIMES = range(100 * MINUTE, 105 * MINUTE, MINUTE)


def history(commits, spans=((0, 200_000),), present=None):
    """Return 200 s of a partition that gets a record a second. `commits` has the offsets by second."""
    log = GroupLog({A: [LoggedCommit(at_s * 1000, offset) for at_s, offset in commits.items()]}, [], spans)
    times_ms = range(0, 200_001, 10_000)
    positions = [position_at(log, A, at_ms, present or log.commits[A][-1].offset) for at_ms in times_ms]
    return history_of(times_ms, {A: [at_ms // 1000 for at_ms in times_ms]}, {A: positions}, log)


WITH_SILENCE = {at_s: at_s for at_s in range(0, 201, 5) if not 55 < at_s < 125}


def test_a_stall_has_lag_and_events():
    past = history(WITH_SILENCE)
    assert past.points[9] == (100_000, 1, 0, 45, (), False)
    assert [event[:2] for event in past.events] == [(55_000, "stalled"), (125_000, "resumed")]


def test_commits_that_were_not_read_are_a_gap_and_no_stall():
    past = history(WITH_SILENCE, [(0, 55_000), (125_000, 200_000)])
    assert (past.events, past.gaps) == ([], [(60_000, 120_000, "read-limit")])
    assert {(point.lag, point.commit_rate) for point in past.points} == {(0, 1), (None, None)}


def test_a_stall_does_not_begin_before_an_advance_that_was_not_read():
    past = history({at_s: at_s for at_s in range(3, 50, 5)}, [(0, 51_000), (145_000, 200_000)], present=100)
    assert [(event.at_ms, event.kind, event.is_exact) for event in past.events] == [(150_000, "stalled", False)]


def test_long_times_that_were_not_read_do_not_hide_a_stall():
    commits = {at_s: at_s for at_s in (10, 20, 70, 120)}
    windows = [(at_s * 1000 - 2000, at_s * 1000) for at_s in commits]
    past = history(commits, [*windows, (145_000, 200_000)], present=130)
    assert [event[:2] for event in past.events] == [(150_000, "stalled")]


def test_a_gap_before_the_first_commit_does_not_recur_after_the_read_limit():
    past = history({at_s: at_s for at_s in range(150, 201, 5)}, [(0, 25_000), (145_000, 200_000)])
    assert past.gaps == [(10_000, 20_000, "no-offset"), (30_000, 150_000, "read-limit")]


def test_a_group_that_commits_rarely_has_not_stopped():
    assert history({at_s: at_s for at_s in range(0, 201, 60)}).events == []


def test_a_rewind_is_an_event_and_no_negative_rate():
    past = history({at_s: at_s - 50 * (at_s >= 95) for at_s in range(0, 201, 5)})
    assert past.events == [(95_000, "rewound", "by 45 records in orders:0", True)]
    assert past.points[9].commit_rate == 0.5


@pytest.mark.parametrize(("next_offset", "position"), [(8, 7), (3, "read-limit")])
def test_a_quiet_partition_is_left_out_unless_it_lags_later(next_offset, position):
    log = GroupLog({A: [LoggedCommit(5, 1)], B: [LoggedCommit(30, next_offset)]}, [], [(5, 40)])
    committed = {A: [1, 1], B: ["read-limit"] * 2}
    fill_quiet_partitions(log, [10, 20], committed, {A: [1, 2], B: [7, 7]}, {A: 1, B: 8})
    assert committed[B] == [position] * 2


def test_the_default_period_fits_the_age_and_the_partitions():
    now = TIMES[0]
    assert Period().times_ms(now, 12)[1:] == range(now - 60 * MINUTE, now + 1, 30_000)
    assert Period().times_ms(now, 12, now - 5 * MINUTE)[1:] == range(now - 330_000, now + 1, 5000)
    assert Period().times_ms(now, 5000).step == 5 * MINUTE


@pytest.mark.parametrize(
    "options",
    [("1h", "2h", None), ("7d", None, "1s"), ("1m", None, "1h"), (None, "2999-01-01", None), ("soon", None, None)],
)
def test_a_period_that_makes_no_sense_is_refused(options):
    with pytest.raises(UsageError):
        parse_period(*options)


def backfill(until_s=200):
    """Return the history of a group that reads partition A for 100 s, and then partition B."""
    commits = {
        A: [LoggedCommit(at_s * 1000, at_s * 10) for at_s in range(0, 101, 5)],
        B: [LoggedCommit(at_s * 1000, at_s * 10 - 1000) for at_s in range(105, until_s + 1, 5)],
    }
    log, times_ms = GroupLog(commits, [], [(0, 200_000)]), range(0, 200_001, 50_000)
    committed = {at: [position_at(log, at, ms, commits[at][-1].offset) for ms in times_ms] for at in commits}
    return history_of(times_ms, {A: [1010] * 5, B: [2000] * 5}, committed, log)


def test_a_partition_without_a_commit_makes_the_lag_a_minimum(capsys):
    past = backfill()
    assert [point.lag_is_minimum for point in past.points] == [True, True, False, False]
    assert [point.commit_rate for point in past.points] == [10, 10, None, 10]
    lay_out(history_view(past, None, "billing"), Layout(Format.CSV))
    out, err = capsys.readouterr()
    assert out.splitlines()[1].endswith(",minimum")
    assert "the lag is a minimum from 00:00:50 to 00:01:40" in err


def test_a_partition_has_not_stopped_while_the_next_backlog_is_read():
    assert backfill().events == []
    assert {event.kind for event in backfill(until_s=130).events} == {"stalled"}


@pytest.mark.parametrize(("transactional", "positions"), [(True, [4, 7, 7]), (False, [1, 1, 1])])
def test_aborted_records_are_no_lag(transactional, positions):
    committed, sample = (
        {A: [1, 1, 1]},
        SimpleNamespace(records=[SimpleNamespace(offset=7)], transactional=transactional),
    )
    assert not skip_markers(committed, {A: [4, 7, 9]}, {A: Span(0, 9)}, lambda spans: {A: sample})
    assert committed[A] == positions


def test_a_stop_before_the_period_is_marked(capsys):
    lay_out(history_view(history({0: 0}), None, "billing"), Layout(Format.CSV))
    assert "stalled (or earlier)" in capsys.readouterr().out.splitlines()[1]


def test_a_time_of_day_is_its_latest_occurrence(monkeypatch):
    monkeypatch.setattr("logctl.admin.listings.period.now_ms", lambda: 25 * 60 * MINUTE)
    assert parse_period("23:50", "00:10:00", None) == Period(20 * MINUTE, 1450 * MINUTE)


@pytest.mark.parametrize("step", ["0", "0s"])
def test_a_step_of_zero_is_too_short(step):
    with pytest.raises(UsageError, match="--step must be from 100 ms"):
        parse_period(None, None, step)


@pytest.mark.parametrize(("turn_s", "burst", "kinds"), [(40, 5000, set()), (1000, 5000, set()), (1000, 0, {"stalled"})])
def test_partitions_that_take_turns_after_a_burst_have_not_stopped(turn_s, burst, kinds):
    def end(at_s):
        return at_s + burst * (at_s > 50)

    commits = {A: [], B: []}
    for at_s in range(0, 201, 5):
        for place in [A, B] if at_s <= 50 else [(A, B)[(at_s - 51) // turn_s % 2]]:
            offset = min(end(at_s), commits[place][-1].offset + 20) if at_s else 0
            commits[place].append(LoggedCommit(at_s * 1000, offset))
    log, times_ms = GroupLog(commits, [], [(0, 200_000)]), range(0, 200_001, 10_000)
    ends = {place: [end(at_ms // 1000) for at_ms in times_ms] for place in commits}
    committed = {place: [position_at(log, place, at_ms, None) for at_ms in times_ms] for place in commits}
    assert {event.kind for event in history_of(times_ms, ends, committed, log).events} == kinds
