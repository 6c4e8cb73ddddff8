"""The dialog that adds and removes the operator's columns: JSON paths and headers, suggested from a record."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from itertools import islice
from typing import Final

from textual import events
from textual.app import ComposeResult
from textual.containers import Vertical
from textual.widgets import Input, OptionList, Static

from logctl.admin.records.decoding import PayloadDecoder
from logctl.admin.records.json_layout import OPENING, is_json, json_lines, paths_of
from logctl.admin.records.number_headers import readable_headers
from logctl.admin.records.record_fields import parse_field
from logctl.common.errors import UsageError
from logctl.tui.data.collect import Item
from logctl.tui.dialogs.dialog import Dialog
from logctl.tui.dialogs.dialog_keys import DialogKeys
from logctl.tui.records.record_rows import cell_text
from logctl.tui.widgets.columns import ALERT
from logctl.tui.widgets.styled import KEY, Line, content

_LINES_READ: Final = 300
_READ_BYTES: Final = 64 << 10
_SAMPLE_LENGTH: Final = 60
_PATH_CELLS: Final = 36
_TYPED: Final = ("$", "key:", "value:", "header:")


def suggested_fields(item: Item) -> dict[str, str]:
    """The fields of a row's record, each with its value."""
    record = item["record"].readable
    key, value = ((data or b"")[:_READ_BYTES].decode(errors="replace") for data in (record.key, record.value))
    decoded = item["value_start"] or ""  # by a schema, where there is one
    found = _scalars(value if value.lstrip().startswith(OPENING) else decoded)
    found |= {f"key:{path}": sample for path, sample in _scalars(key).items()} if is_json(key) else {}
    headers = readable_headers(record.headers[:_LINES_READ])
    return found | {
        f"header:{name}": cell_text(data, _SAMPLE_LENGTH, PayloadDecoder()) for name, data in headers if name
    }


def _scalars(text: str) -> dict[str, str]:
    paths = paths_of(list(islice(json_lines(text), _LINES_READ)))
    return {path: line.value[:_SAMPLE_LENGTH] for path, line in paths if line.depth and line.value not in OPENING}


class ColumnScreen(Dialog[str]):
    """Ends with the field whose column is to be added or, if it is among `shown`, removed."""

    AUTO_FOCUS = "Input"

    def __init__(self, shown: Sequence[str], suggested: Mapping[str, str]) -> None:
        super().__init__()
        self._shown = shown
        self._samples = {**dict.fromkeys(shown, ""), **suggested}
        self._listed: list[str] = []
        self._options = OptionList(compact=True)
        self._options.can_focus = False

    def compose(self) -> ComposeResult:
        with Vertical(classes="workbench") as frame:
            frame.border_title = content([[("Columns", KEY)]])
            hint = "find a record field, or add a column: $.path, key:$.path, header:NAME"
            yield Input(compact=True, placeholder=hint)
            yield self._options
            yield Static(id="column-problem", classes="line")
        yield DialogKeys(
            [("enter", "add/remove selected column"), ("esc", "back"), ("↑ ↓", "choose")], "workbench-keys"
        )

    def on_mount(self) -> None:
        self._list("")

    def on_input_changed(self, event: Input.Changed) -> None:
        event.stop()
        self._list(event.value.strip())

    def _list(self, typed: str) -> None:
        matching = [field for field in self._samples if typed.lower() in field.lower()]
        problem = _problem(typed) if typed.startswith(_TYPED) else "no field of this record matches the search"
        self._listed = sorted(matching, key=lambda field: field != typed)
        self._listed += [typed] if not problem and typed not in matching else []
        width = min(_PATH_CELLS, max(map(len, self._listed), default=0))
        self._options.set_options([content([self._option(field, width)]) for field in self._listed])
        self._options.highlighted = 0 if self._listed else None
        self._show_problem("" if self._listed else problem)

    def _option(self, field: str, width: int) -> Line:
        box = "[x]" if field in self._shown else "[ ]"
        return [(f"{box} {field.ljust(width)}  {self._samples.get(field, '')}", "")]

    def _show_problem(self, text: str) -> None:
        self.query_one("#column-problem", Static).update(content([[(text, ALERT)]]))

    def on_input_submitted(self, event: Input.Submitted) -> None:
        event.stop()
        self._options.action_select()

    def on_option_list_option_selected(self, event: OptionList.OptionSelected) -> None:
        event.stop()
        field = self._listed[event.option_index]
        if problem := _problem(field):
            self._show_problem(problem)
        else:
            self.dismiss(field)

    def on_key(self, event: events.Key) -> None:
        options = self._options
        keys: dict[str, Callable[[], object]] = {
            "escape": self.dismiss,
            "down": options.action_cursor_down,
            "up": options.action_cursor_up,
            "pagedown": options.action_page_down,
            "pageup": options.action_page_up,
        }
        if event.key in keys:
            event.stop()
            keys[event.key]()


def _problem(field: str) -> str:
    try:
        parse_field(field)
    except UsageError as error:
        return f"{error.message}; {error.hint}"
    return ""
