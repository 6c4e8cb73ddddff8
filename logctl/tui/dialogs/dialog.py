"""What all dialogs share."""

from __future__ import annotations

import asyncio
from typing import ClassVar, Final

from textual import events
from textual.screen import ModalScreen

_SIZE_CLASSES: Final = frozenset({"-narrow", "-broad", "-short", "-tall"})


class Dialog[Answer](ModalScreen[Answer]):
    """A screen in front of the view. It has the classes for the size of the terminal from the start: Textual sets them
    only after the first paint, and styles and arranges everything again then."""

    closes_on_outside_click: ClassVar[bool] = False
    """For dialogs without input, which a stray click would discard."""

    def __init__(self) -> None:
        super().__init__()
        self.add_class(*_SIZE_CLASSES & self.app.screen.classes, update=False)

    def close(self) -> None:
        """Also safe after a second click or key that arrives before the dialog is gone."""
        if self.app.screen is self:
            self.dismiss()

    def quit(self) -> None:
        """Close the dialog, which would hide a warning of running jobs, and quit the dashboard."""
        self.close()
        self.app.call_later(self.app.action_quit)

    def on_click(self, event: events.Click) -> None:
        """Close after a click beside the dialog, except for the rest of the double click that opened the dialog."""
        is_outside = not any(child.region.contains_point(event.screen_offset) for child in self.children)
        if self.closes_on_outside_click and is_outside and event.chain == 1:
            self.close()

    async def _on_resize(self, event: events.Resize) -> None:
        """Let keys be handled before Textual arranges everything once more, and drop an outdated size. Each layout
        sends the dialog another resize, so two waiting sizes would alternate for ever."""
        await asyncio.sleep(0)
        if event.size != self.app.size:
            event.prevent_default()
