"""One change from its plan to its verification, for every front end: nothing here prints or asks.

    run = plan_or_continue(session, operation)    or `plan_undo`, `plan_resume`, or `resume_plan` for a plan file
    run.plan                                      the steps that are left, to be shown
    run.validate()                                has the cluster check them
    run.guard_decision(answer)                    what must be confirmed, if anything
    for event in run.events(answer): ...          executes and verifies

`cancel` may be called from another thread. No further step is begun then, and the one under way is not waited for; the
journal keeps the change as interrupted, so that it can be resumed or undone.
"""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Collection, Generator, Iterable, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Final, NamedTuple, Protocol, runtime_checkable

from logctl.admin.changes.consequence import NOT_UNDONE, Severity, Source, distinct, warning
from logctl.admin.changes.consequence_classes import kind_rows
from logctl.admin.changes.events import Event, HandedOver, ItemFailed, Progressed, Unjournalled
from logctl.admin.changes.executor import Recorder, execute, validate_plan
from logctl.admin.changes.guard import (
    GuardDecision,
    GuardInputs,
    GuardVerdict,
    HarmRefused,
    RulesCheck,
    allow_hint,
    decide,
    harm_refusal,
    rules_refusal,
    unallowed,
)
from logctl.admin.changes.operation import (
    SAVE_FIRST,
    DeletionBackup,
    Operation,
    Plan,
    Unresolved,
    refuse_other_services,
)
from logctl.admin.changes.resource_kinds import plan_kinds
from logctl.admin.changes.skipped import reporting_skipped, skipped_changes, without_skipped
from logctl.admin.changes.snapshot import Resource, Snapshot, SnapshotRequest, observe
from logctl.admin.changes.state_check import Remaining, remaining, vanished_warnings
from logctl.admin.contexts.protection import backup_stores, only_backup_store
from logctl.admin.contexts.session import Session
from logctl.admin.contexts.target import ClusterTarget, is_read_only_shell, recorded_target, refuse_empty_variables
from logctl.admin.effects.assessment import as_assessed, assess
from logctl.admin.effects.safeguards import with_safeguards
from logctl.admin.journal.recorded_clusters import refuse_other_cluster
from logctl.admin.journal.team_topics import discover_ahead, may_be_shared
from logctl.admin.plugins import hooks, service_commands
from logctl.admin.rules.plan_check import rules_check
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import (
    Cancelled,
    DeadlineExceeded,
    Declined,
    LogctlError,
    StalePlan,
    Unreachable,
    UsageError,
)

if TYPE_CHECKING:
    from logctl.admin.journal.history import JournalledPlan
    from logctl.admin.rules.rules_file import SiteRules


class Confirmation(NamedTuple):
    """The operator's confirmation of the change: `yes`, or the `name` that a guarded context asks for. `can_ask`: there
    is a terminal for questions. `allowed`: the kinds of harm that --allow or an answer has allowed."""

    yes: bool = False
    name: str | None = None
    can_ask: bool = False
    allowed: frozenset[str] = frozenset()


class Origin(NamedTuple):
    """Where a change comes from, for the journal. `command`: the words that asked for it; `resumes` and `undoes`: the
    id of the plan that the change continues or undoes. `part_of`: the playbook's run and step."""

    command: str = ""
    resumes: str | None = None
    undoes: str | None = None
    part_of: str | None = None


UNNAMED: Final = Origin()


@runtime_checkable
class _Continuable(Protocol):
    """An operation that continues its interrupted plan when the command is repeated."""

    def interrupted(self, session: Session) -> JournalledPlan | None: ...


