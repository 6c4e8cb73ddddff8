"""What the commit log replaces of a group's sampled waits, rewinds and members, and how the judge weighs a delay."""

import math
from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results
from unit.admin.lag.test_lag_model import look, row, watched

from logctl.admin.groups.commit_pattern import CommitPattern
from logctl.admin.lag import habits, monitor, past
from logctl.admin.lag.evidence import Membership, Rewind, Standstill, Wait
from logctl.admin.lag.judge import LagLimits, _Judge, _Position
from logctl.admin.timeline.group_log import GroupLog, LoggedCommit, MemberChange

PLACE = ("t", 0)


def memberships(changes):
    return [Membership(at_s, frozenset(members)) for at_s, members in changes.items()]


def without_members():
    """Return the evidence of one sample at 1000 s, with the offset 500 and the end 1000."""
    return watched(look(row(0, 500, 1000, None), members=())).evidence["g"]


def replace_waits(evidence, moves, resets_ms=(), *, has_arrivals=False):
    """Take these moves, by second, from a log that is known from second 0. One record has arrived in each second."""
    timeline = SimpleNamespace(places=[PLACE], samples=evidence.samples, reached_s=lambda _, offset: offset)
    commits = [LoggedCommit(at_s * 1000, offset) for at_s, offset in moves.items()]
    past._replace_waits(evidence, timeline, 0, commits, 0, resets_ms, has_arrivals=has_arrivals)
    return [wait.at_s for wait in evidence.long_waits.get(PLACE, ())]


@pytest.mark.parametrize(
    ("first_offset", "starts", "resets_ms", "has_arrivals", "ends_s"),
    [
        (100, {}, (), False, [600]),
        (100, {}, (), True, [200, 600]),
        (100, {}, (600_000,), False, []),
        (490, {}, (), False, []),
        (490, {0: "", 50: "a", 60: "", 550: "a"}, (), False, [600]),
        (490, {0: "a", 550: "ab"}, (), False, []),
    ],
)
def test_a_logged_wait_counts_if_real_work_or_a_new_run_ended_it(first_offset, starts, resets_ms, has_arrivals, ends_s):
    evidence = without_members()
    evidence.memberships = memberships(starts)
    assert replace_waits(evidence, {200: first_offset, 600: 500}, resets_ms, has_arrivals=has_arrivals) == ends_s


def test_only_the_waits_and_rewinds_before_the_first_logged_move_stay():
    evidence = without_members()
    evidence.long_waits[PLACE], evidence.rewinds[PLACE] = (
        [Wait(100, 50), Wait(300, 50)],
        [Rewind(100, 9), Rewind(300, 9)],
    )
    assert (replace_waits(evidence, {200: 500}), evidence.rewinds[PLACE]) == ([100], [Rewind(100, 9)])


@pytest.mark.parametrize(
    ("has_past", "logged", "expected", "rejoined_s"),
    [
        (False, {900: "a"}, {-math.inf: "", 900: "a"}, 900),
        (False, {1005: "a"}, {-math.inf: "a"}, -math.inf),
        (False, {1020: "b"}, {-math.inf: "a"}, -math.inf),
        (True, {}, {1000: "a"}, -math.inf),
    ],
)
def test_logged_members_up_to_the_last_sample_replace_the_sampled_members(has_past, logged, expected, rejoined_s):
    evidence = watched(look(row(0, 5, 9)), look(row(0, 5, 9))).evidence["g"]
    evidence.has_past, evidence.memberships = has_past, memberships({1000: "a"})
    changes = [MemberChange(at_s * 1000, frozenset(members)) for at_s, members in logged.items()]
    past._replace_memberships(evidence, GroupLog({}, changes, []))
    assert (evidence.memberships, evidence.rejoined_s) == (memberships(expected), rejoined_s)


