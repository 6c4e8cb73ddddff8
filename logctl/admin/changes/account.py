"""Collects the events of a running change, describes them to a front end, and builds the document of the result."""

from __future__ import annotations

from typing import Any, Final, Protocol

from logctl.admin.changes.consequence import Source
from logctl.admin.changes.events import (
    ChangeIgnored,
    ChangeOverwritten,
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
from logctl.admin.changes.outcomes import outcome, progress_text, repeats_outcome
from logctl.admin.changes.preview import service_lines
from logctl.admin.changes.snapshot import Resource
from logctl.admin.listings.wording import with_noun
from logctl.common.advice import Command
from logctl.common.errors import DeadlineExceeded, LogctlError
from logctl.security.secrets import concealed

_INVALID_INPUT: Final = (
    "INVALID_CONFIG", "INVALID_PARTITIONS", "INVALID_REPLICA_ASSIGNMENT", "INVALID_REPLICATION_FACTOR",
    "INVALID_REQUEST", "INVALID_TOPIC_EXCEPTION", "POLICY_VIOLATION", "UNACCEPTABLE_CREDENTIAL",
)  # fmt: skip
"""Kafka's errors for wrong values, which a resumed plan would send again."""


class Display(Protocol):
    """Where a front end shows the progress of a change or a playbook."""

    def print_line(self, sentence: str) -> None:
        """Show something that has happened."""

    def warn(self, sentence: str) -> None: ...

    def show_status(self, sentence: str, detail: str = "") -> None:
        """Show the current activity in place of the previous one. `detail`: the end of the sentence, which need not be
        repeated."""


class ChangeAccount:
    """What has happened so far in the run of a plan. `add` takes each event."""

    def __init__(self, plan: Plan, display: Display) -> None:
        self.plan = plan
        self.plan_id: str | None = None
        self.begun = False
        self.seen: list[Verified] = []
        self.accepted: dict[Resource, None] = {}
        self.failed: dict[Resource, LogctlError] = {}
        self._remaining: list[Remains] = []
        self._display = display
        self._step = self._sentence = ""
        self._step_resources: tuple[Resource, ...] = ()
        self._under_way: Progressed | None = None
        """The progress of the step that the cluster continues by itself, if any."""

    def add(self, event: Event) -> None:
        if isinstance(event, PlanBegun):
            self.plan_id, self.begun = event.plan_id, True
            for line in service_lines(self.plan):
                self._display.print_line(line)
        elif isinstance(event, StepStarted):
            self._step, self._sentence = f"step {event.number} of {event.total}", event.step.sentence
            self._step_resources = event.step.about
            self._display.show_status(f"{self._step}: {self._sentence}", self._sentence)
        elif isinstance(event, GateClosed):
            self._display.print_line(f"waiting to {event.step.sentence}: {'; '.join(event.sentences)}")
        elif isinstance(event, Progressed):
            self._under_way = None if event.is_local else event
            self._display.show_status(f"{self._step}: {progress_text(event)}; {self._sentence}")
        elif isinstance(event, ItemDone):
            self._under_way = None
            self.accepted[event.resource] = None
        elif isinstance(event, ItemFailed):
            self.failed[event.resource] = event.error
        elif isinstance(event, Waiting):
            self._display.show_status(
                f"waiting until the cluster shows the changes: {event.total - event.unseen} of {event.total} verified"
            )
        elif isinstance(event, Verified):
            is_repeated = repeats_outcome(event, self.seen)
            self.seen.append(event)
            if not is_repeated:
                self._show_result(event)
        else:
            self._warn_of(event)

    def _show_result(self, event: Verified) -> None:
        self._display.print_line(outcome(event))

    def _warn_of(self, event: Remains | Unjournalled | Unwritten) -> None:
        if isinstance(event, Remains):
            self._remaining.append(event)
            if event.needs_warning(self.plan.consequences):
                self._display.warn(event.consequence.sentence)
        elif isinstance(event, Unjournalled):
            self._display.warn(event.sentence)
        elif isinstance(event, Unwritten):
            self._display.warn(f"all steps of the change are done, but {event.error.message}")

    def advise(self, error: LogctlError) -> None:
        """Add to the hint how to go on, where something was done and something is left."""
        open_end = isinstance(error, DeadlineExceeded) or bool(self.accepted and self.failed)
        if any(isinstance(failure, ChangeOverwritten) for failure in self.failed.values()):
            return  # a resume and an undo would be refused as stale
        if self.begun and self.plan_id is not None and open_end and not isinstance(error, ChangeIgnored):
            error.hint = "; ".join(filter(None, [error.hint, self.how_to_go_on(error)]))

    def how_to_go_on(self, cause: LogctlError | None = None) -> str:
        going = f"continue the unfinished change with {Command(t'audit resume {self.plan_id}')}"
        errors = [*self.failed.values(), *([cause] if cause else [])]
        stopped = sorted({broker for error in errors for broker in error.stopped_brokers})
        if any(error.is_withdrawn for error in errors):
            if any(resource.kind == "throttles" for resource in self.failed):
                when = f"after the start of {with_noun('broker', stopped)}, " if stopped else ""
                return f"{when}remove the throttle of the cancelled moves with {Command('reassign throttle clear')}"
            going = f"start the cancelled moves again with {Command(t'audit resume {self.plan_id}')}"
        if stopped:
            return f"after the start of {with_noun('broker', stopped)}, {going}"
        if any(error.kafka_name in _INVALID_INPUT for error in self.failed.values()):
            going = "correct the refused values in the file or the arguments, and repeat the command"
        if any(step.undo is not None for step in self.plan.steps):
            going += f", or undo the completed steps with {Command(t'audit undo {self.plan_id}')}"
        return going

    def _reported(self) -> list[Verified]:
        implied = self.plan.implied
        return [event for event in self.seen if event.change.resource not in implied]

    def document(self) -> dict[str, Any]:
        """Return the result as `-o json` prints it."""
        consequences = concealed([entry.document() for entry in self.plan.consequences])
        checked = concealed([event.consequence.document() for event in self._remaining])
        remaining = checked if self.plan.steps else [one for one in consequences if one["source"] == Source.ESTIMATE]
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
            "warnings": list(self.plan.warnings),
            **({"consequences": consequences} if consequences else {}),
            **({"remaining": remaining} if remaining else {}),
            "complete": not self.failed and not any(event.fails for event in self._remaining),
            "errors": [
                {"name": " ".join(resource), "error": error.kafka_name, "message": error.message, "hint": error.hint}
                for resource, error in self.failed.items()
            ],
        }
