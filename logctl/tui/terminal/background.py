"""The question for the terminal's background colour (OSC 11), and its answer among the typed keys."""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Final

QUESTION: Final = "\x1b]11;?\x1b\\"

_START: Final = "\x1b]11;"
_ANSWER: Final = re.compile(r"\x1b\]11;([\w:/#]*)(?:\x07|\x1b\\)")
_UNFINISHED: Final = re.compile(r"\x1b\]11;[\w:/#]{0,64}\x1b?\Z|\x1b(?:\]1{0,2})?\Z")
_COLOUR: Final = re.compile(r"rgba?:([0-9a-f]{1,4})/([0-9a-f]{1,4})/([0-9a-f]{1,4})", re.IGNORECASE)
_LUMINANCE_WEIGHTS: Final = (0.299, 0.587, 0.114)


class AnswerFilter:
    """Removes the answer from the input, whenever it arrives and however it is split. Textual would take it for keys.
    `on_answer` is called with whether the background is light."""

    def __init__(self, on_answer: Callable[[bool], object]) -> None:
        self._on_answer = on_answer
        self._held = ""
        self._is_answered = False

    @property
    def may_hold_key(self) -> bool:
        """Whether the held text can also be a key, such as esc, so that `release` is due after a short pause."""
        return 0 < len(self._held) < len(_START)

    def keys_of(self, text: str) -> str:
        """Return the input without the answer. An end that may begin the answer is held back."""
        if self._is_answered:
            return text
        text, self._held = self._held + text, ""
        if answer := _ANSWER.search(text):
            self._is_answered = True
            if colour := _COLOUR.match(answer[1]):
                shares = [int(digits, 16) / (16 ** len(digits) - 1) for digits in colour.groups()]
                self._on_answer(sum(map(float.__mul__, shares, _LUMINANCE_WEIGHTS, strict=False)) > 0.5)
            return text[: answer.start()] + text[answer.end() :]
        if unfinished := _UNFINISHED.search(text):
            text, self._held = text[: unfinished.start()], unfinished[0]
        return text

    def release(self) -> str:
        """Return the held text if it can be a key."""
        if not self.may_hold_key:
            return ""
        text, self._held = self._held, ""
        return text
