"""The floor under the judge: a late partition is a warning until it has caught up, whatever the judge says."""

from __future__ import annotations

import math

import pytest
from hypothesis import given
from hypothesis import strategies as st
from unit.admin.lag.test_lag_model import look, row

from logctl.admin.lag.floor import GroupState, grace_s, with_floor
from logctl.admin.lag.verdict import LagVerdict

NOW_MS = 10**9
RUNNING = GroupState(NOW_MS, is_running=True, is_written=True)
RETIRED = GroupState(NOW_MS, is_running=False, is_written=False)
PLACE = "t", 0
EXCUSES = st.builds(
    lambda word, catch_up_s, progress: LagVerdict(
        word, "", catch_up_s=catch_up_s, progress=progress, is_confirmed=False
    ),
    st.sampled_from(["ok", None, "stopped", "rewinding"]),
    st.sampled_from([None, 60.0]),
    st.sampled_from([None, "catching-up", "waiting", "between-runs", "delayed", "lag-growing", "overdue"]),
)


def floored(verdict, waited_s, state=RUNNING, problems=(), lag=50):
    entry = row(0, 5, 5 + lag)._replace(oldest_ms=NOW_MS - waited_s * 1000)
    [verdict], problems = with_floor(look(entry), [verdict._replace(waited_s=waited_s)], state, dict(problems))
    return verdict.is_problem and verdict.word not in ("ok", None), problems


@given(EXCUSES, st.sampled_from([(5, 300), (400, 800)]), st.booleans())
def test_a_wait_beyond_five_minutes_or_two_cycles_opens_a_problem(verdict, limits_s, is_running):
    (cycle_s, allowed_s), state = limits_s, RUNNING._replace(is_running=is_running)
    verdict = verdict._replace(cycle_s=cycle_s)
    assert floored(verdict, allowed_s, state) == (False, {})
    assert floored(verdict, allowed_s + 1, state) == (True, {PLACE: cycle_s})


@given(EXCUSES, st.integers(16, 299))
def test_no_verdict_and_no_later_habit_ends_a_problem_while_records_wait(verdict, waited_s):
    assert floored(verdict._replace(cycle_s=900), waited_s, problems={PLACE: 5}) == (True, {PLACE: 5})


@pytest.mark.parametrize(("word", "waited_s", "lag"), [("ok", 0, 0), ("ok", 15, 50), (None, 15, 50)])
def test_catching_up_ends_a_problem_but_a_reset_does_not(word, waited_s, lag):
    verdict = LagVerdict(word, "")
    assert floored(verdict, waited_s, problems={PLACE: 5}, lag=lag) == (False, {})
    assert floored(verdict, waited_s, RUNNING._replace(resets={PLACE}), {PLACE: 5}, lag) == (bool(lag), {PLACE: 5})


def test_a_retired_group_is_late_only_while_its_problem_is_open():
    stopped = LagVerdict("stopped", "")
    assert floored(stopped, 86_400, RETIRED) == (False, {})
    assert floored(stopped, 86_400, RETIRED, {PLACE: 5}) == (True, {PLACE: 5})


@pytest.mark.parametrize(
    ("is_new", "age_s", "lacks_cycle"), [(True, 900, False), (False, 659, False), (False, math.inf, True)]
)
def test_an_unknown_cycle_may_last_eleven_minutes(is_new, age_s, lacks_cycle):
    verdict, state = LagVerdict(None, "", lacks_cycle=lacks_cycle), RUNNING._replace(is_new=is_new, age_s=age_s)
    assert [floored(verdict, waited_s, state)[0] for waited_s in (660, 661)] == [False, True]


@pytest.mark.parametrize(
    ("is_new", "verdict", "problems", "left_s"),
    [
        (True, {}, {}, 600),
        (True, {"word": "stopped"}, {}, 600),
        (False, {}, {}, 0),
        (True, {}, {PLACE: 5}, 0),
        (True, {"waited_s": 660}, {}, 0),
        (True, {"progress": "restarting"}, {}, 0),
        (True, {"word": "falling-behind"}, {}, 0),
    ],
)
def test_only_a_new_groups_plain_standstill_may_be_a_first_pause(is_new, verdict, problems, left_s):
    verdicts = [LagVerdict("ok", ""), LagVerdict("stalled", "", still_s=60)._replace(**verdict)]
    assert grace_s(verdicts, RUNNING._replace(is_new=is_new), problems) == left_s


@pytest.mark.parametrize(("age_s", "may_be_late"), [(math.inf, True), (600, False)])
def test_old_timestamps_leave_an_undecided_group_in_doubt_unless_the_group_is_new(age_s, may_be_late):
    lag, state = look(row(0, 5, 55)._replace(oldest_ms=0)), RUNNING._replace(age_s=age_s)
    [verdict], problems = with_floor(lag, [LagVerdict(None, "", facts="11 d behind")], state, {})
    assert (verdict.may_be_late, problems) == (may_be_late, {})
