"""The widgets of fields. Each has `field`, the FormField that it shows, and `read()`, which returns its value."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

from rich.cells import cell_len
from rich.segment import Segment
from rich.text import Text
from textual import events
from textual.app import ComposeResult
from textual.containers import Container, Horizontal
from textual.content import Content
from textual.geometry import Region
from textual.message import Message
from textual.strip import Strip
from textual.widget import Widget
from textual.widgets import Checkbox, Input, RadioButton, RadioSet

from logctl.admin.listings.short_names import NameRoom
from logctl.admin.listings.text import neutral
from logctl.tui.dialogs.panel import InertInput
from logctl.tui.forms.fields import FieldKind, FormField, mask_secrets
from logctl.tui.forms.names import completions_of
from logctl.tui.widgets.columns import ACCENT, MUTED
from logctl.tui.widgets.lines_view import LinesView
from logctl.tui.widgets.styled import KEY, REVERSED, Line, content, cut, width_of

_OPTION_CELLS: Final = 4
"""Of an option besides its label: the mark, and blanks."""
_STEPS: Final = {"left": -1, "right": 1}


class FieldEdited(Message):
    """The value of a field has changed."""


class TextControl(InertInput):
    """`names` complete the last word on request. The field never shows more than its value."""

    def __init__(self, field: FormField, value: Any) -> None:
        mask = (lambda text: mask_secrets(text, field.is_secret_pair)) if field.kind is FieldKind.PAIRS else str
        is_secret = field.kind is FieldKind.SECRET
        super().__init__(field.text_of(value), mask, placeholder=neutral(field.placeholder), password=is_secret)
        self.select_on_focus = field.is_selected
        self.field = field
        self.names: Sequence[str] = ()
        self._accepted = self.value
        """A text that was given or completed, which tab leaves as it is."""

    def read(self) -> Any:
        """Raises UsageError."""
        return self.field.read(self.value)

    def update_field(self, field: FormField) -> None:
        self.field, self.placeholder = field, neutral(field.placeholder)

    def render_line(self, y: int) -> Strip:
        """Without the focus, a long value loses its middle: names often differ only at their end."""
        room = NameRoom(self.scrollable_content_region.width, measure=cell_len)
        if y or self.has_focus or self.password or self.highlighter is None or room.fits(self.value):
            return super().render_line(y)
        text = room.without_middle(self.highlighter(Text(self.value)).plain)
        return Strip([Segment(text)]).extend_cell_length(room.width + 1).apply_style(self.rich_style)

    def on_resize(self) -> None:
        """Textual does not scroll to the cursor of a preset value."""
        cursor = Region(cell_len(self.value[: self.cursor_position]), 0, 1, 1)
        self.scroll_to_region(cursor, force=True, animate=False)

    def matches(self) -> list[str]:
        word = self.field.last_word(self.value)
        found = [] if word and self.value == self._accepted else completions_of(word, self.names)
        return [] if found == [word] else found

    def completion(self) -> str | None:
        """The whole text with the first match, where a word was begun and is not complete."""
        matches = self.matches() if self.field.last_word(self.value) and self.cursor_at_end else []
        completed = self._with(matches[0]) if matches else self.value
        return None if completed == self.value else completed

    def _with(self, name: str) -> str:
        start = self.value[: len(self.value) - len(self.field.last_word(self.value))]
        return start + self.field.spelt(name) + "=" * (self.field.kind is FieldKind.PAIRS)

    def complete(self, name: str | None = None) -> None:
        """Put the name, or else the first match, in place of the last word."""
        self.value = self._accepted = (self.completion() or self.value) if name is None else self._with(name)
        self.cursor_position = len(self.value)

    def on_input_changed(self, event: Input.Changed) -> None:
        event.stop()
        self.post_message(FieldEdited())

    def on_blur(self) -> None:
        self._accepted = self.value


def _option(mark: str, label: Content, *, is_on: bool, has_cursor: bool) -> Content:
    """Textual's own marks differ only in colour between on and off."""
    return content([[(mark, ACCENT if is_on else MUTED), (" ", ""), (label.plain, REVERSED if has_cursor else "")]])


