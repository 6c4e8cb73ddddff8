"""Decides which open problems to repeat. A reminder never waits in the outbox, so its text is always current."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final, Literal, NamedTuple

from logctl.admin.health.causes.model import Cause, needs_attention
from logctl.admin.health.notifications.problems import Problem, WatchRound, problem_key

_ENDING_MS: Final = 5 * 60_000
"""A problem whose cause has been away for less than this time is probably about to end."""


class Reminder(NamedTuple):
    """`transition`: 'unseen' if the last round did not report the cause, whose commands may then be outdated."""

    transition: Literal["repeated", "unseen"]
    cause: Cause
    at_ms: int
    announced_ms: int


def due_reminders(
    problems: Sequence[Problem], told_ms: Mapping[str, int], health: WatchRound, every_ms: int, *, per_alert: bool
) -> list[Reminder]:
    """Return the reminders of the next message. Once an open problem has had no message for `every_ms`, all open
    problems are repeated together, or with `per_alert` those of the same alert. `told_ms`: by the problem's key."""
    reported = {problem_key(cause) for cause in health.causes if cause["severity"] != "info"}
    reminders = [
        Reminder("repeated" if problem_key(cause) in reported else "unseen", cause, health.now_ms, problem.announced_ms)
        for problem in problems
        if problem.announced_ms is not None and needs_attention(cause := problem.cause)
        if problem.gone_ms is None or health.now_ms - problem.gone_ms >= _ENDING_MS
    ]
    for due in reminders:
        if health.now_ms - max(due.announced_ms, told_ms.get(problem_key(due.cause), 0)) >= every_ms:
            return [other for other in reminders if not per_alert or other.announced_ms == due.announced_ms]
    return []
