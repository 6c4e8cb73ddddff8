"""Every key and command, made from the registry of actions."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from logctl.admin.listings.columns import plain
from logctl.tui.control.actions import registered
from logctl.tui.control.global_actions import ACTIONS
from logctl.tui.data.collect import Item
from logctl.tui.view import ResourceView, view_class
from logctl.tui.views import VIEWS
from logctl.tui.widgets.columns import TableColumn, all_listed

_KEYS: Final = {"escape": "esc"}
_COLUMNS: Final = (
    plain("WHERE", "where"),
    plain("KEY", "key"),
    plain("WHAT", "what"),
    plain("COMMAND", "command", spare=1),
)


class Help(ResourceView):
    name = "help"
    title = "Help"

    def columns(self) -> Sequence[TableColumn]:
        return all_listed(_COLUMNS)

    def items(self) -> Sequence[Item]:
        items = [_item("everywhere", action.key, action.title, action.name) for action in ACTIONS]
        for name, entry in VIEWS.items():
            aliases = "".join(f", :{alias}" for alias in entry.aliases)
            items.append(_item("everywhere", f":{name}{aliases}", entry.about, name))
        for name in VIEWS:
            items += [_item(name, action.key, action.title, action.name) for action in view_class(name).actions]
        return items + [_item("changes", "", action.title, action.name) for action in registered()]


def _item(where: str, key: str, what: str, command: str) -> Item:
    shown = " ".join(_KEYS.get(one, one) for one in key.split("|"))
    return {"name": f"{where} {command}", "where": where, "key": shown, "what": what, "command": command}


VIEW = Help
