"""Decides which open problems to repeat. A reminder never waits in the outbox, so its text is always current."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final, Literal, NamedTuple

from logctl.admin.health.causes.model import Cause, needs_attention
from logctl.admin.health.notifications.problems import Problem, WatchRound, problem_key

_ENDING_MS: Final = 5 * 60_000
"""A problem whose cause has been away for less than this time is probably about to end."""


class Reminder(NamedTuple):
    """`transition`: 'unseen' if the last round did not report the cause, whose commands may then be outdated.
    `figures`: the cause's latest detail, or that of a note on the same problem. `figures_ms`: their time, or 0."""

    transition: Literal["repeated", "unseen"]
    cause: Cause
    at_ms: int
    announced_ms: int
    figures: str
    figures_ms: int


def due_reminders(
    problems: Sequence[Problem], told_ms: Mapping[str, int], health: WatchRound, every_ms: int, *, per_alert: bool
) -> list[Reminder]:
    """Return the reminders of the next message. Once an open problem has had no message for `every_ms`, all open
    problems are repeated together, or with `per_alert` those of the same alert. `told_ms`: by the problem's key."""
    notes_first = sorted(health.causes, key=lambda cause: cause["severity"] != "info")
    present = {problem_key(cause): cause for cause in notes_first}
    reminders = [
        _reminder(problem, problem.announced_ms, present.get(problem_key(problem.cause)), health.now_ms)
        for problem in problems
        if problem.announced_ms is not None and needs_attention(problem.cause)
        if problem.gone_ms is None or health.now_ms - problem.gone_ms >= _ENDING_MS
    ]
    for due in reminders:
        if health.now_ms - max(due.announced_ms, told_ms.get(problem_key(due.cause), 0)) >= every_ms:
            return [other for other in reminders if not per_alert or other.announced_ms == due.announced_ms]
    return []


def _reminder(problem: Problem, announced_ms: int, present: Cause | None, now_ms: int) -> Reminder:
    """Return the reminder of a problem. `present`: the round's cause or note with the problem's key."""
    cause = problem.cause
    if present is None:
        return Reminder("unseen", cause, now_ms, announced_ms, cause["detail"], problem.reported_ms)
    if present["severity"] == "info":
        return Reminder("unseen", cause, now_ms, announced_ms, present["detail"], now_ms)
    return Reminder("repeated", cause, now_ms, announced_ms, cause["detail"], now_ms)
