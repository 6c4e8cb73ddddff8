"""Playbooks in the dashboard: the form of their parameters, and a run as a job with its steps as they happen."""

from __future__ import annotations

import shlex
from collections.abc import Generator, Mapping
from typing import TYPE_CHECKING, Any

from logctl.admin.changes.arguments import Argument, ChangeArgument
from logctl.admin.changes.executor import Event
from logctl.admin.changes.guard import Ruling
from logctl.admin.changes.operation import Plan, Step
from logctl.admin.playbooks.parameters import FORM_TYPES, values_of
from logctl.admin.playbooks.planning import TOLD, PlaybookPlanner
from logctl.admin.playbooks.remote_access import machines
from logctl.admin.playbooks.run import (
    PlaybookBegun,
    PlaybookFront,
    PlaybookProgress,
    PlaybookRun,
    PlaybookStepChanged,
    PlaybookTells,
    PlaybookWaits,
)
from logctl.admin.playbooks.runs import BEGUN
from logctl.admin.runner import Answer, ruling
from logctl.errors import OperationFailed

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.playbooks.model import Playbook


class PlaybookForm:
    """The parameters of a playbook as the arguments of a change, for the form of changes."""

    def __init__(self, playbook: Playbook) -> None:
        self.playbook = playbook
        self.name = f"playbook {playbook.name}"
        self.summary = playbook.summary
        self.fields = tuple(
            ChangeArgument(
                one.name,
                FORM_TYPES.get(one.type, str),
                Argument(one.description, option=one.name),
                False,
                one.required,
                one.default,
                tuple(map(str, one.choices)),
            )
            for one in playbook.parameters
        )

    def command_line(self, arguments: Mapping[str, Any]) -> str:
        """The shell's line for the same run; secrets are left to the shell's prompt."""
        names = [field.name for field in self.fields if field.name in arguments and not field.is_secret]
        given = [word for name in names for word in ("-p", f"{name}={arguments[name]}")]
        return shlex.join(["logctl", "playbook", "run", self.playbook.name, *given])

    def values(self, arguments: Mapping[str, Any]) -> dict[str, Any]:
        """Raises UsageError."""
        return values_of(self.playbook, arguments)


class PlaybookJobRun:
    """A run that a job can carry out as it does a change. Sentences stand between the events of changes."""

    def __init__(self, session: Session, playbook: Playbook, values: dict[str, Any], command: str) -> None:
        self._session = session
        self._playbook = playbook
        self._values = values
        self._command = command
        self._nodes = machines(session, playbook)
        planned = PlaybookPlanner(session, nodes=self._nodes).whole(playbook, dict(values))
        if planned.refusals:
            first = planned.refusals[0]
            raise OperationFailed(f"step {first.key} would be refused: {'; '.join(first.sentences)}")
        self._whole = planned.whole()
        self.plan: Plan = self._whole
        if not self.plan.steps:
            steps = tuple(Step("playbook", one.title, {}) for one in planned.steps if one.state != TOLD)
            self.plan = self.plan._replace(steps=steps or (Step("playbook", "print the playbook's report", {}),))
        self.plan = self.plan._replace(warnings=planned.warnings)

    def rehearse(self) -> None:
        """A playbook is planned step by step; the cluster checks each when its turn comes."""

    def ruling(self, answer: Answer) -> Ruling:
        return ruling(self._session, self.plan, answer)

    def events(self, answer: Answer) -> Generator[Event | str, None, None]:
        """Carry it out. Raises as `PlaybookRun.events`."""
        front = PlaybookFront(self._approve, self._command, self._nodes)
        run = PlaybookRun(self._session, self._playbook, self._values, front)
        for event in run.events(self._whole):
            if isinstance(event, PlaybookProgress):
                yield event.event
            elif isinstance(event, PlaybookBegun):
                yield f"run {event.run_id}"
            elif isinstance(event, PlaybookTells):
                yield from event.text.splitlines()
            elif isinstance(event, PlaybookWaits):
                continue
            elif isinstance(event, PlaybookStepChanged) and event.record.state != BEGUN:
                yield "; ".join([f"{event.record.key}  {event.record.title}: {event.record.state}", *event.sentences])

    def _approve(self, question: str) -> bool:
        return self._session.ask(f"{question} (yes or no)").strip().lower() in ("y", "yes")
