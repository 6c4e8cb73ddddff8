"""Every change at the terminal: plan -> preview -> confirm -> execute -> verify -> exit code.

`admin/runner` does the work; here are the flags, the questions and the report.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import suppress
from typing import Protocol, runtime_checkable

from logctl.admin.changes.consequence import Severity, Source
from logctl.admin.changes.consequence_classes import kind_rows
from logctl.admin.changes.guard import unallowed
from logctl.admin.changes.operation import Operation, Plan, Unresolved
from logctl.admin.changes.plan_files import read_plan
from logctl.admin.changes.preview import note_sentences, service_lines, totals_line
from logctl.admin.contexts.session import Session
from logctl.admin.listings.listing import View
from logctl.admin.runner import ChangeRun, Confirmation, Origin, check_rules, plan_change, plan_or_continue, resume_plan
from logctl.cli.shell import output
from logctl.cli.shell.change_flags import ChangeFlags
from logctl.cli.shell.change_output import PLANNED_CHANGES, is_for_programs, write_for_programs
from logctl.cli.shell.confirm import can_ask, confirm, confirm_plan, preview_text, warn_of
from logctl.cli.shell.documents import warn_if_too_large
from logctl.cli.shell.exits import Exit, exit_code_for
from logctl.cli.shell.output import Format
from logctl.cli.shell.plan_commands import refuse_other_plan
from logctl.cli.shell.progress import Account
from logctl.cli.shell.signals import termination_as_interrupt
from logctl.common.errors import (
    AccessDenied,
    DeadlineExceeded,
    LogctlError,
    OperationFailed,
    StalePlan,
    Unreachable,
    UsageError,
)
from logctl.common.files.sizes import OUTPUT_MAX_BYTES, OUTPUT_VALUES_MAX, VALUES_MAX
from logctl.common.system import console


@runtime_checkable
class _Repeated(Protocol):
    """A change that is made again and again, until the operator ends the command."""

    def rounds(self, session: Session) -> Iterator[Operation]: ...


@runtime_checkable
class _OffersChoices(Protocol):
    """A change whose subject was not named: the command lists the possible subjects."""

    def choices(self) -> View: ...


@runtime_checkable
class _HasOptionalPart(Protocol):
    """A change that leaves out a part that needs confirmation, with a warning, in a run without a terminal or -y."""

    def unconfirmed(self) -> Unresolved: ...


@runtime_checkable
class _ExplainsDenial(Protocol):
    """A change that can name all rights that the user lacks, after the cluster has refused one request."""

    def explain_denial(self, error: AccessDenied, session: Session) -> None: ...


def change(session: Session, operation: Operation | Unresolved, flags: ChangeFlags) -> int:
    """Plan the operation and carry it out as the flags say; returns the exit code."""
    if isinstance(operation, _OffersChoices):
        output.lay_out(operation.choices(), output.Layout(flags.form, True))
        return Exit.DONE
    if isinstance(operation, _Repeated):
        # A wrong name or a guard ends the command now, not at the first failure that is to be repaired.
        first = plan_change(session, operation, Origin(flags.command))
        return _preview(first, flags) if flags.dry_run else _repeat(first, operation, flags)
    if isinstance(operation, _HasOptionalPart) and not (flags.yes or flags.confirmed or flags.dry_run or can_ask()):
        operation = operation.unconfirmed()
    try:
        return carry_out(plan_or_continue(session, operation, Origin(flags.command)), flags)
    except AccessDenied as error:
        if isinstance(operation, _ExplainsDenial):
            operation.explain_denial(error, session)
        raise


@termination_as_interrupt()
def _repeat(first: ChangeRun, operation: _Repeated, flags: ChangeFlags) -> int:
    if flags.confirmed is not None:
        raise UsageError("--confirm cannot be combined with --watch", "confirm with -y")
    first.estimate(warnings_only=True)
    flags = flags._replace(allowed=confirm_plan(first.session, first.plan, flags))
    with suppress(KeyboardInterrupt):
        for due in operation.rounds(first.session):
            try:
                carry_out(plan_change(first.session.renewed(), due, first.origin), flags._replace(yes=True))
            except (DeadlineExceeded, OperationFailed, StalePlan, Unreachable) as error:
                output.warn(error.message)
            output.flush()
    return Exit.DONE


def carry_out_file(session: Session, path: str, flags: ChangeFlags) -> int:
    """Carry out the plan in a file that --dry-run -o json wrote; returns the exit code.

    Raises UsageError for a file that holds none or one for another cluster, and StalePlan when something is neither as
    it was when it was planned nor as the plan wants it.
    """
    from logctl.common.files.text import read_document_text, source_name

    plan = read_plan(read_document_text(path, "--plan", max_bytes=OUTPUT_MAX_BYTES), source_name(path))
    refuse_other_plan(plan, flags.command, path)
    run = resume_plan(session, plan, path, Origin(flags.command))
    if not run.plan.steps and plan.steps:
        run.plan = run.plan._replace(notes=(f"every step of the plan in {path} is done already",))
    try:
        # It may have been written by hand: it is checked whole before the first step is begun.
        run.validate()
    except UsageError as error:
        raise UsageError(f"{path}: {error.message}", error.hint) from None
    return carry_out(run, flags)


@termination_as_interrupt()
def carry_out(run: ChangeRun, flags: ChangeFlags) -> int:
    """Carry out a plan, or what is left of it, as the flags say; returns the exit code."""
    if flags.dry_run:
        return _preview(run, flags)
    answer = _confirmed(run, flags)
    account = Account(run.plan, verbose=flags.verbose)
    if not run.plan.steps and run.origin.resumes is None:
        run.settle(flags.allowed)
        return _nothing_to_do(account, flags)
    try:
        _execute(run, answer, account)
    except KeyboardInterrupt:
        account.interrupted()
        raise
    except LogctlError as error:
        account.advise(error)
        if account.begun:
            account.report(flags.form, error)
        raise
    if not run.plan.steps:
        return _nothing_to_do(account, flags)
    _sum_up(run.plan)
    account.report(flags.form)
    return Exit.DONE


def _sum_up(plan: Plan) -> None:
    """Print what an apply of state files has left out, and its totals."""
    if files := plan.state_files:
        for entry in plan.consequences:
            if entry.severity is Severity.NOTE and entry.source is Source.PLANNER and not entry.label:
                output.note(entry.sentence)
        if plan.steps or files.drift:
            output.note(totals_line(plan))


def _confirmed(run: ChangeRun, flags: ChangeFlags) -> Confirmation:
    if not run.plan.steps:
        run.estimate()
        warn_of(run.plan, () if run.origin.resumes else unallowed(run.plan, flags.allowed))
        return Confirmation(allowed=flags.allowed)
    try:
        return confirm(run, flags)
    except KeyboardInterrupt:
        output.note("the command was interrupted; nothing was changed")
        raise


def _execute(run: ChangeRun, answer: Confirmation, account: Account) -> None:
    events = run.events(answer)
    try:
        with account:
            for event in events:
                account.add(event)
    finally:
        # The journal gets the end of an interrupted plan now, not when the generator is collected.
        events.close()


def _preview(run: ChangeRun, flags: ChangeFlags) -> int:
    run.validate()
    if is_for_programs(flags.form) or not _shares_destination():
        warn_of(run.plan, unallowed(run.plan, flags.allowed))
    if is_for_programs(flags.form):
        if not unallowed(run.plan, flags.allowed):  # otherwise the document has the harms, and the refusal follows
            check_rules(run.session, run.plan)
        document = run.plan.allowing(*flags.allowed).without_implied_changes().document()
        write_for_programs(flags.form, document, document["changes"], PLANNED_CHANGES)
        if flags.form in (Format.JSON, Format.YAML):
            warn_if_too_large(document, OUTPUT_VALUES_MAX if flags.form is Format.JSON else VALUES_MAX)
    else:
        output.write(preview_text(run.plan, flags.verbose))
    output.flush()
    run.check_dry_run(kind_rows() if flags.fails_on_drift else flags.allowed)  # a check of drift applies nothing
    if flags.command or not (run.plan.state_files and _shares_destination()):  # `state plan` ends with its totals
        output.note("nothing was changed: this was a dry run")
    if run.plan.refusal:
        return exit_code_for(run.plan.refusal)
    has_drift = bool(run.plan.state_files and run.plan.state_files.drift)
    is_reported = (flags.exit_code and run.plan.steps) or (flags.fails_on_drift and has_drift)
    return Exit.CHANGES if is_reported else Exit.DONE


def _shares_destination() -> bool:
    """Return whether stdout and stderr lead to the same place. Otherwise the reader of stderr does not see the
    preview."""
    try:
        return console.is_same_destination(sys.stdout.fileno(), sys.stderr.fileno())
    except OSError, ValueError:
        return False


def _nothing_to_do(account: Account, flags: ChangeFlags) -> int:
    for line in () if account.begun else service_lines(account.plan):
        output.note(line)
    for sentence in note_sentences(account.plan):
        output.note(sentence)
    _sum_up(account.plan)
    account.report(flags.form)
    return Exit.DONE
