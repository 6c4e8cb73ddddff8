"""logctl audit: list, show, resume, undo. What was changed from this machine, and the way on or back."""

from __future__ import annotations

from functools import cache
from typing import TYPE_CHECKING, Annotated, Any

import typer

from logctl.admin.changes.consequence import consequences_cell
from logctl.admin.changes.listing import (
    LISTED,
    UNNAMED,
    OfJournal,
    ShownPlan,
    listed,
    overrides_cell,
    plan_text,
    shown,
)
from logctl.admin.listings.cells import plain_cell
from logctl.admin.listings.columns import Column, plain
from logctl.admin.listings.listing import Listing, Nested, View
from logctl.cli.shell import options, output
from logctl.cli.shell.command import CommonOptions, add_group, journal_command, local_listing, required

if TYPE_CHECKING:
    from logctl.admin.changes.history import History
    from logctl.admin.contexts.target import ClusterTarget

PlanId = Annotated[
    str | None,
    typer.Argument(
        metavar="ID",
        help="Id of a change from `logctl audit list`, a prefix of the id, or 'last' for the cluster's newest.",
    ),
]


def register(app: typer.Typer) -> None:
    """Add `logctl audit`."""
    help_text = "List, resume or undo cluster changes made from this machine."
    add_group(app, "audit", help_text, list=list_command, show=show_command, resume=resume_command, undo=undo_command)


SHOWN = Listing(
    "plans",
    ShownPlan,
    (
        plain("STEP", "step", number=True),
        plain("STATE", "state"),
        plain("RISK", "risk"),
        Column("UNDO", lambda step: plain_cell(step["undo"] is not None)),
        plain("WHAT", "sentence", prose=True),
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
            plain("BY", "by"),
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
            Column("CHANGES", lambda plan: ", ".join(f"{one['kind']} {one['name']}" for one in plan["changes"])),
            Column("REMAINING", lambda plan: consequences_cell(plan["remaining"])),
            Column("OVERRIDES", overrides_cell),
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
    limit: Annotated[
        int | None,
        typer.Option("-n", "--limit", metavar="N", help="List only the N newest recorded cluster changes.", min=1),
    ] = None,
    bootstrap: options.Bootstrap = None,
    context: options.ContextName = None,
    all_clusters: options.AllClusters = False,
) -> View:
    """List the cluster changes made with logctl from this machine, the newest last.

    -b and -C select a cluster. For a table on a terminal, so do their variables and the current context.
    Apache Kafka's tools have no equivalent: they keep no journal of changes.

    \b
    Example:
      logctl audit list --state interrupted
    """
    from logctl.admin.changes.history import checked_states
    from logctl.admin.changes.recorded_clusters import context_names
    from logctl.cli.shell.journal_selection import records_to_list

    history = _history()
    wanted = checked_states(state or ())
    selected = records_to_list(history.records, place, bootstrap, context, all_clusters=all_clusters)
    records = [record for record in selected if not wanted or record.state in wanted]
    items = [listed(one) for one in records[-limit if limit else 0 :]]
    names = cache(lambda: context_names(history.records))  # only a table reads the contexts

    def where(plan: Any) -> object:
        return plan["context"] or names().get(plan["cluster_id"]) or plan["bootstrap"]

    columns = [
        column._replace(cell=where, value=column.cell) if column.title == "WHERE" else column
        for column in LISTED.columns
    ]
    return LISTED.view(items, **_of_journal(history))._replace(columns=columns)


@local_listing(SHOWN, connects=True)
def show_command(
    session: None,
    place: typer.Context,
    plan_id: PlanId = None,
    bootstrap: options.Bootstrap = None,
    context: options.ContextName = None,
) -> View:
    """Show a recorded change: who made it, the outcome of each step, and the previous state of the resources.

    \b
    Example:
      logctl audit show last
    """
    from logctl.cli.shell.journal_selection import listed_target

    history = _history_for(_history(), plan_id, listed_target(place, bootstrap, context), is_confirmed=True)
    return SHOWN.view([shown(history.find(required(plan_id, UNNAMED)))], **_of_journal(history))


@journal_command
def resume_command(call: CommonOptions, plan_id: PlanId = None) -> int:
    """Finish a recorded cluster change that was interrupted or partly done.

    The state of each resource is read first. Resources in the target state are skipped, and resources in the old state
    are changed. If a resource is in any other state, the command stops.

    Details:
    The command connects to the cluster of the original change. The id 'last' selects the newest change. If that change
    is done but the cluster's last reassignment or rolling restart was interrupted, 'last' selects the interrupted
    change instead. A change that is done is never repeated.

    \b
    Example:
      logctl audit resume last --dry-run
    """
    from logctl.admin.runner import Origin, journalled_target, plan_resume
    from logctl.cli.shell.change import carry_out
    from logctl.cli.shell.session import connected

    candidates = _history().candidates(plan_id or "", for_undo=False)
    history = _history_for(candidates, plan_id, call.target, is_confirmed=call.flags.yes)
    record = history.to_resume(required(plan_id, UNNAMED))
    with connected(journalled_target(call.target, record), call.timeout) as session:
        return carry_out(plan_resume(session, record, Origin(call.flags.command)), call.flags)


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
    from logctl.admin.runner import Origin, journalled_target, plan_undo
    from logctl.cli.shell.change import carry_out
    from logctl.cli.shell.session import connected

    candidates = _history().candidates(plan_id or "", for_undo=True)
    history = _history_for(candidates, plan_id, call.target, is_confirmed=call.flags.yes)
    record = history.to_undo(required(plan_id, UNNAMED))
    with connected(journalled_target(call.target, record), call.timeout) as session:
        return carry_out(plan_undo(session, record, Origin(call.flags.command)), call.flags)


# -- how it is done ----------------------------------------------------------------------------------------------------


def _history() -> History:
    from logctl.admin.changes.history import read_history
    from logctl.admin.changes.journal import Journal

    history = read_history(Journal())
    if history.damaged:
        lines = "1 audit journal line" if history.damaged == 1 else f"{history.damaged} audit journal lines"
        output.warn(f"{Journal().path}: {lines} cannot be read, possibly after a crash; the other entries are shown")
    return history


def _history_for(history: History, plan_id: str | None, target: ClusterTarget, *, is_confirmed: bool) -> History:
    """Return the plans among which the id is looked up: for 'last', those of the selected cluster."""
    from logctl.cli.shell.journal_selection import records_to_search

    records = records_to_search(history.records, plan_id or "", target, is_confirmed=is_confirmed)
    return history._replace(records=records)


def _of_journal(history: History) -> dict[str, Any]:
    from logctl.admin.changes.journal import Journal

    return {"journal": str(Journal().path), "damaged_lines": history.damaged}


def _headline(plan: Any) -> str:
    return plan_text(plan, output.as_table)
