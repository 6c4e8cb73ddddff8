"""Performs the action of a key, a hint or a command with the chosen rows, or says why the action is refused."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from logctl.common.errors import LogctlError
from logctl.tui.control.actions import Action
from logctl.tui.data.collect import Item

if TYPE_CHECKING:
    from logctl.tui.app import DashboardApp

_FILTERS: Final = ("filter", "faults")


def press(app: DashboardApp, key: str | None) -> bool:
    """Perform the first action that has the key. Returns whether there is such an action."""
    action = next((action for action in app.actions() if key in action.key.split("|")), None)
    if action is not None and _is_meant_for_other_row(app, action):
        app.say(f"the selected row has changed; press {action.shown_key} again for: {action.label}", error=True)
    elif action is not None:
        app.do(action)
    return action is not None


def _is_meant_for_other_row(app: DashboardApp, action: Action) -> bool:
    """Whether the key started another change on the row that was selected before the rows changed, or another action
    on this row."""
    item = app.table.take_left_item() if app.table is not None and action.changes else None
    if item is None:
        return False
    earlier = [other for other in app.view.actions_for(item) if other.key == action.key]
    if item["name"] == (app.current_row or {}).get("name"):
        return any(other.title != action.title for other in earlier)
    return any(other.changes and other != action for other in earlier)


def perform(app: DashboardApp, action: Action, items: Sequence[Item] | None = None) -> None:
    items = action.rows(app.current_row, app.marked_rows) if items is None else items
    if reason := refusal_of(app, action, len(items)):
        app.say(f"{action.title if action.key else action.name}: {reason}", error=True)
        return
    try:
        action.run(app, items)
    except LogctlError as error:
        app.say_error(error)


def refusal_of(app: DashboardApp, action: Action, chosen: int) -> str:
    """Return why the action is not possible now; empty where it is."""
    if action.changes is not None and app.refusal_of_changes:
        return app.refusal_of_changes
    if action.name in _FILTERS and app.view.filter_refusal:
        return app.view.filter_refusal
    reason = action.refusal_of_rows(chosen)
    return f"{reason}; esc removes the marks" if reason and chosen else reason
