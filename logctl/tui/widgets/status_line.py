"""The last line of the screen: the key hints, or a notice in their place, for some seconds per line."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final, NamedTuple

from logctl.tui.widgets.columns import ALERT, STRONG
from logctl.tui.widgets.lines_view import ClickableLine
from logctl.tui.widgets.styled import wrapped

_NOTICE_S: Final = 6.0


class StatusNotice(NamedTuple):
    """`confirms_quit`: while the notice is shown, quitting interrupts the running jobs."""

    text: str
    is_error: bool = False
    confirms_quit: bool = False


class StatusLine(ClickableLine):
    """`on_cleared` is called when the line is free for the key hints again."""

    def __init__(self, on_cleared: Callable[[], None]) -> None:
        super().__init__(id="hints", classes="bar")
        self.notice: StatusNotice | None = None
        self._on_cleared = on_cleared

    def show_notice(self, notice: StatusNotice) -> None:
        self.notice = notice
        self.show_targets(())
        lines = wrapped([(notice.text, ALERT if notice.is_error else STRONG)], max(1, self.app.size.width - 2))
        self.styles.height = height = max(1, min(len(lines), self.app.size.height // 3))
        self.show(lines)
        self.app.set_timer(_NOTICE_S * height, lambda: self.clear_notice(notice))

    def clear_notice(self, only: StatusNotice | None = None) -> None:
        """Remove the notice; with `only`, not a notice that has replaced that one."""
        if self.notice is not None and only in (None, self.notice):
            self.notice, self.styles.height = None, 1
            self._on_cleared()
