"""Changes that run beside the screen, each in a thread with a session of its own.

    planning -> waiting for the operator -> running -> done, failed, cancelled or stopped

A job plans and rehearses its change, then waits for `go` or `cancel`. Its dialog may be closed meanwhile; it goes on,
and is listed among the jobs. A job is "stopped" when the operator ends it while its change runs: what was done stays,
and the cluster goes on with the moves that it has begun.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, suppress
from enum import Enum
from itertools import count
from typing import TYPE_CHECKING, Final, Protocol

from logctl.admin.changes.consequence import Source
from logctl.admin.changes.events import (
    Event,
    GateClosed,
    ItemDone,
    ItemFailed,
    PlanBegun,
    Remains,
    Unjournalled,
    Unwritten,
    Verified,
)
from logctl.admin.changes.guard import GuardDecision, GuardVerdict, by_kind, harm_sentences
from logctl.admin.changes.outcomes import outcome
from logctl.admin.changes.preview import Preview, preview
from logctl.admin.changes.reversibility import has_undo
from logctl.admin.changes.state_check import ended_sentence
from logctl.admin.contexts.session import FrontEnd, Session
from logctl.admin.listings.units import size_text
from logctl.admin.listings.wording import counted
from logctl.admin.runner import ChangeRun, Confirmation
from logctl.common.errors import (
    Cancelled,
    DeadlineExceeded,
    LogctlError,
    PartialFailure,
    Unreachable,
    unexpected,
)
from logctl.tui.control.checklist import Checklist, ChecklistRun
from logctl.tui.control.error_hints import hint_of
from logctl.tui.control.job_progress import JobProgress
from logctl.tui.control.stopped_moves import cancelled_moves, moves_left
from logctl.tui.data.collect import Item, Reading, ReadItems
from logctl.tui.widgets.columns import ALERT, GOOD, WARNING
from logctl.tui.widgets.styled import Span

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Plan
    from logctl.admin.moves.grid import GridMove
    from logctl.admin.moves.report import MovesOfPlan
    from logctl.tui.data.cluster import ShownCluster

_TIMEOUT_S: Final = 60.0
_LOOKUP_TIMEOUT_S: Final = 5.0
_STOP_TIMEOUT_S: Final = 10.0
_RESULTS_EVERY_S: Final = 0.1
"""A plan can verify thousands of resources at once, and each notification repaints the screen."""
_NOTHING_CHANGED: Final = "the operation was cancelled; nothing was changed"
_numbers: Final = count(1)


class JobState(Enum):
    PLANNING = "planning"
    ASKING = "job needs a password"
    APPROVING = "job needs approval"
    READY = "to be confirmed"
    ALLOWING = "harm to be allowed"
    RUNNING = "running"
    DONE = "done"
    FAILED = "failed"
    CANCELLED = "cancelled"
    STOPPED = "stopped"

    @property
    def over(self) -> bool:
        return self in (JobState.DONE, JobState.FAILED, JobState.CANCELLED, JobState.STOPPED)


class JobRun(Protocol):
    """A planned change, playbook or other work. Texts among the events are lines of the result."""

    plan: Plan

    def validate(self) -> None: ...

    def guard_decision(self, answer: Confirmation) -> GuardDecision: ...

    def events(self, answer: Confirmation) -> Iterator[Event | str]: ...


MakeRun = Callable[[Session], JobRun]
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
        self.confirmed_s: float | None = None
        """Monotonic; `began_s` and `ended_s` are wall times."""
        self.took_s: float | None = None
        """From the confirmation to the end."""
        self.ended_s: float | None = None
        self.plan: Plan | None = None
        self.moves: MovesOfPlan | None = None
        self.grid_moves: Sequence[GridMove] = ()
        self.checklist: Checklist | None = None
        self.preview: Preview | None = None
        self.decision: GuardDecision | None = None
        self.progress = JobProgress()
        self.question = ""
        """The purpose of the password, or the question of an approval."""
        self.question_count = 0
        """How often the job has waited for an answer."""
        self.still_moving: list[str] = []
        """The partitions that the cluster was moving when the job was stopped."""
        self.lines: list[Span] = []
        """The results so far, a sentence each."""
        self.remaining: list[str] = []
        """The parts of the request that are not true after the change."""
        self.error: LogctlError | None = None
        self.plan_id: str | None = None
        self.can_be_undone = False
        """Whether its plan can be undone. A playbook's run is taken back in the shell, as a whole."""
        self.cluster = cluster
        self._make = make
        self._changed = changed
        self._session: Session | None = None
        self._answer: Confirmation | None = None
        self._override_reason: str | None = None
        self._typed: str | None = None
        self._is_cancelled = False
        self._failures: list[ItemFailed] = []
        self._notified_s = 0.0
        self._answered = threading.Event()
        self._thread = threading.Thread(target=self._work, name=f"job {self.name}", daemon=True)

    def start(self) -> None:
        """Begin to plan."""
        self._thread.start()

    def go(self, name: str | None = None) -> None:
        """The operator agrees, with the typed name where one is asked for."""
        if self.state is JobState.READY:
            self._answer = Confirmation(yes=True, name=name)
            self._answered.set()

    def override(self, reason: str) -> None:
        """Plan again with a reason to override the site's rules. The new plan needs its own confirmation."""
        if self.state is JobState.READY:
            self._override_reason, self._answer = reason, Confirmation()
            self._answered.set()

    def type(self, text: str) -> None:
        """Answer the question: with the password, or with "yes" for an approval."""
        if self.state in (JobState.ASKING, JobState.APPROVING, JobState.ALLOWING):
            self._typed = text
            self._answered.set()

    def cancel(self) -> None:
        """Stop as soon as possible; nothing is changed where the operator has not agreed yet."""
        self._is_cancelled = True
        if self._session is not None:
            self._session.deadline.cancel()
        self._answered.set()

    def stop(self) -> None:
        """Cancel a running change, and wait until it has restored what it changed for a while."""
        if self.confirmed_s is not None and not self.state.over:
            self._changed = lambda job: None
            self.cancel()
            self._thread.join(_STOP_TIMEOUT_S)

    @property
    def verbose_preview(self) -> Preview | None:
        return None if self.plan is None else preview(self.plan, verbose=True, shows_title=False)

    @property
    def moves_replicas(self) -> bool:
        return self.moves is not None

    @property
    def is_interrupted(self) -> bool:
        return self.state is JobState.STOPPED

    @property
    def share(self) -> float | None:
        """How far the job is, from 0 to 1; None where that is unknown."""
        if self.state is JobState.DONE:
            return 1.0
        if self.confirmed_s is None or self.state.over:
            return None
        return self.progress.share if self.checklist is None else self.checklist.share(self.progress.share)

    @property
    def status(self) -> str:
        """The progress or the result in a sentence."""
        if self.error is not None:
            return self.error.message
        if self.state is JobState.RUNNING:
            return ": ".join(filter(None, (self.checklist.position if self.checklist else "", self.progress.text)))
        if self.state is not JobState.DONE:
            return self.question if self.state in (JobState.ASKING, JobState.APPROVING, JobState.ALLOWING) else ""
        if self.remaining:
            return f"warning: {self.remaining[0]}"
        if self.moves is not None and self.checklist is None:
            sizes = self.moves.copied_bytes
            return f"moved {counted(len(sizes), 'partition')}, copied {size_text(sum(sizes.values()))}"
        if self.checklist is not None:
            return self.checklist.result
        results = [text for text, role in self.lines if role != WARNING] or [text for text, _ in self.lines]
        more = f", and {len(results) - 1:,} more" if len(results) > 1 else ""
        return results[0] + more if results else "nothing to do"

    # In the job's thread.

    def _work(self) -> None:
        try:
            with self._connect() as session:
                self._session = session
                if self._is_cancelled:
                    raise Cancelled(_NOTHING_CHANGED)
                self._plan_and_run(session)
        except LogctlError as error:
            self._fail(error)
        except Exception as bug:
            self._end(JobState.FAILED, unexpected(bug))

    def _fail(self, error: LogctlError) -> None:
        """A request that a cancellation cuts short ends like a request to a broker that does not answer."""
        if self._is_cancelled and self.confirmed_s is None:
            error = Cancelled(_NOTHING_CHANGED)
        elif self._is_cancelled and isinstance(error, Cancelled | DeadlineExceeded | Unreachable):
            if self.checklist is None or self.moves_replicas:
                self._end(JobState.STOPPED, self._interruption())
                return
            error = error if isinstance(error, Cancelled) else Cancelled("the playbook run was cancelled")
        elif cancelled := cancelled_moves(self._failures):
            self.lines = [(text, WARNING if role == ALERT else role) for text, role in self.lines]
            partitions = counted(cancelled, "partition")
            error = Cancelled(f"reassignment cancelled for {partitions}; the original replicas stay")
        self._end(JobState.CANCELLED if isinstance(error, Cancelled) else JobState.FAILED, error)

    def _interruption(self) -> Cancelled:
        if self.moves is None:
            return Cancelled("the dashboard job was interrupted; changes already sent to the cluster stay in effect")
        try:
            with self.cluster.connect(FrontEnd(), _STOP_TIMEOUT_S / 2) as session:
                self.still_moving, sentence = moves_left(session, self.moves.copied_bytes, self.progress.waiting)
        except LogctlError:
            hint = "type :reassignments to see the progress of the partition moves"
            return Cancelled("the dashboard stopped tracking the reassignment; started moves continue", hint)
        return Cancelled(sentence)

    def _connect(self) -> AbstractContextManager[Session]:
        return self.cluster.connect(FrontEnd(ask=self._ask, ask_new=self._ask, warn=self._warn), _TIMEOUT_S)

    def _plan_and_run(self, session: Session) -> None:
        run = self._make(session)
        run.validate()
        self.plan, self.preview = run.plan, preview(run.plan, hint="the key for details shows all", shows_title=False)
        self.can_be_undone = isinstance(run, ChangeRun) and has_undo(run.plan)
        if isinstance(run, ChecklistRun):
            self.checklist, run.approve, run.allow_harm = run.checklist, self._approve, self._allow
        elif not run.plan.steps:
            if isinstance(run, ChangeRun):
                run.settle()
            self.remaining = [entry.message for entry in run.plan.consequences if entry.source is Source.ESTIMATE]
            self._end(JobState.DONE, None)
            return
        if any(step.action == "replicas.move" for step in run.plan.steps):
            self._follow_moves(run, session)
        answer = Confirmation() if isinstance(run, ChecklistRun) and run.only_reads else self._confirmation(run)
        session.deadline.renew()
        if self._override_reason != session.target.override_rules:
            self._enter(JobState.PLANNING)
            self._plan_and_run(session.overriding(self._override_reason))
            return
        self.confirmed_s = time.monotonic()
        self._enter(JobState.RUNNING)
        for event in run.events(answer):
            self._note(event)
        self._end(JobState.DONE, None)

    def _follow_moves(self, run: JobRun, session: Session) -> None:
        """Read the sizes for the progress of the whole plan. Without them each wave reports its own progress."""
        from logctl.admin.moves.journalled import grid_moves
        from logctl.admin.moves.report import moves_of_plan

        resumed = run.whole_plan if isinstance(run, ChangeRun) and run.origin.resumes else None
        session = session._replace(deadline=session.deadline.at_most(_LOOKUP_TIMEOUT_S))
        with suppress(LogctlError):
            self.moves = moves_of_plan(resumed or run.plan, session, is_resumed=resumed is not None)
        if self.checklist is None:
            self.grid_moves = grid_moves(resumed or run.plan)
            self.progress = JobProgress(*self.moves or ())

    def _confirmation(self, run: JobRun) -> Confirmation:
        self.decision = run.guard_decision(Confirmation(can_ask=True))
        if self.decision.verdict is GuardVerdict.GO:
            self.decision = GuardDecision(
                GuardVerdict.ASK
            )  # a key may be pressed by mistake, so there is always a preview
        self._wait_for_answer(JobState.READY)
        assert self._answer is not None
        if not self._answer.yes:  # the plan is made again, with a reason to override the rules
            return self._answer
        for kind, harms in by_kind(self.decision.harms).items():
            if not self._allow(f"Allow {kind}? {'; '.join(harm_sentences(harms))}"):
                raise Cancelled(f"{kind} was not allowed; nothing was changed")
        return self._answer._replace(allowed=frozenset(self.decision.harm_kinds))

    def _allow(self, question: str) -> bool:
        return self._ask(question, JobState.ALLOWING) == "yes"

    def _wait_for_answer(self, state: JobState) -> None:
        self._answered.clear()
        self.question_count += 1
        if not self._is_cancelled:
            self._enter(state)
            self._answered.wait()
        if self._is_cancelled:
            raise Cancelled(_NOTHING_CHANGED if self.confirmed_s is None else "cancelled")

    def _ask(self, question: str, state: JobState = JobState.ASKING) -> str:
        before = self.state
        self.question, self._typed = question, None
        self._wait_for_answer(state)
        if self._session is not None:
            self._session.deadline.renew()
        if state is not JobState.ALLOWING or before is JobState.RUNNING:  # the plan is not confirmed a second time
            self._enter(before)
        return self._typed or ""

    def _approve(self, question: str) -> bool:
        return self._ask(question, JobState.APPROVING) == "yes"

    def _note(self, event: Event | str) -> None:
        if isinstance(event, str):
            self.lines += [(line, "") for line in event.splitlines()]
        elif isinstance(event, PlanBegun):
            self.plan_id = event.plan_id
        elif isinstance(event, GateClosed):
            self.lines.append((f"waiting to {event.step.sentence}: {'; '.join(event.sentences)}", WARNING))
        elif isinstance(event, ItemFailed):
            self._failures.append(event)
            named = "" if cancelled_moves([event]) else f"{event.resource}: "
            self.lines.append((named + event.error.message, ALERT))
        elif isinstance(event, Verified):
            self.lines.append((outcome(event), WARNING if _had_ended(event) else GOOD))
        elif isinstance(event, Remains) and not event.fails:
            self.remaining.append(event.consequence.message)
            if event.needs_warning(self.plan.consequences if self.plan else ()):
                self._warn(event.consequence.sentence)
        elif isinstance(event, Unjournalled):
            self._warn(event.sentence)
        elif isinstance(event, Unwritten):
            self._warn(f"all steps of the change are done, but {event.error.message}")
        self.progress.note(event)
        if not isinstance(event, ItemDone | Verified) or time.monotonic() - self._notified_s >= _RESULTS_EVERY_S:
            self._notified_s = time.monotonic()
            self._changed(self)

    def _warn(self, sentence: str) -> None:
        self.lines.append((f"warning: {sentence}", WARNING))

    def _enter(self, state: JobState) -> None:
        self.state = state
        self._changed(self)

    def _end(self, state: JobState, error: LogctlError | None) -> None:
        self.error = error
        if isinstance(error, PartialFailure) and not any(role == ALERT for _, role in self.lines):
            self.lines += [(failure, ALERT) for failure in error.failures]
        self.ended_s = time.time()
        self.took_s = None if self.confirmed_s is None else time.monotonic() - self.confirmed_s
        self._enter(state)


def _had_ended(event: Verified) -> bool:
    return bool(event.sentence) and event.sentence == ended_sentence(event.change.resource)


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
        "subject": job.title if job.plan is None else job.plan.title,
        "progress": job.status,
        "hint": "" if job.error is None else hint_of(job.error),
        "share": job.share,
        "left_ms": job.progress.left_ms if job.state is JobState.RUNNING and job.checklist is None else None,
        "began_ms": int(job.began_s * 1000),
        "ended_ms": None if job.ended_s is None else int(job.ended_s * 1000),
        "command": job.command,
        "plan_id": job.plan_id,
    }
