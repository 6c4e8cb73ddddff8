"""The line at the bottom of the screen: a command after ':', or a filter after '/'."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final, NamedTuple

from rich.text import Text
from textual import events
from textual.app import ComposeResult
from textual.containers import Horizontal, Vertical
from textual.message import Message
from textual.widgets import Input, Static

COMMAND: Final = ":"
FILTER: Final = "/"
_MATCHES: Final = 8
_LINES_AROUND: Final = 6
"""The bars, the line itself, and two rows of the table."""
_NAME_WIDTH: Final = 28


class Match(NamedTuple):
    """Something that a command may mean. `text`: what is typed; `about`: a sentence."""

    text: str
    about: str = ""


class _JoiningInput(Input, can_focus=False):
    """Takes all lines of a pasted text, such as indented JSON; `Input` drops the lines behind the first. Can have the
    focus only once the prompt was opened: at the start, Textual would focus the hidden line, and give it early keys."""

    def _on_paste(self, event: events.Paste) -> None:
        event.stop()
        event.prevent_default()
        self.replace(" ".join(line.strip() for line in event.text.strip().splitlines()), *self.selection)


class Prompt(Vertical):
    """Opened with one of the two signs. `complete`: what a text that is being typed may mean."""

    class Changed(Message):
        """The filter was changed."""

        def __init__(self, text: str) -> None:
            self.text = text
            super().__init__()

    class Entered(Message):
        """Enter was pressed. `chosen`: the match on which the cursor was, None where the text was typed whole."""

        def __init__(self, sign: str, text: str, chosen: str | None) -> None:
            self.sign = sign
            self.text = text
            self.chosen = chosen
            super().__init__()

    class Left(Message):
        """Escape was pressed."""

        def __init__(self, sign: str) -> None:
            self.sign = sign
            super().__init__()

    def __init__(self, complete: Callable[[str], Sequence[Match]]) -> None:
        super().__init__()
        self._complete = complete
        self._sign = COMMAND
        self._matches: Sequence[Match] = ()
        self._place = 0

    def compose(self) -> ComposeResult:
        yield Static(id="matches", markup=False)
        with Horizontal(id="line"):
            yield Static(id="sign", markup=False)
            yield _JoiningInput(compact=True, select_on_focus=False)

    def open(self, sign: str, text: str = "") -> None:
        """Show the line and begin to type."""
        self._sign = sign
        self.query_one("#sign", Static).update(sign)
        line = self.query_one(Input)
        line.value = text
        line.cursor_position = len(text)
        self.add_class("open")
        line.can_focus = True
        line.focus()
        self._suggest(text)

    def complete_again(self) -> None:
        """More may be known now than when the text was typed."""
        if self.has_class("open") and self._sign == COMMAND:
            matches = self._complete(self.query_one(Input).value)
            if matches != self._matches:
                chosen = self._matches[self._place] if self._matches else None
                self._matches = matches
                self._place = matches.index(chosen) if chosen in matches else 0
                self._draw()

    def close(self) -> None:
        self.remove_class("open")
        self._matches = ()

    def on_input_changed(self, event: Input.Changed) -> None:
        event.stop()
        if not self.has_class("open"):
            return
        if self._sign == FILTER:
            self.post_message(self.Changed(event.value))
        self._suggest(event.value)

    def on_input_submitted(self, event: Input.Submitted) -> None:
        event.stop()
        chosen = self._matches[self._place].text if self._matches else None
        self.post_message(self.Entered(self._sign, event.value, chosen))

    def on_descendant_blur(self) -> None:
        """Close the line when a click or tab has moved the focus, because the view takes no keys while the line is
        open. A filter is kept, and a command is discarded."""
        if self.has_class("open") and self.app.app_focus:
            for line in self.query(Input):
                if self.screen.focused is not line:
                    self.post_message(
                        self.Entered(FILTER, line.value, None) if self._sign == FILTER else self.Left(COMMAND)
                    )

    def on_key(self, event: events.Key) -> None:
        if event.key == "escape":
            event.stop()
            self.post_message(self.Left(self._sign))
        elif event.key in ("up", "down") and self._matches:
            event.stop()
            self._place = (self._place + (1 if event.key == "down" else -1)) % len(self._matches)
            self._draw()
        elif event.key == "tab" and self._matches:
            event.stop()
            event.prevent_default()
            line = self.query_one(Input)
            line.value = self._matches[self._place].text + " "
            line.cursor_position = len(line.value)

    def _suggest(self, text: str) -> None:
        self._matches = self._complete(text) if self._sign == COMMAND else ()
        self._place = 0
        self._draw()

    def _draw(self) -> None:
        count = max(1, min(_MATCHES, self.app.size.height - _LINES_AROUND))
        first = max(0, self._place - count + 1)
        lines = Text()
        for index, match in enumerate(self._matches[first : first + count], first):
            style = "reverse" if index == self._place else ""
            lines.append(f"{match.text:{_NAME_WIDTH}} {match.about}\n", style)
        lines.rstrip()
        self.query_one("#matches", Static).update(lines)
