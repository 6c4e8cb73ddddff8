"""A job: its preview until it is confirmed, then its progress and result. Only the text in the middle scrolls."""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from functools import partial
from math import inf
from typing import Final

from rich.segment import Segment
from textual import events
from textual.app import ComposeResult
from textual.containers import Horizontal, Vertical
from textual.geometry import Size
from textual.scroll_view import ScrollView
from textual.strip import Strip
from textual.widgets import Button, Input

from logctl.admin.changes.guard import GuardVerdict
from logctl.admin.changes.registry import find
from logctl.admin.listings.text import neutral
from logctl.common.errors import LogctlError
from logctl.tui.control import journal_jobs
from logctl.tui.control.checklist import StepState
from logctl.tui.control.jobs import Job, JobState
from logctl.tui.dialogs.job_text import body_lines, refusal_of, status_lines
from logctl.tui.dialogs.panel import (
    FRAME_LINES,
    InertInput,
    PanelKey,
    PanelScreen,
    clipped,
    command_lines,
    error_text,
    panel_button,
    show_lines,
)
from logctl.tui.widgets.columns import ALERT, STRONG, WARNING
from logctl.tui.widgets.lines_view import ClickableLine, LinesView, RoleStyles, set_title
from logctl.tui.widgets.styled import Line, wrapped

_BUTTONS: Final = 4
_STATUS_LINES: Final = 4
_SCROLLS: Final = {
    "j": "down", "down": "down", "k": "up", "up": "up", "g": "home", "home": "home", "G": "end", "end": "end",
    "pagedown": "page_down", "space": "page_down", "pageup": "page_up",
}  # fmt: skip


class ScrolledLines(ScrollView, can_focus=False):
    """Wrapped lines of any number; only the visible lines are drawn."""

    def __init__(self) -> None:
        super().__init__()
        self.lines: Sequence[Line] = ()
        self._role_styles = RoleStyles(self)

    def show(self, lines: Sequence[Line], width: int) -> None:
        self.lines = [piece for line in lines for piece in wrapped(line, width, 4)]
        self.virtual_size = Size(width, len(self.lines))
        self.refresh()

    def notify_style_update(self) -> None:
        super().notify_style_update()
        self._role_styles.clear()

    def render_line(self, y: int) -> Strip:
        y += self.scroll_offset.y
        line = self.lines[y] if y < len(self.lines) else ()
        segments = [Segment(neutral(text), self._role_styles[role]) for text, role in line if text]
        return Strip(segments).adjust_cell_length(self.size.width, self._role_styles[""])


class TimedKeyLine(ClickableLine):
    """`drawn_s`: when the line was first drawn after `restart`, on the clock of input events."""

    drawn_s = inf

    def restart(self) -> None:
        self.drawn_s = inf
        self.refresh()

    def render_line(self, y: int) -> Strip:
        self.drawn_s = min(self.drawn_s, time.monotonic())
        return super().render_line(y)


