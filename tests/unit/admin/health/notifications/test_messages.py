"""The figures and commands of large messages and of reminders."""

from __future__ import annotations

import pytest

from logctl.admin.contexts.target import ClusterTarget
from logctl.admin.health.causes.model import cause
from logctl.admin.health.notifications.messages import notification_of
from logctl.admin.health.notifications.problems import ProblemEvent, WatchRound, WatchState, advance
from logctl.admin.health.notifications.reminders import due_reminders

MINUTE_MS = 60_000
DAMAGED = cause("other", "warning", "topic orders", "A log has damaged records", "3 records")
HEALTH = "show the present state: logctl cluster health -C prod"


def stopped(name, detail="320 records unread", severity="warning"):
    return cause("group-stopped", severity, f"group {name}", f"Group {name} has no members", detail)


def message(events):
    return notification_of(events, len(events), "prod", ClusterTarget(context="prod"))


def reminder(earlier, present=()):
    """Return the lines of the reminder in minute 30, for causes that were reported until minute 8."""
    state = WatchState()
    for minute in range(1, 31):
        health = WatchRound(minute * MINUTE_MS, MINUTE_MS, earlier if minute <= 8 else present, lambda _: None)
        state = advance(state, health)
    return message(due_reminders(state.problems, {}, health, MINUTE_MS, per_alert=False)).lines


def test_problems_beyond_the_fifth_have_their_figures():
    sent = message([ProblemEvent("began", stopped(f"g{n}", f"{n} records unread"), 1, 1) for n in range(7)])
    for lines in (sent.lines, sent.brief_lines):
        assert lines[-6:-4] == ["warning: Group g6 has no members", "6 records unread (as of 1970-01-01T00:00Z)"]
        assert lines[-3].startswith("only the first 5 updates have hints")


def test_a_reminder_dates_old_figures():
    assert "last seen at 1970-01-01T00:08Z: 3 records" in reminder([DAMAGED])


def test_a_reminder_has_the_present_figures_of_a_note():
    lines = reminder([stopped("app")], [stopped("other", "1 record", "info"), stopped("app", "400 records", "info")])
    assert lines[0] == "warning, still open: Group app has no members"
    assert [line for line in lines if "record" in line] == ["400 records (as of 1970-01-01T00:30Z)"]


@pytest.mark.parametrize(("name", "words"), [("app", "app -C prod"), ("-a b", "-C prod -- '-a b'")])
def test_a_reminder_of_a_group_that_health_omits_points_to_its_lag(name, words):
    lines = reminder([stopped(name)])
    assert f"show the group's lag: logctl group lag {words}" in lines
    assert HEALTH not in lines
    assert HEALTH in reminder([stopped(name), DAMAGED])
    assert HEALTH in reminder([stopped(name)], [stopped(name)])
