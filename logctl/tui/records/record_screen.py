"""One record on a page: its fields, and key, headers and value in a form that can be chosen."""

from __future__ import annotations

import threading
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Final

from textual import events
from textual.app import ComposeResult
from textual.containers import Vertical
from textual.message import Message
from textual.widgets import Static

from logctl.admin.listings.text import neutral
from logctl.admin.listings.units import iso_time, size_text
from logctl.admin.records.decoding import AUTO, PAYLOAD_FORMS, PayloadDecoder
from logctl.errors import LogctlError
from logctl.tui.dialogs.dialog import Dialog
from logctl.tui.widgets.long_text import LongText, broken

if TYPE_CHECKING:
    from logctl.admin.records.browse import BrowsedRecord

_COPIED_BYTES_MAX: Final = 1 << 20

Whole = Callable[["BrowsedRecord"], "BrowsedRecord"]
"""Reads the whole record; called in a worker thread. Raises LogctlError."""


class RecordScreen(Dialog[None]):
    """`records`: those of the table, to go from one to the next."""

    class Decoded(Message):
        """The text of a record was made."""

        def __init__(self, number: int, lines: Sequence[str], text: str) -> None:
            self.number = number
            self.lines = lines
            self.text = text
            super().__init__()

    def __init__(
        self, topic: str, records: Sequence[BrowsedRecord], place: int, decoder: PayloadDecoder, whole: Whole
    ) -> None:
        super().__init__()
        self._topic = topic
        self._records = records
        self._place = place
        self._decoder = decoder
        self._whole = whole
        self._forms = {"value": AUTO, "key": AUTO}
        self._part = "value"
        self._number = 0
        self._text = ""

    def compose(self) -> ComposeResult:
        with Vertical(classes="dialog record"):
            yield Static(classes="title", markup=False)
            yield LongText()
            yield Static(classes="command", markup=False)
            keys = "n next   b previous   tab key or value   c copy value   escape back"
            yield Static(keys, classes="keys", markup=False)

    def on_mount(self) -> None:
        self.query_one(LongText).focus()
        self.call_after_refresh(self._decode)

    async def on_resize(self) -> None:
        if self._number:
            self.call_after_refresh(self._decode)

    def _decode(self) -> None:
        """Make the text beside the screen."""
        self._number += 1
        one = self._records[self._place]
        title = f"{self._topic} partition {one.partition} offset {one.record.offset}, {size_text(one.size_bytes)}"
        self.query_one(".title", Static).update(neutral(title))
        forms = "  ".join(
            f"{number} {f'[{form}]' if form == self._forms[self._part] else form}"
            for number, form in enumerate(PAYLOAD_FORMS, 1)
        )
        self.query_one(".command", Static).update(f"{self._part} as  {forms}")
        arguments = self._number, one, dict(self._forms), self.query_one(LongText).text_width
        threading.Thread(target=self._work, args=arguments, name="decode a record", daemon=True).start()

    def _work(self, number: int, one: BrowsedRecord, forms: dict[str, str], width: int) -> None:
        try:
            lines, value = record_text(self._whole(one), self._decoder, forms)
        except LogctlError as error:
            lines, value = error.message, ""
        except Exception as error:
            lines, value = f"{type(error).__name__}: {error}", ""
        self.post_message(self.Decoded(number, broken(lines, width), value))

    def on_record_screen_decoded(self, message: Decoded) -> None:
        if message.number == self._number:
            self._text = message.text
            self.query_one(LongText).show(message.lines)

    def on_key(self, event: events.Key) -> None:
        key = event.key
        if key in ("escape", "enter", "q"):
            self.dismiss()
        elif key in ("n", "b", "right", "left"):
            place = self._place + (1 if key in ("n", "right") else -1)
            self._place = max(0, min(place, len(self._records) - 1))
            self._decode()
        elif key == "tab":
            self._part = "key" if self._part == "value" else "value"
            self._decode()
        elif key.isdigit() and 1 <= int(key) <= len(PAYLOAD_FORMS):
            self._forms[self._part] = PAYLOAD_FORMS[int(key) - 1]
            self._decode()
        elif key in ("j", "k"):
            self.query_one(LongText).scroll_relative(y=1 if key == "j" else -1, animate=False)
        elif key == "c":
            self._copy()
        else:
            return
        event.stop()
        event.prevent_default()

    def _copy(self) -> None:
        if len(self._text) <= _COPIED_BYTES_MAX:
            self.app.copy_to_clipboard(self._text)
            self.query_one(".command", Static).update("copied the value as it is shown")
        else:
            self.query_one(".command", Static).update("the value is too large for the clipboard: export the record")


def record_text(one: BrowsedRecord, decoder: PayloadDecoder, forms: dict[str, str]) -> tuple[str, str]:
    """The whole page, and the value alone."""
    record = one.record
    lines = [f"time     {iso_time(record.timestamp) if record.timestamp >= 0 else '-'}"]
    key, _ = _part("key", record.key, decoder, forms["key"])
    lines += key
    for name, data in record.headers:
        text = "null" if data is None else decoder.decode(data).text
        lines.append(f"header   {name} = {text}")
    value, text = _part("value", record.value, decoder, forms["value"])
    return "\n".join([*lines, *value]), text


def _part(name: str, data: bytes | None, decoder: PayloadDecoder, form: str) -> tuple[list[str], str]:
    if data is None:
        return [f"{name:8} null"], ""
    found = decoder.decode(data, form)
    about = f"{name:8} {size_text(len(data))}, {found.form}{'; ' + found.reason if found.reason else ''}"
    return [about, found.text, ""], found.text
