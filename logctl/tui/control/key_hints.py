"""The last line of the screen: the keys that work here, as far as there is room. A click on a hint is its key."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Final

from logctl.tui.control.actions import Action
from logctl.tui.control.performing import refusal_of
from logctl.tui.widgets.lines_view import ClickTarget
from logctl.tui.widgets.styled import key_hints, key_label, width_of

if TYPE_CHECKING:
    from logctl.tui.app import DashboardApp

_GAP: Final = ClickTarget([("  ", "")])
_PLACES: Final = {"actions": -1, "help": 1}


def hint_targets(app: DashboardApp, width: int) -> list[ClickTarget]:
    """The hint for the menu is the first, and the hint for the help is always there."""
    current, marked = app.current_row, app.marked_rows
    hinted = (action for action in app.actions() if action.key and action.hint)
    usable = [action for action in hinted if not refusal_of(app, action, len(action.rows(current, marked)))]
    usable.sort(key=lambda action: _PLACES.get(action.name, 0))
    *hints, last = (_target(app, action) for action in usable)
    room = width - width_of(last.spans)
    targets: list[ClickTarget] = []
    for hint in hints:
        if width_of(hint.spans) + 2 <= room:
            room -= width_of(hint.spans) + 2
            targets += [hint, _GAP]
    return [*targets, last]


def _target(app: DashboardApp, action: Action) -> ClickTarget:
    return ClickTarget(key_hints([(key_label(action.shown_key), action.label)]), partial(app.do, action))
