"""The text of a notification."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import Final, Literal, NamedTuple

from logctl.admin.contexts.target import ClusterTarget
from logctl.admin.health.causes.model import UNCHECKED_MARK, positional
from logctl.admin.health.notifications.problems import LAG_KINDS, ProblemEvent, offers_skip, problem_key, stalled_record
from logctl.admin.health.notifications.reminders import Reminder
from logctl.admin.listings.text import neutral
from logctl.admin.listings.units import iso_time
from logctl.admin.listings.wording import counted
from logctl.common.advice import Command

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


def notification_of(events: Sequence[Update], open_count: int, cluster: str, target: ClusterTarget) -> Notification:
    """Return one message with each problem's latest event, the worst first. Its commands select `target`."""
    latest = {problem_key(event.cause): event for event in events}.values()
    ordered = sorted(latest, key=lambda event: (event.transition == "ended", event.cause["severity"] != "critical"))
    first = ordered[0]
    level: NotificationType = "failure" if first.cause["severity"] == "critical" else "warning"
    count = f" ({len(ordered):,} updates)" if len(ordered) > 1 else ""
    remaining = counted(open_count, "open problem") if open_count else "all clear: every announced problem has ended"
    footer = [remaining]
    if not all(map(_is_unlisted_lag, ordered)):
        footer.append(f"show the present state: {Command('cluster health', target).line}")
    return Notification(
        "success" if first.transition == "ended" else level,
        neutral(f"{cluster}{count}: {_heading(first)}"),
        [neutral(line) for line in (*_lines(ordered, target, is_brief=False), *footer)],
        [neutral(line) for line in (*_lines(ordered, target, is_brief=True), *footer)],
        cluster=cluster,
    )


def _heading(event: Update) -> str:
    title = _shortened(event.cause["title"])
    if event.transition == "ended":
        return f"ended: {title.removesuffix(UNCHECKED_MARK)}"
    return f"{event.cause['severity']}{_MARKS[event.transition]}: {title}"


def _is_unlisted_lag(event: Update) -> bool:
    """Return whether the event repeats a group's lag of which health no longer warns."""
    return event.transition == "unseen" and event.cause["kind"] in LAG_KINDS


def _lines(events: Sequence[Update], target: ClusterTarget, *, is_brief: bool) -> Iterator[str]:
    for event in events[:_DETAILED]:
        yield _heading(event)
        yield from _details(event, target, is_brief=is_brief)
        yield ""
    for event in events[_DETAILED:_NAMED]:
        yield _heading(event)
        yield _figures(event, is_brief=True)
    if len(events) > _NAMED:
        yield f"and {len(events) - _NAMED:,} more"
    if len(events) > _DETAILED:
        yield ""
        yield f"only the first {_DETAILED} updates have hints and remedies here; the present state has the others"


def _figures(event: Update, *, is_brief: bool) -> str:
    """Return the line with a problem's figures and their time."""
    detail, at_ms = (
        (event.figures, event.figures_ms) if isinstance(event, Reminder) else (event.cause["detail"], event.at_ms)
    )
    if event.transition == "ended" or not at_ms:
        return f"last seen: {_shortened(detail)}"
    if event.transition == "unseen" and at_ms < event.at_ms:
        return f"last seen at {_minute(at_ms)}: {_shortened(detail)}"
    return f"{_shortened(detail) if is_brief else detail} (as of {_minute(at_ms)})"


def _details(event: Update, target: ClusterTarget, *, is_brief: bool) -> Iterator[str]:
    cause = event.cause
    if event.transition == "ended":
        yield f"open from {_minute(event.announced_ms)} to {_minute(event.at_ms)}"
    elif isinstance(event, Reminder):
        yield f"open since {_minute(event.announced_ms)}"
    yield _figures(event, is_brief=is_brief)
    if _is_unlisted_lag(event):
        yield "this watch saw the fault, and no recovery since; a new command may take a lasting lag for usual"
        group = positional(cause["subject"].removeprefix("group "))
        yield f"show the group's lag: {Command(t'group lag {group}', target).line}"
    if event.transition in ("ended", "unseen"):
        return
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
