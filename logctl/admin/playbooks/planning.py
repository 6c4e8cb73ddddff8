"""Plans a whole playbook without touching anything: each step against the cluster as the steps before it will leave it.

The plan is a forecast. A wait, an approval, a remote step and a change of nodes leave the cluster in a state that no
projection knows, and the projection of other changes is incomplete. A step behind these is never refused, skipped or
called unnecessary because of the cluster's state: it is planned when it is reached, and is confirmed with its highest
risk. A wrong argument, host or expression is refused wherever it stands.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Any, Final, NamedTuple

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.executor import validate_plan
from logctl.admin.changes.operation import Operation, Plan, Step, Unresolved, merge_plans
from logctl.admin.changes.registry import find, written_operation
from logctl.admin.changes.risk import Risk
from logctl.admin.contexts.session import Session
from logctl.admin.effects.safeguards import with_safeguards
from logctl.admin.expressions.expressions import FaultyExpression, names_in, shown
from logctl.admin.expressions.shapes import shape_of_entries
from logctl.admin.listings.units import duration_text
from logctl.admin.playbooks.begun_plans import last_plan, taken_up
from logctl.admin.playbooks.messages import with_commands
from logctl.admin.playbooks.model import (
    CONTINUE,
    ITEM,
    MACHINE,
    ApprovalStep,
    ChangeStep,
    CheckStep,
    LoopStep,
    PauseStep,
    Playbook,
    PlaybookStep,
    RemoteStep,
    TellStep,
    default_title,
    gate_of,
    only_reads,
    only_reports,
    skipped_value,
    step_label,
)
from logctl.admin.playbooks.option_hints import explaining_options
from logctl.admin.playbooks.projection import Projection, can_affect
from logctl.admin.playbooks.remote_nodes import NodeAccess, host_names
from logctl.admin.playbooks.retries import can_retry
from logctl.admin.playbooks.runs import PlaybookRecord
from logctl.admin.playbooks.variables import PlaybookVariables, keyed_items
from logctl.admin.runner import resolved, with_saved_deletions
from logctl.common.errors import DeadlineExceeded, LogctlError, OperationFailed, Unreachable, UsageError
from logctl.common.patterns import matches

CHANGES: Final = "changes"
NOTHING: Final = "nothing to do"
SKIPPED: Final = "skipped"
LATER: Final = "planned when it is reached"
REFUSED: Final = "refused"
CHECKED: Final = "check"
PAUSED: Final = "pause"
REMOTE: Final = "remote"
ASKED: Final = "approval"
TOLD: Final = "report"
OVER: Final = "done"
HOLDS: Final = "holds now"
_PLACING_VERBS: Final = ("drain", "undrain", "decommission", "fill", "demote")
_DELETING_ARGUMENTS: Final = {
    "partition elect": (("unclean",), Risk.SAFE),
    "topic alter": (("config", "delete_config"), Risk.DISRUPTIVE),
    "node restart": (("settings", "unset"), Risk.DISRUPTIVE),
}
"""By command: the arguments that make the command destructive, and the command's risk without them."""


class PlannedStep(NamedTuple):
    """One step of the preview. `state`: one of the constants above. `sentences`: what it would do, or why not.
    `command`: the step's change with its arguments evaluated, where these are known. `was_skipped`: the run that is
    continued has skipped the step, whose state is OVER. `is_forecast`: earlier steps may change its consequences."""

    key: str
    title: str
    state: str
    sentences: tuple[str, ...] = ()
    plan: Plan | None = None
    risk: Risk = Risk.SAFE
    command: ChangeStep | None = None
    was_skipped: bool = False
    is_forecast: bool = False


