"""The dialog in which a record is written or edited. It ends with the draft, which is then previewed as a job."""

from __future__ import annotations

from collections.abc import Iterator
from typing import ClassVar, Final, cast

from textual.app import ComposeResult
from textual.binding import Binding, BindingType
from textual.containers import Horizontal, Vertical
from textual.widget import Widget
from textual.widgets import Input, Label, Select, Static, TextArea

from logctl.admin.listings.units import size_text
from logctl.admin.records.drafts import HEADER_FORMS, HEX, JSON, NULL, SCHEMA, TEXT
from logctl.admin.records.numbers import NUMBER_FORMATS
from logctl.common.errors import UsageError
from logctl.tui.dialogs.dialog import Dialog
from logctl.tui.dialogs.dialog_keys import DialogKeys
from logctl.tui.records.record_draft import COMPACTED, DraftField, DraftSource, RecordDraft, converted
from logctl.tui.widgets.columns import ALERT, MUTED, WARNING
from logctl.tui.widgets.styled import KEY, Span, content

_NUMBERS: Final = tuple((form, form) for form in NUMBER_FORMATS)
_FORMS: Final = {
    "key": (("text", TEXT), ("hex", HEX), ("schema", SCHEMA), *_NUMBERS),
    "value": (("JSON", JSON), ("text", TEXT), ("hex", HEX), ("tombstone", NULL), ("schema", SCHEMA), *_NUMBERS),
}
_HINTS: Final = (
    ("enter", "review"), ("esc", "cancel"), ("tab", "next"), ("ctrl+t", "format"), ("ctrl+j", "new line"),
    ("ctrl+z", "undo"),
)  # fmt: skip


