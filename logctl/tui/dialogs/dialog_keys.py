"""The line of keys of a dialog. A click on a hint presses its key."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial

from textual import events

from logctl.tui.widgets.lines_view import ClickableLine, ClickTarget
from logctl.tui.widgets.styled import key_hints, width_of

_GAP = ClickTarget([("  ", "")])


class DialogKeys(ClickableLine):
    """Shows the first hints, as many as fit."""

    def __init__(self, hints: Sequence[tuple[str, str]], classes: str = "keys") -> None:
        super().__init__(classes=classes)
        self._hints = hints

    def on_resize(self) -> None:
        self.show_hints()

    def show_hints(self) -> None:
        targets, room = [], self.size.width
        for key, label in self._hints:
            spans = key_hints([(key, label)])
            if width_of(spans) <= room:
                targets += [_GAP, ClickTarget(spans, partial(self._press, key))]
            room -= width_of(spans) + 2
        self.show_targets(targets[1:])

    def _press(self, key: str) -> None:
        name = {"esc": "escape", "← →": "right", "↑ ↓": "down"}.get(key, key)
        self.app.post_message(events.Key(name, name if len(name) == 1 else None))
