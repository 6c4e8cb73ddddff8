"""One line that is asked for: a position, a file, a topic. What is wrong with it is shown while it is typed."""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence

from textual import events
from textual.app import ComposeResult
from textual.containers import Vertical
from textual.widgets import Input, Static

from logctl.admin.listings.text import neutral
from logctl.common.errors import LogctlError
from logctl.tui.dialogs.dialog import Dialog
from logctl.tui.dialogs.dialog_keys import DialogKeys
from logctl.tui.dialogs.panel import InertInput, error_text

Check = Callable[[str], object]
"""Raises LogctlError for a text that cannot be taken."""
Take = Callable[[str, bool], str]
"""Takes the text. Answers a question where it needs a confirmation, and is then called again with True."""


class AskScreen(Dialog[None]):
    """`lines` explain what can be typed. Typing replaces `text`."""

    AUTO_FOCUS = "Input"

    def __init__(self, title: str, lines: Sequence[str], take: Take, check: Check = str, text: str = "") -> None:
        super().__init__()
        self._heading = neutral(title)
        self._lines = lines
        self._take = take
        self._check = check
        self._input = InertInput(text, select_on_focus=True)
        self._problem = Static(classes="problem", markup=False)
        self._asked_s = 0.0
        self._asked_for: str | None = None
        """The text that the next enter confirms."""

    def compose(self) -> ComposeResult:
        with Vertical(classes="dialog"):
            yield Static(self._heading, classes="title", markup=False)
            yield Static("\n".join(map(neutral, self._lines)), classes="help", markup=False)
            yield from (self._input, self._problem)
            yield DialogKeys([("enter", "go ahead"), ("esc", "cancel")])

    def on_input_changed(self, event: Input.Changed) -> None:
        event.stop()
        self._asked_for = None
        problem = ""
        if event.value.strip():
            try:
                self._check(event.value.strip())
            except LogctlError as error:
                problem = error_text(error)
        self._show_problem(problem)

    def on_input_submitted(self, event: Input.Submitted) -> None:
        event.stop()
        text = event.value.strip()
        if not text:
            return
        try:
            self._check(text)
            question = self._take(text, text == self._asked_for)
        except LogctlError as error:
            self._show_problem(error_text(error))
            return
        if question:
            self._asked_for, self._asked_s = text, time.monotonic()
            self._show_problem(question)
        else:
            self.close()

    def on_key(self, event: events.Key) -> None:
        if event.key == "escape":
            event.stop()
            self.close()
        elif event.key == "enter" and event.time < self._asked_s:
            event.stop()  # typed ahead of the question, so not its answer

    def _show_problem(self, sentence: str) -> None:
        self._problem.update(neutral(sentence))
