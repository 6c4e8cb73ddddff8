"""Reports the events of a plan while it is carried out, and afterwards the result."""

from __future__ import annotations

import sys
import threading
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Final

from logctl.admin.changes.account import ChangeAccount
from logctl.admin.changes.events import (
    Verified,
)
from logctl.admin.changes.failures import with_failures, with_name
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.outcomes import progress_text
from logctl.admin.changes.snapshot import Resource
from logctl.admin.listings.text import neutral, neutral_text
from logctl.admin.listings.wording import counted
from logctl.cli.shell import output
from logctl.cli.shell.change_output import MADE_CHANGES, is_for_programs, write_for_programs
from logctl.cli.shell.output import Format, Progress
from logctl.common.advice import Command
from logctl.common.errors import LogctlError

_RESULTS_SHOWN: Final = 12
_EVERY_S: Final = 1.0
_LINES_EVERY: Final = 10
"""Where lines cannot be written over, one in so many."""


class Account(ChangeAccount):
    """The account of a change at the terminal. As a context manager, it shows the progress once a second."""

    def __init__(self, plan: Plan, *, verbose: bool = False) -> None:
        self._pulse = Pulse()
        super().__init__(plan, self._pulse)
        self._shows_all = verbose or not sys.stderr.isatty()
        self._counts: Counter[str] = Counter()
        self._unprinted = 0

    def __enter__(self) -> Account:
        self._pulse.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._pulse.stop()
        if self._unprinted:
            hint = f"; {Command(t'audit show {self.plan_id}')} lists all" if self.plan_id else ""
            output.note(f"and {counted(self._unprinted, 'more change')}{hint}")

    def _show_result(self, event: Verified) -> None:
        """Print a verified change. Of many changes of one kind a terminal gets only the first, and those that their
        action has explained."""
        self._counts[event.change.resource.kind] += 1
        if self._shows_all or event.sentence or self._counts[event.change.resource.kind] <= _RESULTS_SHOWN:
            super()._show_result(event)
        else:
            self._unprinted += 1

    def interrupted(self) -> None:
        """Print, after Ctrl-C, which changes were made, which were not, and how to continue."""
        if not self.begun:
            output.note("the command was interrupted; nothing was changed")
            return
        done = {event.change.resource for event in self.seen}
        sent = [resource for resource in self.accepted if resource not in done]
        known = {*done, *sent, *self.failed}
        rest = [change.resource for change in self.plan.changes if change.resource not in known]
        output.note(f"interrupted: {len(done)} of {counted(len(self.plan.changes), 'change')} done and verified")
        if failures := [with_name(resource, error) for resource, error in self.failed.items()]:
            output.note(with_failures(f"{counted(len(failures), 'change')} failed", failures))
        if self._under_way is not None:
            how_far = progress_text(self._under_way)
            output.note(f"step '{self._sentence}' keeps running in the cluster after the interruption: {how_far}")
        _list("changes accepted by the cluster, but not verified before the command was interrupted", sent)
        has_many_requests = any(resource.kind in ("records", "copy") for resource in self._step_resources)
        if has_many_requests or self._under_way is not None:
            heading = "begun, but not finished" if has_many_requests else "in the unfinished step"
            _list(heading, [resource for resource in rest if resource in self._step_resources])
            rest = [resource for resource in rest if resource not in self._step_resources]
        _list("not changed by the interrupted command, or outcome unknown (request not answered yet)", rest)
        if self.plan_id is not None:
            output.note(f"hint: {self.how_to_go_on()}")

    def report(self, form: Format, error: LogctlError | None = None) -> None:
        """Write the result to stdout, if the format is meant for programs."""
        if is_for_programs(form):
            document: dict[str, Any] = self.document() | ({"failure": error.document()} if error else {})
            write_for_programs(form, document, document["changes"], MADE_CHANGES)


def _list(what: str, resources: list[Resource]) -> None:
    shown = [str(resource) for resource in resources[:10]]
    if len(resources) > len(shown):
        shown.append(f"and {len(resources) - len(shown)} more")
    if shown:
        output.note(f"  {what}: {', '.join(shown)}")


class Pulse:
    """Reports the progress once a second, also during a long step: on one line that is overwritten, or from time to
    time where that is not possible. Nothing is printed during the first second. `detail`: the end of `doing` that
    permanent lines have only once."""

    def __init__(self) -> None:
        self.doing = self.detail = self._printed_detail = ""
        self._progress = Progress()
        self._lines = not sys.stderr.isatty()
        self._lock = threading.Lock()
        self._over = threading.Event()
        self._thread = threading.Thread(target=self._beat, daemon=True)

    def start(self) -> None:
        self._thread.start()

    def stop(self) -> None:
        self._over.set()
        self._thread.join()
        self._progress.clear()

    @contextmanager
    def paused(self) -> Iterator[None]:
        """Suspend the progress line during the block."""
        with self._lock:
            self._progress.clear()
            yield

    def print_line(self, sentence: str) -> None:
        """Print a permanent line to stderr."""
        with self._lock:
            self._progress.clear()
            output.note(sentence)

    def warn(self, sentence: str) -> None:
        self.print_line(f"warning: {sentence}")

    def show_status(self, sentence: str, detail: str = "") -> None:
        self.doing, self.detail = sentence, detail or self.detail

    def write(self, text: str) -> None:
        """Erase the progress line, and write the text to stdout."""
        with self._lock:
            self._progress.clear()
            output.write(f"{neutral_text(text)}\n")

    def next_line(self) -> str:
        """Return the text of the next permanent line of progress."""
        is_repeated, self._printed_detail = self.detail == self._printed_detail, self.detail
        return self.doing.removesuffix(self.detail).rstrip(":; ") if is_repeated else self.doing

    def _beat(self) -> None:
        count = 0
        while not self._over.wait(_EVERY_S):
            count += 1
            with self._lock:
                elapsed = f" ({self._progress.elapsed_s:.0f} s)"
                if not self._lines:
                    self._progress.show_line(neutral(self.doing) + elapsed)
                elif self.doing and count % _LINES_EVERY == 0:
                    output.note(neutral(self.next_line()) + elapsed)
