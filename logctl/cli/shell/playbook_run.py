"""A run of a playbook at the terminal: its plan, the question, the steps as they happen, and how to go on."""

from __future__ import annotations

import sys
from collections.abc import Callable
from typing import Final, TypeVar

from logctl.admin.changes.events import GateClosed, Progressed, StepStarted, Verified, Waiting
from logctl.admin.changes.journal import Journal
from logctl.admin.changes.outcomes import outcome, progress_text
from logctl.admin.changes.preview import SHELL_HINT, consequence_lines, history_text, lines_text
from logctl.admin.listings.setting_values import with_units
from logctl.admin.listings.text import neutral, neutral_text
from logctl.admin.playbooks.listings import PlaybookRunItem, run_item
from logctl.admin.playbooks.model import SECRET, PlaybookParameter
from logctl.admin.playbooks.planning import CHANGES, REMOTE, TOLD, PlaybookPlan
from logctl.admin.playbooks.run import (
    Events,
    PlaybookBegun,
    PlaybookEvent,
    PlaybookProgress,
    PlaybookRetries,
    PlaybookRollsBack,
    PlaybookStepChanged,
    PlaybookTells,
    PlaybookWaits,
    PlaybookWarns,
)
from logctl.admin.playbooks.runs import STAYS, TAKEN_BACK, read_runs
from logctl.admin.remote.events import RemoteOutput
from logctl.cli.shell import output
from logctl.cli.shell.output import Format
from logctl.cli.shell.progress import Pulse
from logctl.cli.shell.prompts import ask_line, ask_unseen
from logctl.cli.shell.signals import termination_as_interrupt
from logctl.common.errors import LogctlError

Answer = TypeVar("Answer")
_SHOWN: Final = 30
_SEEN_SHOWN: Final = 10
"""How many changes of a step are listed one by one."""


def show_consequences(plan: PlaybookPlan, *, verbose: bool = True) -> None:
    """Print the consequences and the warnings of all steps to stderr."""
    lines = consequence_lines(plan.consequences, plan.warnings, None if verbose else SHELL_HINT)
    if lines:
        print(lines_text(lines, output.terminal_width(), "  "), file=sys.stderr, flush=True)


def show_plan(plan: PlaybookPlan, verb: str = "run", *, verbose: bool = False, is_confirmed: bool = False) -> None:
    """Print what is about to happen to stderr: title and risk, the consequences, and the steps. Of a confirmed
    plan only the commands on other machines are printed, because the results repeat the other steps."""
    whole = plan.whole(verb)
    if whole.steps:
        output.note(f"{whole.title}    {whole.risk.name.lower()}")
        output.note("")
    show_consequences(plan, verbose=verbose)
    steps = [step for step in plan.steps if step.state != TOLD] if whole.steps or plan.refusals else []
    if is_confirmed and not (verbose or plan.refusals):
        steps = [step for step in steps if step.state == REMOTE]
    for step in steps if verbose else steps[:_SHOWN]:
        what = with_units("; ".join(step.sentences))
        state = "" if step.state in (CHANGES, step.title) else f"{step.state}{': ' if what else ''}"
        output.note(f"  {step.key}  {step.title}: {state}{what}")
    if verbose:
        print(history_text(whole.changes, output.as_table), end="", file=sys.stderr, flush=True)
    elif len(steps) > _SHOWN:
        output.note(f"  playbook steps not shown: {len(steps) - _SHOWN}; `logctl playbook plan` shows all steps")


