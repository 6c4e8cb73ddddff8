"""The dashboard's views and keys, from the registries behind its key bindings and its help."""

from __future__ import annotations

from collections.abc import Iterable

from logctl.tui.charts.keys import CHART_ACTIONS
from logctl.tui.control import global_actions
from logctl.tui.control.actions import Action
from logctl.tui.recordings import replay
from logctl.tui.view import view_class
from logctl.tui.views import TABS, VIEWS


def views() -> str:
    tabs = {view: f"`{number}`" for number, tab in enumerate(TABS, 1) for view in (tab.view, *tab.below)}
    rows = [
        (", ".join(f"`{word}`" for word in (name, *entry.aliases)), tabs.get(name, ""), entry.about)
        for name, entry in VIEWS.items()
    ]
    return _table(("View and aliases", "Tab", "Content"), rows)


def global_keys() -> str:
    return _key_table(action for action in global_actions.ACTIONS if not action.name.startswith("tab-"))


def view_keys() -> str:
    rows = [
        ("`records`" if name == "messages" else f"`{name}`", _keys(action), action.label)
        for name in VIEWS
        for action in view_class(name).actions
        if action.key
    ]
    return _table(("View", "Key", "Action"), rows)


def chart_keys() -> str:
    return _key_table(CHART_ACTIONS)


def replay_keys() -> str:
    return _key_table(replay.ACTIONS)


def _keys(action: Action) -> str:
    return ", ".join(f"`{key}`" for key in action.key.replace("escape", "esc").split("|"))


def _key_table(actions: Iterable[Action]) -> str:
    return _table(("Key", "Action"), [(_keys(action), action.label) for action in actions if action.key])


def _table(titles: tuple[str, ...], rows: Iterable[tuple[str, ...]]) -> str:
    return "".join(f"| {' | '.join(row)} |\n" for row in (titles, ("---",) * len(titles), *rows))
