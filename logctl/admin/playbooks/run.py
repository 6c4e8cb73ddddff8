"""One run of a playbook, for every front end: nothing here prints.

    run = PlaybookRun(session, playbook, values, front)
    for event in run.events(planned): ...                    carries out a new run, or the rest of the plan's run
    for event in run.back(planned): ...                      takes back what was done

Theory of operation
-------------------
Before and after each step an entry goes into the journal. So a run that ends anywhere, also by `kill -9`, can go on at
the step where it was: what is done is not repeated, and a change that was under way is taken up by its own plan, which
the journal has as well. A step that failed is tried again. Finished steps are compared with the cluster when a run
continues, also after a pause (`finished_steps.py`).

The operator has confirmed the plan as it was shown. A step whose plan turns out to cost more than anything shown is
refused when it is reached. Further destructive work within that risk needs a new answer (`confirmed_work.py`).
"""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from typing import Any, Final, NamedTuple

from logctl.admin.changes.consequence import Source
from logctl.admin.changes.events import GateRefusal, Remains, StepStarted
from logctl.admin.changes.failures import full_message
from logctl.admin.changes.guard import by_kind, harm_sentences, name_of, unallowed
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.preview import warning_sentences
from logctl.admin.changes.registry import written_operation
from logctl.admin.changes.risk import Risk
from logctl.admin.contexts.services import overriding_urls
from logctl.admin.contexts.session import Session
from logctl.admin.expressions.expressions import shown, shown_lines
from logctl.admin.expressions.shapes import shape_of_entries
from logctl.admin.journal.cluster_lock import only_run_of
from logctl.admin.journal.history import DONE, read_history
from logctl.admin.journal.journal import Journal
from logctl.admin.journal.journals import journal_to_write
from logctl.admin.journal.playbook_entries import parameters_digest, text_digest
from logctl.admin.journal.undo import UndoPlan
from logctl.admin.listings.setting_values import with_units
from logctl.admin.listings.wording import counted
from logctl.admin.playbooks.begun_plans import last_plan, taken_up
from logctl.admin.playbooks.confirmed_work import ConfirmedWork, refuse_unshown
from logctl.admin.playbooks.events import (
    Events,
    PlaybookBegun,
    PlaybookProgress,
    PlaybookRetries,
    PlaybookRollsBack,
    PlaybookStepChanged,
    PlaybookTells,
    PlaybookWarns,
)
from logctl.admin.playbooks.finished_steps import Drift, drift_refusal, find_drift
from logctl.admin.playbooks.messages import with_commands
from logctl.admin.playbooks.model import (
    CONTINUE,
    ROLLBACK,
    UNCHANGED,
    ApprovalStep,
    ChangeStep,
    CheckStep,
    LoopStep,
    PauseStep,
    Playbook,
    PlaybookStep,
    RemoteStep,
    TellStep,
    gate_of,
    kind_name,
    skipped_value,
    step_label,
    undo_name,
)
from logctl.admin.playbooks.option_hints import explaining_options
from logctl.admin.playbooks.planning import PlaybookPlan
from logctl.admin.playbooks.remote_nodes import NodeAccess, work_of
from logctl.admin.playbooks.remote_step import HostsFailed, RemoteStepRun
from logctl.admin.playbooks.retries import StepDeclined, can_retry
from logctl.admin.playbooks.rollback import NO_UNDO, PlansToTakeBack, StepToTakeBack, steps_to_take_back
from logctl.admin.playbooks.run_lock import RunLock, needs_lock
from logctl.admin.playbooks.runs import (
    BEGUN,
    FAILED,
    SKIPPED,
    STAYS,
    TAKEN_BACK,
    PlaybookRecord,
    PlaybookStepRecord,
    RunJournal,
    outcome_of_rollback,
    refuse_outdated,
)
from logctl.admin.playbooks.variables import PlaybookVariables, keyed_items
from logctl.admin.playbooks.waits import pass_gate, pause, wait_for_condition, with_time
from logctl.admin.remote.events import RemoteOutput
from logctl.admin.runner import ChangeRun, Confirmation, Origin, check_rules, plan_change
from logctl.common.advice import Command
from logctl.common.errors import (
    Cancelled,
    Declined,
    LogctlError,
    OperationFailed,
    PartialFailure,
    StalePlan,
)

_LONG_PAUSE_S: Final = 600.0
"""A shorter pause within a loop only sets the loop's pace, and keeps the lock."""