class ChangeRun:
    """One run of a plan. `plan` has the due steps of `whole_plan`; `origin` is written to the journal."""

    def __init__(self, session: Session, plan: Plan, origin: Origin = UNNAMED, left: Remaining | None = None) -> None:
        self.session = session
        self.origin = origin
        self.plan = plan if left is None else _due_part(plan, left)
        self.whole_plan = plan
        self.step_numbers: Sequence[int] = ()
        """For steps that were planned again, their numbers in the plan that is resumed."""
        self._left = left
        self._was_asked = False

    @property
    def due_numbers(self) -> Sequence[int]:
        """The number in `whole_plan` of each step of `plan`."""
        return self._left.steps if self._left else range(len(self.plan.steps))

    def validate(self) -> None:
        """Have the cluster check the steps without doing them, where it can. Raises what it would refuse."""
        doubts = validate_plan(self.whole_plan, self.session, self._left)
        self.estimate()
        self.plan = self.plan.with_consequences(doubt._replace(source=Source.ESTIMATE) for doubt in doubts)

    def estimate(self, *, warnings_only: bool = False) -> None:
        """Add the estimates to the plan: all for a preview, or only the warnings, which cost fewer requests."""
        lowest = Severity.WARNING if warnings_only and self.plan.steps else Severity.NOTE
        if self.plan.estimated is None or self.plan.estimated > lowest:
            from logctl.admin.effects.estimates import consequences_of

            estimates = consequences_of(self.plan, self.session, warnings_only=warnings_only)
            self.plan = self.plan.with_estimates(estimates, lowest)

    def check_dry_run(self, allowed: Collection[str]) -> None:
        """Raise Declined if the site's rules or the plan's consequences would refuse the plan."""
        self.estimate(warnings_only=True)
        check_dry_run(self.session, self.plan, allowed)

    def allow_all(self) -> None:
        """Allow every kind of harm, and skip the estimates. This is for Apache Kafka's scripts, which keep Apache's
        behaviour, and for building a temporary cluster; no option of a command leads here."""
        self.plan = self.plan.allowing(*kind_rows())._replace(estimated=Severity.WARNING)

    def settle(self, allowed: Collection[str] = ()) -> None:
        """Conclude a plan without steps. Raises HarmRefused if its aim is not met."""
        self.check_dry_run(allowed)
        self.conclude()

    def guard_decision(self, answer: Confirmation) -> GuardDecision:
        """Return whether the change may run, must be confirmed first, or is refused."""
        self.estimate(warnings_only=True)
        decision = guard_decision(self.session, self.plan, answer)
        self._was_asked |= decision.verdict in (GuardVerdict.ASK, GuardVerdict.ASK_NAME)
        return decision

    def events(self, answer: Confirmation) -> Generator[Event]:
        """Execute the steps and verify them, yielding what happens. Raises Declined when the answer does not confirm
        them, Cancelled after `cancel`, and otherwise as `execute`."""
        session = self.session._replace(allowed=self.session.allowed | answer.allowed | self.plan.allowed)
        if session.deadline.cancelled:
            raise Cancelled("the operation was cancelled; nothing was changed")
        decision = GuardDecision(GuardVerdict.GO)
        if self.plan.steps:
            decision = self.guard_decision(answer._replace(can_ask=False))
        refuse(decision)
        if self._was_asked:
            session.deadline.renew()  # the time that the operator took for the answer does not count
        recorder = self._recorder(decision.broken_rules, session.allowed)
        if recorder is None:
            yield Unjournalled(
                "LOGCTL_JOURNAL=off: this change is not in the audit journal, and cannot be resumed or undone"
            )
        for kind in plan_kinds(self.plan):
            if kind.before_steps:
                kind.before_steps(self.plan, session)
        assessed = self.whole_plan._replace(consequences=self.plan.consequences)
        try:
            yield from execute(assessed, session, run_health_checks, recorder, self._left)
        except (DeadlineExceeded, Unreachable) as error:
            if session.deadline.cancelled:
                raise Cancelled("the operation was cancelled; nothing was changed") from error
            raise
        self.conclude()
        if self.plan.undoes and self.plan.refusal:
            raise self.plan.refusal  # the undo has left a part out

    def conclude(self) -> None:
        """Record a success, also of a plan without steps, and close the team's work that the success has settled."""
        for kind in plan_kinds(self.plan):
            if kind.after_success:
                kind.after_success(self.plan, self.session)
        if undone_id := self.origin.undoes or self.plan.undoes:
            from logctl.admin.state.pruned import restore_pruned_records

            restore_pruned_records(self.session.cluster, self.whole_plan, undone_id)
        if may_be_shared(self.session.cluster):
            from logctl.admin.team.closing import close_settled

            close_settled(self.session, self.whole_plan, self.origin.resumes or self.origin.undoes)

    def start(self, answer: Confirmation) -> dict[Resource, LogctlError]:
        """Execute the steps until the cluster continues by itself, and stop watching. Returns the cluster's refusals
        until then; raises as `events` for any other failure."""
        events = self.events(answer)
        refused: dict[Resource, LogctlError] = {}
        try:
            for event in events:
                if isinstance(event, ItemFailed):
                    refused[event.resource] = event.error
                elif isinstance(event, Progressed):
                    with suppress(StopIteration):
                        events.throw(HandedOver())
        except LogctlError:
            if not refused:
                raise
        return refused

    def cancel(self) -> None:
        """Stop as soon as possible."""
        self.session.deadline.cancel()

    def _recorder(self, broken_rules: tuple[str, ...], allowed: frozenset[str]) -> Recorder | None:
        if os.environ.get("LOGCTL_JOURNAL", "").lower() in ("off", "no", "0"):
            if broken_rules:
                message = "the rules cannot be overridden without the audit journal, which keeps the reason"
                raise Declined(message, "unset LOGCTL_JOURNAL")
            return None
        from logctl.admin.journal.journal import Invocation
        from logctl.admin.journal.journals import journal_to_write

        session, target = self.session, self.session.target
        circumstances = Invocation(
            command=_journalled_command(self.origin.command),
            context=session.context,
            bootstrap=target.bootstrap or ",".join(map(str, session.cluster.client.bootstrap)),
            command_config=None if target.command_config is None else os.path.abspath(target.command_config),
            undoes=self.origin.undoes,
            part_of=self.origin.part_of,
            brokers=session.cluster.some_addresses(),
            override_reason=target.override_rules,
            broken_rules=broken_rules,
            allowed=tuple(sorted({entry.kind for entry in self.plan.consequences if entry.refuses} & allowed)),
        )
        journal = journal_to_write(session, self.whole_plan)
        if self.origin.resumes is not None:
            return journal.resume(self.origin.resumes, circumstances, self.step_numbers)
        plan = self.whole_plan._replace(allowed=allowed)
        if self.origin.undoes:  # see `JournalledPlan.not_undone`
            rest = (entry.sentence for entry in plan.consequences if entry.severity and entry.kind != NOT_UNDONE)
            plan = plan._replace(consequences=plan.not_undone, summary=(*plan.summary, *rest))
        return journal.begin(plan, circumstances)


