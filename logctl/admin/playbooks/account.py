"""The text of a playbook's plan and of its run's events, for the shell and the Python API."""

from __future__ import annotations

from collections.abc import Container, Iterable, Iterator
from typing import Final

from logctl.admin.changes.account import Display
from logctl.admin.changes.consequence import Severity
from logctl.admin.changes.events import GateClosed, Progressed, StepStarted, Verified, Waiting
from logctl.admin.changes.outcomes import outcome, progress_text
from logctl.admin.changes.preview import SHELL_HINT, DrawTable, PreviewLine, consequence_lines, history_text, lines_text
from logctl.admin.changes.risk import Risk
from logctl.admin.listings.setting_values import with_units
from logctl.admin.listings.text import neutral
from logctl.admin.listings.units import duration_text
from logctl.admin.playbooks.events import (
    PlaybookBegun,
    PlaybookEvent,
    PlaybookProgress,
    PlaybookRetries,
    PlaybookRollsBack,
    PlaybookSees,
    PlaybookStepChanged,
    PlaybookTells,
    PlaybookWaits,
    PlaybookWarns,
)
from logctl.admin.playbooks.listings import PlaybookRunItem, run_item
from logctl.admin.playbooks.model import step_label
from logctl.admin.playbooks.planning import (
    ASKED,
    CHANGES,
    CHECKED,
    HOLDS,
    LATER,
    NOTHING,
    OVER,
    PAUSED,
    REFUSED,
    REMOTE,
    SKIPPED,
    TOLD,
    PlannedStep,
    PlaybookPlan,
)
from logctl.admin.playbooks.runs import STAYS, TAKEN_BACK, PlaybookRecord
from logctl.admin.remote.events import RemoteOutput
from logctl.common.advice import Command
from logctl.common.errors import LogctlError

_BOXES: Final = {OVER: "x", NOTHING: "x", SKIPPED: "-", REFUSED: "!"}
_SHOWN: Final = 30
_SEEN_SHOWN: Final = 10
"""How many changes of a step are listed one by one."""


def consequences_text(plan: PlaybookPlan, width: int | None, *, verbose: bool, listed: Container[str] = ()) -> str:
    """Return the consequences and the warnings of all steps, followed by an empty line. Notes that repeat a `listed`
    sentence are left out."""
    kept = (entry for entry in plan.consequences if entry.severity is Severity.WARNING or entry.message not in listed)
    lines = consequence_lines(kept, None if verbose else SHELL_HINT)
    return lines_text(lines, width, "  ") + "\n" if lines else ""


def checklist_text(steps: Iterable[PlannedStep], width: int | None) -> str:
    """Return a line for each step, with the step's changes or reasons below that line."""
    return lines_text((line for step in steps for line in _checklist_lines(step)), width, "  ")


def _checklist_lines(step: PlannedStep) -> Iterator[PreviewLine]:
    state = SKIPPED if step.was_skipped else step.state
    details = [with_units(sentence) for sentence in step.sentences]
    if state in (CHECKED, PAUSED, ASKED, LATER) and details:
        summary = details.pop(0)
    else:
        summary = "" if state in (CHANGES, REMOTE, TOLD) else state
    box = "x" if summary == HOLDS else _BOXES.get(state, " ")
    risk = "" if step.risk is Risk.SAFE else f"  [{step.risk.name.lower()}]"
    title = f"{step_label(step.key)}  {step.title}{summary and ': '}{summary}"
    yield PreviewLine(title, lead=f"[{box}] ", mark=risk)
    yield from (PreviewLine(detail, lead=" " * 7) for detail in details)


def plan_text(
    plan: PlaybookPlan, verb: str, draw: DrawTable, width: int | None, *, verbose: bool, is_confirmed: bool = False
) -> str:
    """Return the title and risk, the consequences, and the steps. Of a confirmed plan only the commands on other
    machines are listed, because the results repeat the other steps. A run of another machine is listed in full."""
    whole = plan.whole(verb)
    text = f"{neutral(whole.title)}    {whole.risk.name.lower()}\n\n" if whole.steps else ""
    is_full = verbose or plan.is_taken_over
    is_listed = whole.steps or plan.refusals or plan.is_taken_over
    steps = [step for step in plan.steps if step.state != TOLD] if is_listed else []
    if is_confirmed and not (is_full or plan.refusals):
        steps = [step for step in steps if step.state == REMOTE]
    if plan.refusals and not is_full:  # the error repeats the reason, and later steps assume that the step has run
        steps = [*steps[: steps.index(plan.refusals[0])][1 - _SHOWN :], plan.refusals[0]._replace(sentences=())]
    shown = steps if is_full else steps[:_SHOWN]
    if is_full or not plan.refusals:
        listed = {sentence for step in shown for sentence in step.sentences}
        text += consequences_text(plan, width, verbose=is_full, listed=listed)
    text += checklist_text(shown, width)
    if verbose:
        text += history_text(whole.changes, draw)
    elif len(steps) > _SHOWN and not is_full:
        text += f"  playbook steps not shown: {len(steps) - _SHOWN}; {Command('playbook plan')} shows all steps\n"
    return text


