"""The marks on a chart's time axis, and their list: journalled changes, a group's events, and the onsets of its lag."""

from __future__ import annotations

import time
from collections.abc import Iterator, Sequence
from contextlib import suppress
from datetime import datetime
from typing import Final, NamedTuple

from logctl.admin.wording import counted
from logctl.tui.data.collect import Item
from logctl.tui.data.sources import CHANGES
from logctl.tui.data.store import ReadingStore
from logctl.tui.widgets.columns import MUTED, STRONG, WARNING
from logctl.tui.widgets.styled import KEY, REVERSED, Line, cut, width_of

CHANGE: Final = "◆"
ONSET: Final = "▲"
_REBALANCE: Final = "B"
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


def time_marks(store: ReadingStore, past: Item | None = None) -> list[TimeMark]:
    """Return the changes in the charts' span, with the events of a group's past. In one column of a chart, a later mark
    of the list hides an earlier mark."""
    events, onsets = (past["events"], past["onsets"]) if past else ((), ())
    marks = [TimeMark(at_ms / 1000, sign, text) for at_ms, sign, text in events]
    marks.sort(key=lambda mark: mark.sign != _REBALANCE)
    marks += (TimeMark(at_ms / 1000, ONSET, f"lag began to grow{why and ': '}{why}") for at_ms, why in onsets)
    since_s = store.now_s() - store.window.span_s
    return [mark for mark in (*marks, *_change_marks(store)) if mark.at_s >= since_s]


def _change_marks(store: ReadingStore) -> Iterator[TimeMark]:
    for change in store.items(CHANGES.name):
        state = "" if change["state"] == "done" else f" ({change['state']})"
        text = f"{change['title']}{state}, by {change.get('login') or change['by']}"
        with suppress(ValueError):
            yield TimeMark(datetime.fromisoformat(change["at"]).timestamp(), CHANGE, text, change)


def mark_lines(marks: Sequence[TimeMark], cursor_s: float | None, width: int, height: int) -> list[Line]:
    """List the marks nearest to the cursor, or else the last onset with its neighbours, and then the newest marks."""
    onset_s = max((mark.at_s for mark in marks if mark.sign == ONSET), default=0.0)

    def rank(mark: TimeMark) -> tuple[float, ...]:
        if cursor_s is not None:
            return (abs(mark.at_s - cursor_s),)
        return min(_CAUSE_S, abs(mark.at_s - onset_s)), mark.sign != ONSET, mark.sign == _REBALANCE, -mark.at_s

    shown = sorted(sorted(marks, key=rank)[:height], key=lambda mark: mark.at_s)
    lines = [_line(mark, mark.at_s == cursor_s) for mark in shown]
    more = f"  and {counted(len(marks) - len(shown), 'more mark')}"
    if lines and len(shown) < len(marks) and width_of(lines[-1]) + len(more) <= width:
        lines[-1] = [*lines[-1], (more, MUTED)]
    return [cut(line, width) for line in lines]


def _line(mark: TimeMark, is_selected: bool) -> Line:
    sign = f"{mark.sign} ", f"{WARNING} {STRONG}" if mark.sign == ONSET else KEY
    return [sign, (clock_text(mark.at_s), f"{KEY} {REVERSED}" if is_selected else MUTED), (f" {mark.text}", "")]