def plan_change(session: Session, operation: Operation | Unresolved, origin: Origin = UNNAMED) -> ChangeRun:
    """Observe the cluster, plan the operation, and assess the plan."""
    operation = resolved(operation, session)
    wants = operation.wants()
    if not wants.needs_no_broker:
        discover_ahead(session.cluster, session.deadline)
    snapshot = observe(session, wants)
    plan = _planned(operation, snapshot, session)
    return _assessed(ChangeRun(session, plan, origin), wants, snapshot)


def resolved(operation: Operation | Unresolved, session: Session) -> Operation:
    """Check the arguments, and return the operation with the answers that it needs before planning."""
    operation.check()
    if isinstance(operation, Unresolved):
        operation = operation.resolve(session)
        operation.check()
    return operation


def _planned(operation: Operation, snapshot: Snapshot, session: Session) -> Plan:
    """Return the operation's plan, bound to its cluster and completed by the kinds of its steps."""
    began_s = time.monotonic()
    plan = operation.plan(snapshot)
    session.deadline.extend(time.monotonic() - began_s)  # the timeout is for the cluster, not for the planner
    if plan.cluster_id is None:
        plan = plan._replace(cluster_id=snapshot.cluster_id)
    if snapshot.services:
        plan = plan._replace(services=snapshot.services, service_ids=snapshot.service_ids)
    for kind in plan_kinds(plan):
        if kind.check_new_plan:
            plan = kind.check_new_plan(plan, session)
    return with_saved_deletions(with_safeguards(plan, session), session)


def with_saved_deletions(plan: Plan, session: Session) -> Plan:
    """Return the plan in which records are saved before their deletion, if a backup store is configured."""
    if backup_stores(session.target, session.connection_settings):
        for backup in hooks(lambda plugin: plugin.deletion_backup, DeletionBackup):
            plan = backup.amend_plan(plan, session)
    return plan


