"""A change from its form to its end: fields with the shell command that they make, the preview, the confirmation that
the context asks for, progress, and what came of it."""

from __future__ import annotations

import shlex
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final, cast

from textual import events
from textual.app import ComposeResult
from textual.containers import Horizontal, Vertical, VerticalScroll
from textual.widgets import Input, Static

from logctl.admin.changes.arguments import ChangeArgument
from logctl.admin.changes.guard import GuardVerdict
from logctl.admin.changes.registry import RegisteredChange
from logctl.admin.listings.text import neutral
from logctl.admin.runner import Origin, plan_change, take_up
from logctl.errors import Declined, LogctlError, UsageError
from logctl.tui.control.jobs import Job, JobState, MakeRun
from logctl.tui.dialogs.dialog import Dialog
from logctl.tui.widgets.columns import aligned

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.listings.columns import Column
    from logctl.admin.runner import ChangeRun
    from logctl.tui.app import DashboardApp
    from logctl.tui.control.playbook_jobs import PlaybookForm


_INPUTS_AT_ONCE: Final = 3
"""So many are put into a form in one go: each takes some milliseconds, and keys are to be handled in between."""
_SHOWN_VALUE: Final = 40
_OF_TYPE: Final = {int: "N", float: "N"}
"""What stands for a value that the change gives no word for."""


class FormScreen(Dialog[None]):
    """The arguments of a change. Several values in a field are separated by blanks; one with a blank in it stands in
    quotation marks. The cursor is in the first field that must be filled in, or whose argument was given as None;
    without one, in that of the last argument given."""

    def __init__(self, change: RegisteredChange | PlaybookForm, arguments: Mapping[str, Any]) -> None:
        super().__init__()
        self.change = change
        self._given = arguments
        # What must be given, and what is given already, comes first.
        self._fields = sorted(change.fields, key=lambda field: not (field.required or field.name in arguments))

    @property
    def dashboard(self) -> DashboardApp:
        return cast("DashboardApp", self.app)

    def compose(self) -> ComposeResult:
        with Vertical(classes="dialog"):
            yield Static(f"{self.change.name}: {self.change.summary}", classes="title", markup=False)
            with VerticalScroll(can_focus=False), Horizontal(classes="fields"):
                yield Static("\n".join(map(_label, self._fields)), classes="labels", markup=False)
                with Vertical(classes="values"):
                    yield from map(self._input, self._fields[: self._first + 1])
            yield Static(classes="help", markup=False)
            yield Static(classes="command", markup=False)
            yield Static(classes="problem", markup=False)
            yield Static("enter preview   escape cancel   tab next field", classes="keys", markup=False)

    @property
    def _first(self) -> int:
        """The number of the field in which the cursor is at first."""
        places = {field.name: number for number, field in enumerate(self._fields)}
        given = [places[name] for name in self._given if name in places]
        missing = [
            number
            for number, field in enumerate(self._fields)
            if self._given.get(field.name) is None and (field.required or field.name in self._given)
        ]
        return [*missing[:1], *given[-1:], 0][0]

    async def _add_inputs(self) -> None:
        """The next ones, until there is one for each field."""
        count = len(self.query(Input))
        inputs = [self._input(field) for field in self._fields[count : count + _INPUTS_AT_ONCE]]
        if inputs and self.is_mounted:
            await self.query_one(".values").mount(*inputs)
            self.call_after_refresh(self._add_inputs)

    def _input(self, field: ChangeArgument) -> Input:
        return Input(
            _text(self._given.get(field.name)),
            _hint(field),
            compact=True,
            name=field.name,
            password=field.is_secret,
            select_on_focus=False,  # a value is edited more often than replaced
        )

    def on_mount(self) -> None:
        self.call_after_refresh(self._add_inputs)
        if self._fields:
            self.query(Input).last().focus()
        else:
            self._start()
        self._show_command()

    def on_input_changed(self, event: Input.Changed) -> None:
        event.stop()
        self._show_command()

    def on_descendant_focus(self, event: events.DescendantFocus) -> None:
        field = next((one for one in self._fields if one.name == event.widget.name), None)
        if field is not None:
            self.query_one(".help", Static).update(field.about.help)

    def on_input_submitted(self, event: Input.Submitted) -> None:
        event.stop()
        self._start()

    def on_key(self, event: events.Key) -> None:
        if event.key == "escape":
            event.stop()
            self.dismiss()
        elif event.key in ("up", "down"):
            event.stop()
            self.focus_next(Input) if event.key == "down" else self.focus_previous(Input)

    def _arguments(self) -> dict[str, Any]:
        """What is typed, by name; lists and tables are split at blanks. Raises UsageError."""
        fields = {field.name: field for field in self._fields}
        found: dict[str, Any] = {}
        for one in self.query(Input):
            field, text = fields[one.name or ""], one.value.strip()
            if text:
                found[field.name] = _words(text) if field.type in (tuple, dict) else text
        return found

    def _show_command(self) -> None:
        try:
            command, problem = self.change.command_line(self._arguments()), ""
        except UsageError as error:
            command, problem = "", error.message
        self.query_one(".command", Static).update(neutral(self.dashboard.shell_command(command)))
        self.query_one(".problem", Static).update(neutral(problem))

    def _start(self) -> None:
        try:
            arguments = self._arguments()
            command = self.dashboard.shell_command(self.change.command_line(arguments))
            make = self._maker(arguments, command)
        except LogctlError as error:
            self.query_one(".problem", Static).update(neutral(_sentence(error)))
            return
        self.dismiss()
        self.dashboard.start_job(self.change.name, command, make, lambda: self._open_again(arguments))

    def _maker(self, arguments: Mapping[str, Any], command: str) -> MakeRun:
        """What plans it in a session. Raises LogctlError for wrong arguments."""
        assert isinstance(self.change, RegisteredChange)
        operation = self.change.operation(arguments)
        operation.check()
        return lambda session: plan_change(session, operation, Origin(command))

    def _open_again(self, arguments: Mapping[str, Any]) -> None:
        self.dashboard.push_screen(type(self)(self.change, arguments))


