"""Delivers the outbox of one URL in a thread of its own, so that no URL delays the checks or another URL."""

from __future__ import annotations

import threading
from collections.abc import Callable, Sequence
from typing import Final

from logctl.admin.contexts.session import FrontEnd
from logctl.admin.health.notifications.messages import Notification, Update
from logctl.admin.health.notifications.problems import (
    Problem,
    ProblemEvent,
    WatchRound,
    advance,
    after_delivery,
    problem_key,
)
from logctl.admin.health.notifications.receivers import NotificationReceiver
from logctl.admin.health.notifications.reminders import due_reminders
from logctl.admin.health.notifications.state_file import WatchStateFile
from logctl.common.errors import OperationFailed

FIRST_RETRY_S: Final = 2.0
_LAST_RETRY_S: Final = 300.0
_CLOSE_S: Final = 5.0

Compose = Callable[[Sequence[Update], int], Notification]
"""(events, the number of open problems) -> their message."""


class NotificationSender:
    """Sends each event at least once: the event is saved before its first attempt, and removed after its delivery.
    `failure`: of the last attempt. `remind_ms`: repeat the open problems at this interval."""

    def __init__(
        self,
        receiver: NotificationReceiver,
        file: WatchStateFile,
        compose: Compose,
        front_end: FrontEnd,
        remind_ms: int | None = None,
    ) -> None:
        self.label = receiver.label
        self.failure: OperationFailed | None = None
        self._receiver = receiver
        self._file = file
        self._compose = compose
        self._front_end = front_end
        self._remind_ms = remind_ms if receiver.pager is None or receiver.pager.can_remind else None
        self._round: WatchRound | None = None
        self._state = file.load()
        self._changed = threading.Condition()
        self._closed = threading.Event()
        self._thread = threading.Thread(target=self._run, name="notify", daemon=True)
        self._thread.start()

    @property
    def open_problems(self) -> list[Problem]:
        return [problem for problem in self._state.problems if problem.is_open]

    def add(self, health: WatchRound) -> None:
        """Take the next round, without waiting for a delivery."""
        with self._changed:
            self._state, self._round = advance(self._state, health), health
            self._file.save(self._state)
            self._changed.notify()

    def close(self) -> None:
        """Stop, after a short wait for a running attempt. The next watch sends the rest of the outbox."""
        with self._changed:
            self._closed.set()
            self._changed.notify()
        self._thread.join(_CLOSE_S)

    def _run(self) -> None:
        pause_s = FIRST_RETRY_S
        while True:
            with self._changed:
                if not self._pending():  # a reminder that failed may no longer be due
                    self.failure = None
                self._changed.wait_for(lambda: self._pending() or self._closed.is_set())
                if self._closed.is_set():
                    return
                events, notification = self._next()
            try:
                self._deliver(events, notification)
                pause_s = FIRST_RETRY_S
            except OperationFailed as error:
                self.failure = error
                self._front_end.warn(f"{error.message}; trying again in {pause_s:.0f} s")
                self._closed.wait(pause_s)
                pause_s = min(2 * pause_s, _LAST_RETRY_S)

    def _pending(self) -> Sequence[Update]:
        """Return the outbox or, if the outbox is empty, the reminders that are due."""
        if self._state.outbox or self._remind_ms is None or self._round is None:
            return self._state.outbox
        per_alert = self._receiver.pager is not None
        return due_reminders(self.open_problems, self._file.told_ms, self._round, self._remind_ms, per_alert=per_alert)

    def _next(self) -> tuple[Sequence[Update], Notification | None]:
        """Return the next events and their message. A pager gets the events of one alert, at the rank of the alert's
        worst problem. A pager gets an end only if that end closes the alert, after the alert's last problem."""
        pending, problems, pager = self._pending(), self.open_problems, self._receiver.pager
        if pager is None:
            return pending, self._compose(pending, len(problems))
        alert_ms = min(pending, key=lambda event: event.transition == "ended").announced_ms
        events = [event for event in pending if event.announced_ms == alert_ms]
        remaining = [problem for problem in problems if problem.announced_ms == alert_ms]
        notification = self._compose(events, len(problems))._replace(
            alert=f"logctl-{self._file.path.stem}-{alert_ms}", is_update=any(event.at_ms > alert_ms for event in events)
        )
        if notification.type == "success":
            return events, notification if pager.can_close and not remaining else None
        if any(problem.was_critical for problem in remaining):
            notification = notification._replace(type="failure")
        return events, notification

    def _deliver(self, events: Sequence[Update], notification: Notification | None) -> None:
        if notification and (warning := self._receiver.send(notification)):
            self._front_end.warn(warning)
        with self._changed:
            delivered = [event for event in events if isinstance(event, ProblemEvent)]
            self._state, self.failure = after_delivery(self._state, delivered), None
            self._record_message(events)
            self._file.save(self._state)
        if notification:
            self._front_end.note(f"notified {self.label}: {notification.title}")

    def _record_message(self, events: Sequence[Update]) -> None:
        """Record when the events' problems were last mentioned, and forget the problems that have ended."""
        now_ms = self._round.now_ms if self._round else 0
        told_ms = self._file.told_ms | {problem_key(event.cause): max(event.at_ms, now_ms) for event in events}
        open_keys = {problem_key(problem.cause) for problem in self.open_problems}
        self._file.told_ms = {key: at_ms for key, at_ms in told_ms.items() if key in open_keys}
