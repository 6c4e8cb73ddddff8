"""Delivers the outbox of one URL in a thread of its own, so that no URL delays the checks or another URL."""

from __future__ import annotations

import threading
from collections.abc import Callable, Sequence
from typing import Final

from logctl.admin.contexts.session import FrontEnd
from logctl.admin.health.notifications.messages import Notification
from logctl.admin.health.notifications.problems import Problem, ProblemEvent, WatchRound, advance, after_delivery
from logctl.admin.health.notifications.receivers import NotificationReceiver
from logctl.admin.health.notifications.state_file import WatchStateFile
from logctl.common.errors import OperationFailed

FIRST_RETRY_S: Final = 2.0
_LAST_RETRY_S: Final = 300.0
_CLOSE_S: Final = 5.0

Compose = Callable[[Sequence[ProblemEvent], int], Notification]
"""(events, the number of open problems) -> their message."""


class NotificationSender:
    """Sends each event at least once: the event is saved before its first attempt, and removed after its delivery.
    `failure`: of the last attempt."""

    def __init__(
        self, receiver: NotificationReceiver, file: WatchStateFile, compose: Compose, front_end: FrontEnd
    ) -> None:
        self.label = receiver.label
        self.failure: OperationFailed | None = None
        self._receiver = receiver
        self._file = file
        self._compose = compose
        self._front_end = front_end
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
            self._state = advance(self._state, health)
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
                self._changed.wait_for(lambda: self._state.outbox or self._closed.is_set())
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

    def _next(self) -> tuple[Sequence[ProblemEvent], Notification | None]:
        """Return the next events and their message. A pager gets the events of one alert, and no message that would
        close the alert before its last problem has ended."""
        outbox, problems = self._state.outbox, self.open_problems
        if not self._receiver.is_pager:
            return outbox, self._compose(outbox, len(problems))
        alert_ms = min(outbox, key=lambda event: event.transition == "ended").announced_ms
        events = [event for event in outbox if event.announced_ms == alert_ms]
        notification = self._compose(events, len(problems))._replace(alert=f"logctl-{self._file.path.stem}-{alert_ms}")
        is_early = notification.type == "success" and any(problem.announced_ms == alert_ms for problem in problems)
        return events, None if is_early else notification

    def _deliver(self, events: Sequence[ProblemEvent], notification: Notification | None) -> None:
        if notification:
            self._receiver.send(notification)
        with self._changed:
            self._state, self.failure = after_delivery(self._state, events), None
            self._file.save(self._state)
        if notification:
            self._front_end.note(f"notified {self.label}: {notification.title}")
