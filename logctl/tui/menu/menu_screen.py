"""The menu on the screen. An entry's key, enter or a double click performs the entry's action."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, cast

from textual import events
from textual.app import ComposeResult
from textual.containers import Vertical

from logctl.admin.listings.text import neutral
from logctl.tui.data.collect import Item
from logctl.tui.dialogs.dialog import Dialog
from logctl.tui.dialogs.dialog_keys import DialogKeys
from logctl.tui.menu.entries import ActionMenu, MenuEntry
from logctl.tui.widgets.columns import ALERT, MUTED, TableColumn, shortened
from logctl.tui.widgets.lines_view import ClickTarget, set_title
from logctl.tui.widgets.styled import KEY, cut, key_label
from logctl.tui.widgets.table import ItemTable

if TYPE_CHECKING:
    from logctl.tui.app import DashboardApp

_WIDTH_MAX: Final = 96
_FRAME_LINES: Final = 3
"""The border, and the line of keys."""
_FRAME_CELLS: Final = 17
"""The border, the keys, the gaps and the scrollbar."""
_MOVES: Final = {"down": 1, "j": 1, "tab": 1, "up": -1, "k": -1, "shift+tab": -1, "pagedown": 10, "pageup": -10}
_HINTS: Final = (("enter", "choose"), ("esc", "close"), ("↑ ↓", "select"))


def _column(field: str, role: str, least: int) -> TableColumn:
    def style(row: Item) -> str:
        return role if row["entry"].present.applies else MUTED

    return TableColumn(field, lambda row: neutral(row[field]), lambda row: None, style=style, least=least)


_COLUMNS: Final = (_column("key", KEY, 7), _column("title", "", 32), _column("present", "", 8))


class MenuScreen(Dialog[None]):
    closes_on_outside_click = True

    def __init__(self, menu: ActionMenu) -> None:
        super().__init__()
        self.menu = menu
        self._entries: list[MenuEntry] = []
        self._proposed: str | None = None
        """The action on which the menu has put the cursor."""
        self._is_touched = False
        self._box = Vertical(classes="titled active")
        self._table = ItemTable(_COLUMNS, has_titles=False)
        self._last_line = DialogKeys(_HINTS, "bar")

    def compose(self) -> ComposeResult:
        with self._box:
            yield self._table
            yield self._last_line

    def on_mount(self) -> None:
        self.refresh_from_store()

    def on_resize(self) -> None:
        self.refresh_from_store()

    def refresh_from_store(self) -> None:
        self._entries = self.menu.entries()
        width = min(_WIDTH_MAX, self.app.size.width)
        self._box.styles.width = width
        self._box.styles.height = min(self.app.size.height, len(self._entries) + _FRAME_LINES)
        set_title(self._box, [(shortened(neutral(self.menu.title), width - 6), "")])
        room = width - _FRAME_CELLS - max(len(entry.action.title) for entry in self._entries)
        self._table.show([_row(entry, room) for entry in self._entries])
        self._place_cursor()

    def _place_cursor(self) -> None:
        """Put the cursor on the first choice. Later it only leaves an entry that turns out not to apply, and only
        until the operator presses a key or selects an entry."""
        row = self._table.current
        if row is None or self._is_touched:
            return
        if self._proposed is None or (row["name"] == self._proposed and not row["entry"].present.applies):
            self._proposed = self.menu.first_choice(self._entries).action.name
            self._table.go_to_name(self._proposed)

    def on_item_table_moved(self, message: ItemTable.Moved) -> None:
        message.stop()
        self._last_line.show_hints()

    def on_item_table_opened(self, message: ItemTable.Opened) -> None:
        message.stop()
        self._choose_current()

    def on_key(self, event: events.Key) -> None:
        event.stop()
        event.prevent_default()
        self._is_touched = True
        key = event.character if event.is_printable else event.key
        if key in ("escape", "q", "a"):
            self.close()
        elif key == "Q":
            self.quit()
        elif key in _MOVES:
            self._table.move(_MOVES[key])
        elif key == "enter":
            self._choose_current()
        elif entry := next((entry for entry in self._entries if entry.key == key), None):
            self._choose(entry)

    def _choose_current(self) -> None:
        if (row := self._table.take_left_item()) is not None:
            self._show_refusal(f"no longer offered: {row['title']}")
        elif self._table.current is not None:
            self._choose(self._table.current["entry"])

    def _show_refusal(self, sentence: str) -> None:
        self._last_line.show_targets([ClickTarget([(sentence, ALERT)], self._last_line.show_hints)])

    def _choose(self, entry: MenuEntry) -> None:
        if not entry.present.applies:
            self._show_refusal(f"{entry.action.title}: {entry.present.text}")
        elif self.app.screen is self:
            self.close()
            cast("DashboardApp", self.app).do(entry.action, entry.items)


def _row(entry: MenuEntry, present_cells: int) -> Item:
    """The present value loses its end, where the table would shorten each of its names."""
    present = "".join(text for text, _ in cut([(entry.present.text, "")], present_cells))
    title = entry.action.title[:1].upper() + entry.action.title[1:]
    return {"name": entry.action.name, "key": key_label(entry.key), "title": title, "present": present, "entry": entry}
