"""logctl partition: list with what is wrong, and elect leaders.

What a command works with is imported when it runs: its help and its usage errors cost nothing but Typer.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Any

import typer

from logctl.admin.listings.listing import View
from logctl.admin.moves import move_listing
from logctl.admin.topics.partition_listing import LISTED, is_meant, items_of
from logctl.cli.shell.command import Look, monitoring, reading
from logctl.cli.shell.registered import add_changes
from logctl.errors import UsageError

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session

Places = Annotated[
    list[str] | None,
    typer.Argument(metavar="[TOPIC[:PARTITION,...]]...", help="Topics, or some of their partitions."),
]


def register(app: typer.Typer) -> None:
    """Add `logctl partition`."""
    purpose = "List partitions with what is wrong, elect their leaders, and move them to other brokers."
    partition = typer.Typer(no_args_is_help=True, help=purpose)
    partition.command("list")(list_command)
    partition.command("ls", hidden=True)(list_command)
    partition.command("moves", hidden=True)(moves_command)
    add_changes(partition, "partition", {"elect": _with_apache_flags})
    app.add_typer(partition, name="partition")


@reading(LISTED, watch=True)
def list_command(
    session: Session,
    places: Places = None,
    topic: Annotated[
        list[str] | None, typer.Option("--topic", metavar="TOPIC", help="Of this topic only. May be repeated.")
    ] = None,
    under_replicated: Annotated[
        bool, typer.Option("--under-replicated", help="Those with too few replicas in sync.")
    ] = False,
    offline: Annotated[bool, typer.Option("--offline", help="Those without a running leader.")] = False,
    under_min_isr: Annotated[
        bool, typer.Option("--under-min-isr", help="Those below min.insync.replicas: writes fail.")
    ] = False,
    at_min_isr: Annotated[
        bool, typer.Option("--at-min-isr", help="Those that are one replica away from that.")
    ] = False,
    no_preferred_leader: Annotated[
        bool, typer.Option("--no-preferred-leader", help="Those not led by the first of their replicas.")
    ] = False,
    leader: Annotated[
        int | None, typer.Option("--leader", metavar="BROKER", help="Those that this broker leads.")
    ] = None,
    exclude_internal: Annotated[
        bool, typer.Option("--exclude-internal", help="Leave out the cluster's own topics.")
    ] = False,
) -> View:
    """List partitions with their leaders and what is wrong with them; several filters show what any of them finds.

    Topics may be shell patterns ('order*'). Replaces kafka-topics --describe with its filters.

    \b
    Example:
      logctl partition list --under-replicated --offline
    """
    from logctl.admin.topics.partitions import parse_places
    from logctl.admin.topics.topics import TopicSelection, list_partitions

    meant = parse_places([*(places or ()), *(topic or ())])
    selection = TopicSelection(tuple(meant), internal=not exclude_internal)
    flags = {
        "under-replicated": under_replicated,
        "offline": offline,
        "under-min-isr": under_min_isr,
        "at-min-isr": at_min_isr,
        "no-preferred-leader": no_preferred_leader,
    }
    wanted = {name for name, given in flags.items() if given}
    found = list_partitions(session.cluster, selection, session.deadline)
    items = [
        item
        for item in items_of(found)
        if is_meant(item, meant)
        and (not wanted or not wanted.isdisjoint(item["faults"]))
        and (leader is None or item["leader"] == leader)
    ]
    return LISTED.view(items, found.failures, cluster_id=found.cluster_id)


@monitoring(move_listing.LISTED)
def moves_command(session: Session) -> Look:
    """List the partitions that are being moved, with the bytes copied; --watch shows rate and time left as well.

    This command is kept for existing scripts. Use `logctl reassign status` instead.

    \b
    Example:
      logctl partition moves --watch 5s
    """
    from logctl.admin.moves.monitor import MoveMonitor

    monitor = MoveMonitor()

    def look(now: Session) -> View:
        found = monitor.look(now.cluster, now.deadline)
        items = [move_listing.listed(one) for one in found.moves]
        return move_listing.LISTED.view(items, cluster_id=now.cluster.cluster_id)

    return look


def _with_apache_flags(
    arguments: dict[str, Any],
    *,
    election_type: Annotated[str | None, typer.Option("--election-type", hidden=True)] = None,
    topic: Annotated[str | None, typer.Option("--topic", hidden=True)] = None,
    partition: Annotated[int | None, typer.Option("--partition", hidden=True)] = None,
) -> dict[str, Any]:
    """The flags of kafka-leader-election."""
    if election_type is not None:
        kind = election_type.lower()
        if kind not in ("preferred", "unclean"):
            raise UsageError(f"--election-type {election_type}: there are preferred and unclean")
        arguments[kind] = True
    if topic is None and partition is not None:
        raise UsageError("--partition needs --topic")
    if topic is not None:
        place = topic if partition is None else f"{topic}:{partition}"
        arguments["partitions"] = [*(arguments["partitions"] or ()), place]
    return arguments


# -- output ----------------------------------------------------------------------------------------------------------


