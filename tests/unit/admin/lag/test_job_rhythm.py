"""The backlog before a group's first run is no pause between runs."""

import math
from types import SimpleNamespace

import pytest

from logctl.admin.lag.evidence import Membership, Wait
from logctl.admin.lag.habits import rhythm_s


@pytest.mark.parametrize(("pause_s", "expected_s"), [(10, 15), (600, 430)])
def test_the_age_of_the_first_backlog_counts_only_up_to_the_time_between_two_runs(pause_s, expected_s):
    turns_s = [-math.inf, 0, 5, 5 + pause_s, 10 + pause_s]
    evidence = SimpleNamespace(
        memberships=[Membership(at_s, frozenset("m" * (number % 2))) for number, at_s in enumerate(turns_s)],
        long_waits={"place": [Wait(5, 430, is_minimum=True)]},
        samples=[SimpleNamespace(at_s=turns_s[-1] + 45)],
        is_self_assigned=False,
        has_past=True,
        logged_interval_s=0,
        prompt=set(),
    )
    assert rhythm_s(evidence, "place") == expected_s