class PlaybookFormScreen(FormScreen):
    """The parameters of a playbook."""

    def _maker(self, arguments: Mapping[str, Any], command: str) -> MakeRun:
        from logctl.tui.control.playbook_jobs import PlaybookForm, PlaybookJobRun

        assert isinstance(self.change, PlaybookForm)
        playbook, values = self.change.playbook, self.change.values(arguments)
        return lambda session: PlaybookJobRun(session, playbook, values, command)


class JobScreen(Dialog[None]):
    """A job: its preview until it is confirmed, then its progress. Closing it leaves a running job running."""

    def __init__(self, job: Job) -> None:
        super().__init__()
        self.job = job

    @property
    def dashboard(self) -> DashboardApp:
        return cast("DashboardApp", self.app)

    def compose(self) -> ComposeResult:
        with Vertical(classes="dialog"):
            yield Static(classes="title", markup=False)
            with VerticalScroll():
                yield Static(id="text", markup=False)
            yield Static(classes="problem", markup=False)
            yield Input(compact=True, id="answer")
            yield Static(self.job.command, classes="command", markup=False)
            yield Static(classes="keys", markup=False)

    def on_mount(self) -> None:
        if self.job.cluster.guarded:
            self.query_one(".dialog").add_class("guarded")
        self.refresh_job()

    def refresh_job(self) -> None:
        """Show the job as it is now."""
        if not self.query(".keys"):
            return  # it was planned before the dialog is there; `on_mount` comes back
        job = self.job
        self.query_one(".title", Static).update(neutral(f"{job.title}: {job.state.value}"))
        self.query_one("#text", Static).update("\n".join(self._lines()))
        self.query_one(".problem", Static).update(neutral(_sentence(job.error)) if job.error else "")
        self.query_one(".keys", Static).update(self._keys())
        answer = self.query_one("#answer", Input)
        answer.display = self._types
        answer.password = job.state is JobState.ASKING
        if self._types:
            asked = job.question if job.state is JobState.ASKING else f"type {self._name_to_type} to go ahead"
            answer.placeholder = neutral(asked)
            answer.focus()
        elif self.focused is answer or self.focused is None:
            self.set_focus(self.query_one(VerticalScroll))  # at once, or the hidden field would take the next key

    @property
    def _name_to_type(self) -> str:
        """What must be typed to confirm the change; empty where a key is enough."""
        ruling = self.job.ruling
        return ruling.name if ruling is not None and ruling.verdict is GuardVerdict.ASK_NAME else ""

    @property
    def _types(self) -> bool:
        return self.job.state is JobState.ASKING or (self.job.state is JobState.READY and bool(self._name_to_type))

    @property
    def _refusal(self) -> str:
        ruling = self.job.ruling
        return ruling.sentence if ruling is not None and ruling.verdict is GuardVerdict.REFUSE else ""

    @property
    def _can_undo(self) -> bool:
        return self.job.state is JobState.DONE and self.job.can_be_undone and self.job.plan_id is not None

    def _lines(self) -> list[str]:
        job = self.job
        lines = [f"warning: {neutral(warning)}" for warning in job.warnings]
        if job.preview is not None and not job.lines:
            lines += job.preview.text(text_table).splitlines()
        lines += [neutral(line) for line in job.lines]
        if job.state is JobState.RUNNING and job.progress:
            lines.append(neutral(job.progress))
        if self._refusal:
            lines.append(neutral(self._refusal))
        return lines

    def _keys(self) -> str:
        state = self.job.state
        edit = "   e edit" if self.job.edit is not None and not self._types else ""
        if state is JobState.READY:
            if self._refusal:
                return "escape back"
            return f"{'enter' if self._name_to_type else 'y'} go ahead{edit}   escape cancel"
        if state is JobState.RUNNING:
            return "escape leave it running   x stop it"
        if state.over:
            if state is JobState.DONE:
                return "enter back" + ("   u undo" if self._can_undo else "")
            return f"enter back{edit}"
        return "escape cancel"

    def on_input_submitted(self, event: Input.Submitted) -> None:
        event.stop()
        if self.job.state is JobState.ASKING:
            self.job.type(event.value)
        elif event.value == self._name_to_type:
            self.job.go(event.value)
        else:
            self.query_one(".problem", Static).update("the typed name does not match")
            return
        event.input.value = ""

    def on_key(self, event: events.Key) -> None:
        job, key = self.job, event.key
        if self._types and key != "escape":
            return  # enter has a meaning for the field
        event.stop()
        if key == "e" and job.edit is not None and job.state not in (JobState.RUNNING, JobState.DONE):
            job.cancel()
            self.dismiss()
            job.edit()
        elif job.state.over:
            if key in ("escape", "enter", "q"):
                self.dismiss()
            elif key == "u" and job.plan_id and self._can_undo:
                self.dismiss()
                undo(self.dashboard, job.plan_id)
        elif key == "escape":
            if job.state is not JobState.RUNNING:
                job.cancel()
            self.dismiss()
        elif job.state is JobState.READY and key == "y" and not (self._name_to_type or self._refusal):
            job.go()
        elif job.state is JobState.RUNNING and key == "x":
            job.cancel()


