"""logctl cluster mute, unmute and mutes. A shared cluster keeps its mutes; other mutes are on this machine."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Annotated, Any, Final, TypedDict

import typer

from logctl.admin.health.causes.model import LEVELS, Level
from logctl.admin.listings.columns import moment, plain
from logctl.admin.listings.declarations import SCOPE_COLUMNS, DeclarationAuthor, DeclarationScope, scope_remark
from logctl.admin.listings.listing import Listing, OfCluster, View
from logctl.admin.listings.text import neutral
from logctl.admin.listings.units import duration_text
from logctl.cli.shell import options, output
from logctl.cli.shell.command import cluster_command, reading
from logctl.cli.shell.output import Format
from logctl.client.deadline import now_ms
from logctl.common.advice import Command
from logctl.common.errors import OperationFailed, UsageError

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session

_CAUSE_HELP: Final = "A cause's name, such as 'group-stopped group nightly', or its subject, such as 'group nightly'."


class ListedMute(TypedDict):
    name: Annotated[str, "name of the muted cause"]
    until_ms: Annotated[int, "when the mute ends, in ms since 1970"]
    severity: Annotated[Level, "the highest severity of the cause that the mute covers"]
    extent: Annotated[int, "the largest extent of the cause that the mute covers"]
    reason: str
    scope: DeclarationScope
    by: DeclarationAuthor


MUTES: Final = Listing(
    "mutes",
    ListedMute,
    (
        plain("CAUSE", "name"),
        plain("UP-TO", "severity"),
        moment("UNTIL", "until_ms"),
        plain("REASON", "reason", prose=True),
        plain("EXTENT", "extent", number=True, wide=True),
        *SCOPE_COLUMNS,
    ),
    also=OfCluster,
)


@cluster_command
def mute_command(
    session: Session,
    cause: Annotated[str, typer.Argument(metavar="CAUSE", help=_CAUSE_HELP)],
    duration: Annotated[str, typer.Option("--for", metavar="DURATION", help="How long the mute lasts.")] = "1d",
    reason: Annotated[str, typer.Option("--reason", metavar="TEXT", help="A remark for the list of mutes.")] = "",
    up_to: Annotated[
        str | None,
        typer.Option(
            "--up-to",
            metavar="info|warning|critical",
            help="The highest severity to mute. Default: the cause's severity; at least warning for a group.",
        ),
    ] = None,
    form: options.Output = Format.TABLE,
) -> None:
    """Mute a cause of `cluster health` and the dashboard, or a finding of `cluster review`, for a time.

    A muted cause is still counted, and is shown again if it becomes worse. Verdict and exit code do not change.
    On a shared cluster the mute holds for the team, and otherwise on this machine.

    Details:
    A finding of the review is named in full, or by its check.
    With -o, the new mutes are printed as by `logctl cluster mutes`.

    \b
    Example:
      logctl cluster mute 'group-stopped group nightly' --for 30d --reason 'runs once a day'
    """
    from logctl.admin.groups.groups import group_names, unknown_group
    from logctl.admin.health.causes.mutes import mute_duration_ms, mutes_at, mutes_for

    if up_to is not None and up_to not in LEVELS:
        raise UsageError(f"--up-to {up_to}: expected info, warning or critical")
    duration_ms = mute_duration_ms(duration)
    causes = _reported(session, cause)
    mutes = mutes_for(cause, causes, now_ms() + duration_ms)
    mutes = [mute._replace(reason=reason, severity=up_to or mute.severity) for mute in mutes]
    reported = {entry["name"] for entry in causes}
    if mutes[0].name.startswith("group-") and mutes[0].name not in reported:
        group, groups = mutes[0].name.split(" ", 2)[2], group_names(session.cluster, session.renewed().deadline)
        if group not in groups and cause.startswith("group "):
            raise unknown_group(group, groups)
        if group not in groups:
            session.front_end.warn(f"no group is named {group!r} yet; a mute takes a name, not a pattern")
    items = [stored.item() for stored in mutes_at(now_ms()).add(session.cluster, mutes)]
    if form is Format.TABLE:
        duration = duration_text(duration_ms) or duration
        for mute in mutes:
            remark = scope_remark(items[0]) + ("" if mute.name in reported else "; this cause is not reported now")
            output.write(neutral(f"muted '{mute.name}' for {duration}, up to severity {mute.severity}{remark}") + "\n")
    else:
        output.show(MUTES.view(items, cluster_id=session.cluster.cluster_id), form)
    if cause.startswith("group ") and not any(mute.name.startswith("group-losing-records ") for mute in mutes):
        session.front_end.note("a loss of the group's records is still shown; the key Z mutes it in the dashboard")


def _reported(session: Session, wanted: str) -> Sequence[Mapping[str, Any]]:
    """Return the findings of the review's check that is the first word, or else the causes of health."""
    from logctl.admin.catalogue.read_registry import find_read
    from logctl.admin.review.checks import CHECKS

    if (check := wanted.partition(" ")[0]) in CHECKS:
        findings = find_read("cluster review").poller({"checks": [check]})(session).items
        return [found for found in findings if not found["unchecked"]]
    [health] = find_read("cluster health").poller({})(session).items
    return list(health["causes"])


@cluster_command
def unmute_command(
    session: Session,
    cause: Annotated[str | None, typer.Argument(metavar="[CAUSE]", help=_CAUSE_HELP)] = None,
    everything: Annotated[bool, typer.Option("--all", help="End all mutes of the cluster.")] = False,
) -> None:
    """End the mute of a cause, on this machine and for the team.

    \b
    Example:
      logctl cluster unmute 'group nightly'
    """
    from logctl.admin.health.causes.mutes import mutes_at
    from logctl.admin.journal.declarations import identified_cluster

    if everything == bool(cause):
        raise UsageError("give either a cause or --all", f"{Command('cluster mutes')} lists the muted causes")
    mutes = mutes_at(now_ms())
    names = [name for name in mutes.read(identified_cluster(session)) if everything or f" {cause} " in f" {name} "]
    mutes.remove(session.cluster, names)  # fails if the shared mutes are unknown
    if cause and not names:
        raise OperationFailed(f"{cause!r} is not muted", f"{Command('cluster mutes')} lists the muted causes")
    output.write("".join(f"unmuted '{neutral(name)}'\n" for name in names) or "no cause is muted\n")


@reading(MUTES)
def mutes_command(session: Session) -> View:
    """List the causes that are muted for the cluster, by the team or on this machine.

    \b
    Example:
      logctl cluster mutes
    """
    from logctl.admin.health.causes.mutes import mutes_at
    from logctl.admin.journal.declarations import identified_cluster

    mutes = mutes_at(now_ms()).stored(identified_cluster(session))
    return MUTES.view([mute.item() for mute in mutes], cluster_id=session.cluster.cluster_id)