class PlaybookPlan(NamedTuple):
    """The whole preview. `record`: the run that is resumed or rolled back."""

    playbook: Playbook
    steps: tuple[PlannedStep, ...]
    cluster_id: str | None
    record: PlaybookRecord | None = None

    @property
    def is_taken_over(self) -> bool:
        """Return whether the plan rests on entries of other machines."""
        return self.record is not None and self.record.has_foreign_entries

    @property
    def refusals(self) -> tuple[PlannedStep, ...]:
        return tuple(one for one in self.steps if one.state == REFUSED)

    @property
    def consequences(self) -> tuple[Consequence, ...]:
        """The doubts about the run and the playbook's text, and the consequences of each step with the step's label."""
        return (
            *(warning("run-in-doubt", text) for text in (self.record.warnings if self.record else ())),
            *(warning("playbook-text", text) for text in self.playbook.warnings),
            *(
                entry._replace(label=f"Step {step_label(step.key)}", message=entry._replace(advice="").sentence)
                for step in self.steps
                if step.plan is not None
                for entry in step.plan.consequences
            ),
        )

    def whole(self, verb: str = "run") -> Plan:
        """All changes as one plan, which the context's guard decides about."""
        plans = [one.plan for one in self.steps if one.plan is not None]
        later = (Step("playbook", one.title, {}, one.risk) for one in self.steps if one.state in (LATER, REMOTE))
        parts = (*plans, Plan("", steps=tuple(later)))
        merged = merge_plans(f"{verb} playbook {self.playbook.name}", parts)
        whole = Plan(merged.title, merged.changes, merged.steps, cluster_id=self.cluster_id)
        decided = (
            one.plan._replace(consequences=()) if one.is_forecast else one.plan for one in self.steps if one.plan
        )
        return whole._replace(consequences=self.consequences, is_taken_over=self.is_taken_over, stages=tuple(decided))


