"""What the terminal shows until Textual is imported and ready: the same lines as the application, drawn without it.

Importing Textual takes longer than the first read from the cluster. Keys that are typed meanwhile are not echoed, and
reach the application.
"""

from __future__ import annotations

import os
import sys
import termios
import threading
import tty
from types import TracebackType
from typing import Any, Final

from logctl.admin.listings.text import neutral
from logctl.tui.view import ResourceView
from logctl.tui.widgets.columns import GAP, aligned, fitted

ALTERNATE_SCREEN: Final = "\x1b[?1049h"
NORMAL_SCREEN: Final = "\x1b[?1049l"
_HIDE_CURSOR, _SHOW_CURSOR = "\x1b[?25l", "\x1b[?25h"
_LINES_AROUND: Final = 4
"""Lines of the screen that are not rows: cluster, breadcrumbs, titles and hints."""


class FirstFrame:
    """Left when the application has ended: the terminal is then as before."""

    def __init__(self, label: str, view: ResourceView) -> None:
        self._label = label
        self._view = view
        self.is_left = False
        """Whether the application has put the terminal back to its normal screen."""
        self._over = False
        self._mode: list[Any] | None = None
        self._lock = threading.Lock()
        self._file = sys.__stderr__ or sys.stderr
        """Textual writes there too."""

    def __enter__(self) -> FirstFrame:
        return self

    def begin(self) -> None:
        """Take the terminal; before Textual is imported. Not done on entering, where an interrupt would leave the
        terminal as it is then."""
        descriptor = sys.stdin.fileno()
        self._mode = termios.tcgetattr(descriptor)
        tty.setcbreak(descriptor)
        self._write(ALTERNATE_SCREEN + _HIDE_CURSOR)
        self.draw()

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if self._mode is None:
            return
        if not self.is_left:
            self._write(_SHOW_CURSOR + NORMAL_SCREEN)
        termios.tcsetattr(sys.stdin.fileno(), termios.TCSADRAIN, self._mode)

    def draw(self) -> None:
        """Draw what is in the store; called by worker threads as well."""
        with self._lock:
            if self._over:
                return
            width, height = os.get_terminal_size(self._file.fileno())
            head = [f"\x1b[1m {neutral(self._label)}\x1b[0m", f" {neutral(self._view.heading)}"]
            lines = [*head, *self._rows(width, height)]
            self._write("\x1b[H" + "\x1b[K\r\n".join(lines[:height]) + "\x1b[J")

    def end(self) -> None:
        """The application draws from now on."""
        with self._lock:
            self._over = True

    def _rows(self, width: int, height: int) -> list[str]:
        items = self._view.items()[: max(0, height - _LINES_AROUND)]
        columns = [column for column in self._view.columns() if not column.wide]
        cells = {column.title: [column.text(item) for item in items] for column in columns}
        needed = {title: max([len(title) + 1, *map(len, texts)]) for title, texts in cells.items()}
        shown, widths = fitted(columns, needed, width - 2)
        lines = [
            (" " * GAP).join(
                aligned(text, one, column.number) for text, one, column in zip(texts, widths, shown, strict=True)
            )
            for texts in zip(*([column.title, *cells[column.title]] for column in shown), strict=True)
        ]
        return [f"\x1b[1;4m {lines[0]:{width - 1}}\x1b[0m", *(f" {line}" for line in lines[1:])] if lines else []

    def _write(self, text: str) -> None:
        self._file.write(text)
        self._file.flush()
