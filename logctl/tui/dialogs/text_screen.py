"""A text on a page of its own: all fields of an item, or a plan of the journal."""

from __future__ import annotations

from collections.abc import Sequence

from textual import events
from textual.app import ComposeResult
from textual.containers import Vertical, VerticalScroll
from textual.widgets import Static

from logctl.admin.listings.text import neutral
from logctl.tui.dialogs.dialog import Dialog
from logctl.tui.dialogs.dialog_keys import DialogKeys


class TextScreen(Dialog[None]):
    """Closed with escape, enter or q."""

    AUTO_FOCUS = "VerticalScroll"
    closes_on_outside_click = True

    def __init__(self, title: str, lines: Sequence[str]) -> None:
        super().__init__()
        self._heading = neutral(title)
        self._lines = [neutral(line) for line in lines]

    def compose(self) -> ComposeResult:
        with Vertical(classes="dialog"):
            yield Static(self._heading, classes="title", markup=False)
            with VerticalScroll():
                yield Static("\n".join(self._lines), markup=False)
            yield DialogKeys([("esc", "back"), ("c", "copy")])

    def on_key(self, event: events.Key) -> None:
        if event.key in ("escape", "enter", "q"):
            event.stop()
            self.close()
        elif event.key == "Q":
            event.stop()
            self.quit()
        elif event.key == "c":
            event.stop()
            self.app.copy_to_clipboard("\n".join(self._lines))
        elif event.key in ("j", "k"):
            event.stop()
            for scroll in self.query(VerticalScroll):
                scroll.scroll_relative(y=1 if event.key == "j" else -1, animate=False)
