"""Executes plans: sends the steps, then reads the cluster until it shows the wanted state.

Theory of operation
-------------------
The executor neither prints nor asks. It yields events, and calls a `Recorder` (the journal) before and after each step,
so that a run that was killed at any point can be found, finished or undone by a later one.

It reads the cluster again before the first step, and refuses with StalePlan when a `before` no longer holds. Work
that the plan is to stop, and that has ended by itself, is no reason to refuse. A plan with an irreversible step is
refused whole if the cluster rejects one of its values. For each step:

- A step that is about a resource which failed, or whose outcome is unknown, in an earlier step is not begun.
  The failure of a partition's replicas counts for the partition and its topic.
- A failure does not hold up steps about other resources, unless they are disruptive: a disruptive plan stops at the
  first failure. Safe steps and destructive ones (each was confirmed) go on.
- A gate that finds something ends the run: before the first step at once, so that the operator can check; between steps
  only if it still does at the deadline, because the plan itself may cause it for a time.
- When no broker can be reached, when the deadline has passed or when the journal cannot be written, no further step is
  begun.
- When the deadline is cancelled, the run ends with Cancelled, between steps or in the one under way; the journal keeps
  it as interrupted.

A step whose answer was lost, and that the client could not repeat, is not a failure yet: verification decides. What was
not begun is reported as failed, with the reason, so that every resource of the plan is accounted for. However
a run ends, its error names what the cluster has refused.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from typing import Any, Final

from logctl.admin.changes.action import AnyAction, action_facts
from logctl.admin.changes.aims import check_aims, contested
from logctl.admin.changes.consequence import NOT_VALIDATED, Consequence, warning
from logctl.admin.changes.events import (
    ChangeIgnored,
    Event,
    ExplainedOutcomes,
    GateClosed,
    GateRefusal,
    HandedOver,
    ItemDone,
    ItemFailed,
    Outcomes,
    PlanBegun,
    Remains,
    RunningAction,
    StepLeftOut,
    StepStalled,
    StepStarted,
    Unwritten,
    Verified,
    Waiting,
    rolling_failure,
)
from logctl.admin.changes.failures import add_refusals, joined_error, not_reached, not_seen, with_name
from logctl.admin.changes.operation import SAVE_FIRST, Change, DeletionBackup, Plan, Risk, Step, refuse_other_services
from logctl.admin.changes.other_values import OtherValues
from logctl.admin.changes.resource_kinds import find_action
from logctl.admin.changes.skipped import skipped_changes, without_skipped
from logctl.admin.changes.snapshot import BY_STEP, Resource, Snapshot, State, observe
from logctl.admin.changes.state_check import (
    Remaining,
    about,
    agrees,
    ended_meanwhile,
    gone_sentence,
    refuse_stale,
    remaining,
    state_of,
    with_owners,
)
from logctl.admin.contexts.session import Session
from logctl.admin.plugins import hooks
from logctl.client.connection.client import ClosesAtRequest
from logctl.client.deadline import Backoff, Deadline
from logctl.client.routing import Cluster
from logctl.client.validation import unvalidated_sentence
from logctl.common.advice import Command
from logctl.common.errors import (
    AccessDenied,
    Cancelled,
    DeadlineExceeded,
    Declined,
    LogctlError,
    OperationFailed,
    PartialFailure,
    StalePlan,
    Unreachable,
    UsageError,
)

_PROPAGATION_S: Final = 1.0
"""How long an accepted change may stay invisible before it is checked for parts that the cluster ignores."""


HealthChecks = Callable[[Cluster, Sequence[str], Deadline], tuple[str, ...]]
"""(cluster, names of checks, deadline): runs the checks, and returns a message for each serious finding."""


class Recorder:
    """Records what happens; this base class records nothing. `number` of a step is its index in the plan. Each method
    may raise Declined when the record cannot be written; nothing more is begun then."""

    plan_id: str | None = None

    def planned(self) -> None: ...

    def begun(self, number: int) -> None: ...

    def outcome(self, number: int, outcomes: Outcomes) -> None: ...

    def lost(self, number: int, error: LogctlError) -> None: ...

    def verified(self, seen: Mapping[Resource, State]) -> None: ...

    def remains(self, consequence: Consequence) -> None: ...

    def ended(self, outcome: str, error: LogctlError | None) -> None: ...


def action_named(name: str) -> AnyAction:
    """Return the action that a step names. Raises UsageError for an unknown name, which an edited plan file may
    have."""
    if (action := find_action(name)) is None:
        raise UsageError(
            f"the plan has the unknown action {name!r}",
            "the plan was edited, or made by another logctl version: plan the change again with this version",
        )
    return action


def validate(plan: Plan, session: Session, left: Remaining | None = None) -> Iterator[Event]:
    """Have the cluster check the steps (all, or those that are `left`) without doing them, where it can; yields what it
    would refuse. A step about what an earlier one will have changed cannot be checked yet, and is passed over.

    Raises UsageError, with the step's index, when its arguments are not what its action takes: they were in a file.
    """
    changed: set[Resource] = set()
    for number in range(len(plan.steps)) if left is None else left.steps:
        step = plan.steps[number]
        resources = about(plan, step)
        if changed.isdisjoint(resources):
            for resource, error in _validate_step(number, step, session).items():
                if error is not None:
                    yield ItemFailed(resource, error)
        if not action_facts(step.action).keeps_validity:
            changed.update(resources)


def validate_plan(plan: Plan, session: Session, left: Remaining | None = None) -> tuple[Consequence, ...]:
    """Raise the first error with which the cluster would refuse a step. Returns a warning if a step was not checked."""
    cluster = session.cluster
    cluster.skipped_validation = ""
    for event in validate(plan, session, left):
        if not isinstance(event, ItemFailed):
            continue
        # A reviewer's login often may only read, and another login will make the change.
        if not (cluster.is_read_only and isinstance(event.error, AccessDenied)):
            raise event.error
        cluster.skipped_validation = "validation needs the right to make the change, which this user lacks"
    return (warning(NOT_VALIDATED, unvalidated_sentence(cluster)),) if cluster.skipped_validation else ()


def _validate_step(number: int, step: Step, session: Session) -> Outcomes:
    with naming_bad_arguments(number):
        outcomes = action_named(step.action)(session, step.arguments, True)
    return {} if isinstance(outcomes, Generator) else outcomes


@contextmanager
def naming_bad_arguments(number: int) -> Iterator[None]:
    """Raise UsageError if the block fails on the arguments of this step, which may come from an edited plan file."""
    try:
        yield
    except (LookupError, TypeError, ValueError, AttributeError) as error:
        reason = f"{error} is missing" if isinstance(error, KeyError) else str(error)
        hint = "write the plan file again: run the original command with --dry-run -o json"
        raise UsageError(f"steps[{number}].arguments: {reason}", hint) from error


def execute(
    plan: Plan,
    session: Session,
    health_checks: HealthChecks,
    recorder: Recorder | None = None,
    left: Remaining | None = None,
) -> Generator[Event]:
    """Carry out the plan, or what is `left` of it, yielding events. `health_checks` evaluates the steps' gates.

    Raises OperationFailed or PartialFailure when the cluster refused (some of) it, Declined when a gate is closed or
    the journal cannot be written and nothing was begun, StalePlan when the cluster changed since the preview, and
    DeadlineExceeded when the wanted state was not seen in time.
    """
    now = observe(session, plan.wants)
    refuse_other_services(plan, now, "the previewed plan")
    ended = ended_meanwhile(plan, now)
    unsettled = ended.keys() - (left.settled if left else ())
    as_planned = {change.resource: change.before for change in plan.changes if change.resource in unsettled}
    now = now._replace(states={**now.states, **as_planned})
    if left is None:
        refuse_stale(plan, now)
        _refuse_invalid_values(plan, session)
        left = Remaining(tuple(range(len(plan.steps))))
    else:
        left = _still_left(plan, left, now)
    return _Run(plan, left, session, health_checks, recorder or Recorder(), ended).events()


def _still_left(plan: Plan, previewed: Remaining, now: Snapshot) -> Remaining:
    """Return the steps that are still left after the preview. The steps of an interrupted plan go on taking effect, so
    fewer steps than in the preview may be left; their resources are still verified. Raises StalePlan when a step is
    needed that the preview did not show."""
    left = remaining(plan, previewed.done, now, previewed.steps)
    if not set(left.steps) <= set(previewed.steps):
        hint = "check the cluster's current state, and repeat the command"
        raise StalePlan("the cluster has changed since the preview", hint)
    return left._replace(settled=left.settled & previewed.settled)


def _refuse_invalid_values(plan: Plan, session: Session) -> None:
    """Raise the cluster's refusal of a value if the plan, once partly done, could not be undone."""
    if len(plan.steps) == 1 or all(step.undo for step in plan.steps):
        return
    with_values = tuple(number for number, step in enumerate(plan.steps) if action_facts(step.action).validates)
    for event in validate(plan, session, Remaining(with_values)):
        if isinstance(event, ItemFailed):
            raise event.error


