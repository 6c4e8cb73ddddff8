"""Textual's driver for a terminal that shows the first frame already."""

from __future__ import annotations

from textual.drivers.linux_driver import LinuxDriver

from logctl.tui.terminal.first_frame import ALTERNATE_SCREEN, NORMAL_SCREEN


class SameScreenDriver(LinuxDriver):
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