class JobScreen(PanelScreen):
    """Closing it leaves a running job running. Only a key or click that arrives after a question was drawn answers
    that question."""

    def __init__(self, job: Job) -> None:
        super().__init__()
        self.job = job
        self._status = LinesView()
        self._body = ScrolledLines()
        self._problem = LinesView()
        self._answer = InertInput()
        self._command = LinesView()
        self._buttons = [panel_button("", str(number), is_default=not number) for number in range(_BUTTONS)]
        self._problem_text = ""
        self._body_of: tuple[object, ...] = ()
        """What the body was made from: it is not made again for each report of progress."""
        self._shown_state = job.state
        self._shown_question = job.question_count
        self._key_line = TimedKeyLine(classes="panel-keys")
        self._input_s = -inf
        """When the key or click that is being handled arrived."""
        self._mouse_down_s = -inf
        self._is_composed = False
        self._is_verbose = False
        self._asks_reason = False

    def compose(self) -> ComposeResult:
        for button in self._buttons:
            button.can_focus = False
        with Vertical(classes="bottom-panel"):
            yield from (self._status, self._body, self._problem, self._answer, self._command)
            yield Horizontal(*self._buttons, classes="buttons")
        yield self._key_line

    def on_mount(self) -> None:
        self._is_composed = True
        self.refresh_job()

    async def on_resize(self) -> None:
        self.refresh_job()

    def refresh_job(self) -> None:
        """Show the job as it is now."""
        if not (self._is_composed and self.has_widgets):
            return  # it was planned before the dialog is there; `on_mount` comes back
        job, width = self.job, self.text_width
        shown_before = self._shown_question, self._shown_state
        self._shown_question, self._shown_state = job.question_count, job.state
        has_new_state = (self._shown_question, self._shown_state) != shown_before
        if has_new_state:
            self._key_line.restart()
        set_title(self.query_one(".bottom-panel"), [(f"{job.title}: {job.state.value}", STRONG)])
        status = clipped(status_lines(job, width), width, _STATUS_LINES)
        is_running = job.state is JobState.RUNNING
        fixed = show_lines(
            self._status,
            status,
            (_STATUS_LINES if is_running and not self.is_short else len(status) + (not self.is_short)),
        )
        fixed += show_lines(self._problem, clipped(self._prompt_lines(), width, 2 if self.is_short else 5))
        command = [] if self.is_short else [(), *command_lines(job.cluster.shown_command(job.command), width, 3)]
        fixed += show_lines(self._command, command) + self._show_answer() + (not self.is_short)
        self._show_body(width - 1, has_new_state=has_new_state)
        self._body.display = bool(self._body.lines)  # an empty body would take the line of the buttons
        self.size_panel(fixed + len(self._body.lines))
        self._show_keys(scrolls=fixed + len(self._body.lines) + FRAME_LINES > self.most_lines)

    def _show_body(self, width: int, *, has_new_state: bool) -> None:
        job = self.job
        made_from = (
            job.state,
            len(job.lines),
            job.checklist and job.checklist.steps,
            job.progress.copied,
            width,
            self._is_verbose,
        )
        if made_from == self._body_of:
            return
        self._body_of = made_from
        self._body.show(body_lines(job, width, verbose=self._is_verbose), width)
        running = f"{StepState.RUNNING.value} "
        step = next((y for y, line in enumerate(self._body.lines) if line and line[0][0] == running), None)
        if step is not None and job.checklist is not None:
            self._body.scroll_to(y=max(0, step - self._body.size.height // 2), animate=False)
        elif has_new_state:
            self._body.scroll_home(animate=False)

    def _prompt_lines(self) -> list[Line]:
        if self._problem_text:
            return [[(self._problem_text, ALERT)]]
        if self._asks_reason:
            return [[("type the reason for overriding the rules; the audit journal keeps it", f"{WARNING} {STRONG}")]]
        asks_name = self._shown_state is JobState.READY and self._name_to_type
        prompt = f"type the name '{self._name_to_type}' to go ahead with the change"
        return [[(prompt, f"{WARNING} {STRONG}")]] if asks_name else []

    def _show_answer(self) -> int:
        answer, is_password = self._answer, self.job.state is JobState.ASKING
        answer.display, answer.password = self._takes_text, is_password
        self.set_focus(answer if self._takes_text else None)  # at once, or the hidden field would take the next key
        return self._takes_text

    def _show_keys(self, *, scrolls: bool) -> None:
        keys = self._keys()
        for number, button in enumerate(self._buttons):
            button.display = number < len(keys)
            if number < len(keys):
                button.label = keys[number].label.capitalize()
                button.styles.width = len(keys[number].label) + 2
        scroll = [PanelKey("↑↓", "scroll")] if scrolls else []
        copy = [] if self._takes_text or not self.job.command else [PanelKey("c", "copy command", self._copy)]
        details = PanelKey(self._details_key, "less" if self._is_verbose else "details", self._toggle_details)
        self.show_keys([*keys, *scroll, *([details] if details.key else []), *copy])

    @property
    def _details_key(self) -> str:
        """The key for the whole preview with the raw difference; empty where no preview is shown."""
        return "" if self._shown_state is not JobState.READY else "ctrl+o" if self._takes_text else "v"

    def _toggle_details(self) -> None:
        self._is_verbose = not self._is_verbose
        self.refresh_job()

    @property
    def _name_to_type(self) -> str:
        """What must be typed to confirm the change; empty where a key is enough."""
        decision = self.job.decision
        return decision.name if decision is not None and decision.verdict is GuardVerdict.ASK_NAME else ""

    @property
    def _takes_text(self) -> bool:
        state = self._shown_state
        return state is JobState.ASKING or (state is JobState.READY and (self._asks_reason or bool(self._name_to_type)))

    def _keys(self) -> list[PanelKey]:
        """The keys of the state on the screen, the default first: a key never confirms what is not shown yet."""
        job, state = self.job, self._shown_state
        edit = [PanelKey("e", "edit", self._edit)] if job.edit is not None else []
        cancel = PanelKey("esc", "cancel", self._cancel)
        if self._takes_text:
            return [
                PanelKey("enter", "review" if self._asks_reason else "go ahead", self._answering(self._submit)),
                cancel,
            ]
        if state is JobState.READY:
            if not refusal_of(job):
                return [PanelKey("y", "go ahead", self._answering(job.go)), *edit, cancel]
            override = [*edit, PanelKey("o", "override", self._ask_reason)]
            return [cancel._replace(label="back"), *(override if job.decision and job.decision.broken_rules else ())]
        if state is JobState.ALLOWING:  # `y` has just confirmed the plan, so a repeated `y` must not allow the harm
            refuse = self._answering(partial(job.type, ""))
            return [
                PanelKey("enter", "no", refuse),
                PanelKey("a", "allow", self._answering(partial(job.type, "yes"))),
                cancel,
            ]
        if state is JobState.APPROVING:
            answers = [
                PanelKey("y", "approve", self._answering(partial(job.type, "yes"))),
                PanelKey("n", "decline", self._answering(partial(job.type, ""))),
            ]
            return [*answers, PanelKey("esc", "decide later", self.close)]
        if state is JobState.RUNNING:
            stop = "stop following" if job.moves_replicas else "stop the job"
            return [PanelKey("esc", "leave this job running", self.close), PanelKey("x", stop, job.cancel)]
        if state is JobState.DONE or job.is_interrupted:
            return [PanelKey("enter", "back", self.close), *self._follow_up_keys()]
        return [PanelKey("enter", "back", self.close), *edit] if state.over else [cancel, *edit]

    def _follow_up_keys(self) -> list[PanelKey]:
        """Each opens another job, with a preview."""
        job, app = self.job, self.dashboard
        starts: list[tuple[str, str, Callable[[], None]]] = []
        if job.still_moving:
            cancel = partial(app.review, find("reassign", "cancel"), {"partitions": job.still_moving})
            starts.append(("ctrl+d", "cancel the moves", cancel))
        if job.plan_id and job.is_interrupted and job.checklist is None:
            starts.append(("r", "resume", partial(journal_jobs.resume, app, job.plan_id)))
        if job.plan_id and job.can_be_undone:
            starts.append(("u", "undo", partial(journal_jobs.undo, app, job.plan_id)))
        return [PanelKey(key, label, partial(self._follow_up, start)) for key, label, start in starts]

    def _answering(self, answer: Callable[[], None]) -> Callable[[], None]:
        def answer_if_seen() -> None:
            if self._input_s >= self._key_line.drawn_s and self._shown_question == self.job.question_count:
                answer()

        return answer_if_seen

    def _forward_event(self, event: events.Event) -> None:
        """Widgets get copies of mouse events, without the time of arrival. The second half of a double click is
        dropped: it was aimed at the button that was there before."""
        if isinstance(event, events.MouseDown):
            self._mouse_down_s = event.time
        elif isinstance(event, events.Click):
            if event.chain > 1:
                return
            self._input_s = self._mouse_down_s
        super()._forward_event(event)

    def on_key(self, event: events.Key) -> None:
        self._input_s = event.time
        pressed = "esc" if event.key == "escape" else event.key
        if self._shown_state.over and pressed in ("esc", "q"):
            pressed = "enter"
        run = next((key.run for key in self._keys() if key.key == pressed), None)
        if pressed == "Q" and (self._shown_state.over or self._shown_state is JobState.RUNNING):
            run = self.quit
        if run is not None:
            run()
        elif pressed in _SCROLLS and not (self._takes_text and pressed in ("home", "end")):
            getattr(self._body, f"scroll_{_SCROLLS[pressed]}")(animate=False)
        elif pressed == self._details_key:
            self._toggle_details()
        elif self._takes_text:
            return  # the key edits the text
        elif pressed == "c" and self.job.command:
            self._copy()
        event.stop()

    def on_button_pressed(self, event: Button.Pressed) -> None:
        event.stop()
        for key in self._keys()[int(event.button.name or 0) :][:1]:
            if key.run is not None and key.label.capitalize() == str(event.button.label):
                key.run()

    def on_input_changed(self, event: Input.Changed) -> None:
        event.stop()
        if event.value and self._problem_text:
            self._show_problem("")

    def _ask_reason(self) -> None:
        self._asks_reason = True
        self.refresh_job()

    def _submit(self) -> None:
        text, name = self._answer.value, self._name_to_type
        if self._shown_state is JobState.ASKING:
            self.job.type(text)
        elif self._asks_reason:
            if not text.strip():
                return
            self._asks_reason = False
            self.job.override(text)
        elif text in (name, neutral(name)):
            self.job.go(name)
        else:
            self._show_problem(f"the typed name does not match: type {name} to confirm the change")
            return
        self._answer.value = ""

    def _show_problem(self, text: str) -> None:
        self._problem_text = text
        self.refresh_job()

    def _cancel(self) -> None:
        if self.job.state is not JobState.RUNNING:  # confirmed a moment ago
            self.job.cancel()
        self.close()

    def _edit(self) -> None:
        if self.job.edit is not None and self.job.state is not JobState.RUNNING:
            self._cancel()
            self.job.edit()

    def _follow_up(self, start: Callable[[], None]) -> None:
        if self.app.screen is not self:
            return
        self.close()
        try:
            start()
        except LogctlError as error:
            self.dashboard.say(error_text(error), error=True)

    def _copy(self) -> None:
        self.app.copy_to_clipboard(self.job.command)
        set_title(
            self.query_one(".bottom-panel"), [(f"{self.job.title}: {self.job.state.value}", STRONG)], [("copied", "")]
        )
