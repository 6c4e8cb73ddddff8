"""The figures of lag, and when they trip --lag, --time-lag and --fail-on."""

import pytest

from logctl.admin.groups.lag_figures import GroupLag, PartitionLag
from logctl.admin.lag.alerts import FailOn, alerts, worst_first
from logctl.client.admin.group_kinds import Group

LISTED = {
    "verdict": "ok",
    "partition_count": 1,
    "total_lag": 10,
    "total_lag_is_minimum": False,
    "time_lag_ms": 2000,
    "time_lag_is_minimum": False,
    "blocked_ms": None,
    "blocked_records": 5,
}
AT_LEAST = {"total_lag_is_minimum": True}


def partition(committed, start=10, end=50, log_end=50, **fields):
    return PartitionLag("t", 0, committed, -1, "", start, end, log_end, None, **fields)


@pytest.mark.parametrize(
    ("lag", "time_lag", "fields", "trips"),
    [
        *[(limit, None, {}, True) for limit in ("9", ">9", ">=10", "<=10", "<11", "0")],
        *[(limit, None, {}, False) for limit in ("10", ">10", ">=11", "<=9", "<10", "1,000")],
        ("9", "1s", {}, True),
        ("9", "2s", {}, False),
        ("10", "1s", {}, False),
        ("<1", None, {"total_lag": 0}, True),
        ("14", "1s", {"blocked_ms": 0}, True),
        ("15", None, {"blocked_ms": 0}, False),
        (None, "2s", {"blocked_ms": 3000}, True),
        (None, "3s", {"blocked_ms": 3000}, False),
        ("9", None, AT_LEAST, True),
        ("10", None, AT_LEAST, None),
        ("<11", None, AT_LEAST, None),
        ("<10", None, AT_LEAST, False),
        ("10", None, AT_LEAST | {"verdict": "stalled"}, True),
        ("10", "2s", AT_LEAST | {"verdict": "stalled"}, False),
        (None, "2s", {"time_lag_is_minimum": True, "verdict": "stalled"}, None),
        (None, "2s", {"time_lag_ms": None}, None),
        (None, "2s", {"time_lag_ms": None, "total_lag": 0}, False),
        ("<1", None, {"total_lag": None}, False),
        ("9", None, {"partition_count": 0}, False),
        (None, None, {"partition_count": 0}, True),
    ],
)
def test_a_limit_is_met_missed_or_uncertain(lag, time_lag, fields, trips):
    limits = alerts(lag, time_lag, None)
    assert (limits.holds(LISTED | fields), limits.is_uncertain(LISTED | fields)) == (trips is True, trips is None)
    assert limits.wanted == bool(lag or time_lag)


@pytest.mark.parametrize(
    ("fail_on", "diagnosis", "fails"),
    [
        (FailOn.ANY, "ok", True),
        (FailOn.STALLED, "stalled", True),
        (FailOn.STALLED, "stopped", True),
        (FailOn.STALLED, "rewinding", False),
        (None, "stopped", False),
    ],
)
def test_one_group_with_the_verdict_or_a_worse_verdict_fails(fail_on, diagnosis, fails):
    assert alerts(None, None, fail_on).fails([{"diagnosis": "ok"}, {"diagnosis": diagnosis}]) == fails


def test_a_verdict_that_needs_further_samples_gets_them():
    assert [word for word in FailOn if not alerts(None, None, word).needs_samples] == ["not-ready"]
    assert [word for word in FailOn if not alerts(None, None, word).awaits_members] == ["stopped", "not-ready"]


def test_the_worst_group_comes_first():
    groups = [{"diagnosis": word, "total_lag": lag} for word, lag in (("stalled", 1), ("ok", 9), ("ok", None))]
    assert worst_first(groups[0]) < worst_first(groups[1]) < worst_first(groups[2])


@pytest.mark.parametrize(
    ("entry", "lag", "lost", "held_back"),
    [
        (partition(None), None, 0, 0),
        (partition(20, None, None, None), None, 0, 0),
        (partition(0), 50, 10, 0),
        (partition(9), 41, 1, 0),
        (partition(10), 40, 0, 0),
        (partition(20, log_end=60), 30, 0, 10),
        (partition(55, log_end=60), 0, 0, 5),
        (partition(0, 0, 0, 5), 0, 0, 5),
        (partition(49, read_all=True), 0, 0, 0),
        (partition(0, reported=43), 43, 3, 0),
        (partition(0, log_end=60, reported=0), 0, 0, 0),
    ],
)
def test_unread_deleted_and_blocked_records_are_counted_apart(entry, lag, lost, held_back):
    assert (entry.lag, entry.lost, entry.held_back) == (lag, lost, held_back)


@pytest.mark.parametrize(
    ("partitions", "total"),
    [
        ([], None),
        ([partition(None, 50)], 0),
        ([partition(None, 50), partition(None)], None),
        ([partition(5, None, None, None)], None),
        ([partition(40), partition(None), partition(45)], 15),
    ],
)
def test_a_group_has_the_sum_and_unknown_is_not_zero(partitions, total):
    lag = GroupLag(Group("g", "classic", "Empty", "", "", None, ()), tuple(partitions))
    assert lag.total == total
