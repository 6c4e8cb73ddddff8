"""One record on a page: key, headers and value in a form that can be chosen, with folding JSON and a search."""

from __future__ import annotations

import sys
import threading
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Final

from textual import events
from textual.app import ComposeResult
from textual.containers import Horizontal, Vertical
from textual.message import Message
from textual.widgets import Input, Static

from logctl.admin.listings.units import size_text
from logctl.admin.records.browse import BrowsedRecord
from logctl.admin.records.decoding import AUTO, PAYLOAD_FORMS, PayloadDecoder
from logctl.admin.records.search.matching import RecordSearch, exact_term
from logctl.common.errors import Cancelled, LogctlError
from logctl.tui.dialogs.dialog import Dialog
from logctl.tui.dialogs.dialog_keys import DialogKeys
from logctl.tui.records.document_view import DocumentView
from logctl.tui.records.record_copies import COPIED_BYTES_MAX
from logctl.tui.records.record_document import RecordDocument, Rows, message_document, record_document, wrapped_rows
from logctl.tui.widgets.columns import ALERT, GOOD, MUTED
from logctl.tui.widgets.styled import KEY, REVERSED, Line, content, key_hints

_QUICK_BYTES_MAX: Final = 64 << 10
_WAITING_CELLS: Final = 30
_HINTS: Final = (
    ("esc", "back"), ("/", "search"), ("*", "filter by field"), ("space", "fold"), ("← →", "record"), ("e", "edit"),
    ("c", "copy"), ("-", "fold all"), ("+", "unfold"),
)  # fmt: skip

Whole = Callable[["BrowsedRecord"], "BrowsedRecord"]
"""Reads the whole record; called in a worker thread. Raises LogctlError."""