class RunAccount:
    """Describes the events of a playbook run on a display. `add` takes each event."""

    def __init__(self, display: Display) -> None:
        self.run_id = ""
        self._record: PlaybookRecord
        self.reports: list[str] = []
        self._display = display
        self._seen = 0
        self._turned_back = False
        """A step with `on_failure: rollback` has failed: there is nothing to go on with."""

    def document(self) -> PlaybookRunItem:
        """Return the run as the journal has it."""
        return run_item(self._record)

    def advise(self, error: LogctlError) -> None:
        """Add to the error's hint how to continue the run."""
        if self.run_id and not self._turned_back and self.run_id not in error.hint:
            error.hint = "; ".join(filter(None, [error.hint, self._way_on()]))

    def _way_on(self) -> str:
        goes_on = f"continue the playbook run with {Command(t'playbook resume {self.run_id}')}"
        return f"{goes_on}, or undo the completed steps with {Command(t'playbook rollback {self.run_id}')}"

    def add(self, event: PlaybookEvent) -> None:
        if isinstance(event, PlaybookBegun):
            self.run_id, self._record = event.record.run_id, event.record
        elif isinstance(event, PlaybookStepChanged):
            record = event.record
            self._turned_back = self._turned_back or record.state in (TAKEN_BACK, STAYS)
            self._display.show_status(f"playbook step {step_label(record.key)}: {record.title}")
            if self._seen > _SEEN_SHOWN:
                self._display.print_line(f"{step_label(record.key)}  and {self._seen - _SEEN_SHOWN} more")
            is_reported = event.is_unnamed and self._seen > 0
            self._seen = 0
            if record.state != "begun" and not is_reported:
                what = f" ({'; '.join(event.sentences)})" if event.sentences else ""
                self._display.print_line(f"{step_label(record.key)}  {record.title}: {record.state}{what}")
        elif isinstance(event, PlaybookRollsBack):
            self._turned_back = True
        elif isinstance(event, PlaybookWaits):
            step, left = self._record.steps.get(event.key), duration_text(round(event.left_s) * 1000)
            self._show_wait(
                f"{step_label(event.key)}  {event.sentence}, {left} left{f': {step.title}' if step else ''}"
            )
        elif isinstance(event, PlaybookTells):
            self._show_report(event.text)
        elif isinstance(event, PlaybookProgress):
            self._progress(event)
        elif isinstance(event, PlaybookRetries | PlaybookSees):
            self._display.print_line(f"{step_label(event.key)}  {event.sentence}")
        elif isinstance(event, PlaybookWarns):
            self._display.warn(f"playbook step {step_label(event.key)}: {event.sentence}")
        elif isinstance(event, RemoteOutput):
            self._show_remote(event)

    def _show_wait(self, status: str) -> None:
        self._display.show_status(status)

    def _show_report(self, text: str) -> None:
        self.reports.append(text)
        self._display.print_line(text)

    def _show_remote(self, event: RemoteOutput) -> None:
        for line in event.labelled_lines():
            self._display.print_line(line)

    def _progress(self, event: PlaybookProgress) -> None:
        inner = event.event
        if isinstance(inner, StepStarted):
            self._display.show_status(f"playbook step {step_label(event.key)}: {inner.step.sentence}")
        elif isinstance(inner, Progressed):
            self._display.show_status(f"playbook step {step_label(event.key)}: {progress_text(inner)}")
        elif isinstance(inner, Waiting):
            self._display.show_status(
                f"playbook step {step_label(event.key)}: waiting until the cluster shows the step's change"
            )
        elif isinstance(inner, GateClosed):
            self._display.print_line(f"{step_label(event.key)}  waiting: {'; '.join(inner.sentences)}")
        elif isinstance(inner, Verified):
            self._seen += 1
            if self._seen <= _SEEN_SHOWN:
                self._display.print_line(f"{step_label(event.key)}  {outcome(inner)}")
