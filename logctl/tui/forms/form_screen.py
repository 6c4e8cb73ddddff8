"""A form on the screen: its fields, the effect, the help of the focused field, and the shell command."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import Any, Final

from textual import events
from textual.app import App, ComposeResult
from textual.containers import Horizontal, Vertical, VerticalScroll
from textual.geometry import Size
from textual.message import Message
from textual.widget import Widget
from textual.widgets import Button

from logctl.common.errors import LogctlError, UsageError
from logctl.tui.control.error_hints import hint_of
from logctl.tui.dialogs.panel import (
    FRAME_LINES,
    PanelKey,
    PanelScreen,
    clipped,
    command_lines,
    error_text,
    panel_button,
    show_lines,
)
from logctl.tui.forms.controls import (
    ChoiceControl,
    FieldControl,
    FieldEdited,
    FieldRow,
    SwitchControl,
    TextControl,
    TogglesControl,
)
from logctl.tui.forms.fields import FieldKind, FieldProblem, FieldValues, FormField
from logctl.tui.forms.form import FormModel, HandMadeForm
from logctl.tui.forms.generic_form import GenericForm
from logctl.tui.forms.lookups import FormLookup, LookupWorker
from logctl.tui.forms.names import list_names
from logctl.tui.forms.tasks import FormRequest
from logctl.tui.widgets.columns import ACCENT, ALERT, MUTED, STRONG
from logctl.tui.widgets.lines_view import ClickableLine, ClickTarget, LinesView, set_title
from logctl.tui.widgets.styled import Line

_TYPING_PAUSE_S: Final = 0.15
_LABEL_CELLS: Final = 24
_HELP_LINES: Final = 2
_MOST_HELP_LINES: Final = 6
"""A longer help takes its lines from the effect."""
_COMMAND_LINES: Final = 3
_MATCHES: Final = 20
_TABLE_LINES: Final = 4
"""Of the view that stay visible above a long form."""
_LEAST_FIELD_LINES: Final = 4
_LATER_FIELD_LINES: Final = 2
"""The most lines that are reserved for fields that a choice reveals."""


class LookupEnded(Message):
    def __init__(self, key: object, result: Any) -> None:
        super().__init__()
        self.key = key
        self.result = result


class FormScreen(PanelScreen):
    """`values`: of a form that is opened again."""

    def __init__(self, form: FormModel, values: FieldValues | None = None) -> None:
        super().__init__()
        self.form = form
        self._values = dict(values or form.initial)
        fields = form.fields(self._values)
        is_edited = any(self._values[field.name] != form.initial[field.name] for field in fields if field.is_extra)
        self._rows = {
            field.name: FieldRow(field, self._values[field.name]) for field in fields if is_edited or not field.is_extra
        }
        self._field_area = VerticalScroll(*self._rows.values(), can_focus=False, classes="fields")
        self._effect_view, self._help_view, self._command_view = LinesView(), LinesView(), LinesView()
        self._matches_view = ClickableLine()
        self._more = panel_button("All options", "more")
        self._request: FormRequest | None = None
        self._command = self._problem = ""
        self._refused: FieldValues | None = None
        """The values that Review refused: the reason stays until they change."""
        self._effect: Sequence[Line] = ()
        self._effect_of: FieldValues | None = None
        """The values whose effect is shown or being planned."""
        self._effect_lookup: FormLookup | None = None
        self._command_height = 1
        self._heights: dict[tuple[Size, int], int] = {}
        """The lines inside the frame, by the terminal's size and the number of fields."""
        self._looked_up = set(form.lookups())
        cluster = self.dashboard.cluster
        assert cluster is not None, "a replay makes no changes"
        self._shown_command = cluster.shown_command
        self._reader = LookupWorker(cluster, self._deliver)
        self._planner = LookupWorker(cluster, self._deliver, _TYPING_PAUSE_S)
        self._is_composed = False

    def compose(self) -> ComposeResult:
        with Vertical(classes="bottom-panel"):
            yield from (self._field_area, self._effect_view, self._help_view, self._matches_view, self._command_view)
            buttons = panel_button("Review", "review", is_default=True), panel_button("Cancel", "cancel"), self._more
            yield Horizontal(*buttons, classes="buttons")
        yield ClickableLine(classes="panel-keys")

    def on_mount(self) -> None:
        self._is_composed = True
        set_title(self.query_one(".bottom-panel"), [(self.form.title, STRONG)])
        for key, read in self.form.lookups().items():
            self._reader.add(FormLookup(key, read))
        self._evaluate()
        shown = [name for name, row in self._rows.items() if row.display]
        self._focus_field(self.form.first_field if self.form.first_field in shown else shown[0])

    def on_unmount(self) -> None:
        self._is_composed = False
        self._reader.close()
        self._planner.close()

    async def on_resize(self) -> None:
        self._paint()

    # -- values --------------------------------------------------------------------------------------------------------

    def on_field_edited(self, message: FieldEdited) -> None:
        message.stop()
        self._evaluate()

    def _read_values(self) -> None:
        """Raises FieldProblem."""
        for name, row in self._rows.items():
            try:
                self._values[name] = row.control.read()
            except UsageError as error:
                if row.display:
                    raise FieldProblem(name, f"{row.control.field.label}: {error.message}") from None

    def _evaluate(self) -> None:
        """Make the request, the command and the effect of the values as they are now."""
        self._request, refusal = None, self._problem
        try:
            self._read_values()
            request = self.form.request(self._values)
            self._request, self._command = request, request.command(self.dashboard)
            self._problem = refusal if self._values == self._refused else ""
        except LogctlError as error:
            self._problem = error.message
        if self.form.shows_effect:
            self._plan_effect(self.form)
        self._paint()

    def _plan_effect(self, form: FormModel) -> None:
        request, values = self._request, dict(self._values)
        if request is not None and values == self._effect_of:
            return
        self._planner.clear()
        self._effect, self._effect_of = (), None
        if request is None:
            return
        try:
            form.check(values)
        except FieldProblem as missing:
            self._effect = [[(missing.message, MUTED)]]
            return
        width = self.text_width - self._label_width(form.fields(values))
        self._effect, self._effect_of = [[("planning…", MUTED)]], values
        self._effect_lookup = FormLookup(values, lambda session: form.effect(session, request, width))
        self._planner.add(self._effect_lookup)

    def _plan_again(self, values: object) -> None:
        if values is self._effect_of and self._effect_lookup is not None:
            self._planner.add(self._effect_lookup)

    def _deliver(self, key: object, result: Any) -> None:
        """Called by the workers."""
        self.post_message(LookupEnded(key, result))

    def on_lookup_ended(self, message: LookupEnded) -> None:
        message.stop()
        key, result = message.key, message.result
        if key is self._effect_of:
            self._effect = _error_lines(result) if isinstance(result, LogctlError) else result
            if self.form.effect_interval_s:
                self.set_timer(self.form.effect_interval_s, partial(self._plan_again, key))
        elif isinstance(key, str) and not isinstance(result, LogctlError):
            self.form.facts[key] = result
        self._paint()

    # -- painting ------------------------------------------------------------------------------------------------------

    def _label_width(self, fields: Sequence[FormField]) -> int:
        longest = max(len("Effect"), *(len(field.label) for field in fields if field.name in self._rows))
        return min(longest + 2, _LABEL_CELLS, self.text_width * 2 // 5)

    def _paint(self) -> None:
        if not (self._is_composed and self.has_widgets):
            return
        fields, width = self.form.fields(self._values), self.text_width
        label_width = self._label_width(fields)
        shown = [field for field in fields if field.name in self._rows]
        field_lines = sum(self._rows[field.name].show(field, label_width, width - 1, self.focused) for field in shown)
        self._offer_names(shown)
        self._more.display = isinstance(self.form, HandMadeForm) or len(shown) < len(fields)
        height = self._heights.setdefault((self.app.size, len(self._rows)), self._wanted_height(shown, field_lines))
        if self.is_short:
            self._paint_short(width)
        else:
            below = self._paint_help(width) + self._paint_command(width) + 1
            self._paint_effect(label_width, height - below, field_lines)
        self.size_panel(height)
        self.show_keys(self._keys())

    def _wanted_height(self, fields: Sequence[FormField], field_lines: int) -> int:
        """Return the lines inside the frame, with room for what appears later. The panel stands at the bottom, so
        each change of its height would move the fields under the mouse."""
        most = self.most_lines - FRAME_LINES
        field_lines += min(_LATER_FIELD_LINES, sum(field.is_hidden for field in fields))
        if self.is_short:
            return min(most, field_lines + _HELP_LINES)
        below = 1 + _HELP_LINES + _COMMAND_LINES + 1
        if self.form.shows_effect:
            return min(most, field_lines + self.form.effect_height + below)
        return min(most, field_lines + below, max(most - _TABLE_LINES, below + _LEAST_FIELD_LINES))

    def _offer_names(self, fields: Sequence[FormField]) -> None:
        for field in fields:
            if field.names and field.names not in self._looked_up and not field.is_hidden:
                self._looked_up.add(field.names)
                self._reader.add(FormLookup(field.names, partial(list_names, field.names)))
            control = self._rows[field.name].control
            if isinstance(control, TextControl):
                control.names = self.form.facts.get(field.names, ())

    def _paint_short(self, width: int) -> None:
        """Only a problem, or else the effect."""
        for view in (self._effect_view, self._matches_view, self._command_view):
            show_lines(view, ())
        show_lines(self._help_view, clipped([[(self._problem, ALERT)]] if self._problem else self._effect, width, 2))

    def _paint_effect(self, label_width: int, room: int, field_lines: int) -> None:
        """Show the effect below the fields, with which it shares `room` lines. Only a long list of fields scrolls."""
        if not self.form.shows_effect:
            show_lines(self._effect_view, ())
            return
        most = max(1, room - min(field_lines, 2 * _LEAST_FIELD_LINES) - 1)
        lines = clipped(self._effect, self.text_width - label_width, most)
        labelled = [[(("" if y else "Effect").ljust(label_width), MUTED), *line] for y, line in enumerate(lines)]
        show_lines(self._effect_view, [(), *labelled], max(len(lines) + 1, room - field_lines))

    def _paint_help(self, width: int) -> int:
        control = self.focused
        is_completing = isinstance(control, TextControl) and control.completion() and self._values != self._refused
        problem = "" if is_completing else self._problem
        text = control.field.help if isinstance(control, FieldControl) else self._request_summary()
        is_in_effect = self._effect == [[(problem, MUTED)]]
        lines = clipped([[(problem, ALERT) if problem else (text, MUTED)]], width, _MOST_HELP_LINES)
        if is_in_effect:
            self._effect = ()
        matches = self._match_targets(control) if isinstance(control, TextControl) and not problem else []
        self._matches_view.show_targets(matches)
        self._matches_view.styles.height = 1
        self._matches_view.display = bool(matches)
        height = max(len(lines), _HELP_LINES - bool(matches))
        return show_lines(self._help_view, [*[()] * (height - len(lines)), *lines]) + bool(matches)

    def _request_summary(self) -> str:
        return "" if self._request is None else self._request.task.summary

    def _match_targets(self, control: TextControl) -> list[ClickTarget]:
        """The names that fit the typed word; tab takes the first, and a click any."""
        first = f"{ACCENT} {STRONG}" if control.completion() else ACCENT
        return [
            ClickTarget([(name, ACCENT if index else first), ("  ", "")], partial(control.complete, name))
            for index, name in enumerate(control.matches()[:_MATCHES])
        ]

    def _paint_command(self, width: int) -> int:
        """While a value cannot be read, the last command stays, marked as unfinished."""
        shown = self._shown_command(self._command)
        command = f"{shown} …" if self._request is None and shown else shown
        lines = command_lines(command, width, _COMMAND_LINES)
        height = self._command_height = max(self._command_height, len(lines))
        return show_lines(self._command_view, lines, height)

    # -- keys ----------------------------------------------------------------------------------------------------------

    def _keys(self) -> list[PanelKey]:
        control = self.focused
        keys = [PanelKey("enter", "review", self._review), PanelKey("esc", "cancel", self.close)]
        if isinstance(control, Button):
            keys[0] = PanelKey("enter", str(control.label).lower(), control.press)
        elif isinstance(control, SwitchControl | TogglesControl):
            keys.append(PanelKey("space" if isinstance(control, SwitchControl) else "←→ space", "toggle"))
        elif isinstance(control, ChoiceControl):
            keys.append(PanelKey("←→", "choose"))
        completes = isinstance(control, TextControl) and control.completion()
        keys.append(PanelKey("tab", "complete" if completes else "next", self._tab))
        if self._more.display:
            keys.append(PanelKey("ctrl+o", str(self._more.label).lower(), self._show_more))
        return [*keys, PanelKey("ctrl+y", "copy", self._copy)]

    async def on_key(self, event: events.Key) -> None:
        control = self.focused
        if event.key in ("up", "shift+tab") or (event.key == "left" and isinstance(control, Button)):
            self.focus_previous()
        elif event.key == "down" or (event.key == "right" and isinstance(control, Button)):
            self.focus_next()
        elif event.key == "space" and isinstance(control, Button):
            control.press()
        elif event.key == "right" and isinstance(control, TextControl) and control.completion():
            control.complete()
        else:
            pressed = "esc" if event.key == "escape" else event.key
            run = next((key.run for key in self._keys() if key.key == pressed), None)
            if run is None:
                return
            run()
        event.stop()

    def on_descendant_focus(self) -> None:
        self._paint()

    def on_button_pressed(self, event: Button.Pressed) -> None:
        event.stop()
        {"review": self._review, "cancel": self.close, "more": self._show_more}[event.button.name or ""]()

    @property
    def focus_chain(self) -> list[Widget]:
        """Textual sorts by position, which a new field gets only with the next layout: keys may arrive before that."""
        focusable = set(super().focus_chain)
        return [widget for widget in self.walk_children(Widget) if widget in focusable]

    def _focus_field(self, name: str) -> None:
        if (control := self._rows[name].control).is_attached:
            self.set_focus(control)

    def _tab(self) -> None:
        """Complete the word, and go on unless the name still needs a value."""
        control = self.focused
        if isinstance(control, TextControl) and control.completion():
            control.complete()
            if control.field.kind is FieldKind.PAIRS:
                return
        self.focus_next()

    def _copy(self) -> None:
        if self._request is not None and self.has_widgets:
            self.app.copy_to_clipboard(self._command)
            set_title(self.query_one(".bottom-panel"), [(self.form.title, STRONG)], [("copied", "")])

    def _show_more(self) -> None:
        if not isinstance(self.form, HandMadeForm):
            self.call_next(self._mount_extra_rows)
        elif self._request is not None and self.app.screen is self:
            self.close()
            self.app.push_screen(FormScreen(GenericForm(*self._request, shows_all=True)))

    async def _mount_extra_rows(self) -> None:
        fields = [field for field in self.form.fields(self._values) if field.name not in self._rows]
        if fields and self._field_area.is_attached:
            rows = {field.name: FieldRow(field, self._values[field.name]) for field in fields}
            self._rows |= rows
            self._paint()
            await self._field_area.mount_all(rows.values())
            self._focus_field(fields[0].name)

    def _review(self) -> None:
        app, form = self.dashboard, self.form
        try:
            self._read_values()
            values = dict(self._values)
            form.check(values)
            start = form.request(values).starter(app, partial(open_again, app, form, values))
        except LogctlError as error:
            if isinstance(error, FieldProblem) and error.field in self._rows:
                self._focus_field(error.field)
            self._problem, self._refused = error_text(error), dict(self._values)
            self._paint()
            return
        if app.screen is self:
            self.close()
            start()


def open_again(app: App[None], form: FormModel, values: FieldValues) -> None:
    app.push_screen(FormScreen(form, values))


def _error_lines(error: LogctlError) -> list[Line]:
    return [[(error.message, ALERT), (f": {hint}" if (hint := hint_of(error)) else "", "")]]
