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


@pytest.mark.parametrize(("per_alert", "repeated"), [(False, ["a", "b"]), (True, ["a"])])
def test_a_due_reminder_repeats_all_announced_problems_or_those_of_its_alert(per_alert, repeated):
    problems = [
        Problem(cause("other", "warning", subject, "", ""), 1, announced_ms=announced_ms)
        for subject, announced_ms in (("a", 1), ("b", 5 * HOUR_MS), ("unannounced", None))
    ]
    due = due_reminders(problems, {}, WatchRound(5 * HOUR_MS, 30_000, [], lambda _: None), HOUR_MS, per_alert=per_alert)
    assert [reminder.cause["subject"] for reminder in due] == repeated
