"""logctl audit: list, show, resume, undo. The catalogue adds share, unshare and close."""

from __future__ import annotations

from functools import cache
from typing import TYPE_CHECKING, Annotated, Any

import typer

from logctl.admin.catalogue import audit as catalogue
from logctl.admin.changes.consequence import consequences_cell
from logctl.admin.journal.listing import (
    ALLOWED,
    LAST_COLUMNS,
    LISTED,
    UNNAMED,
    OfJournal,
    ShownPlan,
    author_text,
    changed_cell,
    overrides_cell,
    plan_row,
    plan_text,
    shown,
)
from logctl.admin.listings.cells import plain_cell
from logctl.admin.listings.columns import Column, plain
from logctl.admin.listings.listing import Listing, Nested, View
from logctl.admin.listings.setting_values import with_units
from logctl.admin.listings.wording import with_letters
from logctl.cli.audit_rules import rules_command
from logctl.cli.shell import options, output
from logctl.cli.shell.command import CommonOptions, add_group, journal_command, local_listing, required
from logctl.cli.shell.registered import add_changes
from logctl.common.advice import Command
from logctl.common.errors import Declined, OperationFailed, StalePlan

if TYPE_CHECKING:
    from collections.abc import Callable

    from logctl.admin.contexts.session import Session
    from logctl.admin.contexts.target import ClusterTarget
    from logctl.admin.journal.history import History, JournalledPlan
    from logctl.admin.journal.journal import Journal
    from logctl.admin.runner import ChangeRun, Origin

PlanId = Annotated[
    str | None,
    typer.Argument(
        metavar="ID",
        help="Id of a change from `logctl audit list`, a prefix of the id, or 'last' for this machine's newest change "
        "of the selected cluster.",
    ),
]
Topics = Annotated[
    list[str] | None,
    typer.Option(
        "--topic",
        metavar="PATTERN",
        help="List only changes of this topic, or of its settings, partitions, replicas, records or ACLs.",
    ),
]
Groups = Annotated[
    list[str] | None,
    typer.Option(
        "--group", metavar="PATTERN", help="List only changes of this group, or of its offsets, members or ACLs."
    ),
]
Resources = Annotated[
    list[str] | None,
    typer.Option(
        "--resource",
        metavar="PATTERN",
        help="List only changes of resources with this kind or name, such as quota, alice or 'broker 1'.",
    ),
]
Authors = Annotated[
    list[str] | None,
    typer.Option("--author", metavar="PATTERN", help="List only changes that this USER or USER@HOST made or resumed."),
]
Since = Annotated[
    str | None,
    typer.Option(
        "--since", metavar="TIME", help="Begin this long ago, such as 7d, or at a time, such as 2026-01-31T12:00Z."
    ),
]
Until = Annotated[str | None, typer.Option("--until", metavar="TIME", help="End this long ago, or at a time.")]


def register(app: typer.Typer) -> None:
    """Add `logctl audit`."""
    commands = {"list": list_command, "show": show_command, "resume": resume_command, "undo": undo_command}
    add_changes(add_group(app, "audit", catalogue.__doc__ or "", **commands, rules=rules_command), "audit")


SHOWN = Listing(
    "plans",
    ShownPlan,
    (
        plain("STEP", "step", number=True),
        plain("STATE", "state"),
        plain("RISK", "risk"),
        Column("UNDO", lambda step: plain_cell(step["undo"] is not None)),
        Column("WHAT", lambda step: with_units(step["sentence"]), value=lambda step: step["sentence"], prose=True),
        plain("WAY-BACK", "undo", wide=True, prose=True),
        Column("ERROR", lambda step: "; ".join(step["errors"]) or None, wide=True, prose=True),
    ),
    Nested(
        "steps",
        "ID",
        lambda plan: _headline(plan),
        (
            plain("WHEN", "at"),
            plain("PLAN-STATE", "state"),
            Column("BY", author_text),
            plain("COMMAND", "command"),
            plain("TITLE", "title"),
            plain("CONTEXT", "context"),
            plain("BOOTSTRAP", "bootstrap"),
            plain("CLUSTER", "cluster_id"),
            plain("UNDOES", "undoes"),
            plain("UNDONE-BY", "undone_by"),
            plain("RESUMED-BY", "resumed_by"),
            plain("PLAN-ERROR", "error"),
            plain("WARNINGS", "warnings"),
            plain("CHANGED-AT", "changed_at"),
            Column(
                "CHANGES",
                lambda plan: ", ".join(f"{one['kind']} {with_letters(one['name'])}" for one in plan["changes"]),
            ),
            Column("REMAINING", lambda plan: consequences_cell(plan["remaining"])),
            Column("OVERRIDES", overrides_cell),
            *LAST_COLUMNS,
            Column("CHANGED-SINCE", changed_cell),
            plain("COMPARISON-ERROR", "comparison_error"),
            ALLOWED,
        ),
    ),
    OfJournal,
)


