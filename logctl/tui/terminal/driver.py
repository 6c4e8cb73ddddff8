"""Textual's driver for this system, extended to take over the first frame."""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.common.system import console
from logctl.tui.terminal.first_frame import ALTERNATE_SCREEN, NORMAL_SCREEN

if TYPE_CHECKING or console.HAS_TERMIOS:
    from logctl.tui.terminal.asking_driver import AskingDriver as TerminalDriver
else:
    from textual.drivers.windows_driver import WindowsDriver as TerminalDriver

__all__ = ["SameScreenDriver", "TerminalDriver"]


class SameScreenDriver(TerminalDriver):
    """Does not switch to the alternate screen a second time at its start, which would clear it."""

    has_left = False
    """Whether it has switched back."""
    _switched = False

    def write(self, data: str) -> None:
        """Write to the terminal."""
        if data == ALTERNATE_SCREEN and not self._switched:
            self._switched = True
            return
        if data == NORMAL_SCREEN:
            SameScreenDriver.has_left = True
        super().write(data)
