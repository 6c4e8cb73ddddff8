"""Planned changes: their preview, their confirmation and their single run."""

from __future__ import annotations

import threading
import warnings
from collections.abc import Iterator
from contextlib import closing, contextmanager
from copy import copy
from typing import Any, Final

from logctl.admin.changes import operation
from logctl.admin.changes.account import ChangeAccount
from logctl.admin.changes.consequence import ListedConsequence, Severity
from logctl.admin.changes.consequence_classes import allowed_kinds
from logctl.admin.changes.guard import GuardVerdict, harm_refusal, unallowed
from logctl.admin.changes.preview import note_sentences, preview, warning_sentences
from logctl.admin.changes.risk import Risk
from logctl.admin.contexts.session import Session
from logctl.admin.runner import ChangeRun, Confirmation, check_rules, guard_decision, plan_change, refuse
from logctl.api.messages import Messages, OnProgress, draw_table
from logctl.api.results import Result
from logctl.api.sessions import Sessions
from logctl.api.values import Names
from logctl.client.deadline import Deadline
from logctl.common.errors import Cancelled, Declined, LogctlError, UsageError

_OVERRIDE: Final = "for an exception, pass override_rules=REASON; the audit journal keeps the reason"


class UnusedPlanWarning(RuntimeWarning):
    """A plan with steps was discarded without being applied, inspected or cancelled."""


class BasePlan:
    """What the plans of a change and of a playbook have in common."""

    def __init__(self, sessions: Sessions, session: Session, plan: operation.Plan) -> None:
        self._sessions = sessions
        self._target = session.target
        self._plan = plan
        self._id = ""
        self._is_used = False
        self._is_cancelled = False
        self._deadline: Deadline | None = None
        self._applied = threading.Lock()

    def __repr__(self) -> str:
        return f"<{type(self).__name__}: {self._plan.title}>"

    def __del__(self) -> None:
        if self._plan.steps and not self._is_used:
            message = f"the plan to {self._plan.title} was never applied; call its apply() to make the change"
            warnings.warn(message, UnusedPlanWarning, stacklevel=2)

    @property
    def id(self) -> str:
        """The id in the journal, also after a failure. It is empty until `apply` has begun."""
        return self._id

    @property
    def title(self) -> str:
        """What the plan does, such as 'create topic orders'."""
        return self._inspected().title

    @property
    def steps(self) -> tuple[str, ...]:
        """A sentence for each step. There are no steps if the cluster is in the wanted state already."""
        return tuple(step.sentence for step in self._inspected().steps)

    @property
    def risk(self) -> Risk:
        """The highest risk of the steps: `Risk.SAFE`, `Risk.DISRUPTIVE` or `Risk.DESTRUCTIVE`."""
        return self._inspected().risk

    @property
    def consequences(self) -> tuple[ListedConsequence, ...]:
        """The effects that the preview shows, each with a stable `kind` and its figures in `fields`."""
        return tuple(entry.document() for entry in self._assessed().consequences)

    @property
    def warnings(self) -> tuple[str, ...]:
        """The warnings of the preview."""
        return tuple(warning_sentences(self._assessed()))

    def cancel(self) -> None:
        """Discard the plan, or stop its `apply` from any thread.

        `apply` then raises `Cancelled`, and begins no further step. The journal keeps the work as interrupted.
        """
        self._is_used = self._is_cancelled = True
        if self._deadline is not None:
            self._deadline.cancel()

    def _inspected(self) -> operation.Plan:
        self._is_used = True
        return self._plan

    def _assessed(self) -> operation.Plan:
        return self._inspected()

    @contextmanager
    def _session(self, messages: Messages | None = None, override_rules: str | None = None) -> Iterator[Session]:
        self._is_used = True
        with self._sessions.open(messages, self._target.overriding(override_rules)) as session:
            if not self._target.broker_optional:
                session.cluster.refresh(session.deadline)  # the journal records the brokers
            yield session

    def _check_rules(self, override_rules: str | None) -> None:
        """Raise Declined if the plan is still to be applied, and the site's rules would refuse it."""
        if not self._applied.locked():
            with self._session(override_rules=override_rules) as session:
                check_rules(session, self._plan, _OVERRIDE)

    def _begin(self, session: Session, plan: operation.Plan, answer: Confirmation) -> None:
        """Apply the guard, and claim the plan's only run. A plan that the guard refuses can be applied again."""
        _check_guard(session, plan, answer)
        if not self._applied.acquire(blocking=False):
            hint = "plan the change again, or resume it by its id"
            raise UsageError(f"apply() was already called for the plan to {self._plan.title}", hint)
        self._deadline = session.deadline
        if self._is_cancelled:
            raise Cancelled("the plan was cancelled; nothing was changed")


def confirmation(yes: bool, name: str | None, allow: Names) -> Confirmation:
    """Return the arguments of `apply` as an answer. Raises UsageError for an unknown kind of harm."""
    return Confirmation(yes, name, allowed=allowed_kinds([allow] if isinstance(allow, str) else allow))


def _way_to_allow(kinds: list[str]) -> str:
    return f"to proceed anyway, pass allow={kinds!r} to apply()"


