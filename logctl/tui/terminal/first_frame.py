"""What the terminal shows until Textual is imported and ready: the same lines as the application, drawn without it.

Importing Textual takes longer than the first read from the cluster. Keys that are typed meanwhile are not echoed, and
reach the application.
"""

from __future__ import annotations

import os
import sys
import threading
from collections.abc import Callable
from types import TracebackType
from typing import Final

from logctl.admin.listings.text import neutral
from logctl.common.system import console
from logctl.tui.data.sources import HEALTH
from logctl.tui.view import ResourceView
from logctl.tui.views import tab_number
from logctl.tui.widgets.columns import ACCENT, ALERT, GOOD, MUTED, STRONG, WARNING
from logctl.tui.widgets.header import ClusterLabel, header_line
from logctl.tui.widgets.styled import KEY, REVERSED, Line, cut, padded, table_lines, width_of
from logctl.tui.widgets.tab_line import numbered_tabs

ALTERNATE_SCREEN: Final = "\x1b[?1049h"
NORMAL_SCREEN: Final = "\x1b[?1049l"
_HIDE_CURSOR, _SHOW_CURSOR = "\x1b[?25l", "\x1b[?25h"
_LINES_AROUND: Final = 6
"""Lines of the screen that are not rows: header, tabs, the frame, titles and hints."""
_SGR: Final = {ALERT: "1;31", WARNING: "33", GOOD: "32", MUTED: "2", ACCENT: "36", STRONG: "1", REVERSED: "7"}
"""Role -> the terminal's code for it."""
_INK: Final = {ALERT: "107", WARNING: "40", GOOD: "40", ACCENT: "40"}
"""Role -> the code of the background, which reverse video turns into the colour of the text."""


class FirstFrame:
    """Left when the application has ended: the terminal is then as before."""

    def __init__(self, label: ClusterLabel, view: ResourceView) -> None:
        self._label = label
        self._view = view
        self.is_left = False
        """Whether the application has put the terminal back to its normal screen."""
        self._over = False
        self._restore_mode: Callable[[], None] | None = None
        self._lock = threading.Lock()
        self._file = sys.__stderr__ or sys.stderr
        """Textual writes there too."""

    def __enter__(self) -> FirstFrame:
        return self

    def begin(self) -> None:
        """Take the terminal; before Textual is imported. Not done on entering, where an interrupt would leave the
        terminal as it is then."""
        self._restore_mode = console.save_input_mode()
        console.hold_typed_keys()
        self._write(ALTERNATE_SCREEN + _HIDE_CURSOR)
        self.draw()

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if self._restore_mode is None:
            return
        if not self.is_left:
            self._write(_SHOW_CURSOR + NORMAL_SCREEN)
        self._restore_mode()

    def draw(self) -> None:
        """Draw what is in the store; called by worker threads as well."""
        with self._lock:
            if self._over:
                return
            width, height = os.get_terminal_size(self._file.fileno())
            lines = [_encoded(padded(line, width)) for line in self._lines(width, height)[: max(1, height - 1)]]
            self._write("\x1b[H" + "\r\n".join(lines) + "\r\n\x1b[J")

    def end(self) -> None:
        """The application draws from now on."""
        with self._lock:
            self._over = True

    def _lines(self, width: int, height: int) -> list[Line]:
        view, inner = self._view, max(1, width - 4)
        items = [item for item in view.items() if not view.internal(item)][: max(0, height - _LINES_AROUND)]
        columns = [column for column in view.columns() if not column.wide]
        rows: list[Line] = table_lines(columns, items, inner) if items else [[(view.store.waiting_text(), MUTED)]]
        rows += [()] * (height - _LINES_AROUND + 1 - len(rows))
        title = cut([(f" {view.heading} ", KEY)], inner)
        return [
            header_line(self._label, view.store, (*view.sources(), HEALTH)[0], width),
            [span for tab in numbered_tabs(tab_number([view.name]), width) for span in tab],
            [("╭─", ACCENT), *title, ("─" * (width - 3 - width_of(title)) + "╮", ACCENT)],
            *([("│ ", ACCENT), *padded(row, inner), (" │", ACCENT)] for row in rows),
            [("╰" + "─" * (width - 2) + "╯", ACCENT)],
        ]

    def _write(self, text: str) -> None:
        self._file.write(text)
        self._file.flush()


def _encoded(line: Line) -> str:
    has_colour = not os.environ.get("NO_COLOR")
    parts = []
    for text, role in line:
        codes = [_SGR[name] for name in role.split() if name in _SGR and (has_colour or name in (STRONG, REVERSED))]
        if has_colour and REVERSED in role.split():
            codes += [_INK[name] for name in role.split() if name in _INK]
        parts.append(f"\x1b[{';'.join(codes)}m{neutral(text)}\x1b[0m" if codes else neutral(text))
    return "".join(parts)
