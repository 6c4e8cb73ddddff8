"""Keys that arrive faster than the screen follows them, as over a slow line or from a script.

Textual gives a key to the widget that has the focus when the key arrives. Of ':groups' in one piece, all but the colon
would miss the line that the colon opens. So a key waits here until the one before it has had its effect: a message
follows that key from the focused widget up to the application, and what the key has set off is ahead of the message
after a few rounds. A key also waits for a dialog that is still opening: Textual runs priority bindings at once, and a
dialog that escape closes at that stage is mounted without some of its widgets.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Awaitable, Callable
from typing import Final

from textual import events
from textual.app import App
from textual.message import Message
from textual.widgets import Input

_ROUNDS: Final = 4
"""A key in a field, what the field makes of it, the view or dialog that this opens, and the focus there."""
_ROUND_TIMEOUT_S: Final = 1.0
"""The message is lost with a widget that is removed meanwhile."""

TypedEvent = events.Key | events.Paste


class KeyFollowed(Message):
    """Arrives at the application behind the last key."""

    def __init__(self) -> None:
        self.arrived = asyncio.Event()
        super().__init__()


class TypedKeys:
    """The keys that wait. `handle` gives one to the screen."""

    def __init__(self, app: App[None], handle: Callable[[TypedEvent], Awaitable[None]]) -> None:
        self._app = app
        self._handle = handle
        self._waiting: deque[TypedEvent] = deque()
        self._work: asyncio.Task[None] | None = None

    def put(self, event: TypedEvent) -> None:
        """Handle it as soon as those before it are done."""
        self._waiting.append(event)
        if self._work is None or self._work.done():
            self._work = asyncio.create_task(self._handle_all())

    async def _handle_all(self) -> None:
        while self._waiting and self._app.screen_stack:
            if not self._app.screen.is_mounted:
                await self._app.screen._mounted_event.wait()
                continue
            event = self._waiting.popleft()
            is_text = isinstance(self._app.focused, Input) and (isinstance(event, events.Paste) or event.is_printable)
            await self._handle(event)
            for _ in range(0 if is_text else _ROUNDS):
                await self._follow()

    async def _follow(self) -> None:
        message = KeyFollowed()
        if self._app.screen_stack and (self._app.focused or self._app.screen).post_message(message):
            try:
                await asyncio.wait_for(message.arrived.wait(), _ROUND_TIMEOUT_S)
            except TimeoutError:
                return
