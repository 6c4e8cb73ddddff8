"""Which open problems a reminder repeats."""

import pytest

from logctl.admin.health.causes.model import cause
from logctl.admin.health.notifications.problems import Problem, WatchRound
from logctl.admin.health.notifications.reminders import due_reminders

HOUR_MS = 3_600_000


@pytest.mark.parametrize(("gone_for_ms", "is_repeated"), [(None, True), (30_000, False), (HOUR_MS, True)])
def test_a_problem_that_is_about_to_end_is_not_repeated(gone_for_ms, is_repeated):
    now_ms = 5 * HOUR_MS
    gone_ms = gone_for_ms and now_ms - gone_for_ms
    problem = Problem(cause("other", "warning", "cluster", "", ""), 1, announced_ms=1, gone_ms=gone_ms)
    health = WatchRound(now_ms, 30_000, [], lambda _: None)
    assert len(due_reminders([problem], {}, health, HOUR_MS, per_alert=False)) == is_repeated
