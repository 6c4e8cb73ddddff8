"""The dialog in which a statement is written."""

from __future__ import annotations

from typing import Any, ClassVar, Final

from textual.app import ComposeResult
from textual.binding import Binding, BindingType
from textual.containers import Vertical
from textual.widgets import Static, TextArea

from logctl.admin.listings.text import neutral_text
from logctl.tui.dialogs.dialog import Dialog
from logctl.tui.dialogs.dialog_keys import DialogKeys

_EXAMPLES: Final = (
    "SELECT customer, sum(amount) FROM orders GROUP BY 1\n"
    "SELECT * FROM latest(\"customer-addresses\") WHERE city = 'Oslo'\n"
    "DESCRIBE orders"
)
_HINTS: Final = (("enter", "run"), ("esc", "cancel"), ("ctrl+j", "new line"), ("ctrl+u", "clear the line"))


class InertTextArea(TextArea):
    """Spells out pasted control characters, so that they never reach the terminal."""

    def replace(self, insert: str, *locations: Any, **options: Any) -> Any:
        return super().replace(neutral_text(insert.replace("\r\n", "\n").replace("\r", "\n")), *locations, **options)


class StatementScreen(Dialog[str]):
    """Ends with the statement, or with None when it is cancelled."""

    AUTO_FOCUS = "TextArea"
    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("enter", "submit", priority=True),
        Binding("ctrl+j", "new_line", priority=True),
        Binding("escape", "cancel", priority=True),
    ]

    def __init__(self, text: str) -> None:
        super().__init__()
        self._area = InertTextArea(neutral_text(text), compact=True, highlight_cursor_line=False)
        self._area.cursor_blink = False

    def compose(self) -> ComposeResult:
        with Vertical(classes="dialog"):
            yield Static("SQL statement", classes="title")
            yield Static(_EXAMPLES, classes="help", markup=False)
            yield self._area
            yield DialogKeys(_HINTS)

    def on_mount(self) -> None:
        self._area.move_cursor(self._area.document.end)

    def action_submit(self) -> None:
        if self._area.text.strip() and self.app.screen is self:
            self.dismiss(self._area.text.strip())

    def action_new_line(self) -> None:
        self._area.insert("\n")

    def action_cancel(self) -> None:
        self.close()