class PlaybookFront(NamedTuple):
    """What a run needs of its front end. `approve`: asks the operator, and returns the answer. `command`: its words,
    for the journal. `nodes`: reaches other machines. `confirm_unplanned`: asks about destructive work that the plan
    did not show; None in an unattended run, which names such work and continues. `allow_harm`: asks about a kind
    of harm that shows only when its step is reached; None in an unattended run, whose step is then refused."""

    approve: Callable[[str], bool] = lambda question: False
    command: str = ""
    nodes: NodeAccess | None = None
    confirm_unplanned: Callable[[str], bool] | None = None
    allow_harm: Callable[[str], bool] | None = None


class _EndRun(Exception):
    """Ends the run past every `on_failure: continue`. `rolls_back`: a step with `on_failure: rollback` has failed."""

    def __init__(self, key: str, error: LogctlError, *, rolls_back: bool) -> None:
        self.key, self.error, self.rolls_back = key, error, rolls_back


class PlaybookRun:
    def __init__(self, session: Session, playbook: Playbook, values: dict[str, Any], front: PlaybookFront) -> None:
        self._session = session
        self._playbook = playbook
        self._values = values
        self._front = front
        self._record: PlaybookRecord | None = None
        self._writes: RunJournal
        self._lock: RunLock
        self._planned: PlaybookPlan
        self._risk = Risk.SAFE
        self._confirmed: ConfirmedWork | None = None
        """None during a rollback, whose `undo` steps no plan shows."""
        self._previewed: set[str] = set()
        self._failures: list[str] = []
        self._notes: dict[str, tuple[str, ...]] = {}
        """Why the change of a step had nothing to do."""
        self._changed = False
        self._step_records: dict[str, PlaybookStepRecord] = {}
        self._repeating_loops: set[str] = set()
        """The last record of each step, with the hidden output that the journal lacks."""

    def cancel(self) -> None:
        """Stop as soon as possible, from any thread."""
        self._session.deadline.cancel()

    def events(self, planned: PlaybookPlan) -> Events:
        """Carry out what is left. `planned`: the whole plan that the operator has agreed to.

        Raises what ended it, Cancelled after `cancel`, and PartialFailure when steps failed whose playbook goes on."""
        confirmed, self._confirmed = planned.whole(), ConfirmedWork(planned.steps)
        self._risk, self._previewed = confirmed.risk, {step.sentence for step in confirmed.steps}
        with self._alone(planned, changes=bool(confirmed.steps)):
            self._begin(confirmed.cluster_id)
            with _Ending(self._writes) as ending:
                yield PlaybookBegun(self._writes.record)
                try:
                    yield from self._steps(self._playbook.steps, "", PlaybookVariables(self._values))
                except _EndRun as failed:
                    if not failed.rolls_back:
                        raise failed.error from None
                    if planned.is_taken_over:
                        yield PlaybookWarns(failed.key, "the rollback of another machine's work needs its own preview")
                        raise failed.error from None
                    self._writes.turn_back()
                    yield PlaybookRollsBack()
                    yield from self._take_all_back(Journal())
                    ending.outcome = outcome_of_rollback(self._whole_record())
                    raise failed.error from None
                if self._failures:
                    raise PartialFailure(f"{counted(len(self._failures), 'step')} failed", self._failures)

    def back(self, planned: PlaybookPlan) -> Events:
        """Take back what was done, the last step first, where there is a way."""
        assert planned.record is not None
        with self._alone(planned, changes=True):
            self._writes.take_up(planned.record, "rollback")
            with _Ending(self._writes) as ending:
                yield PlaybookBegun(self._writes.record)
                stale = yield from self._take_all_back(planned.record.journal)
                ending.outcome = outcome_of_rollback(self._whole_record())
                if stale:
                    message = f"the rollback left {counted(len(stale), 'change')} whose resources have changed since"
                    raise PartialFailure(message, stale)

    @contextmanager
    def _alone(self, planned: PlaybookPlan, *, changes: bool) -> Iterator[None]:
        """Open the journal, and take the locks that `changes` need. Raises Declined while another run holds a lock."""
        session, self._planned, self._record = self._session, planned, planned.record
        journal = Journal() if session.cluster.is_read_only else journal_to_write(session)
        self._writes = RunJournal(journal)
        is_needed = needs_lock(self._playbook.steps) or not self._playbook.text  # another machine's text is unknown
        self._lock = RunLock(session, planned.cluster_id, journal.folder, self._playbook.name, is_needed=is_needed)
        with ExitStack() as stack:
            stack.callback(self._lock.release)
            if changes:
                self._lock.take()
                identity = f"{planned.cluster_id} {parameters_digest(self._values)} {self._playbook.text}"
                stack.enter_context(only_run_of(text_digest(identity), journal.folder))
            if self._record is not None:
                refuse_outdated(session.cluster, self._record)
                self._changed, self._step_records = True, dict(self._record.steps)
            yield

    def _begin(self, cluster_id: str | None) -> None:
        if self._record is not None:
            edited = {"text": self._playbook.text, "source": self._playbook.source, "parameters": self._values}
            is_same = self._record.is_foreign or edited["text"] == self._record.text
            self._writes.take_up(self._record, "resumed", **({} if is_same else edited))
            return
        target = self._session.target
        facts = {
            "command": self._front.command,
            "context": self._session.context,
            "bootstrap": target.bootstrap or ",".join(map(str, self._session.cluster.client.bootstrap)),
            "brokers": self._session.cluster.some_addresses(),
            "command_config": target.command_config,
            "services": overriding_urls(target),
            "cluster_id": cluster_id,
            "name": self._playbook.name,
            "source": self._playbook.source,
            "path": os.path.abspath(self._playbook.source),
            "text": self._playbook.text,
            "parameters": self._values,
        }
        self._writes.begin(facts)

    def _now(self, timeout_s: float | None = None) -> Session:
        return with_time(self._session, timeout_s)

    def _whole_record(self) -> PlaybookRecord:
        """The run as the journal has it now."""
        record = self._writes.record.copy()
        record.steps.update(self._step_records)
        return record

    # -- steps ---------------------------------------------------------------------------------------------------------

    def _steps(self, steps: Sequence[PlaybookStep], prefix: str, variables: PlaybookVariables) -> Events:
        for number, step in enumerate(steps, 1):
            key = f"{prefix}{number}"
            value = None
            if self._record is not None and self._record.is_over(key):
                value = self._record.steps[key].value
            else:
                with self._applying_on_failure(step, key):
                    value = yield from self._step(step, key, variables)
            if step.register:
                variables.values[step.register] = value

    @contextmanager
    def _applying_on_failure(self, step: PlaybookStep, key: str) -> Iterator[None]:
        """Treat an error in the block as the step's `on_failure` says. A rollback that fails only stops."""
        try:
            yield
        except Cancelled:
            raise
        except LogctlError as error:
            if step.on_failure == ROLLBACK and self._confirmed is not None:
                raise _EndRun(key, error, rolls_back=True) from None
            if step.on_failure != CONTINUE or self._session.deadline.cancelled:
                raise
            failed = (record for record in reversed(self._step_records.values()) if record.error == error.message)
            record = self._step_records.get(key) or next(failed, PlaybookStepRecord(key, kind_name(step.kind), FAILED))
            place = "" if record.key == key else f"step {step_label(record.key)}, "
            self._failures.append(f"{place}{record.title}: {full_message(error)}")

    def _step(self, step: PlaybookStep, key: str, variables: PlaybookVariables) -> Events:
        if self._session.deadline.cancelled:
            raise Cancelled("the playbook run was cancelled between two steps")
        title = shown(variables.filled(step.title, self._now()))
        blank = PlaybookStepRecord(key, title, BEGUN, kind=kind_name(step.kind), undo=undo_name(step))
        is_resumed = self._record is not None and self._record.has_started(key)
        if step.when is not None and not is_resumed and not variables.truth(step.when, self._now()):
            value = skipped_value(step)
            yield self._note(blank._replace(state=SKIPPED, value=value))
            return value
        if isinstance(step.kind, LoopStep):
            if gate_of(step, has_started=key in self._step_records and self._step_records[key].started):
                yield from pass_gate(self._session, step, key, waits=self._changed)
            failure_count = len(self._failures)
            yield from self._loop(step, step.kind, key, variables)
            if len(self._failures) == failure_count:  # otherwise a resumed run tries the failed steps again
                self._note(blank._replace(state=DONE, undo=blank.undo if step.undo else ""))
            return None
        yield self._note(self._first_record(blank))
        try:
            value = yield from self._attempts(step, key, variables)
        except Cancelled:
            raise
        except LogctlError as error:
            failed = self._step_records[key]._replace(state=FAILED, error=error.message, succeeded=None)
            yield self._note(failed, full_message(error))
            raise
        attempt = self._step_records[key].attempt
        kept = value if step.register or (step.undo and value == UNCHANGED) else None
        done = self._note(blank._replace(state=DONE, value=kept, attempt=attempt))
        if isinstance(step.kind, ChangeStep):
            done = done._replace(is_unnamed=title == f"{step.kind.noun} {step.kind.verb}")
        if not isinstance(step.kind, TellStep):
            yield done._replace(sentences=("nothing to do", *self._notes.pop(key, ())) if value == UNCHANGED else ())
        return value

    def _first_record(self, blank: PlaybookStepRecord) -> PlaybookStepRecord:
        """An interrupted step continues with its attempt; a step that has failed starts anew."""
        earlier = self._step_records.get(blank.key)
        if earlier is not None and earlier.state == BEGUN:
            return blank._replace(started=earlier.started, attempt=earlier.attempt, succeeded=earlier.succeeded)
        return blank._replace(started=earlier is not None and earlier.started)

    def _attempts(self, step: PlaybookStep, key: str, variables: PlaybookVariables) -> Events:
        """Pass the gate and do the step, again after each failure while retries are left."""
        while True:
            if gate_of(step, has_started=key in self._step_records and self._step_records[key].started):
                yield from pass_gate(self._session, step, key, waits=self._changed)
            try:
                return (yield from self._act(step, key, variables))
            except LogctlError as error:
                record = self._step_records[key]
                if record.attempt > step.retries or not can_retry(error) or self._session.deadline.cancelled:
                    raise
                self._note(record._replace(attempt=record.attempt + 1, error=error.message))
                failed = f"attempt {record.attempt} of {step.retries + 1} failed: {full_message(error)}"
            yield PlaybookRetries(key, f"{failed}; trying again in {step.retry_delay_s:g} s")
            self._now(step.retry_delay_s).deadline.pause(step.retry_delay_s)
            if self._session.deadline.cancelled:
                raise Cancelled(f"the playbook run was cancelled between two attempts of step {step_label(key)}")

    def _note(self, record: PlaybookStepRecord, *sentences: str) -> PlaybookStepChanged:
        self._writes.step(record)
        self._step_records[record.key] = record
        return PlaybookStepChanged(record, sentences)

    def _note_started(self, key: str, started: bool = True) -> None:
        if self._step_records[key].started != started:
            self._note(self._step_records[key]._replace(started=started))

    def _loop(self, step: PlaybookStep, loop: LoopStep, key: str, variables: PlaybookVariables) -> Events:
        begun = None if self._record is None else self._record.items.get(key)
        items = begun
        if items is None:
            items = variables.items(loop, self._now(), self._front.nodes)
            self._writes.items(key, items, variables.shared_fields(loop))
        shape = shape_of_entries(items)
        if len(items) > 1:
            self._repeating_loops.add(f"{key}.{loop.noun}=")
        for prefix, item in keyed_items(key, loop, items):
            inner = variables.inside(loop.variable, item, shape)
            with self._applying_on_failure(step, key):
                yield from self._steps(loop.steps, prefix, inner)

    def _act(self, step: PlaybookStep, key: str, variables: PlaybookVariables) -> Events:
        kind = step.kind
        if isinstance(kind, ChangeStep):
            with explaining_options(kind, self._playbook):
                return (yield from self._change(kind, step.allow, key, variables))
        if isinstance(kind, CheckStep):
            return (
                yield from wait_for_condition(self._session, variables.with_deadline(kind, self._now()), key, variables)
            )
        is_repeated = key.startswith(tuple(self._repeating_loops))
        if isinstance(kind, PauseStep):
            duration_s = variables.duration_s(kind.duration, self._now())
            waiting = self._pause(key, duration_s)
            return (yield from waiting if is_repeated and duration_s < _LONG_PAUSE_S else self._unlocked(key, waiting))
        if isinstance(kind, RemoteStep):
            return (yield from self._remote(step, kind, key, variables))
        if isinstance(kind, ApprovalStep):
            asking = self._approval(with_commands(shown(variables.filled(kind.question, self._now()))))
            yield from asking if is_repeated else self._unlocked(key, asking)
            return True
        assert isinstance(kind, TellStep)
        yield PlaybookTells(with_commands(shown_lines(variables.filled(kind.text, self._now()))))
        return None

    # -- kinds of steps ------------------------------------------------------------------------------------------------

    def _pause(self, key: str, duration_s: float) -> Events:
        """Wait for the duration. A pause that began on this machine keeps its end when the run is resumed."""
        end_s = time.time() + duration_s
        if self._record and not self._record.has_foreign_entries and key in self._record.steps:
            end_s = min(end_s, self._record.steps[key].value or end_s)
        self._note(self._step_records[key]._replace(value=int(end_s) + 1))
        yield from pause(self._session, max(0.0, end_s - time.time()), key)

    def _approval(self, question: str) -> Events:
        yield from ()
        if not self._front.approve(question):
            raise Declined(f"the playbook step was not approved: {question}")

    def _unlocked(self, key: str, waiting: Events) -> Events:
        """Let other playbooks run during a wait, and end the run if a finished step ceased to hold meanwhile."""
        if self._confirmed is None:
            return (yield from waiting)
        earlier = self._drift()
        was_held = self._lock.release()
        yield from waiting
        if was_held:
            yield from self._lock.wait_and_take(key)
        if drift := [entry for entry in self._drift() if entry not in earlier]:
            raise _EndRun(key, drift_refusal(self._writes.run_id, drift), rolls_back=False)

    def _drift(self) -> list[Drift]:
        return find_drift(self._session, self._playbook, self._values, self._whole_record())

    def _change(self, kind: ChangeStep, allow: frozenset[str], key: str, variables: PlaybookVariables) -> Events:
        session = self._now()
        is_repeated = self._record is not None or self._step_records[key].attempt > 1
        earlier = last_plan(self._writes.record, key) if is_repeated else None
        if earlier and earlier.state == DONE:
            return {"changed": True}
        run = taken_up(session, self._writes.record, earlier, self._front.command)
        if run and earlier and earlier.is_foreign:
            refuse_unshown(self._planned, key, run.plan)
        command = None
        if run is None:
            command = kind._replace(arguments=variables.arguments(kind, session))
            origin = Origin(self._front.command, part_of=f"{self._writes.run_id}:{key}")
            run = plan_change(session, written_operation(*command), origin)
        run.plan = run.plan.allowing(*allow)
        run.estimate(warnings_only=True)
        if not self._previewed.issuperset(step.sentence for step in run.plan.steps):
            yield from (PlaybookWarns(key, sentence) for sentence in warning_sentences(run.plan))
        self._refuse_higher_risk(run.plan, key)
        if command is not None:
            yield from self._confirm_unplanned(command, run, key)
        return (yield from self._carry_out(run, key))

    def _refuse_higher_risk(self, plan: Plan, key: str) -> None:
        if plan.risk > self._risk:
            raise StalePlan(
                f"the cluster has changed: the risk of playbook step {step_label(key)} is now "
                f"{plan.risk.name.lower()}, higher than the plan showed, so the step was not started",
                f"run {Command('playbook resume')} to review and confirm the remaining steps",
            )

    def _confirm_unplanned(self, command: ChangeStep, run: ChangeRun, key: str) -> Events:
        """Ask about destructive work that the plan did not show, or warn of that work. Raises Declined."""
        if self._confirmed is None or not (sentences := self._confirmed.unplanned(command, run.plan)):
            return
        check_rules(run.session, run.plan)
        ask, work = self._front.confirm_unplanned, with_units("; ".join(sentences))
        if ask is None:
            yield PlaybookWarns(key, f"the plan did not show this change: {work}")
        elif not ask(f"The confirmed plan did not show this change of step {step_label(key)}: {work}. Go ahead?"):
            raise StepDeclined(
                f"playbook step {step_label(key)} was not started, because this change was not confirmed: {work}"
            )
        run.session.deadline.renew()
        self._confirmed.add(command, run.plan)
        self._writes.unplanned(key, sentences)

    def _allowed_for(self, run: ChangeRun, key: str) -> frozenset[str]:
        """Return the kinds of harm that the operator allows for this step when asked. Raises HarmRefused for others."""
        run.estimate(warnings_only=True)
        allowed: set[str] = set()
        for kind, harms in by_kind(unallowed(run.plan, run.session.allowed)).items():
            question = f"Step {step_label(key)}: {'; '.join(harm_sentences(harms))}. Allow {kind}?"
            if self._front.allow_harm is None or not self._front.allow_harm(question):
                run.check_dry_run(allowed)
            allowed.add(kind)
            run.session.deadline.renew()
        return frozenset(allowed)

    def _carry_out(self, run: ChangeRun, key: str) -> Events:
        if not run.plan.steps and run.origin.resumes is None:
            run.settle(self._allowed_for(run, key))
            self._notes[key] = run.plan.notes
            remaining = (entry for entry in run.plan.consequences if entry.source is Source.ESTIMATE)
            yield from (PlaybookWarns(key, entry.sentence) for entry in remaining)
            return UNCHANGED
        name = name_of(run.plan, self._session.cluster_guard(run.plan.cluster_id).context)
        answer = Confirmation(True, name, allowed=self._allowed_for(run, key))
        self._lock.take()
        self._changed = True
        events = run.events(answer)
        try:
            for event in events:
                if isinstance(event, StepStarted):
                    self._note_started(key)
                if not isinstance(event, Remains):
                    yield PlaybookProgress(key, event)
                elif event.needs_warning(run.plan.consequences):
                    yield PlaybookWarns(key, event.consequence.sentence)
        finally:
            events.close()
        return {"changed": True}

    def _remote(self, step: PlaybookStep, kind: RemoteStep, key: str, variables: PlaybookVariables) -> Events:
        hosts, arguments = variables.filled([kind.hosts, kind.arguments], self._now(), reveals=True)
        work = work_of(kind, hosts, arguments, variables.describe(kind, self._now()))
        assert self._front.nodes is not None, "a front end that runs such steps gives access to nodes"
        self._front.nodes.names(work.hosts)
        self._lock.take()
        self._changed = True
        before = self._step_records[key]
        remote = RemoteStepRun(kind, variables.values, before.succeeded or {})
        self._note_started(key)  # before the work: the process may be killed during it
        try:
            for event in remote.attempt(self._front.nodes, work):
                if isinstance(event, RemoteOutput):
                    yield event
                elif step.retries and event.host in remote.succeeded:
                    record = self._step_records[key] = self._step_records[key]._replace(succeeded=remote.succeeded)
                    self._writes.host_succeeded(
                        record, event.host, remote.succeeded[event.host] if step.register else {}
                    )
        except HostsFailed:
            self._note_started(key, before.started or remote.started)
            raise
        return remote.succeeded

    # -- rollback ------------------------------------------------------------------------------------------------------

    def _take_all_back(self, journal: Journal) -> Events:
        """Undo each step that can be undone. Return why steps stay whose resources have changed since."""
        self._risk, self._confirmed, record = max(Risk), None, self._whole_record()
        plans = PlansToTakeBack(read_history(journal), record)
        for one in steps_to_take_back(self._playbook, record, self._values, plans):
            stays = ""
            if one.step.undo and plans.needs_own_undo(one):
                yield from self._steps(one.step.undo, f"{one.done.key}.undo.", one.variables)
            elif isinstance(one.step.kind, RemoteStep):
                stays = NO_UNDO
            else:
                stays = yield from self._change_back(one, plans)
            state = STAYS if stays else TAKEN_BACK
            is_unchanged = not plans.needs_own_undo(one) and not plans.has_any(one.done.key)
            remark = stays or ("the step left no change to undo" if is_unchanged else "")
            yield self._note(one.done._replace(state=state, error=stays), *filter(None, [remark]))
        return plans.stale

    def _change_back(self, one: StepToTakeBack, plans: PlansToTakeBack) -> Events:
        """Take back the plans of a step; returns why something stays as it is."""
        stays = [one.stays] if one.stays else []
        for plan in plans.of(one.done.key):
            origin = Origin(self._front.command, undoes=plan.plan_id, part_of=f"{self._writes.run_id}:{one.done.key}")
            try:
                if one.has_no_undo:
                    raise OperationFailed(NO_UNDO)
                run = plan_change(self._now(), UndoPlan(plan), origin)
            except GateRefusal:
                raise  # the step can be undone once the gate is open
            except (Declined, OperationFailed, StalePlan) as error:
                plans.leave(plan, error)
                stays.append(error.message)
                continue
            if plan.is_foreign:
                refuse_unshown(self._planned, one.done.key, run.plan)
            yield from self._carry_out(run, one.done.key)
            stays.extend(entry.sentence for entry in run.plan.not_undone)
        return "; ".join(dict.fromkeys(stays))


class _Ending:
    """Writes down how a run has ended, however that was."""

    def __init__(self, writes: RunJournal) -> None:
        self._writes = writes
        self.outcome = ""

    def __enter__(self) -> _Ending:
        return self

    def __exit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        if error is None:
            self._writes.ended(self.outcome or DONE)
        elif isinstance(error, LogctlError) and not isinstance(error, Cancelled):
            self._writes.ended(self.outcome or FAILED, error)
        else:
            self._writes.ended("interrupted")