def plan_or_continue(session: Session, operation: Operation | Unresolved, origin: Origin = UNNAMED) -> ChangeRun:
    """Continue the operation's interrupted plan, if the journal has such a plan and it is not stale. Otherwise plan the
    operation anew. Another machine's plan is never continued here: -y confirms the command, not a plan that may be
    forged."""
    if isinstance(operation, _Continuable):
        operation.check()
        if (record := operation.interrupted(session)) is not None and not record.is_foreign:
            with suppress(StalePlan):
                run = plan_resume(session, record, origin)
                session.front_end.note(f"continuing the interrupted plan {record.plan_id} from the audit journal")
                return run
    return plan_change(session, operation, origin)


def journalled_target(given: ClusterTarget, record: JournalledPlan) -> ClusterTarget:
    """Return the cluster and the services on which to resume or undo a plan: those given, or else the plan's own.
    Another machine's plan selects nothing."""
    if record.is_foreign:
        return given
    services = record.document.get("services") or {}
    given = given._replace(services={**services, **given.services}, broker_optional=bool(services))
    return recorded_target(given, record)


def plan_undo(session: Session, record: JournalledPlan, origin: Origin = UNNAMED) -> ChangeRun:
    """Plan the undo of a plan of the journal. Raises Declined if that plan is running or was undone, and otherwise as
    `refuse_left_settings` and `UndoPlan.plan`."""
    from logctl.admin.journal.undo import UndoPlan
    from logctl.admin.team.left_settings import refuse_left_settings

    record.refuse_unsettled("undone")
    refuse_left_settings(record, session)
    skipped = skipped_changes(record.plan(), session)
    store = only_backup_store(session.target, session.connection_settings)
    undo: Operation = UndoPlan(record.without(skipped), session.target, store)
    return plan_change(session, reporting_skipped(undo, skipped), origin._replace(undoes=record.plan_id))


def plan_resume(session: Session, record: JournalledPlan, origin: Origin = UNNAMED) -> ChangeRun:
    """Plan the rest of a plan of the journal, with a note if no step is left. Raises Declined if that plan is running
    or was undone, and otherwise as `resume_plan`."""
    record.refuse_unsettled("resumed")
    run = resumed_run(session, record, origin._replace(resumes=record.plan_id))
    if not run.plan.steps:
        run.plan = run.plan._replace(notes=(f"every step of plan {record.plan_id} in the audit journal is done",))
    elif record.moves_replicas:
        from logctl.admin.moves.journalled import restart_warnings

        restarted = restart_warnings(record, run.plan, session.cluster, session.deadline)
        run.plan = run.plan.with_consequences(restarted)
    if run.plan.steps and record.is_of_state_files:
        from logctl.admin.effects.managed_values import superseded_apply

        run.plan = run.plan.with_consequences(superseded_apply(run.plan, record.at, session))
    return run


def _assessed(run: ChangeRun, wants: SnapshotRequest, seen: Snapshot) -> ChangeRun:
    """Assess the due steps, and return the run. `seen` was just read for `wants`."""
    plan = run.plan._replace(stored_in="journal") if run.origin.resumes else run.plan
    run.plan = assess(plan, run.session, wants, seen)
    due = dict(zip(run.due_numbers, run.plan.steps, strict=True))
    steps = tuple(due.get(number, step) for number, step in enumerate(run.whole_plan.steps))
    run.whole_plan = run.plan._replace(steps=steps, changes=run.whole_plan.changes)
    for kind in () if run.origin.resumes else plan_kinds(run.plan):
        if kind.check_assessed:
            run.plan = as_assessed(kind.check_assessed(run.plan, run.session), run.plan.consequences)
    return run