class PlaybookPlanner:
    """Plans step by step. `record`: a run that was begun, whose finished steps are left out. `nodes`: knows the hosts
    that steps can name."""

    def __init__(self, session: Session, record: PlaybookRecord | None = None, nodes: NodeAccess | None = None) -> None:
        self._session = session
        self._record = record
        self._nodes = nodes
        self._playbook: Playbook
        self.projection = Projection(session)
        self._unforeseen = ""
        """The key of the last step so far whose effect on the cluster is not projected."""
        self._projected = ""
        """The key of the last step so far whose changes are in the projection."""

    def whole(self, playbook: Playbook, values: dict[str, Any]) -> PlaybookPlan:
        """Raises Unreachable when no broker answers."""
        self._playbook = playbook
        variables = PlaybookVariables(values, self.projection)
        steps = tuple(self._steps(playbook.steps, "", variables))
        return PlaybookPlan(
            playbook, steps, self._session.cluster.refresh(self._session.deadline).cluster_id, self._record
        )

    def undo_steps(self, playbook: Playbook, step: PlaybookStep, key: str, values: dict[str, Any]) -> list[PlannedStep]:
        """Plan the steps in a step's `undo`."""
        self._playbook = playbook
        if self.projection:
            self._projected = self._projected or key
        return list(self._steps(step.undo or (), f"{key}.undo.", PlaybookVariables(values, self.projection)))

    def plan(self, operation: Operation | Unresolved, *, validates: bool = False) -> Plan:
        """The plan of one operation after those planned before. `validates`: the cluster checks the plan as in a dry
        run, unless earlier steps can alter the result."""
        operation = resolved(operation, self._session)
        wants = operation.wants()
        snapshot = self.projection.observe(wants)
        plan = operation.plan(snapshot)
        plan = plan._replace(cluster_id=plan.cluster_id or snapshot.cluster_id)
        plan = self.projection.assess(with_safeguards(plan, self._session))
        if validates and not self._unforeseen and not (self._projected and can_affect(self.projection.after, wants)):
            plan = plan.with_consequences(validate_plan(plan, self._session))
        self.projection.add(plan)
        return with_saved_deletions(plan, self._session)

    # -- steps ---------------------------------------------------------------------------------------------------------

    def _steps(self, steps: Sequence[PlaybookStep], prefix: str, variables: PlaybookVariables) -> Iterator[PlannedStep]:
        for number, step in enumerate(steps, 1):
            key = f"{prefix}{number}"
            if self._record is not None and self._record.is_over(key):
                done = self._record.steps[key]
                yield PlannedStep(key, done.title, OVER, was_skipped=done.state == SKIPPED)
                if step.register:
                    variables.values[step.register] = done.value
                continue
            yield from self._step(step, key, variables)

    def _step(self, step: PlaybookStep, key: str, variables: PlaybookVariables) -> Iterator[PlannedStep]:
        title = step.title if isinstance(step.title, str) else default_title(step.kind)
        started = self._record is not None and self._record.has_started(key)
        read = [step.title, None if started else step.when, *_read_by(step)]
        if gate_of(step, has_started=started) and (self._record is not None or self._projected):
            self._unforeseen = self._unforeseen or key  # the gate is waited for
        behind = self._unforeseen or self._projected
        try:
            if not variables.unknown_in(step.title):
                title = shown(variables.filled(step.title, self._session))
            if unknown := variables.unknown_in(read):
                names = ", ".join(f"`{name}`" for name in unknown)
                reason = f"needs the results of earlier steps: {names}"
                yield self._later(step, key, title, variables, reason)
                return
            if step.when is not None and not started and not variables.truth(step.when, self._session):
                yield self._skipped(step, key, title, variables)
            elif isinstance(step.kind, LoopStep):
                yield from self._loop(step, step.kind, key, title, variables)
            else:
                yield _with_retries(self._planned(step, key, title, variables), step)
        except LogctlError as error:
            may_pass = behind and variables.reads_cluster(read) and not isinstance(error, FaultyExpression)
            if may_pass and not self._session.deadline.cancelled:
                self._session.deadline.renew()
                may_fail = f"may fail: {error.message}"
                yield self._later(step, key, title, variables, _depends(behind, key), may_fail)
            elif isinstance(error, Unreachable | DeadlineExceeded):
                raise
            else:
                yield PlannedStep(key, title, REFUSED, tuple(filter(None, (error.message, error.hint))))

    def _skipped(self, step: PlaybookStep, key: str, title: str, variables: PlaybookVariables) -> PlannedStep:
        assert step.when is not None
        if (self._unforeseen or self._projected) and variables.reads_cluster(step.when):
            reason = "not needed now; decided when the step is reached"
            return self._later(step, key, title, variables, reason)
        if step.register:
            variables.values[step.register] = skipped_value(step)
        return PlannedStep(key, title, SKIPPED)

    def _loop(
        self, step: PlaybookStep, loop: LoopStep, key: str, title: str, variables: PlaybookVariables
    ) -> Iterator[PlannedStep]:
        begun = None if self._record is None else self._record.items.get(key)
        items = variables.items(loop, self._session, self._nodes) if begun is None else begun
        reads_cluster = loop.noun not in (MACHINE, ITEM) or variables.reads_cluster([loop.source, loop.where])
        is_fixed = begun is not None or not reads_cluster
        behind = "" if is_fixed else self._unforeseen or self._projected
        if not items and behind:
            yield self._later(step, key, title, variables, _depends(behind, key))
        elif not items:
            yield PlannedStep(key, title, NOTHING, (f"no {loop.noun} is selected",))
        shape = shape_of_entries(items)
        for prefix, item in keyed_items(key, loop, items):
            inner = variables.inside(loop.variable, item, shape, is_forecast=bool(behind))
            for planned in self._steps(loop.steps, prefix, inner):
                if planned.state == REFUSED and step.on_failure == CONTINUE:
                    failure = f"would fail, and the loop would go on to the next item: {planned.sentences[0]}"
                    yield planned._replace(state=CHECKED, sentences=(failure,))
                    break
                yield planned

    def _planned(self, step: PlaybookStep, key: str, title: str, variables: PlaybookVariables) -> PlannedStep:
        kind = step.kind
        if isinstance(kind, ChangeStep):
            with explaining_options(kind, self._playbook):
                return self._change(step, kind, key, title, variables)
        if step.register:
            variables.unknown.add(step.register)
        if isinstance(kind, CheckStep):
            return self._check(step, variables.with_deadline(kind, self._session), key, title, variables)
        if isinstance(kind, PauseStep):
            duration = duration_text(variables.duration_s(kind.duration, self._session) * 1000)
            self._unforeseen = key
            return PlannedStep(key, title, PAUSED, (duration,))
        if isinstance(kind, RemoteStep):
            return self._remote(kind, key, title, variables)
        if isinstance(kind, ApprovalStep):
            self._unforeseen = key
            return PlannedStep(
                key, title, ASKED, (with_commands(shown(variables.filled(kind.question, self._session))),)
            )
        assert isinstance(kind, TellStep)
        if self._unforeseen or self._projected:
            self._try_text(kind, variables)
        return PlannedStep(key, title, TOLD)

    def _try_text(self, kind: TellStep, variables: PlaybookVariables) -> None:
        """Raise FaultyExpression for a text that would fail after the changes before it."""
        try:
            variables.filled(kind.text, self._session)
        except FaultyExpression:
            raise
        except LogctlError:
            self._session.deadline.renew()

    def _remote(self, kind: RemoteStep, key: str, title: str, variables: PlaybookVariables) -> PlannedStep:
        hosts = host_names(variables.filled(kind.hosts, self._session))
        if self._nodes is not None:
            self._nodes.names(hosts)
        arguments = variables.describe(kind, self._session)
        if kind.verb != "read":
            self._unforeseen = key
        sentence = f"{kind.verb} on {', '.join(hosts)}{' as root' if kind.sudo else ''}: {arguments}"
        return PlannedStep(key, title, REMOTE, (sentence,), risk=Risk.DISRUPTIVE)

    def _check(
        self, step: PlaybookStep, kind: CheckStep, key: str, title: str, variables: PlaybookVariables
    ) -> PlannedStep:
        waits = (f"waits up to {duration_text(kind.deadline_s * 1000)}",) if kind.deadline_s else ()
        behind = self._unforeseen or self._projected
        if kind.query is not None and (behind or waits):
            return self._checked_later(key, title, waits)  # the query may read whole topics
        variables = variables.with_rows(kind, self._session)
        holds = variables.truth(kind.condition, self._session)  # also for a forecast, which shows the error
        if behind and variables.reads_cluster(kind.condition):
            return self._checked_later(key, title, waits)
        state = HOLDS if holds else "does not hold now"
        if not holds and waits:
            self._unforeseen = key
        elif not (holds or self.projection or step.on_failure == CONTINUE):
            otherwise = "" if kind.otherwise is None else shown(variables.filled(kind.otherwise, self._session))
            return PlannedStep(key, title, REFUSED, (with_commands(otherwise) or f'the check "{title}" does not hold',))
        return PlannedStep(key, title, CHECKED, (state, *(() if holds else waits)))

    def _checked_later(self, key: str, title: str, waits: tuple[str, ...]) -> PlannedStep:
        if waits:
            self._unforeseen = key
        return PlannedStep(key, title, CHECKED, waits or ("checked when the step is reached",))

    def _change(
        self, step: PlaybookStep, kind: ChangeStep, key: str, title: str, variables: PlaybookVariables
    ) -> PlannedStep:
        command = kind._replace(arguments=variables.arguments(kind, self._session))
        operation = written_operation(*command)
        operation.check()
        behind = self._unforeseen
        if _reads_placement(command, self.projection.grown_topics):
            behind = behind or self._projected  # the brokers of the new partitions are only assumed
        try:
            plan = (self._left_of(key) or self.plan(operation, validates=True)).allowing(*step.allow)
        except LogctlError as error:
            if not (reasons := self._reasons_to_wait(step, key, operation, error)):
                raise
            self._session.deadline.renew()
            return self._later(step, key, title, variables, *reasons)
        if behind and not plan.steps:
            return self._later(step, key, title, variables, _depends(behind, key))
        if step.register and behind:
            variables.unknown.add(step.register)
        elif step.register:
            variables.values[step.register] = {"changed": bool(plan.steps)}
        if not plan.steps:
            return PlannedStep(key, title, NOTHING, plan.notes, plan)
        self._projected = key
        if kind.noun == "node":
            self._unforeseen = key
        planned = PlannedStep(key, title, CHANGES, tuple(one.sentence for one in plan.steps), plan, plan.risk, command)
        return _as_forecast(planned, plan) if behind else planned

    def _reasons_to_wait(
        self, step: PlaybookStep, key: str, operation: Operation | Unresolved, error: LogctlError
    ) -> tuple[str, ...]:
        """Why the refusal of a change is not final; empty if it is."""
        if self._session.deadline.cancelled:
            return ()
        if self._projected and (
            isinstance(operation, Unresolved) or can_affect(self.projection.after, operation.wants())
        ):
            return (_depends(self._unforeseen or self._projected, key),)  # the error may describe the projection
        at_present = f"would be refused now: {error.message}"
        if self._unforeseen:
            return _depends(self._unforeseen, key), at_present
        may_fail = step.on_failure == CONTINUE or (step.retries and can_retry(error))
        return (at_present,) if may_fail and not isinstance(error, Unreachable) else ()

    def _left_of(self, key: str) -> Plan | None:
        """Of the plan that the step had begun when the run was interrupted."""
        if self._record is None or key not in self._record.steps:
            return None
        run = taken_up(self._session, self._record, last_plan(self._record, key))
        if run is None:
            return None
        self.projection.add(run.plan)
        return run.plan

    def _later(
        self, step: PlaybookStep, key: str, title: str, variables: PlaybookVariables, *reasons: str
    ) -> PlannedStep:
        if step.register:
            variables.unknown.add(step.register)
        if only_reports((step,)):
            return PlannedStep(key, title, TOLD)
        self._unforeseen = key
        state = CHECKED if only_reads((step,)) else LATER
        return PlannedStep(key, title, state, reasons, risk=worst([step]), command=self._fixed_command(step, variables))

    def _fixed_command(self, step: PlaybookStep, variables: PlaybookVariables) -> ChangeStep | None:
        """Return the step's change if its arguments depend neither on facts nor on results that are still unknown."""
        if isinstance(step.kind, ChangeStep) and names_in(step.kind.arguments) <= variables.values.keys():
            with suppress(OperationFailed):  # the step's `when` may rule out the values that fail
                return step.kind._replace(arguments=variables.arguments(step.kind, self._session))
        return None