def undo(dashboard: DashboardApp, plan_id: str) -> None:
    """Take back a plan of the journal, with a preview as for any change. Raises UsageError, Declined."""
    from logctl.admin.changes.history import read_history
    from logctl.admin.changes.journal import Journal
    from logctl.admin.changes.undo import TakeBack, has_way_back

    record = read_history(Journal()).find(plan_id)
    record.refuse_unsettled("undone")
    if not has_way_back(record.plan()):
        raise Declined(f"{plan_id} cannot be undone: none of its steps is reversible")
    command = dashboard.shell_command(f"logctl audit undo {plan_id}")
    dashboard.start_job(
        f"undo {plan_id}",
        command,
        lambda session: plan_change(session, TakeBack(record), Origin(command, undoes=plan_id)),
    )


def resume(dashboard: DashboardApp, plan_id: str) -> None:
    """Do what is left of a plan of the journal, with a preview. Raises UsageError, Declined."""
    from logctl.admin.changes.history import read_history
    from logctl.admin.changes.journal import Journal

    record = read_history(Journal()).find(plan_id)
    record.refuse_unsettled("resumed")
    command = dashboard.shell_command(f"logctl audit resume {plan_id}")

    def make(session: Session) -> ChangeRun:
        origin = Origin(command, resumes=plan_id)
        run = take_up(session, record.plan(), f"plan {plan_id}", origin, record.done)
        if not run.plan.steps:
            run.plan = run.plan._replace(notes=(f"every step of {plan_id} is done",))
        return run

    dashboard.start_job(f"resume {plan_id}", command, make)


def _label(field: ChangeArgument) -> str:
    return f"{field.noun if field.positional else field.option}{' *' if field.required else ''}"


def _hint(field: ChangeArgument) -> str:
    """What an empty field means."""
    if field.choices:
        return " or ".join(field.choices)
    if field.type is bool:
        return "yes or no"
    default = "" if field.default in (None, (), "") else f" (default {str(field.default)[:_SHOWN_VALUE]})"
    return f"{field.about.value or _OF_TYPE.get(field.type, 'TEXT')}{default}"


def _text(value: Any) -> str:
    if isinstance(value, Mapping):
        return " ".join(_quoted(f"{name}={one}") for name, one in value.items())
    if isinstance(value, list | tuple):
        return " ".join(_quoted(str(one)) for one in value)
    return "" if value is None else "yes" if value is True else "no" if value is False else str(value)


def _quoted(text: str) -> str:
    """The text as `_words` reads it back."""
    return shlex.quote(text) if not text or set(text) & set(" \t'\"") else text


def _words(text: str) -> list[str]:
    """The values of a field. Raises UsageError."""
    lexer = shlex.shlex(text, posix=True)
    lexer.whitespace_split, lexer.commenters, lexer.escape = True, "", ""
    try:
        return list(lexer)
    except ValueError:
        raise UsageError("a quotation mark is not closed") from None


def _sentence(error: LogctlError) -> str:
    return f"{error.message}: {error.hint}" if error.hint else error.message


def text_table(columns: Sequence[Column], rows: Sequence[Mapping[str, Any]]) -> str:
    """Columns side by side, each as wide as its longest cell."""
    cells = [[column.title for column in columns]]
    cells += [["-" if (cell := column.cell(row)) is None else neutral(str(cell)) for column in columns] for row in rows]
    widths = [max(map(len, column)) for column in zip(*cells, strict=True)]
    return "".join(
        "  ".join(aligned(cell, width, column.number) for cell, width, column in zip(row, widths, columns, strict=True))
        + "\n"
        for row in cells
    )
