"""Changes that run beside the screen, each in a thread with a session of its own.

    planning -> waiting for the operator -> running -> done, failed or cancelled

A job plans and rehearses its change, then waits for `go` or `cancel`. Its dialog may be closed meanwhile; it goes on,
and is listed among the jobs.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager
from enum import Enum
from itertools import count
from typing import TYPE_CHECKING, Final

from logctl.admin.changes.executor import (
    Event,
    GateClosed,
    ItemFailed,
    PlanBegun,
    Progressed,
    StepStarted,
    Unjournalled,
    Unwritten,
    Verified,
    Waiting,
)
from logctl.admin.changes.guard import GuardVerdict, Ruling
from logctl.admin.changes.outcomes import outcome, progress_text
from logctl.admin.changes.preview import Preview, preview
from logctl.admin.changes.undo import has_way_back
from logctl.admin.contexts.session import FrontEnd, Session
from logctl.admin.runner import Answer, ChangeRun
from logctl.errors import Cancelled, LogctlError, OperationFailed, PartialFailure
from logctl.tui.data.collect import Item, Reading, ReadItems

if TYPE_CHECKING:
    from logctl.tui.control.playbook_jobs import PlaybookJobRun
    from logctl.tui.data.cluster import ShownCluster

_TIMEOUT_S: Final = 60.0
_STOP_TIMEOUT_S: Final = 10.0
_numbers: Final = count(1)


class JobState(Enum):
    PLANNING = "planning"
    ASKING = "asks for a password"
    READY = "to be confirmed"
    RUNNING = "running"
    DONE = "done"
    FAILED = "failed"
    CANCELLED = "cancelled"

    @property
    def over(self) -> bool:
        return self in (JobState.DONE, JobState.FAILED, JobState.CANCELLED)


MakeRun = Callable[[Session], "ChangeRun | PlaybookJobRun"]
"""Plans the change, or the playbook."""


class Job:
    """One change. The screen reads its attributes; `changed` is called in the job's thread when they have changed."""

    def __init__(self, title: str, command: str, cluster: ShownCluster, make: MakeRun, changed: Callable[[Job], None]):
        self.name = str(next(_numbers))
        self.title = title
        self.command = command
        self.state = JobState.PLANNING
        self.edit: Callable[[], None] | None = None
        """Opens its form again."""
        self.began_s = time.time()
        self.ended_s: float | None = None
        self.preview: Preview | None = None
        self.notes: tuple[str, ...] = ()
        self.warnings: tuple[str, ...] = ()
        self.ruling: Ruling | None = None
        self.progress = ""
        self.question = ""
        """What the password is for that is asked for."""
        self.lines: list[str] = []
        """What has happened, a sentence each."""
        self.error: LogctlError | None = None
        self.plan_id: str | None = None
        self.can_be_undone = False
        """Whether its plan has a way back. A playbook's run is taken back in the shell, as a whole."""
        self.cluster = cluster
        self._make = make
        self._changed = changed
        self._session: Session | None = None
        self._answer: Answer | None = None
        self._typed: str | None = None
        self._answered = threading.Event()
        self._thread = threading.Thread(target=self._work, name=f"job {self.name}", daemon=True)

    def start(self) -> None:
        """Begin to plan."""
        self._thread.start()

    def go(self, name: str | None = None) -> None:
        """The operator agrees, with the typed name where one is asked for."""
        self._answer = Answer(yes=True, name=name)
        self._answered.set()

    def type(self, text: str) -> None:
        """The password that was asked for."""
        self._typed = text
        self._answered.set()

    def cancel(self) -> None:
        """Stop as soon as possible; nothing is changed where the operator has not agreed yet."""
        if self._session is not None:
            self._session.deadline.cancel()
        self._answered.set()

    def stop(self) -> None:
        """Cancel a running change, and wait until it has restored what it changed for a while."""
        if self.state is JobState.RUNNING:
            self._changed = lambda job: None
            self.cancel()
            self._thread.join(_STOP_TIMEOUT_S)

    # In the job's thread.

    def _work(self) -> None:
        try:
            with self._connect() as session:
                self._session = session
                self._plan_and_run(session)
        except Cancelled as cancelled:
            self._end(JobState.CANCELLED, cancelled)
        except LogctlError as error:
            self._end(JobState.FAILED, error)
        except Exception as bug:
            self._end(JobState.FAILED, OperationFailed(f"{type(bug).__name__}: {bug}"))

    def _connect(self) -> AbstractContextManager[Session]:
        front_end = FrontEnd(ask=self._ask, ask_new=self._ask, warn=lambda sentence: self._say(f"warning: {sentence}"))
        return self.cluster.connect(front_end, _TIMEOUT_S)

    def _plan_and_run(self, session: Session) -> None:
        run = self._make(session)
        run.rehearse()
        self.notes, self.warnings = run.plan.notes, run.plan.warnings
        self.preview = preview(run.plan)
        self.can_be_undone = isinstance(run, ChangeRun) and has_way_back(run.plan)
        if not run.plan.steps:
            self._end(JobState.DONE, None)
            return
        self.ruling = run.ruling(Answer(can_ask=True))
        if self.ruling.verdict is GuardVerdict.GO:
            self.ruling = Ruling(GuardVerdict.ASK)  # a key may be pressed by mistake, so there is always a preview
        self._wait_for_answer(JobState.READY)
        if self._answer is None:
            raise Cancelled("cancelled: nothing was changed")
        session.deadline.renew()
        self._tell(JobState.RUNNING)
        for event in run.events(self._answer):
            self._note(event)
        self._end(JobState.DONE, None)

    def _wait_for_answer(self, state: JobState) -> None:
        self._answered.clear()
        self._tell(state)
        self._answered.wait()

    def _ask(self, purpose: str) -> str:
        self.question, self._typed = purpose, None
        self._wait_for_answer(JobState.ASKING)
        if self._typed is None:
            raise Cancelled("cancelled: nothing was changed")
        self._tell(JobState.PLANNING)
        return self._typed

    def _note(self, event: Event | str) -> None:
        if isinstance(event, str):
            self._say(event)
        elif isinstance(event, PlanBegun):
            self.plan_id = event.plan_id
        elif isinstance(event, StepStarted):
            self.progress = f"step {event.number} of {event.total}: {event.step.sentence}"
        elif isinstance(event, Progressed):
            self.progress = progress_text(event)
        elif isinstance(event, Waiting):
            self.progress = f"{event.total - event.unseen} of {event.total} changes visible in the cluster"
        elif isinstance(event, GateClosed):
            self._say(f"waiting to {event.step.sentence}: {'; '.join(event.sentences)}")
        elif isinstance(event, ItemFailed):
            self._say(f"{event.resource}: {event.error.message}")
        elif isinstance(event, Verified):
            self._say(outcome(event))
        elif isinstance(event, Unjournalled):
            self._say(f"warning: {event.sentence}")
        elif isinstance(event, Unwritten):
            self._say(f"warning: all steps are done, but {event.error.message}")
        self._changed(self)

    def _say(self, sentence: str) -> None:
        self.lines.append(sentence)

    def _tell(self, state: JobState) -> None:
        self.state = state
        self._changed(self)

    def _end(self, state: JobState, error: LogctlError | None) -> None:
        self.error = error
        if isinstance(error, PartialFailure):
            self.lines.extend(error.failures)
        self.ended_s = time.time()
        self._tell(state)


JOBS: Final = "jobs"
"""Name of the reading in the store."""


def jobs_reading(jobs: Sequence[Job]) -> Reading:
    """The jobs for the store, the newest first."""
    return Reading(JOBS, ReadItems([_item(job) for job in reversed(jobs)]), time.time())


def _item(job: Job) -> Item:
    return {
        "name": job.name,
        "state": job.state.value,
        "title": job.title,
        "cluster": job.cluster.label,
        "progress": job.error.message if job.error is not None else (job.lines or [job.progress])[-1],
        "began_ms": int(job.began_s * 1000),
        "ended_ms": None if job.ended_s is None else int(job.ended_s * 1000),
        "command": job.command,
        "plan_id": job.plan_id,
    }