class EditorScreen(Dialog[RecordDraft]):
    """`draft`: the fields to begin with, which differ from those of `source` after a preview."""

    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("enter,ctrl+r,ctrl+s", "review", priority=True),
        Binding("ctrl+j,shift+enter", "new_line", priority=True),
        Binding("ctrl+t", "choose_format", priority=True),
        Binding("escape", "cancel", priority=True),
    ]

    def __init__(self, title: str, source: DraftSource, draft: RecordDraft) -> None:
        super().__init__()
        self._heading = title
        self._source = source
        self._first = draft
        self._forms = {"key": draft.key.form, "value": draft.value.form}
        self._discards = False
        """Whether the next escape discards the edits."""
        self._topic = Input(draft.topic, compact=True, id="topic", select_on_focus=False)
        self._partition = Input(draft.partition, "by key", compact=True, id="partition")
        self._key = Input(draft.key.text, draft.key.locked or "null", compact=True, select_on_focus=False)
        self._headers = _area(draft.headers, "headers", HEADER_FORMS)
        self._value = _area(draft.value, "value", "")
        self._key.disabled = bool(draft.key.locked)

    def compose(self) -> ComposeResult:
        with Vertical(classes="workbench") as frame:
            frame.border_title = content([[(self._heading, KEY)]])
            yield Horizontal(Label("topic"), self._topic, Label("partition", classes="second"), self._partition)
            yield Horizontal(Label("key"), self._key, *self._form_choice("key", self._first.key))
            yield Horizontal(Label("headers"), self._headers, id="header-row")
            yield Horizontal(
                Label("value"), Static(id="about", classes="line"), *self._form_choice("value", self._first.value)
            )
            yield self._value
            yield Static(id="editor-problem")
        yield DialogKeys(_HINTS, "workbench-keys")

    def _form_choice(self, part: str, field: DraftField) -> Iterator[Widget]:
        if not field.locked:
            yield Label("as", classes="second")
            yield Select(_FORMS[part], value=field.form, allow_blank=False, compact=True, name=part)

    def on_mount(self) -> None:
        self._value.disabled |= self._forms["value"] == NULL
        is_new = not self._first.value.text and not self._key.disabled
        self.set_focus(self._key if is_new else self._topic if self._value.disabled else self._value)
        self._check()

    @property
    def _draft(self) -> RecordDraft:
        first = self._first
        return RecordDraft(
            self._topic.value,
            self._partition.value,
            first.key._replace(text=self._key.value, form=self._forms["key"]),
            first.headers._replace(text=self._headers.text),
            first.value._replace(text=self._value.text, form=self._forms["value"]),
        )

    def _check(self) -> None:
        """Show the size of the value, or the first problem."""
        draft = self._draft
        self._discards = False
        try:
            draft.target()
            value = self._source.edited(draft).value
        except UsageError as error:
            is_untouched = draft.value.form in (JSON, SCHEMA, *NUMBER_FORMATS) and not draft.value.text
            self._show("#about", ("", ""))
            self._show("#editor-problem", ("" if is_untouched else error.with_hint(), ALERT))
            return
        self._show("#about", self._about(value))
        self._show("#editor-problem", ("", ""))

    def _about(self, value: bytes | None) -> Span:
        if value is None:
            return "writing null deletes a key in a compacted topic", WARNING
        size = size_text(len(value))
        if self._forms["value"] == SCHEMA:
            return "a registry schema will encode the record value", MUTED
        if self._source.has_schema:
            return f"{size} record value must still match its schema", WARNING
        if self._draft.value == self._source.draft.value and value:
            return f"{size} record value, unchanged", MUTED
        if self._source.is_compacted(self._draft):
            return f"{size} record value will be {COMPACTED}", MUTED
        return f"{size} record value" + (" will keep its JSON spacing" if self._forms["value"] == JSON else ""), MUTED

    def _show(self, selector: str, span: Span) -> None:
        self.query_one(selector, Static).update(content([[span]]))

    def on_input_changed(self, event: Input.Changed) -> None:
        event.stop()
        self._check()

    def on_text_area_changed(self, event: TextArea.Changed) -> None:
        event.stop()
        self._check()

    @property
    def focus_chain(self) -> list[Widget]:
        """Tab passes the lists of formats, which would swallow typed text."""
        return [widget for widget in super().focus_chain if not isinstance(widget, Select)]

    def check_action(self, action: str, parameters: tuple[object, ...]) -> bool:
        """Leave enter to an open list of formats."""
        return action != "review" or not any(choice.expanded for choice in self.query(Select))

    def action_new_line(self) -> None:
        if isinstance(self.focused, TextArea):
            self.focused.insert("\n")

    def action_choose_format(self) -> None:
        """Open the list of the key's formats in the key's field, and of the value's formats elsewhere."""
        part = "key" if self.focused is self._key else "value"
        for choice in self.query(Select):
            if choice.name == part:
                self.set_focus(choice)
                choice.action_show_overlay()

    def on_descendant_focus(self) -> None:
        for row in self.query(Horizontal):
            row.set_class(row.has_focus_within, "current")
        if isinstance(choice := self.focused, Select):
            self.call_after_refresh(self._leave_closed_list, choice)

    def _leave_closed_list(self, choice: Select[str]) -> None:
        if self.focused is choice and not choice.expanded:
            field = self._key if choice.name == "key" or self._value.disabled else self._value
            self.set_focus(self._topic if field.disabled else field)

    def on_select_changed(self, event: Select.Changed) -> None:
        event.stop()
        part, form = event.select.name or "", str(event.value)
        if form == self._forms[part]:
            return
        original = getattr(self._source.record, part)
        try:
            field = converted(getattr(self._draft, part), form, one_line=part == "key", original=original)
        except UsageError as error:
            cast("Select[str]", event.select).value = self._forms[part]
            self._show("#editor-problem", (error.with_hint(), ALERT))
            return
        self._forms[part] = form
        if part == "key":
            self._key.value = field.text
        else:
            self._value.text, self._value.disabled = field.text, form == NULL
            if form == NULL and self._key.value and self._partition.value == self._source.draft.partition:
                self._partition.value = ""  # a tombstone belongs in every partition that holds the key
        self._check()

    def action_review(self) -> None:
        try:
            self._draft.target()
            self._source.edited(self._draft)
        except UsageError as error:
            self._show("#editor-problem", (error.with_hint(), ALERT))
        else:
            self.dismiss(self._draft)

    def action_cancel(self) -> None:
        """Closes an open list first, and asks before it discards edits."""
        expanded = [choice for choice in self.query(Select) if choice.expanded]
        if expanded:
            expanded[0].expanded = False
            self.set_focus(expanded[0])
        elif self._discards or self._draft == self._source.draft:
            self.dismiss()
        else:
            self._discards = True
            self._show("#editor-problem", ("press esc again to discard the record's edits", WARNING))


def _area(field: DraftField, name: str, placeholder: str) -> TextArea:
    return TextArea(
        field.text,
        id=name,
        compact=True,
        highlight_cursor_line=False,
        placeholder=field.locked or placeholder,
        disabled=bool(field.locked),
    )
