"""The marks on a chart's time axis, and their list: journalled changes, a group's events, and the onsets of its lag."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from datetime import datetime
from typing import Final, NamedTuple

from logctl.admin.journal.listing import description_of
from logctl.admin.listings.wording import counted
from logctl.admin.timeline.changes import change_text
from logctl.tui.data.collect import Item
from logctl.tui.data.sources import CHANGES
from logctl.tui.data.store import ReadingStore
from logctl.tui.widgets.columns import MUTED, STRONG, WARNING
from logctl.tui.widgets.styled import KEY, REVERSED, Line, cut, width_of

CHANGE: Final = "◆"
OTHER_CHANGE: Final = "◇"
ONSET: Final = "▲"
_REBALANCE: Final = "B"
_ALIKE_MAX: Final = 3
_CAUSE_S: Final = 120.0
"""A mark this close to an onset may be its cause."""


class TimeMark(NamedTuple):
    """`change`: the row of a journalled change."""

    at_s: float
    sign: str
    text: str
    change: Item | None = None


def clock_text(at_s: float) -> str:
    return time.strftime("%H:%M:%SZ", time.gmtime(at_s))


def time_marks(
    store: ReadingStore, past: Item | None = None, is_related: Callable[[str], bool] = lambda resource: True
) -> list[TimeMark]:
    """Return the changes in the charts' span, with the events of a group's past. `is_related` gets a resource such as
    'topic orders'. In one column of a chart, a later mark of the list hides an earlier mark."""
    events, onsets = (past["events"], past["onsets"]) if past else ((), ())
    since_s = store.now_s() - store.window.span_s
    marks = _without_repeats([TimeMark(ms / 1000, sign, text) for ms, sign, text in events if ms / 1000 >= since_s])
    marks += (TimeMark(ms / 1000, ONSET, f"lag began to grow about then{why and ': '}{why}") for ms, why in onsets)
    marks += _change_marks(store, is_related)
    return sorted((mark for mark in marks if mark.at_s >= since_s), key=_importance)


def _importance(mark: TimeMark) -> int:
    return {OTHER_CHANGE: -2, _REBALANCE: -1, CHANGE: 1, ONSET: 2}.get(mark.sign, 0)


def _without_repeats(events: Sequence[TimeMark]) -> list[TimeMark]:
    """Keep the first and the last of many events of a kind. A throttled consumer rests after each fetch."""
    kept = []
    for sign in dict.fromkeys(event.sign for event in events):
        alike = [event for event in events if event.sign == sign]
        if len(alike) > _ALIKE_MAX:
            ends = {"first": alike[0], "last": alike[-1]}
            alike = [event._replace(text=f"{event.text} ({end} of {len(alike):,})") for end, event in ends.items()]
        kept += alike
    return kept


def _change_marks(store: ReadingStore, is_related: Callable[[str], bool]) -> Iterator[TimeMark]:
    for change in store.items(CHANGES.name):
        text = change_text(description_of(change), change["state"], change.get("login") or change["by"])
        sign = OTHER_CHANGE if change.get("affects") and not any(map(is_related, change["affects"])) else CHANGE
        with suppress(ValueError):
            yield TimeMark(datetime.fromisoformat(change["at"]).timestamp(), sign, text, change)


def listed_marks(marks: Sequence[TimeMark], cursor_s: float | None) -> list[TimeMark]:
    """Leave out the changes of other resources, which would look like a cause, unless the cursor is in use."""
    return [mark for mark in marks if mark.sign != OTHER_CHANGE or cursor_s is not None]


def mark_lines(marks: Sequence[TimeMark], cursor_s: float | None, width: int, height: int) -> list[Line]:
    """List the marks nearest to the cursor. Without a cursor, prefer the last onset and what happened at that time."""
    onset_s = max((mark.at_s for mark in marks if mark.sign == ONSET), default=0.0)

    def rank(mark: TimeMark) -> tuple[float, ...]:
        if cursor_s is not None:
            return (abs(mark.at_s - cursor_s),)
        distance_s = min(_CAUSE_S, abs(mark.at_s - onset_s))
        return distance_s == _CAUSE_S, -_importance(mark), distance_s, -mark.at_s

    shown = sorted(sorted(listed_marks(marks, cursor_s), key=rank)[:height], key=lambda mark: mark.at_s)
    lines = [_line(mark, mark.at_s == cursor_s) for mark in shown]
    more = f"  and {counted(len(marks) - len(shown), 'more mark')}"
    if lines and len(shown) < len(marks) and width_of(lines[-1]) + len(more) <= width:
        lines[-1] = [*lines[-1], (more, MUTED)]
    return [cut(line, width) for line in lines]


def _line(mark: TimeMark, is_selected: bool) -> Line:
    sign = (f"{mark.sign} ", f"{WARNING} {STRONG}" if mark.sign == ONSET else KEY)
    return [sign, (clock_text(mark.at_s), f"{KEY} {REVERSED}" if is_selected else MUTED), (f" {mark.text}", "")]
