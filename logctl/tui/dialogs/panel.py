"""The frame that forms and jobs share: a titled panel at the bottom, and a line of keys below it."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any, Final, NamedTuple, cast

from rich.cells import cell_len, chop_cells
from rich.text import Text
from textual.widgets import Button, Input

from logctl.admin.listings.text import neutral
from logctl.common.errors import LogctlError
from logctl.tui.control.error_hints import hint_of
from logctl.tui.dialogs.dialog import Dialog
from logctl.tui.widgets.columns import MUTED
from logctl.tui.widgets.lines_view import ClickableLine, ClickTarget, LinesView
from logctl.tui.widgets.styled import Line, cut, key_hints, width_of, wrapped

if TYPE_CHECKING:
    from logctl.tui.app import DashboardApp

_HALF_FROM_COLUMNS: Final = 120
_LEAST_COLUMNS: Final = 76
_HEADER_FROM_LINES: Final = 18
_HEADER_LINES: Final = 2
FRAME_LINES: Final = 2
_COMMAND_PART: Final = re.compile(r" (?:-[-a-zA-Z][^ ]* (?![-|])|\| )?[^ ]*")
"""A blank and a word; an option with its value, and a pipe with its command."""


class PanelKey(NamedTuple):
    """A key of a panel as its hint shows it. A click on the hint calls `run`."""

    key: str
    label: str
    run: Callable[[], object] | None = None


class PanelScreen(Dialog[None]):
    """Subclasses compose a widget `.bottom-panel` and a ClickableLine `.panel-keys`, and set the heights themselves:
    Textual does not shrink the scrolling part of a container whose height is automatic."""

    @property
    def dashboard(self) -> DashboardApp:
        return cast("DashboardApp", self.app)

    @property
    def panel_width(self) -> int:
        width = self.app.size.width
        return max(_LEAST_COLUMNS, width // 2) if width >= _HALF_FROM_COLUMNS else width

    @property
    def text_width(self) -> int:
        """Inside the frame and its padding."""
        return max(1, self.panel_width - 4)

    @property
    def is_short(self) -> bool:
        return self.app.size.height < _HEADER_FROM_LINES

    @property
    def most_lines(self) -> int:
        """Of the panel, between the header and the keys."""
        return self.app.size.height - 1 - (0 if self.is_short else _HEADER_LINES)

    @property
    def has_widgets(self) -> bool:
        """False before the panel is composed, and once the panel is being removed."""
        return bool(self.query(".buttons") and self.query(".panel-keys"))

    def size_panel(self, inner_lines: int) -> None:
        panel = self.query_one(".bottom-panel")
        panel.styles.width = self.panel_width
        panel.styles.height = min(self.most_lines, inner_lines + FRAME_LINES)
        panel.set_class(self.dashboard.cluster is not None and self.dashboard.cluster.guarded, "guarded")

    def show_keys(self, keys: Sequence[PanelKey]) -> None:
        """The first keys that fit."""
        targets, room = [], self.app.size.width
        for key in keys:
            spans = [(" ", ""), *key_hints([key[:2]]), (" ", "")]
            room -= width_of(spans)
            if room >= 0:
                targets.append(ClickTarget(spans, key.run))
        self.query_one(".panel-keys", ClickableLine).show_targets(targets)


def show_lines(view: LinesView, lines: Sequence[Line], height: int | None = None) -> int:
    """Show the lines and give the widget their height, which is returned."""
    height = len(lines) if height is None else height
    view.show(lines)
    view.styles.height = height
    view.display = height > 0
    return height


def clipped(lines: Sequence[Line], width: int, most: int, indent: int = 0) -> list[Line]:
    """The lines wrapped, and cut with an ellipsis after `most` lines."""
    every = [piece for line in lines[: most + 1] for piece in wrapped(line, width, indent)]
    if len(every) <= most or not most:
        return every[:most]
    return [*every[: most - 1], cut([*every[most - 1], ("…", MUTED)], width)]


def command_lines(command: str, width: int, most: int) -> list[Line]:
    """Lines are filled, and break between words; only a word that is wider than a line is split."""
    lines, room = ["$"] if command else [], max(2, width - 2)
    for part in _COMMAND_PART.findall(f" {neutral(command[: width * (most + 1)])}") if command else ():
        left = width - cell_len(lines[-1])
        if cell_len(part) <= left:
            lines[-1] += part
        elif cell_len(part) - 1 <= room:
            lines.append(f" {part}")
        else:
            first, *_ = chop_cells(lines[-1] + part, max(2, width))
            rest, lines[-1] = (lines[-1] + part)[len(first) :], first
            lines += [f"  {piece}" for piece in chop_cells(rest, room)]
    return clipped([[(line, MUTED)] for line in lines], width, most, 2)


def error_text(error: LogctlError) -> str:
    return f"{error.message}: {hint}" if (hint := hint_of(error)) else error.message


def panel_button(label: str, name: str, *, is_default: bool = False) -> Button:
    button = Button(label, name=name, compact=True, classes="default" if is_default else "")
    button.active_effect_duration = 0
    return button


class InertInput(Input):
    """A one-line input that never sends a pasted or preset control character to the terminal. `mask` hides parts of
    the text, and must keep its length."""

    def __init__(
        self, value: str = "", mask: Callable[[str], str] = str, *, select_on_focus: bool = False, **options: Any
    ) -> None:
        super().__init__(value, compact=True, select_on_focus=select_on_focus, **options)
        self.highlighter = cast("Any", lambda text: _printable(mask(text.plain)))
        self.cursor_blink = False


def _printable(text: str) -> Text:
    if neutral(text) != text:
        text = "".join(character if neutral(character) == character else "\ufffd" for character in text)
    return Text(text, no_wrap=True, overflow="ignore", end="")