@local_listing(LISTED, connects=True)
def list_command(
    session: None,
    place: typer.Context,
    state: Annotated[
        list[str] | None,
        typer.Option(
            "--state",
            metavar="STATE",
            help="List only the recorded cluster changes in this state, such as interrupted or done. May be repeated.",
        ),
    ] = None,
    topic: Topics = None,
    group: Groups = None,
    resource: Resources = None,
    author: Authors = None,
    since: Since = None,
    until: Until = None,
    limit: Annotated[
        int | None,
        typer.Option("-n", "--limit", metavar="N", help="List only the N newest recorded cluster changes.", min=1),
    ] = None,
    bootstrap: options.Bootstrap = None,
    context: options.ContextName = None,
    command_config: options.CommandConfig = None,
    properties: options.Properties = None,
    all_clusters: options.AllClusters = False,
) -> View:
    """List the changes made with logctl, the newest last: this machine's, and everyone's after `logctl audit share`.

    -b and -C select a cluster. For a table on a terminal, so do their variables and the current context.

    Details:
    A change must match every filter. A repeated filter accepts any of its values. Apache Kafka's tools have no
    equivalent: they keep no journal of changes.

    \b
    Examples:
      logctl audit list --state interrupted
      logctl audit list --topic orders --since 7d
    """
    from logctl.admin.journal.history_filter import HistoryFilter
    from logctl.admin.journal.recorded_clusters import context_names
    from logctl.cli.shell.journal_selection import listed_target, records_to_list

    wanted = HistoryFilter(
        states=state or (),
        topics=topic or (),
        groups=group or (),
        resources=resource or (),
        authors=author or (),
        since=since,
        until=until,
    )
    local = _history()
    journal, history = _with_team(local, listed_target(place, bootstrap, context))
    selected = records_to_list(history.records, place, bootstrap, context, all_clusters=all_clusters)
    records = list(filter(wanted.accepts, selected))
    items = [plan_row(one) for one in records[-limit if limit else 0 :]]
    names = cache(lambda: context_names(history.records))  # only a table reads the contexts

    def where(plan: Any) -> object:
        address = (context or bootstrap or "shared journal") if plan["foreign"] else plan["bootstrap"]
        return plan["context"] or names().get(plan["cluster_id"]) or address

    columns = [
        column._replace(cell=where, value=column.cell) if column.title == "WHERE" else column
        for column in LISTED.columns
    ]
    return LISTED.view(items, **_of_journal(journal, local))._replace(columns=columns)


@local_listing(SHOWN, connects=True)
def show_command(
    session: None,
    place: typer.Context,
    plan_id: PlanId = None,
    bootstrap: options.Bootstrap = None,
    context: options.ContextName = None,
    command_config: options.CommandConfig = None,
    properties: options.Properties = None,
) -> View:
    """Show a recorded change: who made it, the outcome of each step, and the previous state of the resources.

    If the cluster answers, the values that no longer hold are named, with their present values.

    \b
    Example:
      logctl audit show last
    """
    from logctl.admin.contexts.target import chosen_target, recorded_target
    from logctl.admin.journal.journal import Journal
    from logctl.cli.shell.journal_selection import listed_target

    wanted, target, local = required(plan_id, UNNAMED), listed_target(place, bootstrap, context), _history()
    if wanted == "last":
        target = chosen_target(bootstrap, context, command_config, properties or ())
    if wanted == "last" or local.has(wanted):
        record = _history_for(local, wanted, target).find(wanted)
        if not record.is_shared:
            return SHOWN.view([_compared(record, recorded_target(target, record))], **_of_journal(Journal(), local))
        wanted, target = record.plan_id if wanted == "last" else wanted, recorded_target(target, record)
    journal, history = _with_team(local, target)
    record = history.find(wanted)
    if journal.fault and not journal.is_shared:  # the cluster has just failed to answer
        return SHOWN.view([{**shown(record), "comparison_error": journal.fault}], **_of_journal(journal, local))
    return SHOWN.view([_compared(record, target)], **_of_journal(journal, local))


