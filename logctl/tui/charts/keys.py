"""The keys of the charts: the span, the cursor, and the undo of the change at the cursor."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import TYPE_CHECKING, Final, cast

from logctl.admin.listings.units import duration_text
from logctl.tui.charts.marks import CHANGE, ONSET, TimeMark, clock_text, time_marks
from logctl.tui.control.actions import Action, Dashboard
from logctl.tui.data.collect import Item
from logctl.tui.data.store import ReadingStore
from logctl.tui.data.time_window import SPANS_S, TimeWindow
from logctl.tui.widgets.columns import MUTED
from logctl.tui.widgets.styled import Line, key_hints

if TYPE_CHECKING:
    from logctl.tui.app import DashboardApp

_CURSOR_STEPS: Final = 30


def _next_span(dashboard: Dashboard, items: Sequence[Item]) -> None:
    span_s = SPANS_S[(SPANS_S.index(dashboard.store.window.span_s) + 1) % len(SPANS_S)]
    cast("DashboardApp", dashboard).show_window(TimeWindow(span_s))


def moved_cursor(
    window: TimeWindow, now_s: float, marks: Sequence[TimeMark], direction: int, *, to_mark: bool = False
) -> TimeWindow:
    """Return the window with the cursor on the next mark or round time. Past the present, the cursor is removed.
    `to_mark`: stop only at onsets and at related changes."""
    step_s, at_s = window.span_s // _CURSOR_STEPS, window.cursor_s or now_s + 1
    stops_s = [mark.at_s for mark in marks if not to_mark or mark.sign in (CHANGE, ONSET)]
    if not to_mark:
        stops_s += [(now_s // step_s - back) * step_s for back in range(_CURSOR_STEPS)]
    if direction < 0:
        return window._replace(cursor_s=max((stop_s for stop_s in stops_s if stop_s < at_s), default=window.cursor_s))
    return window._replace(cursor_s=min((stop_s for stop_s in stops_s if stop_s > at_s), default=None))


def _move(direction: int, to_mark: bool, dashboard: Dashboard, items: Sequence[Item]) -> None:
    app = cast("DashboardApp", dashboard)
    marks = app.view.charts(app.current_row).marks if app.current_row else time_marks(app.store)
    window = moved_cursor(app.store.window, app.store.now_s(), marks, direction, to_mark=to_mark)
    if direction < 0 and window == app.store.window:
        app.say(f"the charts have no earlier {'◆ or ▲' if to_mark else 'time'}; t changes their span")
    app.show_window(window)


def _undo(change: Item, dashboard: Dashboard, items: Sequence[Item]) -> None:
    from logctl.tui.control.journal_jobs import undo

    undo(cast("DashboardApp", dashboard), change["name"], change["cluster_id"])


CHART_ACTIONS: Final = (
    Action("charts.span", "Time span", _next_span, "t"),
    Action("charts.earlier", "Chart cursor", partial(_move, -1, False), "left"),
    Action("charts.later", "Chart cursor forward", partial(_move, 1, False), "right", hint=False),
    Action("charts.mark-before", "Previous ◆ or ▲", partial(_move, -1, True), "shift+left", hint=False),
    Action("charts.next-mark", "Next ◆ or ▲", partial(_move, 1, True), "shift+right", hint=False),
)


def with_chart_actions(own: Sequence[Action], store: ReadingStore, *, hint: bool) -> Sequence[Action]:
    """Return a view's actions between the undo of the change at the cursor, if any, and the keys of the charts. In a
    replay, the arrows move through the recording. `hint`: the footer names the keys, because no frame may do so."""
    undo = [
        Action("charts.undo", "Undo the change at the cursor", partial(_undo, change), "u", changes=("audit", "undo"))
        for at_s, _, _, change in (time_marks(store) if store.window.cursor_s else ())
        if at_s == store.window.cursor_s and change and change["state"] != "undone"
    ]
    keys = [action for action in CHART_ACTIONS if not (store.is_replay and action.key in ("left", "right"))]
    return *undo[:1], *own, *(action._replace(hint=hint and action.hint) for action in keys)


def window_hints(store: ReadingStore) -> Line:
    """Return the span and the keys, for the frame of the charts."""
    span_s, cursor_s = store.window
    hints = [("t", duration_text(span_s * 1000)), *[("←→", "cursor")] * (not store.is_replay), ("shift+←→", "to ◆ ▲")]
    if cursor_s is None:
        return [*key_hints(hints), ("  UTC", MUTED)]
    return [*key_hints([*hints, ("esc", "now")]), (f"  {clock_text(cursor_s)}", MUTED)]
