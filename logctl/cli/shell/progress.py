"""Reports the events of a plan while it is carried out, and afterwards the result."""

from __future__ import annotations

import json
import sys
import threading
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Final

from logctl.admin.changes.events import (
    ChangeIgnored,
    Event,
    GateClosed,
    ItemDone,
    ItemFailed,
    PlanBegun,
    Progressed,
    Remains,
    StepStarted,
    Unjournalled,
    Unwritten,
    Verified,
    Waiting,
)
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.outcomes import outcome, progress_text
from logctl.admin.changes.preview import service_lines
from logctl.admin.changes.snapshot import Resource
from logctl.admin.listings.columns import Column, plain
from logctl.admin.listings.text import neutral, neutral_text
from logctl.admin.wording import counted
from logctl.cli.shell import output
from logctl.cli.shell.output import Format, Progress
from logctl.common.errors import DeadlineExceeded, LogctlError
from logctl.security.secrets import concealed

_RESULTS_SHOWN: Final = 12
_EVERY_S: Final = 1.0
_CHANGES: Final = (
    plain("KIND", "kind"),
    plain("NAME", "name"),
    Column("NOW", lambda change: None if change["now"] is None else json.dumps(change["now"], ensure_ascii=False)),
)
_LINES_EVERY: Final = 10
"""Where lines cannot be written over, one in so many."""