def resume_plan(
    session: Session, plan: Plan, source: str, origin: Origin = UNNAMED, done: Iterable[int] = ()
) -> ChangeRun:
    """Return the run of what is left of an earlier plan. `done` are the steps known to be done, and `source` names the
    plan in messages.

    Raises UsageError for a plan for another cluster, and StalePlan when something is neither as it was when it was
    planned nor as the plan wants it. Raises the refusal of a closed gate.
    """
    plan = with_saved_deletions(plan, session)._replace(stored_in="file")
    snapshot = observe(session, plan.wants)
    run = _assessed(_remaining_run(session, plan, snapshot, source, origin, done), plan.wants, snapshot)
    is_unstarted = len(run.due_numbers) == len(plan.steps)
    safe = with_safeguards(plan, session) if is_unstarted else plan
    if len(safe.steps) > len(plan.steps) or safe.consequences != plan.consequences:
        snapshot = observe(session, safe.wants)  # a safeguard has become necessary since the plan was saved
        return _assessed(_remaining_run(session, safe, snapshot, source, origin, ()), safe.wants, snapshot)
    return run


def _remaining_run(
    session: Session,
    plan: Plan,
    snapshot: Snapshot,
    source: str,
    origin: Origin,
    done: Iterable[int],
    begun: tuple[int, ...] = (),
) -> ChangeRun:
    from logctl.admin.changes.plan_files import secrets_missing

    refuse_other_cluster(plan.cluster_id, snapshot.cluster_id, source)
    refuse_other_services(plan, snapshot, source)
    left = remaining(plan, done, snapshot, begun)
    plan = plan.with_consequences(warning("topic-vanished", text) for text in vanished_warnings(plan, snapshot))
    for number in left.steps:
        if secrets_missing(plan.steps[number].arguments):
            raise UsageError(
                f"{source}: steps[{number}] needs a secret, which plans never store; "
                f"that step would {plan.steps[number].sentence}",
                "saved plans hold no secrets: repeat the command that created the plan, and give the secret there",
            )
    return ChangeRun(session, plan, origin, left)


def resumed_run(session: Session, record: JournalledPlan, origin: Origin) -> ChangeRun:
    """Return the run of what is left of a plan of the journal. Nothing is left of a plan that ended as done, even if
    the old state is back. Raises as `resume_plan`."""
    from logctl.admin.journal.review import claimed_plan, refuse_inconsistent_plan, with_claimed_author

    if not record.is_foreign:
        plan = record.plan()._replace(undoes=record.undoes)  # the rest of an undo is judged as an undo
        run, snapshot = _journalled_run(session, with_claimed_author(plan, record), record, origin)
        return _assessed(run, run.plan.wants, snapshot)
    with refuse_inconsistent_plan(record):
        claimed, _ = _journalled_run(session, claimed_plan(record), record, origin)
        return _taken_over(claimed, record)


def _taken_over(claimed: ChangeRun, record: JournalledPlan) -> ChangeRun:
    """Return the run in which the due steps of another machine's plan are planned again."""
    from logctl.admin.journal.review import review_wants, reviewed, with_claimed_author
    from logctl.admin.journal.shared_actions import AUTHOR_SAVES

    session, due = claimed.session, claimed.plan
    snapshot = observe(session, wants := review_wants(due.steps))
    plan, indexes = reviewed(record, due, snapshot)
    plan = with_saved_deletions(with_claimed_author(plan, record), session)
    plan = plan._replace(consequences=distinct((*due.consequences, *plan.consequences)))
    is_saved = any(SAVE_FIRST in step.arguments for step in plan.steps)
    if not is_saved and any(step.arguments.get(AUTHOR_SAVES) for step in due.steps):
        message = "the plan's author would have saved the records in a backup store first; this run does not"
        plan = plan.with_consequences([warning("not-saved", message, "give this run the store in LOGCTL_BACKUP_STORE")])
    every = Remaining(tuple(range(len(plan.steps))))
    run = ChangeRun(session, plan, claimed.origin, every)
    run.step_numbers = [claimed.due_numbers[index] for index in indexes]
    return _assessed(run, wants, snapshot)


def _journalled_run(session: Session, plan: Plan, record: JournalledPlan, origin: Origin) -> tuple[ChangeRun, Snapshot]:
    from logctl.admin.journal.history import DONE

    plan = without_skipped(plan, skipped_changes(plan, session))
    source, snapshot = f"plan {record.plan_id}", observe(session, plan.wants)
    run = _remaining_run(session, plan, snapshot, source, origin, record.done, tuple(record.steps))
    if record.outcome == DONE and run.plan.steps:
        run = _remaining_run(session, plan._replace(steps=(), changes=()), snapshot, source, origin, ())
    return run, snapshot


