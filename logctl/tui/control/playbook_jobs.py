"""A run of a playbook as a job, with its steps as a checklist."""

from __future__ import annotations

from collections.abc import Generator
from typing import Any, Final

from logctl.admin.changes.events import Event, PlanBegun
from logctl.admin.changes.guard import GuardDecision, GuardVerdict
from logctl.admin.contexts.session import Session
from logctl.admin.journal.history import DONE
from logctl.admin.listings.units import duration_text
from logctl.admin.playbooks import runs
from logctl.admin.playbooks.events import (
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
from logctl.admin.playbooks.launch import plan_run, raise_first_refusal
from logctl.admin.playbooks.model import Playbook, only_reads, step_label
from logctl.admin.playbooks.planning import NOTHING, SKIPPED, TOLD, PlannedStep
from logctl.admin.playbooks.remote_access import machines
from logctl.admin.playbooks.run import PlaybookFront, PlaybookRun
from logctl.admin.remote.events import RemoteOutput
from logctl.admin.runner import Confirmation, guard_decision
from logctl.tui.control.checklist import Checklist, ChecklistRun, ChecklistStep, StepState

_STATES: Final = {
    runs.BEGUN: StepState.RUNNING,
    DONE: StepState.DONE,
    runs.SKIPPED: StepState.SKIPPED,
    runs.FAILED: StepState.FAILED,
    runs.TAKEN_BACK: StepState.TAKEN_BACK,
    runs.STAYS: StepState.DONE,
}


class PlaybookJobRun(ChecklistRun):
    """A run that a job can carry out as it does a change."""

    def __init__(self, session: Session, playbook: Playbook, values: dict[str, Any], command: str) -> None:
        self._session = session
        self._playbook = playbook
        self._values = values
        self._command = command
        self._nodes = machines(session, playbook)
        self._planned = planned = plan_run(session, playbook, values)
        raise_first_refusal(planned)
        self.plan = self._planned.whole()
        self.only_reads = only_reads(playbook.steps)
        unlisted = (TOLD, NOTHING) if self.only_reads else (TOLD,)
        self.checklist = Checklist(_entry(step) for step in planned.steps if step.state not in unlisted)
        self._reports = {step.key for step in planned.steps if step.state == TOLD}

    def validate(self) -> None:
        """The planner has already had the cluster check the steps that can be checked in advance."""

    def guard_decision(self, answer: Confirmation) -> GuardDecision:
        """Without a planned change there is nothing to guard; each change that the run comes upon is guarded itself."""
        return guard_decision(self._session, self.plan, answer) if self.plan.steps else GuardDecision(GuardVerdict.GO)

    def events(self, answer: Confirmation) -> Generator[Event | str]:
        """Carry it out. Raises as `PlaybookRun.events`."""
        front = PlaybookFront(self.approve, self._command, self._nodes, self.approve, self.allow_harm)
        session = self._session._replace(allowed=answer.allowed)
        for event in PlaybookRun(session, self._playbook, self._values, front).events(self._planned):
            yield self._noted(event)
        self.checklist.skip_pending()

    def _noted(self, event: PlaybookEvent) -> Event | str:
        """Update the checklist. Returns the event for the job: an empty text where only the checklist has changed."""
        if isinstance(event, PlaybookProgress):
            return event.event
        if isinstance(event, PlaybookTells):
            self.checklist.drop_running()
            return event.text
        if isinstance(event, RemoteOutput):
            return "\n".join(event.labelled_lines())
        if isinstance(event, PlaybookRetries | PlaybookSees | PlaybookWarns):
            return f"step {step_label(event.key)}: {event.sentence}"
        if isinstance(event, PlaybookRollsBack):
            return "a playbook step has failed: the earlier steps are being undone"
        if isinstance(event, PlaybookWaits):
            sentence = f"{event.sentence}, {duration_text(round(event.left_s) * 1000)} left"
            for step in self.checklist.steps:
                if step.key == event.key:
                    self.checklist.put(step._replace(state=StepState.RUNNING, sentences=(sentence,)))
        elif isinstance(event, PlaybookStepChanged):
            record, state = event.record, _STATES[event.record.state]
            if record.key not in self._reports or state is StepState.FAILED:
                self.checklist.put(ChecklistStep(record.key, record.title, state, event.sentences))
            return PlanBegun(None, 0)  # the progress of the previous step's change no longer applies
        return ""


def _entry(step: PlannedStep) -> ChecklistStep:
    is_idle = step.state in (NOTHING, SKIPPED)
    sentences = step.sentences or ((step.state,) if is_idle else ())
    return ChecklistStep(
        step.key, step.title, StepState.SKIPPED if is_idle else StepState.PENDING, sentences, step.risk
    )
