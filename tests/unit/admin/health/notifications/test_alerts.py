"""Which events a receiver gets in one message, and which alert of a pager they belong to."""

from pathlib import Path
from unittest.mock import Mock

import pytest

from logctl.admin.contexts.target import ClusterTarget
from logctl.admin.health.causes.model import cause
from logctl.admin.health.notifications import delivery
from logctl.admin.health.notifications.messages import notification_of
from logctl.admin.health.notifications.problems import Problem, ProblemEvent, WatchRound, WatchState, problem_key

DOWN, FULL = (cause("other", "warning", subject, "title", "") for subject in ("broker 1", "broker 2"))
HOUR_MS = 3_600_000


@pytest.fixture
def sender(monkeypatch):
    """`sender(pager, state)` returns a sender without its thread, which reminds every hour."""
    monkeypatch.setattr(delivery.NotificationSender, "_run", lambda _: None)

    def compose(events, count):
        return notification_of(events, count, cluster="prod", target=ClusterTarget())

    def made(pager, state):
        file = Mock(load=lambda: state, path=Path("watch"), told_ms={})
        return delivery.NotificationSender(Mock(pager=pager), file, compose, Mock(), HOUR_MS)

    return made


@pytest.mark.parametrize(("pager", "sent"), [(None, [DOWN, FULL]), (Mock(), [FULL])])
def test_a_pager_gets_one_alert_at_a_time_and_a_new_problem_before_an_end(sender, pager, sent):
    outbox = [ProblemEvent("ended", DOWN, 9, 1), ProblemEvent("began", FULL, 9, 9)]
    events, notification = sender(pager, WatchState([], outbox))._next()
    assert ([event.cause for event in events], notification.is_update) == (sent, False)


def test_a_later_event_makes_the_message_an_update_of_its_alert(sender):
    outbox = [ProblemEvent("began", DOWN, 1, 1), ProblemEvent("worsened", DOWN, 9, 1)]
    assert sender(Mock(), WatchState([], outbox))._next()[1].is_update


@pytest.mark.parametrize(("pager", "reminders"), [(None, 1), (Mock(can_remind=True), 1), (Mock(can_remind=False), 0)])
def test_a_reminder_is_sent_once_unless_it_would_open_another_alert(sender, pager, reminders):
    found = sender(pager, WatchState([Problem(DOWN, 1, announced_ms=1)]))
    found._round = WatchRound(2 * HOUR_MS, 30_000, [DOWN], lambda _: None)
    assert len(found._pending()) == reminders
    found._deliver([ProblemEvent("began", DOWN, 1, 1), ProblemEvent("ended", FULL, 1, 1)], None)
    assert (list(found._pending()), found._file.told_ms) == ([], {problem_key(DOWN): 2 * HOUR_MS})
