"""The groups whose members would stop working on an older build of logctl, which lacks their protocol."""

from __future__ import annotations

from logctl.admin.groups.groups import GroupSelection, served_groups
from logctl.admin.listings.wording import join_names
from logctl.admin.remote.executable import ExecutableBuild
from logctl.client.admin.group_kinds import IDLE_STATES
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import Declined


def unserved_uses(cluster: Cluster, build: ExecutableBuild, blocking: bool, deadline: Deadline) -> list[str]:
    """Return warnings that name such groups with members. Raises Declined for these, unless `blocking`."""
    if not build.unserved_groups:
        return []
    served = served_groups(cluster, GroupSelection(kinds=build.unserved_groups), deadline)
    active = [group for group in served.groups if group.state.lower() not in IDLE_STATES]
    uses = [
        f"{build} does not serve {kind} groups, so the members of these groups would stop working: "
        f"{join_names(names, 5)}"
        for kind in build.unserved_groups
        if (names := [group.name for group in active if group.kind.lower() == kind])
    ]
    if uses and not blocking:
        hint = "choose a newer build, stop the members first, or add --blocking to accept that they stop working"
        raise Declined("; ".join(uses), hint)
    unread = [f"the share groups and streams groups on {source} could not be listed" for source in served.failures]
    return [*uses, *unread]
