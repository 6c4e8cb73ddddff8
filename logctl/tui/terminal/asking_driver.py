"""Textual's driver for POSIX terminals, extended to ask for the terminal's background."""

from __future__ import annotations

import os
import select
from codecs import getincrementaldecoder
from typing import Final

from textual._xterm_parser import XTermParser
from textual.drivers.linux_driver import LinuxDriver

from logctl.tui.terminal.background import QUESTION, AnswerFilter
from logctl.tui.themes import follow_background, follows_background

_POLL_S: Final = 0.1
_KEY_PAUSE_S: Final = 0.02
"""An esc that nothing follows for so long is passed on as a key."""


class AskingDriver(LinuxDriver):
    """Asks for the background without waiting: the theme changes when the answer arrives."""

    _has_asked = False

    def start_application_mode(self) -> None:
        super().start_application_mode()  # type: ignore[no-untyped-call]
        if follows_background() and not self._has_asked:
            self._has_asked = True
            self.write(QUESTION)
            self.flush()

    def run_input_thread(self) -> None:
        """Pass the input to Textual's parser, without the answer."""
        parser, decoder = XTermParser(), getincrementaldecoder("utf-8")("replace")
        answers = AnswerFilter(lambda is_light: self._app.call_later(follow_background, self._app, is_light=is_light))
        while not self.exit_event.is_set():
            is_readable = select.select([self.fileno], [], [], _KEY_PAUSE_S if answers.may_hold_key else _POLL_S)[0]
            keys = answers.keys_of(decoder.decode(os.read(self.fileno, 4096))) if is_readable else answers.release()
            for event in [*(parser.feed(keys) if keys else ()), *parser.tick()]:
                self.process_message(event)
