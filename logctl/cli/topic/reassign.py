"""logctl reassign: plan moves of replicas, and see how far they are."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Any, Final

import typer

from logctl.admin.changes.registry import find
from logctl.admin.listings.listing import View
from logctl.admin.moves.move_listing import PROGRESS, RUNS, THROTTLES
from logctl.admin.moves.plan_listing import PLANNED
from logctl.cli.shell.command import Look, monitoring, reading, required
from logctl.cli.shell.exits import Exit
from logctl.cli.shell.output import note
from logctl.cli.shell.registered import add_changes, with_arguments_of

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session

Source = Annotated[str | None, typer.Argument(metavar="[PLAN]", help="A file, an id of `reassign list`, or last.")]
_PACE: Final = ("throttle", "per_broker", "batch")
_GOAL: Final = (
    "balance", "drain", "replace", "replication_factor", "repair_racks", "leaders", "tolerance", "pin", "exclude",
)  # fmt: skip
_CODES: Final = {"done": Exit.DONE, "differs": Exit.REFUSED}


def register(app: typer.Typer) -> None:
    """Add `logctl reassign`."""
    reassign = typer.Typer(no_args_is_help=True, help="Move replicas: plan, execute, watch, cancel, roll back.")
    reassign.command("plan")(plan_command)
    reassign.command("show")(show_command)
    reassign.command("status")(status_command)
    reassign.command("verify")(verify_command)
    reassign.command("list")(list_command)
    reassign.command("ls", hidden=True)(list_command)
    throttle = typer.Typer(no_args_is_help=True, help="Show, change and remove the throttles of moves.")
    throttle.command("show")(throttles_command)
    reassign.add_typer(throttle, name="throttle")
    add_changes(reassign, "reassign")
    app.add_typer(reassign, name="reassign")


@reading(PLANNED)
@with_arguments_of("reassign", "execute", (*_GOAL, *_PACE))
def plan_command(
    session: Session,
    arguments: dict[str, Any],
    save: Annotated[str | None, typer.Option(metavar="FILE", help="Write the moves, in Apache's JSON.")] = None,
) -> View:
    """Plan the moves that reach a goal with the fewest bytes, and show what they amount to. Nothing is changed.

    Goals can be combined. Replaces kafka-reassign-partitions --generate.

    \b
    Example:
      logctl reassign plan --balance bytes --leaders --save moves.json
    """
    return _report(session, arguments, save)


@reading(PLANNED)
@with_arguments_of("reassign", "execute", ("file", *_PACE))
def show_command(session: Session, arguments: dict[str, Any]) -> View:
    """Show what the reassignment in a file would do to the cluster as it is now.

    \b
    Example:
      logctl reassign show moves.json --throttle 50MiB
    """
    required(arguments["file"], "no file was named")
    return _report(session, arguments, None)


def _report(session: Session, arguments: dict[str, Any], save: str | None) -> View:
    from shlex import quote

    from logctl.admin.changes.snapshot import observe
    from logctl.admin.moves.reassign import Reassign
    from logctl.admin.moves.reassignment_files import write_reassignment

    operation = find("reassign", "execute").operation(arguments)
    assert isinstance(operation, Reassign)
    operation.check()
    schedule, report = operation.scheduled(observe(session.cluster, operation.wants(), session.deadline))
    if save is not None:
        write_reassignment(save, schedule.moves)
        note(f"saved; next: logctl reassign execute {quote(save)} --throttle {quote(arguments['throttle'])}")
    return PLANNED.view([report], cluster_id=session.cluster.cluster_id)


@monitoring(PROGRESS, until=lambda view: view.code != Exit.UNKNOWN)
def status_command(session: Session, source: Source = None) -> Look:
    """Show bytes, rate and time left of what is moving, or why it is stuck. Exit code 6 until it is done.

    Later waves are included where the journal or PLAN has them. --watch ends with the reassignment; with -o json each
    round is a line. Replaces kafka-reassign-partitions --list.

    \b
    Example:
      logctl reassign status --watch 5s
    """
    return _progress(session, source, samples=not session.watched)


@reading(PROGRESS)
def verify_command(session: Session, source: Source = "last") -> View:
    """Check that partitions are where a reassignment wants them: exit code 0, 6 while they move or wait, 1 if they
    differ.

    Throttles that are left are named, not removed. Replaces kafka-reassign-partitions --verify.

    \b
    Example:
      logctl reassign verify moves.json
    """
    return _progress(session, source, samples=False)(session)


def _progress(session: Session, source: str | None, *, samples: bool) -> Look:
    from logctl.admin.moves.journalled import find_reassignment
    from logctl.admin.moves.status import ReassignmentStatus, current_reassignment

    cluster, deadline = session.cluster, session.deadline
    named = current_reassignment(cluster, deadline) if source is None else find_reassignment(source, cluster, deadline)
    status = ReassignmentStatus(named, with_others=source is None)
    if samples:
        status.sample(cluster, deadline)

    def look(now: Session) -> View:
        item = status.look(now.cluster, now.deadline)
        view = PROGRESS.view([item], cluster_id=now.cluster.cluster_id)
        return view._replace(code=_CODES.get(item["state"], Exit.UNKNOWN))

    return look


@reading(RUNS)
def list_command(session: Session) -> View:
    """List the reassignments of this cluster that the journal has.

    \b
    Example:
      logctl reassign list
    """
    from logctl.admin.moves.journalled import reassignments_of, targets_of

    items = [
        {"name": one.plan_id, "at": one.at, "state": one.state, "partitions": len(targets_of(one)), "title": one.title}
        for one in reassignments_of(session.cluster, session.deadline)
    ]
    return RUNS.view(items, cluster_id=session.cluster.cluster_id)


@reading(THROTTLES)
def throttles_command(session: Session) -> View:
    """List the throttles on brokers and topics, and which plan has set each.

    \b
    Example:
      logctl reassign throttle show
    """
    from logctl.admin.moves.status import listed_throttles

    items = list(listed_throttles(session.cluster, session.deadline))
    return THROTTLES.view(items, cluster_id=session.cluster.cluster_id)
