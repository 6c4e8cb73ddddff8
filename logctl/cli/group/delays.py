"""logctl group delay. A shared cluster keeps the delays; those of other clusters are on this machine."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated

import typer

from logctl.admin.lag.delay_commands import LISTED_DELAYS, list_delays, set_delay, unset_delay
from logctl.admin.listings.declarations import scope_remark
from logctl.admin.listings.listing import View
from logctl.admin.listings.text import neutral
from logctl.admin.listings.units import duration_text
from logctl.cli.shell import options, output
from logctl.cli.shell.command import cluster_command, reading
from logctl.cli.shell.output import Format

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session

Group = Annotated[str, typer.Argument(metavar="GROUP", help="The group's name.")]


def delay_commands() -> typer.Typer:
    app = typer.Typer(no_args_is_help=True, help="Declare how late a group may read its records.")
    for verb, command in (("list", list_command), ("set", set_command), ("unset", unset_command)):
        app.command(verb)(command)
    app.command("ls", hidden=True)(list_command)
    return app


@cluster_command
def set_command(
    session: Session,
    group: Group,
    delay: Annotated[str, typer.Argument(metavar="DURATION", help="How old the oldest unread record may be.")],
    reason: Annotated[str, typer.Option("--reason", metavar="TEXT", help="A remark for the list of delays.")] = "",
    form: options.Output = Format.TABLE,
) -> None:
    """Declare a group's allowed delay: for the team on a shared cluster, otherwise on this machine.

    While its oldest unread record is younger, the group is ok instead of stalled, stopped or behind, also for --fail-on
    and alerts. With an older record, the group is at least behind.

    \b
    Example:
      logctl group delay set archive 20m --reason 'uploads every 15 minutes'
    """
    item = set_delay(session, group, delay, reason)
    if form is Format.TABLE:
        allowed = duration_text(item["delay_ms"])
        output.write(f"set the allowed delay of group {neutral(group)} to {allowed}{scope_remark(item)}\n")
    else:
        output.show(LISTED_DELAYS.view([item], cluster_id=session.cluster.cluster_id), form)


@cluster_command
def unset_command(session: Session, group: Group) -> None:
    """Remove a group's allowed delay.

    \b
    Example:
      logctl group delay unset archive
    """
    unset_delay(session, group)
    output.write(f"removed the allowed delay of group {neutral(group)}\n")


@reading(LISTED_DELAYS)
def list_command(
    session: Session,
    groups: Annotated[
        list[str] | None, typer.Argument(metavar="[GROUP]...", help="Group names or shell patterns. Default: all.")
    ] = None,
) -> View:
    """List the allowed delays of the cluster: those that the team shares, and those of this machine.

    \b
    Example:
      logctl group delay list
    """
    return LISTED_DELAYS.view(list_delays(session, groups or ()), cluster_id=session.cluster.cluster_id)