def _reads_placement(command: ChangeStep, topics: set[str]) -> bool:
    """Return whether the plan of a change can depend on which brokers hold the partitions of these topics."""
    noun, verb, arguments = command
    sets_factor = (noun, verb) == ("topic", "alter") and arguments.get("replication_factor")
    if not (sets_factor or noun in ("partition", "reassign") or verb in _PLACING_VERBS):
        return False
    named = arguments.get("topic") or (noun != "topic" and arguments.get("partitions")) or [*topics]
    names = named if isinstance(named, list | tuple) else [named]
    return any(str(name).partition(":")[0] in topics for name in names)


def _as_forecast(planned: PlannedStep, plan: Plan) -> PlannedStep:
    """Return the step as a forecast. Its harms are decided when the step is reached, so they do not refuse the run."""
    forecast = tuple(entry._replace(message=f"forecast: {entry.message}") for entry in plan.consequences)
    sentences = (*planned.sentences, "a forecast, planned again when the step is reached")
    return planned._replace(sentences=sentences, plan=plan._replace(consequences=forecast), is_forecast=True)


def _with_retries(planned: PlannedStep, step: PlaybookStep) -> PlannedStep:
    if not step.retries or planned.state == NOTHING:
        return planned
    attempts = f"the step makes up to {step.retries + 1} attempts, {step.retry_delay_s:g} s apart"
    return planned._replace(sentences=(*planned.sentences, attempts))