def _check_guard(session: Session, plan: operation.Plan, answer: Confirmation) -> None:
    """Raise Declined if the guard refuses the plan, or if the shell would ask a question."""
    if not plan.steps:
        if harms := unallowed(plan, answer.allowed):
            refuse(harm_refusal(plan, harms), way_to_allow=_way_to_allow)
        return
    decision = guard_decision(session, plan, answer._replace(can_ask=True))
    if decision.harms and decision.verdict is not GuardVerdict.REFUSE:
        decision = harm_refusal(plan, decision.harms)
    refuse(decision, _OVERRIDE, _way_to_allow)
    if decision.verdict is not GuardVerdict.GO:
        argument = f"confirm={decision.name!r}" if decision.verdict is GuardVerdict.ASK_NAME else "yes=True"
        raise Declined(f"cannot {plan.title} without a confirmation", f"call apply({argument})")


def _without_settled_acls(run: ChangeRun) -> ChangeRun:
    """Return a grant or revocation without the ACLs that have reached the wanted state since it was planned.

    Presets overlap. A shared ACL belongs to the plan that was applied first, and only that plan's undo removes it."""
    plan = run.plan
    actions = [step.action for step in plan.steps]
    if actions not in (["acl.grant"], ["acl.revoke"]) or run.origin.undoes or run.origin.resumes:
        return run
    from logctl.admin.acls.acls import Grant, RevokeRules
    from logctl.admin.acls.rules import rule_from

    verb = actions[0].removeprefix("acl.")
    rules = tuple(map(rule_from, (*plan.steps[0].arguments["rules"], *plan.aims.get("acl", {}).get(verb, ()))))
    rest = plan_change(run.session, Grant(rules) if verb == "grant" else RevokeRules(rules), run.origin)
    is_smaller = {change.resource for change in rest.plan.changes} < {change.resource for change in plan.changes}
    return rest if is_smaller else run


class Plan(BasePlan):
    """A change that was planned against the cluster's present state. Only `apply` changes the cluster."""

    def __init__(self, sessions: Sessions, run: ChangeRun, planning_warnings: tuple[str, ...] = ()) -> None:
        super().__init__(sessions, run.session, run.plan)
        self._run = run
        self._planning_warnings = planning_warnings

    def preview(self, *, verbose: bool = False, override_rules: str | None = None) -> str:
        """Return the text of `--dry-run`. This raises what the cluster or the site's rules would refuse."""
        return preview(self._validated(override_rules), verbose=verbose).text(draw_table).rstrip("\n")

    def document(self, *, override_rules: str | None = None) -> dict[str, Any]:
        """Return the document of `--dry-run -o json`, which has no secrets and which `--plan FILE` carries out."""
        return self._validated(override_rules).without_implied_changes().document()

    def apply(
        self,
        *,
        yes: bool = False,
        confirm: str | None = None,
        allow: Names = (),
        override_rules: str | None = None,
        on_progress: OnProgress | None = None,
    ) -> Result:
        """Make the change, record it in the journal, and wait until the cluster shows it.

        `yes`, `confirm` and `allow` are the shell's `-y`, `--confirm` and `--allow`. `on_progress` is called with each
        line of progress.
        `override_rules` is the reason for breaking the site's rules, which the journal keeps.
        Raises `Declined` if the guard refuses or a harm is not allowed, and
        `StalePlan` if the resources have changed since they were read.
        """
        answer, messages = confirmation(yes, confirm, allow), Messages(on_progress)
        messages.warnings += self._planning_warnings
        with self._session(messages, override_rules) as session:
            run = self._run_in(session)
            if not self._applied.locked():
                run = _without_settled_acls(run)
                run.estimate(warnings_only=True)
            self._begin(session, run.plan, answer)
            self._plan = run.plan
            for sentence in warning_sentences(run.plan):
                messages.warn(sentence)
            account = ChangeAccount(run.plan, messages)
            if run.plan.steps or run.origin.resumes:
                self._execute(run, answer, account)
            else:
                run.conclude()
            for sentence in () if run.plan.steps else note_sentences(run.plan):
                messages.print_line(sentence)
        return Result(self._id, bool(account.seen), tuple(messages.warnings), account.document(), run.plan.notes)

    def _execute(self, run: ChangeRun, answer: Confirmation, account: ChangeAccount) -> None:
        try:
            with closing(run.events(answer)) as events:
                for event in events:
                    account.add(event)
                    self._id = account.plan_id or ""
        except LogctlError as error:
            account.advise(error)
            raise

    def _assessed(self) -> operation.Plan:
        if self._plan.estimated is not Severity.NOTE:
            with self._session() as session:
                run = self._run_in(session)
                run.estimate()
                self._plan = run.plan
        return self._inspected()

    def _validated(self, override_rules: str | None) -> operation.Plan:
        if not self._applied.locked():  # the cluster would refuse steps that are done
            with self._session() as session:
                run = self._run_in(session)
                run.validate()
                self._plan = run.plan
        self._check_rules(override_rules)
        return self._plan

    def _run_in(self, session: Session) -> ChangeRun:
        """Return a copy of the run for one call, because the session that planned it has ended."""
        run = copy(self._run)
        run.session, run.plan = session, self._plan
        return run
