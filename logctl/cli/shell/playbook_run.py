"""A run of a playbook at the terminal: its plan, the question, the steps as they happen, and how to go on."""

from __future__ import annotations

import sys
from collections.abc import Callable, Mapping
from typing import Any

from logctl.admin.expressions.parameters import SECRET, PlaybookParameter
from logctl.admin.listings.text import neutral, neutral_text
from logctl.admin.playbooks.account import RunAccount, consequences_text, plan_text
from logctl.admin.playbooks.events import Events
from logctl.admin.playbooks.listings import RUNS
from logctl.admin.playbooks.planning import PlaybookPlan
from logctl.admin.remote.events import RemoteOutput
from logctl.cli.shell import output
from logctl.cli.shell.change_output import is_for_programs, write_for_programs
from logctl.cli.shell.output import Format
from logctl.cli.shell.progress import Pulse
from logctl.cli.shell.prompts import ask_line, ask_unseen
from logctl.cli.shell.signals import termination_as_interrupt
from logctl.common.errors import LogctlError


def show_consequences(plan: PlaybookPlan, *, verbose: bool = True) -> None:
    """Print the consequences and the warnings of all steps to stderr."""
    print(consequences_text(plan, output.terminal_width(), verbose=verbose), end="", file=sys.stderr, flush=True)


def show_plan(plan: PlaybookPlan, verb: str = "run", *, verbose: bool = False, is_confirmed: bool = False) -> None:
    """Print what is about to happen to stderr."""
    text = plan_text(plan, verb, output.as_table, output.terminal_width(), verbose=verbose, is_confirmed=is_confirmed)
    print(text, end="", file=sys.stderr, flush=True)


def write_run(run: Mapping[str, Any], form: Format) -> None:
    """Write a run to stdout, if the format is meant for programs."""
    write_for_programs(form, run, [run], RUNS.columns)


class PlaybookAccount(RunAccount):
    """Prints the events as they come, and once a second the progress."""

    def __init__(self, form: Format, *, is_rehearsal: bool = False) -> None:
        self._is_rehearsal = is_rehearsal
        self._as_data = is_for_programs(form)
        self._form = form
        self._pulse = Pulse()
        super().__init__(self._pulse)

    def quiet[Answer](self, ask: Callable[[str], Answer]) -> Callable[[str], Answer]:
        """Wrap a prompt so that the progress line does not overwrite the question."""

        def asked(question: str) -> Answer:
            with self._pulse.paused():
                return ask(question)

        return asked

    @termination_as_interrupt()
    def follow(self, events: Events) -> None:
        """Carry the run out to its end. However it ends, a hint shows how to go on."""
        failure = {}
        try:
            self._pulse.start()
            try:
                for event in events:
                    self.add(event)
            finally:
                self._pulse.stop()
                events.close()
        except KeyboardInterrupt:
            output.note("interrupted" if self.run_id else "the command was interrupted; nothing was changed")
            if self.run_id:
                output.note(f"hint: {self._way_on()}")
            raise
        except LogctlError as error:
            if not self._is_rehearsal:
                self.advise(error)
            failure["failure"] = error.document()
            raise
        finally:
            if self.run_id and self._as_data:
                write_run({**self.document(), **failure}, self._form)

    def _show_wait(self, status: str) -> None:
        self._pulse.show_status(status if sys.stderr.isatty() else "")  # a log gets only the changes of a wait

    def _show_report(self, text: str) -> None:
        (self._pulse.print_line if self._as_data else self._pulse.write)(text)

    def _show_remote(self, event: RemoteOutput) -> None:
        text = neutral_text("".join(f"{line}\n" for line in event.labelled_lines()))
        with self._pulse.paused():
            output.write_remote(text, to_stderr=self._as_data or event.stream == "stderr")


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