@journal_command
def resume_command(call: CommonOptions, plan_id: PlanId = None) -> int:
    """Finish a recorded cluster change that was interrupted or partly done.

    The state of each resource is read first. Resources in the target state are skipped, and resources in the old state
    are changed. If a resource is in any other state, the command stops.

    Details:
    The command connects to the cluster of the original change; for another operator's change, to the selected cluster.
    The id 'last' selects this machine's newest change of the selected cluster. If that change is done but the cluster's
    last reassignment or rolling restart was interrupted, 'last' selects the interrupted change instead. A change that
    is done is never repeated.

    \b
    Example:
      logctl audit resume last --dry-run
    """
    from logctl.admin.runner import plan_resume

    wanted = required(plan_id, UNNAMED)
    return _carry_out(call, plan_resume, _candidates(call, wanted, for_undo=False).to_resume(wanted), wanted)


@journal_command
def undo_command(call: CommonOptions, plan_id: PlanId = None) -> int:
    """Undo the steps of a recorded cluster change, in reverse order.

    The undo is a new change: it is planned against the current cluster, confirmed and verified. Steps that cannot be
    undone are listed. The id 'last' is refused if the newest change is itself an undo; give the id of that undo to
    apply the original change again.

    \b
    Example:
      logctl audit undo last --dry-run
    """
    from logctl.admin.runner import plan_undo

    wanted = required(plan_id, UNNAMED)
    return _carry_out(call, plan_undo, _candidates(call, wanted, for_undo=True).to_undo(wanted), wanted)


# -- how it is done ----------------------------------------------------------------------------------------------------


def _compared(record: JournalledPlan, target: ClusterTarget) -> ShownPlan:
    """Return the plan with its values that no longer hold. No password is asked for."""
    from logctl.admin.contexts.session import open_session
    from logctl.admin.contexts.target import chosen_target
    from logctl.admin.journal.changed_since import shown_with_present
    from logctl.admin.journal.reading import SHARED_TIMEOUT_S

    if not (target.bootstrap or target.context):
        target = chosen_target(None, None, target.command_config, target.properties)
    plan = shown_with_present(record, lambda: open_session(target, SHARED_TIMEOUT_S))
    if error := plan["comparison_error"]:
        output.note(f"whether the change still holds is unknown: {error}")
    return plan


def _carry_out(
    call: CommonOptions,
    plan: Callable[[Session, JournalledPlan, Origin], ChangeRun],
    record: JournalledPlan,
    wanted: str,
) -> int:
    from logctl.admin.journal.reading import current_record
    from logctl.admin.runner import Origin, journalled_target
    from logctl.cli.shell.change import carry_out
    from logctl.cli.shell.session import connected

    with connected(journalled_target(call.target, record), call.timeout) as session:
        current = record if record.is_foreign else current_record(session, record, wanted)
        try:
            run = plan(session, current, Origin(call.flags.command))
        except (Declined, OperationFailed, StalePlan) as error:
            if wanted == "last" and record.is_shared:
                meaning = (
                    f"'last' is this machine's last change; {Command('audit list')} has the ids of everyone's changes"
                )
                error.hint = "; ".join(filter(None, [error.hint, meaning]))
            raise
        return carry_out(run, call.flags)


def _candidates(call: CommonOptions, wanted: str, *, for_undo: bool) -> History:
    """Return the plans that an undo or a resume can mean: the team's, if this machine does not know the id."""
    local = _history()
    if wanted != "last" and not local.has(wanted):
        return _with_team(local, call.target)[1]
    return _history_for(local.candidates(wanted, for_undo=for_undo), wanted, call.target)


def _with_team(local: History, target: ClusterTarget) -> tuple[Journal, History]:
    from logctl.admin.journal.history import read_history
    from logctl.cli.shell.journal_selection import selected_journal

    journal = selected_journal(target, local)
    return journal, read_history(journal) if journal.is_shared else local


def _history() -> History:
    from logctl.admin.journal.history import read_history
    from logctl.admin.journal.journal import Journal

    history = read_history(Journal())
    if history.damaged:
        lines = "1 audit journal line" if history.damaged == 1 else f"{history.damaged} audit journal lines"
        output.warn(f"{Journal().path}: {lines} cannot be read, possibly after a crash; the other entries are shown")
    return history


def _history_for(history: History, wanted: str, target: ClusterTarget) -> History:
    """Return the plans among which the id is looked up: for 'last', those of the selected cluster."""
    from logctl.cli.shell.journal_selection import records_to_search

    records = records_to_search(history.records, wanted, target)
    return history._replace(records=records)


def _of_journal(journal: Journal, local: History) -> OfJournal:
    return {
        "journal": str(journal.path),
        "damaged_lines": local.damaged,
        "shared": journal.is_shared,
        "skipped_entries": journal.skipped,
        "shared_error": journal.fault or None,
    }


def _headline(plan: Any) -> str:
    return plan_text(plan, output.as_table)