@pytest.mark.parametrize(("members", "cut_run_s"), [("", 200), ("a", 0)])
def test_a_run_whose_start_is_not_logged_lasted_from_its_first_commit(members, cut_run_s):
    evidence = without_members()
    commits = {PLACE: [LoggedCommit(700_000, 1)], ("t", 1): [LoggedCommit(800_000, 1)], ("t", 2): []}
    past._replace_memberships(evidence, GroupLog(commits, [MemberChange(900_000, frozenset(members))], []))
    assert evidence.cut_run_s == cut_run_s


@pytest.mark.parametrize(
    ("changes", "has_past", "moves_s", "rhythm_s"),
    [
        ({0: "a", 900: ""}, True, (0, 0), 0),
        ({0: "a", 900: ""}, False, (0, 0), 300),
        ({0: "a", 900: ""}, True, (950, 960), 300),
        ({0: "a", 900: "b"}, True, (0, 0), 300),
        ({900: ""}, True, (0, 0), 300),
    ],
)
def test_a_service_that_has_left_for_good_has_no_rhythm(changes, has_past, moves_s, rhythm_s):
    evidence = without_members()
    evidence.memberships, evidence.has_past, evidence.moves_s = memberships(changes), has_past, moves_s
    evidence.long_waits[PLACE] = [Wait(400, 300, is_minimum=True)]
    assert habits.rhythm_s(evidence, PLACE) == rhythm_s


@pytest.mark.parametrize(("is_minimum", "rhythm_s"), [(True, 340), (False, 900)])
def test_the_backlog_before_a_jobs_first_run_counts_as_its_longest_cycle(is_minimum, rhythm_s):
    evidence = without_members()
    evidence.memberships = memberships({0: "", 400: "a", 440: "", 740: "a", 760: "", 960: "a", 990: ""})
    evidence.long_waits[PLACE] = [Wait(420, 900, is_minimum)]
    assert habits.rhythm_s(evidence, PLACE) == rhythm_s


@pytest.mark.parametrize(
    ("keeps_up", "samples", "slips", "slow", "gain", "expected"),
    [
        (True, 2, False, None, 0, ("ok", None)),
        (True, 1, True, None, 0, ("ok", None)),
        (True, 2, True, None, 0, (None, "lag-growing")),
        (True, 2, False, "behind", -9, ("ok", "delayed")),
        (False, 2, False, None, 5, ("ok", "delayed")),
        (False, 2, False, None, -6, (None, "lag-growing")),
    ],
)
def test_a_usual_delay_excuses_a_lag_only_while_the_lag_is_steady(
    monkeypatch, keeps_up, samples, slips, slow, gain, expected
):
    fix_results(monkeypatch, _Judge, _keeps_up=keeps_up, _slips=slips, _is_delayed_as_usual=True)
    judge = _Judge(watched(*[look(row(0, 5, 9))] * samples).evidence["g"], LagLimits(), False)
    pace = SimpleNamespace(gain=gain, write_rate=10, gain_error=5)
    verdict = judge._moving(_Position(0, row(0, 5, 9), 0, 0, 60, 0, 90), pace, slow)
    assert (verdict.word, verdict.progress) == expected


@pytest.mark.parametrize(
    ("changes", "wait_s"),
    [
        ({}, 7),
        ({"interval_s": 10}, 12),
        ({"interval_s": 60}, 7),
        ({"suspected_s": 990}, 0),
        ({"oldest_s": 850}, 0),
        ({"watched_s": 100_000}, 0),
    ],
)
def test_a_command_waits_for_an_ended_group_only_if_its_records_seem_older_than_its_last_run(changes, wait_s):
    case = SimpleNamespace(**{"interval_s": None, "suspected_s": 100, "oldest_s": 100, "watched_s": 1000} | changes)
    rows = row(0, 5, 9, None)._replace(oldest_ms=case.oldest_s * 1000), row(1, 5, 5, None)
    evidence = watched(look(*rows, members=())).evidence["g"]
    evidence.pattern, evidence.watched_s = CommitPattern(0, case.interval_s, False), case.watched_s
    evidence.standstills, evidence.committed_s = {PLACE: Standstill(1000, case.suspected_s)}, 900
    assert monitor._settling_s(evidence) == wait_s