def _depends(earlier_key: str, key: str) -> str:
    if earlier_key == key:
        return "depends on the health checks in the step's `gate`"
    return f"depends on step {step_label(earlier_key)}"


def refuse_other_context(session: Session, playbook: Playbook) -> None:
    """Raises UsageError where the playbook's `contexts` exclude the session's context."""
    context = session.context or ""
    if playbook.contexts and not matches(context, playbook.contexts):
        here = f"the context is {context}" if context else "no context is selected"
        raise UsageError(
            f"playbook {playbook.name} may run only in contexts {', '.join(playbook.contexts)}, but {here}",
            "use -C to select a context that the playbook allows",
        )


def _read_by(step: PlaybookStep) -> list[Any]:
    """The values of a step that its plan reads."""
    kind = step.kind
    if isinstance(kind, LoopStep):
        return [kind.source, kind.where]
    if isinstance(kind, CheckStep):
        return [kind.condition, kind.deadline_template, *(kind.query.values if kind.query else ())]
    return [value for value in kind if not isinstance(value, str)]


def worst(steps: Sequence[PlaybookStep]) -> Risk:
    """Return the most that these steps can cost, as the registry declares it."""
    found = [Risk.SAFE]
    for step in steps:
        if isinstance(step.kind, ChangeStep):
            found.append(_highest_risk(step.kind))
        elif isinstance(step.kind, RemoteStep):
            found.append(Risk.DISRUPTIVE)
        elif isinstance(step.kind, LoopStep):
            found.append(worst(step.kind.steps))
    return max(found)


def _highest_risk(step: ChangeStep) -> Risk:
    """Return the command's declared risk, or a lower risk if the step lacks the arguments that can delete records."""
    change = find(step.noun, step.verb)
    if change.name in _DELETING_ARGUMENTS:
        names, risk_without = _DELETING_ARGUMENTS[change.name]
        if not any(step.arguments.get(name) for name in names):
            return risk_without
    return change.risk
