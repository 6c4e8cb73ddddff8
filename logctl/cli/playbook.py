"""logctl playbook: operations of several steps in files: planned, run, resumed, taken back."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from logctl.admin.changes.drift import OnDrift
from logctl.admin.listings.columns import Column, plain
from logctl.admin.listings.listing import Listing, Nested, View
from logctl.admin.listings.text import neutral, neutral_text
from logctl.admin.playbooks.listings import PLANNED, PLAYBOOKS, RUNS, ShownPlaybook, planned_item, run_item, shown
from logctl.cli.shell import options, output
from logctl.cli.shell.command import (
    CommonOptions,
    cluster_command,
    journal_command,
    local_listing,
    reading,
    required,
)
from logctl.cli.shell.exits import Exit
from logctl.cli.shell.options import Allow
from logctl.common.advice import Command
from logctl.common.errors import Declined

if TYPE_CHECKING:
    from logctl.admin.contexts.session import ClusterTarget, Session
    from logctl.admin.playbooks.model import Playbook
    from logctl.admin.playbooks.planning import PlaybookPlan
    from logctl.admin.playbooks.run import PlaybookFront
    from logctl.admin.playbooks.runs import PlaybookRecord
    from logctl.cli.shell.playbook_run import PlaybookAccount

Name = Annotated[
    str | None, typer.Argument(metavar="PLAYBOOK", help="A playbook name from `logctl playbook list`, or a file path.")
]
Parameters = Annotated[
    list[str] | None,
    typer.Option("-p", "--parameter", metavar="NAME=VALUE", help="Set a playbook parameter. May be repeated."),
]
Secrets = Annotated[
    list[str] | None,
    typer.Option(
        "-p",
        "--parameter",
        metavar="NAME=VALUE",
        help="Give a parameter again: a secret, which is never saved, or a parameter of another machine's run. "
        "May be repeated.",
    ),
]
Approve = Annotated[
    bool, typer.Option("--approve", help="Approve all of the playbook's approval steps without asking.")
]
Reload = Annotated[
    bool,
    typer.Option("--reload", help="Continue with the edited playbook file. Steps that have started must be unchanged."),
]
OwnCopy = Annotated[
    str | None,
    typer.Option("--playbook", metavar="PLAYBOOK", help="Your copy of the playbook, for a run of another machine."),
]
Drift = Annotated[
    OnDrift,
    typer.Option(
        "--on-drift",
        help="What to do if a finished step no longer holds: continue without the step (keep), stop (refuse), or "
        "repeat the step (revert).",
    ),
]
New = Annotated[bool, typer.Option("--new", help="Start a new run, even if the shared journal has an interrupted run.")]
RunId = Annotated[
    str | None,
    typer.Argument(metavar="ID", help="A run id from `logctl playbook history`, a prefix of the id, or 'last'."),
]
_UNNAMED = "no playbook was named"
_NO_RUN = "no playbook run was named"


def register(app: typer.Typer) -> None:
    """Add `logctl playbook`."""
    playbook = typer.Typer(no_args_is_help=True, help="Plan and run playbooks: multi-step operations in YAML files.")
    for command in (list_, show, lint, plan, run, resume, rollback, rehearse, history):
        playbook.command(command.__name__.strip("_"))(command)
    playbook.command("ls", hidden=True)(list_)
    app.add_typer(playbook, name="playbook")


@local_listing(PLAYBOOKS)
def list_(session: None) -> View:
    """List the built-in playbooks, and your own in ~/.config/logctl/playbooks.

    \b
    Example:
      logctl playbook list
    """
    from logctl.admin.playbooks.catalogue import every_playbook

    found, failures = every_playbook()
    return PLAYBOOKS.view(found, failures)


SHOWN = Listing(
    "playbooks",
    ShownPlaybook,
    (
        plain("PARAMETER", "name"),
        plain("TYPE", "type"),
        plain("DEFAULT", "default"),
        Column("WHAT", lambda one: one["description"], prose=True),
    ),
    Nested(
        "parameters",
        "PLAYBOOK",
        lambda one: neutral_text(f"{one['text'].rstrip()}\n\n"),
        (
            plain("CONTEXTS", "contexts"),
            plain("PATH", "path"),
            plain("DESCRIPTION", "description"),
            plain("TEXT", "text"),
        ),
    ),
)


@local_listing(SHOWN)
def show(session: None, name: Name = None) -> View:
    """Show the YAML text and the parameters of a playbook.

    \b
    Example:
      logctl playbook show preferred-leaders
    """
    return SHOWN.view([shown(_open(name))])


def lint(
    files: Annotated[
        list[str], typer.Argument(metavar="PLAYBOOK...", help="Playbook files or playbook names to check.")
    ],
) -> int:
    """Check the fields, arguments and expressions of playbooks without a cluster. Exits with 2 on errors.

    \b
    Example:
      logctl playbook lint restart.yaml
    """
    from logctl.admin.expressions.fields import InvalidPlaybook
    from logctl.admin.playbooks.reader import read_file

    wrong = 0
    for path in files:
        try:
            playbook = read_file(Path(path)) if Path(path).is_file() else _open(path)
            for warning in playbook.warnings:
                output.warn(warning)
            output.note(f"playbook {path}: no fault found")
        except InvalidPlaybook as invalid:
            wrong += len(invalid.faults)
            for fault in invalid.faults:
                output.write(neutral(f"{fault.message}{f' ({fault.hint})' if fault.hint else ''}") + "\n")
    return Exit.USAGE if wrong else Exit.DONE


@reading(PLANNED)
def plan(session: Session, name: Name = None, parameters: Parameters = None) -> View:
    """Show what each step of a playbook would do, given the steps before it. Nothing is changed.

    Exits with 1 if a step would be refused, and with 5 if a step breaks the site's rules.

    \b
    Example:
      logctl playbook plan raise-replication-factor -p topic=orders
    """
    from logctl.admin.changes.guard import HarmRefused
    from logctl.admin.playbooks.account import checklist_text
    from logctl.admin.playbooks.launch import plan_run
    from logctl.admin.runner import check_dry_run
    from logctl.cli.shell.playbook_run import show_consequences

    playbook = _open(name)
    planned = plan_run(session, playbook, _values(playbook, parameters))
    show_consequences(planned)
    view = _planned_view(planned)._replace(
        picture=lambda width, *_: ([(line, "")] for line in checklist_text(planned.steps, width).splitlines())
    )
    try:
        check_dry_run(session, planned.whole(), ())
    except Declined as refusal:
        output.warn(refusal.with_hint() if isinstance(refusal, HarmRefused) else refusal.message)
        return view._replace(code=Exit.DECLINED)
    return view._replace(code=Exit.REFUSED if planned.refusals else Exit.DONE)


@journal_command
def run(
    call: CommonOptions, name: Name = None, parameters: Parameters = None, approve: Approve = False, new: New = False
) -> int:
    """Run a playbook: show its plan, ask for confirmation, and execute the steps in order.

    A destructive change that the plan did not show needs another confirmation; with -y a warning names the change.
    After Ctrl-C, a crash or a failed step, continue with `logctl playbook resume`, or undo the completed steps with
    `logctl playbook rollback`.

    Details:
    On a cluster with a shared journal, the command continues an interrupted run of the same playbook and parameters.

    \b
    Example:
      logctl playbook run raise-replication-factor -p topic=orders
    """
    from logctl.admin.playbooks.launch import plan_or_continue_run, plan_run
    from logctl.cli.shell.session import connected

    playbook = _open(name)
    values = _values(playbook, parameters)
    with connected(call.target, call.timeout) as session:
        planned = (plan_run if new else plan_or_continue_run)(session, playbook, values)
        return _carry_out(session, planned, values, call, approve)


@journal_command
def resume(
    call: CommonOptions,
    run_id: RunId = None,
    secrets: Secrets = None,
    approve: Approve = False,
    reload: Reload = False,
    name: OwnCopy = None,
    on_drift: Drift = OnDrift.REFUSE,
) -> int:
    """Continue an interrupted or failed playbook run at the step where it stopped.

    The run uses the playbook text and the cluster that it started with. If the file has been edited since, the
    command offers to continue with the edited file. If a finished step no longer holds, the command exits with 9.

    \b
    Example:
      logctl playbook resume last
      logctl playbook resume 1nk3v8q2xa --playbook backfill.yaml
    """
    from logctl.admin.journal.history import DONE
    from logctl.admin.playbooks.launch import plan_run, refuse_begun_rollback
    from logctl.admin.playbooks.shared_runs import playbook_to_resume
    from logctl.cli.shell.playbook_run import write_run
    from logctl.cli.shell.session import connected

    record = _settled(call, run_id, "resumed")
    if record.state == DONE:
        output.note(f"playbook run {record.run_id} is done; nothing to do")
        write_run(run_item(record), call.flags.form)
        return Exit.DONE
    refuse_begun_rollback(record)
    playbook = playbook_to_resume(record, name, reload=reload or (name is None and _takes_edit(record, call)))
    values = _recorded_values(playbook, record, secrets)
    with connected(_target(call.target, record), call.timeout) as session:
        return _carry_out(session, plan_run(session, playbook, values, record, on_drift), values, call, approve)


@journal_command
def rollback(
    call: CommonOptions, run_id: RunId = None, secrets: Secrets = None, approve: Approve = False, name: OwnCopy = None
) -> int:
    """Undo the reversible steps of a playbook run, the last step first.

    The `undo` steps of another machine's run need your copy of the playbook.

    \b
    Example:
      logctl playbook rollback last
    """
    from logctl.admin.playbooks.consequences import with_consequences
    from logctl.admin.playbooks.rollback import plan_rollback
    from logctl.admin.playbooks.shared_runs import playbook_to_roll_back
    from logctl.cli.shell.session import connected

    record = _settled(call, run_id, "rolled back")
    playbook = playbook_to_roll_back(record, name)
    values = _recorded_values(playbook, record, secrets, for_rollback=True)
    with connected(_target(call.target, record), call.timeout) as session:
        back = with_consequences(plan_rollback(session, playbook, values, record), session)
        return _carry_out(session, back, values, call, approve, is_rollback=True)


@cluster_command
def rehearse(
    session: Session,
    name: Name = None,
    parameters: Parameters = None,
    fault: Annotated[
        list[str] | None,
        typer.Option(
            "--fault",
            metavar="STEP=kill:NODE",
            help="STEP=kill:NODE kills that node of the temporary test cluster when that playbook step begins; "
            "STEP=start:NODE starts the node again.",
        ),
    ] = None,
    allow: Allow = None,
) -> None:
    """Try a playbook on temporary local nodes that copy the cluster's brokers, racks, topics and settings.

    No records are copied, and the real cluster is only read. Approval steps are approved automatically. --fault takes
    the step names that `logctl playbook plan -o wide` shows.

    \b
    Example:
      logctl playbook rehearse raise-replication-factor -p topic=orders --fault 2=kill:3
    """
    from logctl.admin.changes.consequence_classes import allowed_kinds
    from logctl.cli.local.terminal import TERMINAL
    from logctl.cli.shell.playbook_run import PlaybookAccount
    from logctl.sandbox.rehearsal.cluster import check_rehearsal, parse_fault, rehearse_steps, rehearsed

    playbook = _open(name)
    values = _values(playbook, parameters)
    faults = [parse_fault(one) for one in fault or ()]
    allowed = allowed_kinds(allow or ())
    check_rehearsal(session, playbook, values, faults)
    with rehearsed(session, TERMINAL) as cluster:
        events = rehearse_steps(cluster, playbook, values, faults, allowed)
        PlaybookAccount(output.Format.TABLE, is_rehearsal=True).follow(events)
        output.note(
            f"the rehearsal of playbook {playbook.name} completed on a temporary test cluster; "
            "the real cluster is unchanged"
        )


@local_listing(RUNS, connects=True)
def history(
    session: None,
    place: typer.Context,
    bootstrap: options.Bootstrap = None,
    context: options.ContextName = None,
    command_config: options.CommandConfig = None,
    properties: options.Properties = None,
    all_clusters: options.AllClusters = False,
) -> View:
    """List the playbook runs of this machine and of a shared journal, the newest last.

    \b
    Example:
      logctl playbook history
    """
    from logctl.admin.playbooks.runs import read_runs
    from logctl.cli.shell.journal_selection import listed_target, records_to_list, selected_journal

    journal = selected_journal(listed_target(place, bootstrap, context))
    records = records_to_list(read_runs(journal).records, place, bootstrap, context, all_clusters=all_clusters)
    return RUNS.view([run_item(record) for record in records])


# -- how it is done ----------------------------------------------------------------------------------------------------


def _open(name: str | None) -> Playbook:
    from logctl.admin.playbooks.catalogue import open_playbook

    return open_playbook(required(name, _UNNAMED))


def _values(playbook: Playbook, pairs: list[str] | None) -> dict[str, Any]:
    """The parameters; those that are missing are asked for at a terminal."""
    from logctl.admin.expressions.parameters import given_pairs
    from logctl.admin.playbooks.model import values_of
    from logctl.cli.shell.playbook_run import asked

    given = given_pairs(pairs or [])
    missing = [one for one in playbook.parameters if one.required and one.name not in given]
    typed = {one.name: asked(one) for one in missing}
    return values_of(playbook, {**given, **{name: value for name, value in typed.items() if value is not None}})


def _takes_edit(record: PlaybookRecord, call: CommonOptions) -> bool:
    """Return whether the operator wants to continue with an edited file. Without a terminal, warn instead."""
    from logctl.admin.playbooks.edits import is_edited
    from logctl.cli.shell.confirm import approved, can_ask

    if not is_edited(record):
        return False
    edited = f"{record.path} was edited after the run began"
    if can_ask() and not call.flags.yes:
        return approved(f"{edited}. Continue with the edited file?", record.context or record.bootstrap)
    output.warn(
        f"{edited}, and the run ignores the edit; to use it: {Command(t'playbook resume {record.run_id} --reload')}"
    )
    return False


def _recorded_values(
    playbook: Playbook, record: PlaybookRecord, pairs: list[str] | None, *, for_rollback: bool = False
) -> dict[str, Any]:
    """The parameters of an earlier run. Its secrets are not in the journal: they are given or asked for again."""
    from logctl.admin.expressions.parameters import given_pairs
    from logctl.admin.playbooks.launch import recorded_values
    from logctl.cli.shell.playbook_run import asked

    return recorded_values(playbook, record, given_pairs(pairs or []), asked, for_rollback=for_rollback)


def _planned_view(planned: PlaybookPlan) -> View:
    return PLANNED.view(
        [planned_item(step) for step in planned.steps],
        playbook=planned.playbook.name,
        cluster_id=planned.cluster_id,
        warnings=list(planned.whole().warnings),
    )


def _carry_out(
    session: Session,
    planned: PlaybookPlan,
    values: dict[str, Any],
    call: CommonOptions,
    approve: bool,
    *,
    is_rollback: bool = False,
) -> int:
    """Show the plan, and unless this is a dry run, confirm and run its steps. Returns the exit code."""
    from logctl.admin.playbooks.launch import raise_first_refusal
    from logctl.admin.playbooks.run import PlaybookRun
    from logctl.admin.runner import check_dry_run, check_rules
    from logctl.cli.shell.change_output import write_for_programs
    from logctl.cli.shell.confirm import confirm_plan
    from logctl.cli.shell.playbook_run import PlaybookAccount, show_plan

    verb = "take back" if is_rollback else "run"
    playbook, whole = planned.playbook, planned.whole(verb)
    show_plan(planned, verb, verbose=call.flags.verbose, is_confirmed=_is_confirmed(call, session))
    raise_first_refusal(planned)
    if call.flags.dry_run:
        if call.flags.form is not output.Format.TABLE:
            check_rules(session, whole)
        view = _planned_view(planned)
        write_for_programs(call.flags.form, view.document(), view.items, view.columns)
        check_dry_run(session, whole, call.flags.allowed)
        output.note("nothing was changed: this was a dry run")
        return Exit.CHANGES if call.flags.exit_code and whole.steps else Exit.DONE
    session = session._replace(allowed=confirm_plan(session, whole, call.flags) if whole.steps else call.flags.allowed)
    session.deadline.renew()
    account = PlaybookAccount(call.flags.form)
    going = PlaybookRun(session, playbook, values, _front(call, session, playbook, account, approve))
    account.follow(going.back(planned) if is_rollback else going.events(planned))
    return Exit.DONE


def _is_confirmed(call: CommonOptions, session: Session) -> bool:
    """Return whether the flags start the run without a question."""
    from logctl.admin.changes.guard import TYPE_NAME

    flags = call.flags
    return not flags.dry_run and (
        flags.confirmed is not None or (flags.yes and session.cluster_guard().level != TYPE_NAME)
    )


def _front(
    call: CommonOptions, session: Session, playbook: Playbook, account: PlaybookAccount, approve: bool
) -> PlaybookFront:
    from logctl.admin.playbooks.remote_access import machines
    from logctl.admin.playbooks.run import PlaybookFront
    from logctl.cli.shell.playbook_run import approver

    asking = session._replace(front_end=session.front_end._replace(ask=account.quiet(session.ask)))
    approval = account.quiet(approver(session.label, approve))
    confirm_unplanned = None if _is_confirmed(call, session) else account.quiet(approver(session.label, always=False))
    return PlaybookFront(approval, call.flags.command, machines(asking, playbook), confirm_unplanned, confirm_unplanned)


def _settled(call: CommonOptions, run_id: str | None, verb: str) -> PlaybookRecord:
    """The run, unless another process carries it out or it was taken back. Raises Declined."""
    from logctl.admin.journal.journal import Journal
    from logctl.admin.playbooks.launch import refuse_unseen_work, refuse_unsettled
    from logctl.admin.playbooks.runs import PlaybookRuns, read_runs
    from logctl.cli.shell.journal_selection import records_to_search, selected_journal

    wanted = required(run_id, _NO_RUN)
    records = records_to_search(read_runs(Journal()).records, wanted, call.target)
    is_own = wanted == "last" or any(record.run_id.startswith(wanted.lower()) for record in records)
    record = PlaybookRuns(records).find(wanted) if is_own else None
    if record is None or record.is_shared:
        journal = selected_journal(_target(call.target, record) if record else call.target)
        record = read_runs(journal).find(record.run_id if record and wanted == "last" else wanted)
    refuse_unsettled(record, verb)
    refuse_unseen_work(record, wanted)
    return record


def _target(given: ClusterTarget, record: PlaybookRecord) -> ClusterTarget:
    """What the flags say; where they name no cluster, the one that the run was begun on."""
    from logctl.admin.contexts.target import recorded_target

    return recorded_target(given._replace(services={**record.services, **given.services}), record)