def run_health_checks(cluster: Cluster, names: Sequence[str], deadline: Deadline) -> tuple[str, ...]:
    """Return a message for each serious finding of the named checks, with its subject."""
    from logctl.admin.health import checks
    from logctl.admin.health.causes.evidence import finding_text

    return tuple(map(finding_text, checks.find(cluster, names, deadline)))


def guard_decision(session: Session, plan: Plan, answer: Confirmation) -> GuardDecision:
    """Return the guard's decision about a plan in this session. Raises UsageError if an empty variable has led to the
    default cluster."""
    if session.connection_settings.is_default and not _changes_named_service(session, plan):
        refuse_empty_variables(plan.title)
    rules = _checked_rules(session, plan)  # first: for a change of a service, this asks for the cluster's id
    level, context, _ = session.cluster_guard(plan.cluster_id)
    if session.expected_cluster_id not in (None, plan.cluster_id):
        context = session.context  # the refusal is about this context's expectation
    known = guard_inputs(level, context, session.expected_cluster_id, answer)
    return decide(plan, known._replace(rules=rules, allowed=known.allowed | session.allowed))


def check_rules(session: Session, plan: Plan, override_hint: str = "") -> None:
    """Raise Declined if the site's rules would refuse the plan."""
    if plan.steps and (refusal := rules_refusal(plan, _checked_rules(session, plan))):
        refuse(refusal, override_hint)


def check_dry_run(session: Session, plan: Plan, allowed: Collection[str]) -> None:
    """Raise Declined if the site's rules or the plan's consequences would refuse the plan, with all reasons."""
    broken = rules_refusal(plan, _checked_rules(session, plan)) if plan.steps else None
    harms = unallowed(plan, {*allowed, *session.allowed})
    if refusal := harm_refusal(plan, harms, [broken] if broken else []) if harms else broken:
        refuse(refusal)


def _checked_rules(session: Session, plan: Plan) -> RulesCheck:
    # The session's time may have run out while the operator read the preview.
    session = session.until(Deadline(session.timeout_s, whole=session.deadline))

    def judge(rules: SiteRules) -> list[str]:
        from logctl.admin.effects.broken_rules import broken_rules

        return broken_rules(rules, plan, session)

    return rules_check(session, plan, judge)


def _changes_named_service(session: Session, plan: Plan) -> bool:
    """Return whether the plan changes only a service that a flag or a variable names."""
    if not (session.target.broker_optional and plan.services):
        return False
    from logctl.admin.contexts.services import overriding_urls

    return plan.services.keys() <= overriding_urls(session.target).keys()


def guard_inputs(level: str, context: str | None, expected_cluster_id: str | None, answer: Confirmation) -> GuardInputs:
    """Return what the guard's decision rests on, with what the environment says."""
    return GuardInputs(
        level=level,
        context=context,
        yes=answer.yes,
        confirmed=answer.name,
        interactive=answer.can_ask,
        read_only=is_read_only_shell(),
        expected_cluster_id=expected_cluster_id,
        allowed=answer.allowed,
    )


def refuse(
    decision: GuardDecision, override_hint: str = "", way_to_allow: Callable[[list[str]], str] = allow_hint
) -> None:
    """Raise Declined if the decision is a refusal. `override_hint` replaces the shell's hint for a broken rule."""
    if decision.verdict is not GuardVerdict.REFUSE:
        return
    hint = override_hint if override_hint and decision.broken_rules else decision.hint
    if decision.harms:
        raise HarmRefused(decision, "; ".join(filter(None, (hint, way_to_allow(decision.harm_kinds)))))
    raise Declined(decision.sentence, hint)


def _journalled_command(command: str) -> str:
    """Return the command without arguments that may hold a secret: the dashboard gives the whole command line."""
    words = command.split()
    service = service_commands().get(words[1]) if len(words) > 2 else None
    return " ".join(words[:3]) if service and words[2] in service.secret_verbs else command


def _due_part(plan: Plan, left: Remaining) -> Plan:
    return plan._replace(
        changes=tuple(change for change in plan.changes if change.resource not in left.settled),
        steps=tuple(plan.steps[number] for number in left.steps),
    )
