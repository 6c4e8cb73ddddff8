"""Which commits are resets, and how long a reset counts."""

from types import SimpleNamespace

import pytest

from logctl.admin.lag.evidence import OffsetReset
from logctl.admin.lag.resets import add_resets, ends_with_reset, reset_times_ms, settle_resets, without_resets
from logctl.admin.lag.trend import HISTORY_S
from logctl.admin.timeline.group_log import GroupLog, LoggedCommit, MemberChange

PLACE = ("t", 0)
EMPTY_FROM_10_TO_20 = {0: "a", 10: "", 20: "a"}


def log_of(members, offsets):
    """Both arguments are by time."""
    changes = [MemberChange(at_ms, frozenset(names)) for at_ms, names in members.items()]
    return GroupLog({PLACE: [LoggedCommit(*pair) for pair in offsets.items()]}, changes, [])


def evidence_of(committed, lag, now_s, logged_s=0.0):
    return SimpleNamespace(
        timeline=SimpleNamespace(places=[PLACE]),
        lag=SimpleNamespace(partitions=[SimpleNamespace(committed=committed, lag=lag)]),
        samples=[SimpleNamespace(at_s=0.0, ends=[100]), SimpleNamespace(at_s=now_s, ends=[500])],
        time_s=float,
        logged_s=logged_s,
        reset_s=0.0,
        resets={},
    )


@pytest.mark.parametrize(
    ("members", "offsets", "resets", "is_last"),
    [
        ({0: "a"}, {5: 1}, set(), False),
        (EMPTY_FROM_10_TO_20, {5: 1, 10: 2, 20: 3}, set(), False),
        (EMPTY_FROM_10_TO_20, {5: 1, 15: 9, 25: 9}, {15}, True),
        (EMPTY_FROM_10_TO_20, {5: 1, 15: 9, 25: 10}, {15}, False),
        ({0: "a", 10: ""}, {5: 1, 15: 9}, {15}, True),
        ({0: "a", 10: ""}, {11: 1, 12: 2, 13: 3}, set(), False),
    ],
)
def test_a_commit_without_members_is_a_reset_unless_consumers_never_join(members, offsets, resets, is_last):
    log = log_of(members, offsets)
    assert (reset_times_ms(log), ends_with_reset(log)) == (resets, is_last)
    assert {commit.at_ms for commit in without_resets(log, resets).commits[PLACE]} == offsets.keys() - resets


@pytest.mark.parametrize(("logged_s", "expected"), [(14.0, {PLACE: OffsetReset(15.0, 70, 30)}), (15.0, {})])
def test_the_last_reset_is_noted_once_with_the_lag_that_it_left(logged_s, expected):
    evidence = evidence_of(70, 430, 30.0, logged_s)
    add_resets(evidence, log_of(EMPTY_FROM_10_TO_20, {12: 0, 15: 70}), {12, 15})
    assert (evidence.resets, evidence.reset_s) == (expected, 15.0 if expected else 0.0)


@pytest.mark.parametrize(
    ("left_lag", "committed", "lag", "age_s", "stays"),
    [
        (30, 70, 0, HISTORY_S, True),
        (30, 71, 29, 1, False),
        (30, 71, 30, HISTORY_S - 1, True),
        (30, 71, 30, HISTORY_S, False),
        (0, 71, 0, 1, False),
        (30, None, None, 1, False),
    ],
)
def test_a_reset_counts_until_the_consumer_has_worked_itself(left_lag, committed, lag, age_s, stays):
    evidence = evidence_of(committed, lag, age_s)
    evidence.resets[PLACE] = OffsetReset(0.0, 70, left_lag)
    settle_resets(evidence)
    assert bool(evidence.resets) is stays


def test_a_reset_before_the_first_sample_left_at_least_what_the_consumer_read_next():
    evidence = evidence_of(70, 430, 30.0)
    evidence.samples[0].at_s = 16.0
    add_resets(evidence, log_of(EMPTY_FROM_10_TO_20, {5: 1, 15: 70, 25: 80}), {15})
    assert evidence.resets == {PLACE: OffsetReset(15.0, 70, 10)}


def test_the_reset_of_another_partition_is_not_noted():
    evidence = evidence_of(70, 430, 30.0)
    add_resets(evidence, log_of(EMPTY_FROM_10_TO_20, {5: 1}), {15})
    assert evidence.resets == {}


def test_a_commit_in_any_time_without_members_is_a_reset():
    changes = [MemberChange(at_ms, frozenset(members)) for at_ms, members in {10: "", 20: "a", 30: "", 40: "a"}.items()]
    log = GroupLog({("t", 0): [LoggedCommit(at_ms, 1) for at_ms in (15, 25, 35, 45)]}, changes, [])
    assert reset_times_ms(log) == {15, 35}