class _Box(Checkbox, inherit_bindings=False):
    def render(self) -> Content:
        has_cursor = self.has_focus or (self.has_class("-cursor") and self.screen.focused is self.parent)
        return _option("■" if self.value else "□", self.label, is_on=self.value, has_cursor=has_cursor)


class _Dot(RadioButton, inherit_bindings=False):
    def render(self) -> Content:
        has_cursor = self.value and self.screen.focused is self.parent
        return _option("●" if self.value else "○", self.label, is_on=self.value, has_cursor=has_cursor)


class SwitchControl(_Box):
    """Space toggles; y and n set."""

    def __init__(self, field: FormField, value: bool) -> None:
        super().__init__("yes" if value else "no", value, compact=True)
        self.field = field

    def read(self) -> bool:
        return self.value

    def update_field(self, field: FormField) -> None:
        self.field = field

    def on_key(self, event: events.Key) -> None:
        if event.key in ("space", "y", "n", *_STEPS):
            event.stop()
            self.value = {"y": True, "n": False}.get(event.key, not self.value)

    def on_checkbox_changed(self, event: Checkbox.Changed) -> None:
        event.stop()
        self.label = "yes" if self.value else "no"
        self.post_message(FieldEdited())


class ChoiceControl(RadioSet, inherit_bindings=False):
    """The choice follows the arrow keys; a letter chooses the next option that starts with it."""

    def __init__(self, field: FormField, value: str) -> None:
        self._dots = {key: _Dot(content([[(label, "")]]), key == value) for key, label in field.options.items()}
        super().__init__(*self._dots.values(), compact=True)
        self.field = field
        self._chosen = value

    def read(self) -> str:
        return self._chosen

    def update_field(self, field: FormField) -> None:
        self.field = field

    def on_key(self, event: events.Key) -> None:
        keys = list(self._dots)
        index = keys.index(self._chosen)
        following = keys[index + 1 :] + keys[: index + 1]
        if event.key in ("space", *_STEPS):
            following = [keys[(index + _STEPS.get(event.key, 1)) % len(keys)]]
        elif event.is_printable:
            following = [key for key in following if self.field.options[key].startswith(event.character or "")]
        else:
            return
        event.stop()
        if following:
            self._chosen = following[0]
            self._dots[self._chosen].value = True
            self.post_message(FieldEdited())  # ahead of the next key, which may go to a field that appears now

    def on_radio_set_changed(self, event: RadioSet.Changed) -> None:
        event.stop()
        self._chosen = list(self._dots)[event.index]
        self.post_message(FieldEdited())