class RecordScreen(Dialog[tuple[int, bool]]):
    """`records`: those of the table, to go from one to the next. Ends with the index of the record that was shown last,
    and whether that record is to be edited. `terms`: the table's search, to which `filter_by` adds a term."""

    AUTO_FOCUS = "DocumentView"

    class Wrapped(Message):
        """The rows of the request with this number were made."""

        def __init__(self, number: int, rows: Rows) -> None:
            self.number = number
            self.rows = rows
            super().__init__()

    def __init__(
        self,
        topic: str,
        records: Sequence[BrowsedRecord],
        index: int,
        decoder: PayloadDecoder,
        whole: Whole,
        terms: RecordSearch | None,
        filter_by: Callable[[str], None],
    ) -> None:
        super().__init__()
        self._topic = topic
        self._records = records
        self._index = index
        self._decoder = decoder
        self._whole = whole
        self._forms = {"value": AUTO, "key": AUTO}
        self._part = "value"
        self._number = 0
        self._width = 0
        self._document: RecordDocument | None = None
        self._view = DocumentView(terms.marks if terms else ())
        self._filter_by = filter_by
        self._search = Input(compact=True, select_on_focus=False)
        self._working = threading.Lock()

    def compose(self) -> ComposeResult:
        with Vertical(classes="workbench"):
            yield self._view
            with Horizontal(id="search"):
                yield Static(content([[("/", KEY)]]), id="slash")
                yield self._search
                yield Static(id="matches")
            yield Static(id="forms", classes="line")
        yield DialogKeys(_HINTS, "workbench-keys")

    def on_mount(self) -> None:
        self.query_one("#search").display = False
        self._show_record()

    def on_unmount(self) -> None:
        self._number += 1

    def on_document_view_resized(self) -> None:
        if self._view.text_width != self._width:
            self._wrap()

    def _show_record(self) -> None:
        shown = self._records[self._index]
        title = f"{self._topic}:{shown.partition}@{shown.record.offset}  {size_text(shown.size_bytes)}"
        self.query_one(".workbench").border_title = content([[(title, KEY)]])
        self._show_forms()
        self._document = None
        if shown.size_bytes > _QUICK_BYTES_MAX:
            self._view.show(wrapped_rows(message_document(f"reading {size_text(shown.size_bytes)}…"), _WAITING_CELLS))
        self._wrap()

    def _show_forms(self) -> None:
        line = [("tab", KEY), (f" {self._part} as ", "")]
        for number, form in enumerate(PAYLOAD_FORMS, 1):
            chosen = form == self._forms[self._part]
            line += [(f" {number} ", KEY), (f"[{form}]", REVERSED) if chosen else (form, MUTED), (" ", "")]
        self._set_status(line)

    def _set_status(self, line: Line) -> None:
        self.query_one("#forms", Static).update(content([line]))

    def _wrap(self) -> None:
        """Make the rows beside the screen, and the document too if it is not there."""
        if not self._view.size:
            return  # the first resize follows
        self._number += 1
        self._width = self._view.text_width
        make = partial(self._made_document, self._number, self._records[self._index], dict(self._forms))
        number, width, known = self._number, self._width, self._document

        def work() -> None:
            with self._working:  # requests that were overtaken while they waited are dropped
                if number == self._number:
                    self.post_message(self.Wrapped(number, wrapped_rows(known or make(), width)))

        threading.Thread(target=work, name="decode a record", daemon=True).start()

    def _made_document(self, number: int, browsed: BrowsedRecord, forms: Mapping[str, str]) -> RecordDocument:
        def check() -> None:
            if number != self._number:
                raise Cancelled("the dashboard stopped decoding a record because the result is no longer needed")

        try:
            return record_document(self._whole(browsed).readable, self._decoder, forms, check)
        except LogctlError as error:
            return message_document(error.message)
        except Exception as error:
            return message_document(f"{type(error).__name__}: {error}")

    def on_record_screen_wrapped(self, message: Wrapped) -> None:
        if message.number == self._number:
            self._document = message.rows.document
            self._view.show(message.rows)
            self._show_matches()

    # -- keys ----------------------------------------------------------------------------------------------------------

    def on_key(self, event: events.Key) -> None:
        key = event.character if event.is_printable and event.character != " " else event.key
        act = next((act for keys, act in self._keys().items() if key in keys.split()), None)
        if act is not None:
            event.stop()
            event.prevent_default()
            act()
            self._show_matches()

    def _keys(self) -> dict[str, Callable[[], object]]:
        view = self._view
        if self.focused is self._search:
            return {"escape": self._end_search, "enter": partial(self.set_focus, view)}
        return {
            "escape": self._end_search if self._search.value else partial(self.dismiss, (self._index, False)),
            "q": partial(self.dismiss, (self._index, False)),
            "Q": self.quit,
            "e": partial(self.dismiss, (self._index, True)),
            "j down": partial(view.move, 1),
            "k up": partial(view.move, -1),
            "pagedown ctrl+f": partial(view.move, view.size.height),
            "pageup ctrl+u": partial(view.move, -view.size.height),
            "g home": partial(view.go_to, 0),
            "G end": partial(view.go_to, sys.maxsize),
            "space enter": view.toggle_fold,
            "-": view.fold_all,
            "+ =": view.unfold_all,
            "/": self._begin_search,
            "n": partial(view.next_match, 1),
            "N": partial(view.next_match, -1),
            "right l": partial(self._step, 1),
            "left h": partial(self._step, -1),
            "tab": self._switch_part,
            "c": self._copy,
            "*": self._filter_by_field,
            **{str(number): partial(self._choose_form, form) for number, form in enumerate(PAYLOAD_FORMS, 1)},
        }

    def _step(self, records: int) -> None:
        if 0 <= self._index + records < len(self._records):
            self._index += records
            self._show_record()

    def _filter_by_field(self) -> None:
        """Return to the table, which then shows the records whose field has the value under the cursor."""
        field = None if self._document is None else self._document.field_at(self._view.line)
        if field is None:
            self._set_status([("move the cursor to a JSON field with a single value to filter by that field", ALERT)])
            return
        self.dismiss((self._index, False))
        self._filter_by(exact_term(*field))

    def _switch_part(self) -> None:
        self._part = "key" if self._part == "value" else "value"
        self._show_forms()

    def _choose_form(self, form: str) -> None:
        self._forms[self._part] = form
        self._show_record()

    def _begin_search(self) -> None:
        self.query_one("#search").display = True
        self._search.value = ""
        self.set_focus(self._search)

    def _end_search(self) -> None:
        self._search.value = ""
        self.set_focus(self._view)
        self.query_one("#search").display = False

    def on_input_changed(self, event: Input.Changed) -> None:
        event.stop()
        self._view.search(event.value)
        self._show_matches()

    def _show_matches(self) -> None:
        hints = key_hints([("n", "next"), ("N", "previous")] if self.focused is self._view else [("enter", "done")])
        line = [(f"{self._view.match_text}  ", ""), *hints] if self._search.value else []
        for label in self.query("#matches").results(Static):
            label.update(content([line]))

    def _copy(self) -> None:
        if self._document is None:
            self._set_status([("cannot copy yet: the record is still loading", ALERT)])
        elif len(self._document.value) > COPIED_BYTES_MAX:
            self._set_status([("record value too large for the clipboard: press esc, then ctrl+e to export", ALERT)])
        else:
            self.app.copy_to_clipboard(self._document.value)
            self._set_status([("copied the value", GOOD)])
