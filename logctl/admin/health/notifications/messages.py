"""The text of a notification."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import Final, Literal, NamedTuple

from logctl.admin.health.causes.model import UNCHECKED_MARK
from logctl.admin.health.notifications.problems import ProblemEvent, offers_skip, problem_key, stalled_record
from logctl.admin.health.notifications.reminders import Reminder
from logctl.admin.listings.text import neutral
from logctl.admin.listings.units import iso_time
from logctl.admin.listings.wording import counted

_DETAILED: Final = 5
_NAMED: Final = 50
_PROSE_LENGTH: Final = 300
_SHORTENED: Final = "(shortened)"
_MARKS: Final = {
    "began": "",
    "returned": " again",
    "worsened": ", worse",
    "identified": ", record identified",
    "repeated": ", still open",
    "unseen": ", still open",
}

Update = ProblemEvent | Reminder
NotificationType = Literal["info", "success", "warning", "failure"]


class Notification(NamedTuple):
    """`brief_lines`: the body without effects and hints. `alert`: the id by which a pager opens and closes an alert.
    `is_update`: the alert may be open already."""

    type: NotificationType
    title: str
    lines: Sequence[str]
    brief_lines: Sequence[str] = ()
    alert: str = ""
    cluster: str = ""
    is_update: bool = False

    def without_heading(self) -> Notification:
        """Return the notification without a first line that the title repeats."""
        if not self.title.endswith(self.lines[0]):
            return self
        return self._replace(lines=self.lines[1:], brief_lines=self.brief_lines[1:])

    def body(self, fits: Callable[[str], bool]) -> str:
        """Return the longest body that fits. Only whole lines are left out: a command that was cut short could change
        another offset or another cluster."""
        if fits(whole := "\n".join(self.lines)):
            return whole
        shorter = ("\n".join([*self.brief_lines[:count], _SHORTENED]) for count in range(len(self.brief_lines), 0, -1))
        return next(filter(fits, shorter), _SHORTENED)


def notification_of(events: Sequence[Update], open_count: int, cluster: str, command: str) -> Notification:
    """Return one message with each problem's latest event, the worst first. `command` shows the cluster's health."""
    latest = {problem_key(event.cause): event for event in events}.values()
    ordered = sorted(latest, key=lambda event: (event.transition == "ended", event.cause["severity"] != "critical"))
    first = ordered[0]
    level: NotificationType = "failure" if first.cause["severity"] == "critical" else "warning"
    count = f" ({len(ordered):,} updates)" if len(ordered) > 1 else ""
    remaining = counted(open_count, "open problem") if open_count else "all clear: every announced problem has ended"
    footer = [remaining, f"show the present state: {command}"]
    return Notification(
        "success" if first.transition == "ended" else level,
        neutral(f"{cluster}{count}: {_heading(first)}"),
        [neutral(line) for line in (*_lines(ordered, is_brief=False), *footer)],
        [neutral(line) for line in (*_lines(ordered, is_brief=True), *footer)],
        cluster=cluster,
    )


def _heading(event: Update) -> str:
    title = _shortened(event.cause["title"])
    if event.transition == "ended":
        return f"ended: {title.removesuffix(UNCHECKED_MARK)}"
    return f"{event.cause['severity']}{_MARKS[event.transition]}: {title}"


def _lines(events: Sequence[Update], *, is_brief: bool) -> Iterator[str]:
    for event in events[:_DETAILED]:
        yield _heading(event)
        yield from _details(event, is_brief=is_brief)
        yield ""
    yield from map(_heading, events[_DETAILED:_NAMED])
    if len(events) > _NAMED:
        yield f"and {len(events) - _NAMED:,} more"


def _details(event: Update, *, is_brief: bool) -> Iterator[str]:
    cause = event.cause
    if event.transition == "ended":
        yield f"open from {_minute(event.announced_ms)} to {_minute(event.at_ms)}"
        yield f"last seen: {_shortened(cause['detail'])}"
        return
    if isinstance(event, Reminder):
        yield f"open since {_minute(event.announced_ms)}"
    if event.transition == "unseen":
        yield f"last seen: {_shortened(cause['detail'])}"
        return
    yield f"{_shortened(cause['detail']) if is_brief else cause['detail']} (as of {_minute(event.at_ms)})"
    if not is_brief:
        yield from (f"- {effect}" for effect in cause["effects"])
    if cause["hint"] and not (is_brief and cause["remedies"]):
        yield f"hint: {cause['hint']}"
    yield from (f"{remedy['label']}: {remedy['command']}" for remedy in cause["remedies"])
    if stalled_record(cause) and not offers_skip(cause):
        yield "if logctl identifies a record to skip, another message follows with the commands"
    if event.transition == "returned":
        yield "this problem has returned, so its end is announced only after an hour without the problem"


def _shortened(text: str) -> str:
    return text if len(text) <= _PROSE_LENGTH else f"{text[:_PROSE_LENGTH]}..."


def _minute(at_ms: int) -> str:
    return f"{iso_time(at_ms)[:16]}Z"
