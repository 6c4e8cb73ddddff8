"""The body of the help: only keys that work here, so no changes in read-only mode or in a recording."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final, cast

from textual import events

from logctl.tui.control.actions import Action
from logctl.tui.control.performing import refusal_of
from logctl.tui.views import VIEWS
from logctl.tui.widgets.columns import MUTED, STRONG
from logctl.tui.widgets.lines_view import LinesView
from logctl.tui.widgets.styled import KEY, Line, key_label, side_by_side, wrapped

if TYPE_CHECKING:
    from logctl.tui.app import DashboardApp

EVERYWHERE: Final = (
    ("a", "actions for the selection"), ("1-9", "go to a tab"), ("tab", "next panel or page"),
    (":", "open the command prompt"), ("/", "filter rows, e.g. lag>100"),
    ("j k", "next row, previous row"), ("g G", "first row, last row"),
    ("space", "mark the table row"), ("V", "mark or unmark all rows"),
    ("d", "all fields of the row"), ("v", "show or hide detail pane"),
    ("< >", "sort by another column"), ("o", "reverse the sort order"),
    ("z", "show only unhealthy rows"), ("i", "internal topics, groups"),
    ("c", "copy the row's name"), ("C", "copy as a logctl command"),
    ("r p", "refresh now, pause"), ("+ -", "refresh faster, slower"),
    ("w", "show extra columns"), ("Y", "names as a tree or a list"), ("esc", "go back"),
    ("q", "previous view, else quit"), ("Q", "quit the dashboard"),
)  # fmt: skip
_MARKS: Final = (
    ("▲", "the lag began to grow"), ("◆", "a change of this resource"), ("◇", "a change elsewhere"),
    ("S", "the group stalled"), ("R", "the group resumed"), ("W", "the group was rewound"),
    ("B", "the group rebalanced"), ("░", "no data"),
)  # fmt: skip
_KEY_CELLS: Final = 12
_SCROLL: Final = {"j": 1, "down": 1, "k": -1, "up": -1, "pagedown": 10, "space": 10, "pageup": -10}


class HelpPage(LinesView, can_focus=True):
    _first_line = 0

    def on_resize(self) -> None:
        self._scroll_by(0)

    def on_key(self, event: events.Key) -> None:
        if event.key in _SCROLL:
            event.stop()
            self._scroll_by(_SCROLL[event.key])

    def on_mouse_scroll_down(self) -> None:
        self._scroll_by(1)

    def on_mouse_scroll_up(self) -> None:
        self._scroll_by(-1)

    def _scroll_by(self, lines: int) -> None:
        page = help_lines(cast("DashboardApp", self.app), self.size.width)
        self._first_line = max(0, min(self._first_line + lines, len(page) - self.size.height))
        shown = page[self._first_line :]
        if len(shown) > self.size.height:
            shown[self.size.height - 1] = [("j scrolls down", MUTED)]
        self.show(shown)


def help_lines(app: DashboardApp, width: int) -> list[Line]:
    title, actions = app.helped
    usable = [action for action in actions if not refusal_of(app, action, 1)]
    sections = [(title, _entries(usable)), (app.mode_title, _entries(app.mode_actions)), ("Every view", EVERYWHERE)]
    sections.append(("Marks in charts", _MARKS))
    lines: list[Line] = []
    if refusal := app.refusal_of_changes:
        lines += wrapped([(f"Shortcuts that change the cluster are hidden: {refusal}.", MUTED)], width)
    for heading, entries in sections:
        if entries:
            lines += [[(heading, STRONG)], *_in_columns(entries, width), ()]
    views = [(":records" if name == "messages" else f":{name}", KEY) for name in VIEWS]
    lines += wrapped([("Views  ", STRONG), *(span for view in views for span in (view, (" ", "")))], width, 7)
    return lines


def _entries(actions: Sequence[Action]) -> list[tuple[str, str]]:
    return [(key_label(action.shown_key), action.label) for action in actions if action.key]


def _in_columns(entries: Sequence[tuple[str, str]], width: int) -> list[Line]:
    count = max(1, min(3, (width + 2) // (_KEY_CELLS + max(len(label) for _, label in entries) + 2)))
    lines: list[Line] = [[(f"{key:{_KEY_CELLS}}", KEY), (label, "")] for key, label in entries]
    return side_by_side([lines[column::count] for column in range(count)], width)