class TogglesControl(Container, can_focus=True, can_focus_children=False):
    """The arrow keys move and space toggles. Typed text replaces the selection: 'read,desc' or '1,3'."""

    def __init__(self, field: FormField, value: Sequence[str]) -> None:
        super().__init__()
        self.field = field
        self._chosen = list(value)
        self._cursor = 0
        self._typed = ""
        self._boxes: dict[str, _Box] = {}

    def compose(self) -> ComposeResult:
        self._boxes = {
            key: _Box(content([[(label, "")]]), key in self._chosen, compact=True, name=key)
            for key, label in self.field.options.items()
        }
        self._show()
        yield from self._boxes.values()

    def read(self) -> tuple[str, ...]:
        return tuple(key for key in self._chosen if key in self.field.options)

    def update_field(self, field: FormField) -> None:
        has_other_options, self.field = field.options != self.field.options, field
        if has_other_options:
            self._cursor = 0
            if self._typed:
                self._choose_typed()
            self.refresh(recompose=True)
            self.post_message(FieldEdited())

    def _show(self) -> None:
        with self.prevent(Checkbox.Changed):
            for index, (key, box) in enumerate(self._boxes.items()):
                box.value = key in self._chosen
                box.set_class(index == self._cursor, "-cursor")
                box.refresh()

    def _toggle(self, key: str) -> None:
        self._chosen = [other for other in self._chosen if other != key] + [key] * (key not in self._chosen)

    def _choose_typed(self) -> None:
        keys = list(self.field.options)
        found = [completions_of(word, keys)[:1] for word in self._typed.replace(",", " ").split()]
        self._chosen = list(dict.fromkeys(key for match in found for key in match))
        self._cursor = keys.index(self._chosen[-1]) if self._chosen else self._cursor

    def on_key(self, event: events.Key) -> None:
        keys = list(self.field.options)
        if event.key in _STEPS:
            self._cursor, self._typed = (self._cursor + _STEPS[event.key]) % max(1, len(keys)), ""
        elif event.key == "space" and not self._typed:
            for key in keys[self._cursor : self._cursor + 1]:
                self._toggle(key)
        elif event.is_printable or event.key == "backspace":
            self._typed = self._typed + (event.character or "") if event.is_printable else self._typed[:-1]
            self._choose_typed()
        else:
            return
        event.stop()
        self._show()
        self.post_message(FieldEdited())

    def on_blur(self) -> None:
        self._typed = ""

    def on_checkbox_changed(self, event: Checkbox.Changed) -> None:
        """After a click."""
        event.stop()
        key = event.checkbox.name or ""
        if key in self._boxes and event.value != (key in self._chosen):
            self._toggle(key)
            self._cursor, self._typed = list(self._boxes).index(key), ""
            self._show()
            self.focus()
            self.post_message(FieldEdited())


FieldControl = TextControl | SwitchControl | ChoiceControl | TogglesControl
_CONTROLS: Final[dict[FieldKind, type[FieldControl]]] = {
    FieldKind.SWITCH: SwitchControl,
    FieldKind.CHOICE: ChoiceControl,
    FieldKind.TOGGLES: TogglesControl,
}


class FieldRow(Horizontal):
    """A label, the field's widget, and its note."""

    def __init__(self, field: FormField, value: Any) -> None:
        self.control: FieldControl = _CONTROLS.get(field.kind, TextControl)(field, value)
        self._label = LinesView(classes="label")
        self._note: LinesView | None = None
        super().__init__(self._label, self.control)
        self._shown: tuple[object, ...] = ()
        self._lines = 0

    def show(self, field: FormField, label_width: int, width: int, focused: Widget | None) -> int:
        """Returns the height."""
        if self._shown != (field, label_width, width):
            self._shown = field, label_width, width
            self.control.update_field(field)
            self._label.styles.width = label_width
            room = width - label_width
            self._show_note(field.note, room * 3 // 5)
            self._lines = _arrange(self.control, list(field.options.values()), room) if field.options else 1
            self.styles.height = self._lines
            self.display = not field.is_hidden
        role = KEY if self.control is focused else MUTED
        self._label.show([cut([(field.label, role)], label_width - 1)])
        return 0 if field.is_hidden else self._lines

    def _show_note(self, note: Line, most_cells: int) -> None:
        """Few rows have a note, and each widget delays the opening of a form."""
        if self._note is None and note:
            self._note = LinesView(classes="note")
            self.call_later(self.mount, self._note)
        if self._note is not None:
            self._note.show([[(" ", ""), *note]])
            self._note.styles.width = min(most_cells, width_of(note) + 1) if note else 0

    def on_descendant_focus(self) -> None:
        self._repaint_options()

    def on_descendant_blur(self) -> None:
        self._repaint_options()

    def _repaint_options(self) -> None:
        for option in self.control.children:
            option.refresh()

    def on_click(self) -> None:
        self.control.focus()


def _arrange(control: Widget, labels: Sequence[str], width: int) -> int:
    """Put the options in as many columns as fit. Returns the number of lines."""
    cells = [cell_len(neutral(label)) + _OPTION_CELLS for label in labels]
    for count in range(len(cells), 0, -1):
        widths = [max(cells[column::count]) for column in range(count)]
        if sum(widths) <= width:
            break
    control.styles.grid_size_columns = count
    control.styles.grid_columns = " ".join(str(min(width, cells)) for cells in widths)
    return -(-len(cells) // count)
