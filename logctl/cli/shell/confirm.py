"""Asking before a change. When to ask is decided in `admin/changes/guard`; here is the one prompt."""

from __future__ import annotations

import sys
from collections.abc import Callable, Collection, Sequence
from functools import partial

from logctl.admin.changes.consequence import Consequence
from logctl.admin.changes.guard import NONE, GuardDecision, GuardVerdict, by_kind, decide, harm_sentences
from logctl.admin.changes.operation import Plan, Risk, Step
from logctl.admin.changes.preview import SHELL_HINT, preview, warning_sentences
from logctl.admin.contexts.contexts import Context
from logctl.admin.contexts.session import Session
from logctl.admin.listings.text import neutral
from logctl.admin.record_io.decision import RecordWork, report, work_decision
from logctl.admin.runner import ChangeRun, Confirmation, guard_decision, guard_inputs, refuse
from logctl.cli.shell.change_flags import ChangeFlags
from logctl.cli.shell.output import as_table, note, terminal_width, warn
from logctl.cli.shell.prompts import ask_line
from logctl.common.errors import Declined, UsageError


def confirm(run: ChangeRun, flags: ChangeFlags) -> Confirmation:
    """Return the answer to go ahead with. A question follows the preview; without a question only the warnings are
    printed, unless the preview is verbose or the plan is taken over. Raises Declined when the plan may not run."""
    answer = Confirmation(flags.yes, flags.confirmed, can_ask(), flags.allowed)
    is_guarded = run.session.cluster_guard(run.plan.cluster_id).level != NONE
    may_ask = answer.can_ask and not flags.yes and (run.plan.risk is not Risk.SAFE or is_guarded)
    run.estimate(warnings_only=not (may_ask or flags.verbose or run.plan.is_taken_over))
    decision = run.guard_decision(answer)
    if decision.verdict in (GuardVerdict.ASK, GuardVerdict.ASK_NAME) or flags.verbose or run.plan.is_taken_over:
        run.estimate()
        decision = run.guard_decision(answer)
        print(preview_text(run.plan, flags.verbose), file=sys.stderr, flush=True)
    else:
        warn_of(run.plan, decision.harms)
    return _asked(decision, answer, run.guard_decision, run.session.label)


def confirm_plan(session: Session, plan: Plan, flags: ChangeFlags) -> frozenset[str]:
    """Ask for the confirmation of a plan that was shown already, and return the allowed kinds of harm. Raises Declined
    if the plan may not run."""
    answer = Confirmation(flags.yes, flags.confirmed, can_ask(), flags.allowed)
    decide = partial(guard_decision, session, plan)
    return _asked(decide(answer), answer, decide, session.label).allowed


def _asked(
    decision: GuardDecision, answer: Confirmation, decide: Callable[[Confirmation], GuardDecision], where: str
) -> Confirmation:
    """Ask the questions of a decision: about each kind of harm, and then for the confirmation. Raises Declined."""
    refuse(decision)
    if decision.harms:
        for kind, harms in by_kind(decision.harms).items():
            _ask_harm(kind, harm_sentences(harms))
        answer = answer._replace(allowed=answer.allowed.union(decision.harm_kinds))
        refuse(decision := decide(answer))
    if decision.verdict is GuardVerdict.ASK_NAME:
        _ask_name(decision.name, where)
        return answer._replace(name=decision.name)
    if decision.verdict is GuardVerdict.ASK:
        _ask(where)
        return answer._replace(yes=True)
    return answer


def _ask_harm(kind: str, sentences: Sequence[str]) -> None:
    for sentence in sentences:
        note(f"! {sentence}")
    if ask_line(f"Allow {kind}? [y/N] ").lower() not in ("y", "yes"):
        raise Declined(f"{kind} was not allowed; nothing was changed")


def approved(question: str, on: str) -> bool:
    """Ask for an approval at the terminal, and return the answer. Raises Declined without a terminal."""
    if not can_ask():
        raise Declined(
            f"approval is required, but there is no terminal: {question}",
            "add --approve, or run the command in a terminal to answer the approval prompt",
        )
    where = f" (on {on})" if on else ""
    return ask_line(f"{neutral(question)}{where} [y/N] ").lower() in ("y", "yes")


def check_allowed(session: Session, action: str, what: str, **arguments: str) -> None:
    """Raise Declined if the guard forbids a write that has no plan and no checks, as in Apache Kafka's scripts."""
    refuse(work_decision(session, RecordWork(action, what, arguments)))


def permit(session: Session, work: RecordWork, *, may_ask: bool = True) -> Session:
    """Return the session in which work on records may go ahead. A terminal asks about each harm. Raises Declined."""
    decision = work_decision(session, work)
    if decision.harms and may_ask and can_ask():
        allowing = session._replace(allowed=session.allowed.union(decision.harm_kinds))
        refuse(work_decision(allowing, work))
        for kind, harms in by_kind(decision.harms).items():
            _ask_harm(kind, harm_sentences(harms))
        return allowing
    refuse(decision)
    report(session, work.consequences)
    return session


def confirm_command(context: Context, what: str, *, yes: bool, name: str | None = None, risk: Risk = Risk.SAFE) -> None:
    """Apply the context's guard to a command on a machine, asking if necessary. `what` is a phrase such as 'run df on
    kafka-1'. Raises Declined."""
    plan = Plan(what, steps=(Step("", what, {}, risk),), cluster_id=context.cluster_id)
    decision = decide(
        plan, guard_inputs(context.guard, context.name, context.cluster_id, Confirmation(yes, name, can_ask()))
    )
    refuse(decision)
    if decision.verdict is not GuardVerdict.GO:
        note(f"about to {what}")
    if decision.verdict is GuardVerdict.ASK_NAME:
        _ask_name(decision.name, context.name)
    elif decision.verdict is GuardVerdict.ASK:
        _ask(context.name)


def can_ask() -> bool:
    return sys.stdin.isatty() and sys.stderr.isatty()


def warn_of(plan: Plan, refused: Collection[Consequence] = ()) -> None:
    """Print the plan's warnings to stderr, except those that a refusal is about to name."""
    kinds = {harm.kind for harm in refused}
    others = tuple(entry for entry in plan.consequences if not (entry.refuses and entry.kind in kinds))
    for sentence in warning_sentences(plan._replace(consequences=others)):
        warn(sentence)


def preview_text(plan: Plan, verbose: bool) -> str:
    """Return the preview. A piped plan of state files is complete, because its reviewer cannot ask for more."""
    hint = None if plan.state_files and terminal_width() is None else SHELL_HINT
    return preview(plan, verbose=verbose, hint=hint).text(as_table, terminal_width())


def agreed(question: str) -> bool:
    """Return whether the operator answers the question with a yes. Raises UsageError without a terminal."""
    if not can_ask():
        raise UsageError(f"there is no terminal for the confirmation prompt '{question}?'")
    return ask_line(f"{question}? [y/N] ").lower() in ("y", "yes")


def _ask(where: str) -> None:
    if ask_line(f"Go ahead{_on(where)}? [y/N] ").lower() not in ("y", "yes"):
        raise Declined("the change was not confirmed; nothing was changed")


def _ask_name(name: str, where: str) -> None:
    if ask_line(f"Type the name '{neutral(name)}' to confirm the change{_on(where)}: ") != name:
        raise Declined(f"the typed name does not match {neutral(name)}; nothing was changed")


def _on(where: str) -> str:
    return f" on {where}" if where else ""