class _Run:
    """One run through the steps that are left."""

    def __init__(
        self,
        plan: Plan,
        left: Remaining,
        session: Session,
        health_checks: HealthChecks,
        recorder: Recorder,
        sentences: dict[Resource, str],
    ) -> None:
        self._plan = plan
        self._left = left
        self._session = session
        self._deadline = session.deadline
        self._health_checks = health_checks
        self._recorder = recorder
        self._accepted: set[Resource] = set()
        self._failed: dict[Resource, LogctlError] = {}
        self._refused: dict[Resource, LogctlError] = {}
        """The failures that steps have reported, also steps that have not ended."""
        self._abandoned: dict[Resource, LogctlError] = {}
        """The resources of steps that have failed whole, with the step's error."""
        self._sentences = sentences
        self._seen: dict[Resource, State] = {}
        self._contested = contested(plan)
        self._unmet: list[str] = []
        self._doubtful: set[Resource] = set()
        self._doubt: DeadlineExceeded | None = None
        self._halt: LogctlError | None = None
        """Why no further step is begun."""

    def events(self) -> Generator[Event]:
        """Yield the events of the run, and record what remains. An exception of the reader, such as HandedOver, is
        passed on to the running step."""
        events = self._events()
        with suppress(StopIteration):
            event = next(events)
            while True:
                try:
                    if isinstance(event, Remains):
                        self._write(self._recorder.remains, event.consequence)
                        self._unmet += [event.consequence.sentence] if event.fails else []
                    elif isinstance(event, ItemFailed) and self._is_refusal(event.error):
                        self._refused[event.resource] = event.error
                    yield event
                except BaseException as thrown:
                    event = events.throw(thrown)
                else:
                    event = next(events)

    def _is_refusal(self, error: LogctlError) -> bool:
        """Return whether the error is a step's own, and not the reason why a step was left out."""
        return error is not self._halt and not isinstance(error, StepLeftOut)

    def _events(self) -> Generator[Event]:
        self._recorder.planned()
        try:
            yield PlanBegun(self._recorder.plan_id, len(self._left.steps))
            yield from self._run_and_verify()
            self._raise_failures()
            yield from check_aims(self._plan, self._session)
            if self._unmet:
                raise PartialFailure(f"the change '{self._plan.title}' has run, but is incomplete", self._unmet)
            if self._halt is not None:
                yield Unwritten(self._halt)
        except HandedOver:
            self._end("handed over", None)
            return
        except Cancelled:
            self._end("interrupted", None)
            raise
        except LogctlError as error:
            self._end(_outcome_of(error), error)
            raise
        except BaseException:
            self._end("interrupted", None)
            raise
        self._end("done", None)

    def _run_and_verify(self) -> Iterator[Event]:
        try:
            yield from self._run_steps()
            self._refuse_when_cancelled()
            if isinstance(self._halt, StepStalled):
                raise self._halt
            if not isinstance(self._halt, Unreachable | DeadlineExceeded):
                yield from self._verify()
        except LogctlError as error:
            add_refusals(error, self._refused)
            raise

    def _end(self, outcome: str, error: LogctlError | None) -> None:
        """Record the end of the plan, if the journal can be written. A plan without an end counts as interrupted."""
        try:
            self._recorder.ended(outcome, error)
        except Declined:
            pass

    # -- steps -------------------------------------------------------------------------------------------------------

    def _run_steps(self) -> Iterator[Event]:
        for count, number in enumerate(self._left.steps, 1):
            step = self._plan.steps[number]
            self._refuse_when_cancelled()
            if self._halt is None:
                yield from self._pass_gates(step, first=count == 1)
            obstacle = self._obstacle(step)
            if obstacle is None:
                obstacle = self._record_start(number)
            if obstacle is not None:
                yield from self._leave_out(step, obstacle)
                continue
            yield StepStarted(step, count, len(self._left.steps))
            yield from self._run_step(number, step)

    def _pass_gates(self, step: Step, *, first: bool) -> Iterator[Event]:
        backoff = Backoff()
        is_reported = False
        while sentences := self._findings(step):
            if self._halt is None and (first or self._deadline.expired):
                refusal = f"the plan step was not started ({step.sentence}); reason: {'; '.join(sentences)}"
                hint = f"run {Command('audit resume')} once these health checks pass: {', '.join(step.gates)}"
                self._halt = GateRefusal(refusal, hint)
            if self._halt is not None:
                return
            if not is_reported:
                yield GateClosed(step, sentences)
                is_reported = True
            backoff.pause(self._deadline)
            self._refuse_when_cancelled()

    def _refuse_when_cancelled(self) -> None:
        if self._deadline.cancelled:
            hint = f"the change may be partly applied: find it with {Command('audit list')}, then resume or undo it"
            raise Cancelled("cancelled", hint)

    def _findings(self, step: Step) -> tuple[str, ...]:
        """Run the step's health checks, and return their findings. Halts the run if the cluster cannot be read."""
        if not step.gates:
            return ()
        try:
            return self._health_checks(self._session.cluster, step.gates, self._deadline)
        except LogctlError as failure:
            self._halt = failure
            return (failure.message,)

    def _obstacle(self, step: Step) -> LogctlError | None:
        """Return why the step is not begun; None when it may be."""
        if self._halt is None and self._deadline.expired and (self._accepted or self._failed or self._doubtful):
            self._halt = DeadlineExceeded(f"plan '{self._plan.title}' timed out after {self._deadline.timeout_s:g} s")
        if self._halt is not None:
            return self._halt
        before = with_owners(self._doubtful.union(self._failed))
        if before.intersection(about(self._plan, step)):
            return OperationFailed("an earlier step of the plan for the same resource was not completed")
        if before and step.risk is Risk.DISRUPTIVE:
            cause = "failed" if self._failed else f"has an unknown outcome ({self._doubt})"
            return OperationFailed(f"the step is disruptive, and an earlier step of the plan {cause}")
        return None

    def _record_start(self, number: int) -> LogctlError | None:
        try:
            self._recorder.begun(number)
        except Declined as unwritable:
            self._halt = unwritable
        return self._halt

    def _leave_out(self, step: Step, reason: LogctlError) -> Iterator[Event]:
        for resource in about(self._plan, step):
            if resource not in self._failed and resource not in self._left.settled:
                left_out = StepLeftOut(f"the plan step was not started: {step.sentence}: {reason}")
                yield self._note_failure(resource, reason if reason is self._halt else left_out)

    def _run_action(self, step: Step) -> RunningAction:
        done = action_named(step.action)(self._session, step.arguments, False)
        return (yield from done) if isinstance(done, Generator) else done

    def _run_step(self, number: int, step: Step) -> Iterator[Event]:
        resources = about(self._plan, step)
        try:
            running = self._run_action(step)
            if SAVE_FIRST in step.arguments:
                for backup in hooks(lambda plugin: plugin.deletion_backup, DeletionBackup):
                    running = backup.save(self._session, step.arguments[SAVE_FIRST], running)
            outcomes = yield from running
        except DeadlineExceeded as lost:
            self._doubt = lost
            self._doubtful.update(resources)
            self._halt = lost if isinstance(lost, StepStalled) else self._halt
            self._write(self._recorder.lost, number, lost)
            return
        except LogctlError as refused:
            outcomes = dict.fromkeys(resources, refused)
            if isinstance(refused, Unreachable):
                self._halt = refused
        self._write(self._recorder.outcome, number, outcomes)
        if isinstance(outcomes, ExplainedOutcomes):
            self._sentences.update(outcomes.sentences)
            self._seen.update(outcomes.seen)
        if (errors := [*filter(None, outcomes.values())]) and len(errors) == len(outcomes):
            self._abandoned.update(dict.fromkeys(resources, errors[0]))
        for resource, error in outcomes.items():
            if error is None:
                self._accepted.add(resource)
                yield ItemDone(resource)
            elif resource not in self._left.settled:
                yield self._note_failure(resource, error)

    def _write(self, write: Callable[..., None], *what: Any) -> None:
        try:
            write(*what)
        except Declined as unwritable:
            self._halt = unwritable

    def _note_failure(self, resource: Resource, error: LogctlError) -> ItemFailed:
        self._failed[resource] = error
        return ItemFailed(resource, error)

    # -- verification ------------------------------------------------------------------------------------------------

    def _verify(self) -> Iterator[Event]:
        with suppress(Unreachable, DeadlineExceeded):  # the verification reports a cluster that does not answer
            skipped = skipped_changes(self._plan, self._session)
            self._plan = without_skipped(self._plan, skipped)
            yield from map(Remains, skipped.values())
        settled = self._left.settled.union(self._failed)
        expected = [change for change in self._plan.changes if change.resource not in settled]
        total = len(expected)
        backoff, patience = Backoff(), self._deadline.at_most(_PROPAGATION_S)
        others = OtherValues(self._plan)
        while expected:
            self._refuse_when_cancelled()
            now = self._observe(expected)
            if patience.expired:
                expected = yield from self._drop_ignored(expected, now)
            there = [event for change in expected if (event := self._verified(change, now))]
            if there:
                self._write(self._recorder.verified, {event.change.resource: event.seen for event in there})
                yield from there
            seen_now = {event.change.resource for event in there}
            expected = [change for change in expected if change.resource not in seen_now]
            expected = yield from self._drop_overwritten(expected, now, others)
            is_last = self._deadline.expired or any(BY_STEP in (change.after or {}) for change in expected)
            if is_last or patience.expired:
                expected = yield from self._drop_hopeless(expected)
            if expected and is_last:
                if self._doubt or not self._failed:
                    raise self._doubt or not_seen(expected, self._accepted, self._deadline)
                yield from (self._note_failure(resource, not_reached(resource)) for resource, _, _ in expected)
                return
            failures = [now.failures.get(change.resource.name) for change in expected]
            if failures and all(isinstance(failure, ClosesAtRequest) for failure in failures):
                raise self._doubt or DeadlineExceeded(
                    f"the change to {expected[0].resource} was sent, but its result cannot be read: {failures[0]}",
                    "check the result with another client",
                )
            if expected:
                yield Waiting(len(expected), total)
                backoff.pause(self._deadline if patience.expired else patience)

    def _drop_overwritten(
        self, unseen: Sequence[Change], now: Snapshot, others: OtherValues
    ) -> Generator[Event, None, list[Change]]:
        """Report the accepted changes that another client has overwritten, and return the others."""
        for change in unseen:
            if change.resource in self._accepted and (error := others.overwritten(change, now)):
                yield self._note_failure(change.resource, error)
        return [change for change in unseen if change.resource not in self._failed]

    def _drop_hopeless(self, unseen: Sequence[Change]) -> Generator[Event, None, list[Change]]:
        """Report the changes that only a failed step was to make, and return the others."""
        for resource, _, _ in unseen:
            if resource in self._abandoned and resource not in self._accepted and resource not in self._doubtful:
                yield self._note_failure(resource, self._abandoned[resource])
        return [change for change in unseen if change.resource not in self._failed]

    def _drop_ignored(self, expected: Sequence[Change], now: Snapshot) -> Generator[Event, None, list[Change]]:
        """Report what the cluster has accepted but ignored, and return the changes that can still become visible."""
        from logctl.admin.changes.ignored import ReducedChange, without_ignored

        awaited = []
        for change in expected:
            is_late = change.resource in self._accepted and not self._verified(change, now)
            reduced = without_ignored(change, now, self._session) if is_late else ReducedChange(change)
            if reduced.has_no_effect:
                reason = reduced.remains[0].consequence
                yield self._note_failure(change.resource, ChangeIgnored(reason.message, reason.advice))
            else:
                yield from reduced.remains
                awaited.append(reduced.change)
        return awaited

    def _verified(self, change: Change, now: Snapshot) -> Verified | None:
        """Return the event for a change whose result is seen."""
        resource = change.resource
        seen = self._seen.get(resource) or state_of(now, resource)
        if resource in self._seen or (resource.name not in now.failures and agrees(seen, change.after, now.types)):
            return Verified(change, seen, self._sentences.get(resource, ""))
        if resource.name not in now.failures and (sentence := gone_sentence(change, seen)):
            return Verified(change, None, sentence)
        if resource in self._contested and resource in self._accepted and resource.name not in now.failures:
            return Verified(change, seen)
        return None

    def _observe(self, expected: Sequence[Change]) -> Snapshot:
        try:
            return observe(self._session, self._plan.wants)
        except (Unreachable, DeadlineExceeded) as error:
            failure = error if isinstance(error, ClosesAtRequest) else _UNSEEN
            return Snapshot(failures={change.resource.name: failure for change in expected})

    # -- the end -----------------------------------------------------------------------------------------------------

    def _raise_failures(self) -> None:
        failed = self._failed
        changes = len({change.resource for change in self._plan.changes}.union(failed))
        if not failed:
            return
        errors = list(failed.values())
        nothing_done = not self._accepted and not self._doubtful and not self._left.settled
        if len({id(error) for error in errors}) == 1 and (changes == 1 or nothing_done):
            raise errors[0]
        sentences = [with_name(resource, error) for resource, error in failed.items()]
        if isinstance(self._halt, DeadlineExceeded):
            message = f"{self._halt.message}: {len(failed)} of {changes} changes were not made"
            timeout = DeadlineExceeded(message, "raise --timeout to allow more time")
            add_refusals(timeout, self._refused)
            raise timeout
        by_step = [BY_STEP in (change.after or {}) for change in self._plan.changes]
        if by_step and all(by_step) and not self._plan.services:
            raise rolling_failure(errors, changes)
        if len(failed) == changes:
            kinds = {Declined if isinstance(error, GateRefusal) else type(error) for error in errors}
            kind = kinds.pop() if len(kinds) == 1 else OperationFailed
            as_lines = any(action_facts(step.action).explains_errors for step in self._plan.steps)
            raise joined_error(kind, [str(error) for error in errors], as_lines=as_lines)
        raise PartialFailure(f"{len(failed)} of {changes} changes failed", [*sentences, *self._unmet])


def _outcome_of(error: LogctlError) -> str:
    if isinstance(error, PartialFailure):
        return "partly done"
    return "unknown" if isinstance(error, DeadlineExceeded) else "failed"


_UNSEEN: Final = OperationFailed("the cluster's state could not be read")