class Account:
    """What has happened so far. The events are put in one after the other; as a context, it shows once a second what
    is going on."""

    def __init__(self, plan: Plan, *, verbose: bool = False) -> None:
        self.plan = plan
        self.plan_id: str | None = None
        self.begun = False
        self.seen: list[Verified] = []
        self.accepted: dict[Resource, None] = {}
        self.failed: dict[Resource, LogctlError] = {}
        self._remaining: list[Remains] = []
        self._shows_all = verbose or not sys.stderr.isatty()
        self._counts: Counter[str] = Counter()
        self._unprinted = 0
        self._pulse = Pulse()
        self._step = self._sentence = ""
        self._under_way: Progressed | None = None
        """How far the step is that the cluster goes on with by itself; None where there is none."""

    def __enter__(self) -> Account:
        self._pulse.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._pulse.stop()
        if self._unprinted:
            hint = f"; `logctl audit show {self.plan_id}` lists all" if self.plan_id else ""
            output.note(f"and {counted(self._unprinted, 'more change')}{hint}")

    def add(self, event: Event) -> None:
        if isinstance(event, PlanBegun):
            self.plan_id, self.begun = event.plan_id, True
            for line in service_lines(self.plan):
                self._pulse.print_line(line)
        elif isinstance(event, StepStarted):
            self._step, self._sentence = f"step {event.number} of {event.total}", event.step.sentence
            self._pulse.doing, self._pulse.detail = f"{self._step}: {self._sentence}", self._sentence
        elif isinstance(event, GateClosed):
            self._pulse.print_line(f"waiting to {event.step.sentence}: {'; '.join(event.sentences)}")
        elif isinstance(event, Progressed):
            self._under_way = event
            self._pulse.doing = f"{self._step}: {progress_text(event)}; {self._sentence}"  # a terminal cuts the end
        elif isinstance(event, ItemDone):
            self._under_way = None
            self.accepted[event.resource] = None
        elif isinstance(event, ItemFailed):
            self.failed[event.resource] = event.error
        elif isinstance(event, Waiting):
            self._pulse.doing = (
                f"waiting until the cluster shows the changes: {event.total - event.unseen} of {event.total} verified"
            )
        elif isinstance(event, Verified):
            self.seen.append(event)
            self._print_result(event)
        else:
            self._warn_of(event)

    def _print_result(self, event: Verified) -> None:
        """Print a verified change. Of many changes of one kind a terminal gets only the first, and those that their
        action has explained."""
        self._counts[event.change.resource.kind] += 1
        if self._shows_all or event.sentence or self._counts[event.change.resource.kind] <= _RESULTS_SHOWN:
            self._pulse.print_line(outcome(event))
        else:
            self._unprinted += 1

    def _warn_of(self, event: Remains | Unjournalled | Unwritten) -> None:
        if isinstance(event, Remains):
            self._remaining.append(event)
            if event.needs_warning(self.plan.consequences):
                self._pulse.print_line(f"warning: {event.consequence.sentence}")
        elif isinstance(event, Unjournalled):
            self._pulse.print_line(f"warning: {event.sentence}")
        elif isinstance(event, Unwritten):
            self._pulse.print_line(f"warning: all steps of the change are done, but {event.error.message}")

    def interrupted(self) -> None:
        """Print, after Ctrl-C, which changes were made, which were not, and how to continue."""
        if not self.begun:
            output.note("the command was interrupted; nothing was changed")
            return
        done = {event.change.resource for event in self.seen}
        sent = [resource for resource in self.accepted if resource not in done]
        rest = [change.resource for change in self.plan.changes if change.resource not in {*done, *sent}]
        output.note(f"interrupted: {len(done)} of {counted(len(self.plan.changes), 'change')} done and verified")
        if self._under_way is not None:
            how_far = progress_text(self._under_way)
            output.note(f"step '{self._sentence}' keeps running in the cluster after the interruption: {how_far}")
        _list("changes accepted by the cluster, but not verified before the command was interrupted", sent)
        _list("not changed by the interrupted command, or outcome unknown (request not answered yet)", rest)
        if self.plan_id is not None:
            output.note(f"hint: {self.how_to_go_on()}")

    def advise(self, error: LogctlError) -> None:
        """Add to the hint how to go on, where something was done and something is left."""
        open_end = isinstance(error, DeadlineExceeded) or bool(self.accepted and self.failed)
        if self.begun and self.plan_id is not None and open_end and not isinstance(error, ChangeIgnored):
            error.hint = "; ".join(filter(None, [error.hint, self.how_to_go_on()]))

    def how_to_go_on(self) -> str:
        going = f"continue the unfinished change with `logctl audit resume {self.plan_id}`"
        if any(step.undo is not None for step in self.plan.steps):
            going += f", or undo the completed steps with `logctl audit undo {self.plan_id}`"
        return going

    def report(self, form: Format) -> None:
        """Write the result to stdout, if the format is meant for programs."""
        if form is Format.NAME:
            output.write("".join(f"{neutral(event.change.resource.name)}\n" for event in self._reported()))
        if form is Format.CSV:
            output.write_data(output.as_csv(_CHANGES, self._document()["changes"], headers=True))
        if form in (Format.JSON, Format.YAML):
            output.write_document(self._document(), form)

    def _reported(self) -> list[Verified]:
        implied = self.plan.implied
        return [event for event in self.seen if event.change.resource not in implied]

    def _document(self) -> dict[str, Any]:
        consequences = concealed([entry.document() for entry in self.plan.consequences or ()])
        checked = concealed([event.consequence.document() for event in self._remaining])
        remaining = checked if self.plan.steps else consequences
        return {
            "id": self.plan_id,
            "title": self.plan.title,
            "cluster_id": self.plan.cluster_id,
            **({"services": dict(self.plan.services)} if self.plan.services else {}),
            "changed": bool(self.seen),
            "changes": [
                {**event.change.resource._asdict(), "now": None if event.seen is None else dict(event.seen)}
                for event in self._reported()
            ],
            "notes": [*self.plan.notes, *(event.sentence for event in self.seen if event.sentence)],
            "warnings": self.plan.document_warnings(),
            **({"consequences": consequences} if consequences else {}),
            **({"remaining": remaining} if remaining else {}),
            "complete": not self.failed and not any(event.fails for event in self._remaining),
            "errors": [
                {"name": str(resource), "error": error.kafka_name, "message": error.message, "hint": error.hint}
                for resource, error in self.failed.items()
            ],
        }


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