class PlaybookAccount:
    """Prints the events as they come, and once a second the progress."""

    def __init__(self, form: Format, *, is_rehearsal: bool = False) -> None:
        self._is_rehearsal = is_rehearsal
        self.run_id = ""
        self._as_data = form in (Format.JSON, Format.YAML)
        self._form = form
        self._seen = 0
        self._turned_back = False
        """A step with `on_failure: rollback` has failed: there is nothing to go on with."""
        self._pulse = Pulse()

    def quiet(self, ask: Callable[[str], Answer]) -> Callable[[str], Answer]:
        """Wrap a prompt so that the progress line does not overwrite the question."""

        def asked(question: str) -> Answer:
            with self._pulse.paused():
                return ask(question)

        return asked

    @termination_as_interrupt()
    def follow(self, events: Events) -> None:
        """Carry the run out to its end. However it ends, a hint shows how to go on."""
        try:
            self._pulse.start()
            try:
                for event in events:
                    self._show(event)
            finally:
                self._pulse.stop()
                events.close()
        except KeyboardInterrupt:
            output.note("interrupted" if self.run_id else "the command was interrupted; nothing was changed")
            if self.run_id:
                output.note(f"hint: {self._way_on()}")
            raise
        except LogctlError as error:
            if self.run_id and not (self._is_rehearsal or self._turned_back):
                error.hint = "; ".join(filter(None, [error.hint, self._way_on()]))
            raise
        finally:
            if self.run_id and self._as_data:
                output.write_document(_document(self.run_id), self._form)

    def _way_on(self) -> str:
        goes_on = f"continue the playbook run with `logctl playbook resume {self.run_id}`"
        return f"{goes_on}, or undo the completed steps with `logctl playbook rollback {self.run_id}`"

    def _show(self, event: PlaybookEvent) -> None:
        if isinstance(event, PlaybookBegun):
            self.run_id = event.run_id
        elif isinstance(event, PlaybookStepChanged):
            record = event.record
            self._turned_back = self._turned_back or record.state in (TAKEN_BACK, STAYS)
            self._pulse.doing = f"playbook step {record.key}: {record.title}"
            if self._seen > _SEEN_SHOWN:
                self._pulse.print_line(f"{record.key}  and {self._seen - _SEEN_SHOWN} more")
            is_reported = event.is_unnamed and self._seen > 0
            self._seen = 0
            if record.state != "begun" and not is_reported:
                what = f" ({'; '.join(event.sentences)})" if event.sentences else ""
                self._pulse.print_line(f"{record.key}  {record.title}: {record.state}{what}")
        elif isinstance(event, PlaybookRollsBack):
            self._turned_back = True
        elif isinstance(event, PlaybookWaits):
            self._pulse.doing = (
                f"playbook step {event.key}: {event.sentence}; the wait times out in {event.left_s:.0f} s"
            )
        elif isinstance(event, PlaybookTells):
            (self._pulse.print_line if self._as_data else self._pulse.write)(event.text)
        elif isinstance(event, PlaybookProgress):
            self._progress(event)
        elif isinstance(event, PlaybookRetries):
            self._pulse.print_line(f"{event.key}  {event.sentence}")
        elif isinstance(event, PlaybookWarns):
            self._pulse.print_line(f"warning: playbook step {event.key}: {event.sentence}")
        elif isinstance(event, RemoteOutput):
            text = neutral_text("".join(f"{line}\n" for line in event.labelled_lines()))
            with self._pulse.paused():
                output.write_remote(text, to_stderr=self._as_data or event.stream == "stderr")

    def _progress(self, event: PlaybookProgress) -> None:
        inner = event.event
        if isinstance(inner, StepStarted):
            self._pulse.doing = f"playbook step {event.key}: {inner.step.sentence}"
        elif isinstance(inner, Progressed):
            self._pulse.doing = f"playbook step {event.key}: {progress_text(inner)}"
        elif isinstance(inner, Waiting):
            self._pulse.doing = f"playbook step {event.key}: waiting until the cluster shows the step's change"
        elif isinstance(inner, GateClosed):
            self._pulse.print_line(f"{event.key}  waiting: {'; '.join(inner.sentences)}")
        elif isinstance(inner, Verified):
            self._seen += 1
            if self._seen <= _SEEN_SHOWN:
                self._pulse.print_line(f"{event.key}  {outcome(inner)}")


def _document(run_id: str) -> PlaybookRunItem:
    return run_item(read_runs(Journal()).find(run_id))


def approver(label: str, always: bool) -> Callable[[str], bool]:
    """Return the function that answers a run's approvals: by a prompt, or with yes if `always`."""
    from logctl.cli.shell.confirm import approved

    return (lambda question: True) if always else lambda question: approved(question, label)


def asked(parameter: PlaybookParameter) -> str | None:
    """Prompt for a missing parameter. Returns None without a terminal, or for an empty answer."""
    if not (sys.stdin.isatty() and sys.stderr.isatty()):
        return None
    prompt = f"{neutral(parameter.name)} ({neutral(parameter.description.strip())})"
    if parameter.type == SECRET:
        return ask_unseen(prompt) or None
    return ask_line(f"{prompt}: ") or None
