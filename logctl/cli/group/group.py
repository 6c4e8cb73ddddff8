"""logctl group: list, describe, members. What changes groups is registered in `admin/catalogue`."""

from __future__ import annotations

from typing import TYPE_CHECKING

import typer

from logctl.admin.groups.listing import DESCRIBED, LISTED, MEMBERS, described, listed, member_item
from logctl.admin.listings.listing import View
from logctl.cli.group.arguments import AllGroups, Kinds, Named, Patterns, States, selection
from logctl.cli.group.changes import delete_offsets_flags, reset_flags
from logctl.cli.group.lag import lag_command
from logctl.cli.group.peek import peek_command
from logctl.cli.shell.command import reading
from logctl.cli.shell.registered import add_changes

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.groups.groups import FoundGroups


def register(app: typer.Typer) -> None:
    """Add `logctl group`."""
    group = typer.Typer(
        no_args_is_help=True, help="Groups of every type: members, lag and committed offsets."
    )
    group.command("list")(list_command)
    group.command("ls", hidden=True)(list_command)
    group.command("describe")(describe_command)
    group.command("members")(members_command)
    group.command("lag")(lag_command)
    group.command("peek")(peek_command)
    add_changes(group, "group", {"reset": reset_flags, "delete-offsets": delete_offsets_flags})
    app.add_typer(group, name="group")


@reading(LISTED)
def list_command(session: Session, groups: Patterns = None, state: States = None, kind: Kinds = None) -> View:
    """List groups of every type, with their states.

    Replaces kafka-groups --list, and --list of kafka-consumer-groups, kafka-share-groups and kafka-streams-groups.

    \b
    Example:
      logctl group list --state empty -o name
    """
    from logctl.admin.groups.groups import list_groups

    found = list_groups(session.cluster, selection(groups, None, state, kind), session.deadline)
    return LISTED.view([listed(group) for group in found.groups], found.failures, cluster_id=found.cluster_id)


@reading(DESCRIBED)
def describe_command(
    session: Session,
    groups: Patterns = None,
    named: Named = None,
    all_groups: AllGroups = False,
    state: States = None,
    kind: Kinds = None,
) -> View:
    """Show groups with their coordinator, their members, and what each of these reads.

    Without names: all groups. Replaces kafka-consumer-groups --describe with --members and --state.

    \b
    Example:
      logctl group describe billing
    """
    found = _describe(session, groups, named, state, kind)
    return DESCRIBED.view([described(group) for group in found.groups], found.failures, cluster_id=found.cluster_id)


@reading(MEMBERS, watch=True)
def members_command(
    session: Session,
    groups: Patterns = None,
    named: Named = None,
    all_groups: AllGroups = False,
    state: States = None,
    kind: Kinds = None,
) -> View:
    """List the members of groups: id, host, assigned partitions, and those they will be assigned.

    Replaces kafka-consumer-groups --describe --members --verbose.

    \b
    Example:
      logctl group members billing -o wide
    """
    found = _describe(session, groups, named, state, kind)
    items = [
        {"name": member.member_id, "group": group.name, **member_item(member)}
        for group in found.groups
        for member in group.members
    ]
    return MEMBERS.view(items, found.failures, cluster_id=found.cluster_id)


def _describe(
    session: Session, groups: list[str] | None, named: list[str] | None, state: str | None, kind: str | None
) -> FoundGroups:
    from logctl.admin.groups.groups import describe_groups
    from logctl.client.coordinators import Coordinators

    return describe_groups(Coordinators(session.cluster), selection(groups, named, state, kind), session.deadline)


# -- output ----------------------------------------------------------------------------------------------------------


